//! `stuck-partition` and `crash-loop`: a partition has a backlog, and its committed offset stands
//! still although no fault is active.
//!
//! A slow application is not stuck. Some of the backlog must have got no output in that time, and
//! none of it may have got one. Other partitions must have been drained meanwhile, unless a
//! control runs show that the application is faster than that. A partition that moves on by itself was
//! only slow, and gets a note.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{InstanceExit, InstanceStart};
use plimsoll_checkers_core::history::pipeline::GroupMember;
use plimsoll_checkers_core::history::{FaultEffect, Op};
use plimsoll_checkers_core::statistics::seconds;
use plimsoll_checkers_core::timeline::FaultWindow;

use super::crashes;
use super::log::Logs;
use crate::affected::Affected;
use crate::disturbance::Disturbance;
use crate::{Facts, Input, PipelineVerdict};

const SECOND_NS: u64 = 1_000_000_000;
/// Three times the longest default backoff of the client libraries.
const STUCK_NS: u64 = 30 * SECOND_NS;
/// A request into a broken network ends only after librdkafka's `socket.timeout.ms` of 60 s.
const STUCK_AFTER_TIMEOUT_NS: u64 = 70 * SECOND_NS;
/// How long the outputs of earlier work may still arrive.
const IN_FLIGHT_NS: u64 = 5 * SECOND_NS;
const CRASHES_MIN: usize = 3;

/// A time in which the committed offset of a partition did not change.
struct Plateau<'h> {
    partition: &'h str,
    offset: i64,
    first: &'h Op,
    last: &'h Op,
    /// When the next offset was first seen, if it is higher.
    moved_ns: Option<u64>,
}

impl Plateau<'_> {
    /// Returns when the offset advanced, if it did without any disturbance after `calm_ns`.
    fn resumed_ns(&self, calm_ns: u64, disturbances: &[Disturbance]) -> Option<u64> {
        self.moved_ns.filter(|moved_ns| {
            // A rebalance can be seen after the commit that it caused.
            let window = calm_ns..=moved_ns.saturating_add(IN_FLIGHT_NS);
            !disturbances
                .iter()
                .any(|disturbance| window.contains(&disturbance.from_ns))
        })
    }
}

struct Search<'f, 'h> {
    facts: &'f Facts<'h>,
    logs: &'f Logs<'h>,
    /// The acknowledged inputs of each partition, in offset order.
    inputs: BTreeMap<&'h str, Vec<&'f Input<'h>>>,
}

pub(super) fn check<'h>(facts: &Facts<'h>, logs: &Logs<'h>, verdict: &mut PipelineVerdict) {
    let plateaus = plateaus(facts);
    if plateaus.iter().all(|plateau| plateau.offset <= 0) {
        return;
    }
    verdict.checked(
        Anomaly::StuckPartition,
        "a partition with a backlog made no progress, with no fault active",
    );
    verdict.checked(
        Anomaly::CrashLoop,
        "the application kept exiting at one offset, with no fault active",
    );
    let mut inputs: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for input in facts.inputs.iter().filter(|input| input.offset.is_some()) {
        inputs.entry(input.partition).or_default().push(input);
    }
    let search = Search {
        facts,
        logs,
        inputs,
    };
    if let Some((affected, finding)) = search.crash_loop(&plateaus) {
        verdict.add_with(affected, finding);
        return;
    }
    let disturbances = disturbances(facts);
    for plateau in plateaus
        .iter()
        .filter(|plateau| plateau.last.time.saturating_sub(plateau.first.time) >= STUCK_NS)
    {
        let Some(calm) = search.calm(plateau, &disturbances) else {
            continue;
        };
        match (search.stuck(plateau, calm), plateau.resumed_ns(calm.1, &disturbances)) {
            (Some(_), Some(resumed_ns)) => verdict.note(format!(
                "{} made no progress from {} to {} with no fault active, and then resumed by itself",
                plateau.partition,
                seconds(calm.0),
                seconds(resumed_ns)
            )),
            (Some((affected, finding)), None) => verdict.add_with(affected, finding),
            (None, _) => {}
        }
    }
}

