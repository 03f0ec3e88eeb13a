//! The inputs that all section builders share.

use plimsoll_checkers::guarantees::{Guarantees, Scope};
use plimsoll_checkers::history::History;
use plimsoll_checkers::models::Model;
use plimsoll_checkers::{Anomaly, AnomalySummary, AnyVerdict, Finding, RecordsAtRisk};

use crate::document::{Block, Cell, Section};
use crate::events::RunEvents;
use crate::figures::Figures;
use crate::losses::{LossReport, UninjectedFault, uninjected_faults};
use crate::meta::RunMeta;
use crate::outcome::{Effect, Outcome};
use crate::stalls::Stalls;
use crate::timeline;
use plimsoll_console::numbers::{counted, seconds};
use plimsoll_console::text::text_if;

pub(super) const TIMELINE: &str = "Timeline";

/// The destination of a document, which determines its level of detail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Medium {
    Terminal,
    Markdown,
    Page,
}

pub(super) struct Context<'a> {
    pub medium: Medium,
    pub history: &'a History,
    pub events: &'a RunEvents<'a>,
    pub verdict: &'a AnyVerdict,
    pub stalls: &'a Stalls,
    pub outcome: Outcome,
    pub figures: &'a Figures,
    pub meta: &'a RunMeta,
    pub losses: &'a LossReport,
    pub records_at_risk: Option<RecordsAtRisk>,
    /// The anomalies that were checked or found.
    pub anomalies: Vec<AnomalySummary>,
    /// The findings, with violations first.
    pub findings: &'a [Finding],
}

impl Context<'_> {
    pub fn is_page(&self) -> bool {
        self.medium == Medium::Page
    }

    /// Returns whether the workload is `app`, `group`, `txn` or `mirror`, whose subject consumes a topic.
    pub fn is_pipeline(&self) -> bool {
        matches!(self.verdict, AnyVerdict::Model(verdict) if matches!(verdict.model, Model::Pipeline | Model::Mirror))
    }

    /// Returns whether the run is a watch, whose settings and figures are those of its probe topic.
    pub fn is_watch(&self) -> bool {
        self.meta.header.external.is_some()
    }

    /// Returns the row limit of a table that may have `terminal_rows` rows in a terminal.
    pub fn max_rows(&self, terminal_rows: usize) -> usize {
        match self.medium {
            Medium::Terminal => terminal_rows,
            Medium::Markdown => 20,
            Medium::Page => 400,
        }
    }

    /// Returns the findings of `anomaly`.
    pub fn findings_of(&self, anomaly: Anomaly) -> Vec<&Finding> {
        Vec::from_iter(
            self.findings
                .iter()
                .filter(|found| found.anomaly == anomaly),
        )
    }

    /// Returns whether the run has violations, and would have none without `--strict`.
    pub fn fails_only_strict(&self) -> bool {
        Finding::fail_only_strict(self.findings)
    }

    /// Returns the findings that the outcome is about, without those that only follow from a loss.
    pub fn main_findings(&self) -> Vec<&Finding> {
        let fails_only_strict = self.fails_only_strict();
        let is_main = |finding: &&Finding| match self.outcome {
            Outcome::Forbidden(effect) => {
                finding.is_violation()
                    && finding.is_due_to_strict == fails_only_strict
                    && Effect::of(finding.anomaly) == effect
            }
            Outcome::Permitted(effect) => {
                finding.scope != Scope::Lost && Effect::of(finding.anomaly) == effect
            }
            _ => false,
        };
        self.findings.iter().filter(is_main).collect()
    }

    /// Returns the guarantees of the topics, if the workload uses a log.
    pub fn guarantees(&self) -> Option<&Guarantees> {
        match self.verdict {
            AnyVerdict::Log(verdict) => Some(&verdict.guarantees),
            _ if self.is_pipeline() => Some(&self.meta.header.guarantees),
            _ => None,
        }
    }

    /// Returns whether the history has timestamps.
    pub fn has_times(&self) -> bool {
        self.history.ops().last().is_some_and(|op| op.time > 0)
    }

    /// Returns the timeline section, which is empty unless the document is a page.
    pub fn timeline(&self, introduction: String) -> Section {
        if !self.is_page() || !self.has_times() {
            return Section::default();
        }
        let ranges = &self.losses.ranges;
        let listed = &ranges[..ranges.len().min(self.max_rows(0))];
        let figure = timeline::figure(self.history, self.events, self.verdict, listed);
        let blocks = vec![Block::Figure(figure), Block::Paragraph(introduction)];
        Section::new(TIMELINE, blocks)
    }

    /// Returns the kinds of fault that were requested but never injected.
    pub fn uninjected(&self) -> Vec<UninjectedFault> {
        match self.verdict {
            // The loss report knows whether a streaming check discarded the nemesis operations.
            AnyVerdict::Log(_) => self.losses.uninjected.clone(),
            _ => uninjected_faults(self.history, self.events),
        }
    }

    /// Lists the kinds of fault that were requested but never injected, each with the reason.
    pub fn uninjected_faults(&self) -> Block {
        let faults = self.uninjected();
        Block::List(faults.iter().map(|fault| fault.describe().into()).collect())
    }
}

/// Returns the anomalies that were checked, or else those that were found.
pub(super) fn anomalies(verdict: &AnyVerdict) -> Vec<AnomalySummary> {
    if !verdict.checked_anomalies().is_empty() {
        return verdict.checked_anomalies().to_vec();
    }
    let summary = |(&anomaly, &found): (&Anomaly, &u64)| AnomalySummary {
        anomaly,
        definition: "".into(),
        found,
        violations: if verdict.violations().contains(&anomaly) {
            found
        } else {
            0
        },
    };
    verdict.anomaly_counts().iter().map(summary).collect()
}

/// Returns a note that only `shown` of `total` items are listed, unless all of them are.
pub(super) fn omission_note(total: usize, shown: usize, noun: &str, source: &str) -> Block {
    let omitted = counted(total.saturating_sub(shown) as u64, &format!("more {noun}"));
    let note = format!("Not shown: {omitted}. See {source}.");
    Block::Note(text_if(total > shown, note))
}

/// Formats a time as a link to that point of the timeline.
pub(super) fn time_link(time_ns: u64) -> Cell {
    let seconds = seconds(time_ns);
    Cell::from(format!("{seconds} s")).link(format!("#t={seconds}"))
}
