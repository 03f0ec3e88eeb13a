//! Builds the reports of one run, for any workload.

mod brief;
mod cause;
mod context;
mod environment;
mod findings;
mod fix;
mod headline;
mod inconclusive;
mod key_value;
mod log;
mod metrics;
mod model;
mod outage;
mod racks;
mod steps;
mod storage;
mod system;
mod test_suite;

use std::io;
use std::path::{Path, PathBuf};

use plimsoll_checkers::history::{ChangedTimer, History};
use plimsoll_checkers::{AnyVerdict, RecordsAtRisk, SiteMeasures, Timeline};
use serde::Serialize;
use thiserror::Error;

use crate::document::{Block, Document, Section};
use crate::events::RunEvents;
use crate::figures::Figures;
use crate::losses::LossReport;
use crate::meta::{RunMeta, is_external};
use crate::outcome::{Effect, Outcome};
use crate::render;
use crate::stalls::Stalls;
use crate::summary::RunSummary;
use crate::tested_system::TestedSystem;
use crate::timeline::SmallTimeline;
use crate::timers::ChangedTimers;
use context::{Context, Medium};
use plimsoll_console::Screen;
use plimsoll_console::escape::printable_json;

const FIGURE_CSS: &str = concat!(
    include_str!("../../assets/sequence.css"),
    include_str!("../../assets/timeline.css"),
    include_str!("../../assets/witness.css")
);

/// The rows about faults on sites that a terminal shows.
const SITE_ROWS_MAX: usize = 8;

/// The reports of one run. The history is analyzed once, and each format is rendered on request.
pub struct RunReport<'h> {
    history: &'h History,
    events: RunEvents<'h>,
    verdict: AnyVerdict,
    stalls: Stalls,
    summary: RunSummary,
    meta: RunMeta,
    /// Empty unless the workload is a log.
    losses: LossReport,
    /// The path of the HTML page, once it has been written.
    page: String,
}

/// A report file could not be written.
#[derive(Debug, Error)]
#[error("cannot write {}; check the path and the free disk space", path.display())]
pub struct WriteError {
    /// The file.
    pub path: PathBuf,
    /// The cause.
    pub source: io::Error,
}

/// The contents of `verdict.json`.
#[derive(Serialize)]
struct VerdictFile<'a> {
    result: Outcome,
    figures: &'a Figures,
    #[serde(flatten)]
    verdict: &'a AnyVerdict,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    changed_timers: &'a [ChangedTimer],
    #[serde(flatten)]
    log: Option<LogFields<'a>>,
}

/// The fields that only the verdict of a log has.
#[derive(Serialize)]
struct LogFields<'a> {
    time_limit_ms: Option<u64>,
    loss_report: &'a LossReport,
    #[serde(skip_serializing_if = "Option::is_none")]
    records_at_risk: Option<RecordsAtRisk>,
    #[serde(flatten)]
    sites: &'a SiteMeasures,
}

