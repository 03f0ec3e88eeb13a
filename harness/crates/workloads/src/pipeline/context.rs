//! The state that a pipeline's tasks share.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::events::Stall;
use plimsoll_checkers::history::pipeline::{
    ControlRuns, EndOffsets, GroupState, Join, Offsets, Shape,
};
use plimsoll_engine::session::{LAST_CHANCE_MS, NodeIndex};
use plimsoll_engine::tasks::TaskContext;
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use plimsoll_nemesis::schedule::script::Feed;
use plimsoll_proxy::Position;
use plimsoll_proxy::request_log::RequestEvent;

use super::batches::Batches;
use super::missing_topic::MissingTopic;
use super::output::OutputReader;
use super::pacing;
use super::topic::Topic;
use super::topic_reader::read_output_topic;
use super::writes::Writes;
use super::{PipelineContext, PipelineWorkload, Record};

/// The latest observations.
#[derive(Default)]
pub(super) struct Observed {
    /// The subject's group, once it is known.
    pub group: Option<String>,
    /// Every group that discovery has seen, and whether it was rebalancing.
    pub listed_groups: BTreeMap<String, bool>,
    /// The state and the members of the subject's group.
    pub state: Option<GroupState>,
    /// Whether the session has been told of the group.
    pub is_reported: bool,
    /// Its committed offsets in the input.
    pub committed: Offsets,
    /// By partition of any topic, the offset after the last record that an instance has fetched.
    pub fetched: Offsets,
    /// Where each acknowledged input of an application is, by id.
    pub positions: BTreeMap<i64, Position>,
    /// The end offsets of the input and the output.
    pub ends: EndOffsets,
    /// The offset after the last acknowledged input of each partition.
    pub acked_ends: Offsets,
    pub coordinators: BTreeMap<CoordinatorKey, NodeIndex>,
    /// The instances that a long pause or partition keeps from the brokers.
    pub silenced: BTreeSet<String>,
    /// The extra input that the scenario has asked for.
    pub feeds: VecDeque<Feed>,
    pub backlog: Backlog,
    /// Whether a part of a join has not been acknowledged. It is sent again only after the faults.
    pub lacks_part: bool,
    pub batches: Batches,
    /// What the subject has sent and committed so far.
    pub writes: Writes,
    /// How far the log of each instance has been recorded.
    pub logs: BTreeMap<String, LogPosition>,
    /// The topics that belong to other users of the cluster.
    pub third_party_topics: BTreeSet<String>,
    /// Whether the cluster has not recovered within the settle limit.
    pub is_unsettled: bool,
    pub missing_topic: MissingTopic,
    /// For how long a subject that did not drain had made no progress in a stable group.
    pub stuck_for: Duration,
    /// When the committed offsets were last seen to change, in nanoseconds since the start of the run.
    pub last_commit_ns: u64,
}

/// The end of the part of an instance's log that has been recorded.
#[derive(Default)]
pub(super) struct LogPosition {
    pub bytes: u64,
    /// When the log was last read. Any later line was written after this.
    pub read_ns: u64,
    /// The number of recorded lines that report an error or an input that was left out.
    pub complaints: usize,
}

/// The progress of the last backlog, which is a burst of input that a scenario has asked for.
#[derive(Default)]
pub(super) enum Backlog {
    /// None has been asked for, or it has been fetched.
    #[default]
    Done,
    Sending,
    /// It has been sent, and begins at these offsets.
    Sent(Offsets),
}

impl PipelineContext {
    pub(super) fn new(workload: &PipelineWorkload, tasks: TaskContext) -> Self {
        let topic = |topic| Rc::new(Topic::new(topic, &workload.client, tasks.clone()));
        let observed = Observed {
            group: workload.subject.group(),
            ..Observed::default()
        };
        let inputs: Rc<[_]> = workload.config.inputs().map(topic).collect();
        Self {
            config: Rc::clone(&workload.config),
            instances: workload.instances.clone(),
            subject: Rc::clone(&workload.subject),
            input_writer: workload.config.input_choice.open(),
            output_reader: Rc::new(OutputReader::new(&workload.config.output_choice)),
            input: Rc::clone(&inputs[0]),
            inputs,
            output: workload.config.output.as_ref().map(topic),
            requests: workload.requests.clone(),
            request_buffer: Rc::default(),
            observed: Rc::new(RefCell::new(observed)),
            tasks,
        }
    }

    /// Returns the group's last observed offsets, with -1 for a partition that has no commit.
    pub fn committed(&self) -> Offsets {
        self.observed.borrow().committed.clone()
    }

    /// Takes the next event that the proxy has reported, if there is one.
    pub(super) fn next_request_event(&self) -> Option<RequestEvent> {
        self.requests.as_ref()?.borrow_mut().try_recv().ok()
    }

