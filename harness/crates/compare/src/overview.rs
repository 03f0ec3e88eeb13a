//! Shows the trade with a row for each configuration: as a chart on a page, and otherwise as a table.

use plimsoll_clusters::capabilities;
use plimsoll_console::numbers::{NOT_MEASURED, count, counted, measured};
use plimsoll_console::text::{and_list, group, join, text_if};
use plimsoll_report::comparison::{Bar, BarKind, ChartColumn, ChartRow, chart};
use plimsoll_report::document::{Block, Brief, Cell, Headline, Item, Table};
use plimsoll_report::figures::{DowntimeFigure, Until};
use plimsoll_report::row;
use plimsoll_spec::options::Key;

use super::labels;
use super::result::{ComparisonResult, ConfigurationResult};
use super::speed::{Figure, Measure};
use super::tradeoff::Tradeoff;
use plimsoll_audit::summary::IncidentSummary;
use plimsoll_audit::thresholds::FailureKind;
use plimsoll_driver::Medium;

/// The measures of speed that a narrow table has room for.
const MAIN_MEASURES: [Measure; 2] = [Measure::MedianLatency, Measure::Throughput];
const DOWNTIME_LEGEND: &str =
    "Downtime is how long the worst partition took no writes, in the worst run.";
const ACKS_0_LEGEND: &str = "With acks=0 nothing is acknowledged, so records that are gone are called missing, and downtime cannot be measured.";
const UNTIL_HEALED_LEGEND: &str =
    "\"until healed\" means that writes did not resume until plimsoll undid the fault.";
const LOSES_INSTEAD: &str = "loses writes instead";
const NONE_SEEN: &str = "none seen";
const NONE_SEEN_LEGEND: &str = "\"none seen\" means that the runs lost nothing, but could have missed a loss. The results below say why.";
const SETTINGS_LEGEND: &str = "Several brokers (replicas) store each record, and one of them, the leader, takes the writes. With acks=1, a write is acknowledged once the leader has it. With acks=all, it waits for every replica that is in sync, which means keeping up. An acks=all write is refused if fewer than min-insync (min.insync.replicas) replicas are in sync.";

