//! Rules and measurements that apply to every recorded run, whatever its operations mean.

use crate::coverage::{
    FaultCoverage, NotTested, Reason, faults_incomplete, harness_failure, stopped,
};
use crate::history::events::{Phase, PhaseStart, Settled};
use crate::history::pipeline::FEEDER;
use crate::history::{History, Model, Observation, Op, OpType, Operation, Outcome, Process};
use crate::measures::{LatencyHistogram, OutageTracker};
use crate::timeline::{FaultWindow, Timeline};
use crate::verdict::{Level, ModelVerdict, Totals, Validity, measured};

/// Discards the findings of a run in which the harness failed, because its history is unreliable.
pub fn discard_findings_if_harness_failed(verdict: &mut ModelVerdict, history: &History) {
    let Some(cause) = harness_failure(history) else {
        return;
    };
    verdict.withdraw_findings(|_| true);
    // Anything else that was not tested is only a consequence of the failure.
    verdict.not_tested.clear();
    verdict.add_harness_failure(cause);
    verdict.summary = None;
    verdict.totals = Totals::default();
}

/// Fills in the totals, and makes the verdict unknown if the run could not have shown a violation.
pub fn add_run_coverage(verdict: &mut ModelVerdict, history: &History, timeline: &Timeline) {
    let Timeline {
        faults, leaders, ..
    } = timeline;
    verdict.seed = history.header().map(|header| header.seed);
    verdict.stopped = stopped(history);
    verdict.totals.faults = Some(faults.len() as u64);
    verdict.totals.leader_changes = measured(leaders.changes, leaders.were_observed());
    measure_operations(verdict, history, faults);

    let working_faults = faults.iter().filter(|fault| fault.injection.was_working);
    let exercised = FaultCoverage {
        instance_faults: count_instance_faults(history, faults),
        working_faults: working_faults.count() as u64,
        ..FaultCoverage::new(faults, leaders)
    };
    let reason = faults_incomplete(history)
        .or_else(|| stopped(history).map(|description| Reason::Stopped { description }.into()))
        .or_else(|| unfinished(history).map(NotTested::from))
        .or_else(|| untested(verdict, history).map(NotTested::from))
        .or_else(|| exercised.missed_goal(history.header()));
    // After a harness failure, any of these is only a consequence of it.
    if harness_failure(history).is_none()
        && let Some(reason) = reason
    {
        verdict.add_not_tested(reason);
    }
    match verdict.valid() {
        Validity::Unknown => verdict.level = Level::Unknown,
        Validity::Valid => verdict.notes.extend(exercised.caveat(history.header())),
        Validity::Invalid => {}
    }
}

fn count_instance_faults(history: &History, faults: &[FaultWindow]) -> u64 {
    let instances = history.header().map_or(&[][..], |header| &header.instances);
    let is_instance = |target| instances.contains(target);
    faults
        .iter()
        .filter(|fault| fault.targets.iter().any(is_instance))
        .count() as u64
}

/// Explains why the history does not cover a complete run, if it does not.
pub fn unfinished(history: &History) -> Option<Reason> {
    let has_phases = history.ops().iter().any(PhaseStart::is);
    let settled = history.observations::<Settled>().next_back();
    if history.is_partial() {
        Some(Reason::TruncatedHistory)
    } else if has_phases && history.phase_start(Phase::Done).is_none() {
        Some(Reason::NoFinalReads)
    } else if settled.is_some_and(|(_, last)| !last.settled) {
        Some(Reason::NotRecovered)
    } else {
        None
    }
}

/// Explains why no operation could have revealed a violation, if none could.
fn untested(verdict: &ModelVerdict, history: &History) -> Option<Reason> {
    let counts_reads = !matches!(
        verdict.model,
        Model::Custom
            | Model::Pipeline
            | Model::Mirror
            | Model::Stats
            | Model::UniqueIds
            | Model::TotalQueue
    );
    let has_no_ack = verdict.totals.acked == Some(0);
    let (kind, is_relevant): (_, fn(&str) -> bool) = if has_no_ack && counts_reads {
        ("write", |f| !is_read(f))
    } else if has_no_ack {
        ("operation", |_| true)
    } else if counts_reads && verdict.refutable_reads == 0 {
        ("read", is_read)
    } else {
        return None;
    };
    let last_error = history
        .operations()
        .filter(|op| is_relevant(op.f()))
        .filter_map(|op| op.completion?.error.as_ref())
        .last()
        .map(|error| format!(" (last client error: {error})"))
        .unwrap_or_default();
    Some(Reason::NoSuccess { kind, last_error })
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
