//! Handles admin API requests.

use super::{IoContext, Node, Requester, reply};
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::io::{IoResult, Op, Output, ReaderKind};
use crate::core::messages::Response;
use crate::core::messages::admin::{
    AdminRequest, AdminResponse, Health, ReplicaState, ReplicaStates,
};
use crate::core::replica::Replica;

impl Node {
    pub(super) fn on_admin_request(
        &mut self,
        requester: Requester,
        request: AdminRequest,
        out: &mut Vec<Output>,
    ) {
        let response = match request {
            AdminRequest::Health => AdminResponse::Health(self.health()),
            AdminRequest::Replicas => AdminResponse::Replicas(self.replica_states()),
            AdminRequest::Hold { tp, fetch_until } => self.set_hold(&tp, fetch_until, out),
            AdminRequest::Records {
                tp,
                from,
                max_bytes,
            } => match self.read_for_admin(requester, tp, from, max_bytes, out) {
                Some(response) => response,
                None => return,
            },
        };
        out.push(reply(requester, Response::Admin(response)));
    }

    fn health(&self) -> Health {
        Health {
            node_id: self.config.node_id,
            registered: self.lifecycle.is_registered(),
            fenced: self.lifecycle.fenced,
        }
    }

    /// Returns the state of every local replica.
    #[must_use]
    pub fn replica_states(&self) -> ReplicaStates {
        ReplicaStates {
            node_id: self.config.node_id,
            broker_epoch: self.lifecycle.broker_epoch(),
            controller_leader: self.controller_leader(),
            partitions: self
                .replicas
                .values()
                .map(|replica| self.state_of(replica))
                .collect(),
        }
    }

    /// Returns a replica's state. In `raft` and `quorum` mode, the replica does not track its
    /// peers, so they are taken from the assignment.
    fn state_of(&self, replica: &Replica) -> ReplicaState {
        let mut state = replica.state();
        if !replica.replication().mode.has_controller_elected_leader() {
            let tp = TopicPartition::new(&state.topic, state.partition);
            let all = self
                .image
                .partition(&tp)
                .map(|partition| partition.replicas.clone());
            state.replicas = all.unwrap_or_default();
            state.isr.clone_from(&state.replicas);
        }
        state
    }

    fn set_hold(
        &mut self,
        tp: &TopicPartition,
        fetch_until: Option<i64>,
        out: &mut Vec<Output>,
    ) -> AdminResponse {
        if !self.replicas.contains_key(tp) {
            return AdminResponse::Failed(self.missing_partition_error(tp));
        }
        self.with_replica(tp, out, |replica, ctx, fx| {
            replica.set_hold(ctx, fetch_until, fx)
        });
        AdminResponse::Held
    }

    /// Starts a storage read. Returns a response only if the request fails immediately.
    fn read_for_admin(
        &mut self,
        requester: Requester,
        tp: TopicPartition,
        from: i64,
        max_bytes: u32,
        out: &mut Vec<Output>,
    ) -> Option<AdminResponse> {
        let Some(replica) = self.replicas.get(&tp) else {
            return Some(AdminResponse::Failed(self.missing_partition_error(&tp)));
        };
        let (leo, hw) = (replica.log_end(), replica.high_watermark());
        let op = Op::Read {
            reader: ReaderKind::Node,
            log: tp,
            from: from.max(replica.log_start()),
            max_bytes,
            min_one_batch: true,
            end: leo,
            generation: replica.generation(),
        };
        self.io(IoContext::AdminRead { requester, leo, hw }, op, out);
        None
    }

    pub(super) fn on_admin_read(
        &mut self,
        requester: Requester,
        leo: i64,
        hw: i64,
        done: IoResult,
        out: &mut Vec<Output>,
    ) {
        let response = match done {
            IoResult::Read(batches) => AdminResponse::Records { batches, leo, hw },
            _ => AdminResponse::Failed(ErrorCode::OFFSET_NOT_AVAILABLE),
        };
        out.push(reply(requester, Response::Admin(response)));
    }
}
