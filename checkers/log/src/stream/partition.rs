//! The streaming state of one partition, and the checks on its sends.
//!
//! The first failed check raises a [`Suspicion`](super::Suspicion), and the partition's later
//! events are ignored.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::Cleanup;

use super::client::Client;
use super::escalation::Escalation;
use super::event::{Event, EventKind};
use super::floors::{Floors, MAX_OFFSET};
use super::offset_times::OffsetTimes;
use super::offsets::{Offsets, Slot};
use super::order::{ProducerOrder, Submission};
use super::replicas::{Cursor, FinalLog};
use super::tally::Tally;
use super::values::Values;
use super::watermarks::WatermarkTracker;

/// A completed send whose offset is not known yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct UnlocatedSend {
    pub(super) reached: i64,
    pub(super) ack_status: AckStatus,
    pub(super) submission: Option<Submission>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AckStatus {
    /// Acknowledged without an offset.
    Acked,
    /// Sent with acks=0.
    AcksZero,
    Unknown,
}

/// One partition's state.
pub(super) struct Partition {
    /// Whether the partition raised a suspicion and is no longer checked.
    pub escalated: bool,
    pub replication_factor: Option<usize>,
    pub cleanup: Option<Cleanup>,
    pub floors: Floors,
    pub barrier: Option<i64>,
    pub records_sent: u64,
    pub(super) offsets: Offsets,
    pub offset_times: OffsetTimes,
    /// Completed sends without a known offset, by value.
    pub(super) unlocated: BTreeMap<i64, UnlocatedSend>,
    pub(super) barriers: BTreeSet<i64>,
    pub(super) order: ProducerOrder,
    pub(super) watermarks: WatermarkTracker,
    pub(super) finals: Vec<FinalLog>,
    /// The cursors of the processes that are reading closed blocks.
    pub(super) cursors: BTreeMap<u32, Cursor>,
    pub(super) highest_acked: i64,
    pub(super) late: BTreeSet<i64>,
    /// The offset and value of each indeterminate record that was read.
    pub(super) recovered: Vec<(i64, i64)>,
}

impl Partition {
    pub(super) fn new() -> Self {
        Self {
            escalated: false,
            replication_factor: None,
            cleanup: None,
            floors: Floors::NONE,
            barrier: None,
            records_sent: 0,
            offsets: Offsets::default(),
            offset_times: OffsetTimes::default(),
            unlocated: BTreeMap::new(),
            barriers: BTreeSet::new(),
            order: ProducerOrder::default(),
            watermarks: WatermarkTracker::default(),
            finals: Vec::new(),
            cursors: BTreeMap::new(),
            highest_acked: -1,
            late: BTreeSet::new(),
            recovered: Vec::new(),
        }
    }

    /// Returns the first offset that is not in a closed block.
    #[cfg(test)]
    pub(super) fn open_from(&self) -> i64 {
        self.offsets.open_from()
    }

    #[inline]
    pub(super) fn begin_send(
        &mut self,
        event: &Event,
        values: &mut Values,
    ) -> Result<(), Escalation> {
        if event.barrier {
            self.barriers.insert(event.value);
            return Ok(());
        }
        if !values.send(event.value, event.process) {
            return Err(Escalation::Unsupported(
                "a value that is repeated or out of range",
            ));
        }
        self.records_sent += 1;
        Ok(())
    }

    /// Checks the completion of the open send of `client`.
    #[inline]
    pub(super) fn end_send(
        &mut self,
        event: &Event,
        client: &Client,
        values: &mut Values,
        tally: &mut Tally,
    ) -> Result<(), Escalation> {
        // A library's hidden retries matter only if they leave a second copy, which is detected.
        if event.attempts > 1 {
            return Err(Escalation::Unsupported("a send that was retried"));
        }
        if event
            .acks
            .is_some_and(|acks| (acks == 0) != client.acks_zero)
        {
            return Err(Escalation::Unsupported(
                "a send whose invocation and completion have different acks",
            ));
        }
        if client.read_offset >= 0 && event.kind == EventKind::SendOk && !client.acks_zero {
            self.order.acknowledge(client.read_offset, event.value)?;
        }
        match event.kind {
            EventKind::SendOk if event.offset >= 0 => {
                self.acknowledge(event, client, values, tally)
            }
            EventKind::SendOk => {
                let ack_status = if client.acks_zero {
                    AckStatus::AcksZero
                } else {
                    AckStatus::Acked
                };
                self.await_offset(client, ack_status, values, tally);
                Ok(())
            }
            EventKind::SendFailed if client.read_offset >= 0 => Err(Escalation::Anomaly(
                Anomaly::G1a,
                client.read_offset,
                event.value,
            )),
            EventKind::SendFailed => {
                values.fail(event.value);
                Ok(())
            }
            _ => {
                self.await_offset(client, AckStatus::Unknown, values, tally);
                Ok(())
            }
        }
    }

