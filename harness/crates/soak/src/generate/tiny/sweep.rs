//! Goes through every combination of API, error and phase that the clients of one profile can meet.
//!
//! A run has a round at the start of the clients, up to four while they work or recover, and one at their
//! close. Each round has up to three faults, and after each but the last the clients must work again. A
//! combination that meets no request gets two more runs with other settings. An error after which a client
//! may give up, such as `TOPIC_AUTHORIZATION_FAILED`, gets a run of its own, in which the clients only have
//! to close afterward.

use plimsoll_checkers::history::member::CommitMode;
use plimsoll_nemesis::faults::{Api, ErrorCode, RequestAction};
use plimsoll_spec::options::{Acks, Options};
use rand::seq::{IndexedRandom, SliceRandom};

use super::rounds::{self, provoking_error};
use crate::combination::{ApiFault, ClientPhase, Combination};
use crate::generate::builder::Builder;
use crate::generate::requests::{self, Roles};

/// A combination that has met no request in this many runs, each with other settings, is given up.
pub(super) const TRIES_MAX: u32 = 3;
/// The most faults of one round. Each has another API, so that none takes the request of another.
const ROUND_FAULTS_MAX: usize = 3;
/// The rounds between the start and the close.
const MIDDLE_ROUNDS: [ClientPhase; 4] = [
    ClientPhase::Work,
    ClientPhase::Recovery,
    ClientPhase::Work,
    ClientPhase::Recovery,
];
/// With a `metadata.max.age.ms` of at most this, a client refreshes its metadata before a Metadata
/// fault gives up waiting for a request.
const FREQUENT_METADATA_MS: u64 = 2000;

/// A combination, and the number of runs that were handed out with it.
struct Target {
    combination: Combination,
    tries: u32,
}

/// The progress of the sweep in one profile.
pub(super) struct Sweep {
    profile: &'static str,
    targets: Vec<Target>,
}

impl Sweep {
    /// `options` are those that all runs of `profile` have.
    pub(super) fn new(profile: &'static str, options: &Options) -> Self {
        let mut targets = Vec::new();
        for phase in ClientPhase::ALL {
            let apis = requests::apis(options, phase).into_iter();
            let faults = apis.flat_map(|api| requests::faults(options, api));
            let combinations = faults.map(|fault| Combination { fault, phase });
            let testable = combinations.filter(|combination| is_testable(*combination, options));
            targets.extend(testable.map(|combination| Target {
                combination,
                tries: 0,
            }));
        }
        Self { profile, targets }
    }

    /// Adds a scenario with the next combinations, and counts them as tried.
    ///
    /// Returns `false`, and adds nothing, if none is left that suits the settings of the run.
    pub(super) fn add_scenario(&mut self, b: &mut Builder<'_>) -> bool {
        let mut open = self.open_targets(b);
        let Some(first) = open.first().map(|index| &mut self.targets[*index]) else {
            return false;
        };
        if first.combination.fault.is_fatal() {
            first.tries += 1;
            rounds::fatal(b, first.combination);
            return true;
        }
        open.retain(|index| !self.targets[*index].combination.fault.is_fatal());
        rounds::start(b, &self.take(&mut open, ClientPhase::Start));
        rounds::heal(b);
        for phase in MIDDLE_ROUNDS {
            let faults = self.take(&mut open, phase);
            if faults.is_empty() {
                continue;
            }
            if phase == ClientPhase::Work {
                rounds::work(b, &faults);
            } else {
                rounds::recovery(b, &faults);
            }
            rounds::heal(b);
        }
        rounds::close(b, &self.take(&mut open, ClientPhase::Close));
        true
    }

    /// Adds a scenario with a random one of the errors after which a client may give up.
    pub(super) fn add_fatal_scenario(&self, b: &mut Builder<'_>) -> bool {
        let mut fatal = Vec::from_iter(self.targets.iter().map(|target| target.combination));
        fatal.retain(|combination| {
            combination.fault.is_fatal() && is_likely(*combination, &b.stage.options)
        });
        let Some(combination) = fatal.choose(b.rng) else {
            return false;
        };
        rounds::fatal(b, *combination);
        true
    }

