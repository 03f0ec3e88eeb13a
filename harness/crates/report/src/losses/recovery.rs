//! Measures the time from each fault to a new leader, the first acknowledgment and a full ISR.
//!
//! Leader and ISR times are only as precise as the monitor's polling interval.

use std::collections::BTreeMap;
use std::ops::Range;

use plimsoll_checkers::history::events::NodeStart;
use plimsoll_checkers::history::{History, OpType};
use plimsoll_checkers::timeline::{Leaders, Leadership, PartitionLeaders};
use plimsoll_checkers::{FAULT_MARGIN_NS, FaultWindow, FaultWindowMeasures, LogVerdict};
use serde::Serialize;

use super::TO_FIRST_ACK;
use crate::events::RunEvents;
use plimsoll_console::numbers::median;
use plimsoll_console::text::{join, text_if};

/// The recovery from one fault.
#[derive(Serialize)]
pub(crate) struct Recovery {
    /// The fault, with its outage and losses.
    #[serde(flatten)]
    pub measures: FaultWindowMeasures,
    /// The number of partitions that the targets led when the fault started.
    pub led: u64,
    /// The number of those that had a new leader before the next fault.
    pub changed_leader: u64,
    /// The time until the last of those leader changes.
    pub to_new_leader_ms: Option<u64>,
    /// The time until every affected partition had acknowledged a new send.
    pub to_first_ack_ms: Option<u64>,
    /// Whether an incomplete ISR was observed before the next fault.
    pub shrank: bool,
    /// The time from the heal, or from the restart of a stopped node, until every ISR was full.
    pub heal_to_full_isr_ms: Option<u64>,
}

/// The recoveries from all faults of one kind.
#[derive(Serialize)]
pub(crate) struct FaultKindSummary {
    pub fault: String,
    /// The name that the rest of a report has for this kind, such as "disk loss" for `wipe`.
    #[serde(skip)]
    pub label: String,
    pub faults: u64,
    /// The number of faults that caused a leader change.
    pub changed_leader: usize,
    pub to_new_leader_ms: Option<DurationSummary>,
    pub to_first_ack_ms: Option<DurationSummary>,
    pub heal_to_full_isr_ms: Option<DurationSummary>,
    pub unavailable_ms: Option<DurationSummary>,
    pub lost: u64,
}

/// The count, median and maximum of durations in milliseconds.
#[derive(Clone, Copy, Serialize)]
pub(crate) struct DurationSummary {
    measured: u64,
    median: u64,
    max: u64,
}

impl DurationSummary {
    pub fn new(mut durations: Vec<u64>) -> Option<Self> {
        durations.sort_unstable();
        Some(Self {
            measured: durations.len() as u64,
            median: median(&durations)?,
            max: *durations.last()?,
        })
    }

    /// Formats the summary as "2.5 s (max 4.0 s; 2 of 3 faults)", omitting the redundant parts.
    pub fn describe(self, faults: u64, format: fn(u64) -> String) -> String {
        let measured = self.measured;
        let median = format(self.median);
        let max = format(self.max);
        let max = text_if(max != median, format!("max {max}"));
        let coverage = text_if(measured != faults, format!("{measured} of {faults} faults"));
        let notes = join([max, coverage], "; ");
        median + &text_if(!notes.is_empty(), format!(" ({notes})"))
    }
}

pub(super) fn by_kind(recoveries: &[Recovery]) -> Vec<FaultKindSummary> {
    let mut kinds: BTreeMap<&str, Vec<&Recovery>> = BTreeMap::new();
    for recovery in recoveries {
        let kind = &recovery.measures.window.fault;
        kinds.entry(kind).or_default().push(recovery);
    }
    let summarize = |(kind, group): (&str, Vec<&Recovery>)| {
        let faults = || group.iter().copied();
        let summary = |duration: fn(&Recovery) -> Option<u64>| {
            DurationSummary::new(faults().filter_map(duration).collect())
        };
        FaultKindSummary {
            fault: kind.to_owned(),
            label: group[0].measures.window.description.label.clone(),
            faults: group.len() as u64,
            changed_leader: faults().filter(|fault| fault.changed_leader > 0).count(),
            to_new_leader_ms: summary(|fault| fault.to_new_leader_ms),
            to_first_ack_ms: summary(|fault| fault.to_first_ack_ms),
            heal_to_full_isr_ms: summary(|fault| fault.heal_to_full_isr_ms),
            unavailable_ms: summary(|fault| fault.measures.unavailable_ms),
            lost: faults().map(|fault| fault.measures.lost).sum(),
        }
    };
    kinds.into_iter().map(summarize).collect()
}

