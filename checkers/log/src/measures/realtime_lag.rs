//! Measures how far consumers are behind real time, like `realtime-lag` in `jepsen.tests.kafka`.
//!
//! A poll leaves its consumer at some offset of each assigned partition. The lag is the time from
//! the first acknowledgment or read of a higher offset until the poll's invocation, or 0 if that is
//! negative.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::{History, Op, OpType, Process};
use serde::Serialize;
use serde_json::Value as Json;

/// One consumer's lag at one poll.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Lag {
    /// The invocation time of the poll, in nanoseconds since the start of the run.
    pub time: u64,
    /// The consumer's process.
    pub process: u64,
    /// The partition key.
    pub key: String,
    /// The lag in nanoseconds.
    pub lag: u64,
}

/// Returns the lag of each assigned partition at every successful poll, excluding final reads.
pub fn realtime_lag(history: &History) -> Vec<Lag> {
    let mut lags = Vec::new();
    each_lag(history, |time, process, key, lag| {
        let key = key.to_owned();
        lags.push(Lag {
            time,
            process,
            key,
            lag,
        });
    });
    lags
}

/// Returns the largest lag, preferring the earliest on a tie.
pub(crate) fn worst(history: &History) -> Option<Lag> {
    let mut worst: Option<Lag> = None;
    each_lag(history, |time, process, key, lag| {
        if worst.as_ref().is_none_or(|worst| lag > worst.lag) {
            let key = key.to_owned();
            worst = Some(Lag {
                time,
                process,
                key,
                lag,
            });
        }
    });
    worst
}

/// Calls `visit` with the time, process, partition and lag of each measurement.
fn each_lag(history: &History, mut visit: impl FnMut(u64, u64, &str, u64)) {
    let known = OffsetTimes::new(history);
    let mut assigned: BTreeMap<u64, Assignment> = BTreeMap::new();
    for (position, op) in history.ops().iter().enumerate() {
        let Process::Client(process) = op.process else {
            continue;
        };
        if op.kind == OpType::Invoke || op.reads.values().any(|info| info.is_final) {
            continue;
        }
        let assigned = assigned.entry(process).or_default();
        if op.f == "assign" || op.f == "subscribe" {
            assigned.assign(op);
        } else if op.kind == OpType::Ok && op.value.polls() {
            assigned.advance(op);
            let invoked = history
                .partner(position)
                .map_or(op.time, |at| history.ops()[at].time);
            for (key, &at) in &assigned.positions {
                let since = known.superseded(key, at);
                let lag = since.map_or(0, |since| invoked.saturating_sub(since));
                visit(invoked, process, key, lag);
            }
        }
    }
}

/// A consumer's partitions, each with the last offset that it read.
#[derive(Default)]
struct Assignment {
    positions: BTreeMap<String, i64>,
}

impl Assignment {
    fn assign(&mut self, op: &Op) {
        let keys: BTreeSet<String> = match &op.value {
            plimsoll_checkers_core::history::Value::Other(Json::Array(keys)) => {
                keys.iter().map(name).collect()
            }
            _ => BTreeSet::new(),
        };
        self.positions.retain(|key, _| keys.contains(key));
        for key in keys {
            self.positions.entry(key).or_insert(-1);
        }
    }

    fn advance(&mut self, op: &Op) {
        for (key, info) in &op.reads {
            self.positions
                .insert(key.clone(), info.from.saturating_sub(1));
        }
        for (key, list) in op.value.polled().into_iter().flatten() {
            let at = self.positions.entry(key.clone()).or_insert(-1);
            if let Some(&(last, _)) = list.last() {
                *at = last;
            }
        }
    }
}

fn name(key: &Json) -> String {
    match key {
        Json::String(name) => name.clone(),
        other => other.to_string(),
    }
}

/// The sorted offsets of each partition, with the first time that each or a higher one was
/// observed.
struct OffsetTimes<'h> {
    by_key: BTreeMap<&'h str, Vec<(i64, u64)>>,
}

impl<'h> OffsetTimes<'h> {
    fn new(history: &'h History) -> Self {
        let mut by_key: BTreeMap<&str, Vec<(i64, u64)>> = BTreeMap::new();
        for op in history.ops().iter().filter(|op| op.kind == OpType::Ok) {
            for send in op.value.sends() {
                if let Some(offset) = send.offset {
                    by_key.entry(&send.key).or_default().push((offset, op.time));
                }
            }
            for (key, list) in op.value.polled().into_iter().flatten() {
                let seen = by_key.entry(key).or_default();
                seen.extend(list.iter().map(|&(offset, _)| (offset, op.time)));
            }
        }
        for known in by_key.values_mut() {
            known.sort_unstable();
            let mut first = u64::MAX;
            for (_, time) in known.iter_mut().rev() {
                first = first.min(*time);
                *time = first;
            }
        }
        Self { by_key }
    }

    /// Returns the first time that an offset above `offset` was observed.
    fn superseded(&self, key: &str, offset: i64) -> Option<u64> {
        let known = self.by_key.get(key)?;
        let above = known.partition_point(|&(observed, _)| observed <= offset);
        known.get(above).map(|&(_, time)| time)
    }
}
