//! Tabulates recovery times by fault, and downtime by the location of the clients.

use plimsoll_checkers::{LogVerdict, Measures};

use crate::document::{Block, Cell, Section, Table};
use crate::events::fault_label;
use crate::losses::{DurationSummary, Recovery, TO_FIRST_ACK};
use crate::meta::is_external;
use crate::row;
use crate::run::context::{Context, Medium, omission_note, time_link};
use plimsoll_console::numbers::{NOT_MEASURED, after_ms, count, elapsed, measured, outage_ms};
use plimsoll_console::text::{join, text_if};

const NOT_SEEN: &str = "not seen";
const WRITE_DOWNTIME: &str = "write downtime";

/// The columns that the tables by kind and by fault share.
const RESULT_COLUMNS: [&str; 5] = [
    "to new leader",
    "to first ack",
    "heal to full ISR",
    WRITE_DOWNTIME,
    "lost",
];

const COMMAND_NOTE: &str = "A fault starts with its inject command, and counts as healed only when \
    the broker is seen again. The time to a full ISR therefore excludes the broker's startup.";

const TIMING_NOTE: &str = "Times are medians, and are only as precise as the monitor's polling \
    interval. They start when the fault is injected and cover every partition that a target led. \
    The time to a full ISR starts at the heal or restart. The times of a forced election start \
    with the operator's command.";

const OVERLAP_NOTE: &str =
    "Several faults took part in one loss, so the same lost records are in several rows.";

const SIDE_NOTE: &str = "A client on a node's side cannot reach what that node cannot reach.";

const OUTAGE_NOTE: &str = "An outage is at least 500 ms with requests but no success. Each row \
    sums the outages of its worst partition. The first row counts a success by any client. Clients \
    on a node's side get metadata only from that node, so they also stall while it is down.";

/// Returns `text`, unless the run used acks=0.
fn if_acknowledged(context: &Context<'_>, text: String) -> String {
    if context.losses.writes_measurable {
        text
    } else {
        "not measurable".to_owned()
    }
}

fn lost_cell(context: &Context<'_>, lost: u64) -> Cell {
    let known = context.verdict.totals().lost_acked.and(Some(lost));
    Cell::from(measured(known)).alert_if(lost > 0)
}

pub(super) fn faults(context: &Context<'_>, verdict: &LogVerdict) -> Section {
    let report = context.losses;
    let header = [&["fault", "n"][..], &RESULT_COLUMNS].concat();
    let mut table = Table::new(&header).align_right(1..);
    let has_ack_times = !verdict.unmeasured.contains(&TO_FIRST_ACK);
    for kind in &report.by_kind {
        let describe = |times: Option<DurationSummary>, format: fn(u64) -> String, absent: &str| {
            times.map_or(absent.into(), |times| times.describe(kind.faults, format))
        };
        let no_ack = if has_ack_times {
            NOT_SEEN
        } else {
            NOT_MEASURED
        };
        let outage = describe(kind.unavailable_ms, outage_ms, NOT_MEASURED);
        table.push(row![
            &kind.label,
            count(kind.faults),
            describe(kind.to_new_leader_ms, after_ms, NOT_SEEN),
            if_acknowledged(context, describe(kind.to_first_ack_ms, after_ms, no_ack)),
            describe(kind.heal_to_full_isr_ms, after_ms, NOT_SEEN),
            if_acknowledged(context, outage),
            lost_cell(context, kind.lost),
        ]);
    }
    let is_brief = context.medium == Medium::Terminal;
    let lost: u64 = report.by_kind.iter().map(|kind| kind.lost).sum();
    let mut blocks = vec![
        Block::Table(table.select(&|column| !is_brief || header[column] != WRITE_DOWNTIME)),
        Block::Note(text_if(!is_brief && !table.rows.is_empty(), TIMING_NOTE)),
        Block::Note(text_if(
            is_external(context.history) && !table.rows.is_empty(),
            COMMAND_NOTE,
        )),
        Block::Note(text_if(lost > verdict.measures.lost_acked, OVERLAP_NOTE)),
        context.uninjected_faults(),
    ];
    blocks.extend(context.is_page().then(|| individual_faults(context)));
    Section::new("Recovery from faults", blocks)
}

