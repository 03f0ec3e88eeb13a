//! Runs a [`RunSpec`](plimsoll_spec::RunSpec): opens its cluster, executes the workload under faults, checks
//! the history and writes the reports.
//!
//! The crates before this one are parts. This one puts them together, and every command comes through it. A
//! run that loses records goes like this:
//!
//! 1. `execute` opens the cluster. Local processes need namespaces, so the program first writes the spec to a
//!    job file, and starts itself again inside the lab.
//! 2. `executor` creates the run's directory, starts the cluster, and binds the workload to its client
//!    (`workloads`). The history's header gets the guarantees of the settings that are in effect.
//! 3. The engine runs the session, and writes the journal.
//! 4. The cluster saves its evidence and stops, because checking can take long.
//! 5. `conclude` reads the journal back from disk, checks it and writes the reports. It uses the file and not
//!    what was in memory, so `plimsoll check` finds the same later.
//!
//! Start with `Executor::run_test`, which has steps 2 to 5. An error in any step is a failure of the harness,
//! and never a finding.
//!
//! # Other ways to run
//!
//! A [`Job`] is a list of specs that share a cluster. It runs in the calling process or in a [`Child`], which
//! appends one [`RunResult`] per spec to a file. The [`simulated`] module runs a spec in memory, for searches.
//!
//! `plimsoll up` (`up`) is a series of runs on one cluster, whose steps arrive on standard input. Its workload
//! only records what the proxy sees, so the header and its guarantees are rewritten when a run ends. The
//! fixtures in `integrations/` speak its protocol, which `docs/reference/up.md` describes.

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
mod unroll;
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
