//! Counts the Produce requests of the user's own clients that met each fault.
//!
//! A network fault threatens only the records that are written while it lasts. Without such a
//! write, the absence of loss says nothing about the clients. A fault on a leader threatens only the
//! records that are sent to that leader.

use std::collections::{BTreeMap, BTreeSet};

use crate::coverage::Gap;
use crate::facts::faults::FaultWindow;
use crate::history::History;
use crate::history::events::{NodePoll, ProduceSent, topic_of};

const REMEDY: &str = "Send records while the fault lasts. A client on an asyncio event loop cannot \
                      send during a blocking call, so await the methods of kafka.aio there";

/// A fault, and the Produce requests that were sent while it was in effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exposure {
    /// The fault.
    pub window: FaultWindow,
    /// The number of requests for each combination of topics.
    requests: BTreeMap<BTreeSet<String>, u64>,
    /// The clients' topics of which a target led a partition when the fault began.
    led: BTreeSet<String>,
    /// The topics of the requests that were sent to a target.
    sent_to_target: BTreeSet<String>,
}

impl Exposure {
    /// Returns the faults of a history that a proxy recorded, ordered by start time.
    pub fn measure(history: &History) -> Vec<Self> {
        let windows = FaultWindow::from_ops(history.ops().iter()).into_iter();
        let mut faults = Vec::from_iter(windows.map(|window| Self {
            led: led_topics(history, &window),
            window,
            requests: BTreeMap::new(),
            sent_to_target: BTreeSet::new(),
        }));
        for (op, request) in history.observations::<ProduceSent>() {
            for fault in faults.iter_mut().filter(|it| it.window.contains(op.time)) {
                *fault.requests.entry(request.topics.clone()).or_default() += 1;
                if fault.window.has_target(&request.node) {
                    fault.sent_to_target.extend(request.topics.clone());
                }
            }
        }
        faults
    }

    /// Returns the number of requests that had records for a topic that `is_checked`.
    pub fn requests(&self, is_checked: &dyn Fn(&str) -> bool) -> u64 {
        let requests = self.requests.iter();
        requests
            .filter(|(topics, _)| topics.iter().any(|it| is_checked(it)))
            .map(|(_, count)| count)
            .sum()
    }

    /// Returns a gap for each network fault that tested none of the topics that are checked.
    ///
    /// A fault that the test held until it healed it must have met a request. Faults that end by
    /// themselves, such as random ones, are a sample, in which one is enough.
    pub fn gaps(faults: &[Self], is_checked: &dyn Fn(&str) -> bool) -> Vec<Gap> {
        let (held, timed): (Vec<_>, Vec<_>) = faults
            .iter()
            .filter(|it| it.window.description.affects_links())
            .partition(|it| it.window.injection.lasts_ms.is_none());
        let gap = |fault: &&Self| fault.gap(is_checked);
        let mut gaps = Vec::from_iter(held.iter().filter_map(gap));
        if timed.iter().all(|it| gap(it).is_some()) {
            gaps.extend(timed.first().and_then(gap));
        }
        gaps
    }

    /// Returns the gaps of a whole run, in which every topic is checked.
    pub fn gaps_of_run(history: &History) -> Vec<Gap> {
        let gaps = Self::gaps(&Self::measure(history), &|_| true);
        // Older histories have the records, but not the requests that carried them.
        let is_unmeasured = history.observations::<ProduceSent>().next().is_none()
            && history.ops().iter().any(|op| !op.value.sends().is_empty());
        if is_unmeasured && !gaps.is_empty() {
            let missing = "the history does not record which requests met its network faults";
            return vec![Gap::new(missing, "Run the test again")];
        }
        gaps
    }

    fn gap(&self, is_checked: &dyn Fn(&str) -> bool) -> Option<Gap> {
        let (fault, targets) = (
            &self.window.description.label,
            self.window.targets.join(", "),
        );
        if self.requests(is_checked) == 0 {
            let missing = format!(
                "no client sent a record during the {fault} of {targets}, so that fault tested nothing"
            );
            return Some(Gap::new(missing, REMEDY));
        }
        if self.sent_to_target.iter().any(|it| is_checked(it)) {
            return None;
        }
        let topic = self.led.iter().find(|it| is_checked(it))?;
        Some(Gap::new(
            format!(
                "during the {fault} of {targets}, clients sent records only to other brokers, so that fault tested nothing"
            ),
            format!("Before the failover, write to a partition of {topic} that the target leads"),
        ))
    }
}

