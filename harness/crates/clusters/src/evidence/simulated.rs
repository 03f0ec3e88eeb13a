//! Reads log records from simulated disks.

use std::collections::BTreeMap;

use plimsoll_broker::simulation::Cluster;
use plimsoll_broker::simulation::disk::Log;
use plimsoll_engine::disk_evidence::{DiskEvidence, DiskRecord, NodeDisk};
use plimsoll_engine::session::key;
use plimsoll_engine::system::NodeSpec;
use plimsoll_kafka_client::codec::number;

/// Reads `topic` from the disk of every simulated broker.
pub fn read(cluster: &Cluster, nodes: &[NodeSpec], topic: &str) -> DiskEvidence {
    let read_node = |node: &NodeSpec| {
        let logs = cluster
            .disk(node.id)
            .into_iter()
            .flat_map(|disk| &disk.logs);
        let topic_logs = logs.filter(|(partition, _)| *partition.topic == *topic);
        let partitions: BTreeMap<_, _> = topic_logs
            .map(|(partition, log)| (key(topic, partition.partition), records(log)))
            .collect();
        let disk = NodeDisk {
            partitions,
            unreadable: Vec::new(),
        };
        (node.name.clone(), disk)
    };
    let brokers = nodes.iter().filter(|node| node.is_broker);
    DiskEvidence {
        nodes: brokers.map(read_node).collect(),
    }
}

fn records(log: &Log) -> Vec<DiskRecord> {
    let record =
        |(leader_epoch, record): (i32, plimsoll_broker::record::batch::Record)| DiskRecord {
            offset: record.offset,
            value: number(record.value.as_deref()),
            leader_epoch,
        };
    log.records().map(record).collect()
}
