//! Handles key-value requests.
//!
//! Any node accepts a request for any key. A replica serves local reads itself and forwards other
//! operations to the partition leader. In `quorum` mode, any replica can coordinate.
//!
//! A leader serves the latest value only if it holds a lease from the controller or, in `raft`
//! mode, confirms its leadership with the group.

mod tables;

use std::collections::BTreeMap;

pub(super) use self::tables::Tables;
use super::{CallContext, Node, Requester, reply};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::{NodeId, TopicPartition};
use crate::core::io::{CallError, Output};
use crate::core::messages::{
    PeerRequest, PeerResponse, ReadLevel, RegisterOperation, RegisterRequest, RegisterResponse,
    Response,
};
use crate::core::metadata::Mode;
use crate::core::registers;
use crate::core::replica::{ProduceOutcome, Ticket};
use crate::record::batch::{BatchBuilder, NewRecord};

/// The wire value of `acks=all`.
const ACKS_ALL: i16 = -1;

/// The origin of a key-value request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Caller {
    pub requester: Requester,
    /// Whether another node forwarded the request.
    pub is_peer: bool,
}

/// A write that is waiting for acknowledgment.
#[derive(Clone, Debug)]
struct Write {
    caller: Caller,
    tp: TopicPartition,
    /// Whether the append was accepted. Any later failure has an unknown outcome.
    is_accepted: bool,
    deadline_ms: u64,
}

/// The pending key-value writes of a node.
#[derive(Debug, Default)]
pub(super) struct Writes(BTreeMap<Ticket, Write>);

impl Writes {
    /// Returns the partitions that have pending writes.
    fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.0.values().map(|write| &write.tp)
    }
}

impl Node {
    pub(super) fn on_register_request(
        &mut self,
        caller: Caller,
        request: RegisterRequest,
        out: &mut Vec<Output>,
    ) {
        match self.partition_of_key(&request) {
            Err(reason) => respond(caller, RegisterResponse::rejected(reason), out),
            Ok((tp, Mode::Quorum)) => self.route_to_replica(caller, &tp, request, out),
            Ok((tp, _)) => self.route_to_leader(caller, tp, request, out),
        }
    }

    fn partition_of_key(
        &self,
        request: &RegisterRequest,
    ) -> Result<(TopicPartition, Mode), String> {
        let topic = self.image.topics.get_key_value(request.topic.as_str());
        let (name, topic) = topic.ok_or_else(|| format!("unknown topic {}", request.topic))?;
        let is_valid = match &request.operation {
            RegisterOperation::Write { value, .. } => registers::is_valid(value),
            RegisterOperation::Cas { from, to } => {
                registers::is_valid(from) && registers::is_valid(to)
            }
            RegisterOperation::Read(_) | RegisterOperation::Role => true,
        };
        if !is_valid || !registers::is_valid(&request.key) {
            return Err("keys and values must not contain NUL characters".to_owned());
        }
        let count = topic.partitions.len().max(1);
        let partition = crc32c::crc32c(request.key.as_bytes()) as usize % count;
        let tp = TopicPartition {
            topic: name.clone(),
            partition: i32::try_from(partition).unwrap_or(0),
        };
        Ok((tp, topic.config.replication.mode))
    }

    fn route_to_replica(
        &mut self,
        caller: Caller,
        tp: &TopicPartition,
        request: RegisterRequest,
        out: &mut Vec<Output>,
    ) {
        if self.replicas.contains_key(tp) {
            return self.coordinate_leaderless(caller, tp, request, out);
        }
        let replicas = self
            .image
            .partition(tp)
            .map(|partition| partition.replicas.clone());
        let live = |node: &NodeId| self.image.is_live(*node);
        let replica = replicas.into_iter().flatten().find(live);
        self.forward_register_request(caller, replica, request, out);
    }

    fn route_to_leader(
        &mut self,
        caller: Caller,
        tp: TopicPartition,
        request: RegisterRequest,
        out: &mut Vec<Output>,
    ) {
        let known = self.replicas.get(&tp);
        let here = known.map(|replica| (replica.is_leader(), replica.leader_and_epoch()));
        match (here, &request.operation) {
            (Some((is_leader, (_, epoch))), RegisterOperation::Role) => {
                respond(caller, RegisterResponse::Role { is_leader, epoch }, out);
            }
            (Some(_), RegisterOperation::Read(ReadLevel::Local)) => {
                self.read_local(caller, &tp, request.key, out);
            }
            (Some((true, _)), RegisterOperation::Read(ReadLevel::Newest)) => {
                self.read_newest(caller, &tp, request.key, out);
            }
            (Some((true, _)), RegisterOperation::Write { value, .. }) => {
                let record = registers::write(&request.key, value);
                self.write_register(caller, tp, record, out);
            }
            (Some((true, _)), RegisterOperation::Cas { from, to }) => {
                let record = registers::compare_and_set(&request.key, from, to);
                self.write_register(caller, tp, record, out);
            }
            (Some((false, (leader, _))), _) => {
                self.forward_register_request(caller, Some(leader), request, out)
            }
            (None, _) => {
                let leader = self.image.partition(&tp).map(|partition| partition.leader);
                self.forward_register_request(caller, leader, request, out);
            }
        }
    }

