//! Counts the requests of the user's own clients that met each fault.
//!
//! A network fault threatens only the records that are written while it lasts. Without such a
//! write, the absence of loss says nothing about a producer. A fault on a leader threatens only the
//! records that are sent to that leader.
//!
//! Fetch requests count instead if the test only consumes. They cannot count beside a producer, because
//! a consumer in the background would hide that its records were sent too late.
//!
//! Any other fault can also test earlier records, or a client that waits for a leader and so sends only
//! Metadata requests. While every broker is down, the proxy sees no requests, even if a client is waiting.
//!
//! If the request log is missing or has gaps, the absence of a request proves nothing. A fault that is
//! not seen to meet a request still counts as not tested, but the reason is then the log.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;

use plimsoll_checkers_core::coverage::{NotTested, Reason};
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::history::{FaultEffect, History, Op, OpType};
use plimsoll_checkers_core::timeline::{
    FaultWindow, Leaders, PartitionLeaders, Requests, SentRequest, Timeline,
};

/// The target role of a fault on the controller, which affects clients even if the node has no
/// replica.
const CONTROLLER_ROLE: &str = "controller";
/// The requests to which any broker would give the same response.
const DISCOVERY: [Api; 4] = [
    Api::ApiVersions,
    Api::Metadata,
    Api::FindCoordinator,
    Api::InitProducerId,
];

/// A whole Produce request. A retry is another one.
struct ProduceSent {
    /// The broker that it was sent to.
    node: String,
    /// The topics that it has records for.
    topics: BTreeSet<String>,
}

/// A fault, and the requests that were sent while it was in effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultRequests {
    /// The fault.
    pub window: FaultWindow,
    /// The number of Fetch requests to each broker.
    pub fetches: BTreeMap<String, u64>,
    /// The number of Produce requests for each combination of topics.
    requests: BTreeMap<BTreeSet<String>, u64>,
    /// Whether a client sent any other request to a target, or while a target refused connections.
    has_waiting_client: bool,
    /// Whether a client sent a target a request other than Produce or Fetch before the heal, for
    /// example because the target was its coordinator. Discovery requests count only during the
    /// fault.
    has_used_target: bool,
    /// Whether the request log may lack some requests.
    is_log_incomplete: bool,
    /// Whether every broker was down at some time, so that the proxy could see no client.
    is_blackout: bool,
    /// The clients' topics of which a target led a partition when the fault began.
    led: BTreeSet<String>,
    /// The clients' topics of which a target ever had a replica.
    hosted: BTreeSet<String>,
    /// The topics that had a record when the fault began.
    sent_before: BTreeSet<String>,
    /// The topics that a client deleted after the heal.
    deleted_after: BTreeSet<String>,
    /// The topics of the Produce requests that were sent to a target.
    sent_to_target: BTreeSet<String>,
    /// The topics of the last Produce request to a target before the fault.
    sent_last: BTreeSet<String>,
    /// The topics of the Produce requests from the start of the fault to the end of the history.
    sent_since_start: BTreeSet<String>,
}

impl FaultRequests {
    /// Returns the faults of a history that a proxy recorded, ordered by start time.
    pub fn measure(history: &History, timeline: &Timeline) -> Vec<Self> {
        let log = &timeline.requests;
        let written = written_topics(history, ..);
        let new = |window| {
            Self::without_requests(history, timeline, window, &written, !log.is_complete())
        };
        let mut faults = Vec::from_iter(timeline.faults.iter().map(new));
        for (time_ns, request) in produce_requests(history, log) {
            for fault in &mut faults {
                fault.count(time_ns, &request);
            }
        }
        for request in whole_requests(log).map(|parts| &parts[0]) {
            let sent_ns = request.sent_ns;
            for fault in &mut faults {
                if request.api == Api::Fetch && fault.window.contains(sent_ns) {
                    *fault.fetches.entry(request.node.clone()).or_default() += 1;
                }
                let is_other = !matches!(request.api, Api::Produce | Api::Fetch);
                if is_other && sent_ns <= fault.window.end_ns() {
                    fault.count_other(sent_ns, request);
                }
            }
        }
        faults
    }

