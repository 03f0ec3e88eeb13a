//! Finds a group that is unstable although nothing disturbs it: a member is evicted, or rebalances repeat.
//!
//! A process that the machine starves misses heartbeats through no fault of its library. Every member
//! polls, and the coordinator's observer records offsets, at least once a second, so a gap shows that.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::calls::{ConsumerCall, TopicResize};
use plimsoll_checkers_core::history::events::{InstanceExit, InstanceStart};
use plimsoll_checkers_core::history::member::{
    ASSIGNED, AssignmentChange, CLOSE, CONNECT, Connected, DISCONNECT, LOST, REVOKED,
};
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, Coordinator, FEEDER, GroupMember,
};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN};
use plimsoll_checkers_core::history::{Observation, Op, OpType};
use plimsoll_checkers_core::statistics::seconds;
use serde::Deserialize;

use super::{Facts, PipelineVerdict, leaderless};
use crate::disturbance::{Disturbance, RECOVERY_NS};

const EVIDENCE: &str = "No fault affected the group, the members and the coordinator kept responding, and no member or topic had changed.";

const SECOND_NS: u64 = 1_000_000_000;
/// The longest gap in the events of a process that is not starved. The observer records one per second.
const GAP_NS: u64 = 2 * SECOND_NS;

/// A change can take two rounds, and the expiry of a dead member two more.
const STORM_REBALANCES: usize = 6;
/// Some libraries report each partition of a rebalance separately.
const SAME_REBALANCE_NS: u64 = SECOND_NS / 2;

/// The periods that explain rebalances, and the evictions of the members that they affect.
struct Disturbances {
    all: Vec<Disturbance>,
    /// The shortest time after its end for which each of them can have effects.
    recovery_ns: u64,
    /// The end of the observations.
    end_ns: u64,
}

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let connect = facts.history.ok_operations(CONNECT).next();
    let connected =
        connect.and_then(|connect| Connected::deserialize(connect.output().as_ref()).ok());
    let Some(patience_ms) = connected.and_then(|connected| connected.patience_ms) else {
        return;
    };
    // These findings have no fault near them, so a loss by the brokers cannot explain them.
    verdict.permit_later_findings(None);
    verdict.checked(
        Anomaly::SpuriousEviction,
        "a responsive member was evicted without a fault",
    );
    verdict.checked(
        Anomaly::RebalanceStorm,
        "the group kept rebalancing without a cause",
    );
    let disturbances = Disturbances::new(facts, patience_ms.saturating_mul(1_000_000));
    let mut findings = evictions(facts, &disturbances);
    if findings.is_empty() {
        findings.extend(reported_eviction(facts, &disturbances));
    }
    for finding in findings.into_iter().chain(storm(facts, &disturbances)) {
        verdict.add(finding.caused_by(Component::Unknown, EVIDENCE));
    }
}

impl Disturbances {
    /// `patience_ns` is how long a member may be silent before it is evicted.
    fn new(facts: &Facts<'_>, patience_ns: u64) -> Self {
        let ops = facts.history.ops();
        let end = facts.drain.as_ref().map(|drain| drain.op).or(ops.last());
        let mut disturbances = Self {
            all: Vec::new(),
            recovery_ns: patience_ns.saturating_mul(2).max(RECOVERY_NS),
            end_ns: end.map_or(0, |op| op.time),
        };
        let faults = facts.timeline.faults.iter();
        for fault in faults.filter(|fault| leaderless::rejection(fault).is_none()) {
            // Reconnects back off, and a request that was sent before the heal still has to time out.
            let to_ns = fault.end_ns().saturating_add(disturbances.recovery_ns);
            disturbances.add(fault.from_ns, to_ns, None);
        }
        for op in ops {
            let is_global = Coordinator::is(op) || TopicResize::is(op);
            if is_global || changes_membership(op) {
                disturbances.add(op.time, op.time, (!is_global).then(|| client(op)));
            }
        }
        disturbances.add_rewinds(ops);
        disturbances.add_gaps(facts, patience_ns);
        disturbances
    }

