//! The records at risk: those that a leader has acknowledged, and that no other in-sync replica is known
//! to have. A crash of the leader at that moment can lose them.
//!
//! A record is at risk from its acknowledgment until the leader's high watermark passes it, or an in-sync
//! follower reports a log that reaches it. The history shows that only at the next read or the next poll of
//! the monitor, which gives two kinds of figure:
//!
//! - A read from the leader has the current high watermark, so it shows how many records are at risk at
//!   that moment. Reads come at random times, so their mean estimates the number at a typical moment.
//! - Between two observations, every new record may be at risk. The largest such count is an upper bound
//!   for the worst moment.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::guarantees::{Replication, Settings};
use plimsoll_checkers_core::history::events::NodePoll;
use plimsoll_checkers_core::history::{History, Observation, Op, OpType};
use plimsoll_checkers_core::timeline::{FAULT_MARGIN_NS, Timeline};
use serde::{Deserialize, Serialize};

use super::LostRecord;

/// What a crash of one leader could have lost, if the settings let it acknowledge records that no follower
/// has. `None` means not measured.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct RecordsAtRisk {
    /// An estimate of the mean for one broker while no fault is active. `None` if no read came while a
    /// record was at risk.
    pub typical: Option<f64>,
    /// An upper bound for any broker at any moment of the run.
    pub worst_at_most: Option<u64>,
}

impl RecordsAtRisk {
    /// Measures a run that had these `settings`, and `lost` these records. Returns `None` if its writes
    /// wait for the followers, or if it has no followers.
    pub fn measure(
        history: &History,
        timeline: &Timeline,
        settings: &Settings,
        lost: &[LostRecord],
    ) -> Option<Self> {
        if !settings.acknowledges_before_replication() {
            return None;
        }
        // An asynchronous primary's high watermark says nothing about copies, and a proxy records no reads.
        if settings.mode != Replication::Isr || timeline.is_from_proxy {
            return Some(Self::default());
        }
        let mut tracker = Tracker::new(timeline, lost);
        for op in history.ops() {
            tracker.observe(op);
        }
        Some(tracker.finish())
    }
}

/// What one broker has acknowledged in one partition.
#[derive(Default)]
struct Tail {
    /// The offset below which a follower was last seen to have the log.
    copied_end: i64,
    /// The acknowledged offsets from there on.
    at_risk: BTreeSet<i64>,
}

/// The reads from leaders while no fault was active.
#[derive(Default)]
struct Samples {
    count: u64,
    /// The sum of the records that they found at risk.
    records: u64,
    partitions: BTreeSet<String>,
    leaders: BTreeSet<String>,
}

struct Tracker<'a> {
    timeline: &'a Timeline,
    /// The broker that acknowledged each lost record, by the index of the acknowledgment.
    lost_by: BTreeMap<u64, &'a str>,
    /// By broker, and then by partition.
    tails: BTreeMap<String, BTreeMap<String, Tail>>,
    /// The broker that last acknowledged a record of each partition.
    last_acknowledger: BTreeMap<String, String>,
    samples: Samples,
    worst: usize,
    /// Whether any record was seen to be copied. Otherwise the bound would only count the writes.
    has_seen_copy: bool,
}

impl<'a> Tracker<'a> {
    fn new(timeline: &'a Timeline, lost: &'a [LostRecord]) -> Self {
        let lost_by = lost
            .iter()
            .filter_map(|record| Some((record.op, record.node.as_deref()?)));
        Self {
            timeline,
            lost_by: lost_by.collect(),
            tails: BTreeMap::new(),
            last_acknowledger: BTreeMap::new(),
            samples: Samples::default(),
            worst: 0,
            has_seen_copy: false,
        }
    }

    fn observe(&mut self, op: &Op) {
        if let Some(poll) = NodePoll::from_op(op) {
            self.observe_poll(&poll, op.time);
        } else if op.kind == OpType::Ok && op.f == "send" {
            self.observe_acknowledgment(op);
        } else if op.kind == OpType::Ok {
            self.observe_read(op);
        }
    }

    fn observe_acknowledgment(&mut self, op: &Op) {
        for send in op.value.sends() {
            // With acks=0 a send has no offset.
            let (Some(offset), Some(broker)) = (send.offset, self.acknowledger(op, &send.key))
            else {
                continue;
            };
            let tails = self.tails.entry(broker.clone()).or_default();
            let tail = tails.entry(send.key.clone()).or_default();
            // A read can overtake the acknowledgment.
            if offset >= tail.copied_end {
                tail.at_risk.insert(offset);
            }
            let total: usize = tails.values().map(|tail| tail.at_risk.len()).sum();
            self.worst = self.worst.max(total);
            self.last_acknowledger.insert(send.key.clone(), broker);
        }
    }

