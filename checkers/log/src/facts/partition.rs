//! The sends, reads and final logs of one partition.
//!
//! The tables are built once and shared by all anomaly checks.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{Outcome, words};

use super::cleanup_bounds::CleanupBounds;
use super::final_log::FinalLog;
use super::ranks::Ranks;
use super::records::{Absence, Barrier, Event, Hole, NEVER, Read, Send, widen};

/// One partition's tables.
pub(crate) struct Partition<'h> {
    pub key: &'h str,
    /// Sends in invocation order.
    pub sends: Vec<Send>,
    /// Reads in invocation order.
    pub reads: Vec<Read<'h>>,
    /// Invocations and completions in history order.
    pub events: Vec<Event>,
    pub barrier: Option<Barrier>,
    pub finals: Vec<FinalLog<'h>>,
    /// The number of replicas that the final reads should cover, if known.
    pub replication_factor: Option<usize>,
    /// Whether no read records its fetch offset, as in histories from other tools.
    pub is_third_party: bool,
    /// The ranks of all acknowledged or read offsets.
    pub offsets: Ranks,
    /// The known log: the value at each offset rank.
    pub known: Vec<Option<i64>>,
    /// Known records that reads skipped.
    pub holes: Vec<Hole>,
    /// The (read row, record index) of each value that was never sent to this partition.
    pub phantoms: Vec<(u32, u32)>,
    /// The bounds on what retention and compaction may have removed.
    pub cleanup: CleanupBounds,
    /// The position of the operation which records that the cluster no longer had the topic.
    pub topic_gone: Option<u32>,
    values: Ranks,
    by_value: Vec<u32>,
}

impl<'h> Partition<'h> {
    pub(crate) fn new(key: &'h str) -> Self {
        Self {
            key,
            sends: Vec::new(),
            reads: Vec::new(),
            events: Vec::new(),
            barrier: None,
            finals: Vec::new(),
            replication_factor: None,
            is_third_party: true,
            offsets: Ranks::none(),
            known: Vec::new(),
            holes: Vec::new(),
            phantoms: Vec::new(),
            cleanup: CleanupBounds::default(),
            topic_gone: None,
            values: Ranks::none(),
            by_value: Vec::new(),
        }
    }

    /// Links each send to the reads that returned its record.
    pub(crate) fn link_reads(&mut self) {
        self.is_third_party = self.reads.iter().all(|read| read.info.is_none());
        self.index_values();
        self.index_reads();
    }

    /// Builds the remaining tables. Every partition's reads must be linked first.
    pub(crate) fn complete(&mut self) {
        self.find_barrier();
        self.assemble_finals();
        self.index_finals();
        self.index_offsets();
        self.build_known_log();
    }

    /// Returns the row of the send of `value`.
    #[inline]
    pub(crate) fn send_of(&self, value: i64) -> Option<usize> {
        let send = *self.by_value.get(self.values.rank(value)?)?;
        (send != NEVER).then_some(send as usize)
    }

