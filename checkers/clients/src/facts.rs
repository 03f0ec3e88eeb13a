//! Parses the entries that all pipeline workloads record.

use std::borrow::Cow;
use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Decision, Finding, Permitted};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, Consuming, Drain, EndOffsets, FEEDER, FINAL_READER, GroupState,
    PartitionRead, PipelineInfo,
};
use plimsoll_checkers_core::history::request_log::Request;
use plimsoll_checkers_core::history::{
    FaultAction, Header, History, HistoryError, Op, OpType, Outcome,
};
use plimsoll_checkers_core::timeline::{FaultWindow, Timeline};

use super::Expected;
use crate::Observed;

/// An operation that takes this long has exceeded the timeouts that the workloads set.
const BLOCKED_NS: u64 = 30_000_000_000;
/// The count that a verdict has if a call to a client library never returned.
pub const BLOCKED_COUNT: &str = "blocked_count";

/// The partition name under which the lines of a text output are recorded. Offsets are line
/// numbers.
pub const SINK: &str = "sink";

/// What the harness itself wrote, observed and read back.
#[derive(Debug)]
pub struct Facts<'h> {
    /// The whole history.
    pub history: &'h History,
    /// The history's header.
    pub header: &'h Header,
    /// The workload and its topics.
    pub info: PipelineInfo,
    /// Every record that was sent to the input topic, sorted by id.
    pub inputs: Vec<Input<'h>>,
    /// The final contents of the input topic.
    pub input_log: FinalRead<'h>,
    /// The final contents of the output topic or sink.
    pub output_log: FinalRead<'h>,
    /// The observed committed offsets, in order of time.
    pub commits: Vec<Observed<'h, CommittedOffsets>>,
    /// The observed end offsets, in order of time.
    pub end_offsets: Vec<Observed<'h, EndOffsets>>,
    /// The observed members and assignments, in order of time.
    pub group_states: Vec<Observed<'h, GroupState>>,
    /// The first input that was sent after the subject started to consume.
    pub first_id: Option<i64>,
    /// The end of the wait for the subject, if the run got that far.
    pub drain: Option<Observed<'h, Drain>>,
    /// Whether the subject finished its input.
    pub drained: bool,

    pub(super) timeline: Cow<'h, Timeline>,
    pub(super) expected: Expected,
    /// Whether the brokers were permitted to lose committed records, if they may have lost some.
    pub broker_loss: Option<Decision>,
}

/// A record that was sent to the input topic.
#[derive(Debug, Clone, Copy)]
pub struct Input<'h> {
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

/// The `read_committed` contents of a topic at the end of the run.
#[derive(Debug, Clone, Default)]
pub struct FinalRead<'h> {
    /// Whether every partition was read to its end.
    pub complete: bool,
    /// The records of each nonempty partition, in offset order.
    pub partitions: BTreeMap<&'h str, Vec<StoredRecord<'h>>>,
    /// How the read of each partition ended.
    pub results: BTreeMap<String, Observed<'h, PartitionRead>>,
}

