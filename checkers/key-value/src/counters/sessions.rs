//! `read-your-writes` and `monotonic-reads` for a grow-only counter.
//!
//! A sum does not reveal which adds it includes, so the other two session guarantees cannot be
//! checked.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::sums::Sums;
use super::table::{Counter, Read};
use crate::findings::Description;
use crate::indexed::HistoryIndex;
use crate::sessions::SessionResults;

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    counter: &Counter,
    sums: &Sums,
    results: &mut SessionResults<'_>,
) {
    let level = results.level;
    let mut last: BTreeMap<u32, Read> = BTreeMap::new();
    for read in counter.reads.iter().filter(|read| read.level == level) {
        let client = indexed.clients.name(read.client);
        let own = sums.before(read.inv, Some(client));
        let before = last.insert(read.client, *read);
        let tests = [
            (SessionGuarantee::ReadYourWrites, (own > 0).then_some(own)),
            (
                SessionGuarantee::MonotonicReads,
                before.map(|before| before.value),
            ),
        ];
        for (guarantee, lower_bound) in tests {
            results.add_tests(guarantee, u64::from(lower_bound.is_some()));
            let Some(lower_bound) = lower_bound else {
                continue;
            };
            if read.value >= lower_bound {
                continue;
            }
            let verified = match (guarantee, before) {
                (SessionGuarantee::MonotonicReads, Some(before)) => before.ret < read.inv,
                _ => counter.acknowledged_before(read.inv, Some(read.client)) == lower_bound,
            };
            results.add_violation(guarantee, verified, || {
                let key = indexed.key_name(counter.key);
                let contradiction = match guarantee {
                    SessionGuarantee::ReadYourWrites => {
                        format!("although its own adds sum to {lower_bound}")
                    }
                    _ => format!("after it had read {lower_bound}"),
                };
                let op = indexed.op(read.ret);
                let before = before.map(|before| indexed.op(before.ret).index);
                Description {
                    key: key.to_owned(),
                    values: vec![read.value, lower_bound],
                    ops: before.into_iter().chain([op.index]).collect(),
                    time_ns: op.time,
                    message: format!("{client} read {} from {key}, {contradiction}.", read.value),
                }
            });
        }
    }
}
