//! The requests of one transaction, and the outcome that their results prove.

use std::cell::Cell;
use std::collections::BTreeMap;

use plimsoll_checkers::history::txn::{NO_INPUT, output_value};
use plimsoll_checkers::history::{Attempt, Outcome, SendMop};
use plimsoll_engine::session::key;
use plimsoll_kafka_client::messages::RecordFormat;

use super::contents::Contents;
use crate::clients::library::{
    Adapter, AdapterError, ConsumedRecord, ErrorKind, NewRecord, PartitionOffset,
};

/// Each partition costs a round trip.
const PARTITIONS_MAX: usize = 3;
const COMMIT_ATTEMPTS_MAX: usize = 3;

pub(super) struct Transaction {
    /// One output per input, grouped by partition.
    records: Vec<NewRecord>,
    /// The same records as they appear in the history.
    pub sends: Vec<SendMop>,
    /// The ids of the inputs that get no output.
    pub dropped: Vec<i64>,
    /// The input positions after the transaction.
    offsets: Vec<PartitionOffset>,
    /// The calls to commit.
    pub attempts: Vec<Attempt>,
}

impl Transaction {
    /// Spreads the outputs of `inputs`, if it has any, over the partitions of a topic, and advances `serial`.
    pub fn new(
        contents: Contents,
        inputs: &[ConsumedRecord],
        (topic, partitions): (&str, usize),
        format: RecordFormat,
        serial: &Cell<u32>,
    ) -> Self {
        // No input has id 0, so a corrupt record is reported as an unexpected output.
        let id = |input: &ConsumedRecord| input.id().filter(|id| (0..NO_INPUT).contains(id));
        let ids = Vec::from_iter(inputs.iter().map(|input| id(input).unwrap_or(0)));
        let (inputs, outputs, dropped) = match contents {
            Contents::Both => (inputs, ids, Vec::new()),
            Contents::Offsets => (inputs, Vec::new(), ids),
            Contents::Record => (&[][..], vec![NO_INPUT], Vec::new()),
            Contents::Nothing => (&[][..], Vec::new(), Vec::new()),
        };
        let format = match format.variation {
            Some(_) => format,
            // Setting any size makes the harness send the value as text. Otherwise the adapter
            // would get only a number, and JavaScript rounds large numbers.
            None => RecordFormat {
                size: Some(0),
                ..RecordFormat::default()
            },
        };
        let (first, mut records) = (serial.get() as usize, Vec::new());
        for (index, id) in outputs.iter().enumerate() {
            serial.set(serial.get() + 1);
            let step = index * partitions.min(PARTITIONS_MAX) / outputs.len();
            let partition = i32::try_from((first + step) % partitions).unwrap_or(0);
            records.push(NewRecord {
                topic: Some(topic.to_owned()),
                ..NewRecord::new(format, partition, output_value(serial.get(), *id))
            });
        }
        let positions = inputs.iter();
        let positions = BTreeMap::from_iter(positions.map(|position| {
            (
                (&position.topic, position.partition),
                position.offset.saturating_add(1),
            )
        }));
        let sends = records.iter().map(|record| SendMop {
            key: key(topic, record.partition),
            offset: None,
            value: record.value,
        });
        let offsets = positions
            .into_iter()
            .map(|((topic, partition), offset)| PartitionOffset {
                topic: topic.clone(),
                partition,
                offset,
            });
        Self {
            sends: sends.collect(),
            records,
            dropped,
            offsets: offsets.collect(),
            attempts: Vec::new(),
        }
    }

    /// Begins the transaction and sends its records and offsets.
    ///
    /// Partitions are written one after another, so that a fault can fall between them.
    pub async fn write(&mut self, adapter: &mut Adapter) -> Result<(), AdapterError> {
        adapter.begin_transaction().await?;
        let mut sends = self.sends.iter_mut();
        for batch in self.records.chunk_by(|a, b| a.partition == b.partition) {
            let mut tickets = Vec::new();
            for record in batch {
                tickets.push(adapter.start_send(record).await?);
            }
            let mut result = Ok(());
            for (ticket, send) in tickets.into_iter().zip(&mut sends) {
                result = result.and(
                    adapter
                        .wait(ticket)
                        .await
                        .map(|offset| send.offset = offset),
                );
            }
            result?;
        }
        if self.offsets.is_empty() {
            Ok(())
        } else {
            adapter.send_offsets(&self.offsets).await
        }
    }

    /// Commits, and repeats a call that timed out.
    pub async fn commit(
        &mut self,
        adapter: &mut Adapter,
        now_ns: impl Fn() -> u64,
    ) -> Result<(), AdapterError> {
        loop {
            let time = now_ns();
            let result = adapter.commit_transaction().await;
            let error = result.as_ref().err();
            self.record_attempt(time, error);
            if error.is_none_or(|error| error.kind != ErrorKind::Retriable)
                || self.attempts.len() == COMMIT_ATTEMPTS_MAX
            {
                return result;
            }
        }
    }

    fn record_attempt(&mut self, time: u64, error: Option<&AdapterError>) {
        self.attempts.push(Attempt {
            node: "coordinator".to_owned(),
            outcome: error.map_or(Outcome::Ok, AdapterError::outcome),
            error: error.map(|error| error.message.clone()),
            time,
        });
    }

    /// A transaction that never asked to commit has failed, even if its abort is lost.
    pub fn outcome(&self) -> Outcome {
        let occurred = |outcome: &Outcome| {
            self.attempts
                .iter()
                .any(|attempt| attempt.outcome == *outcome)
        };
        [Outcome::Ok, Outcome::Info]
            .into_iter()
            .find(occurred)
            .unwrap_or(Outcome::Fail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_that_timed_out_stays_indeterminate_until_a_retry_succeeds() {
        let error = |kind, certain| {
            Some(AdapterError {
                kind,
                certain,
                message: String::new(),
            })
        };
        let (format, serial) = (RecordFormat::default(), Cell::new(0));
        let mut txn = Transaction::new(Contents::Both, &[], ("output", 1), format, &serial);
        assert_eq!(txn.outcome(), Outcome::Fail);
        for (error, outcome) in [
            (error(ErrorKind::Retriable, false), Outcome::Info),
            (error(ErrorKind::Other, true), Outcome::Info),
            (None, Outcome::Ok),
        ] {
            txn.record_attempt(0, error.as_ref());
            assert_eq!(txn.outcome(), outcome);
        }
    }
}
