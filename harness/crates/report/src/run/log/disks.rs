//! Summarizes the records that were on the nodes' disks after shutdown.

use crate::document::{Block, Section};
use crate::run::context::Context;
use plimsoll_console::numbers::count;
use plimsoll_console::text::{and_list, breakdown, join, text_if};

const MAX_DIVERGENT_OFFSETS: usize = 50;

pub(super) fn section(context: &Context<'_>) -> Section {
    let Some(disks) = &context.losses.disks else {
        return Section::default();
    };
    let indeterminate = breakdown([
        (disks.indeterminate.on_every_replica, "on every replica"),
        (disks.indeterminate.on_some, "on some replicas"),
        (disks.indeterminate.nowhere, "on no replica"),
        (disks.indeterminate.unknown, "unknown"),
    ]);
    let lost = breakdown([
        (disks.lost_on_some_disk, "still on a disk"),
        (disks.lost_on_no_disk, "not found on any disk"),
    ]);
    let mut lines = vec![
        ("Indeterminate sends", indeterminate),
        ("Lost records", lost),
        ("Offsets where disks differ", count(disks.divergent_offsets)),
    ];
    let errors = disks.unreadable.iter().take(context.max_rows(3));
    lines.extend(errors.map(|error| ("Could not read", error.clone())));
    lines.retain(|(_, text)| !text.is_empty());
    let items = lines.iter().map(|(name, text)| format!("{name}: {text}."));
    let mut differences = Vec::new();
    for divergence in disks.divergent.iter().take(MAX_DIVERGENT_OFFSETS) {
        let key = &divergence.key;
        let offset = divergence.offset;
        let values = divergence.values.iter();
        let values = values.map(|(node, value)| format!("{node} has {value}"));
        differences.push(format!("{key} at offset {offset}: {}", join(values, ", ")).into());
    }
    let nodes = and_list(&disks.nodes);
    let source = format!("Read from the segments of {nodes}. This does not affect the verdict.");
    let blocks = vec![
        Block::List(items.map(Into::into).collect()),
        Block::Details(Section::new("Differences", vec![Block::List(differences)])),
        Block::Note(text_if(context.is_page(), source)),
    ];
    Section::new("On disk after shutdown", blocks)
}
