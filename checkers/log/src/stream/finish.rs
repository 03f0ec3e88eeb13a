//! Completes a streaming check: resolves open sends and computes the measurements.

use std::collections::BTreeSet;

use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::{Level, SessionGuarantee};

use super::client::Activity;
use super::lags::MaxLag;
use super::{LogStream, Pass, StreamResult};
use crate::consistency::{Consistency, convergence_ms};
use crate::measures::{CumulativeCount, Lag, Measures, by_window};

impl LogStream {
    /// Ends the history and returns the result. Sends that are still open count as indeterminate.
    pub fn finish(mut self) -> StreamResult {
        self.abandon_open_sends();
        self.availability.flush();
        self.finish_partitions();
        if self.tally.nothing_was_tested() {
            self.require_full_check("a history in which nothing was tested");
        }
        if self.cluster.settled.is_some_and(|(_, settled)| !settled) {
            self.require_full_check("a run that did not recover");
        }
        let consistency = self.consistency();
        let timeline = std::mem::take(&mut self.cluster.timeline).finish(self.header.as_ref());
        let nemesis_ops = std::mem::take(&mut self.status_ops);
        let suspicions = std::mem::take(&mut self.suspicions);
        let header = self.header.take();
        let excerpts = match std::mem::take(&mut self.pass) {
            Pass::Excerpt(mut excerpts) => {
                excerpts.keys.clone_from(&self.names);
                Some(*excerpts)
            }
            Pass::Plain | Pass::Survey(_) => None,
        };
        StreamResult {
            torn_line: None,
            nemesis_ops,
            has_observations: false,
            consistency,
            suspicions,
            header,
            measures: self.measures(&timeline),
            missing: excerpts.map(|excerpts| Box::new((excerpts, timeline))),
        }
    }

    fn abandon_open_sends(&mut self) {
        let index = self.index.unwrap_or(0);
        for process in 0..self.clients.len() {
            let client = self.clients[process];
            let partition = self.partitions.get_mut(client.partition as usize);
            if client.activity != Activity::Sending
                || partition.as_ref().is_none_or(|state| state.escalated)
            {
                continue;
            }
            let result = partition.map(|partition| {
                partition.abandon_send(&client, &mut self.values, &mut self.tally)
            });
            if let Some(Err(escalation)) = result {
                self.escalate(client.partition, index, escalation);
            }
        }
    }

    fn finish_partitions(&mut self) {
        let index = self.index.unwrap_or(0);
        for number in 0..self.partitions.len() {
            let partition = &mut self.partitions[number];
            if !partition.escalated
                && let Err(escalation) = partition.finish(&mut self.tally)
            {
                self.escalate(number as u32, index, escalation);
            }
        }
    }

    /// Returns the consistency level. Linearizability implies all session guarantees, and a
    /// loss refutes all but convergence. Any level in between needs a full check.
    fn consistency(&self) -> Consistency {
        let refutable_reads = self.tally.refutable_reads;
        let has_loss = matches!(self.pass, Pass::Excerpt(_));
        let unknown = self.tally.refuted || has_loss || !self.suspicions.is_empty();
        let held: &[SessionGuarantee] = if unknown { &[] } else { &SessionGuarantee::ALL };
        let settled = self.cluster.settled.filter(|(_, settled)| *settled);
        let settled_ns = settled.map(|(settled_ns, _)| settled_ns);
        let level = if refutable_reads == 0 {
            Level::Unknown
        } else if has_loss && settled.is_some() {
            Level::Eventual
        } else if has_loss {
            Level::None
        } else if unknown {
            Level::Unknown
        } else {
            Level::Linearizable
        };
        Consistency {
            level,
            refutable_reads,
            session_guarantees: held
                .iter()
                .map(|guarantee| (guarantee.name(), true))
                .collect(),
            convergence_ms: convergence_ms(self.cluster.timeline.faults(), settled_ns),
        }
    }

    fn measures(self, timeline: &Timeline) -> Measures {
        let worst = self.lags.worst.map(|worst| lag(worst, &self.names));
        let Timeline {
            faults: windows,
            leaders,
            ..
        } = timeline;
        let acks = self.tally.acks.clone();
        let mut recovered = BTreeSet::new();
        for (partition, key) in self.partitions.into_iter().zip(&self.names) {
            let records = partition.recovered.iter();
            recovered.extend(records.map(|&(offset, value)| (key.clone(), offset, value)));
        }
        let (availability, outages) = self.availability.tracker.finish(&self.names, windows);
        Measures {
            reordered: self.producers.are_recorded().then_some(0),
            unacked_but_present: recovered.len() as u64,
            recovered,
            worst_realtime_lag: worst,
            faults: windows.len() as u64,
            leaders_observed: leaders.were_observed(),
            leader_changes: leaders.changes,
            isr_shrinks: leaders.isr_shrinks,
            changes_under_load: leaders.changes_under_load,
            settled: self.cluster.settled.map(|(_, settled)| settled),
            unavailable: availability,
            fault_windows: by_window(windows, &acks, &outages),
            acks_in_fault_windows: acks.within_any(windows),
            ..self.tally.measures()
        }
    }
}

fn lag(worst: MaxLag, names: &[String]) -> Lag {
    Lag {
        time: worst.time,
        process: u64::from(worst.process),
        key: names[worst.partition as usize].clone(),
        lag: worst.lag,
    }
}
