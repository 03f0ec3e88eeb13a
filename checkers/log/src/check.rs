//! The entry points of the log checker.

use plimsoll_checkers_core::coverage::{
    NotTested, Reason, harness_failure, missing_features, recorded_reason, stopped,
};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{Phase, Unchecked};
use plimsoll_checkers_core::history::{History, Process};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::ModelVerdict;

use crate::anomalies::failed_restart::unfinished_faults;
use crate::anomalies::{CHECKS, FindingSink, TRANSACTION_CHECKS, changing_topics};
use crate::causes::{ComponentEvidence, LossEvidence};
use crate::check_result::Findings;
use crate::consistency;
use crate::facts::Facts;
use crate::fault_requests::FaultRequests;
use crate::measures::{Measures, fault_coverage, measure};
use crate::stream::{Accuracy, Excerpts, LogStream};
use crate::watch::other_topics::OtherTopics;
use crate::watch::own_topic;

/// Checks a log history for every anomaly.
///
/// Runs the streaming checker first, and falls back to [`check_full`] if that is not conclusive.
pub fn check(history: &History) -> Findings {
    check_streaming(history).unwrap_or_else(|| check_full(history))
}

/// Like [`check`], for a caller that already has the `timeline` of `history`.
pub fn check_with_timeline(history: &History, timeline: &Timeline) -> Findings {
    check_streaming(history).unwrap_or_else(|| find_all(history, timeline))
}

/// Returns the streaming checker's result, or `None` if a full check is needed.
fn check_streaming(history: &History) -> Option<Findings> {
    let mut stream = LogStream::new(Some(history.header()?.clone()));
    for op in history.ops() {
        if !stream.suspicions().is_empty() {
            return None;
        }
        stream.push(op).ok()?;
    }
    let (mut findings, _) = stream.finish().conclude(Accuracy::Exact)?;
    // A `LogStream` does not retain their observations.
    findings.other_topics = OtherTopics::check(history);
    findings.not_tested_by_watch = own_topic::not_tested(history, &findings.measures);
    Some(findings)
}

/// Checks a log history without the streaming fast path.
///
/// [`check`] returns the same result and is much faster on histories without anomalies.
pub fn check_full(history: &History) -> Findings {
    find_all(history, &Timeline::new(history))
}

fn find_all(history: &History, timeline: &Timeline) -> Findings {
    let facts = Facts::new(history, timeline);
    let mut sink = FindingSink::default();
    for checker in CHECKS {
        checker.run(&facts, &mut sink);
    }
    let untested_topics = changing_topics::check(history, &mut sink);
    let loss_evidence = LossEvidence::collect(&facts, &sink.findings);
    let mut measures = measure(&facts);
    let count = |anomaly| {
        let findings = sink.findings.iter();
        findings
            .filter(|finding| finding.anomaly == anomaly)
            .count() as u64
    };
    measures.duplicates = count(Anomaly::Duplicate);
    measures.reordered = facts
        .has_producer_instances
        .then(|| count(Anomaly::ProducerOrder));
    let mut not_tested = not_tested(&facts, &measures);
    let of_topics = untested_topics.iter().flatten().cloned();
    not_tested.extend(of_topics.chain(sink.unverified()).map(NotTested::from));
    Findings {
        consistency: consistency::measure(&facts, &sink.findings),
        component_evidence: ComponentEvidence::collect(&facts, &sink.findings),
        loss_evidence,
        findings: sink.findings,
        excerpts: Excerpts::default(),
        other_topics: OtherTopics::check(history),
        has_changing_topics: untested_topics.is_some(),
        not_tested_by_watch: own_topic::not_tested(history, &measures),
        not_tested,
        measures,
        harness_failure: harness_failure(history),
        stopped: stopped(history),
        seed: history.header().map(|header| header.seed),
    }
}

/// Runs the checks that apply to the output of transactions, and declares them in `verdict`. Returns
/// their findings, which the caller decides and adds.
///
/// Only the partitions that `includes` accepts are checked. They have no barrier, so `last_offset`
/// supplies the last record of a final read that is known to be complete.
pub fn check_transactions(
    history: &History,
    timeline: &Timeline,
    includes: &dyn Fn(&str) -> bool,
    last_offset: &dyn Fn(&str) -> Option<i64>,
    verdict: &mut ModelVerdict,
) -> Vec<Finding> {
    let facts = Facts::of_partitions(history, timeline, includes, last_offset);
    let mut sink = FindingSink::default();
    for check in TRANSACTION_CHECKS {
        verdict.checked(check.anomaly, check.definition);
        check.run(&facts, &mut sink);
    }
    if let Some(unverified) = sink.unverified() {
        verdict.add_not_tested(unverified);
    }
    sink.findings
}

