//! The section of the page that has a small timeline for each run.

use plimsoll_console::numbers::counted;
use plimsoll_console::text::text_if;
use plimsoll_report::comparison::{TimelineGroup, TimelineRow, small_timelines};
use plimsoll_report::document::{Block, Item, Section};

use super::manifest::CompareRecord;
use super::result::{ComparisonResult, ConfigurationResult};

/// More timelines would make the page hard to read, and slow. Every result gets at least one.
const TIMELINES_MAX: usize = 120;

impl ComparisonResult<'_> {
    pub(super) fn timelines(&self) -> Section {
        let runs_max = (TIMELINES_MAX / self.results().count().max(1)).max(1);
        let mut groups = Vec::new();
        for (column, incident) in self.comparison.incidents.iter().enumerate() {
            let results = self.rows.iter().map(|row| &row[column]);
            groups.push(TimelineGroup {
                title: incident.clone().unwrap_or_default(),
                rows: results.flat_map(|result| rows(result, runs_max)).collect(),
            });
        }
        let shown: usize = groups.iter().map(|group| group.rows.len()).sum();
        let omitted = self.runs.len().saturating_sub(shown);
        let omission = format!(
            "Not shown: {}, whose results were no worse. compare.json lists the directory of every run.",
            counted(omitted as u64, "more run")
        );
        let blocks = vec![
            small_timelines(&groups),
            Block::Note(text_if(omitted > 0, omission)),
        ];
        Section::new("Runs", blocks)
    }
}

/// Returns at most `runs_max` runs of `result`, the most severe first.
fn rows(result: &ConfigurationResult, runs_max: usize) -> Vec<TimelineRow<'_>> {
    let records = result.records.iter();
    let mut rows = Vec::from_iter(records.filter_map(|record| {
        let alone = ConfigurationResult::new(&result.label, result.incident.as_deref(), &[record]);
        Some((
            alone.summary.result,
            row(record, &alone, result.records.len() > 1)?,
        ))
    }));
    rows.sort_by_key(|(outcome, _)| *outcome);
    let shown = rows.into_iter().take(runs_max);
    shown.map(|(_, row)| row).collect()
}

/// `alone` is the result of `record` by itself. Returns `None` if the run has no verdict.
fn row<'a>(
    record: &'a CompareRecord,
    alone: &ConfigurationResult,
    names_seed: bool,
) -> Option<TimelineRow<'a>> {
    let seed = text_if(names_seed, format!(", seed {}", record.key.seed));
    Some(TimelineRow {
        name: alone.linked(format!("{}{seed}", alone.label)),
        caption: Item::new(alone.summary.result.status(), alone.to_string()),
        timeline: &record.finished()?.timeline,
    })
}
