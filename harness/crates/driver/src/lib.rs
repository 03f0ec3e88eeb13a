//! Executes many runs for one command: in parallel, with progress, and so that it can be resumed.
//!
//! `audit`, `compare`, `soak`, `cap` and `shrink` differ in which runs they want and in what they conclude.
//! All of them have to start child processes, stop at a signal and keep what has been measured. This crate
//! does that once, and depends on none of them.
//!
//! # A campaign is two files
//!
//! One execution of such a command is a *campaign*. Its state is a [`Manifest`], which has the parameters,
//! and a run log with one line for each run that has ended. Everything else is computed from those two.
//!
//! Take an audit of three incidents that is interrupted during the third:
//!
//! ```text
//! audit-plan.json   incidents: broker-crash, isolated-leader, power-loss
//! runs.jsonl        broker-crash     lost 0
//!                   isolated-leader  lost 0
//! ```
//!
//! The audit's [`RunPlan`] compares the two, and says that `power-loss` is missing. The driver runs it,
//! appends a line and asks again. If that run lost records, the plan now wants a rerun with a fix. The
//! campaign ends when nothing is missing. `--resume` therefore needs no code of its own in a command, and
//! `plimsoll merge` only has to put the logs of several machines together.
//!
//! Each run executes in a child process, which gets a job file and appends one result per test to one
//! result file. It is killed at the spec's timeout, so a run that hangs does not stop the campaign. Runs that
//! differ only in their incident, topic and client settings share a cluster, until a verdict is not valid.
//!
//! A soak has no fixed plan, so it implements the more general [`Strategy`]. `cap` and `shrink` run fixed
//! lists and keep no log, so they are not [`Resumable`]. `soak --simulate` and `shrink` use a
//! [`SimulatedTest`] in memory instead of a child.
//!
//! # Where to look
//!
//! Start with `queue.rs`, which has the loop above.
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
pub use self::manifest::{Header, Identity, Manifest, Resumable, millis};
pub use self::merge::Shards;
pub use self::output::{Medium, exit_code, print_json, print_result, publish, reserve_page};
pub use self::pool::Strategy;
pub use self::pool::{Pool, default_jobs};
pub use self::queue::RunPlan;
pub use self::run_numbers::RunNumbers;
pub use self::shard::Shard;
pub use self::simulated::SimulatedTest;
