//! A history in which each transaction writes to every partition, and one in ten is aborted.

use anyhow::Result;
use plimsoll_checkers::history::pipeline::{Drain, FINAL_READER, Observation, PartitionRead};
use plimsoll_checkers::history::txn::{
    POLL_UNCOMMITTED, READ_COMMITTED, READ_UNCOMMITTED, TXN, output_value,
};
use plimsoll_checkers::history::{
    Attempt, Header, Op, OpType, Outcome, Process, ReadInfo, Records, SendMop, Value,
};
use serde_json::{Map, json};

use super::group::observe;
use super::writer::{BATCH, HistoryWriter, PARTITIONS, all_at, id, key};

const ROUNDS_PER_ABORT: i64 = 10;
const FINAL_BATCH: usize = 1000;

pub fn generate(out: &mut HistoryWriter, ops: u64) -> Result<()> {
    let topics = ["input", "output"]
        .into_iter()
        .flat_map(|topic| all_at(topic, 0).into_keys());
    out.line(&serde_json::from_value::<Header>(json!({
        "plimsoll": 1, "model": "pipeline", "txn": {"timeout_ms": 6000},
        "pipeline": {"workload": "txn", "input": "input", "output": "output"},
        "topics": Map::from_iter(topics.map(|key| (key, json!({})))),
    }))?)?;
    let (mut output, mut round) = (OutputTopic::default(), 0);
    while out.ops < ops {
        let (mut inputs, offsets) = (Records::new(), round * BATCH..(round + 1) * BATCH);
        for partition in 0..PARTITIONS {
            out.feed("send", partition, offsets.clone())?;
            let records = offsets
                .clone()
                .map(|offset| (offset, id(partition, offset)));
            inputs.insert(key("input", partition), records.collect());
        }
        if round % ROUNDS_PER_ABORT == 0 {
            output.process(out, &inputs, false)?;
        }
        output.process(out, &inputs, true)?;
        round += 1;
        observe(out, round)?;
    }
    out.push(
        Drain {
            drained: true,
            ..Drain::default()
        }
        .to_op(),
    )?;
    out.final_read("input", round * BATCH)?;
    output.final_read(out)
}

#[derive(Default)]
struct OutputTopic {
    serial: u32,
    /// The end offset of every partition.
    end: i64,
    committed: Records,
    aborted: Records,
}

impl OutputTopic {
    fn process(&mut self, out: &mut HistoryWriter, inputs: &Records, commits: bool) -> Result<()> {
        out.ok(
            "app-1",
            "poll",
            Value::Poll(None),
            Value::Poll(Some(inputs.clone())),
        )?;
        let mut outputs = Records::new();
        for (partition, records) in (0..).zip(inputs.values()) {
            let records = Vec::from_iter((self.end..).zip(records).map(|(offset, &(_, id))| {
                self.serial += 1;
                (offset, output_value(self.serial, id))
            }));
            let log = if commits {
                &mut self.committed
            } else {
                &mut self.aborted
            };
            log.entry(key("output", partition))
                .or_default()
                .extend(&records);
            outputs.insert(key("output", partition), records);
        }
        transaction(out, &outputs, commits)?;
        if commits {
            poll(out, READ_COMMITTED, self.end, outputs.clone())?;
        }
        poll(out, READ_UNCOMMITTED, self.end, outputs)?;
        // The marker takes one offset.
        self.end += BATCH + 1;
        Ok(())
    }

    fn final_read(self, out: &mut HistoryWriter) -> Result<()> {
        for ((key, committed), (_, aborted)) in self.committed.into_iter().zip(self.aborted) {
            let mut from = 0;
            for records in committed.chunks(FINAL_BATCH) {
                poll(
                    out,
                    FINAL_READER,
                    from,
                    Records::from_iter([(key.clone(), records.to_vec())]),
                )?;
                from = records[records.len() - 1].0 + 1;
            }
            out.push(
                PartitionRead {
                    key,
                    hw: self.end,
                    lso: self.end,
                    aborted,
                    ..PartitionRead::default()
                }
                .to_op(),
            )?;
        }
        Ok(())
    }
}

fn event(client: &str, kind: OpType, f: &str, value: Value) -> Op {
    Op {
        client: Some(client.to_owned()),
        ..Op::new(Process::Client(0), kind, f, value)
    }
}

fn transaction(out: &mut HistoryWriter, outputs: &Records, commits: bool) -> Result<()> {
    for kind in [
        OpType::Invoke,
        if commits { OpType::Ok } else { OpType::Fail },
    ] {
        let sends = outputs.iter().flat_map(|(key, records)| {
            records.iter().map(move |&(offset, value)| SendMop {
                key: key.clone(),
                offset: (kind != OpType::Invoke).then_some(offset),
                value,
            })
        });
        let attempt = Attempt {
            node: "coordinator".to_owned(),
            outcome: Outcome::Ok,
            error: None,
            time: out.now_ns(),
        };
        out.push(Op {
            attempts: (kind == OpType::Ok).then(|| vec![attempt]),
            ..event("app-1", kind, TXN, Value::Send(sends.collect()))
        })?;
    }
    Ok(())
}

fn poll(out: &mut HistoryWriter, client: &str, from: i64, records: Records) -> Result<()> {
    let f = if client == READ_UNCOMMITTED {
        POLL_UNCOMMITTED
    } else {
        "poll"
    };
    let info = ReadInfo {
        from,
        is_final: client == FINAL_READER,
        ..ReadInfo::default()
    };
    let reads = records
        .keys()
        .map(|key| (key.clone(), info.clone()))
        .collect();
    out.push(event(client, OpType::Invoke, f, Value::Poll(None)))?;
    out.push(Op {
        reads,
        ..event(client, OpType::Ok, f, Value::Poll(Some(records)))
    })
}
