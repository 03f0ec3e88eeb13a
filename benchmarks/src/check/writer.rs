//! Writes synthetic histories. The partition and offset of a record determine its id.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::ops::Range;
use std::path::Path;

use anyhow::Result;
use plimsoll_checkers::history::pipeline::{
    FEEDER, FINAL_READER, Observation, Offsets, PartitionRead,
};
use plimsoll_checkers::history::{Op, OpType, Process, SendMop, Value};
use serde::Serialize;

pub const PARTITIONS: i64 = 4;
/// Records per poll. Each is sent in an operation of its own.
pub const BATCH: i64 = 2;
const FINAL_BATCH: i64 = 500;
const OP_INTERVAL_NS: u64 = 1_000_000;

pub struct HistoryWriter {
    file: BufWriter<File>,
    /// The number of ops written.
    pub ops: u64,
}

impl HistoryWriter {
    pub fn create(path: &Path) -> Result<Self> {
        let file = BufWriter::new(File::create(path)?);
        Ok(Self { file, ops: 0 })
    }

    pub fn close(mut self) -> Result<()> {
        Ok(self.file.flush()?)
    }

    pub fn now_ns(&self) -> u64 {
        self.ops * OP_INTERVAL_NS
    }

    pub fn line(&mut self, value: &impl Serialize) -> Result<()> {
        serde_json::to_writer(&mut self.file, value)?;
        Ok(self.file.write_all(b"\n")?)
    }

    pub fn push(&mut self, op: Op) -> Result<()> {
        self.line(&Op {
            index: self.ops,
            time: self.now_ns(),
            ..op
        })?;
        self.ops += 1;
        Ok(())
    }

    /// Writes an invocation and its successful completion.
    pub fn ok(&mut self, client: &str, f: &str, input: Value, output: Value) -> Result<()> {
        for (kind, value) in [(OpType::Invoke, input), (OpType::Ok, output)] {
            let client = Some(client.to_owned());
            self.push(Op {
                client,
                ..Op::new(Process::Client(0), kind, f, value)
            })?;
        }
        Ok(())
    }

    /// Writes one `send` or `barrier` for each of these offsets of the input topic.
    pub fn feed(&mut self, f: &str, partition: i64, offsets: Range<i64>) -> Result<()> {
        for offset in offsets {
            let value = id(partition, offset);
            let send = |offset| {
                Value::Send(vec![SendMop {
                    key: key("input", partition),
                    offset,
                    value,
                }])
            };
            self.ok(FEEDER, f, send(None), send(Some(offset)))?;
        }
        Ok(())
    }

    /// Writes a pipeline's final read of a topic whose partitions all end at `end`.
    pub fn final_read(&mut self, topic: &str, end: i64) -> Result<()> {
        for partition in 0..PARTITIONS {
            for offsets in final_batches(end) {
                self.ok(
                    FINAL_READER,
                    "poll",
                    Value::Poll(None),
                    polled(topic, partition, offsets),
                )?;
            }
            self.push(
                PartitionRead {
                    key: key(topic, partition),
                    hw: end,
                    lso: end,
                    ..Default::default()
                }
                .to_op(),
            )?;
        }
        Ok(())
    }
}

pub fn key(topic: &str, partition: i64) -> String {
    format!("{topic}-{partition}")
}

pub fn id(partition: i64, offset: i64) -> i64 {
    offset * PARTITIONS + partition + 1
}

/// Returns the same offset for every partition.
pub fn all_at(topic: &str, offset: i64) -> Offsets {
    (0..PARTITIONS)
        .map(|partition| (key(topic, partition), offset))
        .collect()
}

pub fn polled(topic: &str, partition: i64, offsets: Range<i64>) -> Value {
    let records = offsets.map(|offset| (offset, id(partition, offset)));
    Value::Poll(Some(
        [(key(topic, partition), records.collect())]
            .into_iter()
            .collect(),
    ))
}

pub fn final_batches(end: i64) -> impl Iterator<Item = Range<i64>> {
    let starts = (0..end).step_by(FINAL_BATCH as usize);
    starts.map(move |start| start..end.min(start + FINAL_BATCH))
}
