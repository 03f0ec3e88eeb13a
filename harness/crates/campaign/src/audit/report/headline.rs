//! The first lines of an audit's report: the result, what it covers, and what a pass still lacks.

use plimsoll_checkers::{Coverage, NotTested, Validity};
use plimsoll_report::document::Headline;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{and_list, join, text_if};
use plimsoll_workloads::WorkloadChoice;

use super::application;
use super::inputs::Report;
use crate::audit::manifest::AuditManifest;
use crate::audit::result::AuditResult;
use crate::audit::setup;
use crate::audit::summary::Status;

impl Report<'_> {
    pub(super) fn headline(&self) -> Headline {
        let result = self.result;
        let outcome = plimsoll_report::Outcome::conclude(result.valid, result.is_complete, []);
        let system = result.setup.as_ref().map_or("", |run| &run.system);
        let explanation = match result.valid {
            Validity::Valid => limits_of_pass(self.manifest, result),
            Validity::Unknown => self.not_tested(),
            Validity::Invalid => String::new(),
        };
        let name = application::name(&self.manifest.overrides);
        let (subject, text, explanation) = match name {
            Some(name) if self.catalog().tests_application => (
                format!("{name} on {system}"),
                format!("{name} has {}.", self.findings_count()),
                join([self.counts(), explanation], " "),
            ),
            _ => (system.to_owned(), self.counts(), explanation),
        };
        Headline {
            explanation,
            context: format!("Audit of {subject}, {}", self.manifest.header.started_utc),
            ..Headline::new(outcome, text)
        }
    }

    fn findings_count(&self) -> String {
        match self.result.findings.len() as u64 {
            0 if self.result.count(Status::Failed) > 0 => "failed an incident".to_owned(),
            0 => "no findings".to_owned(),
            count => counted(count, "finding"),
        }
    }

    fn counts(&self) -> String {
        let result = self.result;
        let total = counted(result.incidents.len() as u64, "incident");
        let mut text = format!("Survived {} of {total}", result.count(Status::Survived));
        for (number, what) in [
            (result.count(Status::Failed), "failed"),
            (result.count(Status::Inconclusive), "not tested"),
            (result.count(Status::NotApplicable), "not applicable"),
        ] {
            text += &text_if(number > 0, format!(", {number} {what}"));
        }
        let skipped = result.skipped.len();
        text += &text_if(skipped > 0, format!("; skipped {skipped} more"));
        text.push('.');
        if self.manifest.baseline.is_some() {
            let regressions = result
                .incidents
                .iter()
                .filter(|incident| incident.regression.is_some());
            let regressions = counted(regressions.count() as u64, "regression");
            text += &format!(" {regressions} from the baseline.");
        }
        text + &text_if(!result.is_complete, " The audit was interrupted.")
    }

    /// Says why each incident was not tested, once per reason, and how to pass without them.
    fn not_tested(&self) -> String {
        let mut reasons: Vec<(NotTested, Vec<&str>)> = Vec::new();
        for incident in &self.result.incidents {
            if let Coverage::NotTested(reason) = self.manifest.coverage(&incident.summary) {
                match reasons.iter_mut().find(|(known, _)| *known == reason) {
                    Some((_, names)) => names.push(&incident.name),
                    None => reasons.push((reason, vec![&incident.name])),
                }
            }
        }
        let untested = Vec::from_iter(reasons.iter().flat_map(|(_, names)| names));
        let sentences = reasons.iter().map(|(reason, names)| {
            let reason = reason.missing.trim_end_matches('.');
            format!("Could not test {}: {reason}.", and_list(names))
        });
        let can_skip = !untested.is_empty() && self.result.setup.is_some();
        let skip = format!("To accept that, add --skip {}.", join(untested, ","));
        let skip = text_if(can_skip && self.result.is_complete, skip);
        join(sentences.chain([skip]), " ")
    }
}

/// Says what a pass does not cover by design.
pub(in crate::audit) fn limits_of_pass(manifest: &AuditManifest, result: &AuditResult) -> String {
    let workload = setup::workload(&manifest.overrides).ok();
    let minority = text_if(
        matches!(workload, Some(WorkloadChoice::KeyValue(_))),
        "No incident tests clients on the minority side of a partition; `plimsoll cap` does.",
    );
    let filtered = format!(
        "Even without faults, {} had no output. That counts as a filter, so check that it is intended, or else set `outputs-per-input`.",
        counted(result.filtered_inputs, "input")
    );
    let filtered = text_if(result.filtered_inputs > 0, filtered);
    join([minority, filtered], " ")
}
