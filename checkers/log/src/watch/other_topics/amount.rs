//! A measured quantity that says how far the polls bound it.

use std::ops::Range;

use plimsoll_checkers_core::history::events::TopicConfig;
use plimsoll_checkers_core::statistics::{seconds, with_separators};
use serde::Serialize;

/// How a measured value relates to the true one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Accuracy {
    /// They are equal.
    #[default]
    Exact,
    /// The true value may be higher.
    AtLeast,
    /// The true value may be lower.
    AtMost,
    /// It may be either.
    About,
}

impl Accuracy {
    /// Returns the accuracy of a value that has the errors of both.
    pub(super) fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Exact, only) | (only, Self::Exact) => only,
            (one, other) if one == other => one,
            _ => Self::About,
        }
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Exact => "",
            Self::AtLeast => "at least ",
            Self::AtMost => "up to ",
            Self::About => "about ",
        }
    }
}

/// A number of records, a lag, or the nanoseconds of an outage. A value of 0 means that there is no figure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Amount {
    /// The measured value.
    pub value: u64,
    /// How it relates to the true one.
    pub accuracy: Accuracy,
}

impl Amount {
    /// Returns the number of records at `count` offsets of a topic. Compaction leaves some of them empty.
    pub(super) fn of_records(count: u64, accuracy: Accuracy, config: &TopicConfig) -> Self {
        let compaction = if config.is_compacted() {
            Accuracy::AtMost
        } else {
            Accuracy::Exact
        };
        Self {
            value: count,
            accuracy: accuracy.and(compaction),
        }
    }

    pub(super) fn of_offsets(
        offsets: &Range<i64>,
        accuracy: Accuracy,
        config: &TopicConfig,
    ) -> Self {
        let count = u64::try_from(offsets.end.saturating_sub(offsets.start));
        Self::of_records(count.unwrap_or(0), accuracy, config)
    }

    /// Returns the lag of a group that has yet to pass these `offsets`. As in Kafka's own tools, that counts
    /// offsets and not records, because the polls cannot see which offsets have transaction markers.
    pub(super) fn of_lag(offsets: &Range<i64>) -> Self {
        Self {
            value: offsets.end.abs_diff(offsets.start),
            accuracy: Accuracy::Exact,
        }
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            value: self.value.saturating_add(other.value),
            accuracy: self.accuracy.and(other.accuracy),
        }
    }

    /// Formats it as in "at least 2,700 records".
    pub(super) fn records(self) -> String {
        let noun = if self.value == 1 { "record" } else { "records" };
        let (prefix, count) = (self.accuracy.prefix(), with_separators(self.value));
        format!("{prefix}{count} {noun}")
    }

    /// Formats it as in "a lag of at least 2,700".
    pub(super) fn lag(self) -> String {
        let (prefix, count) = (self.accuracy.prefix(), with_separators(self.value));
        format!("a lag of {prefix}{count}")
    }

    /// Formats it as in "at least 49.0 s".
    pub(super) fn duration(self) -> String {
        format!("{}{}", self.accuracy.prefix(), seconds(self.value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_keeps_a_bound_only_if_no_part_has_the_opposite_one() {
        let amount = |accuracy| Amount {
            value: 600,
            accuracy,
        };
        for (other, expected) in [
            (Accuracy::Exact, "at least 1,200 records"),
            (Accuracy::AtLeast, "at least 1,200 records"),
            (Accuracy::AtMost, "about 1,200 records"),
        ] {
            let sum = amount(Accuracy::AtLeast).plus(amount(other));
            assert_eq!(sum.records(), expected);
        }
    }
}
