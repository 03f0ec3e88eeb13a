//! Hinted handoff (Dynamo, section 4.6).
//!
//! The coordinator stores writes for unreachable replicas and delivers them later.

use std::collections::{BTreeMap, BTreeSet};

use super::coordinator::PeerCall;
use super::{Fx, LeaderlessReplica, StepContext, Version, bytes_of, merge_into};
use crate::core::ids::NodeId;
use crate::core::messages::versions::VersionsRequest;

/// The delay before retrying an unreachable replica.
const RETRY_MS: u64 = 250;

/// Writes awaiting delivery to other replicas.
#[derive(Clone, Debug, Default)]
pub(super) struct Hints {
    by_replica: BTreeMap<NodeId, BTreeMap<String, Vec<Version>>>,
    /// Replicas with a hint in flight.
    in_flight: BTreeSet<NodeId>,
    bytes: usize,
    retry_at_ms: u64,
}

impl Hints {
    pub(crate) fn add(
        &mut self,
        ctx: &StepContext<'_>,
        target: NodeId,
        key: &str,
        versions: &[Version],
    ) {
        let hints = self.by_replica.entry(target).or_default();
        merge_into(hints, &mut self.bytes, ctx, key, versions);
    }

    fn remove(&mut self, target: NodeId, key: &str) {
        let hints = self.by_replica.get_mut(&target);
        if let Some(removed) = hints.and_then(|hints| hints.remove(key)) {
            self.bytes -= bytes_of(key, &removed);
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    fn first(&self, target: NodeId) -> Option<(String, Vec<Version>)> {
        let (key, versions) = self.by_replica.get(&target)?.first_key_value()?;
        Some((key.clone(), versions.clone()))
    }
}

impl LeaderlessReplica {
    pub(super) fn deliver_hints(&mut self, ctx: &StepContext<'_>, fx: Fx<'_>) {
        if ctx.now.mono_ms < self.hints.retry_at_ms {
            return;
        }
        self.hints.retry_at_ms = ctx.now.mono_ms + RETRY_MS;
        let waiting = self.hints.by_replica.keys().copied();
        let idle: Vec<NodeId> = waiting
            .filter(|target| !self.hints.in_flight.contains(target))
            .collect();
        for target in idle {
            self.deliver_next(target, fx);
        }
    }

    fn deliver_next(&mut self, target: NodeId, fx: Fx<'_>) {
        let Some((key, versions)) = self.hints.first(target) else {
            self.hints.by_replica.remove(&target);
            return;
        };
        self.hints.in_flight.insert(target);
        let request = VersionsRequest::Put {
            key: key.clone(),
            versions,
        };
        self.send(PeerCall::Hint { target, key }, target, request, fx);
    }

    /// Removes a delivered hint or schedules a retry. Versions added while the hint was in flight
    /// reach the replica through anti-entropy.
    pub(super) fn on_hint_response(
        &mut self,
        ctx: &StepContext<'_>,
        target: NodeId,
        key: &str,
        is_delivered: bool,
        fx: Fx<'_>,
    ) {
        self.hints.in_flight.remove(&target);
        if !is_delivered {
            self.hints.retry_at_ms = ctx.now.mono_ms + RETRY_MS;
            return;
        }
        self.hints.remove(target, key);
        self.deliver_next(target, fx);
    }
}
