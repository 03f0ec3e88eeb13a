//! Parses the entries that all pipeline workloads record.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Decision, Finding, Permitted};
use plimsoll_checkers_core::guarantees::{Guarantees, Scope};
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, Consuming, ControlRuns, Drain, EndOffsets, FEEDER, FINAL_READER,
    InputDescription, IrregularInput, Join, OutputKeys, PartitionRead, PipelineInfo, Resent,
    is_streams_topic,
};
use plimsoll_checkers_core::history::request_log::Request;
use plimsoll_checkers_core::history::{
    Cleanup, FaultAction, Header, History, HistoryError, Op, OpType, Operation, Outcome, record_key,
};
use plimsoll_checkers_core::timeline::{FaultWindow, Timeline};

use super::Expected;
use crate::Observed;
use crate::events::{at, member};
use crate::time::SECOND_NS;

/// An operation that takes this long has exceeded the timeouts that the workloads set.
const BLOCKED_NS: u64 = 30 * SECOND_NS;

/// The partition name under which the lines of a text output are recorded. Offsets are line
/// numbers.
pub const SINK: &str = "sink";

/// What the harness itself wrote, observed and read back.
#[derive(Debug)]
pub(crate) struct Facts<'h> {
    /// The whole history.
    pub history: &'h History,
    /// The history's header.
    pub header: &'h Header,
    /// The workload and its topics.
    pub info: PipelineInfo,
    /// Whether the output of these facts is another topic than the one that the user named.
    pub is_other_output: bool,
    /// Every record that was sent to the input topic, sorted by id.
    pub inputs: Vec<Input<'h>>,
    /// The final contents of the input topic.
    pub input_log: FinalRead<'h>,
    /// The final contents of the output topic or sink.
    pub output_log: FinalRead<'h>,
    /// What the harness wrote to the input besides the inputs, in order of time.
    pub irregular: Vec<Observed<'h, IrregularInput>>,
    /// The ids of those records that have an output. These outputs are not in `output_log`.
    pub irregular_outputs: BTreeSet<i64>,
    /// The keys of the output that the user named, if its order is checked.
    pub output_keys: Vec<Observed<'h, OutputKeys>>,
    /// The observed committed offsets, in order of time.
    pub commits: Vec<Observed<'h, CommittedOffsets>>,
    /// The observed end offsets, in order of time.
    pub end_offsets: Vec<Observed<'h, EndOffsets>>,
    /// The first input that was sent after the subject started to consume.
    pub first_id: Option<i64>,
    /// The end of the wait for the subject, if the run got that far.
    pub drain: Option<Observed<'h, Drain>>,
    /// Whether the subject finished its input.
    pub drained: bool,

    pub(super) timeline: &'h Timeline,
    pub(super) expected: Expected,
    /// Whether the brokers were permitted to lose committed records, if they may have lost some.
    pub broker_loss: Option<Decision>,
    /// Whether `broker_loss` is absent only because of `--strict`.
    pub strict_forbids_broker_loss: bool,
}

/// A record that was sent to the input topic.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Input<'h> {
    /// The id, which is unique across partitions.
    pub id: i64,
    /// The partition, such as `input-0`.
    pub partition: &'h str,
    /// The acknowledged offset.
    pub offset: Option<i64>,
    /// The outcome of the send.
    pub outcome: Outcome,
    /// The time of the invocation, in nanoseconds since the start of the run.
    pub sent_ns: u64,
    /// The completion of the send, or its invocation if it has none.
    pub op: &'h Op,
}

/// A partition of the input, and a record key in it. Only the inputs that share both have an order.
pub(crate) type InputKey<'h> = (&'h str, Option<i64>);

/// The `read_committed` contents of a topic at the end of the run.
#[derive(Debug, Clone, Default)]
pub(crate) struct FinalRead<'h> {
    /// Whether every partition was read to its end.
    pub complete: bool,
    /// The records of each nonempty partition, in offset order.
    pub partitions: BTreeMap<&'h str, Vec<StoredRecord<'h>>>,
    /// How the read of each partition ended.
    pub results: BTreeMap<String, Observed<'h, PartitionRead>>,
}

/// A record of a [`FinalRead`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredRecord<'h> {
    /// The offset.
    pub offset: i64,
    /// The id in the record.
    pub id: i64,
    /// The event that returned it.
    pub op: &'h Op,
}

