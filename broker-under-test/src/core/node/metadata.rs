//! Handles `Metadata` and `OffsetForLeaderEpoch` requests.

use std::sync::Arc;

use super::{Node, Requester, reply};
use crate::core::errors::ErrorCode;
use crate::core::ids::{Addr, NodeId, TopicPartition};
use crate::core::io::Output;
use crate::core::messages::client::{
    ClientResponse, CreateTopicsRequest, EpochEndOffset, EpochQuery, MetadataRequest,
    MetadataResponse, NewTopic, PartitionMetadata, TopicMetadata, TopicRef,
};
use crate::core::messages::{ClientRequest, Response};
use crate::core::metadata::{Partition, Topic};

impl Node {
    pub(super) fn metadata(
        &mut self,
        requester: Requester,
        request: &MetadataRequest,
        out: &mut Vec<Output>,
    ) {
        let topics = match &request.topics {
            None => self.all_topics(),
            Some(refs) => refs
                .iter()
                .map(|topic| self.topic_metadata(topic))
                .collect(),
        };
        let response = MetadataResponse {
            cluster: self.image.cluster,
            brokers: self.brokers_for_clients(),
            controller: self.controller_for_clients(),
            topics,
        };
        out.push(reply(
            requester,
            Response::Client(ClientResponse::Metadata(response)),
        ));
        if request.allow_auto_create {
            self.create_unknown(request.topics.as_deref().unwrap_or_default(), out);
        }
    }

    /// Returns brokers as `(ID, client address)`. This node is included even if fenced.
    fn brokers_for_clients(&self) -> Vec<(NodeId, Addr)> {
        self.image
            .brokers
            .iter()
            .filter(|(node, broker)| !broker.fenced || **node == self.config.node_id)
            .map(|(node, broker)| (*node, broker.client_addr.clone()))
            .collect()
    }

    /// Returns the controller ID to advertise, which is always this node.
    ///
    /// Every broker forwards controller requests, and the client can evidently reach this one,
    /// while the quorum leader may be down. KRaft similarly advertises any live broker (KIP-590).
    fn controller_for_clients(&self) -> NodeId {
        self.config.node_id
    }

    /// Creates unknown topics if `auto.create.topics.enable` is set. The client polls for them.
    fn create_unknown(&mut self, refs: &[TopicRef], out: &mut Vec<Output>) {
        if !self.config.topic_defaults.auto_create {
            return;
        }
        for topic in refs {
            let TopicRef::Name(name) = topic else {
                continue;
            };
            if self.image.topics.contains_key(name.as_str()) {
                continue;
            }
            let request = CreateTopicsRequest {
                topics: vec![NewTopic {
                    name: name.clone(),
                    partitions: -1,
                    replication_factor: -1,
                    assignments: Vec::new(),
                    configs: Vec::new(),
                }],
                validate_only: false,
                timeout_ms: self.config.timers.request_timeout_ms,
            };
            self.forward_to_controller(None, ClientRequest::CreateTopics(request), out);
        }
    }

    fn all_topics(&self) -> Vec<TopicMetadata> {
        let topics = &self.image.topics;
        topics
            .iter()
            .map(|(name, topic)| self.known_topic(name, topic))
            .collect()
    }

    fn topic_metadata(&self, topic: &TopicRef) -> TopicMetadata {
        let (name, unknown) = match topic {
            TopicRef::Name(name) => (
                Some(Arc::from(name.as_str())),
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ),
            TopicRef::Id(id) => (
                self.image.name_of(*id).cloned(),
                ErrorCode::UNKNOWN_TOPIC_ID,
            ),
        };
        let known = name
            .as_ref()
            .and_then(|name| self.image.topics.get_key_value(name));
        if let Some((name, topic)) = known {
            return self.known_topic(name, topic);
        }
        let id = match topic {
            TopicRef::Id(id) => *id,
            TopicRef::Name(_) => 0,
        };
        TopicMetadata {
            error: unknown,
            name: name.map(|name| name.to_string()),
            id,
            partitions: Vec::new(),
        }
    }

    fn known_topic(&self, name: &str, topic: &Topic) -> TopicMetadata {
        TopicMetadata {
            error: ErrorCode::NONE,
            name: Some(name.to_owned()),
            id: topic.id,
            partitions: (0..)
                .zip(&topic.partitions)
                .map(|(number, partition)| self.partition_metadata(number, partition))
                .collect(),
        }
    }

    fn partition_metadata(&self, number: i32, partition: &Partition) -> PartitionMetadata {
        let down = |node: &i32| {
            self.image
                .brokers
                .get(node)
                .is_none_or(|broker| broker.fenced)
        };
        PartitionMetadata {
            error: if partition.has_leader() {
                ErrorCode::NONE
            } else {
                ErrorCode::LEADER_NOT_AVAILABLE
            },
            partition: number,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            offline: partition.replicas.iter().copied().filter(down).collect(),
        }
    }

    pub(super) fn epoch_ends(
        &mut self,
        requester: Requester,
        queries: Vec<EpochQuery>,
        out: &mut Vec<Output>,
    ) {
        let responses = queries
            .into_iter()
            .map(|query| {
                let (error, leader_epoch, end_offset) =
                    self.epoch_end(&query.tp, query.current_leader_epoch, query.leader_epoch);
                EpochEndOffset {
                    tp: query.tp,
                    error,
                    leader_epoch,
                    end_offset,
                }
            })
            .collect();
        let response = ClientResponse::OffsetForLeaderEpoch(responses);
        out.push(reply(requester, Response::Client(response)));
    }

    fn epoch_end(
        &self,
        tp: &TopicPartition,
        current_epoch: i32,
        epoch: i32,
    ) -> (ErrorCode, i32, i64) {
        match self.replicas.get(tp) {
            Some(replica) => replica.epoch_end(current_epoch, epoch),
            None => (self.missing_partition_error(tp), -1, -1),
        }
    }
}
