//! Checks the session guarantees of registers, by client and key.
//!
//! Versions are compared only if acknowledgments prove their order (see `order`). The two write
//! guarantees are checked through local reads, which reveal the order in which a node applied
//! writes. A `newest` read does not identify the node that supplied the value.

mod monotonic_reads;
mod monotonic_writes;
mod nodes;
mod read_your_writes;
mod writes_follow_reads;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::order::{Evidence, Order};
use super::table::{Read, Register, Write};
use crate::findings::Description;
use crate::indexed::{HistoryIndex, ReadLevel};
use crate::sessions::SessionResults;

/// The inputs of the four checks.
struct Session<'a, 'h> {
    indexed: &'a HistoryIndex<'h>,
    register: &'a Register,
    order: Order,
    level: ReadLevel,
}

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    results: &mut SessionResults<'_>,
) {
    let level = results.level;
    let session = Session {
        indexed,
        register,
        order: Order::new(register, Evidence::Acks),
        level,
    };
    let observed = match level {
        ReadLevel::Local => nodes::NodeObservations::new(register),
        ReadLevel::Newest => nodes::NodeObservations::default(),
    };
    let tests = read_your_writes::find(&session, results);
    results.add_tests(SessionGuarantee::ReadYourWrites, tests);
    let tests = monotonic_reads::find(&session, results);
    results.add_tests(SessionGuarantee::MonotonicReads, tests);
    let tests = monotonic_writes::find(&session, &observed, results);
    results.add_tests(SessionGuarantee::MonotonicWrites, tests);
    let tests = writes_follow_reads::find(&session, &observed, results);
    results.add_tests(SessionGuarantee::WritesFollowReads, tests);
}

/// One operation on the key.
enum SessionOp<'a> {
    Write(&'a Write),
    Read(&'a Read),
}

impl Session<'_, '_> {
    /// Returns the acknowledged writes and the reads at this level, in invocation order.
    fn steps(&self) -> Vec<SessionOp<'_>> {
        let acked = self
            .register
            .writes
            .iter()
            .filter(|write| write.ret != u32::MAX);
        let reads = self
            .register
            .reads
            .iter()
            .filter(|read| read.level == self.level);
        let mut steps: Vec<(u32, SessionOp<'_>)> = acked
            .map(|write| (write.inv, SessionOp::Write(write)))
            .chain(reads.map(|read| (read.inv, SessionOp::Read(read))))
            .collect();
        steps.sort_by_key(|(inv, _)| *inv);
        steps.into_iter().map(|(_, step)| step).collect()
    }

    /// Describes a finding. The last of `accesses` is the violating operation.
    fn describe(&self, accesses: &[u32], versions: &[u32], message: String) -> Description {
        let mut reported = accesses.iter().map(|&at| {
            self.indexed
                .reported_op(&self.indexed.accesses[at as usize])
        });
        let names = versions.iter().map(|&version| self.register.name(version));
        Description {
            key: self.indexed.key_name(self.register.key).to_owned(),
            values: names.filter_map(|name| name.number()).collect(),
            ops: reported.clone().map(|op| op.index).collect(),
            time_ns: reported.next_back().map_or(0, |op| op.time),
            message,
        }
    }

    /// Returns whether a single client performed these operations in sequence.
    fn is_one_client(&self, accesses: &[u32]) -> bool {
        let access_at = |at: u32| self.indexed.accesses[at as usize];
        accesses.windows(2).all(|pair| {
            let (first, other) = (access_at(pair[0]), access_at(pair[1]));
            first.end < other.inv && first.client == other.client
        })
    }
}