impl<'h> RunReport<'h> {
    /// Analyzes a run. The directory and replay command in `meta` override those in `verdict`.
    pub fn new(history: &'h History, mut verdict: AnyVerdict, meta: RunMeta) -> Self {
        verdict.set_run(meta.run.as_deref().or(verdict.run()).map(Into::into));
        verdict.set_replay(meta.replay.as_deref().or(verdict.replay()).map(Into::into));
        if lacks_times(history, &verdict) {
            verdict.discard_times();
        }
        let events = RunEvents::new(history);
        // The user's own clients may simply have had nothing to send.
        let stalls = if events.timeline.is_from_proxy {
            Stalls::default()
        } else {
            let reads = &verdict.outages().reads;
            Stalls::find(history.ops()).with_application(history, &events.timeline, reads)
        };
        // Ctrl-C is the normal end of `watch` and `up`, even if they have a time limit.
        let ends_when_stopped = is_external(history) || events.timeline.is_from_proxy;
        let is_interrupted = verdict.stopped().is_some() && !ends_when_stopped;
        let outcome = decide_outcome(&verdict, &stalls, is_interrupted);
        let (losses, sites, records_at_risk) = match &verdict {
            AnyVerdict::Log(log) => (
                LossReport::new(history, &events, log, meta.disks.as_ref()),
                SiteMeasures::measure(history, &events.timeline),
                log.guarantees.settings.as_ref().and_then(|settings| {
                    RecordsAtRisk::measure(history, &events.timeline, settings, &log.measures.lost)
                }),
            ),
            _ => Default::default(),
        };
        let summary = RunSummary {
            figures: Figures::new(history, &events.timeline, &verdict, &stalls, &sites),
            records_at_risk,
            sites,
            ..RunSummary::of_verdict(&verdict, outcome)
        };
        Self {
            history,
            events,
            stalls,
            summary,
            verdict,
            meta,
            losses,
            page: String::new(),
        }
    }

    /// Returns the verdict.
    pub fn verdict(&self) -> &AnyVerdict {
        &self.verdict
    }

    /// Returns the result of the run, which every report of it shows.
    pub fn outcome(&self) -> Outcome {
        self.summary.result
    }

    /// Returns what the run found and what it cost.
    pub fn summary(&self) -> &RunSummary {
        &self.summary
    }

    /// Returns the timeline of the history, so that other measurements need not index it again.
    pub fn timeline(&self) -> &Timeline {
        &self.events.timeline
    }

    /// Returns the waits of the run's scenario that timed out.
    pub fn stalls(&self) -> &Stalls {
        &self.stalls
    }

    /// Returns the faults and writes over time, in a form that is small enough for a campaign's log.
    pub fn small_timeline(&self) -> SmallTimeline {
        SmallTimeline::new(self.history, &self.events, &self.verdict)
    }

    /// Returns the verdict as JSON, without a trailing newline.
    pub fn json(&self) -> String {
        let json = serde_json::to_string_pretty(&VerdictFile {
            result: self.summary.result,
            figures: &self.summary.figures,
            verdict: &self.verdict,
            changed_timers: &self.meta.header.changed_timers,
            log: matches!(self.verdict, AnyVerdict::Log(_)).then_some(LogFields {
                time_limit_ms: self.meta.time_limit_ms,
                loss_report: &self.losses,
                records_at_risk: self.summary.records_at_risk,
                sites: &self.summary.sites,
            }),
        });
        // Verdicts always serialize. If that changes, scripts must not see a valid result.
        printable_json(&json.unwrap_or_else(|error| {
            serde_json::json!({"valid": "unknown", "reason": error.to_string()}).to_string()
        }))
    }

    /// Returns the result on one screen. It names the HTML page if one has been written.
    pub fn one_screen(&self, screen: Screen) -> String {
        let context = self.context(Medium::Terminal);
        let next_steps = self.next_steps(&context, self.verdict.replay());
        let headline = self.document(&context).headline;
        render::one_screen(brief::build(&context, headline, next_steps), screen)
    }

    /// Returns the result with its details, for a terminal.
    pub fn terminal(&self, screen: Screen) -> String {
        self.terminal_with_replay(screen, self.verdict.replay())
    }

    /// Like [`Self::terminal`], but with another command that repeats the run, or without one.
    pub fn terminal_with_replay(&self, screen: Screen, replay: Option<&str>) -> String {
        let context = self.context(Medium::Terminal);
        let mut document = self.document(&context);
        let next_steps = self.next_steps(&context, replay);
        document.sections.push(Section::new("", next_steps));
        render::terminal(&document, screen)
    }

    fn next_steps(&self, context: &Context<'_>, replay: Option<&str>) -> Vec<Block> {
        let command = |label: &str, text: &str| Block::Command(label.to_owned(), text.to_owned());
        vec![
            command("Report", &self.page),
            command("Next", &log::next_step(context).unwrap_or_default()),
            command("Repeat", replay.unwrap_or("")),
        ]
    }

