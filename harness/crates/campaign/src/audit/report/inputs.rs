//! What every part of an audit's report is built from.

use std::path::Path;

use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_spec::options::{Options, Setting, shell_quote};

use crate::audit::catalog::{self, Catalog};
use crate::audit::manifest::AuditManifest;
use crate::audit::result::AuditResult;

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

    /// Returns the command that repeats the audit.
    pub(crate) fn replay(&self) -> String {
        let manifest = self.manifest;
        let overrides = manifest
            .overrides
            .clone()
            .with(Setting::Seed(manifest.seed));
        let mut command = overrides.command_line("audit");
        if manifest.are_required {
            command += &format!(" --incident {}", manifest.incidents.join(","));
        } else if !self.result.skipped.is_empty() {
            command += &format!(" --skip {}", self.result.skipped.join(","));
        }
        if manifest.runs > 1 {
            command += &format!(" --runs {}", manifest.runs);
        }
        let limits = &manifest.thresholds;
        // No limit at all follows from the other options.
        if ![catalog::default_max_lost(self.options), u64::MAX].contains(&limits.max_lost) {
            command += &format!(" --max-lost {}", limits.max_lost);
        }
        if let Some(count) = limits.max_duplicates {
            command += &format!(" --max-duplicates {count}");
        }
        if let Some(ms) = limits.max_downtime_ms {
            command += &format!(" --max-downtime {ms}ms");
        }
        if let Some(path) = &manifest.baseline_path {
            command += &format!(" --baseline {}", shell_quote(&path.to_string_lossy()));
        }
        if !manifest.reruns {
            command += " --no-reruns";
        }
        command
    }
}
