//! Builds the report of a comparison: a matrix of configurations and incidents, and an audit's table
//! for each incident.

use std::collections::BTreeSet;

use plimsoll_checkers::models::Unit;
use plimsoll_clusters::capabilities;
use plimsoll_report::document::{self, Block, Document, Fact, Headline, Item, Section, Table};
use plimsoll_report::numbers::{NOT_MEASURED, counted, duration_ms, measured};
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{FUSE_LATENCY_NOTE, sites};
use plimsoll_run::setting_label;
use plimsoll_spec::options::Key;

use super::intervals::Interval;
use super::latency;
use super::result::{ComparisonResult, ConfigurationResult};
use crate::audit::catalog::{self, BROKER_CRASH};
use crate::audit::report::{SETTINGS, summary_table};
use crate::audit::thresholds::FailureKind;
use crate::driver::Medium;

const KEY_COLUMN: &str = "configuration";

impl ComparisonResult<'_> {
    /// Builds the report. If there are incidents, a terminal gets only their matrix.
    pub(crate) fn document(&self, medium: Medium) -> Document {
        let header = &self.manifest.header;
        let runs = counted(self.runs.len() as u64, "run");
        let has_violation = self.results().any(|result| result.invalid > 0);
        let mut document = Document::new(Headline {
            outcome: has_violation.then_some(plimsoll_report::Outcome::Forbidden(
                plimsoll_report::Effect::Anomaly,
            )),
            text: self.headline(),
            context: format!(
                "plimsoll {}, {}, {runs}",
                header.version, header.started_utc
            ),
            ..Headline::default()
        });
        let tradeoffs = self.tradeoffs().into_iter().map(Item::from);
        document.summary = vec![Block::List(tradeoffs.collect())];
        let has_layouts = self.comparison.compares_layouts();
        document.summary.extend(if has_layouts {
            self.layout_matrix(medium)
        } else {
            vec![self.matrix().into(), Block::Note(self.legend())]
        });
        document.summary.extend([
            self.changed_timers().note(),
            Block::List(self.problems()),
            Block::Settings(self.shared_settings()),
        ]);
        let is_file = matches!(medium, Medium::Markdown | Medium::Html);
        if is_file || !self.comparison.has_incidents() {
            let columns = 0..self.comparison.incidents.len();
            document.sections = columns.map(|column| self.section(column, medium)).collect();
        }
        if is_file && has_layouts {
            document.stylesheet = sites::STYLESHEET;
            document.sections.insert(0, self.layout_maps(medium));
        }
        if is_file {
            let repeat = Block::Command("Repeat".to_owned(), self.manifest.replay_command());
            document.summary.push(repeat);
        }
        document
    }

    fn matrix(&self) -> Table {
        let incidents = self.comparison.incidents.iter();
        let names =
            incidents.map(|incident| incident.as_deref().unwrap_or("loss and write downtime"));
        let mut table = Table::new(&Vec::from_iter([KEY_COLUMN].into_iter().chain(names)));
        for (configuration, results) in self.comparison.configurations.iter().zip(&self.rows) {
            let mut row = row![&configuration.label];
            row.extend(
                results
                    .iter()
                    .map(|result| result.linked(result.to_string())),
            );
            table.push(row);
        }
        table
    }

    fn legend(&self) -> String {
        let runs = self.most_runs();
        let sentences = [
            "Downtime is the time in which the worst partition acknowledged no write.".to_owned(),
            text_if(
                runs > 1,
                format!(
                    "Counts are sums over up to {runs} runs, and downtime is that of the worst run."
                ),
            ),
            text_if(
                self.runs
                    .iter()
                    .any(|run| run.detail.unacknowledged.is_some()),
                "With acks=0 nothing is acknowledged, so records are missing rather than lost, and downtime is not measurable.",
            ),
        ];
        join(sentences, " ")
    }

    /// Lists what the matrix does not explain.
    fn problems(&self) -> Vec<Item> {
        let explain = |result: &ConfigurationResult| {
            let is_unexplained = result.unknown > 0
                || !result.applies()
                || result.summary.has(FailureKind::ConsumersStopped);
            let status = if result.invalid > 0 {
                document::Status::Invalid
            } else if is_unexplained {
                document::Status::Unknown
            } else {
                return None;
            };
            let name = join(result.incident.iter().chain([&result.label]), " with ");
            // The summary gives no reason for a run that also has failures.
            let reason = match result.summary.reason {
                Some(_) => None,
                None => result.unknown_reason.as_ref(),
            };
            let unknown = text_if(
                result.unknown > 0,
                counted(result.unknown as u64, "UNKNOWN run"),
            );
            let text = join(
                [&unknown, &result.summary.reasons()]
                    .into_iter()
                    .chain(reason),
                "; ",
            );
            Some(Item::new(status, format!("{name}: {text}.")))
        };
        let failed =
            |reason| Item::new(document::Status::Unknown, format!("A run failed: {reason}"));
        self.results()
            .filter_map(explain)
            .chain(self.failures.iter().map(failed))
            .collect()
    }

    /// Returns the settings that all runs report with the same value.
    fn shared_settings(&self) -> Vec<Fact> {
        if self
            .rows
            .iter()
            .any(|row| row.iter().all(|result| result.summary.runs == 0))
        {
            return Vec::new();
        }
        let shared = |name: &str, values: BTreeSet<Option<&String>>| {
            if values.len() > 1 {
                return None;
            }
            let value = (*values.first()?)?;
            Some(Fact::new(name, value))
        };
        let system = shared(
            "system",
            self.runs.iter().map(|run| Some(&run.system)).collect(),
        );
        let faults: &[Key] = if self.comparison.has_incidents() {
            &[]
        } else {
            &[Key::Faults, Key::TimeLimit]
        };
        let settings = SETTINGS.iter().chain(faults).filter_map(|key| {
            let name = setting_label(*key);
            shared(
                name,
                self.runs.iter().map(|run| run.settings.get(name)).collect(),
            )
        });
        system.into_iter().chain(settings).collect()
    }

    /// Describes `incident`, which is a different scenario for a mirror than for one cluster.
    fn titles(&self, incident: &str) -> String {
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
        // The other incidents start too soon to measure a healthy cluster. Layouts have their own column.
        if incident.is_none_or(|name| name == BROKER_CRASH) && !self.comparison.compares_layouts() {
            blocks.extend(self.latencies(&results));
        }
        // Only a mirror has metrics among layouts, and the matrix has them for every layout.
        if !self.comparison.compares_layouts() {
            blocks.push(metrics(&results).into());
        }
        Section::new(incident.unwrap_or("Details"), blocks)
    }

    fn latencies(&self, results: &[&ConfigurationResult]) -> Vec<Block> {
        let mut blocks = latency::blocks(KEY_COLUMN, results);
        let mut specs = self
            .comparison
            .configurations
            .iter()
            .map(|configuration| &configuration.spec);
        let uses_fuse = specs.any(|spec| capabilities(spec.options()).uses_fuse(&spec.faults()));
        blocks.push(Block::Note(text_if(uses_fuse, FUSE_LATENCY_NOTE)));
        blocks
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
