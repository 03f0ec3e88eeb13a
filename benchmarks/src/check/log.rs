//! A log history with one consumer and a final read of three replicas.

use std::ops::Range;

use anyhow::Result;
use plimsoll_checkers::history::{Op, OpType, Process, ReadInfo, Value};

use super::writer::{BATCH, HistoryWriter, PARTITIONS, final_batches, key, polled};

pub fn generate(out: &mut HistoryWriter, ops: u64) -> Result<()> {
    let mut end = 0;
    while out.ops < ops {
        end += BATCH;
        for partition in 0..PARTITIONS {
            out.feed("send", partition, end - BATCH..end)?;
            let read = ReadInfo {
                hw: end,
                replica: 1,
                ..ReadInfo::default()
            };
            poll(out, partition, end - BATCH..end, read)?;
        }
    }
    for partition in 0..PARTITIONS {
        out.feed("barrier", partition, end..end + 1)?;
        for replica in 1..=3 {
            for offsets in final_batches(end + 1) {
                let read = ReadInfo {
                    hw: end + 1,
                    replica,
                    is_final: true,
                    ..ReadInfo::default()
                };
                poll(out, partition, offsets, read)?;
            }
        }
    }
    Ok(())
}

fn poll(
    out: &mut HistoryWriter,
    partition: i64,
    offsets: Range<i64>,
    read: ReadInfo,
) -> Result<()> {
    let op = |kind, value| Op::new(Process::Client(1), kind, "poll", value);
    out.push(op(OpType::Invoke, Value::Poll(None)))?;
    let reads = [(
        key("input", partition),
        ReadInfo {
            from: offsets.start,
            ..read
        },
    )]
    .into_iter()
    .collect();
    out.push(Op {
        reads,
        ..op(OpType::Ok, polled("input", partition, offsets))
    })
}
