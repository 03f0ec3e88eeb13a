//! Finds a group that is unstable although nothing disturbs it: a member is evicted, or rebalances repeat.
//!
//! A process that the machine starves misses heartbeats through no fault of its library. Every member
//! polls, and the coordinator's observer records offsets, at least once a second, so a longer silence shows that.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::calls::TopicResize;
use plimsoll_checkers_core::history::pipeline::{CommittedOffsets, FEEDER, GroupMember};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN};
use plimsoll_checkers_core::history::{Moment, Observation, Op, OpType};
use plimsoll_checkers_core::timeline::{Departure, MembershipCall, Timeline};

use super::{Facts, PipelineVerdict, leaderless};
use crate::disturbance::{Disturbance, RECOVERY_NS};
use crate::events::{POLL, at, member};
use crate::time::{Period, SECOND_NS};

const EVIDENCE: &str = "No fault affected the group, the members and the coordinator kept responding, and no member or topic had changed.";

/// The longest silence of a process that is not starved. The observer records one per second.
const SILENCE_NS: u64 = 2 * SECOND_NS;

/// A change can take two rounds, and the expiry of a dead member two more.
const STORM_REBALANCES: usize = 6;
/// Some libraries report each partition of a rebalance separately.
const SAME_REBALANCE_NS: u64 = SECOND_NS / 2;

/// Limits a disturbance to no instance at all, so that it can explain a rebalance but not an eviction.
const NO_INSTANCE: &str = "";

/// The periods that explain rebalances, and the evictions of the members that they affect.
struct Disturbances {
    all: Vec<Disturbance>,
    /// The shortest time after its end for which each of them can have effects.
    recovery_ns: u64,
    /// The end of the observations.
    end_ns: u64,
}

/// An event that shows that a member or the coordinator was responding.
struct SignOfLife<'a> {
    at: Moment,
    /// `None` stands for the coordinator, whose silence affects every member.
    instance: Option<&'a str>,
    /// Whether the member's process ended, so that it is expected to be silent afterward.
    is_last: bool,
}

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let Some(patience_ns) = facts.timeline.members.patience_ns() else {
        return;
    };
    // These findings have no fault near them, so a loss by the brokers cannot explain them.
    verdict.permit_later_findings(None, false);
    verdict.checked(
        Anomaly::SpuriousEviction,
        "a responsive member was evicted without a fault",
    );
    verdict.checked(
        Anomaly::RebalanceStorm,
        "the group kept rebalancing without a cause",
    );
    let disturbances = Disturbances::new(facts, patience_ns);
    let mut findings = evictions(facts.timeline, &disturbances);
    if findings.is_empty() {
        findings.extend(reported_eviction(facts.timeline, &disturbances));
    }
    for finding in findings
        .into_iter()
        .chain(storm(facts.timeline, &disturbances))
    {
        verdict.add(finding.caused_by(Component::Unknown, EVIDENCE));
    }
}

impl Disturbances {
    /// `patience_ns` is how long a member may be silent before it is evicted.
    fn new(facts: &Facts<'_>, patience_ns: u64) -> Self {
        let ops = facts.history.ops();
        let end = facts.drain_event().or(ops.last());
        let mut disturbances = Self {
            all: Vec::new(),
            recovery_ns: patience_ns.saturating_mul(2).max(RECOVERY_NS),
            end_ns: end.map_or(0, |op| op.time),
        };
        for fault in facts
            .faults()
            .filter(|fault| leaderless::rejection(fault).is_none())
        {
            // Reconnects back off, and a request that was sent before the heal still has to time out.
            let to_ns = fault.end_ns().saturating_add(disturbances.recovery_ns);
            disturbances.add(fault.from_ns, to_ns, None);
        }
        for (op, _) in facts.history.observations::<TopicResize>() {
            disturbances.add(op.time, op.time, None);
        }
        disturbances.add_group_changes(facts.timeline);
        disturbances.add_rewinds(facts);
        disturbances.add_silences(facts, patience_ns);
        disturbances.add_slow_sends(facts);
        disturbances
    }

    /// Adds a disturbance of `instance`, or else of the whole group.
    fn add(&mut self, from_ns: u64, to_ns: u64, instance: Option<&str>) {
        let disturbance = Disturbance::new(from_ns, to_ns).with_min_recovery(self.recovery_ns);
        self.all.push(match instance {
            Some(instance) => disturbance.only_of([instance]),
            None => disturbance,
        });
    }

