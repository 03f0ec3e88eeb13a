//! Request coordination (Dynamo, section 4.5).
//!
//! The coordinator sends each operation to all N replicas. It responds to the client after W write
//! acknowledgments or R read responses.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Caller, CausalContext, Effect, Fx, LeaderlessReplica, StepContext, StoredVersions, Version,
    merge,
};
use crate::core::bugs::Bug;
use crate::core::ids::NodeId;
use crate::core::messages::versions::{VersionsRequest, VersionsResponse};
use crate::core::messages::{ReadLevel, RegisterOperation, RegisterResponse};

/// An in-progress read or write.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    caller: Caller,
    pub key: String,
    /// The versions being written. Empty for a read.
    writes: Vec<Version>,
    is_read: bool,
    /// The replicas that have responded successfully.
    pub responded: BTreeSet<NodeId>,
    /// The number of hints stored for unreachable replicas.
    hinted: usize,
    /// The versions that each replica returned for a read.
    pub replies: BTreeMap<NodeId, Vec<Version>>,
    /// The number of outstanding responses.
    outstanding: usize,
    is_replied: bool,
}

/// The purpose of an outstanding request to a peer.
#[derive(Clone, Debug)]
pub(super) enum PeerCall {
    /// Part of a client operation.
    Operation { operation: u64, peer: NodeId },
    /// Delivery of a hint.
    Hint { target: NodeId, key: String },
    /// An anti-entropy round.
    Compare,
    /// A read repair.
    Repair,
}

/// The purpose of an outstanding append to the local log.
#[derive(Clone, Debug)]
pub(super) enum PendingAppend {
    /// The coordinator's own copy of a write, by operation ID.
    Coordinator(u64),
    /// A hint for an unreachable replica, by operation ID.
    Hint(u64),
    Peer(Caller),
    Background,
}

impl LeaderlessReplica {
    /// Coordinates a client operation on `key`.
    pub(crate) fn on_client(
        &mut self,
        ctx: &StepContext<'_>,
        caller: Caller,
        key: String,
        operation: RegisterOperation,
        fx: Fx<'_>,
    ) {
        let rejected = |reason: &str| Effect::Reply(caller, RegisterResponse::rejected(reason));
        match operation {
            _ if !self.is_ready() => fx.push(rejected("this replica is still replaying its log")),
            RegisterOperation::Read(ReadLevel::Newest) => self.read(ctx, caller, key, fx),
            RegisterOperation::Read(ReadLevel::Local) => {
                fx.push(Effect::Reply(caller, read_response(self.versions(&key))));
            }
            RegisterOperation::Write { value, context } => {
                match context.map(|item| CausalContext::parse(&item)) {
                    Some(None) => fx.push(rejected("the causal context is malformed")),
                    context => self.write(ctx, caller, key, value, context.flatten(), fx),
                }
            }
            RegisterOperation::Cas { .. } => fx.push(rejected(
                "mode quorum does not support compare-and-set because writes have no total order; \
                 read the key, then write with the returned context",
            )),
            RegisterOperation::Role => {
                let (is_leader, epoch) = (false, 0);
                fx.push(Effect::Reply(
                    caller,
                    RegisterResponse::Role { is_leader, epoch },
                ));
            }
        }
    }

    /// Coordinates a write. Without a context, it supersedes all of the coordinator's versions.
    ///
    /// The full sibling set is replicated, so a replica that has one write from a coordinator also
    /// knows its earlier writes to that key. A context therefore needs only one counter per
    /// coordinator.
    fn write(
        &mut self,
        ctx: &StepContext<'_>,
        caller: Caller,
        key: String,
        value: String,
        context: Option<CausalContext>,
        fx: Fx<'_>,
    ) {
        let context = context.unwrap_or_else(|| CausalContext::covering(self.versions(&key)));
        let version = self.new_version(ctx, value, context);
        self.merge_versions(ctx, &key, &[version]);
        let versions = self.versions(&key).to_vec();
        let operation = self.operation(ctx, caller, &key, versions.clone(), false);
        let stored = StoredVersions {
            versions: versions.clone(),
            hint_for: None,
        };
        self.persist(
            PendingAppend::Coordinator(operation),
            key.clone(),
            stored,
            fx,
        );
        self.broadcast(ctx, operation, fx, || VersionsRequest::Put {
            key: key.clone(),
            versions: versions.clone(),
        });
    }

    fn read(&mut self, ctx: &StepContext<'_>, caller: Caller, key: String, fx: Fx<'_>) {
        let operation = self.operation(ctx, caller, &key, Vec::new(), true);
        let get = || VersionsRequest::Get { key: key.clone() };
        self.broadcast(ctx, operation, fx, get);
        let own = self.versions(&key).to_vec();
        self.on_replica_success(ctx, operation, ctx.local_id, own, fx);
    }

    fn operation(
        &mut self,
        ctx: &StepContext<'_>,
        caller: Caller,
        key: &str,
        writes: Vec<Version>,
        is_read: bool,
    ) -> u64 {
        let id = self.allocate_id();
        let operation = Operation {
            caller,
            key: key.to_owned(),
            writes,
            is_read,
            responded: BTreeSet::new(),
            hinted: 0,
            replies: BTreeMap::new(),
            outstanding: ctx.replicas.len(),
            is_replied: false,
        };
        self.operations.insert(id, operation);
        id
    }

    fn broadcast(
        &mut self,
        ctx: &StepContext<'_>,
        operation: u64,
        fx: Fx<'_>,
        request: impl Fn() -> VersionsRequest,
    ) {
        for &peer in ctx.replicas.iter().filter(|node| **node != ctx.local_id) {
            self.send(PeerCall::Operation { operation, peer }, peer, request(), fx);
        }
    }

