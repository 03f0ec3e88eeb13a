//! Explains the losses and recovery times of a log run: the `loss_report` in `verdict.json`.
//!
//! The analysis uses the history, the verdict and optional disk evidence. It reports anything that
//! these do not prove as unknown.

mod causes;
mod changes;
mod disks;
mod narrative;
mod partitions;
mod questions;
mod ranges;
mod recovery;
mod sequence;
mod stage;
mod uninjected;

use std::collections::BTreeMap;

use plimsoll_checkers::history::History;
use plimsoll_checkers::{FAULT_MARGIN_NS, Verdict};
use serde::Serialize;

use crate::events::RunEvents;
use crate::evidence::DiskEvidence;
use crate::meta::is_external;
use disks::DiskAnalysis;
pub(crate) use disks::indeterminate_sends;
use partitions::Partitions;
pub(crate) use ranges::{LostRange, related_faults};
pub(crate) use recovery::{DurationSummary, Recovery};
pub use sequence::event_sequence;
pub(crate) use stage::{Loss, LossStage, responsible_fault};
pub(crate) use uninjected::uninjected_faults;

/// The entry in a verdict's `unmeasured` list if the times of acknowledgments were not kept.
pub const TO_FIRST_ACK: &str = "to_first_ack_ms";

/// The entry in a verdict's `unmeasured` list if the nemesis operations were not kept.
pub const LOSS_REPORT: &str = "loss_report";

/// Returns the verdict fields that only the full checker could have measured.
pub fn unmeasured_by_stream(verdict: &Verdict, has_nemesis_ops: bool) -> Vec<&'static str> {
    let mut fields = Vec::new();
    if !has_nemesis_ops {
        fields.push(LOSS_REPORT);
    } else if verdict.measures.faults > 0 {
        fields.push(TO_FIRST_ACK);
    }
    if verdict.consistency.session_guarantees.is_empty() {
        fields.push("session_guarantees");
    }
    fields
}

#[derive(Default, Serialize)]
pub(crate) struct LossReport {
    /// A summary of the run in a few sentences.
    pub narrative: String,
    /// False with acks=0, where write outages cannot be measured.
    pub writes_measurable: bool,
    /// The number of lost records per stage.
    pub stages: BTreeMap<LossStage, u64>,
    /// One entry for each of the verdict's lost records, in the same order.
    pub losses: Vec<Loss>,
    /// Lost records that were acknowledged while a fault was active.
    pub lost_under_faults: u64,
    /// Lost records that were acknowledged up to `margin_ms` before a fault.
    pub lost_just_before_faults: u64,
    /// Lost records that were acknowledged up to `margin_ms` after a heal.
    pub lost_just_after_faults: u64,
    pub lost_otherwise: u64,
    pub margin_ms: u64,
    pub smallest_isr: Option<usize>,
    pub recoveries: Vec<Recovery>,
    pub by_kind: Vec<recovery::FaultKindSummary>,
    pub uninjected: Vec<uninjected::UninjectedFault>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disks: Option<DiskAnalysis>,
    /// What changed in the cluster. `None` unless the harness did not start it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_changes: Option<Vec<changes::Change>>,
    pub questions: Vec<questions::Answer>,
    #[serde(skip)]
    pub ranges: Vec<LostRange>,
}

impl LossReport {
    pub fn new(
        history: &History,
        events: &RunEvents<'_>,
        verdict: &Verdict,
        disks: Option<&DiskEvidence>,
    ) -> Self {
        let mut report = Self {
            writes_measurable: verdict.measures.unacknowledged == 0,
            margin_ms: FAULT_MARGIN_NS / 1_000_000,
            ..Self::default()
        };
        if verdict.unmeasured.contains(&LOSS_REPORT) {
            return report;
        }
        let lost = &verdict.measures.lost;
        let partitions = Partitions::new(events);
        report.losses = stage::classify(history, events, &partitions, lost, disks);
        for (record, loss) in lost.iter().zip(&report.losses) {
            *report.stages.entry(loss.stage).or_default() += 1;
            report.lost_under_faults += u64::from(!record.faults.is_empty());
            report.lost_just_before_faults += u64::from(record.before_fault.is_some());
            report.lost_just_after_faults += u64::from(record.after_fault.is_some());
            report.lost_otherwise += u64::from(ranges::fault_ids(record).next().is_none());
        }
        report.ranges = ranges::group(lost, &report.losses);
        report.smallest_isr = partitions.smallest_isr();
        report.recoveries = recovery::measure(history, events, &partitions, verdict);
        report.by_kind = recovery::by_kind(&report.recoveries);
        report.uninjected = uninjected_faults(history, events);
        report.disks = disks.map(|disks| DiskAnalysis::new(history, verdict, disks));
        report.observed_changes = is_external(history).then(|| changes::observed(events));
        let watched = report.observed_changes.as_deref();
        let watched = watched.filter(|_| events.faults.is_empty());
        let measures = &verdict.measures;
        report.narrative = match (watched, lost.is_empty()) {
            (Some(all), true) => {
                changes::summary(all, measures.leader_changes, measures.isr_shrinks)
            }
            (Some(all), false) => changes::summary_of_loss(all, lost),
            (None, true) => narrative::without_loss(events, verdict, &report.recoveries),
            (None, false) => narrative::with_loss(events, &partitions, lost, &report.losses),
        };
        report.questions = questions::answers(verdict, report.smallest_isr, &report.stages);
        report
    }

    /// Describes where a disk still holds the lost record with this index, if any does.
    pub fn disk_location(&self, index: usize) -> Option<String> {
        let location = self.disks.as_ref()?.lost_locations.get(index)?;
        Some(location.as_ref()?.describe())
    }
}