/// Returns the topics with records of which a target of `window` led a partition at its start.
fn led_topics(history: &History, window: &FaultWindow) -> BTreeSet<String> {
    let mut claims = BTreeMap::new();
    let polls = history.observations::<NodePoll>();
    for (_, poll) in polls.take_while(|(op, _)| op.time <= window.from_ns) {
        for replica in poll
            .partitions
            .iter()
            .filter(|_| window.has_target(&poll.node))
        {
            claims.insert(
                (poll.node.clone(), replica.key.clone()),
                replica.is_leader(),
            );
        }
    }
    claims.retain(|_, is_leader| *is_leader);
    let sends = history.ops().iter().flat_map(|op| op.value.sends());
    let written = BTreeSet::from_iter(sends.map(|it| topic_of(&it.key)));
    let topics = claims.keys().map(|(_, key)| topic_of(key));
    topics
        .filter(|it| written.contains(it))
        .map(str::to_owned)
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::history::{Observation, Op, OpType, Process, SendMop, Value};

    fn fault(name: &str, phase: &str, id: u64, lasts_ms: Option<u64>) -> Op {
        let value = json!({ "id": id, "phase": phase, "targets": ["n1"], "lasts_ms": lasts_ms, "applied_late": 0 });
        Op::new(Process::Nemesis, OpType::Info, name, Value::Other(value))
    }

    fn request(topic: &str) -> Op {
        let (node, topics) = ("n1".to_owned(), [topic.to_owned()].into());
        ProduceSent { node, topics }.to_op()
    }

    /// Measures consecutive faults, each with requests for these topics, and one request between them.
    fn measure(name: &str, lasts_ms: Option<u64>, faults: &[&[&str]]) -> Vec<Exposure> {
        let mut ops = Vec::new();
        for (topics, id) in faults.iter().zip(1..) {
            ops.extend([request("a"), fault(name, "installed", id, lasts_ms)]);
            ops.extend(topics.iter().map(|it| request(it)));
            ops.extend([fault(name, "healed", id, lasts_ms), request("a")]);
        }
        Exposure::measure(&history(ops))
    }

    fn history(mut ops: Vec<Op>) -> History {
        for (op, index) in ops.iter_mut().zip(0..) {
            (op.index, op.time) = (index, index);
        }
        History::new(None, ops).unwrap()
    }

    #[test]
    fn a_history_without_requests_does_not_claim_that_none_was_sent() {
        let record = SendMop {
            key: "a-0".to_owned(),
            offset: None,
            value: 1,
        };
        let value = Value::Send(vec![record]);
        let send = |kind| Op::new(Process::Client(0), kind, "send", value.clone());
        let [start, end] = ["installed", "healed"].map(|it| fault("partition", it, 1, None));
        let ops = vec![start, send(OpType::Invoke), send(OpType::Info), end];
        let gaps = Exposure::gaps_of_run(&history(ops));
        assert!(gaps[0].missing.contains("does not record"), "{gaps:?}");
    }

    #[test]
    fn each_held_network_fault_must_meet_a_request() {
        let faults = measure("partition", None, &[&["a", "b"], &[]]);
        let counts = Vec::from_iter(faults.iter().map(|it| it.requests(&|_| true)));
        assert_eq!(counts, [2, 0]);
        assert_eq!(Exposure::gaps(&faults, &|_| true).len(), 1);
        assert_eq!(Exposure::gaps(&faults[..1], &|_| true), []);
    }

    #[test]
    fn a_request_for_an_unchecked_topic_does_not_count() {
        let faults = measure("delay", None, &[&["b"]]);
        assert_eq!(Exposure::gaps(&faults, &|it| it == "a").len(), 1);
        assert_eq!(Exposure::gaps(&faults, &|it| it == "b"), []);
    }

    #[test]
    fn one_of_the_random_faults_must_meet_a_request() {
        let faults = measure("partition", Some(500), &[&[], &[], &["a"]]);
        assert_eq!(Exposure::gaps(&faults, &|_| true), []);
        assert_eq!(Exposure::gaps(&faults[..2], &|_| true).len(), 1);
    }

    #[test]
    fn a_crash_tests_the_earlier_records() {
        let faults = measure("kill", None, &[&[]]);
        assert_eq!(Exposure::gaps(&faults, &|_| true), []);
    }
}
