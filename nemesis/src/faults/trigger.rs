//! Triggers that time a fault to a critical step of the replication protocol.
//!
//! Triggers require simulation, where every step of every node is visible.

use std::fmt;

use serde::{Deserialize, Serialize};

/// An event in a partition that can trigger a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TriggerEvent {
    /// The leader appends a record that no follower has yet.
    Append,
    /// The leader proposes an ISR change, or learns that one was committed.
    IsrChange,
    /// A node becomes leader.
    Election,
    /// A follower truncates its log.
    Truncation,
}

impl TriggerEvent {
    pub(crate) const ALL: [TriggerEvent; 4] = [
        TriggerEvent::Append,
        TriggerEvent::IsrChange,
        TriggerEvent::Election,
        TriggerEvent::Truncation,
    ];
}

/// A point in time relative to the next occurrence of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trigger {
    /// The event to wait for.
    #[serde(rename = "moment")]
    pub event: TriggerEvent,
    /// The delay after the event in milliseconds.
    #[serde(default)]
    pub after_ms: u64,
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let event = match self.event {
            TriggerEvent::Append => "an append",
            TriggerEvent::IsrChange => "an ISR change",
            TriggerEvent::Election => "an election",
            TriggerEvent::Truncation => "a truncation",
        };
        match self.after_ms {
            0 => write!(f, "at {event}"),
            ms => write!(f, "{ms} ms after {event}"),
        }
    }
}