impl<'h> Facts<'h> {
    /// Parses `history`.
    ///
    /// # Errors
    /// Returns an error if another workload recorded it, or if an observation is malformed.
    pub fn new(history: &'h History, timeline: &'h Timeline) -> Result<Self, HistoryError> {
        Self::with_output(history, timeline, None)
    }

    /// Like [`Self::new`], but an `other` topic of an application takes the place of its output.
    pub(crate) fn with_output(
        history: &'h History,
        timeline: &'h Timeline,
        other: Option<&str>,
    ) -> Result<Self, HistoryError> {
        let missing = || HistoryError::new(1, "the header has no valid `pipeline` field");
        let header = history.header().ok_or_else(missing)?;
        let mut info = header.pipeline.clone().ok_or_else(missing)?;
        if let Some(topic) = other {
            info.output = Some(topic.to_owned());
        }
        let is_input = |partition: &str| info.is_input(partition);
        let input_log = FinalRead::new(history, header, is_input)?;
        let is_output = |partition: &str| match &info.output {
            Some(topic) => topic_of(partition) == topic,
            None => partition == SINK,
        };
        let mut output_log = FinalRead::new(history, header, is_output)?;
        let irregular = Observed::<IrregularInput>::all(history)?;
        let irregular_ids = irregular.iter().flat_map(|written| &written.ids);
        let irregular_outputs = output_log.remove(&irregular_ids.copied().collect());
        let drain = Observed::<Drain>::all(history)?.pop();
        let consuming = Observed::<Consuming>::all(history)?;
        let mut facts = Self {
            timeline,
            expected: Expected::read(history, other, &output_log.ids().collect())?,
            broker_loss: None,
            strict_forbids_broker_loss: false,
            history,
            header,
            info,
            is_other_output: other.is_some(),
            inputs: inputs(history),
            input_log,
            output_log,
            irregular,
            irregular_outputs,
            output_keys: Observed::all(history)?,
            commits: Observed::all(history)?,
            end_offsets: Observed::all(history)?,
            first_id: consuming.first().map(|start| start.first_id),
            drained: drain.as_ref().is_some_and(|drain| drain.drained),
            drain,
        };
        if facts.join().is_used() {
            facts.exempt_broken_joins()?;
        }
        facts.broker_loss = facts.find_broker_loss(&facts.header.guarantees);
        if facts.header.guarantees.strict && facts.broker_loss.is_none() {
            let configured = facts.header.guarantees.without_strict();
            facts.strict_forbids_broker_loss = facts.find_broker_loss(&configured).is_some();
        }
        Ok(facts)
    }

    /// Exempts each join of which a part was not stored, or was stored only at a second attempt. The second
    /// attempt can be too late for the join's window, so such a join needs no output.
    fn exempt_broken_joins(&mut self) -> Result<(), HistoryError> {
        for resent in Observed::<Resent>::all(self.history)? {
            for id in &resent.ids {
                if let Some(index) = self.input_index(*id) {
                    self.inputs[index].outcome = Outcome::Info;
                }
            }
        }
        let mut broken = BTreeSet::new();
        for (input, copies) in self.inputs.iter().zip(self.stored_copies()) {
            if copies == 0 || input.outcome != Outcome::Ok {
                broken.insert(input.id);
            }
        }
        let delivered = self.output_log.ids().collect();
        self.expected.exempt_joins(&broken, &delivered);
        Ok(())
    }

    /// Unwraps `settings`, the header field that is named after the workload.
    ///
    /// # Errors
    /// Returns an error if the field is missing or malformed.
    pub fn require<T>(&self, settings: Option<T>) -> Result<T, HistoryError> {
        let name = &self.info.workload;
        self.header.validate_field(name)?;
        settings.ok_or_else(|| HistoryError::new(1, format!("the header has no `{name}` field")))
    }

    /// Returns whether `name` is an instance of the subject, as opposed to a broker.
    pub fn is_instance(&self, name: &str) -> bool {
        self.header
            .instances
            .iter()
            .any(|instance| instance == name)
    }

    /// Returns whether the subject fetches its inputs from topics, and does not get them in another way.
    pub fn is_consumed(&self) -> bool {
        self.input_description().is_none()
    }

