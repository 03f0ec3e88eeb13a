//! Summarizes the faults that a history records, for a campaign that compares runs by their faults.
//!
//! A fault that was planned but skipped, or that met no request, has no window, and so is not here.

use std::collections::BTreeSet;

use plimsoll_checkers::FaultWindow;
use plimsoll_checkers::history::FaultEffect;
use plimsoll_console::text::{capitalize, join, sentence};
use plimsoll_nemesis::faults::{FaultKind, RequestAction, TargetRole};
use serde::{Deserialize, Serialize};

/// A run with random faults can have thousands.
const DESCRIBED_MAX: usize = 50;

/// The faults that happened in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InjectedFaults {
    /// Their classes, such as `Produce error`. The faults of one class usually trigger the same bugs.
    pub classes: BTreeSet<String>,
    /// A sentence for each, in order. Only for display.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub descriptions: Vec<String>,
}

impl InjectedFaults {
    /// The class of the faults that stop a node or cut it off.
    pub const NODE_FAILURE: &str = "node failure";

    pub(crate) fn new(faults: &[FaultWindow]) -> Self {
        let mut descriptions = Vec::from_iter(faults.iter().take(DESCRIBED_MAX).map(describe));
        if faults.len() > DESCRIBED_MAX {
            descriptions.push(format!("And {} more.", faults.len() - DESCRIBED_MAX));
        }
        Self {
            classes: faults.iter().map(class).collect(),
            descriptions,
        }
    }

    /// Returns whether no fault happened.
    pub fn is_empty(&self) -> bool {
        self.classes.is_empty()
    }
}

/// Returns the class of `fault`. A request fault can select several APIs, and its class has that of the
/// first request that it hit.
fn class(fault: &FaultWindow) -> String {
    if let Some(api) = &fault.injection.first_api
        && let Some(outcome) = request_outcome(&fault.fault)
    {
        return format!("{api} {outcome}");
    }
    let hits_client = fault.injection.role == TargetRole::App.to_string()
        || matches!(fault.fault.parse(), Ok(FaultKind::Request(_)));
    let class = match fault.description.effect {
        FaultEffect::Other => &fault.fault,
        FaultEffect::Disk => "disk fault",
        FaultEffect::Clock => "clock fault",
        _ if hits_client => "client failure",
        _ => InjectedFaults::NODE_FAILURE,
    };
    class.to_owned()
}

/// Returns what a client sees of a request that the fault with this `name` hits. It cannot see whether
/// the broker applied the request.
fn request_outcome(name: &str) -> Option<&'static str> {
    use RequestAction::*;
    match name.parse().ok()? {
        FaultKind::Request(RejectRequest | ErrorResponse) => Some("error"),
        FaultKind::Request(DropResponse | HoldRequest | ResetConnection) => Some("disconnect"),
        FaultKind::Request(DelayResponse) => Some("delay"),
        _ => None,
    }
}

fn describe(fault: &FaultWindow) -> String {
    let what = if fault.targets.is_empty() {
        capitalize(&fault.description.label)
    } else {
        fault.description.happened_to(&fault.targets)
    };
    // The proof of a request fault is the first request that it hit, and what became of it.
    let detail = if fault.injection.first_api.is_some() {
        &fault.injection.proof
    } else {
        &fault.detail
    };
    let seconds = fault.from_ns as f64 / 1e9;
    sentence(&join([&format!("At {seconds:.3} s: {what}"), detail], "; "))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::{Op, OpType, Process};
    use serde_json::json;

    use super::*;

    fn window(name: &str, role: &str, api: Option<&str>) -> FaultWindow {
        let value = json!({
            "id": 1, "phase": "installed", "targets": ["n1"], "role": role, "first_api": api,
            "proof": "rejected with NOT_COORDINATOR",
        });
        FaultWindow::from_op(&Op::new(Process::Nemesis, OpType::Info, name, value.into())).unwrap()
    }

    #[test]
    fn a_class_has_the_api_and_what_the_client_saw() {
        for (name, role, api, expected) in [
            ("reject-request", "random", Some("Fetch"), "Fetch error"),
            ("error-response", "app", Some("Produce"), "Produce error"),
            ("drop-response", "app", Some("EndTxn"), "EndTxn disconnect"),
            ("hold-request", "app", Some("EndTxn"), "EndTxn disconnect"),
            ("black-hole", "leader", Some("Fetch"), "black-hole"),
            ("kill", "leader", None, "node failure"),
            ("partition", "all", None, "node failure"),
            ("pause", "app", None, "client failure"),
            ("io-error", "leader", None, "disk fault"),
        ] {
            assert_eq!(class(&window(name, role, api)), expected);
        }
    }

    #[test]
    fn a_fault_with_several_targets_is_described_in_the_plural() {
        let mut kill = window("kill", "all", None);
        assert!(describe(&kill).contains("n1 was killed"));
        kill.targets.push("n2".to_owned());
        assert!(describe(&kill).contains("n1 and n2 were killed"));
    }

    #[test]
    fn a_request_fault_is_described_by_its_first_hit() {
        let text = describe(&window("reject-request", "random", Some("OffsetCommit")));
        assert!(text.starts_with("At 0.000 s: n1 "), "{text}");
        assert!(text.ends_with("rejected with NOT_COORDINATOR."), "{text}");
    }
}
