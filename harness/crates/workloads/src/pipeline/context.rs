//! The state that a pipeline's tasks share.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{EndOffsets, GroupState, Offsets, Shape};
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::TaskContext;
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use plimsoll_nemesis::schedule::script::Feed;
use plimsoll_proxy::request_log::RequestEvent;

use super::output::OutputReader;
use super::topic::Topic;
use super::{PipelineContext, PipelineWorkload};

/// The latest observations.
#[derive(Default)]
pub(super) struct Observed {
    /// The subject's group, once it is known.
    pub group: Option<String>,
    /// Every group that discovery has seen, and whether it was rebalancing.
    pub listed_groups: BTreeMap<String, bool>,
    pub state: Option<GroupState>,
    pub committed: Offsets,
    /// The offset after the highest that an instance has fetched, in any topic.
    pub fetched: Offsets,
    pub ends: EndOffsets,
    pub coordinators: BTreeMap<CoordinatorKey, NodeIndex>,
    /// The instances that a long pause or partition keeps from the brokers.
    pub silenced: BTreeSet<String>,
    /// The extra input that the scenario has asked for.
    pub feeds: Vec<Feed>,
    pub backlog: Backlog,
    /// How far each instance's log has been recorded, in bytes, and when, in nanoseconds.
    pub logs: BTreeMap<String, (u64, u64)>,
    /// The topics that the application has not written.
    pub foreign_topics: BTreeSet<String>,
}

/// The progress of the last backlog.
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
            writer: workload.config.input_choice.open(),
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
        self.observed
            .borrow()
            .fetched
            .keys()
            .any(|key| self.is_input(key))
    }

    /// Returns whether the subject fetches its input and keeps its offsets elsewhere.
    pub(super) fn keeps_own_offsets(&self) -> bool {
        let observed = self.observed.borrow();
        let will_commit = match &self.config.control_runs {
            Some(control_runs) if control_runs.inputs > 0 => {
                control_runs.commit_interval_ms.is_some()
            }
            _ => observed.state.iter().any(|state| !state.members.is_empty()),
        };
        !will_commit && observed.committed.values().all(|offset| *offset <= 0) && self.has_fetched()
    }

    /// Returns how far the subject has got in its input: its commits, or else its fetches.
    pub(super) fn position(&self) -> Offsets {
        if self.keeps_own_offsets() {
            self.observed.borrow().fetched.clone()
        } else {
            self.committed()
        }
    }

    /// Returns whether a backlog is still being sent, or the request log shows that none of it was fetched.
    pub(super) fn awaits_backlog(&self) -> bool {
        let observed = self.observed.borrow();
        let is_fetched = |(key, start)| observed.fetched.get(key) > Some(start);
        match &observed.backlog {
            Backlog::Done => !observed.feeds.is_empty(),
            Backlog::Sending => true,
            Backlog::Sent(starts) => !observed.feeds.is_empty() || !starts.iter().any(is_fetched),
        }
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
        let EndOffsets { hw, lso } = &self.observed.borrow().ends;
        lso.iter().any(|(key, lso)| Some(lso) < hw.get(key))
    }

    /// Reads the output, and returns the offset of the last record that `read_committed` can reach
    /// in each partition.
    pub(crate) async fn last_visible_outputs(&self) -> Offsets {
        let logs = super::topic_reader::read_output_topic(self)
            .await
            .into_iter();
        logs.filter_map(|log| Some((log.summary.key, log.visible.last()?.0)))
            .collect()
    }

    /// Returns whether this is a control run.
    pub(crate) fn is_recording(&self) -> bool {
        self.config
            .control_runs
            .as_ref()
            .is_some_and(|control_runs| control_runs.shape == Shape::Unknown)
    }

    /// Returns the last observed size of the output topic.
    pub(super) fn output_count(&self) -> u64 {
        let ends = self
            .output
            .iter()
            .flat_map(|topic| self.high_watermarks(topic).into_values());
        ends.map(i64::unsigned_abs).sum()
    }

    pub(super) fn topics(&self) -> impl Iterator<Item = &Rc<Topic>> {
        self.inputs.iter().chain(&self.output)
    }

    pub(super) fn is_input(&self, key: &str) -> bool {
        self.inputs.iter().any(|topic| topic.contains(key))
    }

    /// Returns the last observed high watermarks of the input.
    pub(super) fn input_ends(&self) -> Offsets {
        self.inputs
            .iter()
            .flat_map(|topic| self.high_watermarks(topic))
            .collect()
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
