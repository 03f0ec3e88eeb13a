//! Reads one server's view of its streams from the monitoring endpoints `/jsz` and `/raftz`.
//!
//! The JetStream API cannot provide this, because only leaders respond to it and it omits Raft terms.
//! Raft has no ISR, so the replicas that keep up with the leader are reported as in sync.

use plimsoll::session::{NodeReport, ReplicaReport};
use serde_json::Value;

use super::{NatsClient, NatsConnection};
use plimsoll::log::{Metadata, PartitionMetadata, Response};

const NO_LEADER: i32 = -1;
/// The account of clients that do not authenticate.
const ACCOUNT: &str = "$G";
/// Three heartbeat intervals.
const SILENCE_NS_MAX: u64 = 3_000_000_000;
/// Under load, a healthy follower is usually a few Raft entries behind.
const LAG_MAX: u64 = 100;

impl NatsClient {
    pub(super) async fn report(&self, connection: &NatsConnection) -> anyhow::Result<NodeReport> {
        let jetstream = get(connection, "jsz?streams=true&raft=true").await?;
        let raft = get(connection, &format!("raftz?acc={ACCOUNT}")).await?;
        Ok(self.parse_report(connection.node.id, &jetstream, &raft[ACCOUNT]))
    }

    fn parse_report(&self, id: i32, jetstream: &Value, groups: &Value) -> NodeReport {
        let replica = |partition| {
            let name = self.stream(partition);
            let stream = items(&jetstream["account_details"])
                .flat_map(|account| items(&account["stream_detail"]))
                .find(|stream| stream["name"] == name)?;
            let group = &groups[stream["stream_raft_group"].as_str().unwrap_or_default()];
            Some(self.replica(id, partition, stream, group))
        };
        NodeReport {
            node_id: id,
            controller_leader: self.node_id(&jetstream["meta_cluster"]["leader"]),
            partitions: (0..self.topic.partitions).filter_map(replica).collect(),
            ..NodeReport::default()
        }
    }

    fn replica(&self, id: i32, partition: i32, stream: &Value, group: &Value) -> ReplicaReport {
        // A stream with one replica has no Raft group.
        let is_leader = group["state"] == "LEADER" || self.topic.replication_factor == 1;
        let leader = if is_leader {
            Some(id)
        } else {
            (group["leader"].as_str()).and_then(|peer| self.node_id(&group["peers"][peer]["name"]))
        };
        // An isolated candidate keeps raising its term, which would hide the majority's leader.
        let term = &group[if leader.is_some() { "term" } else { "pterm" }];
        let peers = || items(&stream["cluster"]["replicas"]);
        // Only the leader knows the progress of other replicas.
        let in_sync = peers().filter(|peer| !is_leader || keeps_up(peer));
        let is_in_sync = leader.is_some() && group["catching_up"] != true;
        // The store holds only committed messages.
        let end = stream["state"]["last_seq"].as_i64().unwrap_or(-1);
        ReplicaReport {
            local_start: None,
            topic: self.topic.name.clone(),
            partition,
            role: if is_leader { "leader" } else { "follower" }.to_owned(),
            leader: leader.unwrap_or(NO_LEADER),
            leader_epoch: i32::try_from(term.as_u64().unwrap_or(0)).unwrap_or(i32::MAX),
            leo: end,
            hw: end,
            bytes: stream["state"]["bytes"].as_i64(),
            isr: self.node_ids(in_sync, is_in_sync.then_some(id)),
            replicas: self.node_ids(peers(), Some(id)),
        }
    }

    fn node_id(&self, name: &Value) -> Option<i32> {
        let node = self.nodes.iter().find(|node| *name == node.name)?;
        Some(node.id)
    }

    fn node_ids<'a>(&self, peers: impl Iterator<Item = &'a Value>, own: Option<i32>) -> Vec<i32> {
        let ids = peers.filter_map(|peer| self.node_id(&peer["name"]));
        let mut ids: Vec<i32> = ids.chain(own).collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }
}

fn keeps_up(peer: &Value) -> bool {
    let number = |name: &str| peer[name].as_u64().unwrap_or(0);
    // A peer that was never seen has been silent for 0 ns.
    (1..SILENCE_NS_MAX).contains(&number("active")) && number("lag") <= LAG_MAX
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

async fn get(connection: &NatsConnection, path: &str) -> anyhow::Result<Value> {
    let url = format!("http://{}/{path}", connection.monitoring);
    let response = connection.http.get(url).send().await?;
    // This is the response of a server without Raft groups.
    if response.status() == reqwest::StatusCode::NOT_FOUND {
        return Ok(Value::Null);
    }
    Ok(response.error_for_status()?.json().await?)
}

/// Converts a server's report to the metadata by which clients choose a server.
pub fn metadata(report: NodeReport) -> Response {
    let partition = |replica: ReplicaReport| PartitionMetadata {
        code: 0,
        partition: replica.partition,
        leader: replica.leader,
        // A server that has lost its leader must not make clients forget one that others report.
        leader_epoch: match replica.leader {
            NO_LEADER => -1,
            _ => replica.leader_epoch,
        },
        replicas: replica.replicas,
        isr: replica.isr,
    };
    Response::Metadata(Metadata {
        controller: report.controller_leader,
        partitions: report.partitions.into_iter().map(partition).collect(),
        ..Metadata::default()
    })
}

#[cfg(test)]
mod tests {
    use plimsoll::Layout;
    use serde_json::json;

    use super::*;
    use plimsoll::log::NewTopic;

    /// Returns the replica of n1, which has heard from n2 but not from n3.
    fn replica(group: Value) -> ReplicaReport {
        let client = NatsClient {
            topic: NewTopic {
                name: "log".to_owned(),
                partitions: 1,
                replication_factor: 3,
                configs: Vec::new(),
                broker_racks: Vec::new(),
            },
            nodes: Layout::new(3, 0).nodes,
            client_port: 4222,
            monitoring_port: 8222,
        };
        let peers = json!([{ "name": "n2", "active": 5000 }, { "name": "n3", "active": 0 }]);
        let jetstream = json!({ "account_details": [{ "stream_detail": [
            { "name": "log-0", "stream_raft_group": "group", "cluster": { "replicas": peers } },
        ]}]});
        let mut report = client.parse_report(1, &jetstream, &json!({ "group": group }));
        report.partitions.remove(0)
    }

    #[test]
    fn a_leader_reports_its_term_and_the_followers_that_keep_up() {
        let leader = replica(json!({ "state": "LEADER", "term": 4, "pterm": 3 }));
        assert_eq!((leader.leader, leader.leader_epoch), (1, 4));
        assert_eq!((leader.isr, leader.replicas), (vec![1, 2], vec![1, 2, 3]));
    }

    #[test]
    fn a_candidate_does_not_report_the_term_of_its_campaign() {
        let candidate = replica(json!({ "state": "CANDIDATE", "term": 9, "pterm": 3 }));
        assert_eq!((candidate.leader, candidate.leader_epoch), (NO_LEADER, 3));
    }
}
