//! The clusters that a run can test: local processes, Compose containers, an existing cluster and the
//! simulator.
//!
//! To kill a broker means a signal for a process, a call to Docker for a container, and a command of the
//! user's for a cluster in production. The rest of the harness should not have to know which. So only this
//! crate opens a cluster, and all others use the [`Cluster`] trait. Where they must differ, they ask its
//! [`Capabilities`](plimsoll_spec::Capabilities) what it can do, and never which kind it is.
//!
//! Take `plimsoll scenario broker-crash --system compose:.`:
//!
//! | Call | What happens to a Compose project |
//! |---|---|
//! | [`resolve()`] | The options become a spec, with the capabilities of containers |
//! | [`open`], then [`Cluster::start`] | A disposable copy of the project starts, its brokers are discovered, and the topic is created |
//! | [`Cluster::execute`] | The engine runs the workload and the faults |
//! | [`Cluster::save_evidence`] | The brokers' logs go into the run's directory |
//! | [`Cluster::stop`] | The copy is removed |
//!
//! The spec says what the user asked for, but a cluster may have settings of its own. If the project's brokers
//! have `min.insync.replicas=2`, then that decides which losses are permitted. Starting therefore fills in
//! [`Effective`], and guarantees and fault durations follow that value.
//!
//! Start with `cluster.rs` and `select.rs`. The four implementations are in `processes`, `containers`,
//! `existing` and `simulator`. `compose` has what `containers` needs to know about Docker and Compose files.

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
mod topology;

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
