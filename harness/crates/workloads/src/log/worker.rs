//! The state of a producer or consumer.
//!
//! A worker has at most one open operation and takes a new process number after an indeterminate
//! one.

use std::collections::BTreeMap;

use plimsoll_checkers::history::{Attempt, Outcome};
use plimsoll_engine::session::{ClientPlan, NodeIndex};
use plimsoll_kafka_client::messages::Sequence;

use super::seek::SeekingFetch;

/// A send in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendOp {
    pub partition: i32,
    pub value: i64,
    pub sequence: Option<Sequence>,
    pub attempts: Vec<Attempt>,
    /// The target of the current attempt.
    pub node: Option<NodeIndex>,
    pub sent_ns: u64,
}

impl SendOp {
    /// Returns a send without a sequence number that has had no attempt.
    pub fn new(partition: i32, value: i64, now_ns: u64) -> Self {
        Self {
            partition,
            value,
            sequence: None,
            attempts: Vec::new(),
            node: None,
            sent_ns: now_ns,
        }
    }

    /// Returns the outcome of the operation, given that of its last attempt.
    pub fn outcome(&self, last: Outcome) -> Outcome {
        let any_indeterminate = self.attempts.iter().any(|a| a.outcome == Outcome::Info);
        match last {
            Outcome::Fail if any_indeterminate => Outcome::Info,
            outcome => outcome,
        }
    }
}

/// A poll in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PollOp {
    pub node: NodeIndex,
    /// The partition's leader, while `node` is the follower that it prefers for this consumer.
    pub fallback: Option<NodeIndex>,
    pub read: SeekingFetch,
}

/// A worker's current activity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkerState {
    Free,
    /// Paused after a failure.
    Paused,
    /// Waiting for a producer ID.
    AwaitingProducerId,
    Sending(SendOp),
    /// Between two attempts of one send.
    BeforeRetry(SendOp),
    Polling(PollOp),
}

/// A producer's identity with the next sequence number of each partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub producer_id: i64,
    pub producer_epoch: i16,
    next: BTreeMap<i32, i32>,
}

impl Identity {
    pub fn new(producer_id: i64, producer_epoch: i16) -> Identity {
        Identity {
            producer_id,
            producer_epoch,
            next: BTreeMap::new(),
        }
    }

    pub fn sequence(&self, partition: i32) -> Sequence {
        let sequence = self.next.get(&partition).copied().unwrap_or(0);
        let (producer_id, producer_epoch) = (self.producer_id, self.producer_epoch);
        Sequence {
            producer_id,
            producer_epoch,
            sequence,
        }
    }

    /// Increments the partition's sequence number after an acknowledgment.
    pub fn advance(&mut self, partition: i32) {
        let next = self.next.entry(partition).or_default();
        *next = next.checked_add(1).unwrap_or(0);
    }
}

/// A producer or consumer.
#[derive(Clone, Debug)]
pub struct Worker {
    pub plan: ClientPlan,
    /// The index of the metadata cache that the worker uses.
    pub side: usize,
    pub process: u64,
    pub state: WorkerState,
    pub identity: Option<Identity>,
    /// The next offset to read in each partition.
    pub positions: BTreeMap<i32, i64>,
    /// By partition, the broker ID of the follower that the leader told this consumer to read from.
    pub preferred_replicas: BTreeMap<i32, i32>,
}

impl Worker {
    pub fn new(plan: ClientPlan, side: usize, process: u64) -> Worker {
        let (identity, positions) = (None, BTreeMap::new());
        Worker {
            plan,
            side,
            process,
            state: WorkerState::Paused,
            identity,
            positions,
            preferred_replicas: BTreeMap::new(),
        }
    }

    /// Returns the partition of its open operation.
    pub fn open_partition(&self) -> Option<i32> {
        match &self.state {
            WorkerState::Sending(op) | WorkerState::BeforeRetry(op) => Some(op.partition),
            WorkerState::Polling(op) => Some(op.read.fetch.partition),
            WorkerState::Free | WorkerState::Paused | WorkerState::AwaitingProducerId => None,
        }
    }

    /// Returns whether the worker has no open operation.
    pub fn is_idle(&self) -> bool {
        matches!(
            self.state,
            WorkerState::Free | WorkerState::Paused | WorkerState::AwaitingProducerId
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn op(outcomes: &[Outcome]) -> SendOp {
        let attempt = |outcome: &Outcome| Attempt {
            node: "n1".into(),
            outcome: *outcome,
            error: None,
            time: 0,
        };
        let attempts = outcomes.iter().map(attempt).collect();
        SendOp {
            partition: 0,
            value: 1,
            sequence: None,
            attempts,
            node: None,
            sent_ns: 0,
        }
    }

    #[test]
    fn a_failure_after_an_indeterminate_attempt_is_indeterminate() {
        assert_eq!(op(&[Outcome::Info]).outcome(Outcome::Fail), Outcome::Info);
        assert_eq!(op(&[Outcome::Fail]).outcome(Outcome::Fail), Outcome::Fail);
        assert_eq!(op(&[Outcome::Info]).outcome(Outcome::Ok), Outcome::Ok);
    }

    #[test]
    fn sequence_numbers_advance_per_partition() {
        let mut identity = Identity::new(7, 0);
        assert_eq!(identity.sequence(1).sequence, 0);
        identity.advance(1);
        assert_eq!(
            (identity.sequence(1).sequence, identity.sequence(2).sequence),
            (1, 0)
        );
    }
}