    /// Returns the broker that acknowledged the send `op`. A client library does not report that.
    /// The current leader is then assumed, unless the record was lost and its broker is known.
    fn acknowledger(&self, op: &Op, key: &str) -> Option<String> {
        let of_lost_record = self.lost_by.get(&op.index).copied();
        if let Some(broker) = op.node.as_deref().or(of_lost_record) {
            return Some(broker.to_owned());
        }
        self.leader_at(key, op.time)
    }

    fn leader_at(&self, key: &str, time_ns: u64) -> Option<String> {
        let state = self.timeline.leaders.of(key)?.last_led_at(time_ns)?;
        Some(self.timeline.nodes.name(state.leader_id?))
    }

    fn observe_read(&mut self, op: &Op) {
        let Some(broker) = op.node.as_deref() else {
            return;
        };
        for (key, read) in op.reads.iter() {
            if read.hw < 0 || self.may_be_alone(key, op.time) {
                continue;
            }
            let at_risk = self.note_copy(broker, key, read.hw);
            // Only reads from the current leader are samples. A deposed leader still has records at
            // risk after the heal, until it learns of the new leader.
            let is_from_leader = self.last_acknowledger.get(key).map(String::as_str)
                == Some(broker)
                && self
                    .leader_at(key, op.time)
                    .is_none_or(|leader| leader == broker);
            let has_fault = self
                .timeline
                .faults
                .around(op.time, op.time)
                .next()
                .is_some();
            if is_from_leader && !has_fault && !read.is_final {
                self.samples.count += 1;
                self.samples.records += at_risk as u64;
                self.samples.partitions.insert(key.clone());
                self.samples.leaders.insert(broker.to_owned());
            }
        }
    }

    fn observe_poll(&mut self, poll: &NodePoll, time_ns: u64) {
        for replica in &poll.partitions {
            if let Some(high_watermark) = replica.high_watermark
                && !self.may_be_alone(&replica.key, time_ns)
            {
                self.note_copy(&poll.node, &replica.key, high_watermark);
            }
            // A dead member of the ISR stops the high watermark, while the others go on copying.
            let is_in_sync = poll.id.is_some_and(|id| replica.isr.contains(&id));
            if is_in_sync
                && !replica.is_leader()
                && let Some((leader_id, log_end)) = replica.leader_id.zip(replica.log_end)
            {
                let leader = self.timeline.nodes.name(leader_id);
                self.note_copy(&leader, &replica.key, log_end);
            }
        }
    }

    /// Returns whether the leader may be the only in-sync replica, so that its high watermark advances
    /// without a copy. The monitor sees the ISR shrink a little late.
    fn may_be_alone(&self, key: &str, time_ns: u64) -> bool {
        let Some(leaders) = self.timeline.leaders.of(key) else {
            return false;
        };
        let times_ns = [time_ns, time_ns.saturating_add(FAULT_MARGIN_NS)];
        let mut states = times_ns.into_iter().filter_map(|at_ns| leaders.at(at_ns));
        states.any(|state| state.isr.len() == 1)
    }

    /// Notes that a follower has the log of `broker` up to `end`. Returns how many records remain at risk.
    fn note_copy(&mut self, broker: &str, key: &str, end: i64) -> usize {
        let tails = self.tails.get_mut(broker);
        let Some(tail) = tails.and_then(|tails| tails.get_mut(key)) else {
            return 0;
        };
        let remaining = tail.at_risk.split_off(&end);
        self.has_seen_copy |= !tail.at_risk.is_empty();
        tail.at_risk = remaining;
        tail.copied_end = end;
        tail.at_risk.len()
    }

