//! Appends for modes that replicate outside the partition log (`raft` and `quorum`).
//!
//! In these modes, every record in the partition log is committed and is never truncated.

use bytes::Bytes;

use super::produce::{AppendInfo, check_batch};
use super::producers::SequenceCheck;
use super::{ProduceOutcome, Replica, ReplicaEffect, Ticket};
use crate::core::errors::ErrorCode;
use crate::record::batch::{self, BatchHeader};

impl Replica {
    /// Validates a batch for proposal to Raft. Sets its `LogAppendTime` timestamp now, if
    /// configured, so that all replicas store the same value.
    ///
    /// # Errors
    /// Returns the outcome to send to the producer if the batch is invalid.
    pub(crate) fn prepare_proposal(
        &self,
        bytes: Bytes,
        now_ms: i64,
    ) -> Result<Bytes, ProduceOutcome> {
        check_batch(&bytes, &self.config.log)?;
        Ok(if self.config.log.log_append_time {
            batch::stamp_with_time(&bytes, 0, 0, now_ms)
        } else {
            bytes
        })
    }

    /// Appends a committed batch and completes `ticket` once it is written. Deduplication is
    /// deterministic, so all replicas build the same log.
    pub(crate) fn append_committed(
        &mut self,
        ticket: Option<Ticket>,
        epoch: i32,
        bytes: &Bytes,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let accepted = self.try_append_committed(epoch, bytes, fx);
        let Some(ticket) = ticket else {
            return;
        };
        match accepted {
            Err(outcome) => fx.push(ReplicaEffect::Produced { ticket, outcome }),
            Ok((appended, end)) => {
                if let Some(waiting) = self.waiters() {
                    waiting.written.insert((end, ticket), appended);
                }
                self.release_written(fx);
            }
        }
    }

    fn try_append_committed(
        &mut self,
        epoch: i32,
        bytes: &Bytes,
        fx: &mut Vec<ReplicaEffect>,
    ) -> Result<(AppendInfo, i64), ProduceOutcome> {
        let malformed = |_| ProduceOutcome::failed(ErrorCode::INVALID_RECORD);
        let header = BatchHeader::parse(bytes).map_err(malformed)?;
        // Replicas may have started at different times, so accept any sequence number from an
        // unknown producer.
        match self.producers.check(&header, true) {
            SequenceCheck::Duplicate(previous) => Ok(AppendInfo::duplicate(
                previous.base_offset,
                previous.last_offset,
            )),
            SequenceCheck::Rejected(error) => Err(ProduceOutcome::failed(error)),
            SequenceCheck::Next => {
                self.epochs.assign(epoch, self.end);
                let uses_append_time = self.config.log.log_append_time;
                let (mut appended, end) = self.append_batch(bytes, epoch, None, fx);
                if uses_append_time {
                    appended.time_ms = header.max_timestamp;
                }
                Ok((appended, end))
            }
        }
    }

    /// Advances the high watermark to the written end of the log.
    pub(super) fn commit_written(&mut self, fx: &mut Vec<ReplicaEffect>) {
        if self.written_end > self.hw {
            self.commit(self.written_end, fx);
        }
    }

    /// Returns `true` in `raft` and `quorum` mode, which do not replicate by fetching.
    pub(super) fn is_replicated_externally(&self) -> bool {
        !self.config.replication.mode.has_controller_elected_leader()
    }
}
