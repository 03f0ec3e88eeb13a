//! The ways in which an anomaly can be seen to come about.
//!
//! Each [`CauseKind`] is one row in `table.rs`, whose comment is also its description in reports.
//!
//! A kind of cause follows from what the logs, the clients and the requests showed, and never from
//! which fault was injected. Soaks put its name in their signatures, so renaming one breaks the files
//! of accepted findings. Add a kind only if it leads the user to another action than the existing ones,
//! or tells one bug from another. Any further detail belongs in the evidence of the finding.

mod table;
#[cfg(test)]
mod tests;

pub use self::table::{CauseFamily, CauseKind};
use super::practices::{Practice, Practices};
use crate::history::pipeline::Irregularity;

/// The columns of the table. A row sets one by calling the method of the same name.
#[derive(Clone, Copy)]
struct Row {
    family: CauseFamily,
    description: &'static str,
    /// See [`CauseKind::is_specific`].
    specific: bool,
    /// See [`CauseKind::is_stall`].
    stall: bool,
    /// See [`CauseKind::label`].
    label: Option<&'static str>,
    /// See [`CauseKind::title`].
    title: Option<&'static str>,
    /// The usual fix of an application's bug, in complete sentences.
    fix: Option<&'static str>,
    /// The fixes for applications that already follow a practice. The first that applies replaces the
    /// usual one. A test checks that no fix asks for a practice that is already followed.
    other_fixes: &'static [(Practice, &'static str)],
    /// See [`CauseKind::explains`].
    also_shows_as: &'static [CauseKind],
}

impl Row {
    const fn new(family: CauseFamily, description: &'static str) -> Self {
        Self {
            family,
            description,
            specific: false,
            stall: false,
            label: None,
            title: None,
            fix: None,
            other_fixes: &[],
            also_shows_as: &[],
        }
    }

    const fn specific(self) -> Self {
        Self {
            specific: true,
            ..self
        }
    }

    const fn stall(self) -> Self {
        Self {
            stall: true,
            ..self
        }
    }

    const fn label(self, label: &'static str) -> Self {
        Self {
            label: Some(label),
            ..self
        }
    }

    const fn title(self, title: &'static str) -> Self {
        Self {
            title: Some(title),
            ..self
        }
    }

    const fn fix(self, fix: &'static str) -> Self {
        Self {
            fix: Some(fix),
            ..self
        }
    }

    const fn other_fixes(self, other_fixes: &'static [(Practice, &'static str)]) -> Self {
        Self {
            other_fixes,
            ..self
        }
    }

    const fn also_shows_as(self, also_shows_as: &'static [CauseKind]) -> Self {
        Self {
            also_shows_as,
            ..self
        }
    }
}

impl CauseKind {
    /// Returns the name in JSON and in signatures, such as `leader-change`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns one or more complete sentences.
    pub fn description(self) -> &'static str {
        self.row().description
    }

    /// Returns whether it says nothing about how the anomaly came about.
    pub fn is_unknown(self) -> bool {
        matches!(
            self,
            Self::Unknown | Self::UnknownWithoutIds | Self::UnknownWithoutRequestLog
        )
    }

    /// Returns itself, unless it [is unknown](Self::is_unknown).
    pub fn known(self) -> Option<Self> {
        (!self.is_unknown()).then_some(self)
    }

    /// Returns what an application's input must have for this cause to occur, if it takes more than plain records.
    pub fn irregularity(self) -> Option<Irregularity> {
        match self {
            Self::StoppedAtOffsetGap => Some(Irregularity::OffsetGaps),
            Self::ProcessedAbortedInput => Some(Irregularity::AbortedTransactions),
            Self::FailedAtTombstone => Some(Irregularity::Tombstones),
            _ => None,
        }
    }

    /// Returns whether a storage fault destroyed the records.
    pub fn is_storage(self) -> bool {
        matches!(self, Self::PowerLoss | Self::DiskLoss)
    }

    /// Returns the part of the table that it is in.
    pub fn family(self) -> CauseFamily {
        self.row().family
    }

    /// Returns whether it names one defect, and so identifies a bug by itself. The others name a
    /// circumstance, such as the last call, or a symptom that many bugs share, such as a record that was never sent.
    pub fn is_specific(self) -> bool {
        self.row().specific
    }

    /// Returns whether an application stopped making progress. Such a finding names only the first
    /// waiting input of each partition.
    pub fn is_stall(self) -> bool {
        self.row().stall
    }

    /// Returns a short noun phrase for the cause of a loss, such as `leader change`.
    pub fn label(self) -> &'static str {
        self.row().label.unwrap_or(self.name())
    }

    /// Returns what an application's bug is, as a clause without a final period. Any other cause has
    /// its [label](Self::label).
    pub fn title(self) -> &'static str {
        self.row().title.unwrap_or(self.label())
    }

    /// Returns what to change in an application with these `practices`, or else how to learn more, in
    /// complete sentences.
    pub fn recommendation(self, practices: Practices) -> Option<&'static str> {
        let mut others = self.row().other_fixes.iter();
        let fitting = others.find(|(practice, _)| practices.contains(*practice));
        fitting.map(|(_, fix)| *fix).or(self.row().fix)
    }

    /// Returns whether this bug of an application also shows as `other`, depending on the moment of a fault.
    pub fn explains(self, other: Self) -> bool {
        self == other || self.row().also_shows_as.contains(&other)
    }
}
