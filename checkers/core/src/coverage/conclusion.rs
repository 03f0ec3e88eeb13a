//! The rule for a pass, which every command shares.
//!
//! A result has parts, such as the faults of a run or the incidents of an audit. It is a pass only
//! if no part has a violation, some part was exercised, and no part that applies is untested.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Reason;
use crate::verdict::Validity;

/// Whether one part of a result was tested. What the user left out is not a part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Coverage {
    /// It was tested, whatever the test found.
    Exercised,
    /// It applies, but could not be tested. This prevents a pass.
    NotTested(NotTested),
    /// It cannot happen to the subject, as a rack outage cannot without racks.
    NotApplicable,
}

/// What a result lacks to be a pass: a [`Reason`] in words, as it is stored and shown.
///
/// It is displayed as `missing. recommendation`, without a final period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotTested {
    /// A clause that says what was not tested, such as "no fault was injected".
    pub missing: String,
    /// A sentence that says how to test it, if that is known and `missing` does not say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recommendation: Option<String>,
}

impl From<Reason> for NotTested {
    fn from(reason: Reason) -> Self {
        Self {
            missing: reason.to_string(),
            recommendation: reason.recommendation(),
        }
    }
}

impl fmt::Display for NotTested {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.recommendation {
            Some(recommendation) => write!(out, "{}. {recommendation}", self.missing),
            None => out.write_str(&self.missing),
        }
    }
}

/// The overall result of some parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conclusion {
    /// Valid for a pass, invalid after a violation, and otherwise unknown.
    pub valid: Validity,
    /// What is missing, in the order of the parts. An unknown result has at least one entry.
    pub not_tested: Vec<NotTested>,
}

impl Conclusion {
    /// Applies the rule. A violation stands even if other parts are untested.
    pub fn new(has_violation: bool, parts: impl IntoIterator<Item = Coverage>) -> Self {
        let mut not_tested = Vec::new();
        let mut is_exercised = has_violation;
        for part in parts {
            match part {
                Coverage::Exercised => is_exercised = true,
                Coverage::NotTested(untested) => not_tested.push(untested),
                Coverage::NotApplicable => {}
            }
        }
        if !is_exercised && not_tested.is_empty() {
            not_tested.push(Reason::NothingTested.into());
        }
        let valid = if has_violation {
            Validity::Invalid
        } else if not_tested.is_empty() {
            Validity::Valid
        } else {
            Validity::Unknown
        };
        Self { valid, not_tested }
    }

    /// Applies the rule to one run, which is exercised except for `not_tested`.
    pub fn of_run(
        has_violation: bool,
        not_tested: impl IntoIterator<Item = impl Into<NotTested>>,
    ) -> Self {
        let untested = not_tested
            .into_iter()
            .map(|untested| Coverage::NotTested(untested.into()));
        Self::new(has_violation, untested.chain([Coverage::Exercised]))
    }

    /// Returns the entries of `not_tested` as one text without a final period, if the result is
    /// unknown.
    pub fn reason(&self) -> Option<String> {
        let not_tested = Vec::from_iter(self.not_tested.iter().map(NotTested::to_string));
        (self.valid == Validity::Unknown).then(|| not_tested.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::Coverage::{Exercised, NotApplicable};
    use super::*;

    fn untested() -> Coverage {
        Coverage::NotTested(NotTested {
            missing: "no fault was injected".to_owned(),
            recommendation: Some("Raise --time-limit".to_owned()),
        })
    }

    #[test]
    fn parts_that_do_not_apply_allow_a_pass() {
        let conclusion = Conclusion::new(false, [NotApplicable, Exercised]);
        assert_eq!(conclusion.valid, Validity::Valid);
        assert_eq!(conclusion.reason(), None);
    }

    #[test]
    fn an_untested_part_prevents_a_pass_and_gives_its_recommendation() {
        let conclusion = Conclusion::new(false, [Exercised, untested()]);
        assert_eq!(conclusion.valid, Validity::Unknown);
        let reason = conclusion.reason().unwrap();
        assert_eq!(reason, "no fault was injected. Raise --time-limit");
    }

    #[test]
    fn a_result_that_exercised_nothing_is_unknown() {
        for parts in [vec![], vec![NotApplicable]] {
            let reason = Conclusion::new(false, parts).reason();
            assert_eq!(reason.as_deref(), Some("nothing was tested"));
        }
    }

    #[test]
    fn a_violation_stands_despite_untested_parts() {
        let conclusion = Conclusion::new(true, [untested()]);
        assert_eq!(conclusion.valid, Validity::Invalid);
        assert_eq!(
            (conclusion.not_tested.len(), conclusion.reason()),
            (1, None)
        );
    }
}
