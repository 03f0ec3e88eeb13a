//! The sections for a cluster that the harness did not start: what changed, and what was not read.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::ReplicaUnread;

use crate::document::{NarrowLayout, Section, Table};
use crate::row;
use crate::run::context::{Context, Medium, omission_note, time_link};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{and_list, text_if};

const TERMINAL_ROWS_MAX: usize = 30;

/// Lists the observed changes. If the run injected faults, each row says whether one was active.
pub(super) fn section(context: &Context<'_>) -> Section {
    let Some(changes) = &context.losses.observed_changes else {
        return Section::default();
    };
    let has_faults = !context.events.faults.is_empty();
    let columns = ["time", "change", "injected fault"];
    let mut table = Table::new(&columns[..2 + usize::from(has_faults)]).align_right(..1);
    table.narrow_layout = NarrowLayout::Inline;
    let limit = match context.medium {
        Medium::Page => context.max_rows(0),
        _ => TERMINAL_ROWS_MAX,
    };
    for change in changes.iter().take(limit) {
        let fault = change.during_fault.as_deref().unwrap_or("none");
        table.push(row![time_link(change.time_ns), change.describe(), fault]);
    }
    let title = "Observed changes".to_owned() + &text_if(!has_faults, " (not injected)");
    let omitted = omission_note(changes.len(), limit, "change", "verdict.json");
    Section::new(&title, vec![table.into(), omitted])
}

/// Names the topics that clients deleted before the final read, if there are any.
pub(super) fn deleted_topics(context: &Context<'_>) -> String {
    let names = Vec::from_iter(context.events.timeline.topics.deleted_by_clients(0));
    let text = format!(
        "A client deleted {}, so the records before that were not checked.",
        and_list(&names)
    );
    text_if(!names.is_empty(), text)
}

/// Says which replicas the final read left out. Empty if it read all of them.
pub(super) fn unread_replicas(context: &Context<'_>) -> String {
    let mut counts: BTreeMap<(String, String), u64> = BTreeMap::new();
    for (_, replica) in context.events.all::<ReplicaUnread>() {
        *counts.entry((replica.node, replica.reason)).or_default() += 1;
    }
    let each = counts.iter().map(|((node, reason), count)| {
        format!("{} on {node} ({reason})", counted(*count, "replica"))
    });
    let list = Vec::from_iter(each).join(", ");
    text_if(
        !list.is_empty(),
        format!("The final read used the leaders, but could not compare {list}."),
    )
}