    /// Adds the moments at which the coordinator moved, or a member or its process came or went.
    fn add_group_changes(&mut self, timeline: &Timeline) {
        for coordinator in timeline.group.coordinators() {
            self.add(coordinator.at.time_ns, coordinator.at.time_ns, None);
        }
        for call in timeline.members.calls() {
            self.add(call.at.time_ns, call.at.time_ns, Some(&call.instance));
        }
        let starts = timeline.instances.processes().map(|process| process.start);
        let exits = timeline.instances.exits().map(|exit| exit.at);
        for Moment { time_ns, .. } in starts.chain(exits) {
            self.add(time_ns, time_ns, Some(NO_INSTANCE));
        }
    }

    /// Adds the periods from an abort until its member gave up partitions, unless it committed in between.
    /// Some libraries rejoin in order to rewind. With the others, an abort does not affect the group.
    fn add_rewinds(&mut self, facts: &Facts<'_>) {
        let ends_transaction =
            |op: &&Op| matches!(op.f.as_str(), TXN | EMPTY_TXN) && op.kind != OpType::Invoke;
        let mut outcomes = facts
            .history
            .ops()
            .iter()
            .filter(ends_transaction)
            .peekable();
        let mut aborted_ns = BTreeMap::new();
        for revoked in facts.timeline.members.revocations() {
            while let Some(outcome) = outcomes.next_if(|op| op.moment() < revoked.at) {
                if outcome.kind == OpType::Ok {
                    aborted_ns.remove(member(outcome));
                } else {
                    aborted_ns.entry(member(outcome)).or_insert(outcome.time);
                }
            }
            if let Some(from_ns) = aborted_ns.remove(revoked.instance.as_str()) {
                self.add(from_ns, revoked.at.time_ns, Some(&revoked.instance));
            }
        }
    }

    /// Adds the periods in which a member or the coordinator did not respond.
    fn add_silences(&mut self, facts: &Facts<'_>, patience_ns: u64) {
        let mut last_heard_ns = BTreeMap::new();
        for sign in signs_of_life(facts) {
            let limit_ns = match sign.instance {
                None => SILENCE_NS,
                Some(name) if facts.is_instance(name) => SILENCE_NS.min(patience_ns / 3),
                Some(_) => continue,
            };
            if let Some(from_ns) = last_heard_ns.insert(sign.instance, sign.at.time_ns)
                && sign.at.time_ns - from_ns > limit_ns
            {
                self.add(from_ns, sign.at.time_ns, sign.instance);
            }
            if sign.is_last {
                last_heard_ns.remove(&sign.instance);
            }
        }
        for (instance, from_ns) in last_heard_ns {
            self.add(from_ns, u64::MAX, instance);
        }
    }

    /// Adds the periods in which a leader was slow. A commit that waits for a slow replica or disk holds
    /// up the heartbeats behind it.
    fn add_slow_sends(&mut self, facts: &Facts<'_>) {
        for send in facts.history.operations() {
            if member(send.invocation) == FEEDER
                && let Some(latency_ns) = send.latency_ns()
                && latency_ns > SILENCE_NS
            {
                self.add(
                    send.invocation.time,
                    send.invocation.time + latency_ns,
                    None,
                );
            }
        }
    }

    /// Returns whether anything can have caused a rebalance in `period`.
    fn explain_rebalance(&self, period: &Period) -> bool {
        *period.end() > self.end_ns
            || self
                .all
                .iter()
                .any(|disturbance| disturbance.overlaps(period))
    }

    /// Returns whether anything can have got `instance` evicted at `time_ns`.
    fn explain_eviction(&self, instance: &str, time_ns: u64) -> bool {
        let explains = |disturbance: &Disturbance| {
            disturbance.overlaps(&(time_ns..=time_ns)) && disturbance.affects(instance)
        };
        time_ns > self.end_ns || self.all.iter().any(explains)
    }
}

/// Returns the signs of life of all clients and of the coordinator, in order of time.
fn signs_of_life<'a>(facts: &'a Facts<'_>) -> Vec<SignOfLife<'a>> {
    let mut signs = Vec::new();
    let mut add = |at, instance, is_last| {
        signs.push(SignOfLife {
            at,
            instance,
            is_last,
        })
    };
    for op in facts.history.ops() {
        if CommittedOffsets::is(op) {
            add(op.moment(), None, false);
        } else if op.f == POLL {
            // Only a poll keeps a member in its group (`max.poll.interval.ms`).
            add(op.moment(), Some(member(op)), false);
        }
    }
    for call in facts.timeline.members.calls() {
        let is_last = call.value == MembershipCall::Disconnect;
        if is_last || call.value == MembershipCall::Connect {
            add(call.at, Some(call.instance.as_str()), is_last);
        }
    }
    signs.sort_by_key(|sign| sign.at);
    signs
}

