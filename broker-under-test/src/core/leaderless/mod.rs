//! Leaderless quorum replication (DeCandia et al., "Dynamo", SOSP 2007).
//!
//! Any of the N replicas can coordinate a request. A write needs W acknowledgments and a read needs
//! R responses. With strict quorums and W + R > N, every read overlaps the latest acknowledged
//! write. Concurrent writes become siblings or are resolved by last-write-wins. Missed writes are
//! delivered by hinted handoff, read repair and anti-entropy.
//!
//! Replicas that receive the same writes converge, regardless of order. A write that counts toward
//! W survives a process crash. Operations that need a total order, such as compare-and-set, are not
//! supported.

mod anti_entropy;
mod coordinator;
mod hints;
mod repair;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::anti_entropy::AntiEntropy;
use self::coordinator::{Operation, PeerCall, PendingAppend};
use self::hints::Hints;
use super::bugs::{Bug, Bugs};
use super::ids::{NodeId, Now};
use super::messages::RegisterResponse;
use super::messages::versions::{VersionsRequest, VersionsResponse};
use super::metadata::Replication;
use super::version::{CausalContext, Dot, Version, merge};

/// The estimated memory overhead per key and per version.
const ENTRY_BYTES: usize = 128;

/// An opaque handle for a pending request. The node maps it to a connection.
pub type Caller = u64;

/// The read-only inputs of a step.
#[derive(Clone, Copy, Debug)]
pub struct StepContext<'a> {
    /// The current time.
    pub now: Now,
    /// The ID of this node.
    pub local_id: NodeId,
    /// All N replicas of the partition.
    pub replicas: &'a [NodeId],
    /// The topic's replication settings.
    pub replication: &'a Replication,
    /// The enabled bugs.
    pub bugs: &'a Bugs,
}

/// An action that the node must perform for the replica.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Append to the local log, then call [`LeaderlessReplica::on_persisted`].
    Persist(u64, String, StoredVersions),
    /// Send a request to a peer, then call [`LeaderlessReplica::on_response`].
    Send(u64, NodeId, VersionsRequest),
    /// Respond to a client.
    Reply(Caller, RegisterResponse),
    /// Respond to a peer.
    ReplyToPeer(Caller, VersionsResponse),
}

/// The value of a record in the local log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredVersions {
    /// The key's versions when the record was written.
    pub versions: Vec<Version>,
    /// The intended replica if this is a hint, or `None` for local data.
    pub hint_for: Option<NodeId>,
}

/// Estimates the memory used by a key and its versions, in bytes.
fn bytes_of(key: &str, versions: &[Version]) -> usize {
    let values = versions.iter().map(|version| version.value.len());
    key.len() + ENTRY_BYTES + values.map(|value| value + ENTRY_BYTES).sum::<usize>()
}

/// Merges `versions` into `keys` and updates the `bytes` total. Returns `true` on any change.
fn merge_into(
    keys: &mut BTreeMap<String, Vec<Version>>,
    bytes: &mut usize,
    ctx: &StepContext<'_>,
    key: &str,
    versions: &[Version],
) -> bool {
    let before = keys.get(key).map_or(0, |local| bytes_of(key, local));
    let local = keys.entry(key.to_owned()).or_default();
    let is_changed = merge(ctx.replication.versions, ctx.bugs, local, versions);
    *bytes = *bytes + bytes_of(key, local) - before;
    is_changed || before == 0
}

type Fx<'a> = &'a mut Vec<Effect>;

/// A replica of a partition in `quorum` mode.
#[derive(Clone, Debug, Default)]
pub struct LeaderlessReplica {
    keys: BTreeMap<String, Vec<Version>>,
    /// The estimated memory used by `keys`.
    key_bytes: usize,
    hints: Hints,
    /// The counter of this node's last write, or `None` until the log has been replayed.
    count: Option<u64>,
    /// The largest write timestamp observed.
    latest_us: i64,
    operations: BTreeMap<u64, Operation>,
    calls: BTreeMap<u64, PeerCall>,
    appends: BTreeMap<u64, PendingAppend>,
    anti_entropy: AntiEntropy,
    last_id: u64,
}

