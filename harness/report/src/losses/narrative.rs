//! Summarizes how a run lost records, or which faults it survived.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::{LostRecord, Verdict};

use super::causes::CauseFinder;
use super::partitions::Partitions;
use super::recovery::Recovery;
use super::stage::{Loss, LossStage};
use crate::events::{RunEvents, fault_label, summarize_faults};
use crate::numbers::{counted, duration_ms};
use crate::text::{and_list, join, was_or_were};

/// The maximum number of causes that get their own sentence.
const MAX_CAUSES: usize = 2;

/// The losses that have the same explanation.
#[derive(Default)]
struct LossGroup<'v> {
    records: u64,
    /// The leader and fault id of each occurrence. Empty if no fault on a leader explains it.
    incidents: BTreeSet<(&'v str, u64)>,
}

impl LossGroup<'_> {
    fn describe(&self, phrase: &str) -> String {
        match (self.incidents.first(), self.incidents.len()) {
            (None, _) => records_lost(self.records, phrase),
            (Some((leader, _)), 1) => format!("Leader {leader} {phrase}."),
            (_, times) => format!("On {times} occasions, a leader {phrase}."),
        }
    }
}

fn records_lost(records: u64, circumstance: &str) -> String {
    let subject = counted(records, "record");
    format!("{subject} {} lost {circumstance}.", was_or_were(records))
}

pub(super) fn with_loss(
    events: &RunEvents<'_>,
    partitions: &Partitions<'_>,
    lost: &[LostRecord],
    losses: &[Loss],
) -> String {
    let finder = CauseFinder::new(events);
    let mut groups: BTreeMap<String, LossGroup<'_>> = BTreeMap::new();
    for (record, loss) in lost.iter().zip(losses) {
        let (fault_id, phrase) = cause(events, &finder, partitions, record, loss.stage);
        let group = groups.entry(phrase).or_default();
        group.records += 1;
        group.incidents.extend(record.node.as_deref().zip(fault_id));
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, group)| Reverse(group.records));
    let (main, rest) = groups.split_at(groups.len().min(MAX_CAUSES));
    let ending = match rest.iter().map(|(_, group)| group.records).sum() {
        0 => common_stage(losses).to_owned(),
        records => records_lost(records, "in other ways"),
    };
    let sentences = main.iter().map(|(phrase, group)| group.describe(phrase));
    join(sentences.chain([ending]), " ")
}

/// Describes how a record was lost, with the id of the fault on its leader that explains it, if any.
fn cause(
    events: &RunEvents<'_>,
    finder: &CauseFinder<'_>,
    partitions: &Partitions<'_>,
    record: &LostRecord,
    stage: LossStage,
) -> (Option<u64>, String) {
    if stage == LossStage::PartitionVanished {
        let key = &record.key;
        return (None, format!("because {key} vanished from every node"));
    }
    let faults = || events.faults.iter();
    if let Some(fault) = faults().find(|fault| Some(fault.id) == record.destroyed_by) {
        let verb = plural(&fault.description.past_tense, fault.targets.len());
        return (None, format!("when {} {verb}", and_list(&fault.targets)));
    }
    if let Some((id, phrase)) = finder.explain(record, stage, partitions.get(&record.key)) {
        return (Some(id), phrase);
    }
    let mut active = finder.active_faults(record);
    if active.is_empty() {
        // The checker does not link records to the faults of a Jepsen history.
        active.extend(faults().filter(|fault| fault.contains(record.acked_ns)));
    }
    match join(active.into_iter().map(fault_label), " and ").as_str() {
        "" => (None, "while no fault was active".to_owned()),
        labels => (None, format!("during {labels}")),
    }
}

/// Adapts a phrase such as "was recreated" or "lost its disk" to several nodes.
fn plural(past_tense: &str, nodes: usize) -> String {
    match nodes {
        0 | 1 => past_tense.to_owned(),
        _ => past_tense
            .replacen("was ", "were ", 1)
            .replacen("its disk", "their disks", 1),
    }
}

fn common_stage(losses: &[Loss]) -> &'static str {
    let all = |stage| losses.iter().all(|loss| loss.stage == stage);
    if all(LossStage::NeverReplicated) {
        "The lost data was never replicated."
    } else if all(LossStage::TruncatedAtFailover) {
        "The lost data had been replicated, but the failover truncated it."
    } else {
        ""
    }
}

pub(super) fn without_loss(
    events: &RunEvents<'_>,
    verdict: &Verdict,
    recoveries: &[Recovery],
) -> String {
    let summary = summarize_faults(&events.faults, verdict.totals.leader_changes);
    let failovers = recoveries.iter().filter_map(|fault| fault.to_new_leader_ms);
    match failovers.max() {
        Some(ms @ 1..) => format!(
            "{summary} The slowest failover took {}.",
            duration_ms(ms as f64)
        ),
        _ => summary,
    }
}
