//! Counts the outputs of each input, and groups the affected inputs into offset ranges.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Outcome;

use crate::input_requests::InputRequests;
use crate::{Facts, FinalRead, Input, Probes, input};

/// Records of one input partition that have the same number of outputs.
#[derive(Clone, Copy)]
pub(super) struct InputRange<'f> {
    pub first: &'f Input<'f>,
    pub last: &'f Input<'f>,
    /// -1 if the input has no known offset.
    pub first_offset: i64,
    /// Inclusive.
    pub last_offset: i64,
    /// The number of outputs of each record.
    pub outputs: u32,
    /// The number of records, which is less than the number of offsets if the range has holes.
    pub count: u64,
}

impl InputRange<'_> {
    /// Returns the ids of those `parts` that were joined to this range. The parts are in offset order.
    pub fn ids_of(&self, facts: &Facts<'_>, parts: &[Self]) -> Vec<i64> {
        let partition = self.first.partition;
        let start = parts.partition_point(|part| {
            (part.first.partition, part.first_offset) < (partition, self.first_offset)
        });
        let joined = parts[start..].iter().take_while(|part| {
            part.first.partition == partition && part.last_offset <= self.last_offset
        });
        let mut ids = Vec::new();
        for part in joined {
            let records = facts
                .input_log
                .records_from(partition, part.first_offset)
                .iter();
            let records = records.take_while(|record| record.offset <= part.last_offset);
            ids.extend(records.map(|record| record.id));
        }
        ids
    }

    /// Appends this range to `ranges`, as part of the last one if they are alike and `may_join`.
    pub fn append_to(self, ranges: &mut Vec<Self>, may_join: impl Fn(&Self) -> bool) {
        match ranges.last_mut() {
            Some(range)
                if range.first.partition == self.first.partition
                    && range.outputs == self.outputs
                    && may_join(range) =>
            {
                range.last = self.last;
                range.last_offset = self.last_offset;
                range.count += self.count;
            }
            _ => ranges.push(self),
        }
    }
}

/// Numbers of inputs, by what happened to them.
#[derive(Default)]
pub(super) struct Tally<'f> {
    /// Stored inputs without an output.
    pub missing: Vec<InputRange<'f>>,
    /// Inputs with more outputs than copies in the input topic.
    pub repeated: Vec<InputRange<'f>>,
    pub acked: u64,
    /// Inputs with at least one output.
    pub delivered: u64,
    /// Inputs with more than one output, whatever the cause.
    pub duplicated: u64,
    /// The acknowledged inputs among `missing`.
    pub missing_acked: u64,
    /// Acknowledged inputs that are not in the input topic.
    pub lost_by_broker: u64,
    /// Those of `lost_by_broker` that have no output.
    pub undelivered_by_broker: u64,
    /// Acknowledged inputs without an output that the subject may have had no chance to read.
    pub unverified: u64,
    /// Acknowledged probes that precede the first output of their partition. A consumer with
    /// `auto.offset.reset=latest` never receives them.
    pub skipped_probes: u64,
    /// Acknowledged inputs that have no output and need none, such as those that a filter drops.
    pub exempt: u64,
    /// The highest offset that has an output, by input partition.
    pub last_delivered: BTreeMap<&'f str, i64>,
}

impl<'f> Tally<'f> {
    pub fn new(
        facts: &'f Facts<'_>,
        output: &FinalRead<'_>,
        requests: Option<&InputRequests<'_>>,
    ) -> Self {
        let stored = facts.stored_copies();
        let outputs = facts.copies_in(output);
        let offsets = input_offsets(facts);
        let mut order = Vec::from_iter(0..facts.inputs.len());
        order.sort_by_key(|&index| (facts.inputs[index].partition, offsets[index]));
        let mut tally = Self::default();
        let mut probes = Probes::new(facts.first_id.unwrap_or(i64::MAX));
        for index in order {
            let input = &facts.inputs[index];
            let offset = offsets[index].unwrap_or(-1);
            let record = InputRange {
                first: input,
                last: input,
                first_offset: offset,
                last_offset: offset,
                outputs: facts.expected.deliveries(input.id, outputs[index]),
                count: 1,
            };
            let was_sent = requests.is_some_and(|requests| !requests.sends(input.id).is_empty());
            let was_handled = stored[index] > 0 && (record.outputs > 0 || was_sent);
            let is_skipped_probe = probes.is_skipped(input.partition, input.id, was_handled);
            tally.add(facts, record, stored[index], is_skipped_probe);
        }
        tally
    }

    pub fn missing_count(&self) -> u64 {
        self.missing.iter().map(|range| range.count).sum()
    }

    /// Adds the next record in offset order, of which the input topic has `stored` copies.
    fn add(
        &mut self,
        facts: &Facts<'_>,
        record: InputRange<'f>,
        stored: u32,
        is_skipped_probe: bool,
    ) {
        let input = record.first;
        let acked = u64::from(input.outcome == Outcome::Ok);
        let is_lost_by_broker = stored == 0 && input::must_be_stored(facts, input);
        self.acked += acked;
        self.delivered += u64::from(record.outputs > 0);
        self.duplicated += u64::from(record.outputs > 1);
        self.lost_by_broker += u64::from(is_lost_by_broker);
        if record.outputs > 0 && stored > 0 {
            self.last_delivered
                .insert(input.partition, record.last_offset);
        }
        if record.outputs > 0 {
            if record.outputs > stored.max(1) {
                append(&mut self.repeated, record);
            }
            return;
        }
        if is_lost_by_broker {
            self.undelivered_by_broker += 1;
            return;
        }
        if facts.expected.count(input.id) == 0 {
            self.exempt += acked;
            return;
        }
        if is_skipped_probe {
            self.skipped_probes += acked;
        } else if stored > 0 && was_awaited(facts, &record) {
            self.missing_acked += acked;
            append(&mut self.missing, record);
        } else {
            self.unverified += acked;
        }
    }
}

/// Returns the first stored offset of each input, or else its acknowledged offset.
pub(super) fn input_offsets(facts: &Facts<'_>) -> Vec<Option<i64>> {
    let mut offsets = Vec::from_iter(facts.inputs.iter().map(|input| input.offset));
    for record in facts.input_log.partitions.values().flatten().rev() {
        if let Some(index) = facts.input_index(record.id) {
            offsets[index] = Some(record.offset);
        }
    }
    offsets
}

/// Returns whether the drain waited for `record`. A send that timed out can be appended after the drain,
/// and a group that commits still gets the records that it has not committed.
fn was_awaited(facts: &Facts<'_>, record: &InputRange<'_>) -> bool {
    let Some(drain) = &facts.drain else {
        return false;
    };
    let (partition, offset) = (record.first.partition, record.first_offset);
    let end = drain.end.get(partition);
    end.is_some_and(|end| offset < *end) && !facts.is_pending(partition, offset)
}

fn append<'f>(ranges: &mut Vec<InputRange<'f>>, next: InputRange<'f>) {
    next.append_to(ranges, |range| {
        range.last_offset.checked_add(1) == Some(next.first_offset)
    });
}
