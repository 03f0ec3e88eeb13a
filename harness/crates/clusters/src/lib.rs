//! The clusters that a run can test: local processes, compose containers, an existing cluster and the
//! simulator.
//!
//! Only this crate opens a cluster. Others run tests through [`Cluster`] and its
//! [`Capabilities`](plimsoll_spec::Capabilities).

#[macro_use]
extern crate plimsoll_console;

mod cluster;
mod command_config;
mod compose;
mod containers;
pub mod copy;
pub mod descriptors;
mod durability;
mod effective;
pub mod evidence;
mod existing;
mod info;
mod live;
mod loan;
mod missing_features;
mod preflight;
mod processes;

mod select;
mod simulator;
mod site_latency;
mod system;
#[cfg(test)]
mod tests;

pub use cluster::{BoundWorkload, Cluster, Execution, OpenRequest, Opened};
pub use compose::{
    CopyPlan, VolatileData, declares_racks, parse_docker_inspect, serve_guard, serve_helper,
};
pub use containers::{announce_project, has_compose_mirror, plan_copy, with_mirror};
pub use effective::{Effective, NO_TOPIC, ProjectTopic, random_seed};
pub use existing::{GUARD_COMMAND, WATCH_OPTIONS, guard_heals, heal};
pub use info::{Backup, ClusterInfo, INSTANCE_LOG_DIR};
pub use loan::BrokerLoan;
pub use missing_features::MissingFeatureFiles;
pub use processes::WarmBroker;

pub use select::{capabilities, open, resolve, warn_about_host};
pub use simulator::{Observer, Simulator};
pub use system::ResolvedSystem;
