//! Counts the outcomes and latencies of client operations in equal time bins.

use std::collections::BTreeSet;

use plimsoll_checkers::AnyVerdict;
use plimsoll_checkers::history::pipeline::FEEDER;
use plimsoll_checkers::history::{History, OpType, Operation};

use super::bars::{BarChart, peak};
use super::lane::{Lane, TimeAxis};
use plimsoll_console::numbers::round_step;

const MAX_BINS: u64 = 90;
const MIN_BIN_NS: u64 = 50_000_000;

/// Each vector has one element per bin. An operation belongs to the bin in which it completed.
pub(super) struct Activity {
    pub bin_ns: u64,
    pub ok: Vec<u64>,
    pub lost: Vec<u64>,
    /// Sends with acks=0.
    pub unacknowledged: Vec<u64>,
    pub failed: Vec<u64>,
    pub indeterminate: Vec<u64>,
    /// The sorted latencies of the acknowledged operations.
    pub latencies_ns: Vec<Vec<u64>>,
}

impl Activity {
    /// Counts the sends of a log, the inputs of a pipeline, or all operations of any other workload.
    pub fn new(history: &History, verdict: &AnyVerdict, axis: TimeAxis) -> Self {
        Self::select(history, verdict, axis, |_| true)
    }

    /// Counts only the operations that `is_selected` accepts. For a log, only sends are counted.
    pub fn select(
        history: &History,
        verdict: &AnyVerdict,
        axis: TimeAxis,
        is_selected: fn(&Operation<'_>) -> bool,
    ) -> Self {
        let (is_log, lost) = match verdict {
            AnyVerdict::Log(log) => (true, &log.measures.lost[..]),
            _ => (false, &[][..]),
        };
        let lost: BTreeSet<u64> = lost.iter().map(|record| record.op).collect();
        let bin_ns = (round_step((axis.end_ns / MAX_BINS) as f64) as u64).max(MIN_BIN_NS);
        let bins = (axis.end_ns / bin_ns) as usize + 1;
        let mut activity = Self {
            bin_ns,
            ok: vec![0; bins],
            lost: vec![0; bins],
            unacknowledged: vec![0; bins],
            failed: vec![0; bins],
            indeterminate: vec![0; bins],
            latencies_ns: vec![Vec::new(); bins],
        };
        let is_pipeline = history
            .header()
            .is_some_and(|header| header.pipeline.is_some());
        for operation in history.operations().filter(is_selected) {
            let is_send =
                operation.f() != "barrier" && !operation.invocation.value.sends().is_empty();
            if is_log && !is_send {
                continue;
            }
            let Some(op) = operation.completion else {
                continue;
            };
            let counts = match op.kind {
                OpType::Ok if op.acks == Some(0) => &mut activity.unacknowledged,
                OpType::Ok if lost.contains(&op.index) => &mut activity.lost,
                OpType::Ok => &mut activity.ok,
                OpType::Fail => &mut activity.failed,
                OpType::Info | OpType::Invoke => &mut activity.indeterminate,
            };
            let bin = (op.time.min(axis.end_ns) / bin_ns) as usize;
            counts[bin] += if !is_pipeline {
                1
            } else if op.client.as_deref() == Some(FEEDER) {
                operation.invocation.value.sends().len() as u64
            } else {
                continue;
            };
            if op.kind == OpType::Ok && op.acks != Some(0) {
                activity.latencies_ns[bin].extend(operation.latency_ns());
            }
        }
        for latencies in &mut activity.latencies_ns {
            latencies.sort_unstable();
        }
        activity
    }

    pub fn lane(&self, title: &str, axis: TimeAxis) -> Lane {
        let chart = BarChart {
            bin_ns: self.bin_ns,
            above: vec![
                ("kept", "ok", &self.ok),
                ("lost", "acked, later lost", &self.lost),
                ("unacked", "sent with acks=0", &self.unacknowledged),
            ],
            below: vec![
                ("failed", "failed", &self.failed),
                ("indeterminate", "indeterminate", &self.indeterminate),
            ],
        };
        chart.lane(title, peak(&chart.above), axis)
    }
}