pub(super) fn measure(
    history: &History,
    events: &RunEvents<'_>,
    verdict: &LogVerdict,
) -> Vec<Recovery> {
    let leaders = &events.timeline.leaders;
    let replicas = replication_factor(history, leaders);
    let faults = &verdict.measures.fault_windows;
    let starts = Vec::from_iter(events.all::<NodeStart>());
    let has_acks = !verdict.unmeasured.contains(&TO_FIRST_ACK);
    let recovery = |measures: &FaultWindowMeasures| {
        let fault = &measures.window;
        // Anything after the next fault may be an effect of that fault.
        let others = faults.iter().map(|other| other.window.from_ns);
        let next_fault = others.filter(|start| *start > fault.from_ns).min();
        let until_ns = next_fault.unwrap_or(u64::MAX);
        let mut led = Vec::from_iter(&leaders.partitions);
        led.retain(|(_, partition)| is_led_by_target(partition, fault));
        let elections = led
            .iter()
            .filter_map(|(_, partition)| new_leader_ns(partition, fault, until_ns));
        let elections = Vec::from_iter(elections);
        let led = Vec::from_iter(led.iter().map(|(key, _)| key.as_str()));
        let partitions = leaders.partitions.values();
        let shrank_ns = partitions
            .filter_map(|partition| short_isr_ns(partition, fault.from_ns..until_ns, replicas))
            .min();
        let since_fault = |time_ns: u64| time_ns.saturating_sub(fault.from_ns) / 1_000_000;
        Recovery {
            measures: measures.clone(),
            led: led.len() as u64,
            changed_leader: elections.len() as u64,
            to_new_leader_ms: elections.into_iter().max().map(since_fault),
            to_first_ack_ms: has_acks
                .then(|| first_ack_ns(history, led, fault.from_ns))
                .flatten()
                .map(since_fault),
            shrank: shrank_ns.is_some(),
            heal_to_full_isr_ms: heal_ns(&starts, fault).and_then(|heal_ns| {
                // After a short fault, the ISR may not shrink until after the heal.
                let full_ns = full_isr_ns(leaders, heal_ns.max(shrank_ns?), replicas)?;
                Some((full_ns - heal_ns) / 1_000_000)
            }),
        }
    };
    faults.iter().map(recovery).collect()
}

fn replication_factor(history: &History, leaders: &Leaders) -> usize {
    let topics = history
        .header()
        .into_iter()
        .flat_map(|header| header.topics.values());
    let observed = leaders
        .partitions
        .values()
        .map(|partition| partition.replicas().count());
    match topics.map(|topic| topic.replication_factor).max() {
        None | Some(0) => observed.max().unwrap_or(0),
        Some(configured) => configured.into(),
    }
}

/// Returns the time at which the nemesis undid `fault`.
///
/// The window of a fault whose heal starts a node ends only when the node serves requests again. It may
/// have rejoined the ISR by then, so this uses the time of the restart instead.
fn heal_ns(starts: &[(u64, NodeStart)], fault: &FaultWindow) -> Option<u64> {
    let restart = starts.iter().rfind(|(time_ns, start)| {
        let is_by_heal =
            fault.description.stops_node() || fault.heal_began_ns.is_some_and(|ns| ns <= *time_ns);
        is_by_heal && fault.contains(*time_ns) && fault.has_target(&start.node)
    });
    Some(restart.map_or(fault.to_ns?, |(time_ns, _)| *time_ns))
}