    /// Returns the text of the headline, without the outcome. It may quote the history unescaped.
    pub fn headline(&self) -> String {
        self.document(&self.context(Medium::Terminal)).headline.text
    }

    /// Returns the cause that the report gives, or an empty string. It may quote the history unescaped.
    pub fn cause(&self) -> String {
        let document = self.document(&self.context(Medium::Terminal));
        document.headline.cause
    }

    /// Returns the fix that the report gives, or an empty string.
    pub fn fix(&self) -> String {
        self.document(&self.context(Medium::Terminal)).headline.fix
    }

    /// Returns what happened to the records of a log, in words. It is empty for other workloads.
    pub fn narrative(&self) -> String {
        match self.verdict {
            AnyVerdict::Log(_) => self.losses.narrative.clone(),
            AnyVerdict::Model(_) | AnyVerdict::KeyValue(_) => String::new(),
        }
    }

    /// Returns the system that the report names, with its settings.
    pub fn tested_system(&self) -> TestedSystem {
        system::tested(&self.context(Medium::Terminal))
    }

    /// Returns a Markdown summary of bounded length, for a CI job.
    pub fn markdown(&self) -> String {
        render::markdown(&self.document(&self.context(Medium::Markdown)))
    }

    /// Returns the full report as a self-contained page.
    pub fn html(&self) -> String {
        self.html_in(None)
    }

    /// Writes the full report to the file `path`.
    ///
    /// # Errors
    /// Returns an error if the file cannot be written.
    pub fn write_html(&mut self, path: &Path) -> Result<(), WriteError> {
        save(path.to_owned(), Ok(self.html()))?;
        self.page = path.display().to_string();
        Ok(())
    }

    /// Writes `verdict.json`, `summary.json`, `report.html`, `report.md`, `junit.xml` and a CSV file into `dir`.
    ///
    /// The CSV file is `lost.csv` for a log and `findings.csv` for other workloads. No file contains
    /// the path of `dir`, so the directory can be moved.
    ///
    /// # Errors
    /// Returns an error for the first file that cannot be written.
    pub fn write(&mut self, dir: &Path) -> Result<(), WriteError> {
        let run = self.verdict.run().map(str::to_owned);
        self.verdict.set_run(Some(".".to_owned()));
        let json = self.json() + "\n";
        self.verdict.set_run(run);
        save(dir.join("verdict.json"), Ok(json))?;
        let json = serde_json::to_string_pretty(&self.summary).map_err(io::Error::other);
        let json = json.map(|json| printable_json(&json) + "\n");
        save(dir.join(RunSummary::FILE), json)?;

        let context = self.context(Medium::Markdown);
        let summary = self.document(&context);
        save(dir.join("report.md"), Ok(render::markdown(&summary)))?;
        let suite = test_suite::build(&context, &summary.headline);
        save(dir.join("junit.xml"), render::junit("plimsoll", &[suite]))?;
        if let AnyVerdict::Log(log) = &self.verdict {
            let path = dir.join("lost.csv");
            let written = log::write_lost_csv(&context, log, &path);
            written.map_err(|source| WriteError { path, source })?;
        } else {
            let table = findings::csv_table(&context);
            save(dir.join("findings.csv"), render::csv(&table))?;
        }

        // The page is last, because it links to the files that exist.
        save(dir.join("report.html"), Ok(self.html_in(Some(dir))))?;
        self.page = dir.join("report.html").display().to_string();
        Ok(())
    }

    fn html_in(&self, dir: Option<&Path>) -> String {
        let context = self.context(Medium::Page);
        let mut document = self.document(&context);
        lead_with_timeline(&mut document);
        document.sections.push(environment::section(&context, dir));
        document.stylesheet = FIGURE_CSS;
        document.links = dir.map(crate::links::from_run).unwrap_or_default();
        render::html(&document)
    }

