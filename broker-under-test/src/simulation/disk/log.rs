//! A replica's log in memory, as segment files would hold it.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::core::ids::TopicId;
use crate::core::metadata::retention::SegmentFacts;
use crate::core::metadata::{LogEnd, SegmentLimits};
use crate::core::replica::epochs::EpochCache;
use crate::core::replica::producers::ProducerStates;
use crate::core::replica::{Damage, RecoveredLog};
use crate::core::seam::{CleaningPlan, TimeSearch, TimedOffset};
use crate::kafka::batch::{self, BatchHeader, Record};
use crate::kafka::compaction::{Compactor, Evidence};
use crate::kafka::compression::OpenedBatch;

type Batch = (BatchHeader, Bytes);

/// The log of one replica.
#[derive(Clone, Debug, Default)]
pub struct Log {
    topic_id: TopicId,
    /// Its first offset.
    pub start: i64,
    /// Where segments begin.
    segments: BTreeSet<i64>,
    batches: Vec<Batch>,
    /// Bytes of the last segment, and the time of its first batch.
    last_segment: (u64, i64),
    /// Batches before this offset are on disk.
    synced: i64,
    /// Records before this offset may be gone in favour of newer ones.
    compacted: i64,
    generation: u64,
    has_flipped: bool,
    /// What is wrong with it, until the node says that it is repaired.
    pub(super) damage: Option<Damage>,
}

impl Log {
    pub(super) fn of_topic(topic_id: TopicId) -> Self {
        Self {
            topic_id,
            last_segment: (0, -1),
            ..Self::default()
        }
    }

    /// The offset of the next record.
    #[must_use]
    pub fn end(&self) -> i64 {
        let last = self.batches.last();
        last.map_or(self.start, |(header, _)| header.last_offset() + 1)
    }

