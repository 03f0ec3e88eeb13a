//! Names the request faults of a scenario by their API, their error and the phase of the client.

use std::collections::BTreeMap;

use plimsoll_nemesis::faults::RequestAction::{
    self, BlackHole, DelayResponse, DropResponse, ErrorResponse, HoldRequest, RejectRequest,
    ResetConnection, StaleMetadata,
};
use plimsoll_nemesis::faults::{Api, ErrorCode, Fault, RequestFault};
use plimsoll_nemesis::schedule::script::{Action, ClientsAction, Step};
use serde::{Deserialize, Serialize};

/// One thing that can happen to the requests of one API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ApiFault {
    pub api: Api,
    pub action: RequestAction,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ErrorCode>,
}

impl ApiFault {
    /// Returns every error that `api` can get, and then its faults without an error.
    pub(crate) fn all(api: Api) -> Vec<Self> {
        let fault = |action, error| Self { api, action, error };
        let errors = api.errors();
        let rejections = errors.rejections().into_iter();
        let mut faults = Vec::from_iter(rejections.map(|error| fault(RejectRequest, Some(error))));
        let applied = errors.after_applying.iter();
        faults.extend(applied.map(|error| fault(ErrorResponse, Some(*error))));
        faults.extend([fault(ResetConnection, None), fault(DelayResponse, None)]);
        // A read changes nothing, so it does not matter whether or when a broker gets it.
        if !api.is_read() {
            faults.extend([fault(DropResponse, None), fault(HoldRequest, None)]);
        }
        if api == Api::Metadata {
            faults.push(fault(StaleMetadata, None));
        }
        faults
    }

    /// Returns `None` if `fault` selects several APIs.
    fn of(fault: &RequestFault) -> Option<Self> {
        let [api] = fault.selected_apis()[..] else {
            return None;
        };
        let error = match fault.action {
            BlackHole => return None,
            RejectRequest | ErrorResponse => fault.error_for(api),
            _ => None,
        };
        let action = fault.action;
        Some(Self { api, action, error })
    }

    /// Returns whether a correct client may give up after it, or wait for minutes.
    pub(crate) fn is_fatal(self) -> bool {
        let fatal = self.api.errors().fatal;
        self.error.is_some_and(|error| fatal.contains(&error))
    }

    /// Returns its name among the faults of its API.
    pub(crate) fn name(self) -> String {
        match (self.action, self.error) {
            (ErrorResponse, Some(error)) => format!("{error} (applied)"),
            (_, Some(error)) => error.to_string(),
            (action, None) => action.spec().name.to_owned(),
        }
    }
}

/// What a client is doing when a fault meets its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientPhase {
    /// It sends its first request of the API.
    Start,
    Work,
    /// It reacts to another fault.
    Recovery,
    Close,
}

impl ClientPhase {
    pub(crate) const ALL: [Self; 4] = [Self::Start, Self::Work, Self::Recovery, Self::Close];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Work => "work",
            Self::Recovery => "recovery",
            Self::Close => "close",
        }
    }
}

/// A fault of one API in one phase of the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Combination {
    #[serde(flatten)]
    pub fault: ApiFault,
    pub phase: ClientPhase,
}

/// What became of the request faults of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestFaults {
    /// The number of faults that met a request, including those that select several APIs.
    pub met_count: u64,
    pub met: Vec<Combination>,
    /// The combinations that were armed, but hit no request.
    pub missed: Vec<Combination>,
}

impl RequestFaults {
    /// `took_effect` says for each step that injected a fault, by its number, whether the fault took effect.
    pub(crate) fn new(steps: &[Step], took_effect: &BTreeMap<usize, bool>) -> Self {
        let result = |step: &Step| {
            took_effect
                .get(&step.number.parse::<usize>().ok()?)
                .copied()
        };
        let ends_round =
            |step: &Step| matches!(step.action, Action::Heal(None) | Action::Clients(_));
        let mut faults = Self::default();
        for round in steps.split_inclusive(ends_round) {
            let has_cause = round
                .iter()
                .any(|step| is_awaited_fault(step) && result(step) == Some(true));
            for step in round {
                if let (Some(fault), Some(is_met)) = (request_fault(step), result(step)) {
                    faults.add(fault, phase(fault, round, has_cause), is_met);
                }
            }
        }
        faults
    }

