//! Checks a producer's records for topics that were created, extended and deleted while it ran.
//!
//! A send that overlaps a deletion can end in either topic, so only the sends within the period of a
//! [`TopicRead`] must be in it. Losses, duplicates and reorderings are checked only if the settings forbid them.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::{Acks, Guarantees, Scope};
use plimsoll_checkers_core::history::events::{
    FOLLOW_LIMIT_NS, InstanceExit, ProducerFailed, TopicRead, TopicWrite, topic_of,
};
use plimsoll_checkers_core::history::words::display;
use plimsoll_checkers_core::history::{History, Op, Outcome};

use crate::anomalies::FindingSink;

/// Brokers measure age by the wall clock, and the harness records an event some time after it happens.
const TOLERANCE_MS: u64 = 1000;

/// The last event of each send, by the record's number.
type Writes<'h> = BTreeMap<i64, (&'h Op, TopicWrite)>;

/// Adds the findings to `sink`. Returns why the run cannot pass, or `None` if it had no such topics.
pub(crate) fn check(history: &History, sink: &mut FindingSink) -> Option<Vec<Reason>> {
    let writes = history.observations::<TopicWrite>();
    let writes = Writes::from_iter(writes.map(|(op, write)| (write.value, (op, write))));
    if writes.is_empty() {
        return None;
    }
    let header = history.header()?;
    let guarantees = &header.guarantees;
    let mut topics = header.topics.values();
    let producer_expiration_ms = topics.find_map(|topic| topic.cleanup?.producer_expiration_ms);
    let can_send = !has_lost_producer(history);
    let mut not_tested = Vec::new();
    let mut is_probed = false;
    for (op, read) in history.observations::<TopicRead>() {
        let mut check = ReadCheck {
            op,
            read: &read,
            writes: &writes,
            producer_expiration_ms,
            sink,
        };
        check.records(guarantees);
        check.losses(guarantees);
        check.order(guarantees);
        is_probed |= read.is_probed;
        if read.is_probed && can_send {
            not_tested.extend(check.progress());
        }
    }
    if !is_probed {
        not_tested.push(Reason::NoChangingTopicRead);
    }
    Some(not_tested)
}

/// Returns whether a producer crashed or reported a fatal error. Other checks report both.
fn has_lost_producer(history: &History) -> bool {
    let mut exits = history.observations::<InstanceExit>();
    exits.any(|(_, exit)| exit.is_crash())
        || history.observations::<ProducerFailed>().next().is_some()
}

struct ReadCheck<'a> {
    op: &'a Op,
    read: &'a TopicRead,
    writes: &'a Writes<'a>,
    producer_expiration_ms: Option<u64>,
    sink: &'a mut FindingSink,
}

impl<'a> ReadCheck<'a> {
    fn report(&mut self, anomaly: Anomaly, value: i64, message: String) {
        let write = self.writes.get(&value).map(|(op, _)| op.index);
        let finding = Finding {
            key: self.read.key.clone(),
            values: vec![value],
            ops: write.into_iter().chain([self.op.index]).collect(),
            time_ns: self.op.time,
            message,
            ..Finding::of(anomaly)
        };
        self.sink.add(true, finding);
    }

    /// Iterates over the sends to the partition that began once every broker had its topic.
    fn sends(&self) -> impl Iterator<Item = &'a TopicWrite> + use<'a> {
        let read = self.read;
        let writes = self.writes.values().map(|(_, write)| write);
        writes.filter(move |write| write.key == read.key && write.from_ns >= read.from_ns)
    }

    /// Returns whether the partition may have lacked the producer's state when `value` was retried,
    /// because the send began before the topic or the state has expired since (KIP-854).
    fn may_lack_state(&self, value: i64) -> bool {
        self.writes.get(&value).is_some_and(|(op, write)| {
            let open_ms = write.to_ns.saturating_sub(write.from_ns) / 1_000_000;
            let age_ms = open_ms + self.op.time.saturating_sub(op.time) / 1_000_000;
            write.from_ns < self.read.from_ns
                || (self.producer_expiration_ms).is_some_and(|ms| age_ms + TOLERANCE_MS >= ms)
        })
    }

    fn records(&mut self, guarantees: &Guarantees) {
        let read = self.read;
        let mut offsets = BTreeMap::new();
        let may_repeat = guarantees
            .permits(Anomaly::Duplicate, Scope::Retried)
            .is_some();
        for &(offset, value) in &read.records {
            let problem = match self.writes.get(&value) {
                None => Some("was never sent".to_owned()),
                Some((_, write)) if write.key != read.key => {
                    Some(format!("was sent to {}", write.key))
                }
                Some((_, write)) => {
                    (write.outcome == Outcome::Fail).then(|| "was refused".to_owned())
                }
            };
            let key = &read.key;
            let record = display(value);
            if let Some(problem) = problem {
                let message =
                    format!("{key} has record {record} at offset {offset}, which {problem}.");
                self.report(Anomaly::MisplacedRecord, value, message);
            } else if let Some(first) = offsets.insert(value, offset)
                && !may_repeat
                && !self.may_lack_state(value)
            {
                let message =
                    format!("Record {record} appears in {key} at offsets {first}, {offset}.");
                self.report(Anomaly::ChangedTopicDuplicate, value, message);
            }
        }
    }