    /// Returns whether the request log shows that an instance has fetched an input.
    pub(super) fn has_fetched(&self) -> bool {
        let observed = self.observed.borrow();
        observed.fetched.keys().any(|key| self.is_input(key))
    }

    /// Returns whether the group has committed any input.
    pub(super) fn has_committed(&self) -> bool {
        let observed = self.observed.borrow();
        observed.committed.values().any(|offset| *offset > 0)
    }

    /// Returns whether the subject fetches its input and keeps its offsets elsewhere.
    pub(super) fn keeps_own_offsets(&self) -> bool {
        self.has_fetched() && !self.has_committed() && !self.is_expected_to_commit()
    }

    /// A finished control run shows whether the subject commits. Until there is one, a subject that has
    /// joined a group is assumed to.
    fn is_expected_to_commit(&self) -> bool {
        if let Some(control_runs) = self.control_runs()
            && control_runs.inputs > 0
        {
            return control_runs.commit_interval_ms.is_some();
        }
        self.group_state()
            .is_some_and(|state| !state.members.is_empty())
    }

    /// Returns how far the subject has got in its input: its commits, or else its fetches.
    pub(super) fn position(&self) -> Offsets {
        if self.keeps_own_offsets() {
            self.observed.borrow().fetched.clone()
        } else {
            self.committed()
        }
    }

    /// Returns whether a backlog has yet to be sent, or the request log shows that none of it was fetched.
    pub(super) fn awaits_backlog(&self) -> bool {
        let observed = self.observed.borrow();
        if !observed.feeds.is_empty() {
            return true;
        }
        match &observed.backlog {
            Backlog::Done => false,
            Backlog::Sending => true,
            Backlog::Sent(starts) => !starts.iter().any(|(key, start)| {
                observed
                    .fetched
                    .get(key)
                    .is_some_and(|fetched| fetched > start)
            }),
        }
    }

    /// Returns whether a backlog has yet to be sent.
    pub(super) fn is_sending_backlog(&self) -> bool {
        let observed = self.observed.borrow();
        !observed.feeds.is_empty() || matches!(observed.backlog, Backlog::Sending)
    }

    /// Returns the last observed end offsets of the input and the output.
    pub fn end_offsets(&self) -> EndOffsets {
        self.observed.borrow().ends.clone()
    }

    /// Returns the last observed state of the group.
    pub fn group_state(&self) -> Option<GroupState> {
        self.observed.borrow().state.clone()
    }

    /// Returns whether a last stable offset was last seen below its high watermark.
    pub fn has_open_transactions(&self) -> bool {
        let ends = &self.observed.borrow().ends;
        ends.lso
            .iter()
            .any(|(key, lso)| ends.hw.get(key).is_some_and(|hw| lso < hw))
    }

    /// Reads the output, and returns the offset of the last record that `read_committed` can reach
    /// in each partition.
    pub(crate) async fn last_visible_outputs(&self) -> Offsets {
        let mut offsets = Offsets::new();
        for log in read_output_topic(self).await {
            if let Some((offset, _)) = log.visible.last() {
                offsets.insert(log.summary.key, *offset);
            }
        }
        offsets
    }

    /// Returns what the control runs of an application have shown so far.
    pub(super) fn control_runs(&self) -> Option<&ControlRuns> {
        self.config.control_runs.as_ref()
    }

    /// Returns which inputs share an id and a key.
    pub(super) fn join(&self) -> Join {
        self.control_runs()
            .map_or(Join::default(), |control_runs| control_runs.join)
    }

    /// Returns the record of the input `id`.
    pub(super) fn input_record(&self, id: i64) -> anyhow::Result<Record> {
        let join = self.join();
        let default = self.config.format.record(join.key_number(id));
        self.subject.encode(id, join.shared_id(id), default)
    }

    /// Returns whether this is a short control run that only searches the outputs for their ids.
    pub(super) fn is_search(&self) -> bool {
        self.control_runs()
            .is_some_and(|control_runs| control_runs.form.is_search)
    }

    /// Returns whether this is a control run. The shape of the outputs is known only after the last one.
    pub(super) fn is_control_run(&self) -> bool {
        self.control_runs()
            .is_some_and(|control_runs| control_runs.shape == Shape::Unknown)
    }

    /// Returns whether this is the control run that chooses the number of inputs for all later runs.
    pub(super) fn is_first_control_run(&self) -> bool {
        self.is_control_run()
            && self
                .control_runs()
                .is_some_and(|control_runs| control_runs.inputs == 0)
    }

    /// Returns how long an instance took to process its first record in the control runs.
    pub(super) fn startup_time(&self) -> Option<Duration> {
        self.control_runs()?.start_ms.map(Duration::from_millis)
    }

