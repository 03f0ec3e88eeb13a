//! `stuck-partition` and `crash-loop`: a partition has a backlog, and its committed offset stands
//! still although no fault is active.
//!
//! A slow application is not stuck. Some of the backlog must have got no output in that time, and
//! none of it may have got one. Other partitions must have been drained meanwhile, unless the
//! control runs show that the application is faster than that. Its owner must not have been busy with
//! the backlog of another partition. A partition that moves on by itself was only slow, and gets a note.
//!
//! The outputs in a database or a file have no times. If they are all there in the end, without the help of
//! a fault or a rebalance, only the last commits are missing, and that is not a finding either.

mod expiries;
mod livelock;
mod plateau;
mod recovery;

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::{GroupMember, RestingCommit};
use plimsoll_checkers_core::statistics::seconds;

pub use self::expiries::Expiries;
pub(super) use self::expiries::is_about_timeout;
use self::plateau::{Plateau, plateaus};
use super::crash_loop::CrashLoop;
use super::irregular;
use super::log::Logs;
use crate::affected::Affected;
use crate::disturbance::Disturbance;
use crate::input_requests::InputRequests;
use crate::time::{SECOND_NS, ms_to_ns};
use crate::{Facts, Input, PipelineVerdict};

/// Three times the longest default backoff of the client libraries.
const STUCK_NS: u64 = 30 * SECOND_NS;
/// A request into a broken network ends only after librdkafka's `socket.timeout.ms` of 60 s.
const STUCK_AFTER_TIMEOUT_NS: u64 = 70 * SECOND_NS;
/// How long the outputs of earlier work may still arrive.
const IN_FLIGHT_NS: u64 = 5 * SECOND_NS;

/// A partition that made no progress.
struct Stall {
    /// The input that it did not get past.
    affected: Affected,
    finding: Finding,
}

/// The part of a plateau in which nothing disturbed the application.
#[derive(Clone, Copy)]
struct Calm {
    from_ns: u64,
    to_ns: u64,
}

impl Calm {
    fn midpoint_ns(self) -> u64 {
        self.from_ns.midpoint(self.to_ns)
    }
}

struct StallFinder<'f, 'h> {
    facts: &'f Facts<'h>,
    logs: &'f Logs<'h>,
    /// The acknowledged inputs of each partition, in offset order.
    inputs: BTreeMap<&'h str, Vec<&'f Input<'h>>>,
    disturbances: Vec<Disturbance>,
}

/// Lists `livelock` among the anomalies that were checked.
pub(super) fn declare_livelock(verdict: &mut PipelineVerdict) {
    verdict.checked(
        Anomaly::Livelock,
        "the application kept dropping out of its group in one batch, with no fault active",
    );
}

/// Reports a livelock, and returns whether there is one.
pub(super) fn check_livelock(
    facts: &Facts<'_>,
    requests: Option<&InputRequests<'_>>,
    logs: &Logs<'_>,
    verdict: &mut PipelineVerdict,
) -> bool {
    if !facts.timeline.group.has_had_members() {
        return false;
    }
    declare_livelock(verdict);
    let Some((affected, finding)) = livelock::find(facts, requests, logs) else {
        return false;
    };
    verdict.add_with(affected, finding);
    true
}

pub(super) fn check<'h>(
    facts: &Facts<'h>,
    requests: Option<&InputRequests<'_>>,
    logs: &Logs<'h>,
    verdict: &mut PipelineVerdict,
) {
    // A livelock would also look like a stuck partition, or like a crash loop if a refused commit is fatal.
    if check_livelock(facts, requests, logs, verdict) {
        return;
    }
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
    let finder = StallFinder::new(facts, logs);
    if let Some(stall) = finder.crash_loop(&plateaus) {
        verdict.add_with(stall.affected, stall.finding);
        return;
    }
    for plateau in plateaus
        .iter()
        .filter(|plateau| plateau.duration_ns() >= STUCK_NS)
    {
        let Some(calm) = finder.first_calm(plateau) else {
            continue;
        };
        let Some(stall) = finder.stuck_partition(plateau, calm) else {
            continue;
        };
        match finder.resumed_ns(plateau, calm) {
            Some(resumed_ns) => verdict.note(format!(
                "{} made no progress from {} to {} with no fault active, and then resumed by itself",
                plateau.partition,
                seconds(calm.from_ns),
                seconds(resumed_ns)
            )),
            None => verdict.add_with(stall.affected, stall.finding),
        }
    }
}

