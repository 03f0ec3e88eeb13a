//! Tabulates availability and latency for each side before, during and after every fault.

use plimsoll_checkers::key_value::{
    ServiceStats, Side, SideStats, StoreVerdict, StoreWindow, WindowKind,
};

use super::availability::MIN_YIELD;
use crate::document::{Block, Cell, NarrowLayout, Section, Table};
use crate::events::fault_label;
use crate::row;
use crate::run::context::{Context, omission_note};
use plimsoll_console::numbers::{count, duration_ms, elapsed, share};
use plimsoll_console::text::{join, text_if};

const NOT_AVAILABLE: &str = "n/a";

/// The name of each column, and whether text reports include it.
const COLUMNS: [(&str, bool); 13] = [
    ("period", true),
    ("clients", true),
    ("reads", false),
    ("reads on time", true),
    ("read uptime", false),
    ("read p50", false),
    ("read p99", true),
    ("stale", true),
    ("writes", false),
    ("writes on time", true),
    ("write uptime", false),
    ("write p50", false),
    ("write p99", true),
];

pub(super) fn section(context: &Context<'_>, verdict: &StoreVerdict) -> Section {
    let mut table = Table::new(&COLUMNS.map(|(name, _)| name)).align_right(2..);
    table.key_columns = 2;
    table.narrow_layout = NarrowLayout::Scroll;
    let mut rows = Vec::new();
    for window in &verdict.windows {
        for (index, side) in window.sides.iter().enumerate() {
            rows.push((window, side));
            table.push(side_row(text_if(index == 0, period(window)), side));
        }
    }
    let total = table.rows.len();
    if total == 0 {
        return Section::default();
    }
    table.rows.truncate(context.max_rows(18));
    let table = table.select(&|column| {
        let (_, is_in_text) = COLUMNS[column];
        context.is_page() || is_in_text
    });
    rows.truncate(table.rows.len());
    let has_external = rows
        .iter()
        .any(|(_, service)| service.side == Side::Everywhere);
    let has_restart = rows
        .iter()
        .any(|(window, _)| window.when == WindowKind::Recovering);
    let mut services = rows
        .iter()
        .flat_map(|(_, service)| [&service.reads, &service.writes]);
    let has_gap =
        services.any(|service| lacks_yield(service) || context.is_page() && lacks_uptime(service));
    let define = |is_used: bool, term: &str, meaning: &str| {
        text_if(is_used, format!("\"{term}\" means that {meaning}."))
    };
    let deadline = duration_ms(verdict.deadline_ms as f64);
    let uptime = "Uptime is the share of 100 ms intervals with requests that had such a response.";
    let notes = [
        format!("A response is on time if it arrived within {deadline} and was not an error."),
        text_if(context.is_page(), uptime),
        define(has_external, "external", "the clients can reach every node"),
        define(
            has_gap,
            NOT_AVAILABLE,
            "the fault ended before the deadline",
        ),
        define(
            has_restart,
            "restarting",
            "a node was not yet serving requests",
        ),
    ];
    let omitted = omission_note(total, table.rows.len(), "row", "--format json");
    let blocks = vec![table.into(), Block::Note(join(notes, " ")), omitted];
    Section::new("Availability by side", blocks)
}

fn period(window: &StoreWindow) -> String {
    let name = match (&window.fault, window.when) {
        (Some(fault), _) => &fault_label(fault),
        (None, WindowKind::Baseline) => "baseline",
        (None, WindowKind::Recovering) => "restarting",
        (None, _) => "healed",
    };
    format!("{name} ({})", elapsed(window.from_ns, window.to_ns))
}

fn side_row(period: String, stats: &SideStats) -> Vec<Cell> {
    let clients = match stats.side {
        Side::Everywhere => "external".to_owned(),
        side => format!("{} ({})", side.name(), stats.locations.join(", ")),
    };
    let reads = &stats.reads;
    let mut row = row![period, clients];
    row.extend(service_cells(reads));
    row.push(text_if(reads.answered + reads.stale > 0, count(reads.stale)).into());
    row.extend(service_cells(&stats.writes));
    row
}

fn lacks_yield(service: &ServiceStats) -> bool {
    service.yielded.is_none() && service.attempted + service.undecided > 0
}

fn lacks_uptime(service: &ServiceStats) -> bool {
    service.availability.is_none() && service.slices > 0
}

fn service_cells(service: &ServiceStats) -> Vec<Cell> {
    let requests = service.attempted + service.undecided;
    let on_time = match service.yielded {
        Some(_) => share(service.answered, service.attempted),
        None => text_if(lacks_yield(service), NOT_AVAILABLE),
    };
    let uptime = match service.availability {
        Some(fraction) => format!("{:.1} %", fraction * 100.0),
        None => text_if(lacks_uptime(service), NOT_AVAILABLE),
    };
    row![
        count(requests),
        Cell::from(on_time).alert_if(service.yielded.is_some_and(|share| share < MIN_YIELD)),
        uptime,
        service.p50_ms.map(duration_ms).unwrap_or_default(),
        service.p99_ms.map(duration_ms).unwrap_or_default(),
    ]
}
