//! Shows the trade with a row for each configuration: as a chart on a page, and otherwise as a table.

use plimsoll_clusters::capabilities;
use plimsoll_report::comparison::{Bar, BarKind, ChartColumn, ChartRow, chart};
use plimsoll_report::document::{Block, Cell, Item, Table};
use plimsoll_report::numbers::{NOT_MEASURED, count, counted};
use plimsoll_report::text::{group, join, text_if};
use plimsoll_spec::options::Key;

use super::labels;
use super::result::{ComparisonResult, ConfigurationResult, Downtime};
use super::speed::{Figure, Measure};
use super::tradeoff::Tradeoff;
use crate::driver::Medium;

const LOSS_LEGEND: &str = "Loss is the sum over all runs. Downtime is how long the worst partition took no writes, in the worst run.";
const ACKS_0_LEGEND: &str = "With acks=0 nothing is acknowledged, so records that are gone are called missing, and downtime cannot be measured.";
const UNTIL_HEALED_LEGEND: &str =
    "\"until healed\" means that writes did not resume until plimsoll undid the fault.";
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
        } else {
            self.table(&all).into()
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
        let best = Vec::from_iter(self.best().iter().map(|row| row.label()));
        let rows = all.iter().map(|tradeoff| {
            let outcome = tradeoff.outcome();
            let is_recommended = best.contains(&tradeoff.label());
            let caption = [outcome.to_string(), text_if(is_recommended, "did best")];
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
        LOSS_LEGEND.to_owned(),
        text_if(
            any(|row| row.downtime() == Downtime::UntilHealed),
            UNTIL_HEALED_LEGEND,
        ),
        text_if(any(|row| row.missing().is_some()), ACKS_0_LEGEND),
        text_if(any(|row| loss_text(row) == NONE_SEEN), NONE_SEEN_LEGEND),
    ];
    join(sentences, " ")
}

fn loss_text(tradeoff: Tradeoff<'_>) -> String {
    match (tradeoff.missing(), tradeoff.lost()) {
        (Some(missing @ 1..), _) => format!("{} missing", count(missing)),
        (_, Some(lost @ 1..)) => format!("{} lost", count(lost)),
        (None, None) => NOT_MEASURED.to_owned(),
        _ if tradeoff.had_full_test() => "none".to_owned(),
        // What was not tested may lose records.
        _ => NONE_SEEN.to_owned(),
    }
}

fn speed_cell(figure: Option<&Figure>) -> Cell {
    let Some(figure) = figure else {
        return NOT_MEASURED.into();
    };
    let range = figure.range_text();
    let range = text_if(!range.is_empty(), format!("({range})"));
    join([figure.value_text(), range], " ").into()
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
        text: figure.value_text(),
        note: figure.range_text(),
        kind: BarKind::Speed,
        length: Some(figure.value),
        samples: figure.samples.clone(),
    }
}
