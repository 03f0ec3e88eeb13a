//! Follows the brokers of an existing cluster as they join, leave and change their addresses.
//!
//! A broker that is cut off from the controller keeps serving old metadata. A broker therefore
//! counts as a member only while most of the responding brokers list it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use plimsoll_checkers::history::events::MemberChange;
use plimsoll_engine::runner::real::{Message, Messages, watch};
use plimsoll_engine::session::{Event, MemberEvent, NodeIndex, NodeInfo};

use super::focus::Focus;
use super::recorded_isrs::RecordedIsrs;
use super::replicas::ReplicaProbe;
use super::topics::TopicProbe;
use crate::connection::ConnectionContext;
use crate::connection::directory::Broker;
use crate::connection::endpoint::Endpoint;
use crate::messages::{Metadata, Request, Response};
use crate::remote::{RemoteCluster, broker_name};

const INTERVAL: Duration = Duration::from_millis(250);
/// How often to repeat a failed name lookup, and to ask the bootstrap servers if no broker responds.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

struct Membership {
    cluster: RemoteCluster,
    context: Arc<ConnectionContext>,
    messages: Messages,
    /// Whether each broker in the directory is a member.
    listed: Vec<bool>,
    recorded_isrs: RecordedIsrs,
}

/// Monitors every broker until the receiver of the messages is dropped.
pub(super) async fn follow(cluster: RemoteCluster, messages: Messages) {
    let mut membership = Membership {
        context: Arc::new(cluster.context()),
        cluster,
        messages,
        listed: Vec::new(),
        recorded_isrs: RecordedIsrs::default(),
    };
    for broker in membership.cluster.directory.brokers() {
        membership.monitor(broker.id, true);
    }
    let mut last_lookup = Instant::now();
    while !membership.messages.is_closed() {
        tokio::time::sleep(INTERVAL).await;
        let mut views = membership.cluster.directory.views();
        // A broker that is still starting lists nobody.
        views.retain(|view| !view.brokers.is_empty());
        if last_lookup.elapsed() > LOOKUP_INTERVAL {
            if views.is_empty() {
                views.extend(membership.ask_bootstrap_servers().await);
            }
            last_lookup = Instant::now();
        }
        membership.update(&views);
    }
}

impl Membership {
    /// Starts to poll the next broker in the directory.
    fn monitor(&mut self, id: i32, is_listed: bool) {
        let node = self.listed.len();
        self.listed.push(is_listed);
        tokio::spawn(keep_resolving(self.cluster.clone(), node));
        let topics = TopicProbe::new(Arc::clone(&self.context), node, Focus::Topic);
        tokio::spawn(watch(node, topics, self.messages.clone()));
        let isrs = self.recorded_isrs.clone();
        let replicas = ReplicaProbe::new(Arc::clone(&self.context), node, id, Focus::Topic, isrs);
        tokio::spawn(watch(node, replicas, self.messages.clone()));
    }

    async fn ask_bootstrap_servers(&self) -> Option<Metadata> {
        let servers = &self.cluster.bootstrap().endpoints;
        let request = Request::Cluster { topics: false };
        match self.cluster.call_any(servers, &request, "").await {
            // Check the cluster id, because the bootstrap address may now belong to another
            // cluster.
            Ok(Response::Cluster(found))
                if found.id.as_deref() == self.cluster.id() && !found.brokers.is_empty() =>
            {
                Some(Metadata {
                    brokers: found.brokers,
                    ..Metadata::default()
                })
            }
            _ => None,
        }
    }

    fn update(&mut self, views: &[Metadata]) {
        if views.is_empty() {
            return;
        }
        let members = members(views);
        let known = self.cluster.directory.brokers();
        for (node, broker) in known.iter().enumerate() {
            self.update_broker(node, broker, members.get(&broker.id));
        }
        let partitions = views.iter().flat_map(|view| &view.partitions);
        let replicas = partitions.flat_map(|partition| &partition.replicas);
        let mut new = BTreeSet::from_iter(members.keys().chain(replicas).copied());
        new.retain(|id| *id >= 0 && known.iter().all(|broker| broker.id != *id));
        for id in new {
            self.add(id, members.get(&id));
        }
    }

    fn update_broker(&mut self, node: NodeIndex, broker: &Broker, now: Option<&Endpoint>) {
        let was_listed = std::mem::replace(&mut self.listed[node], now.is_some());
        if was_listed != now.is_some() {
            let change = if was_listed {
                MemberChange::Left
            } else {
                MemberChange::Joined
            };
            self.announce(node, broker.id, change, now);
        }
        if now.is_some() && now != broker.endpoint.as_ref() {
            self.cluster.directory.set(Broker {
                id: broker.id,
                endpoint: now.cloned(),
                addr: None,
            });
            if broker.endpoint.is_some() {
                self.announce(node, broker.id, MemberChange::Moved, now);
            }
        }
    }