    fn add(&mut self, from_ns: u64, to_ns: u64, instance: Option<&str>) {
        let disturbance = Disturbance::new(from_ns, to_ns).with_min_recovery(self.recovery_ns);
        self.all.push(match instance {
            Some(instance) => disturbance.only_of([instance]),
            None => disturbance,
        });
    }

    /// Adds the periods from an abort until its member gave up partitions, unless it committed in between.
    /// Some libraries rejoin in order to rewind. With the others, an abort does not affect the group.
    fn add_rewinds(&mut self, ops: &[Op]) {
        let mut aborted_ns = BTreeMap::new();
        for op in ops {
            match (op.f.as_str(), op.kind) {
                (TXN | EMPTY_TXN, OpType::Fail | OpType::Info) => {
                    aborted_ns.entry(client(op)).or_insert(op.time);
                }
                (TXN | EMPTY_TXN, OpType::Ok) => _ = aborted_ns.remove(client(op)),
                (REVOKED, OpType::Ok) => {
                    if let Some(from_ns) = aborted_ns.remove(client(op)) {
                        self.add(from_ns, op.time, Some(client(op)));
                    }
                }
                _ => {}
            }
        }
    }

    /// Adds the periods in which a member, the coordinator or a leader did not respond.
    fn add_gaps(&mut self, facts: &Facts<'_>, patience_ns: u64) {
        const OBSERVER: &str = "";
        let history = facts.history;
        let mut last_ns = BTreeMap::new();
        for op in history.ops() {
            // Only a poll keeps a member in its group (`max.poll.interval.ms`).
            let is_active = ["poll", CONNECT, DISCONNECT].contains(&op.f.as_str());
            let (name, limit_ns) = match CommittedOffsets::is(op) {
                true => (OBSERVER, GAP_NS),
                false if is_active && facts.is_instance(client(op)) => {
                    (client(op), GAP_NS.min(patience_ns / 3))
                }
                false => continue,
            };
            let previous_ns = last_ns.insert(name, op.time);
            if let Some(from_ns) = previous_ns.filter(|ns| op.time - ns > limit_ns) {
                self.add(from_ns, op.time, (name != OBSERVER).then_some(name));
            }
            if op.f == DISCONNECT {
                last_ns.remove(name);
            }
        }
        for (name, from_ns) in last_ns {
            let instance = (name != OBSERVER).then_some(name);
            self.add(from_ns, u64::MAX, instance);
        }
        // A commit that waits for a slow replica or disk holds up the heartbeats behind it.
        let sends = history
            .operations()
            .filter(|operation| client(operation.invocation) == FEEDER);
        for send in sends {
            if let Some(ns) = send.latency_ns().filter(|ns| *ns > GAP_NS) {
                self.add(send.invocation.time, send.invocation.time + ns, None);
            }
        }
    }

    /// Returns whether something explains the eviction of `instance`, or else a rebalance, in a period.
    fn cover(&self, from_ns: u64, to_ns: u64, instance: Option<&str>) -> bool {
        let covers = |disturbance: &Disturbance| {
            disturbance.overlaps(&(from_ns..=to_ns))
                && instance.is_none_or(|instance| disturbance.affects(instance))
        };
        to_ns > self.end_ns || self.all.iter().any(covers)
    }
}

fn client(op: &Op) -> &str {
    op.client.as_deref().unwrap_or_default()
}

fn changes_membership(op: &Op) -> bool {
    let f = op.f.as_str();
    [CONNECT, CLOSE, DISCONNECT].contains(&f)
        || ConsumerCall::MEMBERSHIP.contains(&f)
        || InstanceStart::is(op)
        || InstanceExit::is(op)
}

