//! `stale-read`: a read of a grow-only counter is less than the sum acknowledged before it began.

use super::sums::Sums;
use super::table::Counter;
use crate::Analysis;
use crate::findings::Description;
use crate::indexed::{HistoryIndex, ReadLevel};

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    counter: &Counter,
    sums: &Sums,
    level: ReadLevel,
    analysis: &mut Analysis,
) {
    for read in counter.reads.iter().filter(|read| read.level == level) {
        let sum = sums.before(read.inv, None);
        if read.value >= sum {
            continue;
        }
        let Some(since) = sums.first_exceeding(read.value) else {
            continue;
        };
        let verified = counter.acknowledged_before(read.inv, None) == sum;
        let op = indexed.op(read.ret);
        let age_ns = indexed.op(read.inv).time - indexed.op(since).time;
        analysis.add_stale_read(read.access, level, age_ns, verified, || {
            let key = indexed.key_name(counter.key);
            Description {
                key: key.to_owned(),
                values: vec![read.value, sum],
                ops: vec![indexed.op(since).index, op.index],
                time_ns: op.time,
                message: format!(
                    "A {} read of {key} returned {}, but adds totaling {sum} had been acknowledged.",
                    level.name(),
                    read.value
                ),
            }
        });
    }
}