    fn add(&mut self, id: i32, endpoint: Option<&Endpoint>) {
        let (node, directory) = (self.listed.len(), &self.cluster.directory);
        directory.set(Broker {
            id,
            endpoint: endpoint.cloned(),
            addr: None,
        });
        if directory.get(node).is_none() {
            let reason = format!("the cluster has had more than {node} brokers");
            return drop(self.messages.send(Message::Failed(reason)));
        }
        let change = endpoint.map_or(MemberChange::Offline, |_| MemberChange::Joined);
        self.announce(node, id, change, endpoint);
        self.monitor(id, endpoint.is_some());
    }

    fn announce(&self, node: NodeIndex, id: i32, change: MemberChange, at: Option<&Endpoint>) {
        let info = NodeInfo {
            name: broker_name(id),
            id,
            is_broker: true,
            ..NodeInfo::default()
        };
        let event = Event::Member(MemberEvent {
            node,
            info,
            change,
            address: at.map(Endpoint::to_string),
        });
        // The receiver is gone only after the run has ended.
        let _ = self.messages.send(Message::Event(event));
    }
}

/// Resolves a broker's name whenever it does not respond, because a replaced pod or machine keeps
/// its name but not its address. Runs until the runtime ends.
async fn keep_resolving(cluster: RemoteCluster, node: NodeIndex) {
    let directory = &cluster.directory;
    while let Some(broker) = directory.get(node) {
        let is_silent = broker.addr.is_none() || !directory.responds(node);
        if is_silent && let Some(endpoint) = broker.endpoint {
            match endpoint.resolve().await {
                Ok(addr) => directory.resolved(node, &endpoint, addr),
                Err(_) => tokio::time::sleep(LOOKUP_INTERVAL).await,
            }
        }
        tokio::time::sleep(2 * INTERVAL).await;
    }
}

/// Returns the brokers that most views list, each with the endpoint that most of them give.
fn members(views: &[Metadata]) -> BTreeMap<i32, Endpoint> {
    let mut votes: BTreeMap<i32, BTreeMap<Endpoint, usize>> = BTreeMap::new();
    for broker in views.iter().flat_map(|view| &view.brokers) {
        if let Some(endpoint) = Endpoint::of(broker) {
            *votes
                .entry(broker.id)
                .or_default()
                .entry(endpoint)
                .or_default() += 1;
        }
    }
    votes.retain(|_, endpoints| 2 * endpoints.values().sum::<usize>() > views.len());
    let winners = votes.into_iter().filter_map(|(id, endpoints)| {
        let (endpoint, _) = endpoints.into_iter().max_by_key(|(_, count)| *count)?;
        Some((id, endpoint))
    });
    winners.collect()
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc::unbounded_channel;

    use super::*;
    use crate::connection::endpoint::Bootstrap;
    use crate::messages::{BrokerMetadata, PartitionMetadata};

    fn view(brokers: &[(i32, &str)]) -> Metadata {
        let broker = |&(id, host): &(i32, &str)| BrokerMetadata {
            id,
            host: host.to_owned(),
            port: 1,
        };
        Metadata {
            brokers: brokers.iter().map(broker).collect(),
            ..Metadata::default()
        }
    }

    #[test]
    fn a_broker_with_stale_metadata_is_outvoted() {
        let stale = view(&[(7, "old"), (8, "b"), (9, "c")]);
        let current = view(&[(7, "new"), (8, "b")]);
        let members = members(&[stale, current.clone(), current]);
        let hosts = Vec::from_iter(members.iter().map(|(id, at)| (*id, at.host.as_str())));
        assert_eq!(hosts, [(7, "new"), (8, "b")]);
    }

    #[tokio::test]
    async fn a_broker_keeps_its_index_when_it_leaves_and_returns_elsewhere() {
        use MemberChange::{Joined, Left, Moved, Offline};

        let bootstrap = Bootstrap::parse("a:1").expect("an endpoint");
        let (messages, mut received) = unbounded_channel();
        let mut membership = Membership {
            cluster: RemoteCluster::new(&bootstrap, ConnectionContext::default()),
            context: Arc::default(),
            messages,
            listed: Vec::new(),
            recorded_isrs: RecordedIsrs::default(),
        };
        let mut with_replica = view(&[(70, "a"), (900, "z")]);
        with_replica.partitions.push(PartitionMetadata {
            replicas: vec![70, 5],
            ..PartitionMetadata::default()
        });
        membership.update(&[view(&[(70, "a"), (900, "b")])]);
        membership.update(&[view(&[(70, "a")])]);
        membership.update(&[]);
        membership.update(&[with_replica]);
        let mut changes = Vec::new();
        while let Ok(Message::Event(Event::Member(event))) = received.try_recv() {
            changes.push((event.node, event.info.id, event.change));
        }
        let expected = [
            (0, 70, Joined),
            (1, 900, Joined),
            (1, 900, Left),
            (1, 900, Joined),
            (1, 900, Moved),
            (2, 5, Offline),
        ];
        assert_eq!(changes, expected);
        let nodes = membership.cluster.context().nodes;
        assert_eq!(nodes.host(1).as_deref(), Some("z"));
    }
}