    /// Forwards a request to `to`. A request is never forwarded twice.
    fn forward_register_request(
        &mut self,
        caller: Caller,
        to: Option<NodeId>,
        request: RegisterRequest,
        out: &mut Vec<Output>,
    ) {
        let to = to.filter(|node| *node != self.config.node_id && !caller.is_peer);
        let Some(addr) = to.and_then(|node| self.replication_addr(node)) else {
            let reason = "no leader is known for this key";
            return respond(caller, RegisterResponse::rejected(reason), out);
        };
        let is_read = matches!(
            request.operation,
            RegisterOperation::Read(_) | RegisterOperation::Role
        );
        let context = CallContext::KeyValue { caller, is_read };
        let timeout_ms = self.config.timers.request_timeout_ms;
        self.call(
            addr,
            context,
            PeerRequest::KeyValue(request),
            timeout_ms,
            out,
        );
    }

    pub(super) fn on_register_forwarded(
        caller: Caller,
        is_read: bool,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        let response = match result {
            Ok(PeerResponse::KeyValue(response)) => response,
            _ if is_read => RegisterResponse::rejected("the leader did not respond"),
            _ => RegisterResponse::unknown("the leader did not respond"),
        };
        respond(caller, response, out);
    }

    fn write_register(
        &mut self,
        caller: Caller,
        tp: TopicPartition,
        record: NewRecord,
        out: &mut Vec<Output>,
    ) {
        self.tables.begin(&tp);
        if self.tables.is_closed(&tp, self.now.mono_ms) {
            return respond(
                caller,
                RegisterResponse::rejected(self.memory_limit_message()),
                out,
            );
        }
        let batch = BatchBuilder::plain(self.now.wall_ms).build_with_keys(&[record]);
        let ticket = self.allocate_id();
        let write = Write {
            caller,
            tp: tp.clone(),
            is_accepted: false,
            deadline_ms: self.now.mono_ms + self.config.timers.request_timeout_ms,
        };
        self.writes.0.insert(ticket, write);
        self.append_to(&tp, ticket, ACKS_ALL, batch, out);
        if let Some(write) = self.writes.0.get_mut(&ticket) {
            write.is_accepted = true;
        }
    }

    /// Completes the append of a key-value write. Success is reported once the record is applied.
    /// Returns `false` if `ticket` is not from a key-value write.
    pub(super) fn register_produced(
        &mut self,
        ticket: Ticket,
        outcome: &ProduceOutcome,
        out: &mut Vec<Output>,
    ) -> bool {
        let Some(write) = self.writes.0.remove(&ticket) else {
            return false;
        };
        if outcome.error.is_none() {
            self.respond_when_applied(&write.tp, outcome.base_offset, write.caller, out);
            return true;
        }
        let reason = outcome.message.clone().unwrap_or_else(|| {
            match outcome.error {
                ErrorCode::REQUEST_TIMED_OUT => "the write may or may not be committed",
                error => error.name(),
            }
            .to_owned()
        });
        let response = if write.is_accepted {
            RegisterResponse::unknown(reason)
        } else {
            RegisterResponse::rejected(reason)
        };
        respond(write.caller, response, out);
        true
    }

    pub(super) fn expire_register_writes(&mut self, out: &mut Vec<Output>) {
        let now_ms = self.now.mono_ms;
        let late = self
            .writes
            .0
            .iter()
            .filter(|(_, write)| write.deadline_ms <= now_ms);
        let late: Vec<Ticket> = late.map(|(ticket, _)| *ticket).collect();
        for ticket in late {
            if let Some(write) = self.writes.0.remove(&ticket) {
                if let Some(replica) = self.replicas.get_mut(&write.tp) {
                    replica.forget(ticket);
                }
                let reason = "timed out waiting for acknowledgment";
                respond(write.caller, RegisterResponse::unknown(reason), out);
            }
        }
    }

    /// Returns `true` if the lease has expired, so that another node may be the leader.
    fn is_lease_expired(&self) -> bool {
        let lease_until_ms = self.lifecycle.lease_until_ms();
        let expired = self.now.mono_ms >= lease_until_ms;
        expired && !self.config.bugs.has(Bug::OldPrimaryUnfenced)
    }
}

pub(super) fn respond(caller: Caller, response: RegisterResponse, out: &mut Vec<Output>) {
    let body = if caller.is_peer {
        Response::Peer(PeerResponse::KeyValue(response))
    } else {
        Response::Register(response)
    };
    out.push(reply(caller.requester, body));
}
