//! The logical process that executed an operation.

use std::fmt;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A logical thread of execution, with at most one open operation.
///
/// After an indeterminate operation, the client continues under a new process number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A client's process.
    Client(u64),
    /// Faults, phases and observations of the run.
    Nemesis,
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Process::Client(number) => write!(f, "{number}"),
            Process::Nemesis => f.write_str("nemesis"),
        }
    }
}

impl Serialize for Process {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Process::Client(number) => serializer.serialize_u64(*number),
            Process::Nemesis => serializer.serialize_str("nemesis"),
        }
    }
}

/// A process as written in a history: a number, `nemesis`, or a client name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ProcessId {
    Known(Process),
    Named(String),
}

impl ProcessId {
    /// Parses a process from a string. Returns `None` if it is empty or a number out of range.
    fn from_name(name: &str) -> Option<Self> {
        let name = name.strip_prefix(':').unwrap_or(name);
        let digits = name.strip_prefix(['-', '+']).unwrap_or(name);
        if name == "nemesis" {
            Some(ProcessId::Known(Process::Nemesis))
        } else if let Ok(number) = name.parse() {
            Some(ProcessId::Known(Process::Client(number)))
        } else if digits.bytes().all(|byte| byte.is_ascii_digit()) {
            None
        } else {
            Some(ProcessId::Named(name.to_owned()))
        }
    }
}

impl<'de> Deserialize<'de> for ProcessId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ProcessVisitor;
        impl Visitor<'_> for ProcessVisitor {
            type Value = ProcessId;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a process number, a name or \"nemesis\"")
            }

            fn visit_u64<E: de::Error>(self, number: u64) -> Result<ProcessId, E> {
                Ok(ProcessId::Known(Process::Client(number)))
            }

            fn visit_str<E: de::Error>(self, name: &str) -> Result<ProcessId, E> {
                ProcessId::from_name(name)
                    .ok_or_else(|| E::invalid_value(de::Unexpected::Str(name), &self))
            }
        }
        deserializer.deserialize_any(ProcessVisitor)
    }
}
