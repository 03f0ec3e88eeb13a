//! Builds an audit's report: one table of incidents, and what to do about each failure.

mod application;
pub(super) mod headline;
mod mirror;
mod recipes;
mod recommendations;
mod sites;

use std::path::Path;

use plimsoll_checkers::history::pipeline::Reference;
use plimsoll_checkers::{Coverage, Validity};
use plimsoll_report::document::{self, Block, Cell, Document, Fact, Item, Section, Table};
use plimsoll_report::numbers::{count, outage_ms};
use plimsoll_report::text::{capitalize, join, text_if};
use plimsoll_report::{Screen, diagnosis, render};
use plimsoll_run::setting_label;
use plimsoll_spec::options::Key;
use plimsoll_spec::options::{Options, Setting, shell_quote};

use super::application::{LONG_OUTAGE, is_subject};
use super::gate::{Failure, FailureKind, Status, Summary};
use super::manifest::AuditManifest;
use super::result::{AuditResult, IncidentResult};
use crate::engine::{CampaignDir, Resumable};

/// The recommended changes as a compose file.
pub const OVERRIDE_FILE: &str = "recommended.override.yml";
/// The recommended changes as properties.
pub const PROPERTIES_FILE: &str = "recommended.properties";
const EVICTION_NOTE: &str = "The members of dead and frozen instances were removed from the group at once. Real downtime also includes session.timeout.ms, which is 45 s in most clients.";
const LONG_OUTAGE_NOTE: &str = "No outage outlasted the default delivery timeouts of 120 to 300 s. To test that, run --incident long-output-outage, which takes six minutes.";
const NOT_MEASURED: &str = "-";
const COLUMNS: [&str; 8] = [
    "result",
    "lost",
    "duplicated",
    "reordered",
    "producer downtime",
    "consumer downtime",
    "trials",
    "evidence",
];
const NARROW_COLUMNS: [&str; 7] = [
    "result",
    "lost",
    "dup",
    "reord",
    "writes down",
    "reads down",
    "trials",
];
/// The settings of a run's report that decide what an incident costs.
pub const SETTINGS: [Key; 18] = [
    Key::Nodes,
    Key::Controllers,
    Key::Sites,
    Key::SiteLatency,
    Key::Partitions,
    Key::ReplicationFactor,
    Key::MinInsync,
    Key::UncleanElections,
    Key::Elr,
    Key::Flush,
    Key::BrokerSessionTimeout,
    Key::ReplicaLagTimeMax,
    Key::Client,
    Key::ClientConfig,
    Key::Acks,
    Key::Idempotent,
    Key::App,
    Key::Expect,
];
const APP_SETTINGS: [Key; 4] = [Key::App, Key::Expect, Key::Nodes, Key::Partitions];
const STORE_SETTINGS: [Key; 4] = [Key::Nodes, Key::Sites, Key::SiteLatency, Key::Workload];

/// The format that a document is built for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Medium {
    /// A terminal that needs abbreviated column names.
    NarrowTerminal,
    Terminal,
    Markdown,
    Html,
}

impl Medium {
    /// Returns the kind of terminal that `screen` is. Full column names need 100 columns.
    pub fn terminal(screen: Screen) -> Self {
        match screen.columns {
            ..100 => Self::NarrowTerminal,
            _ => Self::Terminal,
        }
    }
}

/// Writes a campaign's `document` as Markdown and as HTML, and prints it.
pub(crate) fn publish_document<M: Resumable>(
    dir: &CampaignDir<M>,
    document: impl Fn(Medium) -> Document,
) -> anyhow::Result<()> {
    let (name, screen) = (M::COMMAND, Screen::stderr());
    let markdown = render::markdown(&document(Medium::Markdown));
    dir.write(&format!("{name}.md"), &markdown)?;
    let html = render::html(&document(Medium::Html));
    dir.write(&format!("{name}.html"), &html)?;
    let summary = render::terminal(&document(Medium::terminal(screen)), screen);
    plimsoll_report::say::raw(&format!("\n{summary}"));
    say!("Report:  {}/{name}.html", dir.path().display());
    Ok(())
}

/// The inputs of a report.
pub struct Report<'a> {
    pub manifest: &'a AuditManifest,
    pub result: &'a AuditResult,
    /// What an application does without faults.
    pub reference: Option<&'a Reference>,
    pub options: &'a Options,
    /// Whether a change is given as a Kafka setting, instead of an option.
    pub names_kafka_settings: bool,
    pub dir: &'a Path,
}

