//! Two owners: one generation assigns a partition to two members.
//!
//! Overlapping ownership in different generations is normal, because the older owner is a zombie.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::GroupState;
use plimsoll_checkers_core::timeline::Recorded;

use super::Context;
use super::partition::{Claim, Partition};
use crate::Facts;
use crate::events::{at, member};

pub(super) const DEFINITION: &str = "two members owned a partition in the same generation";

/// Checks the generations that members reported.
pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    let mut owners = BTreeMap::new();
    let mut findings = Vec::new();
    for assignment in &partition.assignments {
        for &Claim {
            generation,
            op: claim,
        } in &assignment.claims
        {
            let Some((other, other_end)) = owners.insert(generation, (claim, assignment.end))
            else {
                continue;
            };
            // A static member keeps its generation when it restarts, and a group that was deleted
            // while empty counts generations from the start.
            if other_end.is_some_and(|end| end.index <= assignment.start.index)
                || member(other) == member(claim)
            {
                continue;
            }
            let message = format!(
                "{} and {} both owned {} in generation {generation}, at {}.",
                member(other),
                member(claim),
                partition.key,
                at(claim)
            );
            let finding = Finding::from_events(Anomaly::TwoOwners, message, [other, claim])
                .caused_by(
                    Component::Unknown,
                    "Either the assignment was wrong, or a library misreported it.",
                );
            findings.push(cx.facts.permit_if_broker_loss(finding));
        }
    }
    findings
}

/// Checks the coordinator's descriptions, which also cover libraries that hide the generation.
pub(super) fn check_descriptions(facts: &Facts<'_>) -> Vec<Finding> {
    let descriptions = facts.timeline.group.states();
    descriptions
        .filter(|group| group.state == "Stable")
        .flat_map(check_description)
        .collect()
}

fn check_description(group: &Recorded<GroupState>) -> Vec<Finding> {
    let cause = match group.epoch {
        Some(_) => Component::Broker.because("The coordinator computes the assignment (KIP-848)."),
        None => Component::Client.because("The group leader's library computes the assignment."),
    };
    let mut owners = BTreeMap::new();
    let mut findings = Vec::new();
    for owner in &group.members {
        for key in &owner.partitions {
            if let Some(other) = owners.insert(key, &owner.id)
                && *other != owner.id
            {
                let message = format!(
                    "At {}, the stable group assigned {key} to both {other} and {}.",
                    at(group.at),
                    owner.id
                );
                let finding = Finding::from_events(Anomaly::TwoOwners, message, [group.at]);
                findings.push(finding.with_key(key).with_cause(cause.clone()));
            }
        }
    }
    findings
}