    /// Returns what is known about the fault `window` apart from the request log.
    fn without_requests(
        history: &History,
        timeline: &Timeline,
        window: &FaultWindow,
        written: &BTreeSet<String>,
        is_log_incomplete: bool,
    ) -> Self {
        let leaders = &timeline.leaders;
        let deleted_after = timeline
            .topics
            .deleted_by_clients(window.end_ns().saturating_add(1));
        // If the request log has gaps, take the topics from the recorded sends. Otherwise a test
        // that wrote only after the fault could be mistaken for one that only consumes.
        let sent_since_start = if is_log_incomplete {
            written_topics(history, window.from_ns..)
        } else {
            BTreeSet::new()
        };
        Self {
            window: window.clone(),
            led: &led_topics(leaders, window) & written,
            hosted: &hosted_topics(leaders, window) & written,
            sent_before: written_topics(history, ..window.from_ns),
            deleted_after: deleted_after.map(str::to_owned).collect(),
            is_blackout: is_blackout(timeline, window),
            is_log_incomplete,
            sent_since_start,
            has_waiting_client: false,
            has_used_target: false,
            fetches: BTreeMap::new(),
            requests: BTreeMap::new(),
            sent_to_target: BTreeSet::new(),
            sent_last: BTreeSet::new(),
        }
    }

    /// Counts a Produce request.
    fn count(&mut self, time_ns: u64, request: &ProduceSent) {
        if time_ns < self.window.from_ns {
            if self.window.has_target(&request.node) {
                self.sent_last.clone_from(&request.topics);
            }
            return;
        }
        if !self.sent_since_start.is_superset(&request.topics) {
            self.sent_since_start.extend(request.topics.clone());
        }
        if self.window.contains(time_ns) {
            *self.requests.entry(request.topics.clone()).or_default() += 1;
            if self.window.has_target(&request.node) {
                self.sent_to_target.extend(request.topics.clone());
            }
        }
    }

    /// Counts a request other than Produce and Fetch that was sent before the heal.
    fn count_other(&mut self, time_ns: u64, request: &Request) {
        let is_to_target = self.window.has_target(&request.node);
        let is_during = self.window.contains(time_ns);
        self.has_used_target |= is_to_target && (is_during || !DISCOVERY.contains(&request.api));
        self.has_waiting_client |=
            is_during && (is_to_target || self.window.description.stops_node());
    }

    /// Returns the number of Produce requests that had records for a topic that `is_checked`.
    pub fn requests(&self, is_checked: &dyn Fn(&str) -> bool) -> u64 {
        let requests = self.requests.iter();
        requests
            .filter(|(topics, _)| topics.iter().any(|topic| is_checked(topic)))
            .map(|(_, count)| count)
            .sum()
    }

    /// Returns what the faults of a history did [not test](Self::not_tested), for the topics whose records it has.
    pub(crate) fn not_tested_in(history: &History, timeline: &Timeline) -> Vec<NotTested> {
        let written = written_topics(history, ..);
        Self::not_tested(&Self::measure(history, timeline), &|topic| {
            written.contains(topic)
        })
    }

    /// Returns an entry for each network fault that tested none of the topics that are checked, or else one
    /// if no fault at all did.
    ///
    /// A fault that the test held until it healed it must have met a request. Faults that end by
    /// themselves, such as random ones, are a sample, in which one is enough.
    pub fn not_tested(faults: &[Self], is_checked: &dyn Fn(&str) -> bool) -> Vec<NotTested> {
        let (held, timed): (Vec<_>, Vec<_>) = faults
            .iter()
            .filter(|fault| fault.window.description.affects_links())
            .partition(|fault| fault.window.injection.lasts_ms.is_none());
        let untested = |fault: &&Self| {
            let reason = fault.missed_writes(is_checked)?;
            Some(fault.unless_log_is_incomplete(reason))
        };
        let mut not_tested = Vec::from_iter(held.iter().filter_map(untested));
        if timed.iter().all(|fault| untested(fault).is_some()) {
            not_tested.extend(timed.first().and_then(untested));
        }
        if not_tested.is_empty() && !faults.iter().any(|fault| fault.is_blackout) {
            not_tested.extend(Self::none_tested(faults, is_checked));
        }
        not_tested
    }

