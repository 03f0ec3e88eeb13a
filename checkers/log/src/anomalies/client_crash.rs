//! `client-crash`: the process of a client library aborted or crashed.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::InstanceExit;

use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::Facts;

/// Why the client is responsible for a crash.
pub const EVIDENCE: &str =
    "The process aborted or crashed, which no response of a broker justifies.";

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::ClientCrash,
    definition: "a producer's process crashed",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    let exits = facts.history.observations::<InstanceExit>();
    for (op, exit) in exits.filter(|(_, exit)| exit.is_crash()) {
        let message = format!(
            "Producer instance \"{}\" crashed ({}).",
            exit.instance, exit.status
        );
        let finding = Finding {
            key: exit.instance,
            ops: vec![op.index],
            time_ns: op.time,
            message,
            ..Finding::of(Anomaly::ClientCrash)
        };
        sink.add(true, finding);
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::{Header, History, Observation};
    use serde_json::json;

    use super::*;

    fn count_crashes(exit: serde_json::Value) -> usize {
        let exit: InstanceExit = serde_json::from_value(exit).unwrap();
        let header: Header = serde_json::from_value(json!({"plimsoll": 1})).unwrap();
        let history = History::new(Some(header), vec![exit.to_op()]).unwrap();
        let findings = crate::check::check(&history).findings;
        findings
            .iter()
            .filter(|finding| finding.anomaly == Anomaly::ClientCrash)
            .count()
    }

    #[test]
    fn an_exit_code_is_a_crash_only_with_a_stack_trace_of_the_library() {
        for (is_library, crashes) in [(true, 1), (false, 0)] {
            let exit = json!({
                "instance": "local", "code": 2, "expected": false, "is_library_crash": is_library,
            });
            assert_eq!(count_crashes(exit), crashes);
        }
    }

    #[test]
    fn only_a_signal_that_a_process_brings_on_itself_is_a_crash() {
        for (signal, expected, crashes) in
            [(11, false, 1), (6, false, 1), (9, false, 0), (6, true, 0)]
        {
            let exit = json!({"instance": "local", "signal": signal, "expected": expected});
            assert_eq!(count_crashes(exit), crashes, "signal {signal}");
        }
    }
}
