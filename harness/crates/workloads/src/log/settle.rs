//! Detects when the cluster has settled after the faults are healed.
//!
//! The cluster has settled when all brokers report the same leaders and epochs, with full ISRs, for
//! one second. A sole broker that was never restarted has nobody to disagree with, so it need not wait.

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::Settled;
use plimsoll_engine::session::Phase;

use super::{Cx, LogWorkload};

/// How long the brokers' reports must stay unchanged.
const STABLE_NS: u64 = 1_000_000_000;

impl LogWorkload {
    /// Checks whether the cluster has settled. It is called after each node report.
    pub(super) fn settle(&mut self, cx: &mut Cx) {
        if cx.phase() != Phase::Settle || self.final_phases.settled {
            return;
        }
        self.recreate_missing_topic(cx);
        let agreement = cx.cluster.agreement();
        let oldest = cx.cluster.oldest_report_ns();
        let (Some(oldest), true) = (oldest, agreement.len() == self.partitions()) else {
            self.final_phases.stable = None;
            return;
        };
        if cx.settings.brokers().count() == 1 && cx.cluster.incarnation(0) == 1 {
            self.final_phases.stable = Some((cx.now_ns, agreement));
            return self.settled(cx);
        }
        match &self.final_phases.stable {
            Some((since, before)) if *before == agreement => {
                if oldest >= since + STABLE_NS {
                    self.settled(cx);
                }
            }
            _ => self.final_phases.stable = Some((cx.now_ns, agreement)),
        }
    }

    pub(super) fn settled(&mut self, cx: &mut Cx) {
        self.final_phases.settled = true;
        // For an existing cluster, the checker expects no particular number of replicas.
        let mut replicas_left = cx.cluster.replicas_left();
        replicas_left.retain(|_, _| !self.is_external);
        let result = Settled {
            replicas_left,
            ..Settled::new(true)
        };
        cx.record(result.to_op());
        if self.is_external {
            self.extend_deadline(cx);
        }
        for partition in 0..self.config.topic.partitions {
            self.send_barrier(partition, cx);
        }
    }

    /// Records the partitions that did not settle and any stale leaders.
    pub(super) fn record_unsettled(&mut self, cx: &mut Cx) {
        if self.has_recovered_externally(cx) {
            return cx.record(Settled::new(true).to_op());
        }
        let agreement = cx.cluster.agreement();
        let unsettled = (0..self.config.topic.partitions)
            .filter(|partition| !agreement.contains_key(partition));
        let result = Settled {
            unsettled: unsettled.map(|partition| self.key(partition)).collect(),
            two_leaders: cx.cluster.older_leaders(),
            ..Settled::new(false)
        };
        cx.record(result.to_op());
    }
}