fn individual_faults(context: &Context<'_>) -> Block {
    let recoveries = &context.losses.recoveries;
    let leading = ["fault", "start", "duration", "acks", "partitions led"];
    let header = [&leading[..], &RESULT_COLUMNS].concat();
    let mut table = Table::new(&header).align_right(1..);
    for recovery in recoveries.iter().take(context.max_rows(0)) {
        table.push(fault_row(context, recovery));
    }
    let note = omission_note(recoveries.len(), table.rows.len(), "fault", "verdict.json");
    Block::Details(Section::new("Every fault", vec![table.into(), note]))
}

fn fault_row(context: &Context<'_>, recovery: &Recovery) -> Vec<Cell> {
    let measures = &recovery.measures;
    let fault = &recovery.measures.window;
    let (led, changed) = (recovery.led, recovery.changed_leader);
    let delay = |ms: Option<u64>, absent| ms.map_or(text_if(led > 0, absent), after_ms);
    let partial = text_if(
        (1..led).contains(&changed),
        format!(" ({changed} of {led} partitions)"),
    );
    let full_isr = match recovery.heal_to_full_isr_ms {
        Some(ms) => &after_ms(ms),
        None if recovery.shrank => NOT_SEEN,
        None => "did not shrink",
    };
    let end_ns = fault.to_ns.unwrap_or(context.events.end_ns);
    row![
        fault_label(fault),
        time_link(fault.from_ns),
        elapsed(fault.from_ns, end_ns),
        count(measures.acks),
        count(led),
        delay(recovery.to_new_leader_ms, "no change") + &partial,
        if_acknowledged(context, delay(recovery.to_first_ack_ms, "never")),
        full_isr,
        if_acknowledged(context, outage_ms(measures.unavailable_ms)),
        lost_cell(context, measures.lost),
    ]
}

/// Builds the section, which is empty unless clients in different locations saw an outage
/// in a run with network faults.
pub(super) fn outages_by_side(context: &Context<'_>, measures: &Measures) -> Section {
    let outages = &measures.unavailable;
    let mut table = Table::new(&["clients", WRITE_DOWNTIME, "read downtime"]).align_right(1..);
    let mut has_outage = false;
    let mut add = |name: &str, writes_ms: u64, reads_ms: Option<u64>| {
        has_outage |= writes_ms > 0 || reads_ms > Some(0);
        let writes = if_acknowledged(context, outage_ms(writes_ms));
        table.push(row![name, writes, outage_ms(reads_ms)]);
    };
    let reads_ms = context.verdict.totals().reads_unavailable_ms;
    add("all clients together", outages.writes.worst_ms, reads_ms);
    for (location, side) in &outages.by_location {
        let name = match location.as_str() {
            // In a single-node cluster, a partition separates the node from these clients.
            "everywhere" if outages.by_location.len() == 2 => "elsewhere",
            "everywhere" => "never partitioned",
            node => &format!("on the side of {node}"),
        };
        let reads_ms = side.reads.as_ref().map(|reads| reads.worst_ms);
        add(name, side.writes.worst_ms, reads_ms);
    }
    let faults = &context.events.faults;
    let has_sides = faults.iter().any(|fault| fault.description.affects_links());
    if !has_outage || !has_sides || outages.by_location.is_empty() {
        return Section::default();
    }
    let details = text_if(context.is_page(), OUTAGE_NOTE);
    let note = Block::Note(join([SIDE_NOTE, details.as_str()], " "));
    Section::new("Downtime by client location", vec![table.into(), note])
}
