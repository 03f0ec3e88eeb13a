//! Lists the lost records as contiguous ranges and, on a page, individually.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use plimsoll_checkers::{LogVerdict, LossCause, LostRecord, Measures};

use super::loss_cause;
use crate::document::{Block, Cell, Item, NarrowLayout, Section, Table};
use crate::losses::{LostRange, by_cause, fault_labels, loss_events};
use crate::row;
use crate::run::context::{Context, Medium, omission_note, time_link};
use plimsoll_console::numbers::{count, counted, seconds};
use plimsoll_console::text::text_if;

const MAX_RECORDS: usize = 5_000;
const MAX_EVENTS: usize = 20;
const MAX_TERMINAL_EVENTS: usize = 3;
const MAX_NAMED_PARTITIONS: usize = 6;
const UNKNOWN: &str = "unknown";

/// Indices into the lost records, by partition.
type ByPartition<'v> = BTreeMap<&'v str, Vec<usize>>;

pub(super) fn section(context: &Context<'_>, verdict: &LogVerdict) -> Section {
    let measures = &verdict.measures;
    let lost = &measures.lost;
    let causes = &measures.causes;
    let ranges = &context.losses.ranges;
    if ranges.is_empty() {
        return Section::default();
    }
    let mut partitions = ByPartition::new();
    for &index in ranges.iter().flat_map(|range| &range.indices) {
        partitions.entry(&lost[index].key).or_default().push(index);
    }
    let table = range_table(context, lost, causes);
    let omitted = omission_note(ranges.len(), table.rows.len(), "range", "lost.csv");
    let inferred = "The acknowledging broker is inferred from observed leaders and offsets.";
    let inferred = text_if(lost.iter().any(|record| record.node_inferred), inferred);
    let summary = Block::Paragraph(summary(context, &partitions));
    let mut blocks = vec![summary, table.into(), omitted, Block::Note(inferred)];
    blocks.extend(events(context, verdict));
    if context.is_page() {
        let mut remaining = MAX_RECORDS;
        for (key, indices) in &partitions {
            let shown = &indices[..indices.len().min(remaining)];
            remaining -= shown.len();
            let title = format!("{key}: {}", counted(shown.len() as u64, "record"));
            let table = record_table(context, measures, shown);
            blocks.push(Block::Details(Section::new(&title, vec![table.into()])));
        }
        blocks.push(omission_note(lost.len(), MAX_RECORDS, "record", "lost.csv"));
    }
    Section::new("Lost records", blocks)
}

/// Lists the events that lost records, except for the one that the headline has as its example.
fn events(context: &Context<'_>, verdict: &LogVerdict) -> Vec<Block> {
    let mut events = loss_events(&verdict.measures);
    let has_example = loss_cause::is_the_result(context, verdict) && !events.is_empty();
    if has_example {
        events.remove(0);
    }
    let limit = context.max_rows(MAX_TERMINAL_EVENTS).min(MAX_EVENTS);
    let items = events.iter().take(limit).map(|(event, records)| {
        Item::from(format!(
            "{}: {}",
            counted(*records, "record"),
            event.evidence
        ))
    });
    let introduction = if has_example {
        "The other events that lost records:"
    } else {
        "The events that lost records:"
    };
    vec![
        Block::Paragraph(text_if(!events.is_empty(), introduction)),
        Block::List(items.collect()),
        omission_note(events.len(), limit, "event", "lost.csv"),
    ]
}

fn summary(context: &Context<'_>, partitions: &ByPartition<'_>) -> String {
    let report = context.losses;
    let mut text = format!(
        "{} in {}. By cause: {}.",
        counted(report.causes.values().sum(), "record"),
        counted(report.ranges.len() as u64, "contiguous range"),
        by_cause(&report.causes)
    );
    if partitions.len() < report.ranges.len() && partitions.len() <= MAX_NAMED_PARTITIONS {
        let counts = partitions
            .iter()
            .map(|(key, records)| format!("{} in {key}", count(records.len() as u64)));
        text += &format!(" By partition: {}.", Vec::from_iter(counts).join(", "));
    }

    text
}

/// Formats the smallest and largest `field` of the records, as in "14 to 72".
fn extent(records: &[&LostRecord], field: fn(&LostRecord) -> Option<i64>) -> String {
    let values = || records.iter().copied().filter_map(field);
    match values().min().zip(values().max()) {
        None => UNKNOWN.to_owned(),
        Some((min, max)) if min == max => min.to_string(),
        Some((min, max)) => format!("{min} to {max}"),
    }
}

fn range_table(context: &Context<'_>, lost: &[LostRecord], causes: &[LossCause]) -> Table {
    let mut ranges: Vec<(&LostRange, usize)> = context.losses.ranges.iter().zip(1..).collect();
    // A text report has room for only the largest ranges.
    if !context.is_page() {
        ranges.sort_by_key(|(range, _)| Reverse(range.indices.len()));
    }
    let header = [
        "partition",
        "lost",
        "offsets",
        "values",
        "first ack",
        "by",
        "cause",
        "fault",
    ];
    let mut table = Table::new(&header).align_right(1..5);
    for (range, number) in ranges.into_iter().take(context.max_rows(5)) {
        let records = range.records(lost);
        let first_ack = records.iter().map(|record| record.acked_ns).min();
        let cause = &causes[records[0].cause];
        let mut partition = Cell::from(&records[0].key);
        partition.id = Some(format!("lost-{number}"));
        table.push(row![
            partition,
            count(records.len() as u64),
            extent(&records, |record| record.offset),
            extent(&records, |record| Some(record.value)),
            first_ack.map(time_link).unwrap_or_default(),
            records[0].node.as_deref().unwrap_or(UNKNOWN),
            cause.kind.label(),
            fault_labels(cause, &context.events.faults),
        ]);
    }
    table.select(&|column| context.medium != Medium::Terminal || header[column] != "values")
}

fn record_table(context: &Context<'_>, measures: &Measures, indices: &[usize]) -> Table {
    let header = ["offset", "value", "acked (s)", "by", "cause", "replaced by"];
    let mut table = Table::new(&header).align_right(..3);
    table.narrow_layout = NarrowLayout::Scroll;
    for &index in indices {
        let record = &measures.lost[index];
        let mut replacement = match record.replaced_by {
            None => "nothing".to_owned(),
            Some(_) if record.replaced_by_barrier => "the barrier".to_owned(),
            Some(value) => value.to_string(),
        };
        if let Some(location) = context.losses.disk_location(index) {
            replacement += &format!("; still on the disk of {location}");
        }
        table.push(row![
            extent(&[record], |record| record.offset),
            record.value.to_string(),
            seconds(record.acked_ns),
            record.node.as_deref().unwrap_or(UNKNOWN),
            measures.causes[record.cause].kind.label(),
            replacement,
        ]);
    }
    table
}