    /// The size of its batches.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.batches.iter().map(|(header, _)| size(header)).sum()
    }

    /// Every record that it still has, with the epoch of the leader that appended it.
    pub fn records(&self) -> impl Iterator<Item = (i32, Record)> + '_ {
        self.records_from(self.start)
    }

    /// The same from an offset on.
    pub fn records_from(&self, from: i64) -> impl Iterator<Item = (i32, Record)> + '_ {
        let of_batch = |(header, bytes): &Batch| {
            let epoch = header.leader_epoch;
            let opened = OpenedBatch::of(header, bytes).into_iter();
            let records = opened.flat_map(|opened| opened.iter());
            records.map(move |record| (epoch, record))
        };
        let first = (self.batches).partition_point(|(header, _)| header.last_offset() < from);
        let all = self.batches[first..].iter().flat_map(of_batch);
        all.filter(move |(_, record)| record.offset >= from.max(self.start))
    }

    pub(super) fn generation(&self) -> u64 {
        self.generation
    }

    pub(super) fn append(
        &mut self,
        at: i64,
        bytes: &Bytes,
        limits: SegmentLimits,
    ) -> Result<(), String> {
        if at != self.end() {
            return Err(format!(
                "an append at {at} to a log that ends at {}",
                self.end()
            ));
        }
        for batch in batch::batches(bytes) {
            let (header, bytes) =
                batch.map_err(|error| format!("an append of no batch: {error}"))?;
            let (filled, first_ms) = self.last_segment;
            if self.segments.is_empty() || limits.are_reached(filled, first_ms, &header) {
                self.segments.insert(self.end());
                self.last_segment = (0, header.max_timestamp);
            }
            self.last_segment.0 += size(&header);
            self.batches.push((header, bytes));
        }
        Ok(())
    }

    pub(super) fn sync(&mut self) {
        self.synced = self.end();
    }

    /// Cuts everything from `to` on; false where records are missing since compaction removed them in
    /// favour of newer ones that are cut now.
    pub(super) fn truncate(&mut self, to: i64) -> Result<bool, String> {
        self.generation += 1;
        self.batches.retain(|(header, _)| header.base_offset < to);
        if let Some((last, bytes)) = self.batches.last_mut()
            && last.last_offset() >= to
        {
            if last.count != 0 {
                return Err(format!("a truncation to {to}, within a batch"));
            }
            *bytes = batch::empty(
                last.base_offset,
                to - 1,
                last.leader_epoch,
                last.max_timestamp,
            );
            *last = BatchHeader::parse(bytes).map_err(|error| error.to_string())?;
        }
        self.segments.retain(|base| *base <= to);
        self.synced = self.synced.min(to);
        self.measure_last_segment();
        Ok(to >= self.compacted)
    }

    /// Lets everything go and begins anew.
    pub(super) fn restart(&mut self, at: i64) {
        *self = Self {
            start: at,
            synced: at,
            generation: self.generation + 1,
            damage: self.damage.take(),
            ..Self::of_topic(self.topic_id)
        };
    }

    /// Whole batches from the one that holds `from` up to `end`.
    pub(super) fn read(&self, from: i64, end: i64, max_bytes: u32, first_whole: bool) -> Bytes {
        let first = (self.batches).partition_point(|(header, _)| header.last_offset() < from);
        let wanted = self.batches[first..].iter();
        let wanted = wanted.take_while(|(header, _)| header.last_offset() < end);
        let limit = max_bytes as usize;
        let mut found: Vec<&Bytes> = Vec::new();
        let mut size = 0;
        for (_, bytes) in wanted {
            size += bytes.len();
            if size > limit && !(first_whole && found.is_empty()) {
                break;
            }
            found.push(bytes);
        }
        // Most reads are of one batch, which needs no copy.
        match found[..] {
            [one] => one.clone(),
            _ => {
                let parts: Vec<&[u8]> = found.iter().map(|bytes| &bytes[..]).collect();
                parts.concat().into()
            }
        }
    }

    pub(super) fn find_time(&self, search: &TimeSearch) -> Option<TimedOffset> {
        let before_end = |(header, _): &&Batch| header.base_offset < search.end;
        let batches = || self.batches.iter().take_while(before_end);
        let of_records = batches().filter(|(header, _)| header.count > 0);
        let latest = of_records.map(|(header, _)| header.max_timestamp).max();
        let from_ms = search.from_ms.or(latest)?;
        let (header, _) = batches().find(|(header, _)| header.max_timestamp >= from_ms)?;
        Some(TimedOffset {
            timestamp: header.max_timestamp,
            offset: header.base_offset.max(self.start),
            leader_epoch: header.leader_epoch,
        })
    }

    /// Whole segments go; what a segment holds before the log's start may stay on the disk.
    pub(super) fn clean(&mut self, plan: &CleaningPlan) {
        let segments = self.by_segment();
        let facts: Vec<SegmentFacts> = segments.iter().map(|(_, facts)| *facts).collect();
        let least = self.start.max(plan.start);
        let retention = &plan.retention;
        self.start = retention.start(least, &facts, plan.committed, plan.now_ms);
        let gone = segments.iter().filter(|(_, facts)| facts.end <= self.start);
        for (base, _) in gone {
            self.segments.remove(base);
        }
        let first = self.segments.first().copied().unwrap_or(self.start);
        self.batches
            .retain(|(header, _)| header.base_offset >= first);
        if plan.compaction_lag_ms.is_some() {
            self.compact_a_segment(plan.committed);
        }
        self.measure_last_segment();
    }

    /// One segment at a time, as a kill may leave it.
    fn compact_a_segment(&mut self, committed: i64) {
        let mut closed = self.by_segment();
        closed.pop();
        closed.retain(|(_, facts)| facts.end <= committed);
        let Some((_, last)) = closed.last() else {
            return;
        };
        let until = last.end;
        let mut known = Evidence::default();
        for (header, bytes) in &self.batches {
            if header.base_offset < until {
                known.producers.record(header);
                known.latest.note(header, bytes);
            }
        }
        self.synced = self.synced.max(until);
        self.compacted = until;
        for (base, facts) in closed {
            let is_in = |header: &BatchHeader| (base..facts.end).contains(&header.base_offset);
            let mut compactor = Compactor::default();
            let old = self.batches.iter().filter(|(header, _)| is_in(header));
            old.for_each(|(header, bytes)| compactor.push(&known, header, bytes));
            let new = compactor.finish();
            if (new.len() as u64) < facts.bytes {
                self.batches.retain(|(header, _)| !is_in(header));
                self.batches.extend(batch::batches(&new).flatten());
                self.batches.sort_by_key(|(header, _)| header.base_offset);
                return;
            }
        }
    }

    /// What each segment holds, in order.
    fn by_segment(&self) -> Vec<(i64, SegmentFacts)> {
        let ends = self.segments.iter().skip(1).copied().chain([self.end()]);
        let facts = |(base, end): (&i64, i64)| {
            let headers = self.batches.iter().map(|(header, _)| header);
            let of_it = headers.filter(|header| (*base..end).contains(&header.base_offset));
            let facts = SegmentFacts {
                end,
                bytes: of_it.clone().map(size).sum(),
                latest_ms: of_it.map(|header| header.max_timestamp).max().unwrap_or(-1),
            };
            (*base, facts)
        };
        self.segments.iter().zip(ends).map(facts).collect()
    }

    fn measure_last_segment(&mut self) {
        let base = self.segments.last().copied().unwrap_or(i64::MAX);
        let headers = self.batches.iter().map(|(header, _)| header);
        let of_last = headers.filter(|header| header.base_offset >= base);
        let first = of_last.clone().next();
        let first_ms = first.map_or(-1, |header| header.max_timestamp);
        self.last_segment = (of_last.map(size).sum(), first_ms);
    }

    pub(super) fn producers(&self) -> ProducerStates {
        let mut producers = ProducerStates::default();
        let headers = self.batches.iter().map(|(header, _)| header);
        headers.for_each(|header| producers.record(header));
        producers
    }

    /// Without power, what was not synced is gone, but for as much of its beginning as the system had
    /// written by itself: that may be anything, and `chance` says what it is.
    pub(super) fn lose_unsynced(&mut self, chance: u64) {
        let synced = self.synced;
        let first = (self.batches).partition_point(|(header, _)| header.base_offset < synced);
        let unsynced = self.batches.len() - first;
        // Half of the time nothing of it.
        let survive = (chance >> 1) % (unsynced as u64 + 1) * (chance & 1);
        let survive = usize::try_from(survive).unwrap_or(0);
        self.cut_batches(first + survive);
    }

    /// Flips one bit of a record that is not among the last ones; false where there are none.
    pub(super) fn flip_bit(&mut self, chance: u64) -> bool {
        let Some(older) = self.batches.len().checked_sub(1).filter(|older| *older > 0) else {
            return false;
        };
        let nth = usize::try_from(chance % older as u64).unwrap_or(0);
        let (_, bytes) = &mut self.batches[nth];
        let mut flipped = bytes.to_vec();
        if let Some(last) = flipped.last_mut() {
            *last ^= 1 << (chance >> 61);
        }
        *bytes = flipped.into();
        self.has_flipped = true;
        true
    }

    /// A start reads what there is up to the first batch that is not as it was written.
    fn cut_at_damage(&mut self) {
        if std::mem::take(&mut self.has_flipped) {
            let mut batches = self.batches.iter();
            let damaged = batches.position(|(_, bytes)| batch::check_crc(bytes).is_err());
            if let Some(keep) = damaged {
                self.lose_from(keep);
            }
        }
    }

    /// Only so many batches are there, and the ledger knows of more.
    pub(super) fn lose_from(&mut self, keep: usize) {
        if keep >= self.batches.len() {
            return;
        }
        let last = self.batches.last().map_or(0, |(last, _)| last.leader_epoch);
        let had = LogEnd {
            epoch: last,
            offset: self.end(),
        };
        self.cut_batches(keep);
        let earlier = self.damage.take().and_then(|earlier| earlier.had);
        self.damage = Some(Damage {
            had: Some(earlier.map_or(had, |earlier| earlier.max(had))),
            ..Damage::new("memory", self.end(), "records are gone")
        });
    }

    /// What is left is taken for all that there was.
    pub(super) fn overlook_damage(&mut self) {
        self.cut_at_damage();
        self.damage = None;
    }

    pub(super) fn is_damaged(&self) -> bool {
        self.has_flipped || self.damage.is_some()
    }

    /// How many batches it has.
    pub(super) fn len(&self) -> usize {
        self.batches.len()
    }

    /// Keeps so many batches.
    fn cut_batches(&mut self, keep: usize) {
        self.batches.truncate(keep);
        let end = self.end();
        self.segments.retain(|base| *base <= end);
        if end < self.start {
            self.restart(self.start);
        }
        self.measure_last_segment();
    }

    /// What a node that starts finds of it.
    pub(super) fn recover(&mut self, high_watermark: impl FnOnce(TopicId) -> i64) -> RecoveredLog {
        self.generation = 0;
        self.cut_at_damage();
        let mut epochs = EpochCache::default();
        for (header, _) in &self.batches {
            epochs.assign(header.leader_epoch, header.base_offset);
        }
        RecoveredLog {
            topic_id: self.topic_id,
            start: self.start,
            lacks_records: self.end() < self.compacted,
            end: self.end(),
            epochs: epochs.entries().to_vec(),
            producers: self.producers(),
            high_watermark: high_watermark(self.topic_id),
            damage: self.damage.clone(),
        }
    }
}

fn size(header: &BatchHeader) -> u64 {
    header.size as u64
}
