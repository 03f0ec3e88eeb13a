//! Builds histories of one partition whose records a client library sends.

use plimsoll_checkers::guarantees::{Acks, FaultClasses, Guarantees, Settings};
use plimsoll_checkers::history::{
    Header, History, Op, OpType, Process, ReadInfo, SendMop, StoredBatch, Value,
};
use plimsoll_checkers::{LogVerdict, check, evaluate};
use serde_json::json;

const KEY: &str = "log-0";
const BARRIER: i64 = -1;

/// Record `n` is sent by process `n`. Records are numbered from 1.
pub struct LibraryRun {
    pub settings: Settings,
    /// The batch headers that reads return.
    pub batches: Vec<StoredBatch>,
    /// The time between two events.
    pub step_ns: u64,
    /// The log start offset that reads report.
    pub log_start: i64,
    header: Header,
    ops: Vec<Op>,
}

impl LibraryRun {
    /// Creates a run whose idempotent producer has received `records` in this order.
    pub fn new(records: &[i64]) -> Self {
        let mut run = Self {
            settings: Settings {
                idempotent: true,
                retries: 5,
                ..super::model::settings(Acks::All)
            },
            batches: Vec::new(),
            step_ns: 1,
            log_start: 0,
            header: serde_json::from_value(json!({ "plimsoll": 1 })).unwrap(),
            ops: Vec::new(),
        };
        run.submit("a", records);
        run
    }

    pub fn submit(&mut self, producer: &str, records: &[i64]) -> &mut Self {
        for &value in records {
            self.header
                .clients
                .entry(format!("p{value}"))
                .or_default()
                .producer = Some(producer.to_owned());
            self.send(OpType::Invoke, None, value);
        }
        self
    }

    /// Sets the field `limit` of the topic's cleanup policy.
    pub fn expire_after(&mut self, limit: &str, ms: u64) -> &mut Self {
        let topic = json!({"cleanup": {limit: ms}});
        let topic = serde_json::from_value(topic).unwrap();
        self.header.topics.insert(KEY.to_owned(), topic);
        self
    }

    /// Acknowledges (offset, value) pairs.
    pub fn ack(&mut self, records: &[(i64, i64)]) -> &mut Self {
        for &(offset, value) in records {
            self.send(OpType::Ok, Some(offset), value);
        }
        self
    }

    pub fn send(&mut self, kind: OpType, offset: Option<i64>, value: i64) -> &mut Self {
        let (f, acks) = match (value, self.settings.acks) {
            (BARRIER, _) => ("barrier", -1),
            (_, Acks::All) => ("send", -1),
            (_, Acks::Leader) => ("send", 1),
            (_, Acks::None) => ("send", 0),
        };
        let send = Value::Send(vec![SendMop {
            key: KEY.to_owned(),
            offset,
            value,
        }]);
        let op = self.push(value.max(0) as u64, kind, f, send);
        op.acks = Some(acks);
        op.attempts = (kind != OpType::Invoke).then(Vec::new);
        self
    }

    /// Stores one record per batch from offset 0, with these (producer id, epoch, sequence) fields.
    pub fn number(&mut self, fields: &[(i64, i16, i32)]) -> &mut Self {
        let batch = |(offset, &(id, epoch, sequence))| {
            StoredBatch::from((offset, offset, id, epoch, sequence))
        };
        self.batches = (0..).zip(fields).map(batch).collect();
        self
    }

    pub fn consume(&mut self, records: &[(i64, i64)]) -> &mut Self {
        self.read(records.to_vec(), false);
        self
    }

    /// Ends with a final read that returns `log` and the barrier.
    pub fn history(&mut self, log: &[(i64, i64)]) -> History {
        let barrier = (log.last().unwrap().0 + 1, BARRIER);
        self.send(OpType::Invoke, None, BARRIER).ack(&[barrier]);
        self.read([log, &[barrier]].concat(), true);
        self.header.guarantees =
            Guarantees::resolve(&self.settings, FaultClasses::default(), false);
        History::new(Some(self.header.clone()), self.ops.clone()).unwrap()
    }

    /// Checks [`Self::history`], and asserts that the streaming checker misses nothing in it.
    pub fn verdict(&mut self, log: &[(i64, i64)]) -> LogVerdict {
        let history = self.history(log);
        super::streams::compare("a library run", &history);
        evaluate(check(&history), &self.header.guarantees)
    }

    fn read(&mut self, records: Vec<(i64, i64)>, is_final: bool) {
        let info = ReadInfo {
            from: records[0].0,
            is_final,
            log_start: self.log_start,
            batches: self.batches.clone(),
            ..ReadInfo::default()
        };
        let records = Some([(KEY.to_owned(), records)].into_iter().collect());
        for (kind, records) in [(OpType::Invoke, None), (OpType::Ok, records)] {
            self.push(0, kind, "poll", Value::Poll(records))
                .reads
                .insert(KEY.to_owned(), info.clone());
        }
    }

    fn push(&mut self, process: u64, kind: OpType, f: &str, value: Value) -> &mut Op {
        let index = self.ops.len() as u64;
        let client = Some(format!("p{process}"));
        self.ops.push(Op {
            index,
            time: self.ops.last().map_or(0, |last| last.time + self.step_ns),
            client,
            ..Op::new(Process::Client(process), kind, f, value)
        });
        self.ops.last_mut().unwrap()
    }
}
