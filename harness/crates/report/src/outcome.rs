//! The one vocabulary for the result of a run or a campaign.
//!
//! A result answers two questions: what happened, and whether the settings permit it. Every command,
//! page, JUnit file and the index shows an [`Outcome`], and none has words of its own for a result.
//! A run decides its outcome once, in [`decide_outcome`](crate::decide_outcome). A campaign
//! combines those of its runs with [`Outcome::conclude`].

use std::fmt;

pub use plimsoll_checkers::Effect;
use plimsoll_checkers::{AnyVerdict, Validity};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use plimsoll_console::text::capitalize;

/// The color and icon of a result, or of an item in a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// No anomaly was found.
    Valid,
    /// An anomaly was found, and the configuration permits it.
    Permitted,
    /// A guarantee was violated.
    Invalid,
    /// The result is inconclusive.
    Unknown,
}

/// The result of a run or a campaign. The variants are ordered from the most to the least severe.
///
/// It is displayed in lowercase, as in `loss, permitted`. In JSON it is `"loss-permitted"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// Something happened that the settings forbid. Such a finding is a violation.
    Forbidden(Effect),
    /// A soak missed a known bug, so its lack of findings cannot be trusted.
    CanaryMissed,
    /// The harness failed, which says nothing about the system under test.
    HarnessFailed,
    /// It is still running, was interrupted, or lacks shards.
    Incomplete,
    /// It ended, but something that applies was not tested.
    Inconclusive,
    /// A soak had a new violation that did not recur when its scenario was repeated.
    UnconfirmedFindings,
    /// An audit found only what its baseline has.
    KnownFindings,
    /// Something happened that the settings permit.
    Permitted(Effect),
    /// Everything that applies was tested, and nothing was found.
    Passed,
    /// The scenario cannot happen to the subject, as a failover cannot to a single broker.
    NotApplicable,
}

impl Outcome {
    /// Returns every outcome, the most severe first.
    pub fn all() -> impl Iterator<Item = Self> {
        let without_effect = [
            Self::CanaryMissed,
            Self::HarnessFailed,
            Self::Incomplete,
            Self::Inconclusive,
            Self::UnconfirmedFindings,
            Self::KnownFindings,
        ];
        let forbidden = Effect::ALL.into_iter().map(Self::Forbidden);
        let permitted = Effect::ALL.into_iter().map(Self::Permitted);
        forbidden
            .chain(without_effect)
            .chain(permitted)
            .chain([Self::Passed, Self::NotApplicable])
    }

    /// Returns the outcome that the verdict of a run shows. A violation stands even if the run did not end.
    pub(crate) fn of_verdict(verdict: &AnyVerdict, is_interrupted: bool) -> Self {
        if let Some(effect) = Effect::worst(&verdict.main_violations()) {
            return Self::Forbidden(effect);
        }
        if verdict.harness_failure().is_some() {
            return Self::HarnessFailed;
        }
        if is_interrupted {
            return Self::Incomplete;
        }
        if verdict.valid() != Validity::Valid {
            return Self::Inconclusive;
        }
        // With acks=0 no guarantee is broken, but the records are gone all the same.
        let has_missing_records =
            matches!(verdict, AnyVerdict::Log(log) if log.measures.missing_unacknowledged > 0);
        if verdict.has_permitted_loss() || has_missing_records {
            return Self::Permitted(Effect::Loss);
        }
        Effect::worst(verdict.permitted()).map_or(Self::Passed, Self::Permitted)
    }

    /// Returns the outcome of a campaign from those of its `runs`.
    ///
    /// `valid` is what the [rule for a pass](plimsoll_checkers::Conclusion) made of the campaign. An
    /// audit is invalid after a permitted loss too, so such a loss can be its outcome although other
    /// incidents were not tested. A valid campaign in which a run had a violation has accepted it.
    /// A harness failure among `runs` gives way only to the finding of an invalid campaign.
    pub fn conclude(
        valid: Validity,
        is_complete: bool,
        runs: impl IntoIterator<Item = Self>,
    ) -> Self {
        let runs = Vec::from_iter(runs);
        let findings = runs.iter().copied().filter(|run| run.effect().is_some());
        match (valid, findings.min()) {
            (Validity::Invalid, Some(worst)) => worst,
            _ if runs.contains(&Self::HarnessFailed) => Self::HarnessFailed,
            _ if !is_complete => Self::Incomplete,
            (Validity::Unknown, _) | (Validity::Invalid, None) => Self::Inconclusive,
            (Validity::Valid, Some(Self::Forbidden(_))) => Self::KnownFindings,
            (Validity::Valid, worst) => worst.unwrap_or(Self::Passed),
        }
    }

    /// Returns the outcome of a campaign that has not ended, given its outcome so far. That is
    /// `Incomplete`, unless the outcome so far is more severe.
    #[must_use]
    pub fn unfinished(self) -> Self {
        self.min(Self::Incomplete)
    }

