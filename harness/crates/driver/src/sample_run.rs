//! An imaginary run, from which the tests of `audit` and `compare` compute their results.

use plimsoll_checkers::{Totals, Validity};
use plimsoll_report::figures::{DowntimeFigure, LossFigure, Until};
use plimsoll_report::{Effect, Outcome, RunSummary};
use plimsoll_run::{ClusterFacts, FinishedRun, RunResult};

/// Returns a valid run on three brokers with Kafka's default `min.insync.replicas`.
pub fn run(edit: impl FnOnce(&mut FinishedRun)) -> RunResult {
    let mut run = FinishedRun {
        summary: RunSummary {
            result: Outcome::Passed,
            valid: Some(Validity::Valid),
            totals: Totals {
                acked: Some(100),
                lost_acked: Some(0),
                faults: Some(1),
                unavailable_ms: Some(9000),
                reads_unavailable_ms: Some(9000),
                ..Totals::default()
            },
            ..RunSummary::default()
        },
        facts: ClusterFacts {
            brokers: 3,
            replication_factor: 3,
            min_insync: 1,
            acks_all: true,
            session_timeout_ms: 9000,
            offsets_replication_factor: Some(1),
            ..ClusterFacts::default()
        },
        ..FinishedRun::default()
    };
    edit(&mut run);
    add_figures(&mut run);
    if run.result == Outcome::Passed {
        run.result = result_of(&run);
    }
    RunResult::Finished(Box::new(run))
}

/// Gives `run` the figures of its totals and stalls, unless the test has set others.
fn add_figures(run: &mut FinishedRun) {
    let downtime = |ms: Option<u64>, stalled_ms: Option<u64>| match stalled_ms {
        Some(_) => Some(DowntimeFigure::Open(Until::Healed { recovery_ms: ms })),
        None => ms.map(|ms| DowntimeFigure::Measured { ms }),
    };
    let replaced = run.sites.down_until_replaced_ms();
    let recovery_ms = run.sites.resumed_after_destruction_ms();
    let (totals, figures) = (&run.summary.totals, &mut run.summary.figures);
    figures.write_downtime = (figures.write_downtime)
        .or(replaced.and(Some(DowntimeFigure::Open(Until::Replaced))))
        .or(downtime(
            recovery_ms.or(totals.unavailable_ms),
            run.scenario.writes_stalled_ms,
        ));
    let reads = downtime(
        totals.reads_unavailable_ms,
        run.scenario.consumers_stalled_ms,
    );
    figures.read_downtime = figures.read_downtime.or(reads);
    let ms = totals.lost_ms;
    let loss = totals
        .lost_acked
        .map(|records| LossFigure::Measured { records, ms });
    figures.loss = figures.loss.take().or(loss);
}

/// Returns the result that the report of a run with these measurements would show.
fn result_of(run: &FinishedRun) -> Outcome {
    let lost = run.totals.lost_acked.or(run.missing_unacknowledged);
    let has_stalled = run
        .scenario
        .writes_stalled_ms
        .or(run.scenario.consumers_stalled_ms)
        .is_some();
    match run.valid.unwrap_or(Validity::Unknown) {
        Validity::Invalid if lost > Some(0) => Outcome::Forbidden(Effect::Loss),
        Validity::Invalid => Outcome::Forbidden(Effect::Anomaly),
        Validity::Unknown => Outcome::Inconclusive,
        Validity::Valid if lost > Some(0) => Outcome::Permitted(Effect::Loss),
        Validity::Valid if has_stalled => Outcome::Permitted(Effect::Outage),
        Validity::Valid if run.totals.duplicates > Some(0) => {
            Outcome::Permitted(Effect::Duplicates)
        }
        Validity::Valid => Outcome::Passed,
    }
}