    /// Returns the last observed size of the output topic.
    pub(super) fn output_count(&self) -> u64 {
        let Some(output) = &self.output else {
            return 0;
        };
        self.high_watermarks(output)
            .into_values()
            .map(i64::unsigned_abs)
            .sum()
    }

    /// Iterates over the input topics and the output topic.
    pub(super) fn topics(&self) -> impl Iterator<Item = &Rc<Topic>> {
        self.inputs.iter().chain(&self.output)
    }

    /// Returns whether the partition `key` belongs to an input topic.
    pub(super) fn is_input(&self, key: &str) -> bool {
        self.inputs.iter().any(|topic| topic.contains(key))
    }

    /// Returns the offset after the last acknowledged input of each partition. Unlike an end offset, it is
    /// not moved by what the subject writes there, such as aborted records and transaction markers.
    pub(super) fn acked_ends(&self) -> Offsets {
        self.observed.borrow().acked_ends.clone()
    }

    /// Returns the end offsets of the input. The polled ones alone can predate an acknowledgment.
    pub(super) fn input_ends(&self) -> Offsets {
        let polled = (self.inputs.iter()).flat_map(|topic| self.high_watermarks(topic));
        let mut ends = Offsets::from_iter(polled);
        let acked = &self.observed.borrow().acked_ends;
        for (key, end) in &mut ends {
            *end = acked.get(key).copied().unwrap_or(0).max(*end);
        }
        ends
    }

    /// Returns the last observed high watermarks of `topic`.
    fn high_watermarks(&self, topic: &Topic) -> Offsets {
        let mut offsets = self.observed.borrow().ends.hw.clone();
        offsets.retain(|key, _| topic.contains(key));
        offsets
    }

    pub(super) fn brokers(&self) -> std::ops::Range<NodeIndex> {
        0..self.tasks.settings().brokers().count()
    }

    pub(super) fn node_name(&self, node: NodeIndex) -> String {
        self.tasks.settings().nodes[node].name.clone()
    }

    pub(crate) fn settle_limit(&self) -> Duration {
        Duration::from_millis(self.tasks.settings().settle_limit_ms)
    }

    /// Returns what a stall of one of `kinds` has left of the settle limit.
    pub(super) async fn remaining_limit(&self, kinds: &'static [Stall]) -> Duration {
        let limit_ms = self.tasks.settings().settle_limit_ms;
        let remaining = self
            .tasks
            .with_cluster(move |cluster| cluster.remaining_limit_ms(kinds, limit_ms));
        Duration::from_millis(remaining.await)
    }

    /// Returns for how long the scenario has waited in vain for consumers whose broker never failed.
    pub(crate) async fn steady_stall(&self) -> Duration {
        match self.tasks.with_cluster(|cluster| cluster.stall).await {
            Some(stall) if self.config.is_steady && stall.kind == Stall::Consumers => {
                Duration::from_millis(stall.waited_ms)
            }
            _ => Duration::ZERO,
        }
    }

    /// Returns for how long a failing read is retried. A cluster that has used up the settle limit does not
    /// get it again for each topic.
    pub(super) fn read_limit(&self) -> Duration {
        if self.observed.borrow().is_unsettled {
            self.settle_limit()
                .min(Duration::from_millis(LAST_CHANCE_MS))
        } else {
            self.settle_limit()
        }
    }

    /// In a steady run, sleeps for a time that grows with the time since the group's last commit.
    /// Dozens of steady runs share a machine, so a run whose client is stuck should use little CPU.
    pub(super) async fn back_off_if_stalled(&self) {
        if self.config.is_steady {
            let last_commit_ns = self.observed.borrow().last_commit_ns;
            let stalled_ns = self.tasks.now_ns().saturating_sub(last_commit_ns);
            tokio::time::sleep(pacing::stall_backoff(Duration::from_nanos(stalled_ns))).await;
        }
    }

    /// Returns for how long the subject had been stuck when the drain gave up on it.
    pub(crate) fn stuck_for(&self) -> Duration {
        self.observed.borrow().stuck_for
    }

    /// Repeats `poll` until the run ends, with `interval` between the calls.
    pub(super) fn repeat(&self, interval: Duration, mut poll: impl AsyncFnMut(&Self) + 'static) {
        let cx = self.clone();
        self.tasks.spawn(async move {
            loop {
                poll(&cx).await;
                tokio::time::sleep(interval).await;
            }
        });
    }

    /// Returns the end of the first instance's log, for an error message.
    pub(crate) fn log_tail(&self) -> String {
        let first = self.instances.iter().next();
        first
            .map(|instance| instance.log_tail())
            .unwrap_or_default()
    }
}
