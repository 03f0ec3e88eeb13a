//! `--bootstrap-server`: runs on clusters that plimsoll did not start.

mod cluster;
mod faults;
mod kafka;
mod other_topics;
mod run;
mod ssh;
mod topics;
mod watch;
