//! Builds the report of a comparison: the trade for each configuration, a matrix of configurations and
//! incidents, the timelines of the runs, and an audit's table for each incident.

use std::collections::BTreeSet;

use plimsoll_checkers::models::Unit;
use plimsoll_console::numbers::{NOT_MEASURED, duration_ms, measured};
use plimsoll_console::text::join;
use plimsoll_report::comparison::STYLESHEET;
use plimsoll_report::document::{self, Block, Document, Fact, Section, Table};
use plimsoll_report::row;
use plimsoll_run::setting_label;
use plimsoll_spec::options::Key;

use super::intervals::Interval;
use super::result::{ComparisonResult, ConfigurationResult};
use plimsoll_audit::catalog;
use plimsoll_audit::report::{SETTINGS, summary_table};
use plimsoll_driver::Medium;

const KEY_COLUMN: &str = "configuration";

impl ComparisonResult<'_> {
    /// Builds the report. If there are incidents, a terminal gets no details about each.
    pub(crate) fn document(&self, medium: Medium) -> Document {
        let mut document = Document::new(self.headline());
        document.stylesheet = STYLESHEET;
        document.summary = self.overview(medium);
        let sections = &mut document.sections;
        sections.push(self.matrix(medium));
        if medium == Medium::Html {
            sections.push(self.timelines());
        }
        let is_file = matches!(medium, Medium::Markdown | Medium::Html);
        if is_file && self.comparison.compares_layouts() {
            sections.push(self.layout_maps(medium));
        }
        if is_file || !self.comparison.has_incidents() {
            let columns = 0..self.comparison.incidents.len();
            sections.extend(columns.map(|column| self.section(column, medium)));
        }
        if is_file {
            let blocks = vec![
                Block::Settings(self.shared_settings()),
                Block::Command("Repeat".to_owned(), self.manifest.replay_command()),
            ];
            sections.push(Section::new("Settings", blocks));
        }
        document
    }

    /// Returns the settings that all runs with faults report with the same value.
    fn shared_settings(&self) -> Vec<Fact> {
        let faults: &[Key] = if self.comparison.has_incidents() {
            &[]
        } else {
            &[Key::Faults, Key::TimeLimit]
        };
        let fact = |key: &Key| Some(Fact::new(setting_label(*key), self.shared_setting(*key)?));
        SETTINGS.iter().chain(faults).filter_map(fact).collect()
    }

    /// Describes `incident`, which is a different scenario for a mirror than for one cluster.
    pub(super) fn titles(&self, incident: &str) -> String {
        let configurations = self.comparison.configurations.iter();
        let titles = configurations
            .map(|configuration| catalog::title(incident, configuration.spec.options()) + ".");
        join(BTreeSet::from_iter(titles), " ")
    }

    /// Shows the details of the incident in one `column` of the matrix.
    fn section(&self, column: usize, medium: Medium) -> Section {
        let results = Vec::from_iter(self.rows.iter().map(|row| &row[column]));
        let incident = self.comparison.incidents[column].as_deref();
        let rows = results
            .iter()
            .map(|result| (result.label.clone(), &result.summary));
        let mut blocks = vec![
            Block::Paragraph(incident.map(|name| self.titles(name)).unwrap_or_default()),
            summary_table(KEY_COLUMN, rows, medium).into(),
        ];
        if results.iter().any(|result| result.summary.runs > 1) {
            blocks.extend(averages(&results));
        }
        // Only a mirror has metrics among layouts, and the matrix has them for every layout.
        if !self.comparison.compares_layouts() {
            blocks.push(metrics(&results).into());
        }
        Section::new(incident.unwrap_or("Details"), blocks)
    }
}

fn averages(results: &[&ConfigurationResult]) -> [Block; 2] {
    let estimate = |interval: Option<Interval>, scale: f64, unit: &str| {
        let Some(Interval { point, bounds }) = interval else {
            return NOT_MEASURED.to_owned();
        };
        let decimals = if point > 0.0 && point * scale < 0.1 {
            4
        } else {
            2
        };
        let number = |value: f64| format!("{:.decimals$}", value * scale);
        let bounds = bounds.map(|bounds| format!(" [{}]", bounds.map(number).join(", ")));
        format!("{} {unit}{}", number(point), bounds.unwrap_or_default())
    };
    let mut table = Table::new(&[
        KEY_COLUMN,
        "runs with loss",
        "loss rate",
        "mean write downtime",
    ]);
    for result in results {
        let lossy = result
            .lost_share
            .map(|_| format!("{} of {}", result.runs_with_loss, result.summary.runs));
        table.push(row![
            &result.label,
            lossy.as_deref().unwrap_or(NOT_MEASURED),
            estimate(result.lost_share, 100.0, "%"),
            estimate(result.mean_downtime_ms, 0.001, "s"),
        ]);
    }
    let note = "Brackets are 95 % confidence intervals over runs.";
    [table.into(), Block::Note(note.to_owned())]
}

/// Shows the mean of each measurement of a pipeline workload, with a column per configuration.
fn metrics(results: &[&ConfigurationResult]) -> Table {
    let labels = results.iter().map(|result| result.label.as_str());
    let mut table =
        Table::new(&Vec::from_iter(["mean"].into_iter().chain(labels))).align_right(1..);
    let mut listed = BTreeSet::new();
    for metric in results
        .iter()
        .flat_map(|result| &result.metrics)
        .filter(|metric| listed.insert(&metric.label))
    {
        let value = |result: &&ConfigurationResult| {
            let own = result.metrics.iter().find(|own| own.label == metric.label);
            document::Cell::from(match (own.and_then(|own| own.value), metric.unit) {
                (Some(ms), Unit::Milliseconds) => duration_ms(ms as f64),
                (value, _) => measured(value),
            })
        };
        table.push(
            row![&metric.label]
                .into_iter()
                .chain(results.iter().map(value))
                .collect(),
        );
    }
    table
}
