//! Decides from the cluster's metadata whether a fault may start, took effect, or is over.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use plimsoll_console::numbers::counted;
use plimsoll_engine::session::key;
use plimsoll_kafka_client::RemoteCluster;
use plimsoll_kafka_client::messages::{ClusterMetadata, PartitionMetadata};

use super::fault_file::{FaultFile, ISOLATE};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The state of all brokers, and of all topics that the client may describe.
#[derive(Debug)]
pub(crate) struct Health {
    /// The number of topics that were checked.
    pub topics: usize,
    /// The reasons that no fault may start. Empty if the cluster is healthy.
    pub problems: Vec<String>,
}

impl Health {
    /// Checks the cluster now.
    ///
    /// # Errors
    /// If no broker responds.
    pub(crate) fn check(cluster: &RemoteCluster, file: &FaultFile) -> Result<Health> {
        let metadata = cluster.describe()?;
        let mut problems = Vec::new();
        if metadata.id.as_ref() != Some(&file.cluster_id) {
            problems.push(format!("its id is no longer {}", file.cluster_id));
        }
        // A broker stays listed until its session expires.
        for broker in &metadata.brokers {
            if let Err(error) = cluster.ping(broker) {
                problems.push(format!("broker {} does not respond ({error})", broker.id));
            }
        }
        let expected = file.commands.keys().map(|(id, _)| *id);
        problems.extend(metadata_problems(&metadata, expected));
        let topics = metadata.topics.len();
        Ok(Health { topics, problems })
    }
}

fn metadata_problems(
    metadata: &ClusterMetadata,
    expected: impl Iterator<Item = i32>,
) -> Vec<String> {
    let topics = metadata.topics.iter();
    let partitions =
        topics.flat_map(|(topic, all)| all.iter().map(move |partition| (topic, partition)));
    let replicas = partitions
        .clone()
        .flat_map(|(_, partition)| &partition.replicas)
        .copied();
    let mut missing = BTreeSet::from_iter(expected.chain(replicas));
    missing.retain(|id| metadata.brokers.iter().all(|broker| broker.id != *id));
    let describe = |noun, is_affected: fn(&PartitionMetadata) -> bool| {
        let mut affected = partitions
            .clone()
            .filter(|(_, partition)| is_affected(partition));
        let (topic, first) = affected.next()?;
        let count = counted(1 + affected.count() as u64, noun);
        Some(format!("{count}, such as {}", key(topic, first.partition)))
    };
    let brokers = missing.iter().map(|id| format!("broker {id} is missing"));
    brokers
        .chain(describe("offline partition", |partition| {
            partition.leader < 0
        }))
        .chain(describe("under-replicated partition", |partition| {
            partition.leader >= 0 && partition.isr.len() < partition.replicas.len()
        }))
        .collect()
}

/// Describes how broker `id` shows `fault`, if it does. It asks a broker that is not `impaired`.
pub(super) fn visible_effect(
    cluster: &RemoteCluster,
    topic: &str,
    id: i32,
    fault: &str,
    impaired: &[i32],
) -> Result<Option<String>> {
    let metadata = cluster.metadata(topic, impaired);
    let metadata = metadata.map_err(|error| anyhow!("no other broker responds ({error})"))?;
    let Some(broker) = metadata.brokers.iter().find(|broker| broker.id == id) else {
        return Ok(Some("is not in the cluster's metadata".to_owned()));
    };
    // Being cut off from this client is not being cut off from the cluster.
    if fault == ISOLATE.name() {
        let mut partitions = metadata.partitions.iter();
        let behind = partitions
            .find(|partition| partition.replicas.contains(&id) && !partition.isr.contains(&id));
        return Ok(behind
            .map(|partition| format!("is not in the ISR of {}", key(topic, partition.partition))));
    }
    let error = cluster.ping(broker).err();
    Ok(error.map(|error| format!("does not respond ({error})")))
}

/// Repeats `attempt` until it succeeds. Returns its last error once `limit` has passed.
pub(super) fn within<T>(limit: Duration, attempt: impl Fn() -> Result<T>) -> Result<T> {
    let started = Instant::now();
    loop {
        match attempt() {
            Err(_) if started.elapsed() < limit => std::thread::sleep(POLL_INTERVAL),
            result => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_kafka_client::messages::BrokerMetadata;

    use super::*;

    fn problems(leader: i32, replicas: &[i32], isr: &[i32], expected: &[i32]) -> Vec<String> {
        let broker = |id| BrokerMetadata {
            id,
            host: String::new(),
            port: 1,
        };
        let partition = PartitionMetadata {
            leader,
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            ..PartitionMetadata::default()
        };
        let metadata = ClusterMetadata {
            brokers: vec![broker(1), broker(2)],
            topics: [("orders".to_owned(), vec![partition])].into(),
            ..ClusterMetadata::default()
        };
        metadata_problems(&metadata, expected.iter().copied())
    }

    #[test]
    fn any_topic_or_missing_broker_makes_the_cluster_unhealthy() {
        assert!(problems(1, &[1, 2], &[2, 1], &[1, 2]).is_empty());
        assert_eq!(problems(1, &[1], &[1], &[3]), ["broker 3 is missing"]);
        assert_eq!(
            problems(1, &[1, 2], &[1], &[]),
            ["1 under-replicated partition, such as orders-0"]
        );
        assert_eq!(
            problems(-1, &[4], &[4], &[]),
            [
                "broker 4 is missing",
                "1 offline partition, such as orders-0"
            ]
        );
    }
}
