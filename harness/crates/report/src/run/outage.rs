//! The headline of a run in which writes or consumers did not resume while a fault lasted.

use std::collections::BTreeMap;

use plimsoll_checkers::FaultWindow;
use plimsoll_checkers::guarantees::{Acks, Replication, SaferSetting, Settings};
use plimsoll_checkers::history::pipeline::Coordinator;
use plimsoll_checkers::timeline::{PartitionLeaders, Timeline};

use super::context::Context;
use crate::document::Headline;
use crate::events::{fault_label, halts};
use crate::stalls::{Clients, Stall};
use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::text::{join, text_if};

const FIND_THE_WAIT: &str = "Find in the application's log what it waited for. Look for a health check that \
    requires every broker or replica, and for a topic of its own that has only one replica.";

/// Why a partition accepted no writes.
enum Obstacle {
    /// Its ISR had only this many members.
    SmallIsr(usize),
    /// Its only replica was down.
    NoReplica,
    NoLeader,
}

/// Says which clients stopped, and for how long they were awaited.
pub(super) fn describe(stall: &Stall) -> String {
    let clients = match stall.clients {
        Clients::Producers => "Writes",
        Clients::Consumers | Clients::Application => "Consumers",
    };
    if stall.is_ruled_out {
        return format!(
            "{clients} stopped until the fault ended, because {}.",
            stall.last_state
        );
    }
    let waited = duration_ms(stall.waited_ms as f64);
    format!("{clients} stopped, and did not resume within {waited} while the fault lasted.")
}

/// Returns the headline, with the cause and the fix as far as the timeline shows them.
pub(super) fn headline(context: &Context<'_>, stall: &Stall) -> Headline {
    let mut headline = Headline::new(context.outcome, describe(stall));
    let timeline = &context.events.timeline;
    let faults = Vec::from_iter(timeline.faults.during(stall.end_ns, stall.end_ns));
    let labels = join(faults.iter().copied().map(fault_label), "; ");
    let during = text_if(!labels.is_empty(), format!(" during the fault ({labels})"));
    headline.cause = format!("In this run, {}{during}.", stall.last_state);
    let settings = context
        .guarantees()
        .and_then(|guarantees| guarantees.settings.as_ref());
    let Some(settings) = settings.filter(|settings| settings.mode == Replication::Isr) else {
        return headline;
    };
    let mut partitions = timeline.leaders.partitions.iter();
    let blocked = partitions
        .find_map(|(key, partition)| Some((key, obstacle(partition, settings, &faults, stall)?)));
    let Some((key, obstacle)) = blocked else {
        if let Some(coordinator) = halted_coordinator(timeline, &faults, stall) {
            blame_coordinator(&mut headline, coordinator, &during);
        } else if stall.clients == Clients::Application {
            headline.cause = format!(
                "The input had leaders and the group had a coordinator, but {}{during}.",
                stall.last_state
            );
            FIND_THE_WAIT.clone_into(&mut headline.fix);
        }
        return headline;
    };
    match obstacle {
        Obstacle::SmallIsr(size) => {
            headline.cause = format!(
                "With min.insync.replicas={}, a partition refuses writes while fewer of its replicas are in sync. In this run, {key} had only {}{during}.",
                settings.min_insync,
                counted(size as u64, "in-sync replica"),
            );
            add_fix(&mut headline, settings);
        }
        Obstacle::NoReplica => {
            headline.cause = format!(
                "With replication.factor=1, a partition is offline while its broker is down. In this run, {key} was offline{during}."
            );
            add_fix(&mut headline, settings);
        }
        Obstacle::NoLeader => {
            headline.cause = format!(
                "A partition is offline until a broker can be elected as its leader. In this run, {key} had no leader{during}."
            );
        }
    }
    headline
}

/// Returns what kept `partition` from serving the clients of `stall`, if anything was seen to.
fn obstacle(
    partition: &PartitionLeaders,
    settings: &Settings,
    faults: &[&FaultWindow],
    stall: &Stall,
) -> Option<Obstacle> {
    if stall.is_ruled_out && settings.replication_factor == 1 {
        return Some(Obstacle::NoReplica);
    }
    let is_halted = |node: &str| faults.iter().any(|fault| halts(fault, node));
    let state = partition.at(stall.end_ns)?;
    let is_offline =
        state.leader_id.is_none() || state.claimed_by.as_deref().is_some_and(is_halted);
    if is_offline && settings.replication_factor == 1 {
        return Some(Obstacle::NoReplica);
    }
    if is_offline {
        return Some(Obstacle::NoLeader);
    }
    // Since 3.7, Kafka caps the minimum at the replication factor.
    let minimum = usize::from(settings.min_insync.min(settings.replication_factor));
    let needs_minimum = stall.clients == Clients::Producers && settings.acks == Acks::All;
    let size = state.isr.len();
    (needs_minimum && (1..minimum).contains(&size)).then_some(Obstacle::SmallIsr(size))
}

/// Returns a coordinator that was down at the end of `stall`, and that no other broker had replaced.
fn halted_coordinator<'t>(
    timeline: &'t Timeline,
    faults: &[&FaultWindow],
    stall: &Stall,
) -> Option<&'t Coordinator> {
    if stall.clients == Clients::Producers {
        return None;
    }
    let mut latest = BTreeMap::new();
    for recorded in timeline.group.coordinators() {
        if recorded.at.time_ns <= stall.end_ns {
            let coordinator = &recorded.value;
            latest.insert((coordinator.transactional, &coordinator.key), coordinator);
        }
    }
    latest
        .into_values()
        .find(|coordinator| faults.iter().any(|fault| halts(fault, &coordinator.node)))
}

fn blame_coordinator(headline: &mut Headline, coordinator: &Coordinator, during: &str) {
    let topic = if coordinator.transactional {
        "__transaction_state"
    } else {
        "__consumer_offsets"
    };
    headline.cause = format!(
        "Nothing can be committed without a coordinator, and no broker replaced {} as that of {}{during}.",
        coordinator.node, coordinator.key
    );
    headline.fix = format!("Give {topic} three replicas, on different brokers.");
}

/// Sets the fix for an outage in which the ISR was too small. If every write needs every replica,
/// it is the change that an audit tries first.
fn add_fix(headline: &mut Headline, settings: &Settings) {
    let replicas = settings.replication_factor;
    if settings.min_insync < replicas {
        headline.fix = "Add replicas, or place them so that this failure leaves min.insync.replicas of them in sync. A lower setting trades the outage for a risk of loss.".to_owned();
    } else if replicas < 3 {
        // Another replica keeps the durability that a lower minimum would give up.
        let setting = SaferSetting::ThreeReplicas;
        headline.fix = format!("Set {}.", setting.assignment());
        headline.cost = setting.cost().to_owned();
    } else {
        let minimum = replicas - 1;
        headline.fix = format!("Set min.insync.replicas={minimum}.");
        headline.cost = format!(
            "While a broker is down, a record is acknowledged with {minimum} copies instead of {replicas}."
        );
    }
}
