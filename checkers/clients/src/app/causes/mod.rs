//! Names the bug behind each violation, from the requests that concerned its inputs.
//!
//! A cause never changes a verdict. A rule applies only if the request log shows all that it claims.

mod commit_order;
mod context;
mod held;
mod life;
mod loss;
mod membership;
mod output;
mod skipped_commit;
#[cfg(test)]
mod tests;
mod transaction;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::{CauseKind, CauseSummary};
use plimsoll_checkers_core::finding::Recommendation;
use plimsoll_checkers_core::history::events::topic_of;

use self::context::Context;
use super::early_commits::EarlyCommits;
use super::log::Logs;
use super::{irregular, practices};
use crate::affected::Affected;
use crate::input_requests::InputRequests;
use crate::{Facts, Input, PipelineVerdict};

/// How one input came to be part of a violation.
struct InputCause {
    /// `None` for a violation that names no inputs.
    id: Option<i64>,
    kind: CauseKind,
}

/// Gives each violation the cause of most of its inputs, and lists the causes of each anomaly in the
/// verdict. Those with the most inputs come first.
pub(super) fn add_causes(
    facts: &Facts<'_>,
    requests: Option<&InputRequests<'_>>,
    early_commits: &EarlyCommits,
    logs: &Logs<'_>,
    verdict: &mut PipelineVerdict,
) {
    let violations = std::mem::take(&mut verdict.input_violations);
    let practices = practices::observe(facts, requests);
    let context = requests
        .map(|requests| Context::new(facts, requests, practices, early_commits, &violations));
    let mut summaries: Vec<CauseSummary> = Vec::new();
    for violation in &violations {
        let mut causes = input_causes(context.as_ref(), &violation.affected);
        for cause in &mut causes {
            cause.kind = irregular::cause(facts, violation, cause.id).unwrap_or(cause.kind);
        }
        for &InputCause { id, kind } in &causes {
            let is_same = |summary: &&mut CauseSummary| {
                summary.kind == kind && summary.anomaly == violation.anomaly
            };
            let inputs = match violation.affected {
                Affected::LostWithoutIds { count, .. } => count,
                _ => u64::from(id.is_some()),
            };
            let topics = match requests.zip(id) {
                Some((requests, id)) => failed_topics(requests, id),
                None => BTreeSet::new(),
            };
            if let Some(summary) = summaries.iter_mut().find(is_same) {
                summary.inputs += inputs;
                summary.topics.extend(topics);
                continue;
            }
            let life = match (&context, id) {
                (Some(context), Some(id)) => life::of(context, logs, id, &violation.affected),
                _ => None,
            };
            summaries.push(CauseSummary {
                kind,
                anomaly: violation.anomaly,
                inputs,
                topics,
                message: violation.message.clone(),
                life,
                practices,
            });
        }
        if let Some(index) = violation.listed_at
            && let Some(kind) = most_common_known(causes.iter().map(|cause| cause.kind))
        {
            let finding = &mut verdict.findings[index];
            finding.cause.fill_in(kind);
            finding.recommendation = Recommendation::for_application(kind, practices);
        }
    }
    summaries.sort_by_key(|summary| (summary.kind.is_unknown(), Reverse(summary.inputs)));
    verdict.input_causes = summaries;
}

/// Returns the other topics to which the application failed to hand the input `id`.
fn failed_topics(requests: &InputRequests<'_>, id: i64) -> BTreeSet<String> {
    let sends = requests.failed_handovers(id).iter();
    let partitions = sends.filter_map(|send| send.produced());
    partitions.map(topic_of).map(str::to_owned).collect()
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
fn input_causes(context: Option<&Context<'_>>, affected: &Affected) -> Vec<InputCause> {
    if let (Some(context), Affected::LostWithoutIds { is_sum, .. }) = (context, affected)
        && let Some(cause) = held::without_ids(context, *is_sum)
    {
        return vec![cause];
    }
    let cause = |id| InputCause {
        id,
        kind: cause_kind(context, affected, id),
    };
    match affected.ids() {
        [] => vec![cause(None)],
        ids => ids.iter().map(|id| cause(Some(*id))).collect(),
    }
}

fn cause_kind(context: Option<&Context<'_>>, affected: &Affected, id: Option<i64>) -> CauseKind {
    // Most rules need the request log, and the input to look for in it.
    let from_requests = |rule: &dyn Fn(&Context<'_>, &Input<'_>) -> CauseKind| {
        let Some(context) = context else {
            return CauseKind::UnknownWithoutRequestLog;
        };
        match id.and_then(|id| context.facts.input(id)) {
            Some(input) => rule(context, input),
            None => CauseKind::UnknownWithoutIds,
        }
    };
    match affected {
        Affected::Lost(_) if context.is_some_and(|context| context.facts.join().is_used()) => {
            from_requests(&held::in_join)
        }
        Affected::Lost(_) => {
            from_requests(&|context, input| match loss::cause_of(context, input) {
                CauseKind::IgnoredDeliveryError if context.skips_commit_after_failure => {
                    CauseKind::SkippedAfterFailedSend
                }
                kind => commit_order::refine(context, input, kind),
            })
        }
        Affected::Duplicated(_) => from_requests(&output::duplicate),
        Affected::Wrong(_) => from_requests(&output::wrong),
        Affected::CountedTwice(_) => {
            context.map_or(CauseKind::UnknownWithoutRequestLog, output::counted_twice)
        }
        Affected::Overtaken { by, .. } => {
            from_requests(&|context, input| output::reordering(context, input, *by))
        }
        Affected::Moved { .. } => {
            context.map_or(CauseKind::UnknownWithoutRequestLog, output::split_key)
        }
        Affected::LostWithoutIds { .. } | Affected::Anonymous => {
            from_requests(&|_, _| CauseKind::UnknownWithoutIds)
        }
        Affected::Stuck {
            id,
            calm,
            owner: Some(owner),
        } if context.is_some_and(|context| {
            membership::stalls_after_rebalance(context, *id, calm, owner)
        }) =>
        {
            CauseKind::StalledAfterRebalance
        }
        Affected::Stalled(_) | Affected::Stuck { .. } => CauseKind::Stalled,
        Affected::CrashLoop(_) if context.is_some_and(Context::crashes_before_fetching) => {
            CauseKind::CrashAtStartup
        }
        Affected::CrashLoop(_) => CauseKind::CrashLoop,
        Affected::Livelock { attempt, .. } => {
            from_requests(&|context, input| membership::livelock(context, input, attempt))
        }
        Affected::Aborted => CauseKind::ProcessedAbortedInput,
        Affected::AfterGap(_) => CauseKind::StoppedAtOffsetGap,
        Affected::CommitOneShort(_) => CauseKind::CommittedOneShort,
        Affected::CommitTooFar(_) => CauseKind::CommittedTooFar,
        Affected::NewIdempotencyKey(_) => CauseKind::NewIdempotencyKey,
        Affected::Other => CauseKind::Unknown,
    }
}
