//! `lost-write`: an acknowledged write is on no replica at the end, and no later or concurrent
//! write replaced it.
//!
//! # Rule
//!
//! The *lineage* of a replica's final version `f` consists of `f`, the version that its cas
//! replaced, and so on back to a blind write or the initial value. A write of `v` that was
//! acknowledged before the final read is lost if, for every `f`, `v` is not in the lineage and some
//! version `p` in the lineage:
//! - (a) was acknowledged before the write of `v` began, or
//! - (b) is the version that the cas of `v` replaced.
//!
//! # Soundness
//!
//! A durable store has a version order that includes all acknowledged writes, respects real time,
//! and puts each cas directly after the version that it replaced. Some replica has the last version
//! `f`, so the lineage of `f` is a suffix of that order. If `v` is not in the suffix, it precedes
//! every `p`. Both (a) and (b) put `p` before `v`, so neither can hold.
//!
//! An indeterminate write is never reported. It can take effect at any later time, so it can
//! replace any `v` unless an acknowledged cas fixes its position (see `order`).
//!
//! Findings list only the latest lost writes of each key, but all are counted.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::Anomaly;

use super::order::{Evidence, Order};
use super::table::{Register, Write};
use super::verification;
use crate::findings::{Description, FindingCollector};
use crate::indexed::{HistoryIndex, NEVER, Round};

/// A replica's final version and its predecessors through cas operations.
struct Lineage {
    final_values: u32,
    versions: BTreeSet<u32>,
    /// The version that was installed earliest.
    first: u32,
    /// Whether the raw history confirms every cas link.
    is_verified: bool,
}

impl Lineage {
    fn new(
        indexed: &HistoryIndex<'_>,
        register: &Register,
        order: &Order,
        final_values: u32,
    ) -> Self {
        let mut lineage = Self {
            final_values,
            versions: BTreeSet::new(),
            first: final_values,
            is_verified: true,
        };
        let mut next = Some(final_values);
        while let Some(version) = next.filter(|&version| lineage.versions.insert(version)) {
            if order.installed_at(version) < order.installed_at(lineage.first) {
                lineage.first = version;
            }
            next = order.replaced(version);
            if let Some(from) = next {
                let cas = register.write_of(version);
                lineage.is_verified &=
                    cas.is_some_and(|cas| verification::expects(indexed, cas, register.name(from)));
            }
        }
        lineage
    }

    /// Returns a version that proves that this lineage did not overwrite `lost`.
    fn rules_out(&self, order: &Order, lost: u32) -> Option<u32> {
        if self.versions.contains(&lost) {
            return None;
        }
        if order.is_before(self.first, lost) {
            return Some(self.first);
        }
        order
            .replaced(lost)
            .filter(|from| self.versions.contains(from))
    }
}

/// Reports lost writes and returns their number, including those overwritten by other lost writes.
pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    findings: &mut FindingCollector,
) -> u64 {
    let Some(round) = indexed.replicas.last() else {
        return 0;
    };
    let order = Order::new(register, Evidence::Acks);
    let final_values = register
        .final_values
        .iter()
        .flat_map(|final_values| final_values.all())
        .copied();
    let final_values: BTreeSet<u32> = final_values.collect();
    let lineages = final_values
        .iter()
        .map(|&version| Lineage::new(indexed, register, &order, version));
    let lineages: Vec<Lineage> = lineages.collect();
    let (final_read_start, _) = round.span();
    let is_lost = |write: &&Write| {
        let outcome = write.ret != NEVER && write.ret < final_read_start;
        outcome
            && lineages
                .iter()
                .all(|lineage| lineage.rules_out(&order, write.to).is_some())
    };
    let lost: Vec<&Write> = register.writes.iter().filter(is_lost).collect();
    for write in latest(&lost, &order) {
        let verified = verify(indexed, register, &order, &lineages, write, round);
        let overtaken_ns = || {
            let mut later = (register.writes.iter())
                .filter(|other| other.inv > write.ret && other.ret != NEVER);
            let survivor = later.find(|other| {
                lineages
                    .iter()
                    .any(|lineage| lineage.versions.contains(&other.to))
            });
            survivor.map(|other| indexed.op(other.ret).time)
        };
        findings.add_loss(Anomaly::LostWrite, verified, overtaken_ns, || {
            describe(indexed, register, &order, &lineages, write, round)
        });
    }
    lost.len() as u64
}

/// Returns the lost writes that no other lost write replaced, or all of them if they form a cycle.
fn latest<'w>(lost: &[&'w Write], order: &Order) -> Vec<&'w Write> {
    let started = lost.iter().map(|write| order.started(write.to)).max();
    let replaced = lost.iter().filter_map(|write| order.replaced(write.to));
    let replaced: BTreeSet<u32> = replaced.collect();
    let is_last = |write: &&&Write| {
        Some(order.installed_at(write.to)) >= started && !replaced.contains(&write.to)
    };
    let last: Vec<&Write> = lost.iter().filter(is_last).copied().collect();
    if last.is_empty() { lost.to_vec() } else { last }
}

/// Verifies from the raw history that the write was acknowledged, is on no replica, and follows
/// some version in every lineage.
fn verify(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    order: &Order,
    lineages: &[Lineage],
    write: &Write,
    round: &Round,
) -> bool {
    let name = register.name(write.to);
    let key = indexed.keys.name(register.key);
    let is_stored = round.reports.values().any(|report| {
        let final_values = report.texts(key);
        final_values.iter().any(|text| name.is_text(text))
    });
    let is_before = |lineage: &Lineage| {
        let before = lineage.rules_out(order, write.to);
        lineage.is_verified
            && before.is_some_and(|before| {
                verification::is_replaced_by(indexed, register, order, before, write.inv)
            })
    };
    verification::observes(indexed.op(write.ret), name)
        && !is_stored
        && !lineages.is_empty()
        && lineages.iter().all(is_before)
}

fn describe(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    order: &Order,
    lineages: &[Lineage],
    write: &Write,
    round: &Round,
) -> Description {
    let key = indexed.key_name(register.key);
    let final_values: Vec<String> = lineages
        .iter()
        .map(|lineage| register.name(lineage.final_values).to_string())
        .collect();
    let before = lineages
        .iter()
        .filter_map(|lineage| lineage.rules_out(order, write.to));
    let before = before.filter_map(|version| order.observed_by(version));
    let before = before.map(|at| indexed.reported_op(&indexed.accesses[at as usize]).index);
    let reports = round
        .reports
        .values()
        .map(|report| indexed.op(report.position).index);
    let names = [write.to]
        .into_iter()
        .chain(lineages.iter().map(|lineage| lineage.final_values));
    let end = indexed.op(write.ret);
    Description {
        key: key.to_owned(),
        values: names
            .filter_map(|version| register.name(version).number())
            .collect(),
        ops: [end.index]
            .into_iter()
            .chain(before)
            .chain(reports)
            .collect(),
        time_ns: end.time,
        message: format!(
            "The write of {} to {key} was acknowledged, but no replica has it; the final state ({}) derives from an older version.",
            register.name(write.to),
            final_values.join(", ")
        ),
    }
}
