//! Runs a [`RunSpec`](plimsoll_spec::RunSpec): opens its cluster, executes the workload under faults,
//! checks the history and writes the reports.
//!
//! A [`Job`] runs in the calling process or in a [`Child`]. The [`simulated`] module runs a spec in
//! memory, for searches.

#[macro_use]
extern crate plimsoll_console;

mod child;
mod client_facts;
mod client_limits;
mod components;
mod conclude;
mod context;
mod control_runs;
mod control_runs_file;
mod deadline;
mod execute;
mod executor;
mod failure;
mod finished;
mod follow_up;
mod guarantees;
mod header;
mod injected;
mod job;
mod measure;
mod missing_features;
mod progress;
mod report_settings;
mod resolved;
mod result;
mod script;
pub mod simulated;
mod site_map;
mod situation;
mod speed;
mod streamed;
mod up;
mod wait;
mod workloads;

pub use child::{Child, child_spec, run_job};
pub use client_facts::ClientFacts;
pub use components::{Components, LogTarget};
pub use control_runs::{APP_RATE_MAX, needs_control_runs, pace, record_control_runs};
pub use control_runs_file::read_control_runs;
pub use deadline::Deadline;
pub use execute::{can_share_cluster, cluster_options, run, run_job_file};
pub use finished::{FinishedRun, Metric, PipelineFacts};
pub use injected::InjectedFaults;
pub use job::{JOB_COMMAND, Job};
pub use measure::ScenarioMeasures;
pub use report_settings::setting_label;
pub use resolved::{ClusterFacts, ResolvedRun};
pub use result::RunResult;
pub use situation::Situation;
pub use speed::SpeedSample;
pub use workloads::library::{consumer_features, group_config};