    /// Describes the inputs of an application that does not fetch them from topics.
    pub fn input_description(&self) -> Option<&'h InputDescription> {
        self.header.app.as_ref()?.input.as_ref()
    }

    /// Returns what the application's runs without faults showed.
    pub fn control_runs(&self) -> Option<&ControlRuns> {
        self.expected.control_runs.as_ref()
    }

    /// Returns which inputs share an id and a key.
    pub fn join(&self) -> Join {
        self.expected.join()
    }

    /// Returns the topic of the output, unless that is the one that the user named.
    pub fn other_output(&self) -> Option<&str> {
        if self.is_other_output {
            self.info.output.as_deref()
        } else {
            None
        }
    }

    /// Returns the verified faults, in order of their start.
    pub fn faults(&self) -> std::slice::Iter<'h, FaultWindow> {
        self.timeline.faults.iter()
    }

    /// Returns the retention and compaction settings of `partition`, if the run declared any.
    pub fn cleanup(&self, partition: &str) -> Option<Cleanup> {
        self.header.topics.get(partition)?.cleanup
    }

    pub fn is_compacted(&self, partition: &str) -> bool {
        self.cleanup(partition)
            .is_some_and(|cleanup| cleanup.compacted_keys.is_some())
    }

    /// Returns whether retention or compaction may have removed records before `read`.
    pub fn may_have_removed_records(&self, read: &PartitionRead) -> bool {
        read.log_start > 0 || self.is_compacted(&read.key)
    }

    /// Returns the event that ended the wait for the subject.
    pub fn drain_event(&self) -> Option<&'h Op> {
        self.drain.as_ref().map(|drain| drain.op)
    }

    /// Returns the end of the wait for the subject, if it did not finish its input.
    pub fn failed_drain(&self) -> Option<&Observed<'h, Drain>> {
        self.drain.as_ref().filter(|drain| !drain.drained)
    }

    /// Returns whether a restart would deliver the input at `offset` of `partition` again, because the
    /// subject commits, and had not committed past it when it had drained.
    pub fn is_pending(&self, partition: &str, offset: i64) -> bool {
        self.drain.as_ref().is_some_and(|drain| {
            let has_commits = drain.committed.values().any(|committed| *committed > 0);
            let committed = drain.committed.get(partition);
            drain.drained && has_commits && committed.is_none_or(|committed| offset >= *committed)
        })
    }

    /// Returns whether `topic` can take an input in place of an output, as one for retries or dead letters
    /// does.
    pub fn can_take_inputs(&self, topic: &str) -> bool {
        let named_output = self
            .header
            .pipeline
            .as_ref()
            .and_then(|info| info.output.as_deref());
        let is_output = [named_output, self.info.output.as_deref()].contains(&Some(topic));
        let has_other_role = self.control_runs().is_some_and(|runs| {
            runs.other_outputs.contains_key(topic) || runs.untested_topics.contains(topic)
        });
        !is_output && !has_other_role && !is_streams_topic(topic)
    }

    /// Returns the `acks` of `request`, if it is a send to the output topic.
    pub fn output_acks(&self, request: &Request) -> Option<i16> {
        if self.info.output.as_deref() != Some(topic_of(request.produced()?)) {
            return None;
        }
        request.fields.acks
    }

    pub fn hits_instance(&self, fault: &FaultWindow) -> bool {
        fault.targets.iter().any(|name| self.is_instance(name))
    }

    pub fn hits_dependency(&self, fault: &FaultWindow) -> bool {
        let Some(app) = &self.header.app else {
            return false;
        };
        let links = &fault.injection.impaired;
        links.iter().any(|(_, to)| app.dependencies.contains(to))
    }

    /// Returns whether `fault` started the spare instance.
    pub fn adds_instance(&self, fault: &FaultWindow) -> bool {
        fault.description.does(FaultAction::AddInstance)
    }

    /// Returns the input with this id.
    pub fn input(&self, id: i64) -> Option<&Input<'h>> {
        self.input_index(id).map(|index| &self.inputs[index])
    }

    /// Iterates over the inputs without the probes that were sent until the subject started to consume.
    pub fn inputs_after_startup(&self) -> impl Iterator<Item = &Input<'h>> {
        let first_id = self.first_id.unwrap_or(i64::MIN);
        self.inputs.iter().filter(move |input| input.id >= first_id)
    }

    /// Returns the record key of the input `id`, if inputs have keys.
    pub fn key_of(&self, id: i64) -> Option<i64> {
        let number = self.join().key_number(id);
        self.info.keys.map(|keys| record_key(number, keys))
    }

    /// Returns the partition and the key of the input `id`, if there is such an input.
    pub fn input_key(&self, id: i64) -> Option<InputKey<'h>> {
        Some((self.input(id)?.partition, self.key_of(id)))
    }

    /// Returns the position of `id` in [`Self::inputs`].
    pub fn input_index(&self, id: i64) -> Option<usize> {
        // Ids are normally consecutive.
        let guess = usize::try_from(id.checked_sub(self.inputs.first()?.id)?).ok()?;
        match self.inputs.get(guess) {
            Some(input) if input.id == id => Some(guess),
            _ => self.inputs.binary_search_by_key(&id, |input| input.id).ok(),
        }
    }

    /// Returns how often each of [`Self::inputs`] occurs in `read`.
    pub fn copies_in(&self, read: &FinalRead<'_>) -> Vec<u32> {
        let mut copies = vec![0; self.inputs.len()];
        for index in read.ids().filter_map(|id| self.input_index(id)) {
            copies[index] += 1;
        }
        copies
    }

    /// Returns how often each of [`Self::inputs`] is stored in the input topic.
    pub fn stored_copies(&self) -> Vec<u32> {
        self.copies_in(&self.input_log)
    }

    /// Permits `finding` if the brokers were permitted to lose committed records.
    pub fn permit_if_broker_loss(&self, finding: Finding) -> Finding {
        match &self.broker_loss {
            Some(decision) => finding.decided(decision.clone()),
            None if self.strict_forbids_broker_loss => finding.due_to_strict_if(true),
            None => finding,
        }
    }

    /// Decides whether the brokers were permitted to lose committed records, if they may have lost some.
    ///
    /// Only the input topic is monitored, but it has the same brokers as the output and internal topics.
    fn find_broker_loss(&self, guarantees: &Guarantees) -> Option<Decision> {
        const UNOBSERVED: &str = "the brokers may have lost committed records of a topic whose leaders and ISRs were not observed";

        let reason = guarantees.permits(Anomaly::VanishedRead, Scope::Any)?;
        let hits_broker =
            |fault: &FaultWindow| fault.targets.iter().any(|name| !self.is_instance(name));
        let Some(settings) = &guarantees.settings else {
            let may_have_lost = self.faults().any(hits_broker);
            return may_have_lost.then(|| Decision::new(Permitted::Yes, reason));
        };
        let cause = self.timeline.explain_any(settings, 0, u64::MAX, true);
        let may_truncate = |fault: &FaultWindow| {
            hits_broker(fault)
                && (fault.description.can_destroy_data() || settings.allows_unclean_election())
        };
        if cause.permitted == Permitted::Yes {
            Some(cause.decision())
        } else if self.faults().any(may_truncate) {
            Some(Decision::new(Permitted::Undecided, UNOBSERVED))
        } else {
            None
        }
    }

    /// Explains why the absence of a record proves nothing, if that is so.
    pub fn incomplete_reason(&self) -> Option<Reason> {
        let Some(drain) = &self.drain else {
            return Some(Reason::EndedBeforeDrain);
        };
        if !drain.drained {
            let reason = drain.reason.as_deref().unwrap_or("no reason was recorded");
            let blocked = self
                .blocked_call()
                .map_or(String::new(), describe_blocked_call);
            return Some(Reason::NotDrained {
                reason: reason.to_owned(),
                blocked,
            });
        }
        let input_failure = self.input_log.failure();
        if self.info.output.is_none() {
            return input_failure;
        }
        input_failure.or_else(|| self.output_log.failure())
    }

    /// Returns the start of the oldest operation that a member was blocked in at the end of a failed drain.
    pub fn blocked_call(&self) -> Option<&'h Op> {
        let drain = self.failed_drain()?.op;
        let is_blocked = |call: &Operation<'_>| {
            let is_open = call.completion.is_none_or(|end| end.index > drain.index);
            is_open && drain.time.saturating_sub(call.invocation.time) >= BLOCKED_NS
        };
        self.history
            .operations()
            .filter(is_blocked)
            .map(|call| call.invocation)
            .find(|invocation| self.is_instance(member(invocation)))
    }
}