/// A record of a [`FinalRead`].
#[derive(Debug, Clone, Copy)]
pub struct StoredRecord<'h> {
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
    pub fn new(history: &'h History) -> Result<Self, HistoryError> {
        Self::with_timeline(history, Cow::Owned(Timeline::new(history)))
    }

    /// Like [`Self::new`], for a history that is already indexed.
    pub(crate) fn with_timeline(
        history: &'h History,
        timeline: Cow<'h, Timeline>,
    ) -> Result<Self, HistoryError> {
        let missing = || HistoryError::new(1, "the header has no valid `pipeline` field");
        let header = history.header().ok_or_else(missing)?;
        let info = header.pipeline.clone().ok_or_else(missing)?;
        let [input_log, output_log] = final_reads(history, header, &info)?;
        let drain = Observed::<Drain>::all(history)?.pop();
        let consuming = Observed::<Consuming>::all(history)?;
        let mut facts = Self {
            timeline,
            expected: Expected::read(history, &output_log.ids().collect())?,
            broker_loss: None,
            history,
            header,
            info,
            inputs: inputs(history),
            input_log,
            output_log,
            commits: Observed::all(history)?,
            end_offsets: Observed::all(history)?,
            group_states: Observed::all(history)?,
            first_id: consuming.first().map(|start| start.first_id),
            drained: drain.as_ref().is_some_and(|drain| drain.drained),
            drain,
        };
        facts.broker_loss = facts.find_broker_loss();
        Ok(facts)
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

    /// Returns whether the subject fetches its inputs from topics.
    pub(super) fn is_consumed(&self) -> bool {
        self.header
            .app
            .as_ref()
            .is_none_or(|app| app.input.is_none())
    }

    /// Returns the `acks` of `request`, if it is a send to the output topic.
    pub(super) fn output_acks(&self, request: &Request) -> Option<i16> {
        if self.info.output.as_deref() != Some(topic_of(request.produced()?)) {
            return None;
        }
        request.fields.acks
    }

    pub(super) fn hits_instance(&self, fault: &FaultWindow) -> bool {
        fault.targets.iter().any(|name| self.is_instance(name))
    }

    pub(super) fn hits_dependency(&self, fault: &FaultWindow) -> bool {
        let mut dependencies = self.header.app.iter().flat_map(|app| &app.dependencies);
        let links = &fault.injection.impaired;
        dependencies.any(|name| links.iter().any(|(_, to)| to == name))
    }

    /// Returns whether `fault` started the spare instance.
    pub(super) fn adds_instance(&self, fault: &FaultWindow) -> bool {
        fault.description.does(FaultAction::AddInstance)
    }

    /// Returns the input with this id.
    pub fn input(&self, id: i64) -> Option<&Input<'h>> {
        self.input_index(id).map(|index| &self.inputs[index])
    }

    /// Returns the position of `id` in [`Self::inputs`].
    pub(super) fn input_index(&self, id: i64) -> Option<usize> {
        // Ids are normally consecutive.
        let guess = usize::try_from(id.checked_sub(self.inputs.first()?.id)?).ok()?;
        match self.inputs.get(guess) {
            Some(input) if input.id == id => Some(guess),
            _ => self.inputs.binary_search_by_key(&id, |input| input.id).ok(),
        }
    }

    /// Returns how often each of [`Self::inputs`] occurs in `read`.
    pub(super) fn copies_in(&self, read: &FinalRead<'_>) -> Vec<u32> {
        let mut copies = vec![0; self.inputs.len()];
        for index in read.ids().filter_map(|id| self.input_index(id)) {
            copies[index] += 1;
        }
        copies
    }

    /// Permits `finding` if the brokers were permitted to lose committed records.
    pub(super) fn permit_if_broker_loss(&self, finding: Finding) -> Finding {
        match &self.broker_loss {
            Some(decision) => finding.decided(decision.clone()),
            None => finding,
        }
    }

    /// Only the input topic is monitored. It has the same brokers as the output and internal topics.
    fn find_broker_loss(&self) -> Option<Decision> {
        const UNOBSERVED: &str = "the brokers may have lost committed records of a topic whose leaders and ISRs were not observed";

        let guarantees = &self.header.guarantees;
        let reason = guarantees.permits(Anomaly::VanishedRead, Scope::Any)?;
        let hits_broker =
            |fault: &FaultWindow| fault.targets.iter().any(|name| !self.is_instance(name));
        let Some(settings) = &guarantees.settings else {
            return (self.timeline.faults.iter().any(hits_broker))
                .then(|| Decision::new(Permitted::Yes, reason));
        };
        let cause = self.timeline.explain_any(settings, 0, u64::MAX, true);
        let may_truncate = |fault: &FaultWindow| {
            hits_broker(fault)
                && (fault.description.can_destroy_data() || settings.allows_unclean_election())
        };
        match cause.permitted {
            Permitted::Yes => Some(cause.decision()),
            _ => (self.timeline.faults.iter().any(may_truncate))
                .then(|| Decision::new(Permitted::Undecided, UNOBSERVED)),
        }
    }

    /// Explains why the absence of a record proves nothing, if that is so.
    pub(super) fn incomplete_reason(&self) -> Option<String> {
        let Some(drain) = &self.drain else {
            return Some("the run ended before the input was processed".to_owned());
        };
        if !drain.drained {
            let reason = drain.reason.as_deref().unwrap_or("no reason was recorded");
            let blocked = self.blocked_member().unwrap_or_default();
            return Some(format!(
                "the input was not fully processed: {reason}{blocked}"
            ));
        }
        let output = self.info.output.as_ref().map(|_| &self.output_log);
        self.input_log.failure().or_else(|| output?.failure())
    }

    /// Returns the start of the oldest operation that a member was blocked in at the end of a failed drain.
    pub(crate) fn blocked_call(&self) -> Option<&'h Op> {
        let drain = self.drain.as_ref().filter(|drain| !drain.drained)?.op;
        self.history.operations().find_map(|operation| {
            let call = operation.invocation;
            let is_open = operation
                .completion
                .is_none_or(|end| end.index > drain.index);
            let is_blocked = is_open && drain.time.saturating_sub(call.time) >= BLOCKED_NS;
            (is_blocked && self.is_instance(call.client.as_ref()?)).then_some(call)
        })
    }

    /// Describes [`Self::blocked_call`].
    pub(super) fn blocked_member(&self) -> Option<String> {
        let call = self.blocked_call()?;
        Some(format!(
            ", and {} had been waiting for its client library in one {} since {}",
            call.client.as_ref()?,
            call.f,
            super::seconds(call.time)
        ))
    }
}

