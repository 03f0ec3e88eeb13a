//! Checks each read against the known state of its partition.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::timeline::Leaders;

use super::client::Client;
use super::escalation::Escalation;
use super::event::FetchResponse;
use super::floors::MAX_OFFSET;
use super::offsets::Slot;
use super::partition::Partition;
use super::replicas::{Cursor, FinalLog, Mismatch};
use super::survey::Places;
use super::tally::Tally;
use super::values::{SendState, Values};
use super::watermarks::{Contradiction, WatermarkSample};

/// A successful read.
#[derive(Clone, Copy)]
pub(super) struct Read<'r> {
    pub process: u32,
    pub partition: u32,
    /// The partition's key.
    pub name: &'r str,
    pub response: &'r FetchResponse,
    pub records: &'r [(i64, i64)],
    /// The stream's event counts at the invocation and the completion.
    pub invoked: u64,
    pub completed: u64,
    pub time: u64,
    /// The partition's floors at the invocation.
    pub acked: i64,
    pub key: i64,
}

impl Read<'_> {
    /// Returns whether a record that was acknowledged earlier is not below the high watermark.
    #[inline]
    pub(super) fn is_stale(&self) -> bool {
        (0..=self.acked).contains(&self.response.hw)
    }
}

/// The state that all partitions share.
pub(super) struct SharedState<'s> {
    pub clients: &'s mut [Client],
    pub values: &'s mut Values,
    pub tally: &'s mut Tally,
    pub leaders: &'s Leaders,
}

impl Partition {
    /// Checks a successful read, and returns the last offset that its consumer has now read.
    #[inline]
    pub(super) fn end_read(
        &mut self,
        read: &Read<'_>,
        shared: &mut SharedState<'_>,
    ) -> Result<i64, Escalation> {
        let response = read.response;
        let records = trim_to_fetch_offset(response, read.records);
        if response.from < 0
            || records
                .last()
                .is_some_and(|&(offset, _)| offset > MAX_OFFSET)
        {
            return Err(Escalation::Unsupported("an offset that is out of range"));
        }
        let is_compacted = self
            .cleanup
            .is_some_and(|cleanup| cleanup.compacted_keys.is_some());
        if is_compacted && has_gaps(response.from, records) {
            return Err(Escalation::Unsupported(
                "a read of a compacted part of the log",
            ));
        }
        if response.is_final {
            self.track_final_read(response, records);
        }
        let kept = self.without_missing(records, &shared.values.places)?;
        self.compare(read, kept, shared)?;
        let last_returned = records.last().map_or(-1, |&(offset, _)| offset);
        self.check_watermark(read, last_returned, shared.leaders)?;
        let last = kept.last().map_or(-1, |&(offset, _)| offset);
        self.floors.reached = self.floors.reached.max(last);
        self.floors.key = self.floors.key.max(2 * (last + 1));
        if !response.is_final {
            let tally = &mut *shared.tally;
            tally.consumed(response.hw, !records.is_empty());
            if response.hw >= 0 {
                let key = 2 * response.hw.min(MAX_OFFSET);
                tally.stale_reads += u64::from(read.is_stale());
                tally.refuted |= read.key > key;
                self.floors.key = self.floors.key.max(key);
            }
        }
        // Records below the fetch offset still count as observed for real-time lag.
        let returned = read.records.last().map(|&(offset, _)| offset);
        if let Some(returned) = returned {
            self.offset_times.record(returned, read.time);
        }
        Ok(returned.unwrap_or(response.from - 1))
    }