fn plateaus<'f>(facts: &'f Facts<'_>) -> Vec<Plateau<'f>> {
    let (mut all, mut current) = (Vec::<Plateau<'_>>::new(), BTreeMap::<&str, usize>::new());
    let end = facts
        .drain
        .as_ref()
        .map_or(u64::MAX, |drain| drain.op.index);
    for commit in facts.commits.iter().filter(|commit| commit.op.index < end) {
        for (partition, &offset) in &commit.value.offsets {
            match current
                .get(partition.as_str())
                .filter(|at| all[**at].offset == offset)
            {
                Some(at) => all[*at].last = commit.op,
                None => {
                    if let Some(previous) = current.insert(partition, all.len())
                        && all[previous].offset < offset
                    {
                        all[previous].moved_ns = Some(commit.op.time);
                    }
                    all.push(Plateau {
                        partition,
                        offset,
                        first: commit.op,
                        last: commit.op,
                        moved_ns: None,
                    });
                }
            }
        }
    }
    all
}

/// Returns the times after which the application may need a while to recover.
fn disturbances(facts: &Facts<'_>) -> Vec<Disturbance> {
    // An added instance disturbs only through its rebalances.
    let faults = facts
        .timeline
        .faults
        .iter()
        .filter(|fault| !facts.adds_instance(fault));
    let faults =
        faults.map(|fault| Disturbance::of_fault(fault).with_recovery(recovery_ns(facts, fault)));
    faults
        .chain(rebalances(facts))
        .chain(starts(facts))
        .collect()
}

/// Returns how long a client can take to notice that `fault` has ended.
fn recovery_ns(facts: &Facts<'_>, fault: &FaultWindow) -> u64 {
    let is_silent = match fault.description.effect {
        FaultEffect::Freeze => !fault.targets.iter().all(|name| facts.is_instance(name)),
        FaultEffect::Partition | FaultEffect::Impair => true,
        _ => false,
    };
    if is_silent {
        STUCK_AFTER_TIMEOUT_NS
    } else {
        STUCK_NS
    }
}

/// Returns the changes of the group's state.
fn rebalances(facts: &Facts<'_>) -> Vec<Disturbance> {
    let states = &facts.group_states;
    let ends = states
        .iter()
        .skip(1)
        .map(|next| next.op.time)
        .chain([u64::MAX]);
    let mut rebalances = Vec::new();
    for (state, next_ns) in states.iter().zip(ends) {
        let to_ns = match state.state.as_str() {
            // If the last member drops out without a fault, that is the stall and does not explain it.
            "Empty" => continue,
            "Stable" => state.op.time,
            _ => next_ns,
        };
        rebalances.push(Disturbance::new(state.op.time, to_ns).with_recovery(STUCK_NS));
    }
    rebalances
}

/// Returns the starts of instances. In a group, a start does not disturb the partitions of the others.
fn starts(facts: &Facts<'_>) -> Vec<Disturbance> {
    let has_members = facts
        .group_states
        .iter()
        .any(|state| !state.members.is_empty());
    // Without a group to join, an instance may take as long to start as it did at first.
    let start_ms = facts
        .expected
        .control_runs
        .as_ref()
        .and_then(|control_runs| control_runs.start_ms);
    let start_ns = start_ms.map_or(STUCK_NS, |ms| ms.saturating_mul(1_000_000));
    let disturbance = |(op, start): (&Op, InstanceStart)| {
        if !has_members {
            return Disturbance::new(op.time, op.time)
                .with_recovery(STUCK_NS.saturating_add(start_ns));
        }
        let until_ns = started_ns(facts, op, &start.instance).unwrap_or(u64::MAX);
        Disturbance::new(op.time, until_ns)
            .with_recovery(STUCK_NS)
            .only_of([start.instance])
    };
    facts.history.observations().map(disturbance).collect()
}

/// Returns when instance `name` joined the group or exited after `start`. Until then it may only be slow.
fn started_ns(facts: &Facts<'_>, start: &Op, name: &str) -> Option<u64> {
    let mut exits = facts.history.observations::<InstanceExit>();
    let exit = exits.find(|(op, exit)| op.index > start.index && exit.instance == name);
    let states = &facts.group_states;
    let (before, after) =
        states.split_at(states.partition_point(|state| state.op.time <= start.time));
    let is_new = |member: &GroupMember| {
        member
            .instance
            .as_deref()
            .is_none_or(|instance| instance == name)
            && before
                .last()
                .is_none_or(|state| state.members.iter().all(|other| other.id != member.id))
    };
    let joined = after.iter().find(|state| state.members.iter().any(is_new));
    joined
        .map(|state| state.op)
        .into_iter()
        .chain(exit.map(|(op, _)| op))
        .map(|op| op.time)
        .min()
}

impl<'f, 'h> Search<'f, 'h> {
    fn backlog(&self, plateau: &Plateau<'_>) -> &[&'f Input<'h>] {
        let inputs = self
            .inputs
            .get(plateau.partition)
            .map_or(&[][..], Vec::as_slice);
        &inputs[inputs.partition_point(|input| input.offset < Some(plateau.offset))..]
    }

    fn commit_interval_ns(&self) -> Option<u64> {
        let interval_ms = self
            .facts
            .expected
            .control_runs
            .as_ref()?
            .commit_interval_ms?;
        Some(interval_ms.saturating_mul(1_000_000))
    }

    /// Returns the member that had the partition just before `time_ns`.
    fn owner(&self, plateau: &Plateau<'_>, time_ns: u64) -> Option<&'f GroupMember> {
        let state = self
            .facts
            .group_states
            .iter()
            .rfind(|state| state.op.time < time_ns)?;
        state
            .members
            .iter()
            .find(|member| member.partitions.iter().any(|key| key == plateau.partition))
    }

    /// Returns the first part of `plateau` that is undisturbed for long enough.
    fn calm(&self, plateau: &Plateau<'_>, disturbances: &[Disturbance]) -> Option<(u64, u64)> {
        let since_ns = plateau
            .first
            .time
            .max(self.backlog(plateau).first()?.op.time);
        let margin_ns = self.commit_interval_ns().unwrap_or(0).saturating_mul(2);
        let starts = disturbances.iter().map(|disturbance| disturbance.from_ns);
        let mut ends =
            BTreeSet::from_iter(starts.filter(|ns| (since_ns..plateau.last.time).contains(ns)));
        ends.insert(plateau.last.time);
        ends.into_iter().find_map(|to_ns| {
            let owner = self
                .owner(plateau, to_ns)
                .and_then(|owner| owner.instance.as_deref());
            let earlier = disturbances.iter().filter(|disturbance| {
                disturbance.from_ns < to_ns && owner.is_none_or(|owner| disturbance.affects(owner))
            });
            let recovered = earlier.clone().map(Disturbance::recovered_ns);
            let due_ns = recovered.fold(since_ns.saturating_add(STUCK_NS), u64::max);
            let from_ns = earlier
                .map(|disturbance| disturbance.to_ns)
                .fold(since_ns, u64::max);
            (due_ns.saturating_add(margin_ns) <= to_ns).then_some((from_ns, to_ns))
        })
    }

    fn stuck(
        &self,
        plateau: &Plateau<'_>,
        (from_ns, to_ns): (u64, u64),
    ) -> Option<(Affected, Finding)> {
        let waiting = self.first_unprocessed(plateau, from_ns, to_ns)?;
        let evidence = match self.has_drained_another(plateau, from_ns.midpoint(to_ns), to_ns) {
            true => "The group kept up with other partitions in that time.",
            false
                if self.commit_interval_ns().is_some()
                    && to_ns - from_ns >= STUCK_AFTER_TIMEOUT_NS =>
            {
                "Without faults, the application commits far more often."
            }
            false => return None,
        };
        let owner = self
            .owner(plateau, to_ns)
            .map(|owner| owner.instance.as_deref().unwrap_or(&owner.id));
        let message = format!(
            "{} was stuck at offset {} from {} to {}, with no fault active; {}.{}",
            plateau.partition,
            waiting.offset?,
            seconds(from_ns),
            seconds(to_ns),
            owner.map_or("it had no owner".to_owned(), |owner| format!(
                "its owner was {owner}"
            )),
            self.logs.quote(owner, plateau.first.time..=to_ns)
        );
        let finding = Finding::from_events(
            Anomaly::StuckPartition,
            message,
            [waiting.op, plateau.first, plateau.last],
        );
        let finding = finding
            .with_key(plateau.partition)
            .caused_by(Component::Application, evidence);
        Some((Affected::Stalled(vec![waiting.id]), finding))
    }

    /// Returns an old input of the backlog that had no output by `to_ns`, unless others got one.
    fn first_unprocessed(
        &self,
        plateau: &Plateau<'_>,
        from_ns: u64,
        to_ns: u64,
    ) -> Option<&'f Input<'h>> {
        let (facts, backlog) = (self.facts, self.backlog(plateau));
        let mut old = backlog
            .iter()
            .copied()
            .take_while(|input| input.op.time <= from_ns.midpoint(to_ns));
        let shows_times = facts.info.output.is_some()
            && facts.output_log.complete
            && facts.expected.may_have_ids();
        if !shows_times {
            // Then only the control runs show that processing would have led to a commit.
            return self.commit_interval_ns().and(old.next());
        }
        let [before, by_end] =
            [from_ns.saturating_add(IN_FLIGHT_NS), to_ns].map(|ns| self.outputs_by(ns));
        let is_new = |input: &&Input<'_>| by_end.contains(&input.id) && !before.contains(&input.id);
        let waiting =
            old.find(|input| facts.expected.count(input.id) > 0 && !by_end.contains(&input.id));
        waiting.filter(|_| !backlog.iter().any(is_new))
    }

    /// Returns the ids that the output topic had at `time_ns`.
    fn outputs_by(&self, time_ns: u64) -> BTreeSet<i64> {
        let observed = self
            .facts
            .end_offsets
            .iter()
            .take_while(|ends| ends.op.time <= time_ns);
        let ends = BTreeMap::from_iter(
            observed
                .flat_map(|ends| &ends.hw)
                .map(|(key, end)| (key.as_str(), *end)),
        );
        let partitions = self.facts.output_log.partitions.iter();
        let visible = partitions.flat_map(|(key, records)| {
            let end = ends.get(key).copied().unwrap_or(0);
            records.iter().take_while(move |record| record.offset < end)
        });
        visible.map(|record| record.id).collect()
    }

    /// Returns whether, by `to_ns`, another partition had committed all its inputs from `sent_ns`.
    fn has_drained_another(&self, plateau: &Plateau<'_>, sent_ns: u64, to_ns: u64) -> bool {
        let commit = self
            .facts
            .commits
            .iter()
            .rfind(|commit| commit.op.time <= to_ns);
        let mut others = self
            .inputs
            .iter()
            .filter(|(key, _)| **key != plateau.partition);
        others.any(|(key, inputs)| {
            let last = inputs.iter().rfind(|input| input.op.time <= sent_ns);
            let is_recent = last.is_some_and(|input| {
                input.op.time.saturating_add(IN_FLIGHT_NS) >= plateau.first.time
            });
            is_recent
                && commit.and_then(|commit| commit.offsets.get(*key).copied())
                    > last.and_then(|input| input.offset)
        })
    }

    fn crash_loop(&self, plateaus: &[Plateau<'_>]) -> Option<(Affected, Finding)> {
        let facts = self.facts;
        let drain = facts.drain.as_ref().filter(|drain| !drain.drained)?;
        let is_final = |plateau: &&Plateau<'_>| {
            drain.committed.get(plateau.partition) == Some(&plateau.offset)
        };
        let stuck = plateaus
            .iter()
            .filter(is_final)
            .filter(|plateau| !self.backlog(plateau).is_empty());
        let malformed = |plateau: &Plateau<'_>| {
            let mut backlog = self.backlog(plateau).iter().copied();
            backlog.find(|input| facts.expected.malformed.contains(&input.id))
        };
        // The record that causes the crash is in the partition that stopped first.
        let plateau =
            stuck.min_by_key(|plateau| (malformed(plateau).is_none(), plateau.first.time))?;
        let calm_ns = facts
            .timeline
            .faults
            .iter()
            .map(|fault| fault.end_ns())
            .fold(plateau.first.time, u64::max);
        let mut crashes = crashes(facts);
        crashes.retain(|(op, _)| (calm_ns..drain.op.time).contains(&op.time));
        let (last, exit) = crashes.last().filter(|_| crashes.len() >= CRASHES_MIN)?;
        let message = format!(
            "The application exited {} times at offset {} of {}{}; the last exit was that of {} ({}).{}",
            crashes.len(),
            plateau.offset.max(0),
            plateau.partition,
            malformed(plateau)
                .and_then(|input| input.offset)
                .map_or(String::new(), |at| format!(
                    ", which has a malformed input at offset {at}"
                )),
            exit.instance,
            exit.status,
            self.logs.quote(Some(&exit.instance), calm_ns..=u64::MAX)
        );
        let finding = Finding::from_events(Anomaly::CrashLoop, message, [plateau.first, *last]);
        let evidence =
            "No fault was active, and the committed offset did not move between the exits.";
        let finding = finding
            .with_key(plateau.partition)
            .caused_by(Component::Application, evidence);
        let cause = malformed(plateau).or(self.backlog(plateau).first().copied())?;
        Some((Affected::CrashLoop(cause.id), finding))
    }
}
