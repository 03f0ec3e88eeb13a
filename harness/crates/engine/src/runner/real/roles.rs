//! Tracks the leader by polling each node's role every 100 ms. The connections originate in the
//! harness's namespace, which is never partitioned.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::net::TcpStream;

use super::client_thread;
use super::connection::LazyConnection;
use super::transport::{Message, Messages, Monitor, Poll, spawn_supervised};
use crate::client::{Client, ClientError, NodeRole};
use crate::session::{Event, NodeIndex, NodeReport, ReplicaReport};
use crate::system::NodeSpec;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const REPLICA_POLL_INTERVAL: Duration = Duration::from_millis(200);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);
const NO_LEADER: i32 = -1;

/// The term and node id of the newest leadership claim.
type SharedLeader = Mutex<(u64, i32)>;

fn no_leader_yet() -> SharedLeader {
    Mutex::new((0, NO_LEADER))
}

/// Returns a monitor that calls [`Client::replicas`] or [`Client::role`] on each of `nodes`.
///
/// A node with an unknown role counts as serving while it accepts TCP connections on `port`.
pub fn role_monitor<C: Client>(
    client: Arc<C>,
    nodes: Vec<NodeSpec>,
    port: u16,
    topic: String,
) -> Monitor {
    let monitor = Arc::new(RoleMonitor {
        client,
        nodes,
        port,
        topic,
        leader: no_leader_yet(),
    });
    Box::new(move |messages| {
        let watch_all = async move |messages: Messages| {
            for node in 0..monitor.nodes.len() {
                let watch = Arc::clone(&monitor).watch(node, messages.clone());
                spawn_supervised(messages.clone(), watch);
            }
            messages.closed().await;
        };
        if let Err(error) = client_thread::spawn(None, "role", messages, watch_all) {
            let reason = format!("cannot start the thread that polls the nodes: {error}");
            let _ = messages.send(Message::Failed(reason));
        }
    })
}

/// The result of one poll.
enum NodeStatus {
    Role(NodeRole),
    Replicas(NodeReport),
}

struct RoleMonitor<C> {
    client: Arc<C>,
    nodes: Vec<NodeSpec>,
    port: u16,
    topic: String,
    leader: SharedLeader,
}

impl<C: Client> RoleMonitor<C> {
    async fn watch(self: Arc<Self>, node: NodeIndex, messages: Messages) {
        let spec = &self.nodes[node];
        let mut connection = LazyConnection::new(Arc::clone(&self.client), spec.clone());
        let mut was_leader = false;
        while !messages.is_closed() {
            let started = Instant::now();
            let send = |report| {
                let poll = Poll {
                    node,
                    started,
                    report,
                };
                let _ = messages.send(Message::Poll(poll));
            };
            let result = match self.poll(spec, &mut connection).await {
                Ok(NodeStatus::Replicas(report)) => {
                    send(Some(report));
                    tokio::time::sleep(REPLICA_POLL_INTERVAL).await;
                    continue;
                }
                Ok(NodeStatus::Role(role)) => Ok(role),
                Err(error) => Err(error),
            };
            let report = match &result {
                Ok(role) => {
                    let (is_leader, epoch) = match *role {
                        NodeRole::Leader(epoch) => (true, epoch),
                        NodeRole::Follower(epoch) => (false, epoch),
                        NodeRole::Unknown => (false, 0),
                    };
                    let leader = apply_claim(&self.leader, spec.id, (was_leader, is_leader), epoch);
                    was_leader = is_leader;
                    Some(self.report(spec.id, is_leader, leader))
                }
                Err(ClientError::Harness(reason)) => {
                    return drop(messages.send(Message::Failed(reason.clone())));
                }
                Err(error) => {
                    tracing::debug!("{} is not serving: {}", spec.name, error.message());
                    None
                }
            };
            send(report);
            let _ = messages.send(Message::Event(Event::Role { node, result }));
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the node's replicas, or else the role that it claims.
    async fn poll(
        &self,
        node: &NodeSpec,
        connection: &mut LazyConnection<C>,
    ) -> Result<NodeStatus, ClientError> {
        let query = async |client: &C, open: &mut C::Connection, _| {
            if let Some(report) = client.replicas(open).await? {
                return Ok(NodeStatus::Replicas(report));
            }
            let role = client.role(open).await?;
            if role == NodeRole::Unknown {
                TcpStream::connect(node.socket(self.port)).await?;
            }
            Ok(NodeStatus::Role(role))
        };
        connection.call(POLL_TIMEOUT, query).await
    }

    /// Builds a report that models the system as one partition replicated on every node.
    fn report(&self, id: i32, is_leader: bool, claim: (u64, i32)) -> NodeReport {
        let (epoch, leader) = claim;
        let all: Vec<i32> = self.nodes.iter().map(|node| node.id).collect();
        let role = if is_leader { "leader" } else { "follower" };
        let replica = ReplicaReport {
            topic: self.topic.clone(),
            role: role.to_owned(),
            leader,
            leader_epoch: i32::try_from(epoch).unwrap_or(i32::MAX),
            leo: -1,
            hw: -1,
            isr: all.clone(),
            replicas: all,
            ..ReplicaReport::default()
        };
        NodeReport {
            node_id: id,
            partitions: vec![replica],
            ..NodeReport::default()
        }
    }
}

/// Applies a node's claim unless its term is stale, and returns the current term and leader.
///
/// `was_leader` is the node's previous claim. Redis has no terms, so two primaries that keep
/// repeating their claims would otherwise count as a failover at every poll.
fn apply_claim(
    current: &SharedLeader,
    id: i32,
    (was_leader, is_leader): (bool, bool),
    epoch: u64,
) -> (u64, i32) {
    let mut current = current.lock().unwrap_or_else(PoisonError::into_inner);
    match is_leader {
        true if was_leader && epoch == current.0 && current.1 != NO_LEADER => {}
        true if epoch >= current.0 => *current = (epoch, id),
        false if *current == (epoch, id) => current.1 = NO_LEADER,
        _ => {}
    }
    *current
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_primaries_without_terms_are_one_failover() {
        let current = no_leader_yet();
        assert_eq!(apply_claim(&current, 3, (false, false), 0), (0, NO_LEADER));
        assert_eq!(apply_claim(&current, 1, (false, true), 0), (0, 1));
        assert_eq!(apply_claim(&current, 2, (false, true), 0), (0, 2));
        assert_eq!(apply_claim(&current, 1, (true, true), 0), (0, 2));
        assert_eq!(apply_claim(&current, 2, (true, false), 0), (0, NO_LEADER));
        assert_eq!(apply_claim(&current, 1, (true, true), 0), (0, 1));
    }

    #[test]
    fn claim_with_a_stale_term_is_ignored() {
        let current = no_leader_yet();
        assert_eq!(apply_claim(&current, 1, (false, true), 3), (3, 1));
        assert_eq!(apply_claim(&current, 2, (false, true), 4), (4, 2));
        assert_eq!(apply_claim(&current, 1, (true, true), 3), (4, 2));
        // Stepping down takes effect immediately.
        assert_eq!(apply_claim(&current, 2, (true, false), 4), (4, NO_LEADER));
    }
}
