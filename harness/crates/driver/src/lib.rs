//! The one driver for many runs. `audit`, `compare`, `cap`, `soak` and `shrink` only choose runs and
//! combine their results.
//!
//! | Job | Where |
//! |---|---|
//! | Execute the jobs of a strategy in parallel, until it has no more or a signal arrives | `pool`, `interrupt` |
//! | Execute a plan of runs, on shared clusters where possible | `queue`, `record` |
//! | Start a further cluster only when the machine has room for it | `load`, `room` |
//! | Execute one run | `child`, `simulated` |
//! | Start, resume and finish a campaign in its directory | `campaign`, `directory`, `manifest` |
//! | Divide the runs among machines, and merge their results | `shard`, `run_numbers`, `merge` |
//! | Report progress and results | `progress`, `output`, `index_entry` |
//!
//! Nothing here depends on a command.

#[macro_use]
extern crate plimsoll_console;

mod campaign;
mod child;
mod directory;
mod files;
pub mod index_entry;
mod interrupt;
pub mod load;
mod manifest;
mod merge;
mod output;
mod pool;
pub mod progress;
mod queue;
pub mod record;
mod room;
mod run_numbers;
#[doc(hidden)]
pub mod sample_run;
mod shard;
mod simulated;

pub use self::campaign::Campaign;
pub use self::child::run_child_job;
pub use self::child::{ChildRun, run_child};
pub use self::directory::{CampaignDir, LOG_FILE, parse_log, read_log, resume_command};
pub use self::files::{check_writable, entries, read_json, read_text};
pub use self::interrupt::interrupt_flag;
pub use self::manifest::{Header, Identity, Manifest, millis};
pub use self::merge::Shards;
pub use self::output::{Medium, exit_code, print_json, print_result, publish, reserve_page};
pub use self::pool::Strategy;
pub use self::pool::{Pool, default_jobs};
pub use self::queue::RunPlan;
pub use self::run_numbers::RunNumbers;
pub use self::shard::Shard;
pub use self::simulated::SimulatedTest;
