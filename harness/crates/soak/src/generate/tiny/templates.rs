//! The templates of rounds that only tiny scenarios have.

use plimsoll_nemesis::faults::Api;
use plimsoll_nemesis::faults::RequestAction::DelayResponse;
use plimsoll_nemesis::faults::RequestFault;
use plimsoll_nemesis::schedule::script::Span::Millis;
use plimsoll_nemesis::schedule::script::{Action, Condition};

use super::rounds;
use crate::combination::ClientPhase;
use crate::generate::builder::Builder;
use crate::generate::requests::{self, Roles, repeated};

/// The clients recover from one fault, and meet a few others as they do.
pub(super) fn disturbed_recovery(b: &mut Builder<'_>) {
    let count = b.pick(&[2, 2, 3, 4]);
    let faults = (0..count).map(|_| requests::choose_in_phase(b, ClientPhase::Recovery));
    let faults = Vec::from_iter(faults);
    rounds::recovery(b, &faults);
}

/// Hundreds or thousands of records arrive at once, and the requests that carry them may fail.
pub(super) fn burst(b: &mut Builder<'_>) {
    for _ in 0..b.pick(&[0, 1, 1, 2]) {
        requests::disturb(b, ClientPhase::Work);
    }
    let records = b.pick(&[200, 1000, 1000, 3000, 5000, 12_000]);
    b.step(Action::Burst(records));
    b.sleep(Millis(1500));
}

/// Some or all responses are slow, while the application goes on with its calls.
pub(super) fn slow_responses(b: &mut Builder<'_>) {
    let api = b.pick(&requests::apis(&b.stage.options, ClientPhase::Recovery));
    let mut choices = vec![vec![api], vec![api], Api::ALL.into()];
    if Roles::of(&b.stage.options).consumes {
        let lookups = vec![
            Api::ListOffsets,
            Api::OffsetForLeaderEpoch,
            Api::OffsetFetch,
        ];
        choices.extend([lookups.clone(), lookups]);
    }
    let apis = b.pick(&choices);
    requests::slow_down(b, apis);
    disturbed_recovery(b);
    b.sleep(Millis(1500));
}

/// The application stops sending just after a request has failed, with more records behind its slow retry.
///
/// Steady traffic hides a library that forgets a waiting record, because the next record wakes it.
pub(super) fn last_sends(b: &mut Builder<'_>) {
    let slow = RequestFault {
        delay_ms: Some(600),
        ..repeated(DelayResponse, Api::Produce)
    };
    let failure = requests::choose_fault(b, Api::Produce);
    // These faults expire by themselves, because a step that healed them would make the workload
    // resume sending.
    for fault in [slow, requests::with_parameters(b, failure)] {
        b.intercept(fault, None, Some(Millis(2000)));
    }
    b.sleep(Millis(50));
    b.require(Condition::Flushed);
}

/// The clients do what their settings make them do, without a fault that could excuse an anomaly.
pub(super) fn calm(b: &mut Builder<'_>) {
    b.sleep(Millis(8000));
}