    /// Explains why the first of the `faults` tested nothing that the proxy can see, if none of them did.
    pub fn none_tested(faults: &[Self], is_checked: &dyn Fn(&str) -> bool) -> Option<NotTested> {
        let missed = |fault: &Self| fault.missed_everything(is_checked);
        if !faults.iter().all(|fault| missed(fault).is_some()) {
            return None;
        }
        let first = faults.first()?;
        Some(first.unless_log_is_incomplete(missed(first)?))
    }

    /// Reports a checked topic as not tested if this fault hit one of its leaders and a client
    /// deleted the topic after the heal. The deletion hides any loss that the fault caused.
    pub fn erased(&self, is_checked: &dyn Fn(&str) -> bool) -> Option<NotTested> {
        let mut topics = self.led.intersection(&self.deleted_after);
        let topic = topics.find(|topic| is_checked(topic))?;
        Some(
            Reason::DeletedAfterFault {
                topic: topic.to_owned(),
            }
            .into(),
        )
    }

    /// Returns `reason`, which says that clients sent nothing, only if the request log can show that.
    fn unless_log_is_incomplete(&self, reason: NotTested) -> NotTested {
        if !self.is_log_incomplete {
            return reason;
        }
        Reason::IncompleteRequestLog {
            fault: self.describe(),
        }
        .into()
    }

    /// Names the fault, as in "the network partition of n1".
    fn describe(&self) -> String {
        let targets = self.window.targets.join(", ");
        format!("the {} of {targets}", self.window.description.label)
    }

    /// Explains why this fault tested neither a request nor an earlier record, if that is so.
    fn missed_everything(&self, is_checked: &dyn Fn(&str) -> bool) -> Option<NotTested> {
        let window = &self.window;
        let description = &window.description;
        let fault = self.describe();
        // The window of a request fault begins only after the first request that it hit. The topic
        // of that request is taken from the last request before the window, or from a retry.
        if description.effect == FaultEffect::Other {
            let written = &self.sent_since_start | &self.sent_last;
            let is_elsewhere =
                !written.is_empty() && !written.iter().any(|topic| is_checked(topic));
            return (is_elsewhere && self.fetches.is_empty())
                .then(|| Reason::OnlyUncheckedWrites { fault }.into());
        }
        // A paused or partitioned node loses no data itself, so earlier records are at risk only in
        // the partitions that it led, through a failover.
        let threatened = if description.freezes_node() || description.affects_links() {
            &self.led
        } else {
            &self.hosted
        };
        let mut at_risk = threatened.intersection(&self.sent_before);
        if at_risk.any(|topic| is_checked(topic)) {
            return None;
        }
        if self.requests(is_checked) == 0 && self.fetches.is_empty() && !self.has_waiting_client {
            return Some(Reason::FaultMetNoRequest { fault }.into());
        }
        let mut topics = self.hosted.union(&self.sent_to_target);
        let is_involved = topics.any(|topic| is_checked(topic))
            || self.fetches.keys().any(|key| window.has_target(key))
            || self.has_used_target
            || window.injection.role == CONTROLLER_ROLE;
        (!is_involved).then(|| Reason::FaultHitNoReplica { fault }.into())
    }

    /// Explains why this network fault met no write, or no read of a test that only consumes, if that is so.
    fn missed_writes(&self, is_checked: &dyn Fn(&str) -> bool) -> Option<NotTested> {
        let fault = self.describe();
        let has_checked = |topics: &BTreeSet<String>| topics.iter().any(|topic| is_checked(topic));
        let only_consumes = !self.fetches.is_empty() && !has_checked(&self.sent_since_start);
        if !only_consumes && self.requests(is_checked) == 0 {
            let reason = if self.requests.is_empty() {
                Reason::NoWriteDuringFault { fault }
            } else {
                Reason::NoCheckedWriteDuringFault { fault }
            };
            return Some(reason.into());
        }
        let (has_met_target, requests, action) = if only_consumes {
            let has_met_target = self.fetches.keys().any(|key| self.window.has_target(key));
            (has_met_target, "Fetch requests", "read from")
        } else {
            (has_checked(&self.sent_to_target), "records", "write to")
        };
        if has_met_target {
            return None;
        }
        let topic = self.led.iter().find(|topic| is_checked(topic))?;
        Some(
            Reason::RequestsToOtherBrokers {
                fault,
                requests,
                action,
                topic: topic.to_owned(),
            }
            .into(),
        )
    }
}

