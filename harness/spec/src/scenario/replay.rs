//! Converts a recorded run of a scenario with steps into faults at fixed times, which `shrink` can edit.

use plimsoll_checkers::history::{History, Op, Value};
use plimsoll_nemesis::schedule::PlannedFault;
use serde_json::Value as Json;

const MS: u64 = 1_000_000;

/// Returns the faults that the steps injected, and how many milliseconds the clients ran.
pub fn timed_faults(history: &History) -> (Vec<PlannedFault>, u64) {
    let mut faults: Vec<PlannedFault> = Vec::new();
    let (mut start_ns, mut now_ms) = (0, 0);
    for (op, value) in history.ops().iter().filter_map(with_json) {
        now_ms = op.time.saturating_sub(start_ns) / MS;
        match (op.f.as_str(), value["name"].as_str()) {
            ("phase", Some("warm-up")) => start_ns = op.time,
            ("phase", Some("heal")) => break,
            ("step", _) => {
                faults.extend(serde_json::from_value::<PlannedFault>(value["inject"].clone()).ok());
                let healed = value["heal"].as_array().map_or(&[][..], Vec::as_slice);
                let named = faults
                    .iter_mut()
                    .filter(|fault| healed.contains(&fault.id.into()));
                named.for_each(|fault| end_by(fault, now_ms));
            }
            _ => {}
        }
    }
    faults.iter_mut().for_each(|fault| end_by(fault, now_ms));
    (faults, now_ms + 1)
}

fn with_json(op: &Op) -> Option<(&Op, &Json)> {
    match &op.value {
        Value::Other(value) => Some((op, value)),
        _ => None,
    }
}

fn end_by(fault: &mut PlannedFault, time_ms: u64) {
    fault.lasts_ms = fault.lasts_ms.min(time_ms.saturating_sub(fault.at_ms));
}