/// Returns a clause that continues a sentence.
fn describe_blocked_call(call: &Op) -> String {
    format!(
        ", and {} had been waiting for its client library in one {} since {}",
        member(call),
        call.f,
        at(call)
    )
}

impl<'h> FinalRead<'h> {
    /// Collects the final read of the partitions that `selects` accepts.
    fn new(
        history: &'h History,
        header: &Header,
        selects: impl Fn(&str) -> bool,
    ) -> Result<Self, HistoryError> {
        let mut read = Self::default();
        let is_final = |op: &&Op| op.kind == OpType::Ok && member(op) == FINAL_READER;
        for op in history.ops().iter().filter(is_final) {
            for (partition, records) in op.value.polled().into_iter().flatten() {
                if selects(partition) {
                    read.add_poll(partition, records, op);
                }
            }
        }
        for result in Observed::<PartitionRead>::all(history)? {
            if selects(&result.key) {
                read.results.insert(result.key.clone(), result);
            }
        }
        let mut partitions = header.topics.keys().filter(|partition| selects(partition));
        read.complete = !read.results.is_empty()
            && read.results.values().all(|result| result.error.is_none())
            && partitions.all(|partition| read.results.contains_key(partition));
        Ok(read)
    }

    fn add_poll(&mut self, partition: &'h str, records: &[(i64, i64)], op: &'h Op) {
        let stored = self.partitions.entry(partition).or_default();
        // A read that starts over replaces what it returned before.
        if let Some(&(first_offset, _)) = records.first() {
            stored.truncate(stored.partition_point(|record| record.offset < first_offset));
        }
        stored.extend(
            records
                .iter()
                .map(|&(offset, id)| StoredRecord { offset, id, op }),
        );
    }

