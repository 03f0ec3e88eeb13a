//! The result of a run on one screen: what the harness and the cluster did, and then the verdict.

use plimsoll_checkers::{AnyVerdict, FaultWindow};

use super::context::Context;
use super::log;
use crate::document::{Block, Brief, Headline, Item};
use crate::events::fault_label;
use crate::figures::DowntimeFigure;
use crate::scenario;
use crate::timers::ChangedTimers;
use plimsoll_console::numbers::{counted, timestamp};
use plimsoll_console::text::{and_list, group, join, sentence, text_if};

/// The most events that have a line.
const EVENTS_MAX: usize = 8;

/// Returns the screen of a run with this `headline`. `next_steps` are paths and commands.
pub(super) fn build(context: &Context<'_>, headline: Headline, next_steps: Vec<Block>) -> Brief {
    let mut overview = Vec::new();
    if context.is_watch() || context.meta.header.scenario.is_some() {
        overview.push(Block::Listing(String::new(), events(context)));
        overview.push(Block::Paragraph(downtime(context)));
    }
    if let AnyVerdict::Log(verdict) = context.verdict {
        overview.push(Block::Paragraph(log::watched_topics(verdict)));
    }
    if let Some(scenario) = &context.meta.header.scenario {
        let header = &context.meta.header;
        if header.consumer_metadata_age_ms.is_none() {
            overview.push(ChangedTimers(header.changed_timers.clone()).note());
        }
        if let AnyVerdict::Log(verdict) = context.verdict {
            let result = scenario::result(scenario, verdict);
            overview.extend(result.map(|Item { text, .. }| Block::Paragraph(text)));
        }
    }
    Brief {
        overview,
        headline,
        next_steps,
    }
}

/// Returns the faults, the failovers during them and their heals, and the brokers that came and went without
/// a fault. Each has its time.
fn events(context: &Context<'_>) -> String {
    let mut events = failovers(context);
    let faults = &context.events.faults;
    events.extend(faults.iter().map(|fault| (fault.from_ns, label(fault))));
    let heal = |fault: &FaultWindow| Some((fault.heal_began_ns?, format!("heal {}", label(fault))));
    events.extend(faults.iter().filter_map(heal));
    let changes = context.losses.observed_changes.iter().flatten();
    let changes = changes.filter(|change| change.during_fault.is_none() && change.is_major());
    events.extend(changes.map(|change| (change.time_ns, change.describe())));
    events.sort_by_key(|(time_ns, _)| *time_ns);
    let lines = events.into_iter().map(|(ns, text)| (timestamp(ns), text));
    let mut lines = Vec::from_iter(
        group(lines)
            .into_iter()
            .map(|(time, texts)| (time, texts.join("; "))),
    );
    if lines.len() > EVENTS_MAX {
        let others = lines.split_off(EVENTS_MAX - 1).len() as u64;
        lines.push((
            String::new(),
            format!("and {}", counted(others, "more event")),
        ));
    }
    join(
        lines
            .iter()
            .map(|(time, text)| format!("{time:>7}  {text}")),
        "\n",
    )
}

fn label(fault: &FaultWindow) -> String {
    let lag = text_if(fault.blocks_replication(), "(replication only)");
    join([fault_label(fault), lag], " ")
}

/// Returns a sentence for each fault during which other nodes took over from its targets.
fn failovers(context: &Context<'_>) -> Vec<(u64, String)> {
    let mut elections = Vec::new();
    for partition in context.events.timeline.leaders.partitions.values() {
        for pair in partition.elections().windows(2) {
            let ((old, _), (new, state)) = (pair[0], pair[1]);
            let faults = context
                .events
                .timeline
                .faults
                .during(state.since_ns, state.since_ns);
            if let Some(fault) = faults
                .rev()
                .find(|fault| old != new && fault.has_target(old))
            {
                elections.push(((fault.id, old), (state.since_ns, new)));
            }
        }
    }
    let describe = |((_, old), mut elected): ((u64, &str), Vec<(u64, &str)>)| {
        let last_ns = elected.iter().map(|(time_ns, _)| *time_ns).max()?;
        elected.sort_by_key(|(_, node)| *node);
        elected.dedup_by_key(|(_, node)| *node);
        let nodes = Vec::from_iter(elected.iter().map(|(_, node)| *node));
        let verb = if nodes.len() == 1 { "takes" } else { "take" };
        Some((
            last_ns,
            format!("{} {verb} over from {old}", and_list(&nodes)),
        ))
    };
    group(elections).into_iter().filter_map(describe).collect()
}

/// Gives the downtimes that were measured.
fn downtime(context: &Context<'_>) -> String {
    let figures = context.figures;
    let topic = text_if(context.is_watch(), " of the probe topic");
    let describe = |name: &str, figure: Option<DowntimeFigure>| {
        let text = figure.map(|figure| join([figure.to_string(), figure.remark()], ", "));
        text.map_or_else(String::new, |text| {
            sentence(&format!("{name} downtime{topic}: {text}"))
        })
    };
    let sentences = [
        describe("Write", figures.write_downtime),
        describe("Read", figures.read_downtime),
        text_if(
            figures.waits_for_lag,
            "Before that, writes waited while the followers lagged.",
        ),
    ];
    join(sentences, " ")
}
