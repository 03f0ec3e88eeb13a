//! `stuck-partition` and `crash-loop`: a partition has a backlog, and its committed offset stands
//! still although no fault is active.
//!
//! A slow application is not stuck. Some of the backlog must have got no output in that time, and
//! none of it may have got one. Other partitions must have been drained meanwhile, unless a
//! reference shows that the application is faster than that. A partition that moves on by itself was
//! only slow, and gets a note.

use std::collections::{BTreeMap, BTreeSet};

use super::crashes;
use super::log::Logs;
use crate::attribution::Component;
use crate::fault_description::FaultEffect;
use crate::history::Op;
use crate::history::events::{InstanceExit, InstanceStart};
use crate::history::pipeline::GroupMember;
use crate::models::Anomaly;
use crate::pipeline::symptom::Symptom;
use crate::pipeline::{Facts, Input, VerdictBuilder, seconds};

const STUCK: &str = "stuck-partition";
const CRASH_LOOP: &str = "crash-loop";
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
            !disturbances.iter().any(|it| window.contains(&it.from_ns))
        })
    }
}

/// A time after which the application may need a while to recover.
struct Disturbance {
    from_ns: u64,
    to_ns: u64,
    recovery_ns: u64,
    /// The starting instance, if that is all. It does not disturb the partitions of the others.
    instance: Option<String>,
}

struct Search<'f, 'h> {
    facts: &'f Facts<'h>,
    logs: &'f Logs<'h>,
    /// The acknowledged inputs of each partition, in offset order.
    inputs: BTreeMap<&'h str, Vec<&'f Input<'h>>>,
}

pub(super) fn check<'h>(facts: &Facts<'h>, logs: &Logs<'h>, verdict: &mut VerdictBuilder) {
    let plateaus = plateaus(facts);
    if plateaus.iter().all(|it| it.offset <= 0) {
        return;
    }
    verdict.checked(
        STUCK,
        "a partition with a backlog made no progress, with no fault active",
    );
    verdict.checked(
        CRASH_LOOP,
        "the application kept exiting at one offset, with no fault active",
    );
    let mut inputs: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for input in facts.inputs.iter().filter(|it| it.offset.is_some()) {
        inputs.entry(input.partition).or_default().push(input);
    }
    let search = Search {
        facts,
        logs,
        inputs,
    };
    if let Some((symptom, finding)) = search.crash_loop(&plateaus) {
        verdict.add_with(symptom, finding);
        return;
    }
    let disturbances = disturbances(facts);
    for plateau in plateaus
        .iter()
        .filter(|it| it.last.time.saturating_sub(it.first.time) >= STUCK_NS)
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
            (Some((symptom, finding)), None) => verdict.add_with(symptom, finding),
            (None, _) => {}
        }
    }
}

