//! Parses the entries that all pipeline workloads record.

use std::collections::BTreeMap;
use std::ops::Deref;

use super::Expected;
use crate::causes::{Permission, Timeline};
use crate::checker::CheckError;
use crate::facts::faults::FaultWindow;
use crate::guarantees::Scope;
use crate::history::events::topic_of;
use crate::history::pipeline::{
    CommittedOffsets, Consuming, Drain, EndOffsets, FEEDER, FINAL_READER, GroupState, Observation,
    PartitionRead, PipelineInfo,
};
use crate::history::request_log::Request;
use crate::history::{Header, History, HistoryError, Op, OpType, Outcome};
use crate::models::Anomaly;

/// An operation that takes this long has exceeded the timeouts that the workloads set.
const BLOCKED_NS: u64 = 30_000_000_000;
const RESCALE: &str = "rescale";
/// The count that a verdict has if a call to a client library never returned.
pub const BLOCKED_COUNT: &str = "blocked_count";

/// Why the brokers were permitted to lose committed records.
#[derive(Debug, Clone)]
pub(super) struct BrokerLoss {
    reason: String,
    /// Whether a fault could have caused such a loss, but the monitor did not see one.
    is_unproven: bool,
}

impl BrokerLoss {
    /// Permits `finding` if there is a `loss`.
    pub fn permit(loss: Option<&Self>, finding: Anomaly) -> Anomaly {
        Anomaly {
            is_permission_unproven: loss.is_some_and(|it| it.is_unproven),
            ..finding.permitted_if(loss.map(|it| it.reason.as_str()))
        }
    }
}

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
    /// The verified faults, in order of time.
    pub faults: Vec<FaultWindow>,
    pub(super) timeline: Timeline,
    pub(super) expected: Expected,
    pub(super) broker_loss: Option<BrokerLoss>,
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

/// An [`Observation`] and the event that recorded it.
#[derive(Debug, Clone)]
pub struct Observed<'h, T> {
    /// The event.
    pub op: &'h Op,
    /// Its parsed value.
    pub value: T,
}

impl<T> Deref for Observed<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<'h, T: Observation> Observed<'h, T> {
    /// Returns every observation of this type, in order of time.
    ///
    /// # Errors
    /// Returns the line of the first one that is malformed.
    pub fn all(history: &'h History) -> Result<Vec<Self>, CheckError> {
        let mut all = Vec::new();
        for (position, op) in history.ops().iter().enumerate() {
            if T::is(op) {
                let value = T::deserialize(op.value.to_json().as_ref()).map_err(|error| {
                    let reason = format!("malformed {}: {error}", T::NAME);
                    HistoryError::new(history.line_of(position), reason)
                })?;
                all.push(Self { op, value });
            }
        }
        Ok(all)
    }
}

impl<'h> Facts<'h> {
    /// Parses `history`.
    ///
    /// # Errors
    /// Returns an error if another workload recorded it, or if an observation is malformed.
    pub fn new(history: &'h History) -> Result<Self, CheckError> {
        let missing = || HistoryError::new(1, "the header has no valid `pipeline` field");
        let header = history.header().ok_or_else(missing)?;
        let info = header.pipeline.clone().ok_or_else(missing)?;
        let [input_log, output_log] = final_reads(history, header, &info)?;
        let drain = Observed::<Drain>::all(history)?.pop();
        let consuming = Observed::<Consuming>::all(history)?;
        let mut facts = Self {
            timeline: Timeline::new(history),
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
            faults: FaultWindow::from_ops(history.ops().iter()),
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
        self.header.instances.iter().any(|it| it == name)
    }

    /// Returns whether the subject fetches its inputs from topics.
    pub(super) fn is_consumed(&self) -> bool {
        self.header.app.as_ref().is_none_or(|it| it.input.is_none())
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
        let mut dependencies = self.header.app.iter().flat_map(|it| &it.dependencies);
        let links = &fault.injection.impaired;
        dependencies.any(|name| links.iter().any(|(_, to)| to == name))
    }

    /// Returns whether `fault` started the spare instance.
    pub(super) fn adds_instance(&self, fault: &FaultWindow) -> bool {
        fault.fault == RESCALE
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
    pub(super) fn permit_if_broker_loss(&self, finding: Anomaly) -> Anomaly {
        BrokerLoss::permit(self.broker_loss.as_ref(), finding)
    }

    /// Only the input topic is monitored. It has the same brokers as the output and internal topics.
    fn find_broker_loss(&self) -> Option<BrokerLoss> {
        const UNOBSERVED: &str = "the brokers may have lost committed records of a topic whose leaders and ISRs were not observed";
        let loss = |reason: &str, is_unproven| BrokerLoss {
            reason: reason.to_owned(),
            is_unproven,
        };
        let guarantees = &self.header.guarantees;
        let reason = guarantees.permits("vanished-read", Scope::Any)?;
        let hits_broker =
            |fault: &FaultWindow| fault.targets.iter().any(|name| !self.is_instance(name));
        let Some(settings) = &guarantees.settings else {
            return (self.faults.iter().any(hits_broker)).then(|| loss(reason, false));
        };
        let cause = self.timeline.explain_any(settings, 0, u64::MAX, true);
        let may_truncate = |fault: &FaultWindow| {
            hits_broker(fault)
                && (fault.description.can_destroy_data() || settings.allows_unclean_election())
        };
        match cause.permission {
            Permission::Permitted => Some(loss(&cause.evidence, false)),
            _ => (self.faults.iter().any(may_truncate)).then(|| loss(UNOBSERVED, true)),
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
        let drain = self.drain.as_ref().filter(|it| !it.drained)?.op;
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
) -> Result<[FinalRead<'h>; 2], CheckError> {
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