    fn context(&self, medium: Medium) -> Context<'_> {
        Context {
            medium,
            history: self.history,
            events: &self.events,
            verdict: &self.verdict,
            stalls: &self.stalls,
            outcome: self.summary.result,
            figures: &self.summary.figures,
            meta: &self.meta,
            losses: &self.losses,
            records_at_risk: self.summary.records_at_risk,
            anomalies: context::anomalies(&self.verdict),
            findings: self.verdict.findings(),
        }
    }

    fn document(&self, context: &Context<'_>) -> Document {
        let mut document = match (inconclusive::failed_start(context), &self.verdict) {
            // A run that failed to start gets only a headline, because tables of zeros would look
            // like measurements.
            (Some(headline), _) => Document::new(headline),
            (None, AnyVerdict::Log(verdict)) => log::document(context, verdict),
            (None, AnyVerdict::KeyValue(verdict)) => key_value::document(context, verdict),
            (None, AnyVerdict::Model(verdict)) => model::document(context, verdict),
        };
        let sections = &mut document.sections;
        let has_metrics =
            |section: &&mut Section| matches!(section.blocks.first(), Some(Block::Metrics(_)));
        if let Some(metrics) = sections.iter_mut().find(has_metrics) {
            let timers = ChangedTimers(self.meta.header.changed_timers.clone());
            let note = match context.medium {
                Medium::Terminal => timers.note(),
                _ => timers.note_with(usize::MAX),
            };
            metrics.blocks.insert(1, note);
        }
        let position = sections
            .iter()
            .position(|section| section.title == findings::TITLE);
        let position = position.unwrap_or(sections.len());
        let shared = [
            crate::sites::section(&self.summary.sites, context.max_rows(SITE_ROWS_MAX)),
            steps::section(context),
            storage::section(context),
            storage::clocks(context),
            racks::section(context),
            racks::follower_reads(context),
        ];
        sections.splice(position..position, shared);
        sections.insert(0, inconclusive::section(context));
        headline::complete(&mut document, context);
        document
    }
}

/// Moves the timeline directly below the headline, so that it is on the first screen and the first sheet.
fn lead_with_timeline(document: &mut Document) {
    let sections = &mut document.sections;
    let is_timeline = |section: &Section| section.title == context::TIMELINE;
    if let Some(position) = sections.iter().position(is_timeline) {
        let timeline = sections.remove(position);
        let summary = Section::new("", std::mem::take(&mut document.summary));
        sections.splice(..0, [timeline, summary]);
    }
}

/// Decides the result of a run, whether or not it gets a report.
pub fn decide_outcome(verdict: &AnyVerdict, stalls: &Stalls, is_interrupted: bool) -> Outcome {
    let outcome = match (Outcome::of_verdict(verdict, is_interrupted), verdict) {
        (Outcome::Permitted(Effect::Reordering | Effect::Anomaly), AnyVerdict::KeyValue(store))
            if !key_value::has_notable_anomalies(store) =>
        {
            Outcome::Passed
        }
        (outcome, _) => outcome,
    };
    if stalls.main().is_some() {
        outcome.min(Outcome::Permitted(Effect::Outage))
    } else {
        outcome
    }
}

/// Returns whether the operations have no timestamps, so that every duration came out as zero.
fn lacks_times(history: &History, verdict: &AnyVerdict) -> bool {
    // A history that was checked as a stream lacks the client operations, but has their latency.
    let has_latency = verdict.totals().latency_ms.max.is_some_and(|ms| ms > 0.0);
    !has_latency && history.ops().last().is_none_or(|op| op.time == 0)
}

fn save(path: PathBuf, text: io::Result<String>) -> Result<(), WriteError> {
    let written = text.and_then(|text| std::fs::write(&path, text));
    written.map_err(|source| WriteError { path, source })
}