    /// Returns the final logs that were read up to the barrier.
    pub(crate) fn complete_finals(&self) -> impl Iterator<Item = &FinalLog<'h>> {
        self.finals.iter().filter(|log| log.complete)
    }

    /// Returns whether at least one replica was read up to the barrier.
    pub(crate) fn has_final_log(&self) -> bool {
        self.reference().is_some()
    }

    /// Returns whether anything was sent. If a partition `may_not_exist`, a send must also have succeeded.
    pub(crate) fn needs_final_log(&self, may_not_exist: bool) -> bool {
        self.sends
            .iter()
            .any(|send| !send.barrier && (!may_not_exist || send.outcome == Outcome::Ok))
    }

    /// Returns the final log that the others are compared with.
    pub(crate) fn reference(&self) -> Option<&FinalLog<'h>> {
        self.complete_finals().next()
    }

    /// Returns the offset of a known record below the barrier that some final log does not cover.
    /// Loss or divergence at that offset would go unnoticed.
    pub(crate) fn uncovered_offset(&self) -> Option<i64> {
        let barrier = self.barrier?.offset;
        let consumed = self
            .sends
            .iter()
            .filter(|send| send.first_consumed != NEVER && send.absence.is_none());
        let consumed = consumed.filter_map(|send| Some((send.lowest_read_offset()?, send.value)));
        let kept = self.known.iter().enumerate();
        let kept = kept.filter_map(|(rank, value)| Some((self.offsets.number(rank), (*value)?)));
        let mut open = self.complete_finals().filter(|log| log.has_gaps());
        open.find_map(|log| {
            let mut known = consumed.clone().chain(kept.clone());
            known.find_map(|(offset, value)| {
                let unread = offset < barrier && !log.covers(offset);
                (unread && !self.is_removable(offset, value)).then_some(offset)
            })
        })
    }

    /// Returns whether `read` is part of a final log that `divergent-replicas` checks.
    pub(crate) fn compared_as_replica(&self, read: &Read<'h>) -> bool {
        read.is_final && self.has_final_log()
    }

    /// Returns whether an acknowledged record should be in the final logs but is in none.
    pub(crate) fn is_lost(&self, send: &Send) -> bool {
        send.acked_record() && !self.may_follow_barrier(send) && self.is_missing(send, send.offset)
    }

    /// Returns whether the record may be above the barrier, where nothing is checked. That is
    /// possible if its send completed after the barrier was sent, and did not report a lower
    /// offset.
    fn may_follow_barrier(&self, send: &Send) -> bool {
        let Some(barrier) = self.barrier else {
            return false;
        };
        let above = send.offset.is_none_or(|offset| offset > barrier.offset);
        above && barrier.invoke.is_none_or(|invoke| send.completion > invoke)
    }

    /// Returns a complete final log that would contain the record if it still existed.
    ///
    /// In a cleaned partition, this is the reference log unless cleanup explains the record's
    /// absence.
    pub(crate) fn covering_log(&self, send: &Send, offset: Option<i64>) -> Option<&FinalLog<'h>> {
        match send.absence {
            Some(Absence::Unexplained) => return self.reference(),
            Some(_) => return None,
            None => {}
        }
        self.complete_finals().find(|log| match offset {
            Some(offset) => log.covers(offset),
            None => log.gaps.is_empty(),
        })
    }

    /// Returns whether the final logs prove that the record is missing.
    pub(crate) fn is_missing(&self, send: &Send, offset: Option<i64>) -> bool {
        send.final_offsets.is_none() && self.covering_log(send, offset).is_some()
    }

    /// Returns whether the record can be used in order checks.
    ///
    /// It must be in a final log. If no final log is complete, it must have been read or
    /// acknowledged by more than the leader.
    pub(crate) fn is_orderable(&self, send: &Send) -> bool {
        if self.has_final_log() {
            return send.final_offsets.is_some();
        }
        send.read_offsets.is_some() || (send.acked() && !send.is_unreplicated())
    }

    /// Formats a value for a message. A barrier's value is internal to the harness and is not
    /// shown.
    pub(crate) fn describe(&self, value: i64) -> String {
        if self.is_barrier(value) {
            "the barrier".to_owned()
        } else {
            words::display(value)
        }
    }

    pub(crate) fn is_barrier(&self, value: i64) -> bool {
        let sent = self
            .send_of(value)
            .is_some_and(|row| self.sends[row].barrier);
        let known = self.barrier.and_then(|barrier| barrier.value);
        sent || known == Some(value)
    }

    /// Returns the lowest and highest known offset of a record that can be used in order checks.
    pub(crate) fn offset_range(&self, send: &Send) -> Option<(i64, i64)> {
        if !self.is_orderable(send) {
            return None;
        }
        let mut span = if self.has_final_log() {
            send.final_offsets
        } else {
            send.read_offsets
        };
        if !self.has_final_log()
            && send.acked()
            && let Some(offset) = send.offset
        {
            widen(&mut span, offset);
        }
        span
    }

    /// Returns the number of known records up to and including each offset rank.
    pub(crate) fn dense_indices(&self) -> Vec<u32> {
        let mut index = 0;
        let mut indices = Vec::with_capacity(self.known.len());
        for known in &self.known {
            index += u32::from(known.is_some());
            indices.push(index);
        }
        indices
    }

    fn index_values(&mut self) {
        self.values = Ranks::new(self.sends.iter().map(|send| send.value));
        self.by_value = vec![NEVER; self.values.len()];
        for (row, send) in self.sends.iter().enumerate() {
            if let Some(rank) = self.values.rank(send.value) {
                // A barrier is resent until it is acknowledged. Prefer the acknowledged send.
                if self.by_value[rank] == NEVER || send.outcome == Outcome::Ok {
                    self.by_value[rank] = row as u32;
                }
            }
        }
    }

    fn index_reads(&mut self) {
        let mut by_return: Vec<u32> = (0..self.reads.len() as u32)
            .filter(|&row| self.reads[row as usize].ok)
            .collect();
        by_return.sort_by_key(|&row| self.reads[row as usize].completion);
        for row in by_return {
            let read = &self.reads[row as usize];
            let records = read.records;
            let is_final = read.is_final;
            for (index, &(offset, value)) in records.iter().enumerate() {
                match self.send_of(value) {
                    Some(_) if read.uncommitted => {}
                    Some(send) => record_read(&mut self.sends[send], row, offset, is_final),
                    None => self.phantoms.push((row, index as u32)),
                }
            }
        }
    }

    fn find_barrier(&mut self) {
        let acked = self
            .sends
            .iter()
            .filter(|send| send.barrier && send.acked())
            .find_map(|send| {
                Some(Barrier {
                    offset: send.offset?,
                    value: Some(send.value),
                    invoke: Some(send.invoke),
                })
            });
        self.barrier = acked.or(self.barrier);
    }

    fn assemble_finals(&mut self) {
        let mut by_replica: BTreeMap<(i32, &str), Vec<u32>> = BTreeMap::new();
        for (row, read) in self.reads.iter().enumerate() {
            if read.ok && read.is_final {
                let replica = read.info.map_or(-1, |info| info.replica);
                let rows = by_replica.entry((replica, read.node)).or_default();
                rows.push(row as u32);
            }
        }
        self.finals = by_replica
            .values()
            .filter_map(|rows| FinalLog::assemble(rows, &self.reads, self.barrier))
            .collect();
    }

    fn index_finals(&mut self) {
        for log in &self.finals {
            for (offset, value) in log.records(&self.reads) {
                let rank = self.values.rank(value);
                let send = rank.and_then(|rank| self.by_value.get(rank).copied());
                if let Some(send) = send.and_then(|row| self.sends.get_mut(row as usize)) {
                    widen(&mut send.final_offsets, offset);
                }
            }
        }
    }

    fn index_offsets(&mut self) {
        let acked = self.sends.iter().filter_map(|send| send.offset);
        let read = self.reads.iter().flat_map(|read| read.records);
        self.offsets = Ranks::new(acked.chain(read.map(|&(offset, _)| offset)));
        self.known = vec![None; self.offsets.len()];
    }

    fn build_known_log(&mut self) {
        let mut known = std::mem::take(&mut self.known);
        if let Some(reference) = self.reference() {
            for (offset, value) in reference.records(&self.reads) {
                self.insert_known(&mut known, offset, value);
            }
        } else {
            self.infer_known(&mut known);
        }
        self.known = known;
    }

    fn infer_known(&self, known: &mut [Option<i64>]) {
        for send in &self.sends {
            let proves_commit = self.is_third_party || !send.is_unreplicated();
            if proves_commit && let Some(offset) = send.acked_offset() {
                self.insert_known(known, offset, send.value);
            }
        }
        for read in self
            .reads
            .iter()
            .filter(|read| (read.ok || self.is_third_party) && !read.uncommitted)
        {
            for &(offset, value) in read.records {
                self.insert_known(known, offset, value);
            }
        }
    }

    fn insert_known(&self, known: &mut [Option<i64>], offset: i64, value: i64) {
        if let Some(rank) = self.offsets.rank(offset) {
            known[rank].get_or_insert(value);
        }
    }
}

fn record_read(send: &mut Send, row: u32, offset: i64, is_final: bool) {
    if send.first_read == NEVER {
        send.first_read = row;
    }
    if !is_final && send.first_consumed == NEVER {
        send.first_consumed = row;
    }
    send.last_read = row;
    widen(&mut send.read_offsets, offset);
}