impl ComparisonResult<'_> {
    /// Returns the chart or the table, and its legend.
    pub(super) fn overview(&self, medium: Medium) -> Vec<Block> {
        let all = self.tradeoffs();
        let is_chart = medium == Medium::Html;
        let figure = if is_chart {
            self.chart(&all)
        } else if medium == Medium::NarrowTerminal {
            self.table(&all, &MAIN_MEASURES, with_range).into()
        } else {
            self.table(&all, &Measure::ALL, with_range).into()
        };
        let ticks = "Each tick is one measurement.";
        let varies_durability = [Key::Acks, Key::MinInsync]
            .into_iter()
            .any(|key| self.comparison.varies(key));
        vec![
            Block::Note(text_if(varies_durability, SETTINGS_LEGEND)),
            figure,
            Block::Note(join([loss_legend(&all), text_if(is_chart, ticks)], " ")),
            Block::Note(self.speed_legend(&all)),
        ]
    }

    /// Returns the result on one screen.
    pub(super) fn brief(&self) -> Brief {
        let headline = self.headline();
        let table = self.table(&self.tradeoffs(), &MAIN_MEASURES, with_wide_range);
        // If there is a best configuration, omit the cause, because the table shows why the others
        // did worse.
        let cause = text_if(self.best().is_empty(), &headline.cause);
        let mut configurations = self.comparison.configurations.iter();
        let short_timers =
            if configurations.all(|configuration| configuration.spec.options().default_timers) {
                Block::Note(String::new())
            } else {
                self.changed_timers().note()
            };
        Brief {
            overview: vec![table.into(), Block::List(self.problems()), short_timers],
            headline: Headline { cause, ..headline },
            next_steps: Vec::new(),
        }
    }

    /// Returns the name of the incident in this `column` of the results, if the comparison has several.
    fn incident_name(&self, column: usize) -> Option<&str> {
        match &self.comparison.incidents[..] {
            [_] => None,
            incidents => incidents.get(column)?.as_deref(),
        }
    }

    fn table(
        &self,
        all: &[Tradeoff<'_>],
        speed: &[Measure],
        describe: fn(&Figure) -> String,
    ) -> Table {
        let downtime_columns = self.downtime_columns();
        let mut names = vec![self.comparison.row_noun().to_owned(), "loss".to_owned()];
        names.extend(downtime_columns.iter().map(|column| {
            let place = self
                .incident_name(*column)
                .map(|name| format!(" in {name}"));
            format!("downtime{}", place.unwrap_or_default())
        }));
        names.extend(speed.iter().copied().map(Measure::heading));
        let mut table = Table::new(&names).align_right(1..);
        for tradeoff in all {
            let mut row = row![
                tradeoff.label(),
                Cell::from(loss_text(*tradeoff)).alert_if(tradeoff.has_loss()),
            ];
            row.extend(downtime_columns.iter().map(|column| {
                let result = &tradeoff.results[*column];
                Cell::from(downtime_text(result)).alert_if(result.has_stopped())
            }));
            let figures = speed.iter().map(|measure| tradeoff.speed.get(*measure));
            row.extend(
                figures.map(|figure| figure.map_or(NOT_MEASURED.to_owned(), describe).into()),
            );
            table.push(row);
        }
        table
    }

    fn chart(&self, all: &[Tradeoff<'_>]) -> Block {
        let column = |title: String, hint: &str| ChartColumn {
            title,
            hint: hint.to_owned(),
        };
        let counts_records = self.comparison.incidents.len() == 1
            && self
                .results()
                .all(|result| result.summary.loss_figure().is_none());
        let loss_unit = if counts_records {
            "records, in all runs"
        } else {
            "incidents that lose records"
        };
        let downtime_columns = self.downtime_columns();
        let mut columns = vec![column("loss".to_owned(), loss_unit)];
        columns.extend(downtime_columns.iter().map(|incident| {
            let place = self.incident_name(*incident).unwrap_or("the worst run");
            column("downtime".to_owned(), &format!("in {place}"))
        }));
        columns.extend(Measure::ALL.map(|measure| match measure {
            Measure::Throughput => column(measure.heading(), "higher is better"),
            _ => column(measure.heading(), "lower is better"),
        }));
        let best = Vec::from_iter(self.best().iter().map(|row| row.label()));
        let rows = all.iter().map(|tradeoff| {
            let outcome = tradeoff.outcome();
            let is_recommended = best.contains(&tradeoff.label());
            let caption = [outcome.to_string(), text_if(is_recommended, "did best")];
            let mut bars = vec![loss_bar(*tradeoff, counts_records)];
            let results = downtime_columns.iter().map(|at| &tradeoff.results[*at]);
            bars.extend(results.map(downtime_bar));
            bars.extend(Measure::ALL.map(|measure| speed_bar(tradeoff.speed.get(measure))));
            ChartRow {
                name: tradeoff.label().to_owned(),
                caption: Item::new(outcome.status(), join(caption, "; ")),
                is_recommended,
                bars,
            }
        });
        chart(self.comparison.row_noun(), &columns, &Vec::from_iter(rows))
    }

    fn speed_legend(&self, all: &[Tradeoff<'_>]) -> String {
        let figures = all
            .iter()
            .flat_map(|row| Measure::ALL.map(|measure| row.speed.get(measure)));
        let has_figures = figures.flatten().next().is_some();
        let mut sentences = vec![text_if(has_figures, self.describe_load())];
        let reasons = all
            .iter()
            .filter_map(|row| Some((row.speed.not_measured.as_deref()?, row.label())));
        for (reason, labels) in group(reasons) {
            let reason = reason.trim_end_matches('.');
            let labels = labels::list(&labels);
            sentences.push(format!("Speed was not measured for {labels}: {reason}."));
        }
        join(sentences, " ")
    }

    /// Says how speed was measured, and what limits it.
    fn describe_load(&self) -> String {
        let configurations = self.comparison.configurations.iter();
        let options = Vec::from_iter(configurations.map(|other| other.spec.options()));
        let producers = match options.first() {
            Some(first) if !self.comparison.varies(Key::Concurrency) => {
                counted(u64::from(first.concurrency.div_ceil(2)), "producer")
            }
            _ => "the producers".to_owned(),
        };
        let is_simulated = options
            .iter()
            .any(|options| capabilities(options).has_virtual_time);
        let limit = if is_simulated {
            "The simulator only models a network, so the figures do not predict those of a real cluster."
        } else {
            "The test machine limits the speed too."
        };
        format!(
            "Speed was measured without faults, and 99 in 100 writes were faster than the p99. Each of {producers} sent one record at a time, so the cluster could go faster. {limit} A range has the lowest and the highest of several measurements."
        )
    }
}

fn loss_legend(all: &[Tradeoff<'_>]) -> String {
    let any = |holds: fn(Tradeoff<'_>) -> bool| all.iter().copied().any(holds);
    let sentences = [
        DOWNTIME_LEGEND.to_owned(),
        text_if(
            any(|row| {
                row.results
                    .iter()
                    .any(|result| result.summary.has(FailureKind::WritesStopped))
            }),
            UNTIL_HEALED_LEGEND,
        ),
        text_if(any(|row| row.missing().is_some()), ACKS_0_LEGEND),
        text_if(any(|row| loss_text(row) == NONE_SEEN), NONE_SEEN_LEGEND),
    ];
    join(sentences, " ")
}

/// Says where a configuration lost records. The losses of different incidents are never added up.
fn loss_text(tradeoff: Tradeoff<'_>) -> String {
    let mut applicable = Vec::from_iter(tradeoff.results);
    applicable.retain(|result| result.applies());
    let lossy = applicable.iter().filter(|result| result.has_loss());
    let incidents = Vec::from_iter(lossy.flat_map(|result| &result.incident));
    match tradeoff.results {
        _ if tradeoff.lost().or(tradeoff.missing()).is_none() => NOT_MEASURED.to_owned(),
        _ if !tradeoff.has_loss() && tradeoff.had_full_test() => "none".to_owned(),
        // The test was incomplete, so records may still be lost in what it did not cover.
        _ if !tradeoff.has_loss() => NONE_SEEN.to_owned(),
        [only] => single_loss(&only.summary),
        _ if incidents.len() == applicable.len() && incidents.len() > 1 => {
            "in every incident".to_owned()
        }
        _ => format!("in {}", and_list(&incidents)),
    }
}

fn single_loss(summary: &IncidentSummary) -> String {
    match (summary.loss_figure(), summary.missing_unacknowledged) {
        (Some(figure), _) => figure,
        (None, Some(missing @ 1..)) => format!("{} missing", count(missing)),
        (None, _) => format!("{} lost", measured(summary.totals.lost_acked)),
    }
}

fn downtime_text(result: &ConfigurationResult) -> String {
    if result.loses_instead_of_waiting() {
        return LOSES_INSTEAD.to_owned();
    }
    result
        .downtime()
        .map_or(NOT_MEASURED.to_owned(), |downtime| downtime.to_string())
}

fn with_wide_range(figure: &Figure) -> String {
    if figure.has_wide_range() {
        with_range(figure)
    } else {
        figure.value_text()
    }
}

fn with_range(figure: &Figure) -> String {
    let range = figure.range_text();
    let range = text_if(!range.is_empty(), format!("({range})"));
    join([figure.value_text(), range], " ")
}

/// The length of the bar is the number of records if it `counts_records`, and otherwise that of incidents.
fn loss_bar(tradeoff: Tradeoff<'_>, counts_records: bool) -> Bar {
    let records = tradeoff.missing().or(tradeoff.lost());
    let checked: u64 = tradeoff.results.iter().map(|result| result.checked).sum();
    let incidents = tradeoff
        .results
        .iter()
        .filter(|result| result.has_loss())
        .count() as u64;
    let length = if counts_records {
        records
    } else {
        records.and(Some(incidents))
    };
    Bar {
        text: loss_text(tradeoff),
        note: text_if(
            counts_records && records.is_some(),
            format!("of {}", count(checked)),
        ),
        kind: BarKind::Loss,
        length: length.map(|length| length as f64),
        samples: Vec::new(),
    }
}

fn downtime_bar(result: &ConfigurationResult) -> Bar {
    if result.loses_instead_of_waiting() {
        return Bar {
            text: LOSES_INSTEAD.to_owned(),
            ..Bar::default()
        };
    }
    let length = match result.downtime() {
        None | Some(DowntimeFigure::Open(Until::Failover)) => None,
        Some(downtime) => Some(downtime.ms().map_or(f64::INFINITY, |ms| ms as f64)),
    };
    Bar {
        text: downtime_text(result),
        note: String::new(),
        kind: BarKind::Downtime,
        length,
        samples: result.downtimes_ms().collect(),
    }
}

fn speed_bar(figure: Option<&Figure>) -> Bar {
    let Some(figure) = figure else {
        return Bar {
            text: NOT_MEASURED.to_owned(),
            ..Bar::default()
        };
    };
    Bar {
        text: figure.value_text(),
        note: figure.range_text(),
        kind: BarKind::Speed,
        length: Some(figure.value),
        samples: figure.samples.clone(),
    }
}