    fn finish(self) -> RecordsAtRisk {
        let samples = &self.samples;
        let typical = (samples.records > 0).then(|| {
            let per_partition = samples.records as f64 / samples.count as f64;
            per_partition * samples.partitions.len() as f64 / samples.leaders.len() as f64
        });
        RecordsAtRisk {
            typical,
            worst_at_most: self.has_seen_copy.then_some(self.worst as u64),
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::formats;
    use plimsoll_checkers_core::guarantees::Acks;
    use serde_json::{Value, json};

    use super::*;

    /// The two events of a send that n1 acknowledges.
    fn ack(key: &str, offset: i64) -> Vec<Value> {
        vec![
            json!({"process": 0, "type": "invoke", "f": "send", "value": [["send", key, offset]]}),
            json!({"process": 0, "type": "ok", "f": "send", "node": "n1",
                "value": [["send", key, [offset, offset]]]}),
        ]
    }

    fn read(node: &str, key: &str, hw: i64) -> Vec<Value> {
        vec![
            json!({"process": 1, "type": "invoke", "f": "poll", "value": [["poll"]]}),
            json!({"process": 1, "type": "ok", "f": "poll", "node": node,
                "value": [["poll", {}]], "reads": {key: {"hw": hw}}}),
        ]
    }

    /// A poll of the broker `id`, which says that n1 leads log-0.
    fn poll(id: i64, log_end: i64, hw: i64, isr: &[i64]) -> Vec<Value> {
        let role = if id == 1 { "leader" } else { "follower" };
        let replica = json!({"key": "log-0", "role": role, "leader": 1, "leader_epoch": 0,
            "leo": log_end, "hw": hw, "isr": isr});
        let value =
            json!({"node": format!("n{id}"), "id": id, "up": true, "partitions": [replica]});
        vec![json!({"process": "nemesis", "type": "info", "f": "observe", "value": value})]
    }

    fn measure_with(settings: &Settings, events: &[Vec<Value>]) -> Option<RecordsAtRisk> {
        let lines = String::from_iter(
            events
                .iter()
                .flatten()
                .map(|event| event.to_string() + "\n"),
        );
        let history = formats::read(lines.as_bytes()).unwrap();
        RecordsAtRisk::measure(&history, &Timeline::new(&history), settings, &[])
    }

    fn figures(events: &[Vec<Value>]) -> (Option<f64>, Option<u64>) {
        let settings = Settings {
            acks: Acks::Leader,
            ..Settings::assumed()
        };
        let at_risk = measure_with(&settings, events).unwrap();
        (at_risk.typical, at_risk.worst_at_most)
    }

    #[test]
    fn reads_from_the_leader_give_the_mean_and_a_crash_hits_all_of_its_partitions() {
        let events = [
            ack("log-0", 0),
            ack("log-0", 1),
            ack("log-1", 0),
            read("n1", "log-0", 1),
            read("n2", "log-0", 0),
            read("n1", "log-1", 1),
        ];
        assert_eq!(figures(&events), (Some(1.0), Some(3)));
    }

    #[test]
    fn the_tail_of_a_replaced_leader_is_not_typical() {
        let mut successor = poll(2, 0, 0, &[2, 3]);
        let replica = &mut successor[0]["value"]["partitions"][0];
        (replica["role"], replica["leader"]) = (json!("leader"), json!(2));
        replica["leader_epoch"] = json!(1);
        let events = [successor, ack("log-0", 0), read("n1", "log-0", 0)];
        assert_eq!(figures(&events).0, None);
    }

    #[test]
    fn a_figure_without_evidence_is_not_zero() {
        assert_eq!(figures(&[ack("log-0", 0)]), (None, None));
        let copied_at_once = [ack("log-0", 0), read("n1", "log-0", 1)];
        assert_eq!(figures(&copied_at_once), (None, Some(1)));
    }

    #[test]
    fn only_an_in_sync_follower_makes_a_record_safe() {
        for (between, worst) in [
            (poll(2, 2, 0, &[1, 2]), 2),
            (poll(2, 2, 0, &[1, 3]), 3),
            (poll(1, 2, 2, &[1, 2]), 2),
            (poll(1, 2, 2, &[1]), 3),
        ] {
            let events = [
                ack("log-0", 0),
                ack("log-0", 1),
                between.clone(),
                ack("log-0", 2),
                poll(2, 3, 0, &[1, 2]),
            ];
            assert_eq!(figures(&events).1, Some(worst), "{between:?}");
        }
    }

    #[test]
    fn nothing_is_at_risk_if_writes_wait_for_followers_or_there_are_none() {
        for (acks, mode, replication_factor, applies) in [
            (Acks::All, Replication::Isr, 3, false),
            (Acks::Leader, Replication::Raft, 3, false),
            (Acks::Leader, Replication::Isr, 1, false),
            (Acks::None, Replication::Isr, 3, true),
            (Acks::None, Replication::Raft, 3, true),
            (Acks::All, Replication::PrimaryAsync, 3, true),
        ] {
            let settings = Settings {
                acks,
                mode,
                replication_factor,
                ..Settings::assumed()
            };
            let at_risk = measure_with(&settings, &[ack("log-0", 0)]);
            assert_eq!(at_risk.is_some(), applies, "{settings:?}");
        }
    }
}
