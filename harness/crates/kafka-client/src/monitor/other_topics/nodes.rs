//! Whether each broker can be reached, and at which address the cluster lists it.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::{Activity, ClusterChange, Symptom};

use super::Round;
use super::changes::Changes;
use super::poll::Poll;
use super::stoppages::{Downtime, Stop, Subject};

/// Every broker that has been listed, by id.
#[derive(Debug, Default)]
pub(super) struct Brokers(BTreeMap<i32, BrokerState>);

#[derive(Debug, Default)]
struct BrokerState {
    /// The host and port at which it was last listed.
    address: String,
    is_listed: bool,
    has_moved: bool,
    downtime: Downtime,
}

impl Brokers {
    /// Adds the `polls` of `round`, and adds what differs from the `earlier` round to `changes`.
    pub fn add_round(
        &mut self,
        polls: &BTreeMap<i32, Poll>,
        (earlier, round): (Round, Round),
        changes: &mut Changes,
    ) {
        let listed = listed_by_most(polls);
        for (&id, address) in &listed {
            let broker = self.0.entry(id).or_default();
            let from = std::mem::replace(&mut broker.address, address.clone());
            if !from.is_empty() && from != *address {
                broker.has_moved = true;
                let to = address.clone();
                changes.add(ClusterChange::BrokerMoved { id, from, to }, earlier, round);
            }
        }
        for (&id, broker) in &mut self.0 {
            // If no broker responds, none can say who has left.
            broker.is_listed = listed.contains_key(&id) || polls.is_empty() && broker.is_listed;
            // A broker that has taken the address of another one only seems to respond.
            let sharers = listed.values().filter(|other| **other == broker.address);
            let is_shadowed = broker.has_moved && sharers.count() > 1;
            let responds = polls.contains_key(&id) && !is_shadowed;
            match (broker.downtime.is_down(), responds) {
                (false, false) => changes.add(ClusterChange::BrokerStopped(id), earlier, round),
                (true, true) => changes.add(ClusterChange::BrokerReturned(id), earlier, round),
                _ => {}
            }
            broker.downtime.observe(responds, round);
        }
    }

    /// Returns whether this is a broker that did not respond in the last round.
    pub fn is_down(&self, id: i32) -> bool {
        self.0
            .get(&id)
            .is_some_and(|broker| broker.downtime.is_down())
    }

    /// Returns the brokers that responded in the last round.
    pub fn responding(&self) -> Vec<i32> {
        Vec::from_iter(self.0.keys().copied().filter(|id| !self.is_down(*id)))
    }

    pub fn stopped(&self, round: Round) -> impl Iterator<Item = (Subject, Stop)> {
        self.0.iter().filter_map(move |(&id, broker)| {
            let symptom = if broker.is_listed {
                Symptom::Unreachable(broker.address.clone())
            } else {
                Symptom::Unlisted
            };
            let stop = broker.downtime.stop(symptom, round)?;
            Some((Subject::of_cluster(Activity::Broker(id)), stop))
        })
    }
}

/// Returns the address of each broker on which most of the `polls` agree. Any one of them may be stale.
fn listed_by_most(polls: &BTreeMap<i32, Poll>) -> BTreeMap<i32, String> {
    let mut votes: BTreeMap<_, usize> = BTreeMap::new();
    for broker in polls.values().flat_map(|poll| &poll.metadata.brokers) {
        *votes
            .entry((broker.id, &broker.host, broker.port))
            .or_default() += 1;
    }
    votes.retain(|_, count| 2 * *count > polls.len());
    let winners = votes.into_keys();
    winners
        .map(|(id, host, port)| (id, format!("{host}:{port}")))
        .collect()
}
