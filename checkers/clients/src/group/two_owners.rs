//! Two owners: one generation assigns a partition to two members.
//!
//! Overlapping ownership in different generations is normal, because the older owner is a zombie.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::partition::Partition;
use super::{Context, at, member};
use crate::{Facts, Observed};

pub(super) const DEFINITION: &str = "two members owned a partition in the same generation";

/// Checks the generations that members reported.
pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    let mut owners = BTreeMap::new();
    let mut findings = Vec::new();
    for assignment in &partition.assignments {
        for &(generation, claim) in &assignment.generations {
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
    let mut findings = Vec::new();
    let stable = facts
        .group_states
        .iter()
        .filter(|state| state.state == "Stable");
    for Observed { op, value: group } in stable {
        let mut owners = BTreeMap::new();
        for owner in &group.members {
            for key in &owner.partitions {
                let Some(other) = owners.insert(key, &owner.id).filter(|id| **id != owner.id)
                else {
                    continue;
                };
                let message = format!(
                    "At {}, the stable group assigned {key} to both {other} and {}.",
                    at(op),
                    owner.id
                );
                let (component, evidence) = match group.epoch {
                    Some(_) => (
                        Component::Broker,
                        "The coordinator computes the assignment (KIP-848).",
                    ),
                    None => (
                        Component::Client,
                        "The group leader's library computes the assignment.",
                    ),
                };
                findings.push(
                    Finding::from_events(Anomaly::TwoOwners, message, [*op])
                        .with_key(key.as_str())
                        .caused_by(component, evidence),
                );
            }
        }
    }
    findings
}