    fn add(&mut self, fault: &RequestFault, phase: ClientPhase, is_met: bool) {
        let combination = ApiFault::of(fault).map(|fault| Combination { fault, phase });
        if is_met {
            self.met_count += 1;
            self.met.extend(combination);
        } else {
            self.missed.extend(combination);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Returns the request fault that `step` injects, if any.
pub(crate) fn request_fault(step: &Step) -> Option<&RequestFault> {
    match &step.action {
        Action::Inject {
            fault: Fault::Request(fault),
            ..
        } => Some(fault),
        _ => None,
    }
}

/// Returns whether `step` injects a fault, and the scenario waits until that has taken effect.
fn is_awaited_fault(step: &Step) -> bool {
    let is_in_background = request_fault(step).is_some_and(|fault| fault.in_background);
    matches!(step.action, Action::Inject { .. }) && !is_in_background
}

/// Returns the client phase in which `fault` hits. If its step waits for the hit, the client is in
/// normal operation. A background fault hits during whatever else its `round` does: starting the
/// clients, closing them, or, if the round `has_cause`, recovering from another fault.
fn phase(fault: &RequestFault, round: &[Step], has_cause: bool) -> ClientPhase {
    if !fault.in_background {
        return ClientPhase::Work;
    }
    match round.last().map(|step| &step.action) {
        Some(Action::Clients(ClientsAction::Start)) => ClientPhase::Start,
        Some(Action::Clients(ClientsAction::Close)) => ClientPhase::Close,
        _ if has_cause => ClientPhase::Recovery,
        _ => ClientPhase::Work,
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::scenario::Scenario;

    use super::*;

    const STEPS: &str = "title = 't'\nsteps = [
        {inject = 'reject-request', api = 'Metadata', background = true},
        {clients = 'start'},
        {heal = 'all'},
        {inject = 'delay-response', api = 'JoinGroup', background = true},
        {inject = 'reject-request', api = 'Heartbeat', error = 'UNKNOWN_MEMBER_ID'},
        {heal = 'all'},
        {inject = 'reset-connection', api = 'all'},
        {heal = 'all'},
        {inject = 'drop-response', api = 'LeaveGroup', background = true},
        {clients = 'close'},
    ]";

    fn results(took_effect: &[(usize, bool)]) -> RequestFaults {
        let steps = Scenario::parse("t", STEPS).unwrap().steps;
        RequestFaults::new(&steps, &took_effect.iter().copied().collect())
    }

    fn names(combinations: &[Combination]) -> Vec<String> {
        let name = |Combination { fault, phase }: &Combination| {
            format!("{} {} {}", fault.api, fault.name(), phase.name())
        };
        combinations.iter().map(name).collect()
    }

    #[test]
    fn a_fault_is_named_by_its_api_its_error_and_the_phase_of_the_client() {
        let faults = results(&[(1, true), (4, true), (5, true), (7, true), (9, false)]);
        assert_eq!(
            names(&faults.met),
            [
                "Metadata LEADER_NOT_AVAILABLE start",
                "JoinGroup delay-response recovery",
                "Heartbeat UNKNOWN_MEMBER_ID work"
            ]
        );
        assert_eq!(names(&faults.missed), ["LeaveGroup drop-response close"]);
        assert_eq!(faults.met_count, 4);
    }

    #[test]
    fn there_is_no_recovery_without_a_cause_and_a_step_that_never_ran_is_not_a_miss() {
        let faults = results(&[(4, true), (5, false)]);
        assert_eq!(names(&faults.met), ["JoinGroup delay-response work"]);
        assert_eq!(names(&faults.missed), ["Heartbeat UNKNOWN_MEMBER_ID work"]);
    }
}
