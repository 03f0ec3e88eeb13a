//! Chooses how each transaction ends.

use std::cell::Cell;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::TxnFaults;

const ABORT_PROBABILITY: f64 = 0.1;
/// Timeouts and fencing stall the readers and restart a member, so they are spaced in time.
const FIRST_STALL_NS: u64 = 2_000_000_000;
const STALL_INTERVAL_NS: u64 = 20_000_000_000;
const RECOVERY_NS: u64 = 10_000_000_000;

/// What a member does after it has sent a transaction's records and offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Commit,
    Abort,
    CommitAfterTimeout,
    CommitAsZombie,
}

/// The schedule that all members share.
#[derive(Default)]
pub(super) struct Endings {
    next_stall_ns: Cell<Option<u64>>,
    stalled_last: Cell<bool>,
    fenced_last: Cell<bool>,
}

impl Endings {
    pub fn next(&self, faults: TxnFaults, now_ns: u64, rng: &mut ChaCha8Rng) -> Ending {
        let mut due_ns = self.next_stall_ns.get().unwrap_or(now_ns + FIRST_STALL_NS);
        // Leave time to recover after a stall. A stall and the restart after it can outlast the
        // interval between stalls, and then no transaction would ever commit.
        if self.stalled_last.get() {
            due_ns = due_ns.max(now_ns + RECOVERY_NS);
        }
        let is_due = now_ns >= due_ns;
        self.stalled_last.set(is_due);
        self.next_stall_ns.set(Some(if is_due {
            now_ns + STALL_INTERVAL_NS
        } else {
            due_ns
        }));
        match faults {
            TxnFaults::All if is_due => {
                if self.fenced_last.replace(!self.fenced_last.get()) {
                    Ending::CommitAfterTimeout
                } else {
                    Ending::CommitAsZombie
                }
            }
            TxnFaults::Timeout if is_due => Ending::CommitAfterTimeout,
            TxnFaults::Fence if is_due => Ending::CommitAsZombie,
            TxnFaults::All | TxnFaults::Abort | TxnFaults::Empty
                if rng.random_bool(ABORT_PROBABILITY) =>
            {
                Ending::Abort
            }
            _ => Ending::Commit,
        }
    }
}

#[cfg(test)]
#[test]
fn a_member_that_restarts_slowly_commits_between_two_stalls() {
    let (endings, mut rng) = (Endings::default(), rand::SeedableRng::seed_from_u64(1));
    let is_fenced = |s: u64| {
        endings.next(TxnFaults::Fence, s * 1_000_000_000, &mut rng) == Ending::CommitAsZombie
    };
    assert_eq!(
        [0, 2, 30, 35, 40].map(is_fenced),
        [false, true, false, false, true]
    );
}
