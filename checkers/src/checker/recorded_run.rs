//! Rules and measurements that apply to every recorded run, whatever its operations mean.

use std::collections::BTreeSet;

use super::merge::add_unknown_reason;
use crate::exercised::FaultCoverage;
use crate::facts::cluster::Cluster;
use crate::facts::faults::FaultWindow;
use crate::history::events::{Phase, PhaseStart, Settled};
use crate::history::pipeline::FEEDER;
use crate::history::{History, Observation, Op, OpType, Operation, Outcome, Process};
use crate::measures::{LatencyHistogram, OutageTracker};
use crate::models::{Level, Model, ModelVerdict, key_of};
use crate::run_status::{faults_incomplete, harness_failure, stopped};
use crate::totals::{Totals, measured};
use crate::validity::Validity;

/// Discards the findings of a run in which the harness failed, because its history is unreliable.
pub(super) fn discard_findings_if_harness_failed(verdict: &mut ModelVerdict, history: &History) {
    let Some(cause) = harness_failure(history) else {
        return;
    };
    verdict.valid = Validity::Unknown;
    verdict.reason = Some(format!("the harness failed: {cause}"));
    verdict.harness_failure = Some(cause);
    verdict.anomalies.clear();
    verdict.anomaly_counts.clear();
    verdict.violations.clear();
    verdict.permitted.clear();
    verdict.checked_anomalies.clear();
    verdict.anomalies_omitted = 0;
    verdict.summary = None;
    verdict.totals = Totals::default();
}

/// Fills in the totals, and makes the verdict unknown if the run could not have shown a violation.
pub(super) fn apply(verdict: &mut ModelVerdict, history: &History) {
    let faults = FaultWindow::from_ops(history.ops().iter());
    let cluster = Cluster::from_ops(history.ops().iter());
    verdict.seed = history.header().map(|header| header.seed);
    verdict.stopped = stopped(history);
    verdict.totals.faults = Some(faults.len() as u64);
    verdict.totals.leader_changes = measured(cluster.leader_changes, cluster.has_leaders());
    measure_operations(verdict, history, &faults);

    let durations = faults
        .iter()
        .filter_map(|fault| fault.to_ns?.checked_sub(fault.from_ns));
    let exercised = FaultCoverage {
        faults: faults.len() as u64,
        instance_faults: count_instance_faults(history, &faults),
        working_faults: faults.iter().filter(|it| it.injection.was_working).count() as u64,
        longest_fault_ms: durations.max().unwrap_or(0) / 1_000_000,
        leader_changes: cluster.leader_changes,
        isr_shrinks: cluster.isr_shrinks,
        changes_under_load: cluster.changes_under_load,
        is_from_proxy: false,
        were_idle: false,
    };
    let reason = faults_incomplete(history)
        .or_else(|| stopped(history))
        .or_else(|| unfinished(history).map(str::to_owned))
        .or_else(|| untested(verdict, history))
        .or_else(|| exercised.missed_goal(history.header()));
    // After a harness failure, any of these is only a consequence of it.
    if let Some(reason) = reason.filter(|_| harness_failure(history).is_none()) {
        add_unknown_reason(verdict, &reason);
    }
    match verdict.valid {
        Validity::Unknown => verdict.level = Level::Unknown,
        Validity::Valid => verdict.notes.extend(exercised.caveat(history.header())),
        Validity::Invalid => {}
    }
}

/// Withdraws the losses of a run whose final read did not finish, because the missing elements may
/// still be stored. A third-party history has no phases, and keeps Jepsen's rule.
pub(super) fn require_final_read(verdict: &mut ModelVerdict, history: &History) {
    let is_recorded = history.ops().iter().any(PhaseStart::is);
    let is_undrained = verdict.model == Model::TotalQueue && !was_drained(history);
    let reason = unfinished(history)
        .or(is_undrained
            .then_some("the queue was not drained; pass a `drain` request to `finally`"));
    if let Some(reason) =
        reason.filter(|_| is_recorded && verdict.anomaly_counts.contains_key("lost-write"))
    {
        verdict.withdraw_findings(
            &["lost-write"],
            &format!("{reason}, so elements that seem lost may still be stored"),
        );
        verdict.counts.remove("lost_count");
        verdict.details.remove("lost");
        verdict.summarize();
    }
}

/// Returns whether a drain, or a dequeue that found nothing, began after the last enqueue.
fn was_drained(history: &History) -> bool {
    let ends = history
        .operations()
        .filter_map(|op| match (op.f(), op.outcome()) {
            ("enqueue", Outcome::Ok) => Some(false),
            ("drain", Outcome::Ok) => Some(true),
            ("dequeue", Outcome::Ok) => op.output().is_null().then_some(true),
            ("dequeue", Outcome::Fail) => op.completion?.error.is_none().then_some(true),
            _ => None,
        });
    ends.last() == Some(true)
}