/// Finds the members that the coordinator dropped while they were their instance's only one.
fn evictions(timeline: &Timeline, disturbances: &Disturbances) -> Vec<Finding> {
    let mut findings = Vec::new();
    for Departure {
        member,
        before,
        at: gone,
    } in timeline.group.departures()
    {
        let Some(instance) = member.instance.as_deref() else {
            continue;
        };
        let is_of_instance = |other: &&GroupMember| other.instance == member.instance;
        if before.members.iter().filter(is_of_instance).count() > 1
            || disturbances.explain_eviction(instance, gone.time_ns)
            || !timeline.members.is_subscribed(instance, gone)
        {
            continue;
        }
        let message = format!(
            "{instance} (member {}) was out of the group at {}, although it kept polling.",
            member.id,
            at(gone)
        );
        findings.push(eviction(timeline, instance, message, before.at, gone));
    }
    findings
}

/// Finds the first member whose library said that it had lost its partitions. With KIP-848 a member
/// rejoins under the same id, so the descriptions need not show that.
fn reported_eviction(timeline: &Timeline, disturbances: &Disturbances) -> Option<Finding> {
    // Some libraries also say so if a rebalance overtakes a commit, so any member's change explains it.
    let lost = timeline.members.losses().find(|lost| {
        !lost.value.partitions.is_empty()
            && !disturbances.explain_rebalance(&(lost.at.time_ns..=lost.at.time_ns))
            && timeline.members.is_subscribed(&lost.instance, lost.at)
    })?;
    let before = timeline.group.state_before(lost.at)?;
    let message = format!(
        "{} lost its partitions at {}, although it kept polling.",
        lost.instance,
        at(lost.at)
    );
    Some(eviction(
        timeline,
        &lost.instance,
        message,
        before.at,
        lost.at,
    ))
}

/// Cites the description `before` an eviction, the instance's `connect` and the `proof`.
fn eviction(
    timeline: &Timeline,
    instance: &str,
    message: String,
    before: Moment,
    proof: Moment,
) -> Finding {
    let connect = timeline.members.connected_at(instance, proof);
    let events = [before].into_iter().chain(connect).chain([proof]);
    Finding::from_events(Anomaly::SpuriousEviction, message, events)
}

