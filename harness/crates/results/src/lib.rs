//! The commands that read the results of other commands.
//!
//! A results directory has one subdirectory for each run or campaign, named by its start time:
//!
//! ```text
//! results/
//!   index.html
//!   20270102T030405Z-audit-1/
//!   20270103T010000Z-soak-7/
//! ```
//!
//! | Module | Command | Does |
//! |---|---|---|
//! | [`index`] | `plimsoll index`, and the end of every other command | Keeps `index.html` current. |
//! | [`status`] | `plimsoll status` | Shows the progress of a campaign, which may still be running. |
//! | [`merge`] | `plimsoll merge` | Combines the shards that several machines ran. |
//!
//! Each finds out from a directory's manifest which command wrote it, and lets that command's crate
//! read the rest. This crate therefore depends on all of them, and none of them depends on it.

#[macro_use]
extern crate plimsoll_console;

pub mod index;
pub mod merge;
pub mod status;
