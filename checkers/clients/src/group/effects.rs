//! What the disturbances of a run can do to a member's requests.

use plimsoll_checkers_core::history::{FaultAction, FaultEffect, Op};
use plimsoll_checkers_core::timeline::FaultWindow;

use crate::Facts;
use crate::disturbance::{Disturbance, RECOVERY_NS};
use crate::events::member;
use crate::time::{Period, SECOND_NS};

/// A member whose operation takes this long may have been evicted in the meantime.
const SLOW_NS: u64 = 2 * SECOND_NS;

/// An operation that took so long that its member may have missed something.
pub(super) struct SlowOp<'h> {
    pub invocation: &'h Op,
    pub completion: &'h Op,
}

impl<'h> SlowOp<'h> {
    /// Returns `None` if the operation was not slow.
    pub fn new(invocation: &'h Op, completion: &'h Op) -> Option<Self> {
        let is_slow = completion.time.saturating_sub(invocation.time) >= SLOW_NS;
        is_slow.then_some(Self {
            invocation,
            completion,
        })
    }
}

/// What can happen to requests. Each effect includes the preceding ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    /// Requests fail.
    Failure,
    /// Messages arrive late, or come from a deposed coordinator.
    Delay,
    /// A request is applied after its retry, even though the client did not time out.
    Reordering,
}

/// A disturbance, and what it can do to requests.
struct Entry {
    disturbance: Disturbance,
    effect: Effect,
    /// Whether it only gives a client an error response. The brokers and connections stay as they were.
    is_error_response: bool,
}

/// The faults, coordinator changes and slow operations of a run, each with its effect on requests.
pub(super) struct RequestEffects {
    entries: Vec<Entry>,
}

impl RequestEffects {
    pub fn new(facts: &Facts<'_>, slow_ops: &[SlowOp<'_>]) -> Self {
        let faults = facts.faults();
        let mut entries = Vec::from_iter(faults.map(|fault| Entry::from_fault(fault, facts)));
        for SlowOp {
            invocation,
            completion,
        } in slow_ops
        {
            let slow = Disturbance::new(invocation.time, completion.time);
            entries.push(Entry::new(
                slow.only_of([member(invocation)]),
                Effect::Delay,
            ));
        }
        for failover in facts.timeline.group.coordinators().skip(1) {
            // The harness learns of a failover some time after it began.
            let seen_ns = failover.at.time_ns;
            let disturbance = Disturbance::new(seen_ns.saturating_sub(RECOVERY_NS), seen_ns);
            entries.push(Entry::new(disturbance, Effect::Failure));
        }
        Self { entries }
    }

    /// Leaves out the faults that can neither make a response stale nor a request late.
    pub fn without_error_responses(mut self) -> Self {
        self.entries.retain(|entry| !entry.is_error_response);
        self
    }

    /// Returns the start of the earliest disturbance that can have `effect` during `period_ns`.
    /// Without a `member`, only disturbances of all clients count.
    pub fn onset_ns(&self, effect: Effect, member: Option<&str>, period_ns: Period) -> Option<u64> {
        let applies = |disturbance: &&Disturbance| match member {
            Some(member) => disturbance.affects(member),
            None => disturbance.affects_all(),
        };
        let disturbances = self.during(effect, period_ns).filter(applies);
        disturbances.map(|disturbance| disturbance.from_ns).min()
    }

    /// Returns whether a disturbance can have `effect` on `member` during `period_ns`.
    pub fn affects(&self, effect: Effect, member: &str, period_ns: Period) -> bool {
        self.onset_ns(effect, Some(member), period_ns).is_some()
    }

    /// Returns whether the messages of any member can be delayed during `period_ns`.
    pub fn delays_any(&self, period_ns: Period) -> bool {
        self.during(Effect::Delay, period_ns).next().is_some()
    }

    /// Returns the disturbances that can have `effect` during `period_ns`.
    fn during(&self, effect: Effect, period_ns: Period) -> impl Iterator<Item = &Disturbance> {
        self.entries
            .iter()
            .filter(move |entry| entry.effect >= effect && entry.disturbance.overlaps(&period_ns))
            .map(|entry| &entry.disturbance)
    }
}

impl Entry {
    fn new(disturbance: Disturbance, effect: Effect) -> Self {
        Self {
            disturbance,
            effect,
            is_error_response: false,
        }
    }

    fn from_fault(fault: &FaultWindow, facts: &Facts<'_>) -> Self {
        let effect = match fault.description.effect {
            FaultEffect::Crash | FaultEffect::Shutdown => Effect::Failure,
            FaultEffect::Other if facts.adds_instance(fault) => Effect::Failure,
            FaultEffect::Impair | FaultEffect::Other => Effect::Reordering,
            _ => Effect::Delay,
        };
        let is_local =
            !fault.targets.is_empty() && fault.targets.iter().all(|name| facts.is_instance(name));
        let mut disturbance = Disturbance::of_fault(fault);
        // A request fault can hit other clients after the one that verified it.
        if is_local && effect != Effect::Reordering {
            disturbance = disturbance.only_of(&fault.targets);
        }
        Self {
            disturbance,
            effect,
            is_error_response: matches!(
                fault.description.action,
                Some(FaultAction::RejectRequest | FaultAction::ReplaceResponse)
            ),
        }
    }
}
