//! What an application was seen to do. A recommendation must not ask for any of it.

use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// Something that a recommendation could ask of an application, and that a run can show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "kebab-case")]
pub enum Practice {
    /// It looks up the start of its input, and never the end.
    ResetsToEarliest,
    /// All of its outputs have a producer id.
    Idempotence,
    /// It ends transactions.
    Transactions,
    /// It sends offsets to its transactions.
    OffsetsInTransactions,
    /// It sends offsets to its transactions, always with the generation of its group (KIP-447).
    FencedTransactions,
    /// It sends offsets to its transactions, and commits none in another way.
    CommitsOnlyInTransactions,
    /// It sets some inputs aside in a dead-letter topic, or in another topic that nothing reads.
    DeadLetters,
    /// It writes its outputs to a sink such as a database, and so has no producer to wait for.
    Sink,
}

impl Practice {
    fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// The practices of an application. The set takes one byte, and is a list in JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Practice>", into = "Vec<Practice>")]
pub struct Practices {
    bits: u8,
}

impl Practices {
    /// Returns whether the application was seen to follow `practice`.
    pub fn contains(self, practice: Practice) -> bool {
        self.bits & practice.bit() != 0
    }
}

impl FromIterator<Practice> for Practices {
    fn from_iter<I: IntoIterator<Item = Practice>>(practices: I) -> Self {
        let bits = practices
            .into_iter()
            .fold(0, |bits, each| bits | each.bit());
        Self { bits }
    }
}

impl From<Vec<Practice>> for Practices {
    fn from(practices: Vec<Practice>) -> Self {
        Self::from_iter(practices)
    }
}

impl From<Practices> for Vec<Practice> {
    fn from(practices: Practices) -> Self {
        let all = Practice::VARIANTS.iter().copied();
        all.filter(|each| practices.contains(*each)).collect()
    }
}