fn plateaus<'f>(facts: &'f Facts<'_>) -> Vec<Plateau<'f>> {
    let (mut all, mut current) = (Vec::<Plateau<'_>>::new(), BTreeMap::<&str, usize>::new());
    let end = facts.drain.as_ref().map_or(u64::MAX, |it| it.op.index);
    for commit in facts.commits.iter().filter(|it| it.op.index < end) {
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

fn disturbances(facts: &Facts<'_>) -> Vec<Disturbance> {
    let span = |from_ns, to_ns, recovery_ns| Disturbance {
        from_ns,
        to_ns,
        recovery_ns,
        instance: None,
    };
    // An added instance disturbs only through its rebalances.
    let faults = facts
        .faults
        .iter()
        .filter(|it| !facts.adds_instance(it))
        .map(|fault| {
            let is_silent = match fault.description.effect {
                FaultEffect::Freeze => !fault.targets.iter().all(|it| facts.is_instance(it)),
                FaultEffect::Partition | FaultEffect::Impair => true,
                _ => false,
            };
            span(
                fault.from_ns,
                fault.end_ns(),
                if is_silent {
                    STUCK_AFTER_TIMEOUT_NS
                } else {
                    STUCK_NS
                },
            )
        });
    let states = &facts.group_states;
    let ends = states.iter().skip(1).map(|it| it.op.time).chain([u64::MAX]);
    // If the last member drops out without a fault, that is the stall and not an excuse for it.
    let changes = states
        .iter()
        .zip(ends)
        .filter(|(state, _)| state.state != "Empty");
    let changes = changes.map(|(state, next_ns)| {
        let is_settled = state.state == "Stable";
        span(
            state.op.time,
            if is_settled { state.op.time } else { next_ns },
            STUCK_NS,
        )
    });
    // Without a group to join, an instance may take as long to start as it did at first.
    let starts = facts.history.observations::<InstanceStart>();
    let has_members = states.iter().any(|it| !it.members.is_empty());
    let start_ms = facts.expected.reference.as_ref().and_then(|it| it.start_ms);
    let start_ns = start_ms.map_or(STUCK_NS, |ms| ms.saturating_mul(1_000_000));
    let starts = starts.map(|(op, InstanceStart { instance, .. })| match has_members {
        true => {
            let until_ns = started_ns(facts, op, &instance).unwrap_or(u64::MAX);
            Disturbance {
                instance: Some(instance),
                ..span(op.time, until_ns, STUCK_NS)
            }
        }
        false => span(op.time, op.time, STUCK_NS.saturating_add(start_ns)),
    });
    faults.chain(changes).chain(starts).collect()
}

/// Returns when instance `name` joined the group or exited after `start`. Until then it may only be slow.
fn started_ns(facts: &Facts<'_>, start: &Op, name: &str) -> Option<u64> {
    let mut exits = facts.history.observations::<InstanceExit>();
    let exit = exits.find(|(op, exit)| op.index > start.index && exit.instance == name);
    let states = &facts.group_states;
    let (before, after) = states.split_at(states.partition_point(|it| it.op.time <= start.time));
    let is_new = |member: &GroupMember| {
        member.instance.as_deref().is_none_or(|it| it == name)
            && before
                .last()
                .is_none_or(|state| state.members.iter().all(|it| it.id != member.id))
    };
    let joined = after.iter().find(|state| state.members.iter().any(is_new));
    joined
        .map(|it| it.op)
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
        &inputs[inputs.partition_point(|it| it.offset < Some(plateau.offset))..]
    }

    fn commit_interval_ns(&self) -> Option<u64> {
        let interval_ms = self.facts.expected.reference.as_ref()?.commit_interval_ms?;
        Some(interval_ms.saturating_mul(1_000_000))
    }

    /// Returns the member that had the partition just before `time_ns`.
    fn owner(&self, plateau: &Plateau<'_>, time_ns: u64) -> Option<&'f GroupMember> {
        let state = self
            .facts
            .group_states
            .iter()
            .rfind(|it| it.op.time < time_ns)?;
        state
            .members
            .iter()
            .find(|it| it.partitions.iter().any(|key| key == plateau.partition))
    }

    /// Returns the first part of `plateau` that is undisturbed for long enough.
    fn calm(&self, plateau: &Plateau<'_>, disturbances: &[Disturbance]) -> Option<(u64, u64)> {
        let since_ns = plateau
            .first
            .time
            .max(self.backlog(plateau).first()?.op.time);
        let margin_ns = self.commit_interval_ns().unwrap_or(0).saturating_mul(2);
        let starts = disturbances.iter().map(|it| it.from_ns);
        let mut ends =
            BTreeSet::from_iter(starts.filter(|ns| (since_ns..plateau.last.time).contains(ns)));
        ends.insert(plateau.last.time);
        ends.into_iter().find_map(|to_ns| {
            let owner = self
                .owner(plateau, to_ns)
                .and_then(|it| it.instance.as_deref());
            let earlier = disturbances.iter().filter(|it| {
                it.from_ns < to_ns
                    && it
                        .instance
                        .as_deref()
                        .zip(owner)
                        .is_none_or(|(a, b)| a == b)
            });
            let recovered = earlier
                .clone()
                .map(|it| it.to_ns.saturating_add(it.recovery_ns));
            let due_ns = recovered.fold(since_ns.saturating_add(STUCK_NS), u64::max);
            let from_ns = earlier.map(|it| it.to_ns).fold(since_ns, u64::max);
            (due_ns.saturating_add(margin_ns) <= to_ns).then_some((from_ns, to_ns))
        })
    }

    fn stuck(
        &self,
        plateau: &Plateau<'_>,
        (from_ns, to_ns): (u64, u64),
    ) -> Option<(Symptom, Anomaly)> {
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
            .map(|it| it.instance.as_deref().unwrap_or(&it.id));
        let message = format!(
            "{} was stuck at offset {} from {} to {}, with no fault active; {}.{}",
            plateau.partition,
            waiting.offset?,
            seconds(from_ns),
            seconds(to_ns),
            owner.map_or("it had no owner".to_owned(), |it| format!(
                "its owner was {it}"
            )),
            self.logs.quote(owner, plateau.first.time..=to_ns)
        );
        let finding =
            Anomaly::from_events(STUCK, message, [waiting.op, plateau.first, plateau.last]);
        let finding = finding
            .with_key(plateau.partition)
            .attributed_to(Component::Application, evidence);
        Some((Symptom::Stalled(vec![waiting.id]), finding))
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
            .take_while(|it| it.op.time <= from_ns.midpoint(to_ns));
        let shows_times = facts.info.output.is_some()
            && facts.output_log.complete
            && facts.expected.may_have_ids();
        if !shows_times {
            // Then only the reference shows that processing would have led to a commit.
            return self.commit_interval_ns().and(old.next());
        }
        let [before, by_end] =
            [from_ns.saturating_add(IN_FLIGHT_NS), to_ns].map(|ns| self.outputs_by(ns));
        let is_new = |it: &&Input<'_>| by_end.contains(&it.id) && !before.contains(&it.id);
        let waiting = old.find(|it| facts.expected.count(it.id) > 0 && !by_end.contains(&it.id));
        waiting.filter(|_| !backlog.iter().any(is_new))
    }

    /// Returns the ids that the output topic had at `time_ns`.
    fn outputs_by(&self, time_ns: u64) -> BTreeSet<i64> {
        let observed = self
            .facts
            .end_offsets
            .iter()
            .take_while(|it| it.op.time <= time_ns);
        let ends = BTreeMap::from_iter(
            observed
                .flat_map(|it| &it.hw)
                .map(|(key, end)| (key.as_str(), *end)),
        );
        let partitions = self.facts.output_log.partitions.iter();
        let visible = partitions.flat_map(|(key, records)| {
            let end = ends.get(key).copied().unwrap_or(0);
            records.iter().take_while(move |it| it.offset < end)
        });
        visible.map(|it| it.id).collect()
    }

    /// Returns whether, by `to_ns`, another partition had committed all its inputs from `sent_ns`.
    fn has_drained_another(&self, plateau: &Plateau<'_>, sent_ns: u64, to_ns: u64) -> bool {
        let commit = self.facts.commits.iter().rfind(|it| it.op.time <= to_ns);
        let mut others = self
            .inputs
            .iter()
            .filter(|(key, _)| **key != plateau.partition);
        others.any(|(key, inputs)| {
            let last = inputs.iter().rfind(|it| it.op.time <= sent_ns);
            let is_recent = last
                .is_some_and(|it| it.op.time.saturating_add(IN_FLIGHT_NS) >= plateau.first.time);
            is_recent
                && commit.and_then(|it| it.offsets.get(*key).copied())
                    > last.and_then(|it| it.offset)
        })
    }

    fn crash_loop(&self, plateaus: &[Plateau<'_>]) -> Option<(Symptom, Anomaly)> {
        let facts = self.facts;
        let drain = facts.drain.as_ref().filter(|it| !it.drained)?;
        let is_final = |it: &&Plateau<'_>| drain.committed.get(it.partition) == Some(&it.offset);
        let stuck = plateaus
            .iter()
            .filter(is_final)
            .filter(|it| !self.backlog(it).is_empty());
        let malformed = |it: &Plateau<'_>| {
            let mut backlog = self.backlog(it).iter().copied();
            backlog.find(|it| facts.expected.malformed.contains(&it.id))
        };
        // The record that causes the crash is in the partition that stopped first.
        let plateau = stuck.min_by_key(|it| (malformed(it).is_none(), it.first.time))?;
        let calm_ns = facts
            .faults
            .iter()
            .map(|it| it.end_ns())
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
                .and_then(|it| it.offset)
                .map_or(String::new(), |at| format!(
                    ", which has a malformed input at offset {at}"
                )),
            exit.instance,
            exit.status,
            self.logs.quote(Some(&exit.instance), calm_ns..=u64::MAX)
        );
        let finding = Anomaly::from_events(CRASH_LOOP, message, [plateau.first, *last]);
        let evidence =
            "No fault was active, and the committed offset did not move between the exits.";
        let finding = finding
            .with_key(plateau.partition)
            .attributed_to(Component::Application, evidence);
        let cause = malformed(plateau).or(self.backlog(plateau).first().copied())?;
        Some((Symptom::CrashLoop(cause.id), finding))
    }
}