impl<'f, 'h> StallFinder<'f, 'h> {
    fn new(facts: &'f Facts<'h>, logs: &'f Logs<'h>) -> Self {
        let mut inputs: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for input in facts.inputs.iter().filter(|input| input.offset.is_some()) {
            inputs.entry(input.partition).or_default().push(input);
        }
        Self {
            facts,
            logs,
            inputs,
            disturbances: recovery::disturbances(facts),
        }
    }

    /// Returns the inputs that were not committed during `plateau`.
    fn backlog(&self, plateau: &Plateau<'_>) -> &[&'f Input<'h>] {
        let inputs = self
            .inputs
            .get(plateau.partition)
            .map_or(&[][..], Vec::as_slice);
        &inputs[inputs.partition_point(|input| input.offset < Some(plateau.offset))..]
    }

    /// Returns how often the application commits without faults, unless it may then leave inputs
    /// uncommitted for good.
    fn commit_interval_ns(&self) -> Option<u64> {
        let control_runs = self.facts.control_runs()?;
        if control_runs.resting_commit == RestingCommit::Behind {
            return None;
        }
        control_runs.commit_interval_ms.map(ms_to_ns)
    }

    /// Returns the member that had the partition just before `time_ns`.
    fn owner(&self, plateau: &Plateau<'_>, time_ns: u64) -> Option<&'f GroupMember> {
        let group = &self.facts.timeline.group;
        group.owner(plateau.partition, time_ns.checked_sub(1)?)
    }

    /// Returns the first part of `plateau` that has a backlog and is undisturbed for long enough.
    fn first_calm(&self, plateau: &Plateau<'_>) -> Option<Calm> {
        let oldest = self.backlog(plateau).first()?;
        let since_ns = plateau.first.time.max(oldest.op.time);
        // A calm period ends with a disturbance, or with the plateau.
        let mut ends_ns: BTreeSet<u64> = self
            .disturbances
            .iter()
            .map(|disturbance| disturbance.from_ns)
            .filter(|from_ns| (since_ns..plateau.last.time).contains(from_ns))
            .collect();
        ends_ns.insert(plateau.last.time);
        ends_ns
            .into_iter()
            .find_map(|to_ns| self.calm_until(plateau, since_ns, to_ns))
    }

    /// Returns the calm period after `since_ns` that ends at `to_ns`, if a commit was overdue by then.
    fn calm_until(&self, plateau: &Plateau<'_>, since_ns: u64, to_ns: u64) -> Option<Calm> {
        let owner = self
            .owner(plateau, to_ns)
            .and_then(|owner| owner.instance.as_deref());
        let mut from_ns = since_ns;
        let mut due_ns = since_ns.saturating_add(STUCK_NS);
        for disturbance in &self.disturbances {
            if disturbance.from_ns < to_ns && owner.is_none_or(|owner| disturbance.affects(owner)) {
                from_ns = from_ns.max(disturbance.to_ns);
                due_ns = due_ns.max(disturbance.recovered_ns());
            }
        }
        let margin_ns = self.commit_interval_ns().unwrap_or(0).saturating_mul(2);
        let is_overdue = due_ns.saturating_add(margin_ns) <= to_ns;
        is_overdue.then_some(Calm { from_ns, to_ns })
    }

    /// Returns when the offset advanced, if it did without any disturbance after `calm`.
    fn resumed_ns(&self, plateau: &Plateau<'_>, calm: Calm) -> Option<u64> {
        let moved_ns = plateau.moved_ns?;
        // A rebalance can be seen after the commit that it caused.
        let period = calm.to_ns..=moved_ns.saturating_add(IN_FLIGHT_NS);
        if self
            .disturbances
            .iter()
            .any(|disturbance| period.contains(&disturbance.from_ns))
        {
            return None;
        }
        Some(moved_ns)
    }

    fn stuck_partition(&self, plateau: &Plateau<'_>, calm: Calm) -> Option<Stall> {
        let waiting = self.first_unprocessed(plateau, calm)?;
        let evidence = self.evidence_against_slowness(plateau, calm)?;
        let member = self.owner(plateau, calm.to_ns);
        let owner = member.map(|owner| owner.instance.as_deref().unwrap_or(&owner.id));
        let ownership = match owner {
            Some(owner) => format!("nothing disturbed its owner, {owner}"),
            None => "it had no owner, although nothing disturbed the group".to_owned(),
        };
        let end = plateau
            .moved_ns
            .map_or("the end of the run".to_owned(), seconds);
        let message = format!(
            "{} was stuck at offset {} until {end}. From {} to {}, {ownership}.{}",
            plateau.partition,
            waiting.offset?,
            seconds(calm.from_ns),
            seconds(calm.to_ns),
            self.logs.quote(owner, plateau.first.time..=calm.to_ns)
        );
        let events = [waiting.op, plateau.first, plateau.last];
        Some(Stall {
            affected: Affected::Stuck {
                id: waiting.id,
                calm: calm.from_ns..=calm.to_ns,
                owner: member.and_then(|owner| owner.instance.clone()),
            },
            finding: Finding::from_events(Anomaly::StuckPartition, message, events)
                .with_key(plateau.partition)
                .caused_by(Component::Application, evidence),
        })
    }

    /// Says what shows that the application was not merely slow, if anything does.
    fn evidence_against_slowness(&self, plateau: &Plateau<'_>, calm: Calm) -> Option<&'static str> {
        if self.waits_for_its_turn(plateau, calm) {
            None
        } else if self.has_drained_another(plateau, calm) {
            Some("The group kept up with other partitions in that time.")
        } else if self.commit_interval_ns().is_some()
            && calm.to_ns - calm.from_ns >= STUCK_AFTER_TIMEOUT_NS
        {
            Some("Without faults, the application commits far more often.")
        } else {
            None
        }
    }

    /// Returns whether the owner spent the second half of `calm` on inputs that another of its partitions
    /// already had at the start. Many libraries work through a backlog one partition after another.
    fn waits_for_its_turn(&self, plateau: &Plateau<'_>, calm: Calm) -> bool {
        let committed = |partition: &str, time_ns: u64| {
            let mut commits = self.facts.commits.iter();
            let commit = commits.rfind(|commit| commit.op.time <= time_ns)?;
            commit.offsets.get(partition).copied()
        };
        let owner = self.owner(plateau, calm.to_ns);
        self.inputs.iter().any(|(&partition, inputs)| {
            let is_own =
                owner.is_none_or(|owner| owner.partitions.iter().any(|own| own == partition));
            let halfway = committed(partition, calm.midpoint_ns());
            let next = inputs.iter().find(|input| input.offset >= halfway);
            let is_old = next
                .is_some_and(|input| input.op.time <= calm.from_ns.saturating_add(IN_FLIGHT_NS));
            is_own && is_old && committed(partition, calm.to_ns) > halfway
        })
    }

    /// Returns an old input of the backlog that got no output during `calm`, unless others got one.
    fn first_unprocessed(&self, plateau: &Plateau<'_>, calm: Calm) -> Option<&'f Input<'h>> {
        let facts = self.facts;
        let backlog = self.backlog(plateau);
        let mut old = backlog
            .iter()
            .copied()
            .take_while(|input| input.op.time <= calm.midpoint_ns());
        let has_timed_outputs = facts.info.output.is_some()
            && facts.output_log.complete
            && facts.expected.may_have_ids();
        if !has_timed_outputs {
            if self.is_processed_unaided(plateau, calm) {
                return None;
            }
            // The outputs have no times, so only the missing commit can show a stall. That requires control
            // runs in which the application committed regularly.
            return self.commit_interval_ns().and(old.next());
        }
        let at_start = self.outputs_by(calm.from_ns.saturating_add(IN_FLIGHT_NS));
        let at_end = self.outputs_by(calm.to_ns);
        let got_output = |id: &i64| at_end.contains(id) && !at_start.contains(id);
        if backlog.iter().any(|input| got_output(&input.id)) {
            return None;
        }
        old.find(|input| facts.expected.count(input.id) > 0 && !at_end.contains(&input.id))
    }

    /// Returns whether the whole backlog has its outputs in the end, although nothing after `calm` could
    /// have ended a stall. Then only the last commits are missing.
    fn is_processed_unaided(&self, plateau: &Plateau<'_>, calm: Calm) -> bool {
        let facts = self.facts;
        let is_later = |disturbance: &Disturbance| disturbance.from_ns >= calm.to_ns;
        if !facts.drained
            || !facts.expected.may_have_ids()
            || plateau.moved_ns.is_some()
            || self.disturbances.iter().any(is_later)
        {
            return false;
        }
        let outputs = BTreeSet::from_iter(facts.output_log.ids());
        let mut backlog = self.backlog(plateau).iter();
        backlog.all(|input| facts.expected.count(input.id) == 0 || outputs.contains(&input.id))
    }

    /// Returns the ids that the output topic had at `time_ns`.
    fn outputs_by(&self, time_ns: u64) -> BTreeSet<i64> {
        let observations = self.facts.end_offsets.iter();
        let high_watermarks: BTreeMap<&str, i64> = observations
            .take_while(|ends| ends.op.time <= time_ns)
            .flat_map(|ends| &ends.hw)
            .map(|(partition, hw)| (partition.as_str(), *hw))
            .collect();
        let mut ids = BTreeSet::new();
        for (partition, hw) in high_watermarks {
            let records = self.facts.output_log.records(partition).iter();
            ids.extend(
                records
                    .take_while(|record| record.offset < hw)
                    .map(|record| record.id),
            );
        }
        ids
    }

    /// Returns whether, by the end of `calm`, another partition had committed all that it had been sent
    /// by its middle. That partition must have got an input during the plateau.
    fn has_drained_another(&self, plateau: &Plateau<'_>, calm: Calm) -> bool {
        let mut commits = self.facts.commits.iter();
        let Some(commit) = commits.rfind(|commit| commit.op.time <= calm.to_ns) else {
            return false;
        };
        self.inputs
            .iter()
            .filter(|(partition, _)| **partition != plateau.partition)
            .filter_map(|(_, inputs)| {
                inputs
                    .iter()
                    .rfind(|input| input.op.time <= calm.midpoint_ns())
            })
            .any(|last| {
                let is_recent = last.op.time.saturating_add(IN_FLIGHT_NS) >= plateau.first.time;
                is_recent && commit.offsets.get(last.partition).copied() > last.offset
            })
    }

    fn first_malformed(&self, plateau: &Plateau<'_>) -> Option<&'f Input<'h>> {
        let mut backlog = self.backlog(plateau).iter().copied();
        backlog.find(|input| self.facts.expected.malformed.contains(&input.id))
    }

    /// The commits need not show where such a loop is, because they can have stopped at an earlier gap.
    fn crash_loop_at_irregularity(&self) -> Option<Stall> {
        let written = irregular::start_of_crashes(self.facts)?;
        let crash_loop = CrashLoop::find(self.facts, written.sent_ns)?;
        let next = irregular::first_input_after(self.facts, written)?;
        let place = format!("after {}", irregular::describe(written));
        let message = crash_loop.describe(&place, self.logs);
        let events = [written.op.moment(), crash_loop.last.at];
        let evidence = "No fault was active, and the exits began when that had been written.";
        Some(Stall {
            affected: Affected::CrashLoop(next.id),
            finding: Finding::from_events(Anomaly::CrashLoop, message, events)
                .with_key(written.partition.as_str())
                .caused_by(Component::Application, evidence),
        })
    }

    fn crash_loop(&self, plateaus: &[Plateau<'_>]) -> Option<Stall> {
        let drain = self.facts.failed_drain()?;
        if let Some(stall) = self.crash_loop_at_irregularity() {
            return Some(stall);
        }
        // The record that causes the crash is a malformed one, or in the partition that stopped first.
        let plateau = plateaus
            .iter()
            .filter(|plateau| drain.committed.get(plateau.partition) == Some(&plateau.offset))
            .filter(|plateau| !self.backlog(plateau).is_empty())
            .min_by_key(|plateau| (self.first_malformed(plateau).is_none(), plateau.first.time))?;
        let crash_loop = CrashLoop::find(self.facts, plateau.first.time)?;
        let malformed = self.first_malformed(plateau);
        let (partition, resumed) = (plateau.partition, plateau.offset.max(0));
        let place = match malformed.and_then(|input| input.offset) {
            Some(offset) if offset == resumed => {
                format!("at offset {offset} of {partition}, which is a malformed input")
            }
            Some(offset) => format!(
                "before it got past the malformed input at offset {offset} of {partition}, and resumed at offset {resumed}"
            ),
            None => format!("at offset {resumed} of {partition}"),
        };
        let message = crash_loop.describe(&place, self.logs);
        let events = [plateau.first.moment(), crash_loop.last.at];
        let evidence =
            "No fault was active, and the committed offset did not move between the exits.";
        let input = malformed.or(self.backlog(plateau).first().copied())?;
        Some(Stall {
            affected: Affected::CrashLoop(input.id),
            finding: Finding::from_events(Anomaly::CrashLoop, message, events)
                .with_key(plateau.partition)
                .caused_by(Component::Application, evidence),
        })
    }
}
