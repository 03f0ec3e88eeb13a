//! Shows the trade with a row for each configuration: as a chart on a page, and otherwise as a table.

use plimsoll_clusters::capabilities;
use plimsoll_report::comparison::{Bar, BarKind, ChartColumn, ChartRow, chart};
use plimsoll_report::document::{Block, Cell, Item, Table};
use plimsoll_report::numbers::{NOT_MEASURED, count, counted};
use plimsoll_report::text::{join, text_if};
use plimsoll_spec::options::Key;

use super::labels;
use super::result::{ComparisonResult, ConfigurationResult, Downtime};
use super::speed::{Figure, Measure, NOISE_MARK};
use super::tradeoff::Tradeoff;
use crate::driver::Medium;

const LOSS_LEGEND: &str = "Loss is the sum over all runs. Downtime is the time in which the worst partition acknowledged no write, in the worst run.";
const ACKS_0_LEGEND: &str = "With acks=0 nothing is acknowledged, so records can only be missing, and downtime cannot be measured.";

impl ComparisonResult<'_> {
    /// Returns the chart or the table, and its legend.
    pub(super) fn overview(&self, medium: Medium) -> Vec<Block> {
        let all = self.tradeoffs();
        let is_chart = medium == Medium::Html;
        let figure = if is_chart {
            self.chart(&all)
        } else {
            self.table(&all).into()
        };
        let strokes = "A stroke on a bar is one run, or one part of a load run.";
        vec![
            figure,
            Block::Note(join([loss_legend(&all), text_if(is_chart, strokes)], " ")),
            Block::Note(self.speed_legend(&all)),
        ]
    }

    fn table(&self, all: &[Tradeoff<'_>]) -> Table {
        let names = [self.comparison.row_noun(), "loss", "downtime"].map(str::to_owned);
        let speed = Measure::ALL.map(Measure::heading);
        let mut table = Table::new(&[names, speed].concat()).align_right(1..);
        for tradeoff in all {
            let downtime = tradeoff.downtime();
            let mut row = row![
                tradeoff.label(),
                Cell::from(loss_text(*tradeoff)).alert_if(tradeoff.has_loss()),
                Cell::from(downtime.to_string()).alert_if(downtime.is_endless()),
            ];
            row.extend(Measure::ALL.map(|measure| speed_cell(tradeoff.speed.get(measure))));
            table.push(row);
        }
        table
    }

    fn chart(&self, all: &[Tradeoff<'_>]) -> Block {
        let column = |title: String, hint| ChartColumn { title, hint };
        let mut columns = vec![
            column("loss".to_owned(), "records, in all runs"),
            column("downtime".to_owned(), "in the worst run"),
        ];
        columns.extend(Measure::ALL.map(|measure| match measure {
            Measure::Throughput => column(measure.heading(), "higher is better"),
            _ => column(measure.heading(), "lower is better"),
        }));
        let safest = Vec::from_iter(self.safest().iter().map(|row| row.label()));
        let rows = all.iter().map(|tradeoff| {
            let outcome = tradeoff.outcome();
            let is_recommended = safest.contains(&tradeoff.label());
            let caption = [outcome.to_string(), text_if(is_recommended, "the safest")];
            let mut bars = vec![loss_bar(*tradeoff), downtime_bar(*tradeoff)];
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
        let figures: Vec<&Figure> = figures.flatten().collect();
        let mut sentences = vec![text_if(!figures.is_empty(), self.describe_load())];
        if figures
            .iter()
            .any(|figure| figure.within_noise_of.is_some())
        {
            sentences.push(format!(
                "{NOISE_MARK} marks a figure that does not differ from an unmarked one in its column by more than the noise."
            ));
        }
        let reasons = all
            .iter()
            .filter_map(|row| Some((row.speed.not_measured.as_deref()?, row.label())));
        for (reason, labels) in labels::group(reasons) {
            let reason = reason.trim_end_matches('.');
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
            _ => "producers".to_owned(),
        };
        let is_simulated = options
            .iter()
            .any(|options| capabilities(options).has_virtual_time);
        let limit = if is_simulated {
            "That limits the throughput. The figures come from the simulator's model of a network, so they do not predict those of a real cluster."
        } else {
            "That and the test machine limit the throughput."
        };
        format!(
            "Speed is from a load run without faults, with {producers} and one record in flight for each. {limit} A range shows the noise."
        )
    }
}

fn loss_legend(all: &[Tradeoff<'_>]) -> String {
    let has_acks_0 = all.iter().any(|row| row.missing().is_some());
    join(
        [LOSS_LEGEND.to_owned(), text_if(has_acks_0, ACKS_0_LEGEND)],
        " ",
    )
}

fn loss_text(tradeoff: Tradeoff<'_>) -> String {
    match (tradeoff.missing(), tradeoff.lost()) {
        (Some(missing @ 1..), _) => format!("{} missing", count(missing)),
        (_, Some(lost @ 1..)) => format!("{} lost", count(lost)),
        (None, None) => NOT_MEASURED.to_owned(),
        _ if tradeoff.is_tested && !tradeoff.had_nothing_in_flight() => "none".to_owned(),
        // What was not tested may lose records.
        _ => "none seen".to_owned(),
    }
}

fn speed_cell(figure: Option<&Figure>) -> Cell {
    let Some(figure) = figure else {
        return NOT_MEASURED.into();
    };
    let range = figure.range_text();
    let range = text_if(!range.is_empty(), format!("({range})"));
    join([figure.marked(), range], " ").into()
}

fn loss_bar(tradeoff: Tradeoff<'_>) -> Bar {
    let records = tradeoff.missing().or(tradeoff.lost());
    let checked: u64 = tradeoff.results.iter().map(|result| result.checked).sum();
    Bar {
        text: loss_text(tradeoff),
        note: text_if(records.is_some(), format!("of {}", count(checked))),
        kind: BarKind::Loss,
        length: records.map(|records| records as f64),
        samples: Vec::new(),
    }
}

fn downtime_bar(tradeoff: Tradeoff<'_>) -> Bar {
    let downtime = tradeoff.downtime();
    let length = match downtime {
        Downtime::NotMeasured | Downtime::UntilFailover => None,
        Downtime::Millis(ms) => Some(ms as f64),
        Downtime::UntilReplaced | Downtime::UntilHealed => Some(f64::INFINITY),
    };
    let longest = tradeoff.longest_down();
    let incident = longest.and_then(|result| result.incident.clone());
    // The scenario decides how long an endless outage is observed.
    let results = tradeoff.results.iter();
    let ended = results.filter(|result| !result.downtime().is_endless());
    Bar {
        text: downtime.to_string(),
        note: text_if(length > Some(0.0), incident.unwrap_or_default()),
        kind: BarKind::Downtime,
        length,
        samples: ended.flat_map(ConfigurationResult::downtimes_ms).collect(),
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
        text: figure.marked(),
        note: figure.range_text(),
        kind: BarKind::Speed,
        length: Some(figure.value),
        samples: figure.samples.clone(),
    }
}
