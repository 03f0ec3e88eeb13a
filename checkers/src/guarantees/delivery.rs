//! Delivery guarantees, as defined in "Message Delivery Semantics" in Kafka's documentation.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// How many outputs each input may have.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Delivery {
    /// One or more.
    #[default]
    AtLeastOnce,
    /// Zero or one.
    AtMostOnce,
    /// One.
    ExactlyOnce,
}

impl Delivery {
    /// The names on the command line, in the order of the variants.
    pub const NAMES: &[&str] = &["at-least-once", "at-most-once", "exactly-once"];

    pub(crate) fn permits_loss(self) -> Option<&'static str> {
        (self == Self::AtMostOnce).then_some("loss is expected with at-most-once delivery")
    }

    pub(crate) fn permits_duplicates(self) -> Option<&'static str> {
        (self == Self::AtLeastOnce).then_some("duplicates are expected with at-least-once delivery")
    }
}

impl fmt::Display for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::NAMES[*self as usize])
    }
}

impl FromStr for Delivery {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        [Self::AtLeastOnce, Self::AtMostOnce, Self::ExactlyOnce]
            .into_iter()
            .find(|delivery| delivery.to_string() == text)
            .ok_or_else(|| format!("expected one of {}", Self::NAMES.join(", ")))
    }
}
