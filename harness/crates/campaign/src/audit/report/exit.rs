//! Says why an audit exits as it does. Its limits and its baseline decide that, and not only its result.

use plimsoll_checkers::Validity;
use plimsoll_checkers::guarantees::Delivery;
use plimsoll_report::numbers::{counted, duration_ms};
use plimsoll_report::text::and_list;
use plimsoll_report::{Effect, Outcome};

use super::inputs::Report;
use crate::audit::thresholds::{FailureKind, Thresholds};

impl Report<'_> {
    /// Returns one sentence, or nothing if the result implies the exit code.
    pub(super) fn exit_reason(&self) -> String {
        let outcome = self.result.outcome();
        let (code, reason) = match self.result.valid {
            Validity::Invalid => (1, self.why_rejected(outcome)),
            Validity::Valid => (0, self.why_accepted(outcome)),
            Validity::Unknown => return String::new(),
        };
        let sentence =
            reason.map(|reason| format!("The audit exits with {code}, because {reason}."));
        sentence.unwrap_or_default()
    }

    fn why_rejected(&self, outcome: Outcome) -> Option<String> {
        let failing = Vec::from_iter(self.result.failing());
        if self.manifest.baseline.is_some() && !failing.is_empty() {
            let incidents = counted(failing.len() as u64, "incident");
            return Some(format!("{incidents} got worse since the baseline"));
        }
        if matches!(outcome, Outcome::Forbidden(_)) {
            return None;
        }
        let failures = failing
            .iter()
            .flat_map(|incident| &incident.summary.failures);
        let mut limits = Vec::new();
        for limit in failures.filter_map(|failure| limit(failure.kind, &self.result.thresholds)) {
            if !limits.contains(&limit) {
                limits.push(limit);
            }
        }
        Some(format!(
            "it accepts {}, whatever the settings permit",
            and_list(&limits)
        ))
    }

    fn why_accepted(&self, outcome: Outcome) -> Option<String> {
        if self.manifest.baseline.is_some() {
            return Some("no incident got worse since the baseline".to_owned());
        }
        let reason = match outcome {
            Outcome::Permitted(Effect::Loss) => self.why_loss_is_accepted(),
            Outcome::Permitted(Effect::Duplicates) if self.catalog().tests_application => {
                "at-least-once delivery permits duplicates"
            }
            Outcome::Permitted(_) => "the settings permit this and no limit was exceeded",
            _ => return None,
        };
        Some(reason.to_owned())
    }

    fn why_loss_is_accepted(&self) -> &'static str {
        if self.options.expect == Delivery::AtMostOnce {
            "--expect at-most-once accepts any loss"
        } else if self.result.thresholds.max_lost == u64::MAX {
            "a mirror may lose records that it has not copied yet, unless --max-lost is set"
        } else {
            "the loss is within --max-lost"
        }
    }
}

/// Describes the limit that a failure of this `kind` exceeds.
fn limit(kind: FailureKind, limits: &Thresholds) -> Option<String> {
    let at_most = |number: u64, noun: &str, option: &str| match number {
        0 => format!("no {noun} ({option} 0)"),
        _ => format!("at most {} in a run ({option})", counted(number, noun)),
    };
    Some(match kind {
        FailureKind::Loss => at_most(limits.max_lost, "lost record", "--max-lost"),
        FailureKind::Duplicates => at_most(
            limits.max_duplicates?,
            "duplicated record",
            "--max-duplicates",
        ),
        FailureKind::Downtime => format!(
            "at most {} of downtime (--max-downtime)",
            duration_ms(limits.max_downtime_ms? as f64)
        ),
        FailureKind::WritesStopped | FailureKind::ConsumersStopped => {
            "no outage that lasts as long as its fault".to_owned()
        }
        FailureKind::Violation => return None,
    })
}
