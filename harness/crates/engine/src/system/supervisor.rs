//! Decides what happens when a node exits by itself.
//!
//! Normally that is a harness failure. After a storage fault it is a result of the test, and the node
//! is restarted a few times, as a service manager would do.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use plimsoll_checkers::history::events::{AfterExit, NodeExit};

use crate::mutex::lock;

/// A node stays down after this many exits without a response in between.
const EXITS_MAX: u32 = 3;

/// The action that an exit requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    /// End the run as a harness failure.
    Fail,
    /// Start the node again.
    Restart,
    /// Leave the node down.
    StayDown,
}

#[derive(Default)]
struct State {
    incarnation: u64,
    /// The time of the last start by the harness or a fault.
    started: Option<Instant>,
    is_expected_down: bool,
    is_damaged: bool,
    has_damaged_peer: bool,
    /// The number of active faults that keep the node down if it exits.
    holds: u32,
    awaits_heal: bool,
    exits: u32,
    unreported: Vec<NodeExit>,
}

/// The lifecycle of one node. Clones share their state, and no method blocks.
#[derive(Clone, Default)]
pub struct Supervisor(Arc<Mutex<State>>);

impl Supervisor {
    /// Records a start by the harness or by a fault.
    pub fn started(&self) {
        let mut state = lock(&self.0);
        state.incarnation += 1;
        state.started = Some(Instant::now());
        state.is_expected_down = false;
        state.awaits_heal = false;
        state.exits = 0;
    }

    /// Records that the node has responded, so that its last start did not fail.
    pub(super) fn responded(&self) {
        lock(&self.0).exits = 0;
    }

    /// Returns how many times the node has been started.
    pub fn incarnation(&self) -> u64 {
        lock(&self.0).incarnation
    }

    /// Marks the next exit as intentional.
    pub fn expect_down(&self) {
        lock(&self.0).is_expected_down = true;
    }

    /// Returns whether the node should be running.
    pub fn is_expected_up(&self) -> bool {
        !lock(&self.0).is_expected_down
    }

    /// Attributes later exits to a storage fault.
    pub fn mark_damaged(&self) {
        lock(&self.0).is_damaged = true;
    }

    /// Makes later exits a result of the test, without attributing them to a fault.
    pub(super) fn mark_peer_damaged(&self) {
        lock(&self.0).has_damaged_peer = true;
    }

    pub(super) fn is_damaged(&self) -> bool {
        lock(&self.0).is_damaged
    }

    /// Keeps the node down if it exits, and attributes that exit to a storage fault.
    pub fn hold(&self) {
        lock(&self.0).holds += 1;
    }

    /// Undoes [`Self::hold`]. Returns whether the node must now be restarted.
    pub fn release(&self) -> bool {
        let mut state = lock(&self.0);
        state.holds = state.holds.saturating_sub(1);
        state.holds == 0 && state.awaits_heal
    }

    /// Handles an exit that no fault requested. Within `retry_window` of a start, it is neither
    /// reported nor counted, because some servers exit until their previous session has expired.
    pub fn on_exit(&self, node: &str, retry_window: Duration, cause: String) -> Reaction {
        let mut state = lock(&self.0);
        if state.holds == 0 && state.started.is_some_and(|at| at.elapsed() < retry_window) {
            return Reaction::Restart;
        }
        state.is_damaged |= state.holds > 0;
        let cause = match (state.is_damaged, state.has_damaged_peer) {
            (true, _) => cause,
            (false, true) => format!("{cause} (only other nodes had storage faults)"),
            (false, false) => return Reaction::Fail,
        };
        state.exits += 1;
        let next = if state.holds > 0 {
            AfterExit::AwaitsHeal
        } else if state.exits >= EXITS_MAX {
            AfterExit::GaveUp
        } else {
            AfterExit::Restarted
        };
        let restarts = next == AfterExit::Restarted;
        state.incarnation += u64::from(restarts);
        state.is_expected_down = !restarts;
        state.awaits_heal = next == AfterExit::AwaitsHeal;
        let node = node.to_owned();
        let incarnation = state.incarnation;
        state.unreported.push(NodeExit {
            node,
            cause,
            next,
            incarnation,
        });
        if restarts {
            Reaction::Restart
        } else {
            Reaction::StayDown
        }
    }

    /// Returns the exits that the history does not have yet.
    pub(super) fn take_exits(&self) -> Vec<NodeExit> {
        std::mem::take(&mut lock(&self.0).unreported)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exit(supervisor: &Supervisor) -> Reaction {
        supervisor.on_exit("n1", Duration::ZERO, String::new())
    }

    #[test]
    fn only_a_damaged_node_may_exit_and_only_a_few_times() {
        let supervisor = Supervisor::default();
        supervisor.started();
        assert_eq!(exit(&supervisor), Reaction::Fail);
        supervisor.mark_damaged();
        let reactions = [(); 3].map(|()| exit(&supervisor));
        assert_eq!(
            reactions,
            [Reaction::Restart, Reaction::Restart, Reaction::StayDown]
        );
        let last = supervisor.take_exits().pop().unwrap();
        assert_eq!((last.next, last.incarnation), (AfterExit::GaveUp, 3));
        assert!(!supervisor.is_expected_up());
    }

    #[test]
    fn a_node_that_responds_between_its_exits_is_always_restarted() {
        let supervisor = Supervisor::default();
        supervisor.mark_damaged();
        for _ in 0..2 * EXITS_MAX {
            assert_eq!(exit(&supervisor), Reaction::Restart);
            supervisor.responded();
        }
    }

    #[test]
    fn a_hold_that_the_node_survived_permits_no_later_exit() {
        let supervisor = Supervisor::default();
        supervisor.hold();
        supervisor.release();
        assert_eq!(exit(&supervisor), Reaction::Fail);
    }

    #[test]
    fn a_node_that_exits_on_a_failing_disk_restarts_after_the_last_heal() {
        let supervisor = Supervisor::default();
        supervisor.mark_damaged();
        supervisor.hold();
        assert!(!supervisor.release(), "it did not exit");
        supervisor.hold();
        supervisor.hold();
        assert_eq!(exit(&supervisor), Reaction::StayDown);
        assert!(!supervisor.release());
        assert!(supervisor.release());
    }
}