impl FinalRead<'_> {
    /// Returns the ids of all committed records, including those that an open transaction hides.
    pub(super) fn ids(&self) -> impl Iterator<Item = i64> {
        let visible = self.partitions.values().flatten().map(|record| record.id);
        let blocked = self.results.values().flat_map(|result| &result.blocked);
        visible.chain(blocked.map(|&(_, id)| id))
    }

    /// Explains why the read is incomplete, if it is.
    pub(super) fn failure(&self) -> Option<String> {
        let failed = self.results.values().find_map(|result| {
            let error = result.error.as_ref()?;
            Some(format!("the final read of {} failed: {error}", result.key))
        });
        failed.or_else(|| (!self.complete).then(|| "the final read did not finish".to_owned()))
    }
}

fn inputs(history: &History) -> Vec<Input<'_>> {
    let mut inputs = Vec::new();
    let operations = history.operations();
    for send in operations.filter(|send| send.invocation.client.as_deref() == Some(FEEDER)) {
        let op = send.completion.unwrap_or(send.invocation);
        let records = if send.is_ok() { op } else { send.invocation };
        inputs.extend(records.value.sends().iter().map(|record| Input {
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

/// Returns the final reads of the input and of the output.
fn final_reads<'h>(
    history: &'h History,
    header: &Header,
    info: &PipelineInfo,
) -> Result<[FinalRead<'h>; 2], HistoryError> {
    let mut reads = [FinalRead::default(), FinalRead::default()];
    let side = |partition: &str| usize::from(!info.is_input(partition));
    let is_final = |op: &&Op| op.kind == OpType::Ok && op.client.as_deref() == Some(FINAL_READER);
    for op in history.ops().iter().filter(is_final) {
        for (key, records) in op.value.polled().into_iter().flatten() {
            let stored = reads[side(key)].partitions.entry(key).or_default();
            // A read that starts over replaces what it returned before.
            if let Some(&(from, _)) = records.first() {
                stored.truncate(stored.partition_point(|record| record.offset < from));
            }
            stored.extend(
                records
                    .iter()
                    .map(|&(offset, id)| StoredRecord { offset, id, op }),
            );
        }
    }
    for result in Observed::<PartitionRead>::all(history)? {
        let read = &mut reads[side(&result.key)];
        read.results.insert(result.key.clone(), result);
    }
    for (index, read) in reads.iter_mut().enumerate() {
        let mut partitions = header.topics.keys().filter(|key| side(key) == index);
        read.complete = !read.results.is_empty()
            && read.results.values().all(|result| result.error.is_none())
            && partitions.all(|key| read.results.contains_key(key));
    }
    Ok(reads)
}
