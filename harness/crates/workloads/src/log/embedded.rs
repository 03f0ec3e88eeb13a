//! Lets another workload use the producers, the metadata and the final read of the log workload.

use plimsoll_engine::session::{ClientId, NodeIndex};

use super::{Cx, LogWorkload};

/// What the two workloads share.
pub(super) struct Embedding {
    pub first_value: i64,
    is_paused: bool,
    /// The partitions and values of the acknowledged records that the other has yet to take.
    pub acknowledged: Vec<(i32, i64)>,
}

impl LogWorkload {
    /// Numbers the records from `first_value` on. The clients start paused.
    pub(crate) fn embedded(mut self, first_value: i64) -> Self {
        self.embedding = Some(Embedding {
            first_value,
            is_paused: true,
            acknowledged: Vec::new(),
        });
        self
    }

    /// Returns whether the clients start no operation.
    pub(crate) fn is_paused(&self) -> bool {
        self.embedding
            .as_ref()
            .is_some_and(|embedding| embedding.is_paused)
    }

    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        if let Some(embedding) = &mut self.embedding {
            embedding.is_paused = is_paused;
        }
    }

    /// Returns the partition and value of each record that was acknowledged since the last call.
    pub(crate) fn take_acknowledged(&mut self) -> Vec<(i32, i64)> {
        let embedding = self.embedding.as_mut();
        embedding.map_or_else(Vec::new, |embedding| {
            std::mem::take(&mut embedding.acknowledged)
        })
    }

    /// Returns the leader of any partition of the topic, as clients that reach all nodes know it.
    pub(crate) fn known_leader(&self, partition: i32, cx: &Cx) -> Option<NodeIndex> {
        let (id, _) = self.sides.first()?.leader(partition)?;
        cx.cluster.node_index(id)
    }

    /// Returns the lowest client id that this workload never uses.
    pub(crate) fn first_unused_client(&self) -> ClientId {
        self.read_client(self.config.topic.partitions, 0)
    }
}