impl Report<'_> {
    pub fn document(&self, medium: Medium) -> Document {
        let mut document = Document::new(self.headline());
        let incidents = self.result.incidents.iter();
        let rows = incidents.map(|it| (it.name.clone(), &it.summary));
        let results = match self.options.workload.is_mirror() {
            true => self.mirror_results(medium),
            false => vec![
                Block::Settings(self.settings()),
                summary_table("incident", rows, medium).into(),
                self.result.changed_timers.note(),
                Block::Note(self.legend(medium)),
                Block::List(self.explanations()),
            ],
        };
        let sites = self.sites(medium);
        if !self.result.findings.is_empty() {
            document.stylesheet = diagnosis::STYLESHEET;
            document.sections = vec![
                Section::new("Findings", self.findings(medium)),
                Section::new("Results", results),
            ];
        } else if !sites.is_empty() {
            document.stylesheet = plimsoll_report::sites::STYLESHEET;
            document.summary = sites;
            document.sections = vec![Section::new("Results", results)];
        } else {
            document.summary = results;
        }
        document.sections.extend([
            Section::new("Recommendations", self.recommendations(medium)),
            Section::new("Changes with a price", self.costly_changes(medium)),
            Section::new("For a new cluster", self.new_cluster()),
            Section::new("For an existing cluster", self.existing_cluster(medium)),
            Section::new("Learned shape", self.shape()),
            Section::new("Notes", vec![Block::List(self.notes())]),
        ]);
        if matches!(medium, Medium::Markdown | Medium::Html) {
            let describe = |it: &IncidentResult| Fact::new(&it.name, &it.title);
            let titles = Block::Facts(self.result.incidents.iter().map(describe).collect());
            let repeat = Block::Command("Repeat".to_owned(), self.replay());
            document
                .sections
                .push(Section::new("Incidents", vec![titles, repeat]));
        }
        document
    }

    fn notes(&self) -> Vec<Item> {
        let mut notes = Vec::new();
        if let Some(reference) = &self.result.reference {
            notes.extend([capitalize(reference) + ".", EVICTION_NOTE.to_owned()]);
        }
        let has_output_topic = self.options.output_choice().properties().is_in_cluster;
        let has_run = self.manifest.incidents.iter().any(|it| it == LONG_OUTAGE);
        if is_subject(self.options) && has_output_topic && !has_run {
            notes.push(LONG_OUTAGE_NOTE.to_owned());
        }
        notes.extend(self.manifest.notes.iter().cloned());
        notes.into_iter().map(Item::from).collect()
    }

    /// Returns the command that runs the same trials.
    pub fn replay(&self) -> String {
        let manifest = self.manifest;
        let overrides = manifest
            .overrides
            .clone()
            .with(Setting::Seed(manifest.seed));
        let mut command = overrides.command_line("audit");
        let limits = &manifest.thresholds;
        let skipped = &self.result.skipped;
        let has_skipped = !manifest.are_required && !skipped.is_empty();
        // A mirror has no limit by default.
        let least_lost = u64::from(!self.options.workload.is_mirror());
        for (option, value) in [
            (
                "incident",
                manifest.are_required.then(|| manifest.incidents.join(",")),
            ),
            ("skip", has_skipped.then(|| skipped.join(","))),
            (
                "trials",
                (manifest.trials > 1).then(|| manifest.trials.to_string()),
            ),
            (
                "max-lost",
                (least_lost..u64::MAX)
                    .contains(&limits.max_lost)
                    .then(|| limits.max_lost.to_string()),
            ),
            (
                "max-duplicates",
                limits.max_duplicates.map(|it| it.to_string()),
            ),
            (
                "max-downtime",
                limits.max_downtime_ms.map(|ms| format!("{ms}ms")),
            ),
        ] {
            command.extend(value.map(|value| format!(" --{option} {value}")));
        }
        if let Some(path) = &manifest.baseline_path {
            command += &format!(" --baseline {}", shell_quote(&path.to_string_lossy()));
        }
        if !manifest.reruns {
            command += " --no-reruns";
        }
        command
    }

    fn settings(&self) -> Vec<Fact> {
        let Some(setup) = &self.result.setup else {
            return Vec::new();
        };
        let row = |label| Some(Fact::new(label, setup.settings.get(label)?));
        let mut facts = vec![Fact::new("system", &setup.system)];
        let keys = match self.options.system.properties.has_log {
            _ if is_subject(self.options) => &APP_SETTINGS[..],
            true => &SETTINGS[..],
            false => &STORE_SETTINGS[..],
        };
        facts.extend(keys.iter().copied().map(setting_label).filter_map(row));
        let offsets = setup.facts.offsets_replication_factor;
        facts.extend(
            offsets.map(|it| Fact::new("offsets.topic.replication.factor", it.to_string())),
        );
        facts
    }

    fn legend(&self, medium: Medium) -> String {
        let columns =
            format!("Downtime is that of the worst partition. {NOT_MEASURED} means not measured.");
        join([columns, self.evidence_note(medium)], " ")
    }

    /// Says where the reports of the runs are, because a terminal has no links to them.
    fn evidence_note(&self, medium: Medium) -> String {
        text_if(
            matches!(medium, Medium::NarrowTerminal | Medium::Terminal),
            format!("Evidence: {}/INCIDENT/report.html", self.dir.display()),
        )
    }

    /// Returns whether the findings say all that is known about the failure of `incident`.
    fn is_explained(&self, incident: &IncidentResult) -> bool {
        let (summary, mut findings) = (&incident.summary, self.result.findings.iter());
        let is_diagnosed =
            |it: &Failure| matches!(it.kind, FailureKind::Loss | FailureKind::Violation);
        findings.any(|it| it.incidents.contains(&incident.name))
            && summary.failures.iter().all(is_diagnosed)
            && summary.failed_trials == summary.trials
            && incident.regression.is_none()
    }

    /// Lists the reason for each failure, regression and gap that the headline does not explain.
    fn explanations(&self) -> Vec<Item> {
        let explain = |incident: &IncidentResult| {
            let summary = &incident.summary;
            let (status, mut text) = match summary.status {
                Status::Survived => (
                    document::Status::Invalid,
                    incident.regression.as_ref()?.message.clone(),
                ),
                // The findings have said why.
                Status::Failed if self.is_explained(incident) => return None,
                Status::Failed => (document::Status::Invalid, summary.explanation()),
                _ if self.result.valid == Validity::Unknown
                    && matches!(self.manifest.coverage(summary), Coverage::Untested(_)) =>
                {
                    return None;
                }
                Status::NotApplicable => (
                    document::Status::Unknown,
                    format!("does not apply: {}", summary.explanation()),
                ),
                Status::Inconclusive => (
                    document::Status::Unknown,
                    format!("not tested: {}", summary.explanation()),
                ),
            };
            if summary.trials > 1 && summary.failed_trials > 0 {
                text += &format!(
                    " ({} of {} trials failed{})",
                    summary.failed_trials,
                    summary.trials,
                    text_if(
                        summary.failed_trials < summary.trials,
                        ", so the result varied"
                    )
                );
            }
            match &incident.regression {
                Some(it) if it.is_failure || summary.status == Status::Survived => {
                    text += ". This is a regression"
                }
                Some(it) => text += &format!(". Regression: {}", it.message),
                None => {}
            }
            Some(Item::new(status, format!("{}: {text}.", incident.name)))
        };
        self.result.incidents.iter().filter_map(explain).collect()
    }
}