impl LeaderlessReplica {
    /// Replays one record of the local log. Must be called in log order.
    pub fn restore(&mut self, ctx: &StepContext<'_>, key: &str, stored: &StoredVersions) {
        match stored.hint_for {
            None => _ = self.merge_versions(ctx, key, &stored.versions),
            Some(target) => self.hints.add(ctx, target, key, &stored.versions),
        }
    }

    /// Finishes log replay. The write counter is derived from the broker epoch, so counters are not
    /// reused after a restart even if the disk lost data.
    pub(crate) fn finish_replay(&mut self, broker_epoch: u64) {
        self.count.get_or_insert(broker_epoch << 24);
    }

    /// Returns `true` once the local log has been replayed.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.count.is_some()
    }

    /// Returns the local versions of `key`.
    #[must_use]
    pub fn versions(&self, key: &str) -> &[Version] {
        self.keys.get(key).map_or(&[], Vec::as_slice)
    }

    /// Returns the estimated memory use in bytes, including hints.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.key_bytes + self.hints.bytes()
    }

    /// Handles a request from another replica.
    pub(crate) fn on_peer(
        &mut self,
        ctx: &StepContext<'_>,
        caller: Caller,
        request: VersionsRequest,
        fx: Fx<'_>,
    ) {
        let response = match request {
            _ if !self.is_ready() => VersionsResponse::NotReady,
            VersionsRequest::Get { key } => VersionsResponse::Get(self.versions(&key).to_vec()),
            VersionsRequest::Compare { digests } => {
                VersionsResponse::Compare(self.differing(&digests))
            }
            VersionsRequest::Put { key, versions } => {
                self.merge_versions(ctx, &key, &versions);
                let stored = StoredVersions {
                    versions: self.versions(&key).to_vec(),
                    hint_for: None,
                };
                return self.persist(PendingAppend::Peer(caller), key, stored, fx);
            }
        };
        fx.push(Effect::ReplyToPeer(caller, response));
    }

    /// Runs hinted handoff and anti-entropy when they are due.
    pub fn tick(&mut self, ctx: &StepContext<'_>, fx: Fx<'_>) {
        if self.is_ready() {
            self.deliver_hints(ctx, fx);
            self.run_anti_entropy(ctx, fx);
        }
    }

    /// Merges `versions` into the local state. Returns `true` on any change.
    fn merge_versions(&mut self, ctx: &StepContext<'_>, key: &str, versions: &[Version]) -> bool {
        let latest = versions.iter().map(|version| version.time_us).max();
        self.latest_us = self.latest_us.max(latest.unwrap_or(0));
        merge_into(&mut self.keys, &mut self.key_bytes, ctx, key, versions)
    }

    /// Creates a version with a timestamp later than any that this node has observed.
    fn new_version(
        &mut self,
        ctx: &StepContext<'_>,
        value: String,
        context: CausalContext,
    ) -> Version {
        let wall_us = ctx.now.wall_ms.saturating_mul(1_000);
        let time_us = if ctx.bugs.has(Bug::LwwWallClock) {
            wall_us
        } else {
            wall_us.max(self.latest_us + 1)
        };
        self.latest_us = self.latest_us.max(time_us);
        let step = u64::from(!ctx.bugs.has(Bug::VclockNoIncrement));
        let count = self.count.unwrap_or(0) + step;
        self.count = Some(count);
        Version {
            value,
            dot: Dot {
                node: ctx.local_id,
                count,
            },
            context,
            time_us,
        }
    }

    fn allocate_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn persist(&mut self, purpose: PendingAppend, key: String, stored: StoredVersions, fx: Fx<'_>) {
        let id = self.allocate_id();
        self.appends.insert(id, purpose);
        fx.push(Effect::Persist(id, key, stored));
    }

    /// Persists the current versions of `key` in the background.
    fn persist_key(&mut self, key: &str, fx: Fx<'_>) {
        let stored = StoredVersions {
            versions: self.versions(key).to_vec(),
            hint_for: None,
        };
        self.persist(PendingAppend::Background, key.to_owned(), stored, fx);
    }

    fn send(&mut self, call: PeerCall, to: NodeId, request: VersionsRequest, fx: Fx<'_>) {
        let id = self.allocate_id();
        self.calls.insert(id, call);
        fx.push(Effect::Send(id, to, request));
    }
}

#[cfg(test)]
mod tests;
