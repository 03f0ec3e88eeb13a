//! When nobody was served though somebody asked, told from requests as they go by.
//!
//! An outage begins with the first request that no success follows within [`PATIENCE_NS`], or with the
//! last success if requests were still open then, and ends with the next success (or the last answer of
//! any kind). Idle time is no outage.
//!
//! The wait for the first success is startup (connections, metadata, JVM warm-up). It counts only from
//! the first fault on, unless the success never comes.

use crate::facts::faults::FaultWindow;

/// Shorter waits are latency, not unavailability.
pub(super) const PATIENCE_NS: u64 = 500_000_000;

/// Outages (from, to) in nanoseconds, in order.
pub(crate) type Spans = Vec<(u64, u64)>;

/// Requests of one kind to one partition.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outages {
    open: u64,
    /// Since when somebody has waited and nobody was served.
    unserved: Option<u64>,
    last_answer: u64,
    /// From the first request to the first success.
    startup: Option<(u64, u64)>,
    spans: Spans,
}

impl Outages {
    /// A request was begun. One may be told of late, as long as nobody was served meanwhile.
    #[inline]
    pub(crate) fn ask(&mut self, time: u64) {
        self.open += 1;
        self.unserved = Some(self.unserved.map_or(time, |since| since.min(time)));
    }

    /// One ended in a success.
    #[inline]
    pub(crate) fn serve(&mut self, time: u64) {
        self.open = self.open.saturating_sub(1);
        match self.startup {
            Some(_) => self.end_span(time),
            None => self.startup = Some((self.unserved.unwrap_or(time), time)),
        }
        self.unserved = (self.open > 0).then_some(time);
    }

    /// One ended otherwise.
    pub(crate) fn refuse(&mut self, time: u64) {
        self.open = self.open.saturating_sub(1);
        self.last_answer = time;
    }

    /// All outages of the run, given its faults in order.
    pub(crate) fn finish(mut self, faults: &[FaultWindow]) -> Spans {
        self.end_span(self.last_answer);
        if let (Some((asked, served)), Some(fault)) = (self.startup, faults.first()) {
            let from = asked.max(fault.from_ns);
            if served.saturating_sub(from) >= PATIENCE_NS {
                self.spans.insert(0, (from, served));
            }
        }
        self.spans
    }

    #[inline]
    fn end_span(&mut self, to: u64) {
        if let Some(from) = self.unserved
            && to.saturating_sub(from) >= PATIENCE_NS
        {
            self.spans.push((from, to));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::facts::faults::Windows;
    use crate::history::{Op, OpType, Process, Value};

    const S: u64 = 1_000_000_000;

    fn fault_at(time: u64) -> Vec<FaultWindow> {
        let installed = Value::Other(json!({"phase": "installed"}));
        let mut op = Op::new(Process::Nemesis, OpType::Info, "pause", installed);
        op.time = time;
        Windows::of([op].iter())
    }

    #[test]
    fn the_wait_for_the_first_success_counts_only_from_the_first_fault() {
        let mut outages = Outages::default();
        outages.ask(0);
        outages.serve(3 * S);
        outages.ask(5 * S);
        outages.serve(7 * S);
        let later = (5 * S, 7 * S);
        assert_eq!(outages.clone().finish(&[]), [later]);
        assert_eq!(outages.clone().finish(&fault_at(4 * S)), [later]);
        assert_eq!(outages.finish(&fault_at(S)), [(S, 3 * S), later]);
    }

    #[test]
    fn a_partition_that_never_serves_is_unavailable_throughout() {
        let mut outages = Outages::default();
        outages.ask(0);
        outages.refuse(3 * S);
        assert_eq!(outages.finish(&[]), [(0, 3 * S)]);
    }
}
