//! The three possible results of a check.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Whether a history satisfies its guarantees. In JSON it is `true`, `false` or `"unknown"`, as in
/// Jepsen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Validity {
    /// The check was complete and found no violation.
    Valid,
    /// The check found a violation.
    Invalid,
    /// The check was inconclusive.
    #[default]
    Unknown,
}

impl Serialize for Validity {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Validity::Valid => serializer.serialize_bool(true),
            Validity::Invalid => serializer.serialize_bool(false),
            Validity::Unknown => serializer.serialize_str("unknown"),
        }
    }
}

impl<'de> Deserialize<'de> for Validity {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match serde_json::Value::deserialize(deserializer)? {
            serde_json::Value::Bool(true) => Ok(Validity::Valid),
            serde_json::Value::Bool(false) => Ok(Validity::Invalid),
            other if other == "unknown" => Ok(Validity::Unknown),
            other => Err(D::Error::custom(format!(
                "expected true, false or \"unknown\", found {other}"
            ))),
        }
    }
}
