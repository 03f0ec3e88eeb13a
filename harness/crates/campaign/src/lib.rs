//! Campaigns: commands that execute many test runs and combine their results.
//!
//! | Campaign | Chooses runs by | Resumable | Shardable |
//! |---|---|---|---|
//! | [`audit`] | incident catalog and its results | yes | no |
//! | [`compare`] | configuration, incident and seed | yes | yes |
//! | [`soak`] | coverage, or a weighted suite | yes | yes |
//! | [`cap`] | replication scheme | no | no |
//! | [`shrink`] | delta debugging | no | no |
//!
//! Each is a strategy over the [`driver`], which schedules runs, reports progress, resumes and shards.
//! [`index`] lists the runs and campaigns of a results directory.

#[macro_use]
extern crate plimsoll_report;

pub mod audit;
pub mod cap;
pub mod compare;
pub mod driver;
#[doc(hidden)]
pub mod fuzzing;
pub mod index;
pub mod merge;

pub mod shrink;
pub mod soak;
pub mod status;