fn not_tested(facts: &Facts<'_>, measures: &Measures) -> Vec<NotTested> {
    let mut not_tested = Vec::<NotTested>::from_iter(
        missing_features(facts.history)
            .map(|explanation| Reason::MissingFeatures { explanation }.into()),
    );
    not_tested.extend(unfinished_faults(facts));
    if let Some(reason) = recorded_reason(facts.history, |event: Unchecked| event.reason) {
        not_tested.push(Reason::quoted(reason).into());
        return not_tested;
    }
    let mut ops = facts.history.ops().iter();
    if ops.all(|op| op.process == Process::Nemesis) {
        not_tested.push(Reason::NoOperations.into());
    } else if measures.attempted + measures.reads == 0 {
        not_tested.push(Reason::NoSendsOrPolls.into());
    } else if measures.acked == 0 && !read_unacknowledged_record(facts) {
        not_tested.push(Reason::NothingAcknowledged.into());
    }
    if let Some((_, settled)) = facts
        .settled
        .as_ref()
        .filter(|(_, outcome)| !outcome.settled)
    {
        let unsettled = settled.unsettled.join(", ");
        not_tested.push(Reason::NotSettled { unsettled }.into());
    }
    if measures.is_from_proxy {
        not_tested.extend(FaultRequests::not_tested_in(facts.history, facts.timeline));
    }
    if facts.has_final_reads {
        not_tested.extend(unread(facts, measures).into_iter().map(NotTested::from));
    } else if facts.history.header().is_some() && measures.attempted > 0 {
        not_tested.push(Reason::NoFinalReads.into());
    }
    let unread = measures.unverified.saturating_sub(measures.removed.unread);
    if unread > 0 {
        not_tested.push(Reason::UnreadRecords { unread }.into());
    } else if measures.acked > 0 && measures.unverified == measures.acked {
        not_tested.push(Reason::AllRecordsRemoved.into());
    }
    // Any other reason is more specific, and can be why the faults had no visible effect.
    if not_tested.is_empty() && measures.lost_acked == 0 && harness_failure(facts.history).is_none()
    {
        not_tested.extend(fault_coverage(measures).missed_goal(facts.history.header()));
    }
    not_tested
}

/// Returns whether a record sent with `acks=0` was read, so that the run tested something.
fn read_unacknowledged_record(facts: &Facts<'_>) -> bool {
    let mut sends = facts
        .partitions
        .iter()
        .flat_map(|partition| &partition.sends);
    sends.any(|send| send.acks == Some(0) && !send.barrier && send.read_offsets.is_some())
}

/// Returns the last error of the final reads, in parentheses and after a space.
fn final_read_error(history: &History) -> Option<String> {
    let start_ns = history.phase_start(Phase::FinalRead)?.time;
    let ops = history.ops().iter().rev();
    let mut polls = ops
        .take_while(|op| op.time >= start_ns)
        .filter(|op| op.f == "poll");
    let error = polls.find_map(|op| op.error.as_ref())?;
    Some(format!(" (last error of a final read: {error})"))
}

/// Describes each partition whose replicas were not all read up to the barrier.
fn unread(facts: &Facts<'_>, measures: &Measures) -> Vec<Reason> {
    let mut unread = Vec::new();
    for partition in &facts.partitions {
        if !partition.needs_final_log(measures.is_from_proxy) {
            continue;
        }
        let complete = partition.complete_finals().count();
        let expected = partition.replication_factor.unwrap_or(1);
        if partition.barrier.is_none() {
            unread.push(Reason::NoBarrier {
                key: partition.key.to_owned(),
            });
        } else if complete == 0 {
            unread.push(Reason::NotReadToBarrier {
                key: partition.key.to_owned(),
                last_error: final_read_error(facts.history).unwrap_or_default(),
            });
        } else if let Some(offset) = partition.uncovered_offset() {
            unread.push(Reason::UncoveredOffset {
                key: partition.key.to_owned(),
                offset,
            });
        } else if complete < expected {
            unread.push(Reason::UnreadReplicas {
                key: partition.key.to_owned(),
                complete,
                expected,
            });
        }
    }
    unread
}
