//! Finds the kinds of fault that were requested but never injected, and so were not tested.

use plimsoll_checkers::history::History;
use plimsoll_checkers::history::events::{FaultEvent, FaultPhase};
use serde::Serialize;

use crate::events::RunEvents;
use plimsoll_console::text::join;

#[derive(Clone, Serialize)]
pub(crate) struct UninjectedFault {
    pub fault: String,
    was_scheduled: bool,
    /// The reason that the first scheduled fault was skipped.
    #[serde(skip_serializing_if = "String::is_empty")]
    reason: String,
}

impl UninjectedFault {
    pub fn describe(&self) -> String {
        let status = if self.was_scheduled {
            "scheduled but never injected"
        } else {
            "never scheduled"
        };
        join([&self.fault, status, &self.reason], ": ")
    }
}

pub(crate) fn uninjected_faults(history: &History, events: &RunEvents<'_>) -> Vec<UninjectedFault> {
    let mut uninjected = Vec::new();
    for kind in history
        .header()
        .into_iter()
        .flat_map(|header| &header.fault_kinds)
    {
        let kind = kind.as_str();
        if !events.faults.iter().any(|fault| fault.is_of_kind(kind)) {
            let ops = events.ops.iter().filter(|op| op.f == kind);
            let first = ops.copied().find_map(FaultEvent::from_op);
            uninjected.push(UninjectedFault {
                fault: kind.to_owned(),
                was_scheduled: first.is_some(),
                reason: match first.map(|event| event.phase) {
                    Some(FaultPhase::Skipped { reason }) => reason,
                    _ => String::new(),
                },
            });
        }
    }
    uninjected
}
