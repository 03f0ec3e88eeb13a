//! Per-partition key-value tables.
//!
//! A table is built on first use by applying the local log up to the high watermark.

use std::collections::{BTreeMap, BTreeSet};

use super::{Caller, respond};
use crate::core::bugs::Bug;
use crate::core::ids::{ReplicaId, TopicPartition};
use crate::core::io::{IoResult, Op, Output, ReaderKind};
use crate::core::messages::RegisterResponse;
use crate::core::metadata::Mode;
use crate::core::node::raft_effects::RaftId;
use crate::core::node::{IoContext, Node};
use crate::core::raft::Round;
use crate::core::registers::{ApplyResult, Cell, Registers};
use crate::record::batch;

/// The size of each log read.
const READ_BYTES: u32 = 1 << 20;
/// How long a table rejects requests after exceeding the memory limit.
const CLOSED_MS: u64 = 10_000;

/// A read that is waiting for records to be applied or for leadership confirmation.
#[derive(Clone, Debug)]
struct Reader {
    caller: Caller,
    key: String,
    /// Everything before this offset must be applied.
    until: i64,
    round: Option<Round>,
    deadline_ms: u64,
}

/// The key-value state of a partition and its pending requests.
#[derive(Clone, Debug, Default)]
struct Table {
    registers: Registers,
    /// Offset of the next record to apply.
    next: i64,
    is_reading: bool,
    /// The time until which the table stays closed after exceeding the memory limit.
    closed_until_ms: u64,
    /// Acknowledged writes that are waiting to be applied, by offset.
    writers: BTreeMap<i64, Caller>,
    readers: Vec<Reader>,
}

/// The key-value tables of a node.
#[derive(Debug, Default)]
pub(in crate::core::node) struct Tables(BTreeMap<TopicPartition, Table>);

impl Tables {
    /// Creates the partition's table if it does not exist.
    pub(crate) fn begin(&mut self, tp: &TopicPartition) {
        if !self.0.contains_key(tp) {
            self.0.insert(tp.clone(), Table::default());
        }
    }

    /// Returns `true` if the table recently exceeded the memory limit.
    pub(crate) fn is_closed(&self, tp: &TopicPartition, now_ms: u64) -> bool {
        self.0
            .get(tp)
            .is_some_and(|table| table.closed_until_ms > now_ms)
    }

    fn bytes(&self) -> usize {
        self.0.values().map(|table| table.registers.bytes()).sum()
    }
}

impl Node {
    /// Reads `key` at the local high watermark.
    pub(super) fn read_local(
        &mut self,
        caller: Caller,
        tp: &TopicPartition,
        key: String,
        out: &mut Vec<Output>,
    ) {
        if !self.is_recovery_complete(&self.replica_id(tp)) {
            let reason = "this replica has not recovered its high watermark yet";
            return respond(caller, RegisterResponse::rejected(reason), out);
        }
        self.read_up_to(caller, tp, key, None, out);
    }

    /// Reads `key` on the leader, observing all acknowledged writes.
    pub(super) fn read_newest(
        &mut self,
        caller: Caller,
        tp: &TopicPartition,
        key: String,
        out: &mut Vec<Output>,
    ) {
        let Some(replica) = self.replicas.get(tp) else {
            return;
        };
        let (mode, by_lease) = (
            replica.replication().mode,
            replica.replication().reads_by_lease,
        );
        if !replica.has_caught_up() {
            let reason = "the new leader's high watermark has not caught up yet";
            return respond(caller, RegisterResponse::rejected(reason), out);
        }
        let round = match mode {
            Mode::Raft if self.config.bugs.has(Bug::RaftReadWithoutQuorum) => Ok(None),
            Mode::Raft => self.confirm_leadership(tp, by_lease, out),
            _ if self.is_lease_expired() => Err(()),
            _ => Ok(None),
        };
        match round {
            Ok(round) => self.read_up_to(caller, tp, key, round, out),
            Err(()) => {
                let reason = "this node cannot confirm its leadership";
                respond(caller, RegisterResponse::rejected(reason), out);
            }
        }
    }

