//! What every part of an audit's report is built from.

use std::path::Path;
use std::sync::LazyLock;

use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::Options;

use crate::catalog::Catalog;
use crate::manifest::AuditManifest;
use crate::result::AuditResult;

/// The inputs of a report.
pub(crate) struct Report<'a> {
    pub manifest: &'a AuditManifest,
    pub result: &'a AuditResult,
    /// What an application does without faults.
    pub control_runs: Option<&'a ControlRuns>,
    pub options: &'a Options,
    /// Whether a change is given as a Kafka setting, instead of an option.
    pub names_kafka_settings: bool,
    pub dir: &'a Path,
}

impl Report<'_> {
    pub(super) fn catalog(&self) -> &'static Catalog {
        Catalog::of(self.options)
    }

    /// Returns the facts of the unchanged setup. They are empty until a run has a verdict.
    pub(super) fn facts(&self) -> &ClusterFacts {
        static UNKNOWN: LazyLock<ClusterFacts> = LazyLock::new(ClusterFacts::default);
        self.result
            .setup
            .as_ref()
            .map_or(&UNKNOWN, |run| &run.facts)
    }
}
