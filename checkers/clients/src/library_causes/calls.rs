//! Selects the calls of a member's random program (`churn=calls`) that led to a violation.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::history::member::PROCESS;
use plimsoll_checkers_core::history::{History, Op, Operation};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::events::{POLL, offset_ranges, polled_records};

/// The number of calls that are shown before each one that took part.
const BEFORE: usize = 10;

/// A call of a member to its library, or a callback.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CitedCall {
    /// When it began, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The member's instance.
    pub member: String,
    /// Its name, such as `seek`.
    pub name: String,
    /// Its arguments, as in the history.
    pub arguments: Json,
    /// What it returned, or its error.
    pub result: String,
    /// Whether it took part in the violation, and is not only context.
    pub is_involved: bool,
}

/// Returns the calls that `violation` cites and those before them, in the order of time.
pub(super) fn select(history: &History, violation: &Finding) -> Vec<CitedCall> {
    let Some(header) = history.header() else {
        return Vec::new();
    };
    let has_programs = header.group.is_some_and(|group| group.calls.is_some());
    if !has_programs {
        return Vec::new();
    }
    let mut cited: Vec<CitedCall> = Vec::new();
    for member in &header.instances {
        let calls = calls_of(history, member, violation);
        let involved = (0..calls.len()).filter(|index| is_involved(&calls[*index], violation));
        let shown =
            BTreeSet::from_iter(involved.flat_map(|index| index.saturating_sub(BEFORE)..=index));
        cited.extend(
            shown
                .into_iter()
                .map(|index| cite(&calls[index], violation)),
        );
    }
    cited.sort_by_key(|call| call.time_ns);
    cited
}

/// Polls would crowd out the other calls, so only the last of a series that delivered records is kept.
fn calls_of<'h>(history: &'h History, member: &str, violation: &Finding) -> Vec<Operation<'h>> {
    let is_routine = |call: &Operation<'_>| call.f() == POLL && !is_involved(call, violation);
    let mut calls: Vec<Operation<'h>> = Vec::new();
    for call in history.operations() {
        let is_own = call.invocation.client.as_deref() == Some(member) && call.f() != PROCESS;
        if !is_own || (is_routine(&call) && !has_records(&call, &violation.key)) {
            continue;
        }
        if is_routine(&call) && calls.last().is_some_and(is_routine) {
            calls.pop();
        }
        calls.push(call);
    }
    calls
}

fn is_involved(call: &Operation<'_>, violation: &Finding) -> bool {
    let mut events = call.completion.into_iter().chain([call.invocation]);
    events.any(|op| violation.ops.contains(&op.index))
}

fn has_records(poll: &Operation<'_>, key: &str) -> bool {
    poll.completion
        .is_some_and(|op| !polled_records(op, key).is_empty())
}

fn cite(call: &Operation<'_>, violation: &Finding) -> CitedCall {
    let mut arguments = match call.f() {
        POLL => Json::Null,
        _ => call.input().into_owned(),
    };
    if let Some(fields) = arguments.as_object_mut() {
        // It repeats the name.
        fields.remove("op");
    }
    CitedCall {
        time_ns: call.invocation.time,
        member: call.invocation.client.clone().unwrap_or_default(),
        name: call.f().to_owned(),
        arguments,
        result: call.completion.map_or("no result".to_owned(), result),
        is_involved: is_involved(call, violation),
    }
}

fn result(completion: &Op) -> String {
    if let Some(error) = &completion.error {
        return error.clone();
    }
    let Some(polled) = completion.value.polled() else {
        let value = completion.value.to_json();
        return if value.is_null() {
            "ok".to_owned()
        } else {
            value.to_string()
        };
    };
    // A jump within one poll shows as two ranges.
    let mut ranges = Vec::new();
    for (key, records) in polled {
        for offsets in offset_ranges(records) {
            ranges.push(format!(
                "{key} offsets {} to {}",
                offsets.start(),
                offsets.end()
            ));
        }
    }
    if ranges.is_empty() {
        "no records".to_owned()
    } else {
        ranges.join(", ")
    }
}
