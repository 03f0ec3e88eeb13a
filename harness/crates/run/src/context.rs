//! A read-only view of a run, from which its workload, guarantees and reports are derived.

use plimsoll_clusters::{ClusterInfo, Effective};
use plimsoll_engine::run_dir::RunDir;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Options;

/// Where a run is stored, and how it is identified there.
pub struct RunRecord {
    pub dir: RunDir,
    pub started_utc: String,
    /// The name of the workload or of the program's test.
    pub name: &'static str,
    /// The command that repeats the run with the same seed.
    pub replay: String,
}

/// What was asked for, what is in force, and on which cluster.
#[derive(Clone, Copy)]
pub struct Run<'a> {
    pub spec: &'a RunSpec,
    /// The options in force.
    pub options: &'a Options,
    pub effective: &'a Effective<'a>,
    pub cluster: &'a ClusterInfo,
    pub record: &'a RunRecord,
}

impl<'a> Run<'a> {
    pub fn new(
        effective: &'a Effective<'a>,
        cluster: &'a ClusterInfo,
        record: &'a RunRecord,
    ) -> Self {
        Self {
            spec: effective.spec,
            options: &effective.options,
            effective,
            cluster,
            record,
        }
    }
}