    /// Returns the indices of the targets that remain, the least tried first. Among those, the faults
    /// come first that no run of any profile has met.
    fn open_targets(&self, b: &mut Builder<'_>) -> Vec<usize> {
        let is_open = |index: &usize| {
            let Target { combination, tries } = self.targets[*index];
            tries < TRIES_MAX
                && !b.state.has_met(self.profile, combination)
                && is_likely(combination, &b.stage.options)
        };
        let mut open = Vec::from_iter((0..self.targets.len()).filter(is_open));
        open.shuffle(b.rng);
        open.sort_by_cached_key(|index| {
            let Target { combination, tries } = self.targets[*index];
            (tries, b.state.has_met_anywhere(combination.fault))
        });
        open
    }

    /// Removes the first targets from `open` that fit into one round of `phase`, and returns their faults.
    fn take(&mut self, open: &mut Vec<usize>, phase: ClientPhase) -> Vec<ApiFault> {
        let mut faults: Vec<ApiFault> = Vec::new();
        open.retain(|index| {
            let target = &mut self.targets[*index];
            let api = target.combination.fault.api;
            let goes_with = |other: &ApiFault| {
                let has_same_cause = provoking_error(other.api) == provoking_error(api);
                other.api != api && (has_same_cause || phase != ClientPhase::Recovery)
            };
            let fits = target.combination.phase == phase
                && faults.len() < ROUND_FAULTS_MAX
                && faults.iter().all(goes_with);
            if fits {
                target.tries += 1;
                faults.push(target.combination.fault);
            }
            !fits
        });
        // The later rounds of the run prefer other faults to the same ones in another phase.
        open.sort_by_key(|index| faults.contains(&self.targets[*index].combination.fault));
        faults
    }
}

/// Returns whether a round can provoke the request, and a correct client then gets a conclusive run.
fn is_testable(combination: Combination, options: &Options) -> bool {
    let Combination { fault, phase } = combination;
    match phase {
        // Nothing replaces a producer that gives up, so the run would have no record to check.
        ClientPhase::Start => !fault.is_fatal() || Roles::of(options).consumes,
        // Only a seek, a failed transaction or a new process sends these requests. The random
        // scenarios cover them.
        ClientPhase::Recovery if matches!(fault.api, Api::ListOffsets | Api::InitProducerId) => {
            false
        }
        // A fatal error says that a write was not applied. After a lost connection that may be
        // false, because the earlier attempt may have been applied.
        ClientPhase::Recovery => !fault.is_fatal() || provoking_error(fault.api).is_some(),
        ClientPhase::Work | ClientPhase::Close => true,
    }
}

/// Returns whether clients with `options` can be expected to send a request that the fault can hit.
fn is_likely(combination: Combination, options: &Options) -> bool {
    let Combination { fault, phase } = combination;
    let has_transactions = Roles::of(options).has_transactions;
    let has_producer_id = has_transactions || options.idempotent;
    match (fault.api, fault.error) {
        (Api::InitProducerId, _) | (_, Some(ErrorCode::UnknownProducerId)) => has_producer_id,
        (Api::Produce, error) => {
            let needs_replicas = fault.action == RequestAction::ErrorResponse
                || error == Some(ErrorCode::NotEnoughReplicas)
                || error == Some(ErrorCode::RequestTimedOut);
            !needs_replicas || options.acks == Acks::All
        }
        // Only an offset that the library has committed by itself has a leader epoch to validate.
        (Api::OffsetForLeaderEpoch, _) => has_transactions || options.commit == CommitMode::Auto,
        (Api::OffsetCommit, _) if phase == ClientPhase::Close => options.commit == CommitMode::Auto,
        (Api::Metadata, _) if phase == ClientPhase::Work => {
            let age = options.client_config.settings().get("metadata.max.age.ms");
            let age_ms = age.and_then(|age| age.parse::<u64>().ok());
            age_ms.is_some_and(|age_ms| age_ms <= FREQUENT_METADATA_MS)
        }
        _ => true,
    }
}
