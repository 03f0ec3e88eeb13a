//! `stale-read`: a read omits an element that was acknowledged before the read began.

use super::table::{NONE, Set};
use super::{describe, reads, verification};
use crate::Analysis;
use crate::indexed::{HistoryIndex, NEVER, ReadLevel};

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    level: ReadLevel,
    analysis: &mut Analysis,
) {
    let acked = (0..).zip(&set.elements).filter(|(_, add)| add.ret != NEVER);
    let mut acked: Vec<(u32, u32)> = acked.map(|(element, add)| (add.ret, element)).collect();
    acked.sort_unstable();
    for read in reads(set, level) {
        let before = acked.partition_point(|(ret, _)| *ret < read.inv);
        let is_old = |element: &&u32| set.elements[**element as usize].ret < read.inv;
        if read.members.iter().filter(is_old).count() == before {
            continue;
        }
        let missing = acked[..before]
            .iter()
            .find(|(_, element)| !read.contains(*element));
        let Some(&(since, element)) = missing else {
            continue;
        };
        let add = &set.elements[element as usize];
        let verified = add.access != NONE
            && verification::precedes(indexed, add.access, read.access)
            && verification::has(indexed, add.access, &add.name)
            && verification::lacks(indexed, read.access, &add.name);
        let age_ns = indexed.op(read.inv).time - indexed.op(since).time;
        analysis.add_stale_read(read.access, level, age_ns, verified, || {
            let message = format!(
                "A {} read of {} omitted {}, {} ms after its add was acknowledged.",
                level.name(),
                indexed.key_name(set.key),
                add.name,
                age_ns / 1_000_000
            );
            describe(
                indexed,
                set,
                &[element],
                &[add.access, read.access],
                message,
            )
        });
    }
}
