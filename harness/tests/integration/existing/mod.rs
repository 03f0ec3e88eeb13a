//! `--bootstrap-server`: runs on clusters that plimsoll did not start.

mod cluster;
mod faults;
mod run;
mod ssh;
mod watch;