/// Returns whether a target led `partition`. A fault without targets affects every leader.
fn is_led_by_target(partition: &PartitionLeaders, fault: &FaultWindow) -> bool {
    let before = partition.last_led_at(fault.from_ns.saturating_sub(FAULT_MARGIN_NS));
    let Some(led) = before.or_else(|| partition.last_led_at(fault.from_ns)) else {
        return false;
    };
    let mut claims = partition.claims();
    let claim =
        claims.find(|(_, state)| (state.epoch, state.leader_id) == (led.epoch, led.leader_id));
    fault.targets.is_empty() || claim.is_some_and(|(leader, _)| fault.has_target(leader))
}

/// Returns the time at which another node was first observed to lead a newer epoch.
fn new_leader_ns(partition: &PartitionLeaders, fault: &FaultWindow, until_ns: u64) -> Option<u64> {
    let from_ns = fault.from_ns.saturating_sub(FAULT_MARGIN_NS);
    let first = || {
        partition
            .states()
            .iter()
            .find(|state| state.leader_id.is_some())
    };
    let old = partition
        .last_led_at(from_ns.saturating_sub(1))
        .or_else(first)?;
    let mut claims = partition.claims().map(|(_, state)| state);
    let new = claims.find(|state| {
        (from_ns..until_ns).contains(&state.since_ns)
            && state.epoch > old.epoch
            && state.leader_id != old.leader_id
    })?;
    Some(new.since_ns)
}

/// Returns the first time in `period_ns` at which a leader had fewer than `replicas` in its ISR.
fn short_isr_ns(
    partition: &PartitionLeaders,
    period_ns: Range<u64>,
    replicas: usize,
) -> Option<u64> {
    let states = states_from(partition, period_ns.start).iter();
    let short = states
        .take_while(|state| state.since_ns < period_ns.end)
        .find(|state| state.claimed_by.is_some() && state.isr.len() < replicas)?;
    Some(short.since_ns.max(period_ns.start))
}

/// Returns the state at `time_ns` and all later ones.
fn states_from(partition: &PartitionLeaders, time_ns: u64) -> &[Leadership] {
    &partition.states()[partition.until(time_ns).len().saturating_sub(1)..]
}

/// Returns the time by which all `pending` partitions acknowledged a send invoked since `from_ns`.
fn first_ack_ns(history: &History, mut pending: Vec<&str>, from_ns: u64) -> Option<u64> {
    if pending.is_empty() {
        return None;
    }
    let ops = history.ops();
    let first = ops.partition_point(|op| op.time < from_ns);
    for (position, op) in ops.iter().enumerate().skip(first) {
        let is_ack = op.kind == OpType::Ok && op.f != "barrier" && op.acks != Some(0);
        if is_ack && history.partner(position).unwrap_or(position) >= first {
            pending.retain(|key| op.value.sends().iter().all(|send| send.key != *key));
            if pending.is_empty() {
                return Some(op.time);
            }
        }
    }
    None
}

/// Returns the earliest time, from `from_ns` on, by which every partition had a full ISR.
fn full_isr_ns(leaders: &Leaders, from_ns: u64, replicas: usize) -> Option<u64> {
    // The partitions are polled one by one, so one can still seem full when another has shrunk.
    let polled_ns = from_ns.saturating_add(FAULT_MARGIN_NS);
    let mut latest_ns = from_ns;
    for partition in leaders.partitions.values() {
        let mut full_since = None;
        for state in states_from(partition, from_ns) {
            if full_since.is_some_and(|since_ns| since_ns > from_ns || state.since_ns > polled_ns) {
                break;
            }
            let is_full = state.claimed_by.is_some() && state.isr.len() >= replicas;
            full_since = is_full.then(|| full_since.unwrap_or(state.since_ns));
        }
        latest_ns = latest_ns.max(full_since?);
    }
    Some(latest_ns)
}