    /// Drops the trailing records that were later lost. They are no evidence about the surviving log.
    #[inline]
    fn without_missing<'r>(
        &self,
        records: &'r [(i64, i64)],
        places: &Places,
    ) -> Result<&'r [(i64, i64)], Escalation> {
        let [kept, rest] = places.split(records);
        if rest.is_empty() {
            return Ok(kept);
        }
        self.allow_missing()?;
        let is_tail = rest.iter().all(|&(_, value)| places.is_missing(value));
        if is_tail && records.is_sorted_by(|(earlier, _), (later, _)| earlier < later) {
            Ok(kept)
        } else {
            Err(Escalation::Unsupported("a loss in the middle of a read"))
        }
    }

    fn check_watermark(
        &mut self,
        read: &Read<'_>,
        last: i64,
        leaders: &Leaders,
    ) -> Result<(), Escalation> {
        let response = read.response;
        let contradiction = self.watermarks.check(WatermarkSample {
            replica: response.replica,
            incarnation: response.incarnation,
            leader_epoch: response.leader_epoch,
            hw: response.hw,
            last,
            invoked: read.invoked,
            completed: read.completed,
        });
        // As in the full checker, a follower's high watermark may fall when it truncates its log.
        let (epoch, replica) = (response.leader_epoch.into(), response.replica.into());
        if contradiction.is_some() && leaders.is_follower(read.name, epoch, replica) {
            return Ok(());
        }
        match contradiction {
            None => Ok(()),
            Some(Contradiction::HwRegression(_)) => {
                Err(Escalation::Anomaly(Anomaly::HwRegression, response.hw, 0))
            }
            Some(Contradiction::ReadAboveHw(returned)) => {
                Err(Escalation::Anomaly(Anomaly::ReadAboveHw, returned, 0))
            }
        }
    }

    fn track_final_read(&mut self, response: &FetchResponse, records: &[(i64, i64)]) {
        let same = |log: &FinalLog| log.replica == response.replica;
        let at = self.finals.iter().position(same).unwrap_or_else(|| {
            self.finals
                .push(FinalLog::new(response.replica, response.from));
            self.finals.len() - 1
        });
        let log = &mut self.finals[at];
        log.begin(response.from);
        if let Some(&(last, _)) = records.last() {
            log.next = log.next.max(last + 1);
        }
    }

    /// Compares `records` with the known values in bulk, and individually where they differ.
    #[inline]
    fn compare(
        &mut self,
        read: &Read<'_>,
        records: &[(i64, i64)],
        shared: &mut SharedState<'_>,
    ) -> Result<(), Escalation> {
        let Some(&(first, _)) = records.first() else {
            return Ok(());
        };
        let mut rest = records;
        let from = read.response.from;
        if from < self.offsets.open_from() {
            rest = self.compare_closed(read.process, from, records)?;
        } else if first > from {
            self.mark_skipped(from, first)?;
        }
        let mut expected = rest.first().map_or(first, |&(offset, _)| offset);
        while let Some(&(offset, value)) = rest.first() {
            if offset != expected {
                if offset < expected {
                    return Err(Escalation::Anomaly(
                        Anomaly::IntNonmonotonicPoll,
                        offset,
                        value,
                    ));
                }
                self.mark_skipped(expected, offset)?;
            }
            let run = self.offsets.run(offset);
            let equal = matching_prefix(run, offset, rest);
            if equal == 0 {
                self.check_new_record(read, offset, value, shared)?;
                rest = &rest[1..];
                expected = offset + 1;
            } else {
                self.offsets.mark_read(offset, equal);
                rest = &rest[equal..];
                expected = offset + equal as i64;
            }
        }
        Ok(())
    }

    /// Checks a record that is new at its offset or conflicts with the known value.
    fn check_new_record(
        &mut self,
        read: &Read<'_>,
        offset: i64,
        value: i64,
        shared: &mut SharedState<'_>,
    ) -> Result<(), Escalation> {
        let previous = self.offsets.insert(offset, value, true);
        match previous.map_err(|_| Escalation::Unsupported("offsets that are too far apart"))? {
            Slot::Empty => {}
            Slot::Absent => return Err(Escalation::Anomaly(Anomaly::PollSkip, offset, value)),
            Slot::Occupied(_) | Slot::Closed => {
                return Err(Escalation::Anomaly(
                    Anomaly::InconsistentOffsets,
                    offset,
                    value,
                ));
            }
        }
        if self.barriers.contains(&value) {
            return Ok(());
        }
        let phantom = Escalation::Anomaly(Anomaly::PhantomRead, offset, value);
        let (reached, submission) = match shared.values.state(value) {
            SendState::Unsent => return Err(phantom),
            SendState::Settled => {
                return Err(Escalation::Anomaly(Anomaly::Duplicate, offset, value));
            }
            SendState::Open(process) => {
                let sender = shared.clients.get_mut(process as usize);
                let sender = sender.filter(|sender| sender.partition == read.partition);
                let sender = sender.ok_or(phantom)?;
                sender.read_offset = offset;
                (sender.floors.reached, sender.submission())
            }
            SendState::AwaitingOffset => {
                let send = self.unlocated.remove(&value).ok_or(phantom)?;
                self.mark_present((offset, value), send.ack_status, shared.tally);
                (send.reached, send.submission)
            }
        };
        if offset <= reached {
            return Err(Escalation::Anomaly(Anomaly::RealtimeOrder, offset, value));
        }
        self.order.insert(submission, (offset, value), false)?;
        if self.barrier.is_some_and(|barrier| offset > barrier) {
            self.late.insert(value);
        }
        shared.values.mark_stored(value);
        Ok(())
    }

    /// Records that a read skipped the offsets `from..to`, which must have no known records.
    fn mark_skipped(&mut self, from: i64, to: i64) -> Result<(), Escalation> {
        if to - from > 1 << 16 {
            return Err(Escalation::Unsupported("offsets that are too far apart"));
        }
        for offset in from..to {
            match self.offsets.get(offset) {
                Slot::Absent => {}
                Slot::Empty => {
                    let result = self.offsets.mark_skipped(offset);
                    result
                        .map_err(|_| Escalation::Unsupported("offsets that are too far apart"))?;
                }
                Slot::Occupied(value) => {
                    return Err(Escalation::Anomaly(Anomaly::PollSkip, offset, value));
                }
                Slot::Closed => {
                    return Err(Escalation::Unsupported("a read that skips old records"));
                }
            }
        }
        Ok(())
    }

    /// Checks the records in closed blocks by fingerprint, and returns the remaining records.
    fn compare_closed<'r>(
        &mut self,
        process: u32,
        from: i64,
        records: &'r [(i64, i64)],
    ) -> Result<&'r [(i64, i64)], Escalation> {
        let escalation = |mismatch| match mismatch {
            Mismatch::Differs => Escalation::Anomaly(Anomaly::InconsistentOffsets, from, 0),
            Mismatch::Partial => Escalation::Unsupported("a partial read of old records"),
        };
        if from < self.offsets.start() {
            return Err(Escalation::Unsupported(
                "a read below the lowest known offset",
            ));
        }
        let continued = self
            .cursors
            .get(&process)
            .filter(|cursor| cursor.continues(from));
        let mut cursor = continued.copied().unwrap_or(Cursor::at(from));
        if continued.is_none() && from % super::offsets::BLOCK != 0 {
            return Err(Escalation::Unsupported("a partial read of old records"));
        }
        let open = self.offsets.open_from();
        let mut last = from - 1;
        let mut read = 0;
        for &(offset, value) in records.iter().take_while(|&&(offset, _)| offset < open) {
            if offset <= last {
                return Err(Escalation::Anomaly(
                    Anomaly::IntNonmonotonicPoll,
                    offset,
                    value,
                ));
            }
            cursor
                .step(&self.offsets, offset, value)
                .map_err(escalation)?;
            last = offset;
            read += 1;
        }
        let rest = &records[read..];
        if let Some(&(first, _)) = rest.first() {
            cursor.skip_to(&self.offsets, open).map_err(escalation)?;
            self.cursors.remove(&process);
            self.mark_skipped(open, first)?;
        } else {
            self.cursors.insert(process, cursor);
        }
        Ok(rest)
    }
}