    /// Starts a leadership confirmation round. Returns `Ok(None)` if the lease makes it
    /// unnecessary.
    fn confirm_leadership(
        &mut self,
        tp: &TopicPartition,
        by_lease: bool,
        out: &mut Vec<Output>,
    ) -> Result<Option<Round>, ()> {
        let raft_id = RaftId::Group(self.replica_id(tp));
        let mut proof = Err(());
        self.with_raft_instance(&raft_id, out, |raft, now_ms, fx| {
            proof = if by_lease && raft.holds_lease(now_ms) {
                Ok(None)
            } else {
                raft.request_read_round().map(Some).ok_or(())
            };
            raft.replicate(now_ms, fx);
        });
        proof
    }

    fn read_up_to(
        &mut self,
        caller: Caller,
        tp: &TopicPartition,
        key: String,
        round: Option<Round>,
        out: &mut Vec<Output>,
    ) {
        let until = self
            .replicas
            .get(tp)
            .map_or(0, |replica| replica.high_watermark());
        let deadline_ms = self.now.mono_ms + self.config.timers.request_timeout_ms;
        self.tables.begin(tp);
        if self.tables.is_closed(tp, self.now.mono_ms) {
            return respond(
                caller,
                RegisterResponse::rejected(self.memory_limit_message()),
                out,
            );
        }
        if let Some(table) = self.tables.0.get_mut(tp) {
            table.readers.push(Reader {
                caller,
                key,
                until,
                round,
                deadline_ms,
            });
        }
        self.drive_table(tp, out);
    }

    pub(super) fn respond_when_applied(
        &mut self,
        tp: &TopicPartition,
        offset: i64,
        caller: Caller,
        out: &mut Vec<Output>,
    ) {
        match self.tables.0.get_mut(tp) {
            Some(table) if table.next <= offset => _ = table.writers.insert(offset, caller),
            _ => respond(
                caller,
                RegisterResponse::unknown("the write's result is no longer available"),
                out,
            ),
        }
        self.drive_table(tp, out);
    }

    /// Reads newly committed records and completes the reads that are ready.
    pub(in crate::core::node) fn drive_table(
        &mut self,
        tp: &TopicPartition,
        out: &mut Vec<Output>,
    ) {
        let is_closed = self.tables.is_closed(tp, self.now.mono_ms);
        let (Some(table), Some(replica)) = (self.tables.0.get_mut(tp), self.replicas.get(tp))
        else {
            return;
        };
        let (start, end) = (replica.log_start(), replica.high_watermark());
        table.next = table.next.max(start);
        if !table.is_reading && !is_closed && table.next < end {
            table.is_reading = true;
            let generation = replica.generation();
            let op = Op::Read {
                reader: ReaderKind::Node,
                log: tp.clone(),
                from: table.next,
                max_bytes: READ_BYTES,
                min_one_batch: true,
                end,
                generation,
            };
            let replica_id = self.replica_id(tp);
            self.io(
                IoContext::Table {
                    replica_id,
                    generation,
                },
                op,
                out,
            );
        }
        self.complete_reads(tp, out);
    }

    fn complete_reads(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) {
        let raft = self.groups.get(tp).map(|group| &group.raft);
        let Some(table) = self.tables.0.get_mut(tp) else {
            return;
        };
        let is_confirmed = |round| raft.is_some_and(|raft| raft.is_confirmed(round));
        let (next, registers) = (table.next, &table.registers);
        table.readers.retain(|reader| {
            let ready = reader.until <= next && reader.round.is_none_or(is_confirmed);
            if ready {
                respond(
                    reader.caller,
                    read_response(registers.get(&reader.key)),
                    out,
                );
            }
            !ready
        });
    }

    pub(in crate::core::node) fn on_table_read(
        &mut self,
        replica_id: &ReplicaId,
        generation: u64,
        done: IoResult,
        out: &mut Vec<Output>,
    ) {
        let known = self.replicas.get(&replica_id.tp);
        let is_same = known.is_some_and(|replica| {
            replica.topic_id() == replica_id.topic_id && replica.generation() == generation
        });
        let is_closed = self.tables.is_closed(&replica_id.tp, self.now.mono_ms);
        let Some(table) = self.tables.0.get_mut(&replica_id.tp) else {
            return;
        };
        table.is_reading = false;
        if let (IoResult::Read(bytes), true, false) = (done, is_same, is_closed) {
            for (header, batch) in batch::batches(&bytes).flatten() {
                for record in batch::records(&header, &batch) {
                    table.apply(&record, out);
                }
                table.next = table.next.max(header.last_offset() + 1);
            }
        }
        if self.tables.bytes() > self.config.register_bytes {
            self.evict_tables(out);
        }
        self.drive_table(&replica_id.tp, out);
    }

