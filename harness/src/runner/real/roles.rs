//! Who leads a store of registers, asked of each node in the store's own protocol ten times a second.
//! The connections come from the lab's own address, which no fault cuts off.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::monitor::took_ms;
use super::own_failure::NoAnswer;
use super::registers::RegisterConnection;
use super::{Message, Messages, Wiring};
use crate::clients::registers::{
    RegisterAnswer, RegisterOp, RegisterRequest, Speaks, protocol_for_roles,
};
use crate::session::{Event, NodeIndex, NodeReport, ReplicaReport};

const POLL_EVERY: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);
const NOBODY: i32 = -1;

/// The newest leader that any node has claimed to be, with its term.
pub(super) type Known = Arc<Mutex<(u64, i32)>>;

pub(super) fn no_leader_yet() -> Known {
    Arc::new(Mutex::new((0, NOBODY)))
}

/// Watches one node until nobody listens any more.
pub(super) async fn watch(
    wiring: Arc<Wiring>,
    (node, id): (NodeIndex, i32),
    all: Vec<i32>,
    known: Known,
    messages: Messages,
) {
    let (Some((speaks, settings)), Some(addr)) = (&wiring.registers, wiring.nodes.addr(node))
    else {
        return;
    };
    let protocol = protocol_for_roles(*speaks, settings);
    let mut connection = RegisterConnection::new(protocol, addr, None);
    let ask = RegisterRequest {
        key: String::new(),
        op: RegisterOp::Role,
    };
    let mut led = false;
    loop {
        let asked = Instant::now();
        let report = match connection.call(&ask, POLL_TIMEOUT).await {
            // ZooKeeper reports no epoch while it does not serve, and the next fault must wait for it.
            Ok(RegisterAnswer::Role { epoch: None, .. }) if *speaks == Speaks::Zookeeper => None,
            Ok(RegisterAnswer::Role { leads, epoch }) => {
                let leader = newest(&known, id, (led, leads), epoch.unwrap_or(0));
                led = leads;
                Some(report(&settings.topic, (id, leads), leader, &all, asked))
            }
            Ok(_) | Err(NoAnswer::Broken(_) | NoAnswer::NotOffered(_)) => None,
            Err(NoAnswer::Own(why) | NoAnswer::Misfit(why)) => {
                // Where nobody listens any more, the run is over.
                let _ = messages.send(Message::Failed(why));
                return;
            }
        };
        let event = Event::Node { node, report };
        if messages.send(Message::Event(event)).is_err() {
            return;
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}

/// Takes a claim in, where it is not older than the last; gives the leader with its term.
///
/// `led` is the node's previous claim. Redis has no terms, so two primaries that keep repeating their
/// claims would otherwise count as a failover at every poll.
fn newest(known: &Known, id: i32, (led, leads): (bool, bool), epoch: u64) -> (u64, i32) {
    let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
    match leads {
        true if led && epoch == known.0 && known.1 != NOBODY => {}
        true if epoch >= known.0 => *known = (epoch, id),
        false if *known == (epoch, id) => known.1 = NOBODY,
        _ => {}
    }
    *known
}

/// The store as one partition that every node has a replica of.
fn report(
    topic: &str,
    (id, leads): (i32, bool),
    (epoch, leader): (u64, i32),
    all: &[i32],
    asked: Instant,
) -> NodeReport {
    let role = if leads { "leader" } else { "follower" };
    let replica = ReplicaReport {
        topic: topic.to_owned(),
        role: role.to_owned(),
        leader,
        leader_epoch: i32::try_from(epoch).unwrap_or(i32::MAX),
        leo: -1,
        hw: -1,
        isr: all.to_vec(),
        replicas: all.to_vec(),
        ..ReplicaReport::default()
    };
    NodeReport {
        node_id: id,
        partitions: vec![replica],
        took_ms: took_ms(asked),
        ..NodeReport::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_primaries_without_terms_are_one_failover() {
        let known = no_leader_yet();
        assert_eq!(newest(&known, 3, (false, false), 0), (0, NOBODY));
        assert_eq!(newest(&known, 1, (false, true), 0), (0, 1));
        assert_eq!(newest(&known, 2, (false, true), 0), (0, 2));
        assert_eq!(newest(&known, 1, (true, true), 0), (0, 2));
        assert_eq!(newest(&known, 2, (true, false), 0), (0, NOBODY));
        assert_eq!(newest(&known, 1, (true, true), 0), (0, 1));
    }

    #[test]
    fn an_old_leader_that_has_not_heard_of_the_new_one_is_not_believed() {
        let known = no_leader_yet();
        assert_eq!(newest(&known, 1, (false, true), 3), (3, 1));
        assert_eq!(newest(&known, 2, (false, true), 4), (4, 2));
        assert_eq!(newest(&known, 1, (true, true), 3), (4, 2));
        // Who says that it leads no more is believed at once.
        assert_eq!(newest(&known, 2, (true, false), 4), (4, NOBODY));
    }
}