/// Iterates over the requests of `log`, each with all of its parts.
fn whole_requests(log: &Requests) -> impl Iterator<Item = &[SentRequest]> {
    log.chunk_by(|a, b| a.id == b.id)
}

/// Returns the Produce requests with their times.
///
/// Without any, all records are from earlier runs and precede every fault. The first attempt of each
/// then stands in for a request.
fn produce_requests(history: &History, log: &Requests) -> Vec<(u64, ProduceSent)> {
    let mut requests = Vec::new();
    for parts in whole_requests(log) {
        let partitions = parts.iter().filter_map(|part| part.produced());
        let topics = BTreeSet::from_iter(partitions.map(|key| topic_of(key).to_owned()));
        if !topics.is_empty() {
            let node = parts[0].node.clone();
            requests.push((parts[0].sent_ns, ProduceSent { node, topics }));
        }
    }
    if !requests.is_empty() {
        return requests;
    }
    let first_attempt = |op: &Op| {
        let topics = [topic_of(&op.value.sends().first()?.key).to_owned()].into();
        let node = op.node.clone()?;
        Some((op.time, ProduceSent { node, topics }))
    };
    let invoked = history.ops().iter().filter(|op| op.kind == OpType::Invoke);
    invoked.filter_map(first_attempt).collect()
}

/// Returns whether `window` and the faults that overlap it stopped every broker that has a replica.
fn is_blackout(timeline: &Timeline, window: &FaultWindow) -> bool {
    let overlapping = timeline.faults.during(window.from_ns, window.end_ns());
    let stops = overlapping.filter(|fault| fault.description.stops_node());
    let mut brokers = timeline
        .leaders
        .partitions
        .values()
        .flat_map(PartitionLeaders::replicas);
    window.description.stops_node()
        && brokers.all(|broker| stops.clone().any(|stop| stop.has_target(broker)))
}

/// Returns the topics of which a target of `window` led a partition at its start.
fn led_topics(leaders: &Leaders, window: &FaultWindow) -> BTreeSet<String> {
    topics_of_targets(leaders, window, |partition, target| {
        let role = partition.role_at(target, window.from_ns);
        role.is_some_and(|role| role.is_leader)
    })
}

/// Returns the topics of which a target of `window` ever reported a replica.
fn hosted_topics(leaders: &Leaders, window: &FaultWindow) -> BTreeSet<String> {
    topics_of_targets(leaders, window, PartitionLeaders::has_replica_on)
}

/// Returns the topics that have a partition which `selects` for some target of `window`.
fn topics_of_targets(
    leaders: &Leaders,
    window: &FaultWindow,
    selects: impl Fn(&PartitionLeaders, &str) -> bool,
) -> BTreeSet<String> {
    let mut topics = BTreeSet::new();
    for (key, partition) in &leaders.partitions {
        if window
            .targets
            .iter()
            .any(|target| selects(partition, target))
        {
            topics.insert(topic_of(key).to_owned());
        }
    }
    topics
}

