//! The probes with which the engine's monitor polls a Kafka cluster.
//!
//! Each broker has two: one for its replicas, and one for the ids and settings of its topics. For an
//! existing cluster, `membership` starts them as brokers join, and a [`TopicMonitor`] can also follow
//! the topics that the run does not write to.

mod admin_api;
mod focus;
mod membership;
mod other_topics;
mod recorded_isrs;
mod replicas;
mod topics;

use std::net::SocketAddr;
use std::sync::Arc;

use plimsoll_engine::runner::real::{Monitor, watch};

use self::admin_api::AdminApiProbe;
pub use self::focus::Focus;
pub use self::other_topics::{RunningTopicMonitor, TopicMonitor, probe_topic};
use self::recorded_isrs::RecordedIsrs;
use self::replicas::ReplicaProbe;
use self::topics::TopicProbe;
use crate::client::KafkaClient;
use crate::remote::RemoteCluster;

/// Returns a monitor of the brokers of `client`.
///
/// The built-in broker reports its replicas in more detail through its admin API. `admin_addrs` has
/// the address of that API on each node, in node order. Without it, the Kafka protocol is used.
pub fn kafka_monitor(
    client: KafkaClient,
    admin_addrs: Option<Vec<SocketAddr>>,
    focus: Focus,
) -> Monitor {
    Box::new(move |messages| {
        let context = || Arc::clone(&client.shared);
        let isrs = RecordedIsrs::default();
        let brokers = client.nodes.iter().filter(|node| node.is_broker);
        for (node, broker) in brokers.enumerate() {
            let topics = TopicProbe::new(context(), node, focus);
            tokio::spawn(watch(node, topics, messages.clone()));
            if admin_addrs.is_none() {
                let replicas = ReplicaProbe::new(context(), node, broker.id, focus, isrs.clone());
                tokio::spawn(watch(node, replicas, messages.clone()));
            }
        }
        for (node, addr) in admin_addrs.into_iter().flatten().enumerate() {
            tokio::spawn(watch(node, AdminApiProbe::new(addr), messages.clone()));
        }
    })
}

/// Returns a monitor of `topic` on an existing cluster. It also reports brokers that join, leave or move.
pub fn remote_monitor(cluster: &RemoteCluster, topic: &str) -> Monitor {
    let cluster = cluster.with_topic(topic);
    Box::new(move |messages| {
        tokio::spawn(membership::follow(cluster, messages.clone()));
    })
}
