//! Names the bug behind each violation, from the requests that concerned its inputs.
//!
//! A diagnosis never changes a verdict. A rule applies only if the request log shows all that it claims.

mod context;
mod life;
mod loss;
mod output;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, CauseSummary};
use plimsoll_checkers_core::finding::Recommendation;

use self::context::Context;
use super::log::Logs;
use crate::affected::Affected;
use crate::requests::Requests;
use crate::{Facts, PipelineVerdict};

/// Gives each violation the cause of most of its inputs, and lists the causes of each anomaly in the
/// verdict. Those with the most inputs come first.
pub(super) fn add_causes(
    facts: &Facts<'_>,
    requests: Option<&Requests>,
    logs: &Logs<'_>,
    verdict: &mut PipelineVerdict,
) {
    let violations = std::mem::take(&mut verdict.input_violations);
    let context = requests.map(|requests| Context::new(facts, requests, &violations));
    let mut summaries: Vec<CauseSummary> = Vec::new();
    for violation in &violations {
        let causes = diagnose_each(context.as_ref(), &violation.affected);
        for &(id, kind) in &causes {
            let is_same = |summary: &CauseSummary| {
                summary.kind == kind && summary.anomaly == violation.anomaly
            };
            let index = summaries.iter().position(is_same).unwrap_or_else(|| {
                let life = |(context, id)| life::of(context, logs, id, &violation.affected);
                summaries.push(CauseSummary {
                    kind,
                    anomaly: violation.anomaly,
                    inputs: 0,
                    message: violation.message.clone(),
                    life: context.as_ref().zip(id).and_then(life),
                });
                summaries.len() - 1
            });
            summaries[index].inputs += u64::from(id.is_some());
        }
        if let Some(index) = violation.listed_at
            && let Some(kind) = most_common_known(causes.iter().map(|(_, kind)| *kind))
        {
            let finding = &mut verdict.findings[index];
            finding.cause.fill_in(kind);
            finding.recommendation = Recommendation::for_application(kind);
        }
    }
    summaries.sort_by_key(|summary| (summary.kind.is_unknown(), Reverse(summary.inputs)));
    verdict.input_causes = summaries;
}

fn most_common_known(kinds: impl Iterator<Item = CauseKind>) -> Option<CauseKind> {
    let mut counts = BTreeMap::new();
    for kind in kinds.filter_map(CauseKind::known) {
        *counts.entry(kind).or_insert(0_u64) += 1;
    }
    let most_common = counts.into_iter().max_by_key(|(_, count)| *count);
    most_common.map(|(kind, _)| kind)
}

/// Returns the cause for each `affected` input, or one without an input if there is none.
fn diagnose_each(
    context: Option<&Context<'_>>,
    affected: &Affected,
) -> Vec<(Option<i64>, CauseKind)> {
    let diagnose = |id: Option<i64>| {
        let input = context.zip(id);
        let input = input.and_then(|(context, id)| Some((context, context.facts.input(id)?)));
        let diagnosis = match (affected, input) {
            (Affected::Stalled(_), _) => CauseKind::Stalled,
            (Affected::CrashLoop(_), _) => CauseKind::CrashLoop,
            (Affected::NewIdempotencyKey(_), _) => CauseKind::NewIdempotencyKey,
            (Affected::Other, _) => CauseKind::Unknown,
            _ if context.is_none() => CauseKind::UnknownWithoutRequestLog,
            (Affected::Anonymous, _) | (_, None) => CauseKind::UnknownWithoutIds,
            (Affected::Lost(_), Some((context, input))) => loss::diagnose(context, input),
            (Affected::Duplicated(_), Some((context, input))) => output::duplicate(context, input),
            (Affected::CountedTwice(_), Some((context, _))) => output::counted_twice(context),
            (Affected::Wrong(_), Some((context, input))) => output::wrong(context, input),
            (Affected::Overtaken { by, .. }, Some((context, input))) => {
                output::reordering(context, input, *by)
            }
        };
        (id, diagnosis)
    };
    match affected.ids() {
        [] => vec![diagnose(None)],
        ids => ids.iter().map(|id| diagnose(Some(*id))).collect(),
    }
}
