//! Draws the owner of each input partition according to the group coordinator.

use maud::html;
use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::pipeline::{GroupState, PipelineInfo};

use super::labels::longest_fitting;
use super::lane::{Lane, TimeAxis};
use crate::events::RunEvents;
use plimsoll_console::numbers::timestamp;
use plimsoll_console::text::join;

const MAX_PARTITIONS: usize = 12;

/// CSS classes and their meanings.
type Symbol = (&'static str, &'static str);
const OWNED: Symbol = ("owned", "owner or coordinator");
const REBALANCING: Symbol = ("rebalancing", "rebalancing");
const UNOWNED: Symbol = ("unowned", "no owner");

/// Returns a lane for the coordinator and one for each input partition.
pub(super) fn lanes(header: &Header, info: &PipelineInfo, events: &RunEvents<'_>) -> Vec<Lane> {
    let group = &events.timeline.group;
    if group.states().next().is_none() {
        return Vec::new();
    }
    let axis = TimeAxis {
        end_ns: events.end_ns,
    };
    let coordinators = group
        .coordinators()
        .filter(|coordinator| !coordinator.transactional);
    let coordinators =
        coordinators.map(|coordinator| (coordinator.at.time_ns, (OWNED, coordinator.node.clone())));
    let mut lanes = vec![lane(
        "Group coordinator".to_owned(),
        coordinators.collect(),
        axis,
    )];
    let mut partitions = Vec::from_iter(header.topics.keys().filter(|key| info.is_input(key)));
    // The stable sort puts input-2 before input-10.
    partitions.sort_by_key(|key| key.len());
    for key in partitions.iter().take(MAX_PARTITIONS) {
        let owners = group
            .states()
            .map(|state| (state.at.time_ns, owner(state, key)));
        lanes.push(lane(format!("{key} owner"), owners.collect(), axis));
    }
    if let (Some(last), more @ 1..) = (
        lanes.last_mut(),
        partitions.len().saturating_sub(MAX_PARTITIONS),
    ) {
        last.subtitle = format!("{more} more not shown");
    }
    lanes
}

fn owner(state: &GroupState, partition: &String) -> (Symbol, String) {
    let owners = state
        .members
        .iter()
        .filter(|member| member.partitions.contains(partition));
    let names = join(
        owners.map(|member| member.instance.as_deref().unwrap_or("a member")),
        ", ",
    );
    if !names.is_empty() {
        return (OWNED, names);
    }
    let symbol = match state.state.as_str() {
        "Stable" | "Empty" => UNOWNED,
        _ => REBALANCING,
    };
    let (_, meaning) = symbol;
    (symbol, meaning.to_owned())
}

fn lane(title: String, mut changes: Vec<(u64, (Symbol, String))>, axis: TimeAxis) -> Lane {
    changes.dedup_by(|(_, state), (_, previous)| state == previous);
    let ends = changes
        .iter()
        .skip(1)
        .map(|(ns, _)| *ns)
        .chain([axis.end_ns]);
    let plot = html! {
        div.plot style="--h:24px" {
            @for ((from_ns, ((class, _), text)), to_ns) in changes.iter().zip(ends) {
                div.tenure.(class) style=(axis.span(*from_ns, to_ns))
                    title={ (title) ": " (text) ", " (timestamp(*from_ns)) " to " (timestamp(to_ns)) }
                {
                    (longest_fitting(text, text.strip_prefix("app-").unwrap_or("")))
                }
            }
        }
    };
    Lane {
        class: "ownership",
        title,
        plot,
        legend: changes.iter().map(|(_, (symbol, _))| *symbol).collect(),
        readout: changes
            .into_iter()
            .map(|(ns, (_, text))| (ns, text))
            .collect(),
        ..Lane::default()
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::pipeline::GroupMember;

    use super::*;

    #[test]
    fn a_partition_lacks_an_owner_only_outside_a_rebalance() {
        let owner = |state: &str, partition: &str| {
            let member = GroupMember {
                instance: Some("app-1".to_owned()),
                partitions: vec!["input-0".to_owned()],
                ..GroupMember::default()
            };
            let state = GroupState {
                state: state.to_owned(),
                members: vec![member],
                ..GroupState::default()
            };
            owner(&state, &partition.to_owned()).1
        };
        assert_eq!(owner("Reconciling", "input-0"), "app-1");
        assert_eq!(owner("PreparingRebalance", "input-1"), "rebalancing");
        assert_eq!(owner("Stable", "input-1"), "no owner");
    }
}
