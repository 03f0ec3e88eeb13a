//! Compares the findings of a log with the guarantees, and counts them.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Cause;
use plimsoll_checkers_core::coverage::{Reason, UNRELIABLE_RUN};
use plimsoll_checkers_core::finding::{Anomaly, Finding, LISTED_IN_JSON, Permitted};
use plimsoll_checkers_core::guarantees::{Guarantees, Scope};

use super::recommendation::Recommender;
use crate::anomalies::CHECKS;
use crate::causes::{ComponentEvidence, LossEvidence};
use crate::check_result::Findings;
use crate::measures::Measures;
use crate::watch::other_topics::apply_strict;

/// The decisions on the findings of a run.
#[derive(Default)]
pub(crate) struct Decisions {
    /// The findings, violations first. Those that only repeat an entry of [`Measures::lost`] are
    /// limited in number, unless they are undecided.
    pub listed: Vec<Finding>,
    /// The number of findings, listed or not.
    pub counts: BTreeMap<(Anomaly, Permitted), u64>,
    /// The same without `--strict`. The limit applies to these, so that the losses which the settings
    /// permit cannot keep a bug off the list.
    counts_without_strict: BTreeMap<(Anomaly, Permitted), u64>,
    has_harness_failed: bool,
}

impl Decisions {
    /// Takes the findings out of `all` and decides them. Also finds the cause of each lost record.
    pub(crate) fn new(all: &mut Findings, guarantees: &Guarantees) -> Self {
        let mut decisions = Self {
            has_harness_failed: all.harness_failure.is_some(),
            ..Self::default()
        };
        decisions.add_excerpts(all, guarantees);
        decisions.add(
            std::mem::take(&mut all.findings),
            (&all.loss_evidence, &all.component_evidence),
            &mut all.measures,
            guarantees,
        );
        if let Some(other_topics) = &mut all.other_topics {
            for found in std::mem::take(&mut other_topics.findings) {
                let without_strict = found.permitted;
                let found = apply_strict(found, guarantees);
                if !decisions.has_harness_failed
                    && decisions.count(&found, found.permitted, without_strict)
                {
                    decisions.listed.push(found);
                }
            }
        }
        // The sort is stable, so each group stays in order of severity.
        decisions.listed.sort_by_key(Finding::rank);
        decisions
    }

    fn add_excerpts(&mut self, all: &mut Findings, guarantees: &Guarantees) {
        let mut excerpts = std::mem::take(&mut all.excerpts);
        let ids = excerpts.ids();
        if ids.is_empty() {
            return;
        }
        let lost = &mut all.measures.lost;
        for id in ids {
            let Some(checked) = excerpts.check(id, &mut all.loss_evidence) else {
                all.measures.final_read_incomplete = true;
                all.not_tested = vec![Reason::UnverifiedLoss.into()];
                continue;
            };
            let mut measures = Measures {
                lost: checked.lost,
                ..Measures::default()
            };
            let evidence = (&all.loss_evidence, &checked.component_evidence);
            self.add(checked.findings, evidence, &mut measures, guarantees);
            lost.append(&mut measures.lost);
        }
        lost.sort_unstable_by_key(|record| record.op);
        let severity = |finding: &Finding| {
            CHECKS
                .iter()
                .position(|check| check.anomaly == finding.anomaly)
        };
        self.listed.sort_by_cached_key(severity);
    }

    fn add(
        &mut self,
        findings: Vec<Finding>,
        (evidence, component_evidence): (&LossEvidence, &ComponentEvidence),
        measures: &mut Measures,
        guarantees: &Guarantees,
    ) {
        let rules = evidence.under(guarantees);
        rules.explain_losses(measures);
        let configured = guarantees.without_strict();
        let mut recommender = Recommender::new(&configured);
        for (index, finding) in findings.into_iter().enumerate() {
            if self.has_harness_failed {
                if self.count(&finding, Permitted::Yes, Permitted::Yes) {
                    let finding = finding.with_cause(Cause::for_failed_harness());
                    self.listed.push(finding.permitted_if(Some(UNRELIABLE_RUN)));
                }
                continue;
            }
            let loss = rules.cause(index, &finding, measures);
            let decision = rules.decide(guarantees, &finding, loss.as_ref());
            let without_strict = if guarantees.strict {
                rules.decide(&configured, &finding, loss.as_ref()).permitted
            } else {
                decision.permitted
            };
            if self.count(&finding, decision.permitted, without_strict) {
                let subject = subject_of_settings(&finding);
                let by_settings = rules.decide(&configured, &subject, loss.as_ref());
                let cause =
                    component_evidence.cause_of(&finding, &configured, &by_settings, loss.as_ref());
                let mut finding = finding
                    .decided(decision)
                    .due_to_strict_if(without_strict != Permitted::No)
                    .with_cause(cause);
                finding.recommendation =
                    recommender.recommend(&finding, by_settings.permitted, loss.as_ref());
                self.listed.push(finding);
            }
        }
    }

    /// Counts a finding, and returns whether to list it.
    fn count(
        &mut self,
        finding: &Finding,
        permitted: Permitted,
        without_strict: Permitted,
    ) -> bool {
        *self.counts.entry((finding.anomaly, permitted)).or_insert(0) += 1;
        let id = (finding.anomaly, without_strict);
        let count = self.counts_without_strict.entry(id).or_insert(0);
        *count += 1;
        *count <= LISTED_IN_JSON as u64
            || permitted == Permitted::Undecided
            || (finding.anomaly != Anomaly::LostWrite && finding.scope != Scope::Lost)
    }
}

/// Returns the finding whose decision says whether the settings are responsible for `finding`.
fn subject_of_settings(finding: &Finding) -> Finding {
    let anomaly = match finding.scope {
        Scope::Lost => Anomaly::LostWrite,
        _ => finding.anomaly,
    };
    // A finding about an unacknowledged record is permitted whatever the settings are. Drop that
    // scope, so that the decision depends on the settings alone.
    let scope = match finding.scope {
        Scope::Lost | Scope::Unacknowledged => Scope::Any,
        scope => scope,
    };
    Finding {
        anomaly,
        scope,
        ..finding.clone()
    }
}
