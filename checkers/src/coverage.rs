//! The rule for a pass, which every command shares.
//!
//! A result has parts, such as the faults of a run or the incidents of an audit. It is a pass only
//! if no part has a violation, some part was exercised, and no part that applies is untested.

use std::fmt;

use crate::validity::Validity;

/// Whether one part of a result was tested. What the user left out is not a part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Coverage {
    /// It was tested, whatever the test found.
    Exercised,
    /// It applies, but could not be tested. This prevents a pass.
    Untested(Gap),
    /// It cannot happen to the subject, as a rack outage cannot without racks.
    NotApplicable,
}

/// What a result lacks to be a pass. It is displayed as `missing. remedy`, without a final period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// A clause that says what was not tested, such as "no fault was injected".
    pub missing: String,
    /// A sentence that says how to test it, if that is known and `missing` does not say it.
    pub remedy: Option<String>,
}

impl Gap {
    /// Returns a gap with a remedy. Neither text has a final period.
    pub fn new(missing: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            missing: missing.into(),
            remedy: Some(remedy.into()),
        }
    }

    /// Returns the gap of a result whose records were all sent with acks=0.
    pub fn without_acknowledgments(remedy: &str) -> Self {
        Self::new(
            "acks=0 acknowledges nothing, so the loss of acknowledged records was not tested",
            remedy,
        )
    }
}

/// Wraps a reason that has no separate remedy.
impl From<String> for Gap {
    fn from(missing: String) -> Self {
        Self {
            missing,
            remedy: None,
        }
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.remedy {
            Some(remedy) => write!(out, "{}. {remedy}", self.missing),
            None => out.write_str(&self.missing),
        }
    }
}

/// The overall result of some parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conclusion {
    /// Valid for a pass, invalid after a violation, and otherwise unknown.
    pub valid: Validity,
    /// What is missing, in the order of the parts. An unknown result has at least one gap.
    pub gaps: Vec<Gap>,
}

impl Conclusion {
    /// Applies the rule. A violation stands even if other parts are untested.
    pub fn new(has_violation: bool, parts: impl IntoIterator<Item = Coverage>) -> Self {
        let mut gaps = Vec::new();
        let mut is_exercised = has_violation;
        for part in parts {
            match part {
                Coverage::Exercised => is_exercised = true,
                Coverage::Untested(gap) => gaps.push(gap),
                Coverage::NotApplicable => {}
            }
        }
        if !is_exercised && gaps.is_empty() {
            gaps.push(Gap::from("nothing was tested".to_owned()));
        }
        let valid = if has_violation {
            Validity::Invalid
        } else if gaps.is_empty() {
            Validity::Valid
        } else {
            Validity::Unknown
        };
        Self { valid, gaps }
    }

    /// Applies the rule to one run, which is exercised except for `gaps`.
    pub fn of_run(has_violation: bool, gaps: impl IntoIterator<Item = impl Into<Gap>>) -> Self {
        let untested = gaps.into_iter().map(|gap| Coverage::Untested(gap.into()));
        Self::new(has_violation, untested.chain([Coverage::Exercised]))
    }

    /// Returns the gaps as one text without a final period, if they make the result unknown.
    pub fn reason(&self) -> Option<String> {
        let gaps = Vec::from_iter(self.gaps.iter().map(Gap::to_string));
        (self.valid == Validity::Unknown).then(|| gaps.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::Coverage::{Exercised, NotApplicable, Untested};
    use super::*;

    fn untested() -> Coverage {
        Untested(Gap::new("no fault was injected", "Raise --time-limit"))
    }

    #[test]
    fn parts_that_do_not_apply_allow_a_pass() {
        let conclusion = Conclusion::new(false, [NotApplicable, Exercised]);
        assert_eq!(conclusion.valid, Validity::Valid);
        assert_eq!(conclusion.reason(), None);
    }

    #[test]
    fn an_untested_part_prevents_a_pass_and_gives_its_remedy() {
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
    fn a_violation_stands_despite_gaps() {
        let conclusion = Conclusion::new(true, [untested()]);
        assert_eq!(conclusion.valid, Validity::Invalid);
        assert_eq!((conclusion.gaps.len(), conclusion.reason()), (1, None));
    }
}
