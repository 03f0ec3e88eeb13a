//! Extracts fault windows from plimsoll and Jepsen histories, and labels them.

use std::collections::BTreeMap;

use plimsoll_checkers::history::Op;
use plimsoll_checkers::history::events::FaultEvent;
use plimsoll_checkers::{FaultDescription, FaultWindow};
use serde_json::Value as Json;

use plimsoll_console::numbers::counted;
use plimsoll_console::text::join;

/// Returns a label such as "kill n1, n2" or "delay n1 150ms".
pub(crate) fn fault_label(fault: &FaultWindow) -> String {
    // Of a strength such as 150ms/40ms, only the first value fits.
    let intensity = fault.injection.strength.split('/').next().unwrap_or("");
    let targets = fault.targets.join(", ");
    join([&fault.description.label, &targets, intensity], " ")
}

/// States which faults and failovers a run tested. `leader_changes` is `None` if not measured.
pub(crate) fn summarize_faults(faults: &[FaultWindow], leader_changes: Option<u64>) -> String {
    if faults.is_empty() {
        return "No fault was recorded, so fault tolerance was not tested.".to_owned();
    }
    let mut kinds: BTreeMap<&str, u64> = BTreeMap::new();
    for fault in faults {
        *kinds.entry(&fault.description.label).or_default() += 1;
    }
    let kinds = kinds.iter().map(|(kind, count)| format!("{kind}: {count}"));
    let total = counted(faults.len() as u64, "fault");
    let tested = format!("Tested with {total} ({})", join(kinds, ", "));
    match leader_changes {
        None => format!("{tested}."),
        Some(0) => format!("{tested}. No leader changed, so failover was not tested."),
        Some(changes) => format!("{tested} and {}.", counted(changes, "leader change")),
    }
}

/// Returns whether `fault` stops or freezes `node`.
pub(crate) fn halts(fault: &FaultWindow, node: &str) -> bool {
    (fault.description.stops_node() || fault.description.freezes_node()) && fault.has_target(node)
}

/// Returns the injected faults, ordered by start time.
pub(super) fn windows(
    recorded: &[FaultWindow],
    ops: &[&Op],
    is_third_party: bool,
) -> Vec<FaultWindow> {
    let mut windows = recorded.to_vec();
    if is_third_party {
        windows.extend(jepsen_windows(ops));
        windows.sort_by_key(|window| window.from_ns);
    }
    windows
}

/// Pairs the operations with which Jepsen's nemeses start and stop a fault.
///
/// Jepsen records each operation twice, on invocation and on completion. The first one counts.
fn jepsen_windows(ops: &[&Op]) -> Vec<FaultWindow> {
    let mut healed = Vec::new();
    let mut active: BTreeMap<&str, FaultWindow> = BTreeMap::new();
    let mut has_kills = false;
    for op in ops.iter().filter(|op| FaultEvent::from_op(op).is_none()) {
        has_kills |= op.f == "kill";
        if let Some(name) = stopped_fault(&op.f, has_kills) {
            if let Some(mut window) = active.remove(name) {
                window.to_ns = Some(op.time);
                healed.push(window);
            }
        } else if let Some(name) = started_fault(&op.f) {
            active.entry(name).or_insert(jepsen_window(name, op));
        }
    }
    healed.into_iter().chain(active.into_values()).collect()
}

fn started_fault(f: &str) -> Option<&str> {
    match f {
        "start" => Some("fault"),
        "kill" | "pause" | "partition" => Some(f),
        _ => f.strip_prefix("start-"),
    }
}

fn stopped_fault(f: &str, has_kills: bool) -> Option<&str> {
    match f {
        "start" if has_kills => Some("kill"),
        "restart" => Some("kill"),
        "resume" => Some("pause"),
        "heal" => Some("partition"),
        "stop" => Some("fault"),
        _ => f.strip_prefix("stop-"),
    }
}

fn jepsen_window(name: &str, op: &Op) -> FaultWindow {
    let value = op.value.to_json();
    let targets = value.as_array().into_iter().flatten();
    FaultWindow {
        id: op.index,
        fault: name.to_owned(),
        description: FaultDescription::from_name(name),
        targets: targets.filter_map(Json::as_str).map(Into::into).collect(),
        detail: match &*value {
            Json::Null | Json::Array(_) => String::new(),
            Json::String(text) => text.clone(),
            other => other.to_string(),
        },
        from_ns: op.time,
        installed_ns: op.time,
        to_ns: None,
        heal_began_ns: None,
        injection: Box::default(),
        rejections: Vec::new(),
    }
}