/// Finds the first member that completed many rebalances in a period without a disturbance.
fn storm(timeline: &Timeline, disturbances: &Disturbances) -> Option<Finding> {
    let mut rebalances = BTreeMap::<&str, Vec<Moment>>::new();
    for assigned in timeline.members.assignments() {
        let now = assigned.at;
        let own = rebalances.entry(&assigned.instance).or_default();
        if own
            .last()
            .is_some_and(|last| now.time_ns - last.time_ns < SAME_REBALANCE_NS)
        {
            continue;
        }
        own.push(now);
        let recent = &own[own.len().saturating_sub(STORM_REBALANCES)..];
        if recent.len() == STORM_REBALANCES
            && !disturbances.explain_rebalance(&(recent[0].time_ns..=now.time_ns))
        {
            let message = format!(
                "{} went through {STORM_REBALANCES} rebalances between {} and {}.",
                assigned.instance,
                at(recent[0]),
                at(now)
            );
            return Some(Finding::from_events(
                Anomaly::RebalanceStorm,
                message,
                recent.iter().copied(),
            ));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::Value;
    use plimsoll_checkers_core::history::member::{ASSIGNED, CLOSE, CONNECT, LOST, REVOKED};
    use plimsoll_checkers_core::history::pipeline::GroupState;
    use serde_json::json;

    use super::*;
    use crate::test_run::TestRun;

    const A: &str = "app-1";

    /// Runs a member for this many seconds. Each party is silent unless it `responds`.
    fn wait(run: &mut TestRun, seconds: usize, [member, coordinator]: [bool; 2]) {
        let end = run.ops.len() + 10 * seconds;
        while run.ops.len() < end {
            let name = if member { A } else { "other" };
            run.ok(name, "poll", Value::Poll(None), Value::Poll(None));
            if coordinator {
                run.commit(0);
            }
        }
    }

    fn describe(run: &mut TestRun, ids: &[&str]) {
        let member = |id: &&str| GroupMember {
            id: (*id).to_owned(),
            instance: Some(A.to_owned()),
            partitions: Vec::new(),
        };
        let members = ids.iter().map(member).collect();
        let state = GroupState {
            members,
            ..GroupState::default()
        };
        run.push(state.to_op());
    }

    /// Returns the violations of a group that has been stable for a while before `play`.
    fn violations(play: impl FnOnce(&mut TestRun)) -> Vec<Anomaly> {
        let mut run = TestRun::new("txn", json!({"timeout_ms": 5000}));
        run.ok(A, CONNECT, Value::None, json!({"patience_ms": 5000}).into());
        describe(&mut run, &["m1"]);
        wait(&mut run, 12, [true; 2]);
        play(&mut run);
        wait(&mut run, 1, [true; 2]);
        run.finish(&[], &[]).check().violations
    }

    #[test]
    fn an_eviction_is_spurious_only_if_nothing_explains_it() {
        let evict = |cause: fn(&mut TestRun)| {
            violations(|run| {
                cause(run);
                describe(run, &["m2"]);
            })
        };
        assert_eq!(evict(|_| {}), [Anomaly::SpuriousEviction]);
        let causes: [fn(&mut TestRun); 6] = [
            |run| _ = run.fault("pause", "n1"),
            |run| wait(run, 3, [false, true]),
            |run| wait(run, 3, [true, false]),
            |run| (0..30).for_each(|_| _ = run.ok(A, "seek", Value::None, Value::None).commit(0)),
            |run| _ = run.ok(A, CLOSE, Value::None, Value::None),
            |run| describe(run, &["m1", "m2"]),
        ];
        for cause in causes {
            assert!(evict(cause).is_empty());
        }
    }

    #[test]
    fn a_member_that_loses_its_partitions_was_evicted_even_if_it_keeps_its_id() {
        let lose = |cause: fn(&mut TestRun)| {
            violations(|run| {
                cause(run);
                let change = json!({"partitions": ["input-0"]});
                run.ok(A, LOST, Value::None, change.into());
            })
        };
        assert_eq!(lose(|_| {}), [Anomaly::SpuriousEviction]);
        let causes: [fn(&mut TestRun); 3] = [
            |run| _ = run.fault("pause", "n1"),
            |run| wait(run, 3, [false, true]),
            |run| _ = run.ok("app-2", CLOSE, Value::None, Value::None),
        ];
        for cause in causes {
            assert!(lose(cause).is_empty());
        }
    }

    #[test]
    fn an_abort_explains_an_eviction_only_if_the_member_rejoins_to_rewind() {
        let evict = |outcomes: &[OpType], event: &str| {
            violations(|run| {
                for outcome in outcomes {
                    let value = || Value::from(json!({"dropped": []}));
                    run.ok(A, EMPTY_TXN, value(), value());
                    run.ops.last_mut().unwrap().kind = *outcome;
                }
                let change = json!({"partitions": ["input-0"]});
                run.ok(A, event, Value::None, change.into());
                describe(run, &["m2"]);
            })
        };
        assert!(evict(&[OpType::Fail], REVOKED).is_empty());
        assert_eq!(evict(&[OpType::Fail], LOST), [Anomaly::SpuriousEviction]);
        assert_eq!(
            evict(&[OpType::Fail, OpType::Ok], REVOKED),
            [Anomaly::SpuriousEviction]
        );
    }

    #[test]
    fn an_eviction_cites_its_member_between_the_descriptions() {
        let mut run = TestRun::new("txn", json!({"timeout_ms": 5000}));
        run.ok(A, CONNECT, Value::None, json!({"patience_ms": 5000}).into());
        for (id, seconds) in [("m1", 12), ("m2", 1)] {
            describe(&mut run, &[id]);
            wait(&mut run, seconds, [true; 2]);
        }
        let verdict = run.finish(&[], &[]).check();
        let cited = verdict.findings[0].ops.iter();
        let names = Vec::from_iter(cited.map(|index| run.ops[*index as usize].f.as_str()));
        assert_eq!(names, [GroupState::NAME, CONNECT, GroupState::NAME]);
    }

    #[test]
    fn an_earlier_loss_does_not_permit_an_eviction() {
        let found = violations(|run| {
            run.permit_broker_loss();
            wait(run, 25, [true; 2]);
            describe(run, &["m2"]);
        });
        assert_eq!(found, [Anomaly::SpuriousEviction]);
    }

    #[test]
    fn rebalances_are_a_storm_only_if_they_go_on_without_a_cause() {
        let rebalance = |count, cause: fn(&mut TestRun)| {
            violations(|run| {
                for _ in 0..count {
                    cause(run);
                    run.ok(A, ASSIGNED, Value::None, json!({"partitions": []}).into());
                    wait(run, 1, [true; 2]);
                }
            })
        };
        assert_eq!(rebalance(6, |_| {}), [Anomaly::RebalanceStorm]);
        assert!(rebalance(4, |_| {}).is_empty());
        assert!(rebalance(6, |run| _ = run.play("start")).is_empty());
        assert!(rebalance(6, |run| wait(run, 3, [false, true])).is_empty());
        let hide_leader = |run: &mut TestRun| _ = run.reject(None, "LEADER_NOT_AVAILABLE", 0);
        assert_eq!(rebalance(6, hide_leader), [Anomaly::RebalanceStorm]);
        let fail_lookup = |run: &mut TestRun| _ = run.reject(None, "UNSTABLE_OFFSET_COMMIT", 0);
        assert!(rebalance(6, fail_lookup).is_empty());
    }
}
