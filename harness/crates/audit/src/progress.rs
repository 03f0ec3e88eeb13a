//! Describes the runs of an audit, while it runs and for `plimsoll status`.

use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::text::text_if;
use plimsoll_report::sites::SiteMap;

use super::catalog::{self, Catalog};
use super::change;
use super::evaluate::evaluate;
use super::manifest::AuditManifest;
use super::run_key::{AuditRecord, RunKey};
use super::summary::IncidentSummary;
use plimsoll_driver::progress::{LogSummary, PlanProgress, numbered_lines, rerun_count};

impl PlanProgress<RunKey> for AuditManifest {
    fn planned_count(&self) -> usize {
        self.incidents.len() * self.runs
    }

    fn name(&self, key: &RunKey) -> String {
        let RunKey {
            incident, changes, ..
        } = key;
        let with = text_if(
            !changes.is_empty(),
            format!(" with {}", change::describe(changes)),
        );
        format!("{incident}{with}")
    }

    fn describe(&self, record: &AuditRecord) -> String {
        let name = self.name(&record.key);
        let result = match record.finished() {
            Some(run) if self.depends_on_input(run) => "depends on your input".to_owned(),
            _ => IncidentSummary::new(&[record], 1, &self.thresholds).audit_label(),
        };
        let time = duration_ms(record.wall_ms as f64);
        let map = record.finished().and_then(|run| run.site_map.as_ref());
        match map.and_then(SiteMap::mirror_direction) {
            Some(direction) => format!("{name}, mirrored {direction}: {result} ({time})"),
            None => format!("{name}: {result} ({time})"),
        }
    }

    fn weight(&self, key: &RunKey) -> Option<u32> {
        self.plans(key).then(|| catalog::weight(&key.incident))
    }

    fn may_cause_reruns(&self, key: &RunKey) -> bool {
        self.reruns && Catalog::of(&self.overrides.options()).is_fixed_by_settings(&key.incident)
    }
}

/// Describes the run log of an audit.
///
/// # Errors
/// If the manifest does not describe a valid audit.
pub fn summarize_log(
    manifest: &AuditManifest,
    records: &[AuditRecord],
) -> anyhow::Result<LogSummary> {
    let total = manifest.planned_count();
    let mut done = total;
    // The log omits runs without a verdict. In a finished audit they would be counted as missing.
    if !manifest.header.finished {
        let missing = evaluate(manifest, None, records).missing;
        done -= missing.iter().filter(|key| manifest.plans(key)).count();
    }
    let reruns = rerun_count(manifest, records) as u64;
    let reruns = text_if(reruns > 0, format!(", and {}", counted(reruns, "rerun")));
    Ok(LogSummary {
        name: "audit".to_owned(),
        totals: format!("{done} of {total} runs done{reruns}"),
        runs: numbered_lines(manifest, records),
    })
}
