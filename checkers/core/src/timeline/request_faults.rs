//! Finds when the faults that change responses began.
//!
//! Such a fault is recorded only after its first hit, so it would seem to follow an error that it caused.

use super::faults::{FAULT_MARGIN_NS, FaultWindow};
use super::requests::Requests;
use crate::history::FaultAction;

/// Moves the start of each fault that changes responses back to the first request that it hit.
/// `windows` stay ordered by start.
pub(super) fn backdate_request_faults(windows: &mut [FaultWindow], requests: &Requests) {
    if !requests.is_recorded() {
        return;
    }
    let is_explained = |time_ns: u64| {
        let mut faults = windows.iter().filter(|fault| changes_responses(fault));
        faults.any(|fault| fault.contains(time_ns))
    };
    let early_hits_ns: Vec<u64> = requests
        .iter()
        .filter(|request| request.has_changed_response() && !is_explained(request.sent_ns))
        .map(|request| request.sent_ns)
        .collect();
    for fault in windows.iter_mut().filter(|fault| changes_responses(fault)) {
        let just_before = fault.from_ns.saturating_sub(FAULT_MARGIN_NS)..fault.from_ns;
        if let Some(hit_ns) = early_hits_ns.iter().find(|ns| just_before.contains(*ns)) {
            fault.from_ns = *hit_ns;
        }
    }
    windows.sort_by_key(|fault| fault.from_ns);
}

fn changes_responses(fault: &FaultWindow) -> bool {
    matches!(
        fault.description.action,
        Some(FaultAction::RejectRequest | FaultAction::ReplaceResponse | FaultAction::DropResponse)
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::history::error_code::NOT_ENOUGH_REPLICAS;
    use crate::history::request_log::{Request, RequestLog, Response};
    use crate::history::{History, Observation, Op, OpType, Process};
    use crate::timeline::Timeline;

    const RECORDED_NS: u64 = 5 * FAULT_MARGIN_NS;

    #[test]
    fn a_fault_begins_with_its_first_hit_and_not_with_an_error_of_the_broker() {
        let error = Response {
            error: Some(NOT_ENOUGH_REPLICAS),
            ..Response::default()
        };
        for (sent_ns, response, expected_ns) in [
            (RECORDED_NS - 1, None, RECORDED_NS - 1),
            (RECORDED_NS - 1, Some(error.clone()), RECORDED_NS),
            (0, None, RECORDED_NS),
        ] {
            let request = Request {
                sent_ns,
                response,
                received: Some(error.clone()),
                ..Request::default()
            };
            let mut log = RequestLog {
                requests: vec![request],
                has_gaps: false,
            }
            .to_op();
            let value = json!({"id": 1, "phase": "installed", "targets": ["n1"]});
            let mut fault = Op::new(
                Process::Nemesis,
                OpType::Info,
                "reject-request",
                value.into(),
            );
            fault.time = RECORDED_NS;
            (log.index, log.time) = (1, RECORDED_NS);
            let history = History::new(None, vec![fault, log]).unwrap();
            assert_eq!(Timeline::new(&history).faults[0].from_ns, expected_ns);
        }
    }
}