    /// Returns what happened, if the outcome is a finding.
    pub fn effect(self) -> Option<Effect> {
        match self {
            Self::Forbidden(effect) | Self::Permitted(effect) => Some(effect),
            _ => None,
        }
    }

    /// Returns the status that selects the outcome's color and icon.
    pub fn status(self) -> Status {
        match self {
            Self::Forbidden(_) | Self::CanaryMissed => Status::Invalid,
            Self::HarnessFailed | Self::Incomplete | Self::Inconclusive | Self::NotApplicable => {
                Status::Unknown
            }
            Self::UnconfirmedFindings | Self::KnownFindings | Self::Permitted(_) => {
                Status::Permitted
            }
            Self::Passed => Status::Valid,
        }
    }

    /// Returns the words for the start of a sentence, such as `Loss, permitted`.
    pub fn label(self) -> String {
        capitalize(&self.to_string())
    }

    /// Returns the name in JSON and CSV, such as `loss-permitted`.
    pub fn name(self) -> String {
        self.to_string().replace(", ", "-").replace(' ', "-")
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Forbidden(effect) => write!(out, "{}, forbidden", effect.name()),
            Self::CanaryMissed => out.write_str("canary missed"),
            Self::HarnessFailed => out.write_str("harness failed"),
            Self::Incomplete => out.write_str("incomplete"),
            Self::Inconclusive => out.write_str("inconclusive"),
            Self::UnconfirmedFindings => out.write_str("unconfirmed findings"),
            Self::KnownFindings => out.write_str("known findings"),
            Self::Permitted(effect) => write!(out, "{}, permitted", effect.name()),
            Self::Passed => out.write_str("passed"),
            Self::NotApplicable => out.write_str("not applicable"),
        }
    }
}

impl Serialize for Outcome {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.name())
    }
}

impl<'de> Deserialize<'de> for Outcome {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let outcome = Self::all().find(|outcome| outcome.name() == name);
        outcome.ok_or_else(|| D::Error::custom(format!("{name:?} is not the name of a result")))
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Anomaly;

    use super::*;

    const PERMITTED_LOSS: Outcome = Outcome::Permitted(Effect::Loss);
    const FORBIDDEN_DUPLICATES: Outcome = Outcome::Forbidden(Effect::Duplicates);

    #[test]
    fn every_outcome_is_read_back_from_json() {
        for outcome in Outcome::all() {
            let json = serde_json::to_string(&outcome).unwrap();
            assert_eq!(serde_json::from_str::<Outcome>(&json).unwrap(), outcome);
        }
        assert!(Outcome::all().is_sorted());
        assert_eq!(PERMITTED_LOSS.name(), "loss-permitted");
    }

    #[test]
    fn a_campaign_has_the_words_of_its_worst_run() {
        let runs = [Outcome::Passed, PERMITTED_LOSS];
        for valid in [Validity::Valid, Validity::Invalid] {
            assert_eq!(Outcome::conclude(valid, true, runs), PERMITTED_LOSS);
        }
        let runs = [PERMITTED_LOSS, FORBIDDEN_DUPLICATES, Outcome::Inconclusive];
        assert_eq!(
            Outcome::conclude(Validity::Invalid, false, runs),
            FORBIDDEN_DUPLICATES
        );
    }

    #[test]
    fn a_campaign_passes_only_if_it_is_valid_complete_and_found_nothing() {
        let conclude = |valid, is_complete, run| Outcome::conclude(valid, is_complete, [run]);
        let passed = Outcome::Passed;
        assert_eq!(conclude(Validity::Valid, true, passed), passed);
        assert_eq!(
            conclude(Validity::Valid, false, passed),
            Outcome::Incomplete
        );
        assert_eq!(
            conclude(Validity::Unknown, true, PERMITTED_LOSS),
            Outcome::Inconclusive
        );
        assert_eq!(
            conclude(Validity::Valid, true, FORBIDDEN_DUPLICATES),
            Outcome::KnownFindings
        );
        assert_eq!(
            conclude(Validity::Invalid, true, passed),
            Outcome::Inconclusive
        );
    }

    #[test]
    fn only_a_finding_that_fails_a_campaign_outranks_a_harness_failure() {
        let runs = [PERMITTED_LOSS, Outcome::HarnessFailed];
        for (valid, is_complete, expected) in [
            (Validity::Valid, true, Outcome::HarnessFailed),
            (Validity::Unknown, false, Outcome::HarnessFailed),
            (Validity::Invalid, true, PERMITTED_LOSS),
        ] {
            assert_eq!(Outcome::conclude(valid, is_complete, runs), expected);
        }
    }

    #[test]
    fn records_that_are_stored_in_the_wrong_order_are_a_reordering() {
        for anomaly in [
            Anomaly::RealtimeOrder,
            Anomaly::MonotonicWrites,
            Anomaly::WritesFollowReads,
        ] {
            assert_eq!(Effect::of(anomaly), Effect::Reordering, "{anomaly}");
        }
    }
}
