//! The limits of an audit, and the ways in which one run can exceed them.

use plimsoll_checkers::mirror::MirrorFigures;
use plimsoll_console::numbers::{count, counted, duration_ms};
use plimsoll_console::text::join;
use plimsoll_report::figures::{DowntimeFigure, LossFigure, Until};
use plimsoll_run::FinishedRun;
use serde::{Deserialize, Serialize};

/// The limits beyond which an incident fails. Each applies to every run.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Thresholds {
    /// The number of acknowledged records that may be lost.
    pub max_lost: u64,
    /// The number of records that may be duplicated, or `None` for all that the settings permit.
    pub max_duplicates: Option<u64>,
    /// The downtime that producers and consumers may have, in milliseconds.
    pub max_downtime_ms: Option<u64>,
}

/// The ways in which an incident can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureKind {
    /// More records were lost than the limit allows.
    Loss,
    /// More records were duplicated than the limit allows.
    Duplicates,
    /// Writes did not resume by themselves.
    WritesStopped,
    /// Consumers did not resume by themselves.
    ConsumersStopped,
    /// A downtime was longer than the limit.
    Downtime,
    /// A guarantee of the configuration was violated.
    Violation,
}

/// One reason that an incident failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// The limit or guarantee that the incident broke.
    pub kind: FailureKind,
    /// A sentence without its final period.
    pub message: String,
}

impl Thresholds {
    /// Returns the same limits without the one on downtime.
    pub(crate) fn without_downtime(self) -> Self {
        Self {
            max_downtime_ms: None,
            ..self
        }
    }

    /// Returns the ways in which `run` failed.
    pub fn failures(&self, run: &FinishedRun) -> Vec<Failure> {
        let mut failures = Vec::new();
        let mut add = |kind, message: Option<String>| {
            failures.extend(message.map(|message| Failure { kind, message }));
        };
        add(FailureKind::Loss, self.loss(run));
        add(FailureKind::Duplicates, self.duplicates(run));
        // Report only the worst of these. Consumers have nothing to read once writes stop, and a
        // stall implies downtime.
        if let Some(exit) = &run.scenario.fatal_exit {
            let message = format!("the cluster did not recover, because {exit}");
            add(FailureKind::WritesStopped, Some(message));
        } else if let Some(ms) = self.forbidden_stall_ms(run) {
            add(FailureKind::WritesStopped, Some(stall("writes", ms, run)));
        } else if let Some(ms) = run.scenario.consumers_stalled_ms
            && !run.scenario.lacked_replica
        {
            add(
                FailureKind::ConsumersStopped,
                Some(stall("consumers", ms, run)),
            );
        } else {
            add(FailureKind::Downtime, self.downtime(run));
        }
        add(FailureKind::Violation, violation(run));
        failures
    }

    /// Returns whether `run` did not fail, but none of its faults hit work in flight, so that it is
    /// worth repeating.
    pub(crate) fn has_missed(&self, run: &FinishedRun) -> bool {
        run.pipeline.missed_count.is_some() && self.failures(run).is_empty()
    }

    fn loss(&self, run: &FinishedRun) -> Option<String> {
        let mirror = run.mirror.as_ref();
        let expected = mirror.map_or(0, MirrorFigures::deliberate_loss);
        if let Some(lost) = run.totals.lost_acked
            && lost.saturating_sub(expected) > self.max_lost
        {
            if let Some(open @ LossFigure::Open { .. }) = &run.figures.loss {
                return Some(format!("lost {open}"));
            }
            let acked = counted(run.totals.acked.unwrap_or(lost), "acknowledged record");
            return Some(format!("{} of {acked} lost", count(lost)));
        }
        let missing = run.missing_unacknowledged?;
        (missing > self.max_lost).then(|| format!("{} missing", counted(missing, "record")))
    }

    fn duplicates(&self, run: &FinishedRun) -> Option<String> {
        let found = run.totals.duplicates?;
        (found > self.max_duplicates?).then(|| format!("{} duplicated", counted(found, "record")))
    }

    fn downtime(&self, run: &FinishedRun) -> Option<String> {
        let limit_ms = self.max_downtime_ms?;
        let ms = run.figures.own_downtime_ms().filter(|ms| *ms > limit_ms)?;
        let limit = time(limit_ms);
        Some(match run.figures.read_downtime {
            Some(reads @ DowntimeFigure::Open(Until::Refresh { limit_ms })) if limit_ms == ms => {
                format!(
                    "consumers stay with the old leader {}, which exceeds {limit}",
                    reads.remark()
                )
            }
            _ => format!("{} of downtime exceeds {limit}", time(ms)),
        })
    }

    /// Returns for how long writes stalled without resuming, unless the audit accepts that stall.
    fn forbidden_stall_ms(&self, run: &FinishedRun) -> Option<u64> {
        // Nothing can take over from the only broker, so the limit on downtime applies to its restart.
        if run.scenario.lacked_replica && run.facts.brokers == 1 {
            return None;
        }
        let sites = &run.sites;
        if sites.destroyed_sites.is_empty() {
            return run.scenario.writes_stalled_ms;
        }
        // A cluster may refuse writes without a destroyed site, to avoid losing records. That outage
        // lasts until the site is replaced, so it exceeds any `--max-downtime`.
        self.max_downtime_ms.and(sites.down_until_replaced_ms())
    }
}

/// Says that `clients` stopped during the fault, and did not resume within `ms`.
fn stall(clients: &str, ms: u64, run: &FinishedRun) -> String {
    let fault = match &run.scenario.stalled_rack {
        Some(rack) if !run.sites.sides.is_empty() => format!("site {rack} was cut off"),
        Some(rack) => format!("site {rack} was down"),
        None => "the fault lasted".to_owned(),
    };
    if run.scenario.lacked_replica {
        return format!(
            "{clients} stopped while {fault}, because a partition had no running replica"
        );
    }
    format!(
        "{clients} stopped, and did not resume within {} while {fault}",
        time(ms)
    )
}

fn violation(run: &FinishedRun) -> Option<String> {
    if !run.is_invalid() {
        return None;
    }
    let names = || {
        format!(
            "a guarantee was violated ({})",
            join(run.violations.keys(), ", ")
        )
    };
    // Only an application's or a mirror's finding has a message that suits the report. Otherwise,
    // list the anomalies.
    let has_sentences = run.tests_application || run.mirror.is_some();
    let finding = run.finding.clone().filter(|_| has_sentences);
    Some(finding.unwrap_or_else(names))
}

fn time(ms: u64) -> String {
    duration_ms(ms as f64)
}