    /// Frees memory by evicting idle tables, which are rebuilt on demand. If that is not enough,
    /// closes the largest table.
    fn evict_tables(&mut self, out: &mut Vec<Output>) {
        let now_ms = self.now.mono_ms;
        let written: BTreeSet<&TopicPartition> = self.writes.partitions().collect();
        let is_needed = |tp: &TopicPartition, table: &Table| {
            table.is_in_use() || table.closed_until_ms > now_ms || written.contains(tp)
        };
        self.tables.0.retain(|tp, table| is_needed(tp, table));
        if self.tables.bytes() <= self.config.register_bytes {
            return;
        }
        let reason = self.memory_limit_message();
        let tables = self.tables.0.values_mut();
        let Some(table) = tables.max_by_key(|table| table.registers.bytes()) else {
            return;
        };
        let before = std::mem::take(table);
        table.closed_until_ms = now_ms + CLOSED_MS;
        table.is_reading = before.is_reading;
        for caller in before.writers.into_values() {
            respond(caller, RegisterResponse::unknown(&reason), out);
        }
        for reader in before.readers {
            respond(reader.caller, RegisterResponse::rejected(&reason), out);
        }
    }

    pub(in crate::core::node) fn memory_limit_message(&self) -> String {
        let max = self.config.register_bytes >> 20;
        format!("the key-value store exceeds its {max} MB share of --memory-limit")
    }

    /// Resets the table if it has applied records at or beyond the truncation offset `to`.
    pub(in crate::core::node) fn truncate_table(
        &mut self,
        tp: &TopicPartition,
        to: i64,
        out: &mut Vec<Output>,
    ) {
        let Some(table) = self.tables.0.get_mut(tp).filter(|table| table.next > to) else {
            return;
        };
        let is_reading = table.is_reading;
        let before = std::mem::take(table);
        (table.is_reading, table.readers) = (is_reading, before.readers);
        for caller in before.writers.into_values() {
            respond(
                caller,
                RegisterResponse::unknown("the log was truncated"),
                out,
            );
        }
    }

    /// Removes a deleted partition's table and fails its pending requests.
    pub(in crate::core::node) fn drop_table(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) {
        let Some(table) = self.tables.0.remove(tp) else {
            return;
        };
        for caller in table.writers.into_values() {
            respond(
                caller,
                RegisterResponse::unknown("the topic was deleted"),
                out,
            );
        }
        for reader in table.readers {
            respond(
                reader.caller,
                RegisterResponse::rejected("the topic was deleted"),
                out,
            );
        }
    }

    pub(in crate::core::node) fn tick_tables(&mut self, out: &mut Vec<Output>) {
        let now_ms = self.now.mono_ms;
        for table in self.tables.0.values_mut() {
            table.readers.retain(|reader| {
                let is_late = now_ms >= reader.deadline_ms;
                if is_late {
                    let reason = "timed out confirming leadership";
                    respond(reader.caller, RegisterResponse::rejected(reason), out);
                }
                !is_late
            });
        }
    }
}

impl Table {
    fn is_in_use(&self) -> bool {
        self.is_reading || !(self.readers.is_empty() && self.writers.is_empty())
    }

    fn apply(&mut self, record: &batch::Record, out: &mut Vec<Output>) {
        // A batch may start before the requested offset.
        if record.offset < self.next {
            return;
        }
        let applied = self.registers.apply(record);
        let Some(caller) = self.writers.remove(&record.offset) else {
            return;
        };
        let response = match applied {
            ApplyResult::Mismatch(current) => RegisterResponse::Mismatch { current },
            ApplyResult::Written | ApplyResult::Ignored => RegisterResponse::Written {
                version: u64::try_from(record.offset).ok(),
                context: None,
            },
        };
        respond(caller, response, out);
    }
}

fn read_response(cell: Option<&Cell>) -> RegisterResponse {
    RegisterResponse::Read {
        values: cell.map(|cell| cell.value.clone()).into_iter().collect(),
        version: cell.and_then(|cell| u64::try_from(cell.offset).ok()),
        context: None,
    }
}
