//! Shows what storage and clock faults did to each node.

use std::collections::BTreeMap;

use plimsoll_checkers::FaultEffect;
use plimsoll_checkers::history::events::{AfterExit, NodeExit};

use super::context::{Context, Medium, omission_note, time_link};
use crate::document::{Block, Section, Table};
use crate::row;
use plimsoll_console::numbers::{count, timestamp};
use plimsoll_console::text::text_if;

/// The caveat for latencies of a run with storage faults.
const FUSE_LATENCY_NOTE: &str = "Latency was measured through FUSE, where a sync costs a round \
    trip to the file system's process but never waits for a device. A real disk adds its own sync time.";

const TERMINAL_EXITS_MAX: usize = 6;
const TERMINAL_EFFECTS_MAX: usize = 4;

/// Builds the section, which is empty for a run without storage faults.
pub(super) fn section(context: &Context<'_>) -> Section {
    let uses_fuse = context.meta.setup().uses_fuse;
    let mut blocks = vec![bytes_lost(context).into()];
    blocks.extend(effects(context, FaultEffect::Disk));
    blocks.extend(exits(context));
    let note = match context.medium {
        Medium::Terminal => "Latency was measured through FUSE.",
        _ => FUSE_LATENCY_NOTE,
    };
    blocks.push(Block::Note(text_if(uses_fuse, note)));
    Section::new("Storage", blocks)
}

/// Builds the section that says how far each clock was off.
pub(super) fn clocks(context: &Context<'_>) -> Section {
    Section::new("Clocks", effects(context, FaultEffect::Clock).into())
}

/// Lists the evidence for the faults with this effect, such as the file in which a bit was flipped.
fn effects(context: &Context<'_>, effect: FaultEffect) -> [Block; 2] {
    // A simulated fault has no evidence beyond its name.
    let is_measured = !context.meta.setup().is_simulated;
    let faults = if is_measured {
        &context.events.faults[..]
    } else {
        &[]
    };
    let faults = faults
        .iter()
        .filter(|fault| fault.description.effect == effect);
    let lines = faults.filter_map(|fault| {
        let evidence = Some(&fault.injection.proof).filter(|proof| !proof.is_empty())?;
        let time = timestamp(fault.from_ns);
        Some(format!("At {time}, {}: {evidence}", fault.fault).into())
    });
    let mut lines = Vec::from_iter(lines);
    let total = lines.len();
    lines.truncate(context.max_rows(TERMINAL_EFFECTS_MAX));
    let note = omission_note(total, lines.len(), "fault", "the history");
    [Block::List(lines), note]
}

fn bytes_lost(context: &Context<'_>) -> Table {
    let mut losses: BTreeMap<(&str, &str), Vec<u64>> = BTreeMap::new();
    for fault in &context.events.faults {
        for (node, bytes) in &fault.injection.bytes_lost {
            let label = &fault.description.label;
            losses.entry((node, label)).or_default().push(*bytes);
        }
    }
    let mut table =
        Table::new(&["node", "fault", "n", "bytes lost", "most at once"]).align_right(2..);
    for ((node, label), each) in losses {
        let total = each.iter().fold(0, |sum, bytes| bytes.saturating_add(sum));
        let most = each.iter().copied().max().unwrap_or(0);
        let [times, total, most] = [each.len() as u64, total, most].map(count);
        table.push(row![node, label, times, total, most]);
    }
    table
}

fn exits(context: &Context<'_>) -> [Block; 2] {
    let mut all = Vec::from_iter(context.events.all::<NodeExit>());
    if context.medium == Medium::Terminal {
        // Of a series of failed starts, keep the last.
        all.reverse();
        all.dedup_by(|(_, a), (_, b)| a.node == b.node && a.cause == b.cause);
        all.reverse();
    }
    let shown = &all[all
        .len()
        .saturating_sub(context.max_rows(TERMINAL_EXITS_MAX))..];
    let note = omission_note(all.len(), shown.len(), "exit", "the history");
    let mut table = Table::new(&["node exited", "time", "outcome", "cause in its log"]);
    let mut lines = Vec::new();
    for (time_ns, exit) in shown {
        let outcome = match exit.next {
            AfterExit::GaveUp => "stayed down",
            AfterExit::AwaitsHeal => "down until the disk was healed",
            AfterExit::Restarted => "restarted",
        };
        let node = exit.node.as_str();
        let cause = exit.cause.as_str();
        let time = timestamp(*time_ns);
        lines.push(format!("{node} exited at {time} ({outcome}): {cause}").into());
        table.push(row![node, time_link(*time_ns), outcome, cause]);
    }
    // A log line is too wide for a table in a terminal.
    match context.medium {
        Medium::Terminal => [Block::List(lines), note],
        _ => [table.into(), note],
    }
}
