//! `--bootstrap-server`: runs on clusters that plimsoll did not start.

mod client;
mod cluster;
mod faults;
mod kafka;
mod other_topics;
mod run;
mod ssh;
mod stoppages;
mod topics;
mod watch;