/// Finds the members that the coordinator dropped while they were their instance's only one.
fn evictions(facts: &Facts<'_>, disturbances: &Disturbances) -> Vec<Finding> {
    let mut findings = Vec::new();
    for pair in facts.group_states.windows(2) {
        let (before, after) = (&pair[0], &pair[1]);
        let is_gone =
            |member: &&GroupMember| after.members.iter().all(|other| other.id != member.id);
        for member in before.members.iter().filter(is_gone) {
            let Some(instance) = member.instance.as_deref() else {
                continue;
            };
            let ids = before
                .members
                .iter()
                .filter(|other| other.instance == member.instance);
            let time_ns = after.op.time;
            if ids.count() > 1
                || disturbances.cover(time_ns, time_ns, Some(instance))
                || !is_connected(facts, instance, after.op)
            {
                continue;
            }
            let message = format!(
                "{instance} (member {}) was out of the group at {}, although it kept polling.",
                member.id,
                seconds(time_ns)
            );
            findings.push(eviction(facts, instance, message, before.op, after.op));
        }
    }
    findings
}

/// Finds the first member whose library said that it had lost its partitions. With KIP-848 a member
/// rejoins under the same id, so the descriptions need not show that.
fn reported_eviction(facts: &Facts<'_>, disturbances: &Disturbances) -> Option<Finding> {
    let has_partitions = |op: &&Op| {
        let change = AssignmentChange::deserialize(op.value.to_json().as_ref());
        change.is_ok_and(|change| !change.partitions.is_empty())
    };
    let events = facts.history.ok_operations(LOST);
    // Some libraries also say so if a rebalance overtakes a commit, so any member's change explains it.
    let lost = events
        .filter_map(|event| event.completion)
        .filter(has_partitions)
        .find(|op| {
            !disturbances.cover(op.time, op.time, None) && is_connected(facts, client(op), op)
        })?;
    let mut descriptions = facts.group_states.iter();
    let before = descriptions.rfind(|state| state.op.index < lost.index)?;
    let message = format!(
        "{} lost its partitions at {}, although it kept polling.",
        client(lost),
        seconds(lost.time)
    );
    Some(eviction(facts, client(lost), message, before.op, lost))
}

/// Cites the description `before` an eviction, the instance's `connect` and the `proof`.
fn eviction(
    facts: &Facts<'_>,
    instance: &str,
    message: String,
    before: &Op,
    proof: &Op,
) -> Finding {
    let connects = facts.history.ok_operations(CONNECT);
    let connect = connects
        .filter_map(|connect| connect.completion)
        .filter(|op| client(op) == instance && op.index < proof.index)
        .last();
    let events = [Some(before), connect, Some(proof)];
    Finding::from_events(
        Anomaly::SpuriousEviction,
        message,
        events.into_iter().flatten(),
    )
}

/// Returns whether `instance` was consuming as a member of the group at `now`.
fn is_connected(facts: &Facts<'_>, instance: &str, now: &Op) -> bool {
    let earlier = facts
        .history
        .ops()
        .iter()
        .take_while(|op| op.index < now.index);
    let changes = earlier.filter(|op| client(op) == instance && changes_membership(op));
    let last = changes.last().map(|op| op.f.as_str());
    matches!(last, Some(CONNECT | "subscribe"))
}

/// Finds the first member that completed many rebalances in a period without a disturbance.
fn storm(facts: &Facts<'_>, disturbances: &Disturbances) -> Option<Finding> {
    let mut rebalances = BTreeMap::<&str, Vec<&Op>>::new();
    let events = facts.history.ok_operations(ASSIGNED);
    for op in events.filter_map(|event| event.completion) {
        let own = rebalances.entry(client(op)).or_default();
        if own
            .last()
            .is_some_and(|last| op.time - last.time < SAME_REBALANCE_NS)
        {
            continue;
        }
        own.push(op);
        let recent = &own[own.len().saturating_sub(STORM_REBALANCES)..];
        if recent.len() == STORM_REBALANCES && !disturbances.cover(recent[0].time, op.time, None) {
            let message = format!(
                "{} went through {STORM_REBALANCES} rebalances between {} and {}.",
                client(op),
                seconds(recent[0].time),
                seconds(op.time)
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