/// Returns a table with one row of measurements per summary.
pub fn summary_table<'a>(
    key: &str,
    rows: impl Iterator<Item = (String, &'a Summary)>,
    medium: Medium,
) -> Table {
    let rows = Vec::from_iter(rows);
    let has_repeats = rows.iter().any(|(_, summary)| summary.trials > 1);
    let columns: &[&str] = match medium {
        Medium::NarrowTerminal if has_repeats => &NARROW_COLUMNS,
        // The longest names of incidents leave no room for the number of trials.
        Medium::NarrowTerminal => &NARROW_COLUMNS[..NARROW_COLUMNS.len() - 1],
        Medium::Terminal => &COLUMNS[..COLUMNS.len() - 1],
        Medium::Markdown | Medium::Html => &COLUMNS,
    };
    let mut table = Table::new(&[&[key], columns].concat()).align_right(2..8);
    for (name, summary) in rows {
        let number = |value: Option<u64>| value.map_or(NOT_MEASURED.to_owned(), count);
        let missing = summary.missing.map(|it| count(it) + " missing");
        let lost = missing.unwrap_or_else(|| number(summary.lost));
        let writes = match summary.sites.down_until_replaced_ms() {
            Some(_) => "until replaced".to_owned(),
            None => downtime(summary.producer_downtime_ms),
        };
        table.push(row![
            name,
            Cell::from(summary.status.label()).alert_if(summary.status == Status::Failed),
            Cell::from(lost).alert_if(summary.lost.or(summary.missing) > Some(0)),
            number(summary.duplicated),
            number(summary.reordered),
            writes,
            downtime(summary.consumer_downtime_ms),
            summary.trials.to_string(),
            evidence(summary, medium),
        ]);
    }
    table
}

fn evidence(summary: &Summary, medium: Medium) -> Cell {
    let cell = summary.evidence.as_ref().map(|path| match medium {
        Medium::Html => Cell::from("report").link(path),
        _ => Cell::from(path),
    });
    cell.unwrap_or_default()
}

fn downtime(ms: Option<u64>) -> String {
    ms.map_or(NOT_MEASURED.to_owned(), outage_ms)
}