/// Returns the topics to which a record was sent in `period_ns`.
fn written_topics(history: &History, period_ns: impl RangeBounds<u64>) -> BTreeSet<String> {
    let ops = history.ops().iter();
    let invoked = ops.filter(|op| op.kind == OpType::Invoke && period_ns.contains(&op.time));
    let sends = invoked.flat_map(|op| op.value.sends());
    let topics = BTreeSet::from_iter(sends.map(|send| topic_of(&send.key)));
    topics.into_iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::request_log::RequestLog;
    use plimsoll_checkers_core::history::{Observation, Process, SendMop, Value};
    use serde_json::json;

    use super::*;

    fn fault(name: &str, phase: &str, id: u64, lasts_ms: Option<u64>) -> Op {
        let value = json!({ "id": id, "phase": phase, "targets": ["n1"], "lasts_ms": lasts_ms, "applied_late": 0 });
        Op::new(Process::Nemesis, OpType::Info, name, Value::Other(value))
    }

    fn sent_to(node: &str, api: Api) -> Request {
        Request {
            node: node.to_owned(),
            api,
            ..Request::default()
        }
    }

    fn logged(requests: Vec<Request>) -> Op {
        let has_gaps = false;
        RequestLog { requests, has_gaps }.to_op()
    }

    /// Returns one Produce request with records for two partitions.
    fn request(topic: &str) -> Op {
        let part = |index| Request {
            partition: Some(format!("{topic}-{index}")),
            ..sent_to("n1", Api::Produce)
        };
        logged(vec![part(0), part(1)])
    }

    /// Measures consecutive faults, each with requests for these topics, and one request between them.
    fn measure(name: &str, lasts_ms: Option<u64>, faults: &[&[&str]]) -> Vec<FaultRequests> {
        let mut ops = Vec::new();
        for (topics, id) in faults.iter().zip(1..) {
            ops.extend([request("a"), fault(name, "installed", id, lasts_ms)]);
            ops.extend(topics.iter().map(|topic| request(topic)));
            ops.extend([fault(name, "healed", id, lasts_ms), request("a")]);
        }
        measure_ops(ops)
    }

    fn measure_ops(mut ops: Vec<Op>) -> Vec<FaultRequests> {
        for (op, index) in ops.iter_mut().zip(0..) {
            if let Some(mut log) = RequestLog::from_op(op) {
                for part in &mut log.requests {
                    (part.id, part.sent_ns) = (index, index);
                }
                *op = log.to_op();
            }
            (op.index, op.time) = (index, index);
        }
        let history = History::new(None, ops).unwrap();
        FaultRequests::measure(&history, &Timeline::new(&history))
    }

    fn fetch(node: &str) -> Op {
        logged(vec![sent_to(node, Api::Fetch)])
    }

    /// Returns what a partition of n1, which leads a partition of the topic `a`, did not test.
    fn not_tested_around(before: &[Op], during: &[Op], after: &[Op]) -> Vec<NotTested> {
        let [start, end] =
            ["installed", "healed"].map(|phase| [fault("partition", phase, 1, None)]);
        let ops = [before, &start[..], during, &end[..], after].concat();
        let mut faults = measure_ops(ops);
        faults[0].led.insert("a".to_owned());
        FaultRequests::not_tested(&faults, &|_| true)
    }

    fn send() -> [Op; 2] {
        let record = SendMop {
            key: "a-0".to_owned(),
            offset: None,
            value: 1,
        };
        [OpType::Invoke, OpType::Info].map(|kind| Op {
            node: Some("n1".to_owned()),
            ..Op::new(
                Process::Client(0),
                kind,
                "send",
                Value::Send(vec![record.clone()]),
            )
        })
    }

    #[test]
    fn a_log_that_may_lack_requests_does_not_show_that_none_was_sent() {
        let with_gaps = RequestLog {
            requests: Vec::new(),
            has_gaps: true,
        };
        let value = Value::Other(json!({"requests": 7}));
        let malformed = Op::new(Process::Nemesis, OpType::Info, RequestLog::NAME, value);
        for log in [
            vec![],
            vec![with_gaps.to_op()],
            vec![request("a"), malformed],
        ] {
            let not_tested = not_tested_around(&send(), &[], &log);
            assert_eq!(
                not_tested[0].missing,
                "the request log is incomplete, so it is unknown whether the network partition of n1 met a request"
            );
        }
    }

    #[test]
    fn a_gap_in_the_log_does_not_hide_that_a_record_was_sent_too_late() {
        let with_gaps = RequestLog {
            requests: Vec::new(),
            has_gaps: true,
        };
        let after = [&send()[..], &[with_gaps.to_op()]].concat();
        assert_eq!(
            not_tested_around(&[request("a")], &[fetch("n1")], &after).len(),
            1
        );
    }

    #[test]
    fn a_history_without_requests_is_checked_by_its_records() {
        let empty_log = [logged(Vec::new())];
        assert_eq!(not_tested_around(&[], &send(), &empty_log), []);
        let not_tested = not_tested_around(&send(), &[], &empty_log);
        assert!(
            not_tested[0].missing.contains("no client sent"),
            "{not_tested:?}"
        );
    }

    #[test]
    fn a_test_that_only_consumes_must_fetch_from_the_target() {
        assert_eq!(not_tested_around(&[request("a")], &[fetch("n1")], &[]), []);
        let not_tested = not_tested_around(&[request("a")], &[fetch("n2")], &[fetch("n1")]);
        assert!(
            not_tested[0].missing.contains("Fetch requests only"),
            "{not_tested:?}"
        );
    }

    #[test]
    fn a_consumer_does_not_hide_that_a_record_was_sent_too_late() {
        let not_tested = not_tested_around(&[], &[fetch("n1")], &[request("a")]);
        assert!(
            not_tested[0].missing.contains("no client sent"),
            "{not_tested:?}"
        );
    }

    #[test]
    fn each_held_network_fault_must_meet_a_request() {
        let faults = measure("partition", None, &[&["a", "b"], &[]]);
        let counts = Vec::from_iter(faults.iter().map(|fault| fault.requests(&|_| true)));
        assert_eq!(counts, [2, 0]);
        assert_eq!(FaultRequests::not_tested(&faults, &|_| true).len(), 1);
        assert_eq!(FaultRequests::not_tested(&faults[..1], &|_| true), []);
    }

    #[test]
    fn a_request_for_an_unchecked_topic_does_not_count() {
        let faults = measure("delay", None, &[&["b"]]);
        let not_tested = FaultRequests::not_tested(&faults, &|topic| topic == "a");
        assert!(
            not_tested[0].missing.contains("to a checked topic"),
            "{not_tested:?}"
        );
        assert_eq!(
            FaultRequests::not_tested(&faults, &|topic| topic == "b"),
            []
        );
    }

    #[test]
    fn one_of_the_random_faults_must_meet_a_request() {
        let faults = measure("partition", Some(500), &[&[], &[], &["a"]]);
        assert_eq!(FaultRequests::not_tested(&faults, &|_| true), []);
        assert_eq!(FaultRequests::not_tested(&faults[..2], &|_| true).len(), 1);
    }

    /// Returns one fault on a follower of `a`, which has earlier records, with requests to the leader.
    fn on_follower(name: &str, during: &[&str]) -> FaultRequests {
        FaultRequests {
            hosted: ["a".to_owned()].into(),
            sent_before: ["a".to_owned()].into(),
            sent_to_target: BTreeSet::new(),
            is_blackout: false,
            ..measure(name, None, &[during]).remove(0)
        }
    }

    /// Returns the number of entries that were not tested, and whether no fault tested anything.
    fn assess(faults: &[FaultRequests]) -> (usize, bool) {
        let none_tested = FaultRequests::none_tested(faults, &|_| true);
        (
            FaultRequests::not_tested(faults, &|_| true).len(),
            none_tested.is_some(),
        )
    }

    #[test]
    fn a_crash_needs_earlier_records_or_a_client() {
        let mut crash = on_follower("kill", &[]);
        assert_eq!(assess(&[crash.clone()]), (0, false));
        crash.sent_before.clear();
        assert_eq!(assess(&[crash.clone()]), (1, true));
        assert_eq!(assess(&[]), (0, false));
        let metadata = sent_to("n2", Api::Metadata);
        crash.count_other(crash.window.from_ns, &metadata);
        assert_eq!(assess(&[crash]), (0, false));
    }

    #[test]
    fn a_crash_of_every_broker_hides_the_clients_and_is_only_a_warning() {
        let mut crash = on_follower("kill", &[]);
        crash.sent_before.clear();
        crash.is_blackout = true;
        assert_eq!(assess(&[crash]), (0, true));
    }

    #[test]
    fn a_pause_needs_a_request_a_leader_or_another_fault() {
        let mut idle = on_follower("pause", &[]);
        assert_eq!(assess(&[idle.clone()]), (1, true));
        assert_eq!(assess(&[on_follower("pause", &["a"])]), (0, false));
        assert_eq!(
            assess(&[idle.clone(), on_follower("kill", &[])]),
            (0, false)
        );
        idle.led.insert("a".to_owned());
        assert_eq!(assess(&[idle]), (0, false));
    }

    #[test]
    fn a_node_without_a_replica_matters_only_as_a_coordinator_or_the_controller() {
        let mut fault = on_follower("partition", &["a"]);
        assert_eq!(assess(&[fault.clone()]), (0, false));
        fault.hosted.clear();
        assert_eq!(assess(&[fault.clone()]), (1, true));
        let mut coordinator = fault.clone();
        coordinator.count_other(0, &sent_to("n1", Api::Heartbeat));
        assert_eq!(assess(&[coordinator]), (0, false));
        fault.window.injection.role = CONTROLLER_ROLE.to_owned();
        assert_eq!(assess(&[fault]), (0, false));
    }
}
