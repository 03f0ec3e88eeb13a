//! Draws one lane per node, showing when it was a leader, a follower, paused or down.

use maud::{Markup, html};

use super::labels::longest_fitting;
use super::lane::{Lane, TimeAxis};
use super::node_states::{NodeHistory, NodeState, track};
use crate::events::RunEvents;
use plimsoll_console::numbers::{counted, size, timestamp};

/// The range of heights of a leader's bar. The height shows the number of partitions.
const MIN_LEADER_PX: usize = 9;
const MAX_LEADER_PX: usize = 34;
/// A taller bar has its label inside instead of above.
const MAX_LABEL_RISE_PX: usize = 24;

/// Returns the CSS class and the name of a state.
fn symbol(state: NodeState) -> (&'static str, &'static str) {
    match state {
        NodeState::Unobserved => ("unobserved", "not monitored"),
        NodeState::Down => ("down", "down"),
        NodeState::Paused => ("paused", "paused"),
        NodeState::Unresponsive => ("unresponsive", "no response"),
        NodeState::Up => ("up", "up"),
        NodeState::StaleLeader(_) => ("stale-leader", "stale leader"),
        NodeState::Leader(_) => ("leader", "leader (height: partitions)"),
        NodeState::InSync => ("isr", "in sync"),
        NodeState::OutOfSync => ("out", "out of sync"),
    }
}

/// Returns the long and short label of a state.
fn labels(state: NodeState) -> (String, String) {
    match state {
        NodeState::Leader(led) => {
            let partitions = counted(led as u64, "partition");
            (format!("leads {partitions}"), "leader".to_owned())
        }
        NodeState::StaleLeader(_) => ("stale leader".to_owned(), "stale".to_owned()),
        _ => {
            let (_, meaning) = symbol(state);
            (meaning.to_owned(), String::new())
        }
    }
}

fn partitions_led(state: NodeState) -> Option<usize> {
    match state {
        NodeState::Leader(led) | NodeState::StaleLeader(led) => Some(led),
        _ => None,
    }
}

pub(super) fn lanes(events: &RunEvents<'_>, with_roles: bool) -> Vec<Lane> {
    let nodes = track(events, with_roles);
    let changes = nodes.iter().flat_map(|(_, node)| &node.changes);
    let led = changes.filter_map(|(_, state)| partitions_led(*state));
    let max_led = led.max().unwrap_or(1);
    let lane = |(name, node): &(String, NodeHistory<'_>)| {
        let changes = || node.changes.iter().copied();
        Lane {
            class: "node",
            title: name.clone(),
            subtitle: disk_summary(node),
            readout: changes()
                .map(|(ns, state)| {
                    let (long, _) = labels(state);
                    (ns, long)
                })
                .collect(),
            plot: plot(
                name,
                &node.changes,
                max_led,
                TimeAxis {
                    end_ns: events.end_ns,
                },
            ),
            legend: changes().map(|(_, state)| symbol(state)).collect(),
            ..Lane::default()
        }
    };
    nodes.iter().map(lane).collect()
}

fn disk_summary(node: &NodeHistory<'_>) -> String {
    let sizes = node.replicas.values().filter_map(|state| state.bytes);
    match (node.failed_dirs.len(), sizes.reduce(u64::saturating_add)) {
        (0, None) => String::new(),
        (0, Some(bytes)) => format!("log size {}", size(bytes)),
        (failed, _) => format!("failed log directories: {failed}"),
    }
}

fn plot(node: &str, changes: &[(u64, NodeState)], max_led: usize, axis: TimeAxis) -> Markup {
    let ends = changes
        .iter()
        .skip(1)
        .map(|(ns, _)| *ns)
        .chain([axis.end_ns]);
    let leader_style = |led: usize| {
        let height = (MAX_LEADER_PX * led / max_led).max(MIN_LEADER_PX);
        let is_inside = height > MAX_LABEL_RISE_PX;
        let rise = if is_inside { MIN_LEADER_PX } else { height };
        format!(";--bar:{height}px;--rise:{rise}px")
    };
    html! {
        div.plot style="--h:44px" {
            @for (&(from_ns, state), to_ns) in changes.iter().zip(ends) {
                @let (long, short) = labels(state);
                @let heights = partitions_led(state).map(leader_style).unwrap_or_default();
                div.state style={ (axis.span(from_ns, to_ns)) (heights) }
                    title={ (node) " " (long) ", " (timestamp(from_ns)) " to " (timestamp(to_ns)) }
                {
                    @let (class, _) = symbol(state);
                    i.(class) {}
                    span.state-label { (longest_fitting(&long, &short)) }
                }
            }
        }
    }
}
