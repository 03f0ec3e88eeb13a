//! Explains the losses and recovery times of a log run: the `loss_report` in `verdict.json`.
//!
//! The analysis uses the history, the verdict and optional disk evidence. It reports anything that
//! these do not prove as unknown.

mod changes;
mod disks;
mod narrative;

mod questions;
mod ranges;
mod recovery;
mod sequence;

mod uninjected;

use std::collections::BTreeMap;

use plimsoll_checkers::history::History;
use plimsoll_checkers::timeline::{Leaders, PartitionLeaders};
use plimsoll_checkers::{CauseKind, LogVerdict};
use serde::Serialize;

use crate::events::RunEvents;
use crate::meta::is_external;
use disks::DiskAnalysis;
use plimsoll_engine::disk_evidence::DiskEvidence;

pub(crate) use narrative::loss_events;
pub(crate) use ranges::{LostRange, by_cause, fault_labels};
pub(crate) use recovery::{DurationSummary, Recovery};
pub use sequence::event_sequence;

pub(crate) use uninjected::{UninjectedFault, uninjected_faults};

/// The entry in a verdict's `unmeasured` list if the times of acknowledgments were not kept.
pub const TO_FIRST_ACK: &str = "to_first_ack_ms";

/// The entry in a verdict's `unmeasured` list if the monitor's observations were not kept. The report
/// then describes only the lost records.
pub const LOSS_REPORT: &str = "loss_report";

/// Returns the verdict fields that only the full checker could have measured.
pub fn unmeasured_by_stream(verdict: &LogVerdict, has_observations: bool) -> Vec<&'static str> {
    let mut fields = Vec::new();
    if !has_observations {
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
    /// False with acks=0, where write downtime cannot be measured.
    pub writes_measurable: bool,
    /// The number of lost records for each kind of cause.
    pub causes: BTreeMap<CauseKind, u64>,
    pub smallest_isr: Option<usize>,
    pub recoveries: Vec<Recovery>,
    pub by_kind: Vec<recovery::FaultKindSummary>,
    pub uninjected: Vec<UninjectedFault>,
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
        verdict: &LogVerdict,
        disks: Option<&DiskEvidence>,
    ) -> Self {
        let mut report = Self {
            writes_measurable: verdict.measures.unacknowledged == 0
                && !verdict.measures.is_from_proxy,

            ..Self::default()
        };
        let lost = &verdict.measures.lost;
        for record in lost {
            *report
                .causes
                .entry(verdict.measures.causes[record.cause].kind)
                .or_default() += 1;
        }
        report.ranges = ranges::group(lost);
        if verdict.unmeasured.contains(&LOSS_REPORT) {
            report.narrative = narrative::with_loss(verdict);
            return report;
        }
        report.smallest_isr = smallest_isr(&events.timeline.leaders);
        report.recoveries = recovery::measure(history, events, verdict);
        report.by_kind = recovery::by_kind(&report.recoveries);
        report.uninjected = uninjected_faults(history, events);
        report.disks = disks.map(|disks| DiskAnalysis::new(history, verdict, disks));
        report.observed_changes = is_external(history).then(|| changes::observed(events));
        let watched = if events.faults.is_empty() {
            report.observed_changes.as_deref()
        } else {
            None
        };
        let measures = &verdict.measures;
        report.narrative = match (watched, lost.is_empty()) {
            (Some(all), true) => {
                changes::summary(all, measures.leader_changes, measures.isr_shrinks)
            }
            (Some(_), false) => {
                format!("No fault was injected. {}", narrative::with_loss(verdict))
            }
            (None, true) => narrative::without_loss(events, verdict, &report.recoveries),
            (None, false) => narrative::with_loss(verdict),
        };
        report.questions = questions::answers(verdict, report.smallest_isr, &report.causes);
        report
    }

    /// Describes where a disk still holds the lost record with this index, if any does.
    pub fn disk_location(&self, index: usize) -> Option<String> {
        let location = self.disks.as_ref()?.lost_locations.get(index)?;
        Some(location.as_ref()?.describe())
    }
}

/// Returns the size of the smallest ISR that a current leader reported.
fn smallest_isr(leaders: &Leaders) -> Option<usize> {
    let claims = leaders
        .partitions
        .values()
        .flat_map(PartitionLeaders::claims);
    let sizes = claims.map(|(_, state)| state.isr.len());
    sizes.filter(|size| *size > 0).min()
}
