//! `stale-read`: a read returns a value that was overwritten before the read began.
//!
//! A value is outdated once a write that definitely follows it is acknowledged. A read with
//! siblings is stale if all of them are outdated. Its age is the time from when its newest value
//! became outdated to its invocation.

use super::order::{Evidence, Order};
use super::table::{NONE, Read, Register};
use super::verification;
use crate::Analysis;
use crate::findings::Description;
use crate::indexed::{HistoryIndex, NEVER, ReadLevel};

/// Finds the first acknowledgment that made each version outdated.
pub(super) struct Outdated {
    /// The sorted invocations of acknowledged writes, and the earliest completion in each suffix.
    started: Vec<u32>,
    first_end: Vec<(u32, u32)>,
    /// For each version, the completion and index of the cas that replaced it.
    by_cas: Vec<(u32, u32)>,
}

impl Outdated {
    pub fn new(register: &Register) -> Self {
        let acked = (0..)
            .zip(&register.writes)
            .filter(|(_, write)| write.ret != NEVER);
        let mut by_cas = vec![(NEVER, NONE); register.names.len()];
        let mut started = Vec::new();
        let mut first_end = Vec::new();
        for (at, write) in acked {
            started.push(write.inv + 1);
            first_end.push((write.ret, at));
            if write.from != NONE {
                let known = &mut by_cas[write.from as usize];
                *known = (*known).min((write.ret, at));
            }
        }
        for at in (1..first_end.len()).rev() {
            first_end[at - 1] = first_end[at - 1].min(first_end[at]);
        }
        Self {
            started,
            first_end,
            by_cas,
        }
    }

    /// Returns the completion and index of the first write that made `version` outdated.
    pub fn since(&self, order: &Order, version: u32) -> (u32, u32) {
        let from = self
            .started
            .partition_point(|started| *started <= order.installed_at(version));
        let later = self.first_end.get(from).copied().unwrap_or((NEVER, NONE));
        later.min(self.by_cas[version as usize])
    }
}

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    level: ReadLevel,
    analysis: &mut Analysis,
) {
    let order = Order::new(register, Evidence::for_level(level));
    let outdated = Outdated::new(register);
    for read in register.reads.iter().filter(|read| read.level == level) {
        let observed = read.observed.all().iter();
        let newest = observed
            .map(|&version| (outdated.since(&order, version), version))
            .max();
        let Some(((since, write), version)) = newest.filter(|((since, _), _)| *since < read.inv)
        else {
            continue;
        };
        let write = &register.writes[write as usize];
        let verified =
            verification::is_outdated(indexed, register, &order, version, write, read.inv);
        let age_ns = indexed.op(read.inv).time - indexed.op(since).time;
        analysis.add_stale_read(read.access, level, age_ns, verified, || {
            describe(indexed, register, &order, read, (version, write.to), age_ns)
        });
    }
}

fn describe(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    order: &Order,
    read: &Read,
    (observed, newer): (u32, u32),
    age_ns: u64,
) -> Description {
    let write = register.write_of(newer).map(|write| write.access);
    let accesses = [Some(read.access), write, order.observed_by(observed)];
    let accesses = accesses.into_iter().flatten();
    let reported = accesses.map(|at| indexed.reported_op(&indexed.accesses[at as usize]).index);
    let key = indexed.key_name(register.key);
    let location = match read.node {
        NEVER => String::new(),
        node => format!(" on {}", indexed.nodes.name(node)),
    };
    Description {
        key: key.to_owned(),
        values: [observed, newer]
            .iter()
            .filter_map(|&version| register.name(version).number())
            .collect(),
        ops: reported.collect(),
        time_ns: indexed.op(read.ret).time,
        message: format!(
            "A {} read{location} returned {} for {key}, {} ms after the newer value {} was acknowledged.",
            read.level.name(),
            register.name(observed),
            age_ns / 1_000_000,
            register.name(newer),
        ),
    }
}