    /// Completes an [`Effect::Persist`].
    pub fn on_persisted(&mut self, ctx: &StepContext<'_>, id: u64, fx: Fx<'_>) {
        match self.appends.remove(&id) {
            Some(PendingAppend::Coordinator(operation)) => {
                self.on_replica_success(ctx, operation, ctx.local_id, Vec::new(), fx);
            }
            Some(PendingAppend::Hint(operation)) => self.on_hint_stored(ctx, operation, fx),
            Some(PendingAppend::Peer(caller)) => {
                fx.push(Effect::ReplyToPeer(caller, VersionsResponse::Put));
            }
            Some(PendingAppend::Background) | None => {}
        }
    }

    /// Completes an [`Effect::Send`]. `response` is `None` if the call failed.
    pub fn on_response(
        &mut self,
        ctx: &StepContext<'_>,
        id: u64,
        response: Option<VersionsResponse>,
        fx: Fx<'_>,
    ) {
        let Some(call) = self.calls.remove(&id) else {
            return;
        };
        match (call, response) {
            (PeerCall::Operation { operation, peer }, Some(VersionsResponse::Put)) => {
                self.on_replica_success(ctx, operation, peer, Vec::new(), fx);
            }
            (PeerCall::Operation { operation, peer }, Some(VersionsResponse::Get(versions))) => {
                self.on_replica_success(ctx, operation, peer, versions, fx);
            }
            (PeerCall::Operation { operation, peer }, _) => {
                self.on_replica_failure(ctx, operation, peer, fx)
            }
            (PeerCall::Hint { target, key }, response) => {
                let is_delivered = response == Some(VersionsResponse::Put);
                self.on_hint_response(ctx, target, &key, is_delivered, fx);
            }
            (PeerCall::Compare, Some(VersionsResponse::Compare(keys))) => {
                self.merge_differing(ctx, keys, fx);
            }
            (PeerCall::Compare | PeerCall::Repair, _) => {}
        }
    }

    fn on_replica_success(
        &mut self,
        ctx: &StepContext<'_>,
        operation: u64,
        replica: NodeId,
        versions: Vec<Version>,
        fx: Fx<'_>,
    ) {
        self.advance(ctx, operation, fx, |operation| {
            operation.responded.insert(replica);
            operation.replies.insert(replica, versions);
        });
    }

    fn on_hint_stored(&mut self, ctx: &StepContext<'_>, operation: u64, fx: Fx<'_>) {
        self.advance(ctx, operation, fx, |operation| operation.hinted += 1);
    }

    /// Handles an unreachable replica, storing a hint if the operation is a write.
    fn on_replica_failure(&mut self, ctx: &StepContext<'_>, id: u64, target: NodeId, fx: Fx<'_>) {
        let Some(operation) = self.operations.get(&id).filter(|item| !item.is_read) else {
            return self.advance(ctx, id, fx, |_| ());
        };
        let (key, versions) = (operation.key.clone(), operation.writes.clone());
        self.hints.add(ctx, target, &key, &versions);
        let stored = StoredVersions {
            versions,
            hint_for: Some(target),
        };
        self.persist(PendingAppend::Hint(id), key, stored, fx);
    }

    /// Records one response or failure, and responds to the client once the outcome is known.
    fn advance(
        &mut self,
        ctx: &StepContext<'_>,
        id: u64,
        fx: Fx<'_>,
        update: impl FnOnce(&mut Operation),
    ) {
        let Some(operation) = self.operations.get_mut(&id) else {
            return;
        };
        update(operation);
        operation.outstanding = operation.outstanding.saturating_sub(1);
        if !operation.is_replied
            && let Some(response) = operation.response(ctx)
        {
            operation.is_replied = true;
            fx.push(Effect::Reply(operation.caller, response));
        }
        if operation.outstanding == 0
            && let Some(operation) = self.operations.remove(&id)
        {
            self.repair(ctx, &operation, fx);
        }
    }
}

impl Operation {
    /// Returns the client response, or `None` if the outcome is still open.
    fn response(&self, ctx: &StepContext<'_>) -> Option<RegisterResponse> {
        let replication = ctx.replication;
        if self.is_read {
            return if self.responded.len() >= replication.reads {
                Some(read_response(&self.merged(ctx)))
            } else {
                (self.outstanding == 0).then(|| {
                    let (responded, expected) = (self.responded.len(), replication.reads);
                    RegisterResponse::rejected(format!(
                        "{responded} replicas responded, R is {expected}"
                    ))
                })
            };
        }
        let hints_count = replication.sloppy || ctx.bugs.has(Bug::HintsCountAsWrites);
        let copies = self.responded.len() + if hints_count { self.hinted } else { 0 };
        let written = || RegisterResponse::Written {
            version: None,
            context: Some(CausalContext::covering(&self.writes).to_text()),
        };
        if copies >= replication.writes {
            Some(written())
        } else {
            (self.outstanding == 0).then(|| {
                let expected = replication.writes;
                RegisterResponse::unknown(format!(
                    "{copies} replicas acknowledged, W is {expected}"
                ))
            })
        }
    }

    /// Returns the merged versions from all replies.
    pub(super) fn merged(&self, ctx: &StepContext<'_>) -> Vec<Version> {
        let mut all = Vec::new();
        for versions in self.replies.values() {
            merge(ctx.replication.versions, ctx.bugs, &mut all, versions);
        }
        all
    }

    pub(super) fn is_read(&self) -> bool {
        self.is_read
    }
}

fn read_response(versions: &[Version]) -> RegisterResponse {
    RegisterResponse::Read {
        values: versions.iter().map(|item| item.value.clone()).collect(),
        version: None,
        context: Some(CausalContext::covering(versions).to_text()),
    }
}