/// Makes the verdict on a set unknown if a repeated add could have restored a lost element.
///
/// Retrying an add that was not acknowledged is allowed.
pub(super) fn require_unique_elements(verdict: &mut ModelVerdict, history: &History) {
    if !matches!(verdict.model, Model::Set | Model::SetFull) || verdict.valid != Validity::Valid {
        return;
    }
    let mut acked = BTreeSet::new();
    for add in history.operations().filter(|op| op.f() == "add") {
        let element = (key_of(add.invocation), add.input().to_string());
        if add.outcome() != Outcome::Fail && acked.contains(&element) {
            verdict.level = Level::Unknown;
            return verdict.mark_unknown(format!(
                "element {} was added more than once, which would hide its loss; add unique elements, for example from `Generator::unique`",
                add.input()
            ));
        }
        if add.is_ok() {
            acked.insert(element);
        }
    }
}

fn count_instance_faults(history: &History, faults: &[FaultWindow]) -> u64 {
    let instances = history.header().map_or(&[][..], |it| &it.instances);
    let is_instance = |target| instances.contains(target);
    faults
        .iter()
        .filter(|fault| fault.targets.iter().any(is_instance))
        .count() as u64
}

/// Explains why the history does not cover a complete run, if it does not.
fn unfinished(history: &History) -> Option<&'static str> {
    let has_phases = history.ops().iter().any(PhaseStart::is);
    let settled = history.observations::<Settled>().next_back();
    if history.is_partial() {
        Some("the history is truncated")
    } else if has_phases && history.phase_start(Phase::Done).is_none() {
        Some("the run ended before its final reads")
    } else if settled.is_some_and(|(_, last)| !last.settled) {
        Some("the cluster did not recover after its faults were healed")
    } else {
        None
    }
}

/// Explains why no operation could have revealed a violation, if none could.
fn untested(verdict: &ModelVerdict, history: &History) -> Option<String> {
    let counts_reads = !matches!(
        verdict.model,
        Model::Custom
            | Model::Pipeline
            | Model::Mirror
            | Model::Stats
            | Model::UniqueIds
            | Model::TotalQueue
    );
    let (kind, is_relevant): (_, fn(&str) -> bool) = match verdict.totals.acked {
        Some(0) if counts_reads => ("write", |f| !is_read(f)),
        Some(0) => ("operation", |_| true),
        _ if counts_reads && verdict.refutable_reads == 0 => ("read", is_read),
        _ => return None,
    };
    let last_error = history
        .operations()
        .filter(|op| is_relevant(op.f()))
        .filter_map(|op| op.completion?.error.as_ref())
        .last()
        .map(|error| format!(" (last client error: {error})"))
        .unwrap_or_default();
    Some(format!(
        "no {kind} succeeded, so nothing was tested{last_error}"
    ))
}

fn is_read(f: &str) -> bool {
    matches!(f, "read" | "get" | "dequeue" | "drain")
}

/// Measures the writes of a built-in model, or all operations if their meaning is not known.
fn measure_operations(verdict: &mut ModelVerdict, history: &History, faults: &[FaultWindow]) {
    let model = verdict.model;
    let is_measured = |op: &Op| match model {
        Model::Custom | Model::Stats => true,
        Model::Pipeline => op.client.as_deref() == Some(FEEDER),
        Model::Mirror => op.f == "send",
        _ => !is_read(&op.f),
    };
    let writes = |op: Operation<'_>| match model {
        Model::Pipeline => op.invocation.value.sends().len() as u64,
        _ => 1,
    };
    let operations = || history.operations().filter(|op| is_measured(op.invocation));
    let count = |outcome| {
        Some(
            operations()
                .filter(|op| op.outcome() == outcome)
                .map(writes)
                .sum(),
        )
    };
    let mut latencies = LatencyHistogram::default();
    for latency_ns in operations()
        .filter(|op| op.is_ok())
        .filter_map(|op| op.latency_ns())
    {
        latencies.record(latency_ns);
    }
    let mut outages = OutageTracker::default();
    let client_ops = history
        .ops()
        .iter()
        .filter(|op| op.process != Process::Nemesis);
    for op in client_ops.filter(|op| is_measured(op)) {
        match op.kind {
            OpType::Invoke => outages.request(op.time),
            OpType::Ok => outages.succeed(op.time),
            // A failure without an error, such as a compare-and-set mismatch, is a normal response.
            OpType::Fail if op.error.is_none() => outages.succeed(op.time),
            OpType::Fail | OpType::Info => outages.fail(op.time),
        }
    }
    let outage_ns: u64 = outages
        .finish(faults)
        .iter()
        .map(|(from, to)| to - from)
        .sum();
    let attempted: u64 = operations().map(writes).sum();
    verdict.totals = Totals {
        attempted: Some(attempted),
        acked: count(Outcome::Ok),
        failed: count(Outcome::Fail),
        indeterminate: count(Outcome::Info),
        unavailable_ms: (verdict.totals.unavailable_ms)
            .or((attempted > 0).then_some(outage_ns / 1_000_000)),
        latency_ms: latencies.measure(),
        ..verdict.totals
    };
}
