//! The machinery that all campaigns share.
//!
//! A campaign implements [`Scheduler`] to choose its runs, and a [`Pool`] executes them. A campaign
//! with a manifest can be sharded and merged. One that also keeps a run log can be resumed.

mod child;
mod directory;
mod interrupt;
mod manifest;
mod output;
mod pool;
mod shards;

pub use self::child::{ChildRun, run_child};
pub(crate) use self::directory::{CampaignDir, Progress, Resumable, entries, parse_log, read_log};
pub use self::interrupt::interrupt_flag;
pub(crate) use self::manifest::{
    Header, Identity, Manifest, millis, read_text, run_limit_identity,
};
pub(crate) use self::output::{check_writable, print_json};
pub use self::pool::{Pool, Scheduler, default_jobs};
pub(crate) use self::shards::Shards;
