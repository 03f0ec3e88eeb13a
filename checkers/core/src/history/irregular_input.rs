//! What a real topic can have besides plain records at consecutive offsets.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantArray};

/// Something that an application's input may have, depending on what writes it.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Irregularity {
    /// Offsets without a record, as a transaction marker or compaction leaves them.
    OffsetGaps,
    /// Records whose transaction was aborted.
    AbortedTransactions,
    /// Records without a value.
    Tombstones,
}

impl Irregularity {
    /// All of them, in the order in which a run writes them. A tombstone is last, because an application
    /// that fails at one usually gets no further.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// Returns what a run writes as an example of it.
    pub fn name_of_one(self) -> &'static str {
        match self {
            Self::OffsetGaps => "transaction marker",
            Self::AbortedTransactions => "aborted transaction",
            Self::Tombstones => "tombstone",
        }
    }

    /// Returns the words that complete "if your input has".
    pub fn phrase(self) -> &'static str {
        match self {
            Self::OffsetGaps => "gaps in its offsets",
            Self::AbortedTransactions => "aborted transactions",
            Self::Tombstones => "tombstones",
        }
    }
}

/// The harness wrote an [`Irregularity`] to one input partition. Its records are not inputs: they are not
/// among the `send` operations, and need no output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IrregularInput {
    /// What it wrote.
    pub kind: Irregularity,
    /// The partition.
    pub partition: String,
    /// When it began to write, in nanoseconds since the start of the run.
    pub sent_ns: u64,
    /// The offsets, including that of a transaction marker.
    pub offsets: Range<i64>,
    /// The ids in the records, which no input has.
    pub ids: Vec<i64>,
    /// The key of a tombstone, which no input has either.
    pub key: Option<String>,
}