    fn losses(&mut self, guarantees: &Guarantees) {
        let has_acks =
            (guarantees.settings.as_ref()).is_none_or(|settings| settings.acks != Acks::None);
        if !has_acks || guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some() {
            return;
        }
        let read = self.read;
        let stored = BTreeSet::from_iter(read.records.iter().map(|(_, value)| *value));
        let is_due =
            |write: &&TopicWrite| write.outcome == Outcome::Ok && write.to_ns <= read.to_ns;
        for lost in self.sends().filter(is_due) {
            if !stored.contains(&lost.value) {
                let message = format!(
                    "Record {} was sent to {} after every broker had that topic, and was acknowledged, but is not in it.",
                    lost.value, read.key
                );
                self.report(Anomaly::ChangedTopicLoss, lost.value, message);
            }
        }
    }

    /// Returns the sends that were acknowledged within the topic's life, in the order of their first copies.
    fn stored_sends(&self) -> Vec<&'a TopicWrite> {
        let acked = self
            .sends()
            .filter(|write| write.outcome == Outcome::Ok && write.to_ns <= self.read.to_ns);
        let mut acked = BTreeMap::from_iter(acked.map(|write| (write.value, write)));
        let records = self.read.records.iter();
        records
            .filter_map(|(_, value)| acked.remove(value))
            .collect()
    }

    /// Records are numbered in the order in which the producer received them.
    fn order(&mut self, guarantees: &Guarantees) {
        // The read does not show whether the first copy of a record is the acknowledged one, so the
        // order is not checked if the settings permit reordering unconfirmed records.
        if guarantees
            .permits(Anomaly::ProducerOrder, Scope::Unconfirmed)
            .is_some()
        {
            return;
        }
        let is_idempotent =
            (guarantees.settings.as_ref()).is_some_and(|settings| settings.idempotent);
        let stored = self.stored_sends();
        for (index, pair) in stored.windows(2).enumerate() {
            let (later, earlier) = (pair[0], pair[1]);
            // A partition accepts any sequence number until it has stored a record from the
            // producer. Idempotence therefore guarantees order only after an earlier write has
            // completed.
            let gave_state = |write: &&TopicWrite| {
                write.to_ns <= earlier.from_ns && !self.may_lack_state(write.value)
            };
            // Without idempotence, the order comes from having one request in flight.
            let must_keep_order = || !is_idempotent || stored[..index].iter().any(gave_state);
            if earlier.value < later.value && must_keep_order() {
                let message = format!(
                    "Record {} was handed to the producer before record {}, but {} stores it later.",
                    earlier.value, later.value, self.read.key
                );
                self.report(Anomaly::ChangedTopicOrder, earlier.value, message);
            }
        }
    }

    /// Reports a stuck producer if no send to the partition succeeded, although a later write to
    /// another topic did. Without such a write, the cluster may be at fault, and this returns why
    /// the partition was not tested.
    fn progress(&mut self) -> Option<Reason> {
        if self.sends().any(|send| send.outcome == Outcome::Ok) {
            return None;
        }
        let key = &self.read.key;
        let limit_ns = self.read.from_ns.saturating_add(FOLLOW_LIMIT_NS);
        let mut writes = self.writes.values().map(|(_, write)| write);
        let control = writes.find(|write| {
            write.outcome == Outcome::Ok
                && write.from_ns >= limit_ns
                && topic_of(&write.key) != topic_of(key)
        });
        let Some((last, control)) = self.sends().last().zip(control) else {
            return Some(Reason::UnwritableTopic {
                key: key.to_owned(),
            });
        };
        let message = format!(
            "No send to {key} succeeded for {} s after every broker had the new topic, although one to {} then did. The last error was: {}.",
            FOLLOW_LIMIT_NS / 1_000_000_000,
            control.key,
            last.error
                .as_deref()
                .unwrap_or("no response")
                .trim_end_matches('.')
        );
        self.report(Anomaly::StuckProducer, last.value, message);
        None
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::guarantees::Settings;
    use plimsoll_checkers_core::history::Outcome::{Fail, Info, Ok};
    use plimsoll_checkers_core::history::{Header, Observation};
    use serde_json::json;

    use super::*;

    const SECOND_NS: u64 = 1_000_000_000;
    const DAY_MS: u64 = 86_400_000;

    /// Checks a read of `a-0` that covers the seconds 10 to 100. Record `n` is sent in second `n`.
    fn check_read(
        writes: &[(&str, u32, Outcome)],
        stored: &[i64],
        expiration_ms: u64,
    ) -> (Vec<Anomaly>, usize) {
        check_with_settings(writes, stored, expiration_ms, None)
    }

    fn check_with_settings(
        writes: &[(&str, u32, Outcome)],
        stored: &[i64],
        expiration_ms: u64,
        settings: Option<Settings>,
    ) -> (Vec<Anomaly>, usize) {
        let write = |&(key, second, outcome): &(&str, u32, Outcome)| TopicWrite {
            key: key.to_owned(),
            value: second.into(),
            from_ns: u64::from(second) * SECOND_NS,
            to_ns: u64::from(second + 1) * SECOND_NS,
            outcome,
            error: None,
        };
        let read = TopicRead {
            key: "a-0".to_owned(),
            from_ns: 10 * SECOND_NS,
            to_ns: 100 * SECOND_NS,
            records: (0..).zip(stored.iter().copied()).collect(),
            is_probed: true,
            ..TopicRead::default()
        };
        let ops = writes
            .iter()
            .map(|value| write(value).to_op())
            .chain([read.to_op()]);
        let ops = ops.zip(0..).map(|(op, index)| Op { index, ..op });
        let topics = json!({"log-0": {"cleanup": {"producer_expiration_ms": expiration_ms}}});
        let mut header: Header =
            serde_json::from_value(json!({"plimsoll": 1, "topics": topics})).unwrap();
        header.guarantees.settings = settings;
        let history = History::new(Some(header), ops.collect()).unwrap();
        let mut sink = FindingSink::default();
        let not_tested = check(&history, &mut sink).unwrap().len();
        (
            sink.findings
                .iter()
                .map(|finding| finding.anomaly)
                .collect(),
            not_tested,
        )
    }

    #[test]
    fn only_the_sends_within_the_life_of_a_topic_must_be_in_it_once() {
        let writes = [
            ("a-0", 9, Ok),
            ("a-0", 20, Ok),
            ("a-0", 21, Info),
            ("a-0", 22, Fail),
            ("b-0", 23, Ok),
            ("a-0", 100, Ok),
        ];
        for (stored, anomalies) in [
            (&[20][..], &[][..]),
            (&[9, 9, 20, 21, 100], &[]),
            (&[9, 21], &[Anomaly::ChangedTopicLoss]),
            (&[20, 20], &[Anomaly::ChangedTopicDuplicate]),
            (&[20, 22, 23, 24], &[Anomaly::MisplacedRecord; 3]),
        ] {
            assert_eq!(check_read(&writes, stored, DAY_MS), (anomalies.to_vec(), 0));
        }
        assert_eq!(check_read(&writes, &[20, 20], 1500), (vec![], 0));
    }

    #[test]
    fn acknowledged_records_keep_their_order_once_the_partition_knows_their_producer() {
        let found = |stored: &[i64], second, expiration_ms, idempotent| {
            let writes = [("a-0", 20, Ok), ("a-0", 21, second), ("a-0", 22, Ok)];
            let settings = Settings {
                idempotent,
                ..Settings::assumed()
            };
            check_with_settings(&writes, stored, expiration_ms, Some(settings)).0
        };
        assert_eq!(
            found(&[20, 22, 21], Ok, DAY_MS, true),
            [Anomaly::ChangedTopicOrder]
        );
        assert_eq!(
            found(&[20, 21, 22, 21], Ok, DAY_MS, true),
            [Anomaly::ChangedTopicDuplicate]
        );
        for permitted in [
            found(&[20, 21, 22], Ok, DAY_MS, true),
            found(&[21, 20, 22], Ok, DAY_MS, true),
            found(&[20, 22, 21], Info, DAY_MS, true),
            found(&[20, 22, 21], Ok, 1500, true),
            found(&[20, 22, 21], Ok, DAY_MS, false),
        ] {
            assert!(permitted.is_empty(), "{permitted:?}");
        }
    }

    #[test]
    fn one_request_in_flight_keeps_the_order_without_producer_state() {
        let found = |stored: &[i64], expiration_ms| {
            let writes = [("a-0", 20, Ok), ("a-0", 21, Ok), ("a-0", 22, Ok)];
            let settings = Settings {
                max_in_flight: Some(1),
                ..Settings::assumed()
            };
            check_with_settings(&writes, stored, expiration_ms, Some(settings)).0
        };
        assert_eq!(found(&[21, 20, 22], DAY_MS), [Anomaly::ChangedTopicOrder]);
        assert_eq!(found(&[20, 22, 21], 1500), [Anomaly::ChangedTopicOrder]);
        assert!(found(&[20, 21, 22], DAY_MS).is_empty());
    }

    #[test]
    fn a_producer_is_stuck_only_if_it_can_write_to_another_topic() {
        for (other, expected) in [(Ok, (vec![Anomaly::StuckProducer], 0)), (Info, (vec![], 1))] {
            let writes = [("b-0", 11, Ok), ("a-0", 50, Info), ("c-0", 60, other)];
            assert_eq!(check_read(&writes, &[], DAY_MS), expected);
        }
    }
}