fn has_gaps(from: i64, records: &[(i64, i64)]) -> bool {
    let last = records.last();
    last.is_some_and(|&(offset, _)| offset.abs_diff(from) >= records.len() as u64)
}

/// Drops the records below the fetch offset, which a fetch returns as part of a whole batch.
#[inline]
pub(super) fn trim_to_fetch_offset<'r>(
    response: &FetchResponse,
    records: &'r [(i64, i64)],
) -> &'r [(i64, i64)] {
    match records.first() {
        Some(&(first, _)) if first < response.from => {
            let below = records
                .iter()
                .take_while(|&&(offset, _)| offset < response.from);
            &records[below.count()..]
        }
        _ => records,
    }
}

/// Returns the length of the prefix of `records` that matches `run`, starting at `offset`.
///
/// Nearly all records match, so they are compared eight at a time without branches.
#[inline]
fn matching_prefix(run: &[i64], offset: i64, records: &[(i64, i64)]) -> usize {
    const WIDTH: usize = 8;
    let mut equal = 0;
    for (known, returned) in run.chunks_exact(WIDTH).zip(records.chunks_exact(WIDTH)) {
        let mut differs = 0;
        for step in 0..WIDTH {
            let at = offset + (equal + step) as i64;
            let (returned_offset, returned_value) = returned[step];
            differs |= (known[step] ^ returned_value) | (at ^ returned_offset);
        }
        if differs != 0 {
            break;
        }
        equal += WIDTH;
    }
    let rest = run[equal..].iter().zip(&records[equal..]);
    let rest = rest.zip(offset + equal as i64..);
    equal += rest
        .take_while(|&((&known, &(actual, value)), at)| known == value && actual == at)
        .count();
    equal
}