    #[inline]
    fn acknowledge(
        &mut self,
        event: &Event,
        client: &Client,
        values: &mut Values,
        tally: &mut Tally,
    ) -> Result<(), Escalation> {
        let (offset, value) = (event.offset, event.value);
        if offset > MAX_OFFSET {
            return Err(Escalation::Unsupported("an offset that is out of range"));
        }
        if client.acks_zero {
            return Err(Escalation::Unsupported("an offset for a send with acks=0"));
        }
        if values.places.is_missing(value) {
            values.mark_stored(value);
            tally.lost += 1;
            self.offset_times.record(offset, event.time);
            return self.allow_missing();
        }
        if offset <= client.floors.reached {
            return Err(Escalation::Anomaly(Anomaly::RealtimeOrder, offset, value));
        }
        if client.read_offset != offset {
            if client.read_offset >= 0 {
                return Err(Escalation::Anomaly(Anomaly::Duplicate, offset, value));
            }
            let previous = self.offsets.insert(offset, value, event.barrier);
            match previous.map_err(|_| Escalation::Unsupported("offsets that are too far apart"))? {
                Slot::Empty => {}
                Slot::Occupied(other) if other == value && event.barrier => {}
                Slot::Absent => return Err(Escalation::Anomaly(Anomaly::PollSkip, offset, value)),
                _ => {
                    return Err(Escalation::Anomaly(
                        Anomaly::InconsistentOffsets,
                        offset,
                        value,
                    ));
                }
            }
            self.order
                .insert(client.submission(), (offset, value), true)?;
            values.mark_stored(value);
        }
        if event.barrier {
            self.barrier.get_or_insert(offset);
        } else {
            self.highest_acked = self.highest_acked.max(offset);
        }
        tally.refuted |= client.floors.key > 2 * offset + 1;
        self.floors.reached = self.floors.reached.max(offset);
        self.floors.acked = self.floors.acked.max(offset);
        self.floors.key = self.floors.key.max(2 * offset + 1);
        self.offset_times.record(offset, event.time);
        Ok(())
    }

    /// Checks that a record that is observed now can be missing from the final logs only if it was
    /// lost. That does not hold in a compacted topic, or once a barrier has been sent.
    pub(super) fn allow_missing(&self) -> Result<(), Escalation> {
        let is_compacted = self
            .cleanup
            .is_some_and(|cleanup| cleanup.compacted_keys.is_some());
        if self.barrier.is_none() && self.barriers.is_empty() && !is_compacted {
            Ok(())
        } else {
            Err(Escalation::Unsupported(
                "a missing record that was compacted or followed the barrier",
            ))
        }
    }

    /// Records that a read returned a record that had no acknowledged offset.
    pub(super) fn mark_present(
        &mut self,
        record: (i64, i64),
        status: AckStatus,
        tally: &mut Tally,
    ) {
        match status {
            AckStatus::Unknown => self.recovered.push(record),
            _ => tally.read_unacknowledged = true,
        }
    }

    fn await_offset(
        &mut self,
        client: &Client,
        ack_status: AckStatus,
        values: &mut Values,
        tally: &mut Tally,
    ) {
        if self.barriers.contains(&client.value) {
            return;
        }
        if client.read_offset >= 0 {
            return self.mark_present((client.read_offset, client.value), ack_status, tally);
        }
        let unlocated = UnlocatedSend {
            reached: client.floors.reached,
            submission: client.submission(),
            ack_status,
        };
        self.unlocated.insert(client.value, unlocated);
        values.await_offset(client.value);
    }

    /// Treats a send that never completed as indeterminate.
    pub(super) fn abandon_send(
        &mut self,
        client: &Client,
        values: &mut Values,
        tally: &mut Tally,
    ) -> Result<(), Escalation> {
        if client.acks_zero {
            return Err(Escalation::Unsupported(
                "a send with acks=0 that never completed",
            ));
        }
        self.await_offset(client, AckStatus::Unknown, values, tally);
        Ok(())
    }

    /// Checks that the final reads are complete and account for every acknowledged record.
    pub(super) fn finish(&mut self, tally: &mut Tally) -> Result<(), Escalation> {
        self.order.finish()?;
        let unacked = self
            .unlocated
            .values()
            .filter(|send| send.ack_status == AckStatus::AcksZero);
        tally.missing_unacknowledged += unacked.count() as u64;
        tally.late += self.late.len() as u64;
        if self.records_sent == 0 {
            return Ok(());
        }
        let Some(barrier) = self.barrier else {
            return Err(Escalation::Unsupported("no acknowledged barrier"));
        };
        let acked = self
            .unlocated
            .values()
            .any(|send| send.ack_status == AckStatus::Acked);
        if self.cleanup.is_some() && self.finals.iter().any(|log| log.start > 0) {
            return Err(Escalation::Unsupported(
                "records below the log start offset",
            ));
        }
        let is_complete = |log: &&FinalLog| {
            log.next > barrier && !log.has_gap && log.start <= self.offsets.start()
        };
        let complete = self.finals.iter().filter(is_complete).count();
        let is_mid_block = |cursor: &Cursor| !cursor.is_verified(&self.offsets);
        if complete < self.replication_factor.unwrap_or(1) || complete < self.finals.len() {
            Err(Escalation::Unsupported(
                "replicas that were not read to the barrier",
            ))
        } else if acked || self.highest_acked > barrier || self.offsets.unread() > 0 {
            Err(Escalation::Unsupported(
                "acknowledged records that were never read",
            ))
        } else if self.cursors.values().any(is_mid_block) {
            Err(Escalation::Unsupported("a partial read of old records"))
        } else {
            Ok(())
        }
    }
}
