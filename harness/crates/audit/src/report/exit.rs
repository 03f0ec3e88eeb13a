//! Says why an audit exits as it does. Its limits and its baseline decide that, and not only its result.

use plimsoll_checkers::Validity;
use plimsoll_checkers::guarantees::Delivery;
use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::text::and_list;
use plimsoll_report::{Effect, Outcome};

use super::inputs::Report;
use crate::thresholds::{FailureKind, Thresholds};

/// The failures that the settings may permit, and an audit does not.
const LIMITED_FAILURES: [FailureKind; 5] = [
    FailureKind::Loss,
    FailureKind::Duplicates,
    FailureKind::WritesStopped,
    FailureKind::ConsumersStopped,
    FailureKind::Downtime,
];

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
            return Some(format!("the baseline does not accept {incidents}"));
        }
        if matches!(outcome, Outcome::Forbidden(_)) {
            return None;
        }
        let mut reasons = Vec::new();
        for kind in LIMITED_FAILURES {
            let incidents = failing.iter().filter(|incident| incident.summary.has(kind));
            let number = incidents.count() as u64;
            if let Some(excess) = excess(kind, &self.result.thresholds)
                && number > 0
            {
                reasons.push(format!("{} {excess}", counted(number, "incident")));
            }
        }
        (!reasons.is_empty()).then(|| and_list(&reasons))
    }

    fn why_accepted(&self, outcome: Outcome) -> Option<String> {
        if self.manifest.baseline.is_some() {
            return Some("no incident got worse since the baseline".to_owned());
        }
        let mut incidents = self.result.incidents.iter();
        let reason = match outcome {
            _ if incidents.any(|incident| incident.depends_on_input) => {
                "it does not know what your input has"
            }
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
        } else if self.is_every_loss_on_purpose() {
            "the harness caused that loss, and no mirror could avoid it"
        } else if self.result.thresholds.max_lost == u64::MAX {
            "a mirror may lose records that it has not copied yet, unless --max-lost is set"
        } else {
            "the loss is within --max-lost"
        }
    }

    fn is_every_loss_on_purpose(&self) -> bool {
        let incidents = self.result.incidents.iter();
        let (on_purpose, others): (Vec<_>, Vec<_>) = incidents
            .filter(|incident| incident.summary.totals.lost_acked > Some(0))
            .partition(|incident| incident.summary.loses_on_purpose());
        !on_purpose.is_empty() && others.is_empty()
    }
}

/// Says what an incident with a failure of this `kind` did.
fn excess(kind: FailureKind, limits: &Thresholds) -> Option<String> {
    let (limit, option) = match kind {
        FailureKind::Loss => (counted(limits.max_lost, "lost record"), "--max-lost"),
        FailureKind::Duplicates => (
            counted(limits.max_duplicates?, "duplicated record"),
            "--max-duplicates",
        ),
        FailureKind::Downtime => (
            duration_ms(limits.max_downtime_ms? as f64) + " of downtime",
            "--max-downtime",
        ),
        FailureKind::WritesStopped => {
            return Some("stopped writes until the fault ended".to_owned());
        }
        FailureKind::ConsumersStopped => {
            return Some("stopped consumers until the fault ended".to_owned());
        }
        FailureKind::Violation => return None,
    };
    Some(format!("exceeded its limit of {limit} ({option})"))
}