    /// Removes the records with these `ids`, and returns those of the ids that had any.
    fn remove(&mut self, ids: &BTreeSet<i64>) -> BTreeSet<i64> {
        let mut found = BTreeSet::new();
        for records in self.partitions.values_mut() {
            let removed = records.extract_if(.., |record| ids.contains(&record.id));
            found.extend(removed.map(|record| record.id));
        }
        found
    }

    /// Returns the records of `partition`, in offset order.
    pub fn records(&self, partition: &str) -> &[StoredRecord<'h>] {
        self.partitions.get(partition).map_or(&[], Vec::as_slice)
    }

    /// Returns the records of `partition` at or after `offset`.
    pub fn records_from(&self, partition: &str, offset: i64) -> &[StoredRecord<'h>] {
        let records = self.records(partition);
        &records[records.partition_point(|record| record.offset < offset)..]
    }

    /// Returns the ids of all committed records, including those that an open transaction hides.
    pub fn ids(&self) -> impl Iterator<Item = i64> {
        let visible = self.partitions.values().flatten().map(|record| record.id);
        let blocked = self.results.values().flat_map(|result| &result.blocked);
        visible.chain(blocked.map(|&(_, id)| id))
    }

    /// Explains why the read is incomplete, if it is.
    pub fn failure(&self) -> Option<Reason> {
        for result in self.results.values() {
            if let Some(error) = &result.error {
                return Some(Reason::FinalReadFailed {
                    key: result.key.clone(),
                    error: error.clone(),
                });
            }
        }
        if self.complete {
            return None;
        }
        Some(Reason::FinalReadUnfinished)
    }
}

fn inputs(history: &History) -> Vec<Input<'_>> {
    let mut inputs = Vec::new();
    let operations = history.operations();
    for send in operations.filter(|send| member(send.invocation) == FEEDER) {
        let op = send.completion.unwrap_or(send.invocation);
        // Only an acknowledgment repeats the records, with their offsets.
        let source = if send.is_ok() { op } else { send.invocation };
        inputs.extend(source.value.sends().iter().map(|record| Input {
            id: record.value,
            partition: &record.key,
            offset: record.offset,
            outcome: send.outcome(),
            sent_ns: send.invocation.time,
            op,
        }));
    }
    inputs.sort_by_key(|input| input.id);
    inputs
}
