//! The final read: reads every key from every replica, in rounds, until the replicas agree or the
//! settle limit passes.
//!
//! Replicas that have just restarted can agree on stale or empty state until they learn what was
//! committed. Their values must therefore also match the store's strongest read.

use std::collections::BTreeMap;

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::{Disagreement, ReplicaValues, Settled};
use plimsoll_engine::session::{NodeIndex, Phase, TimerKind};
use serde_json::Value as Json;

use super::{Cx, KeyValueWorkload, MS, Reply};
use crate::clients::registers::{ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};

/// The pause between rounds.
const PAUSE_NS: u64 = 100 * MS;
const TIMEOUT_MS: u64 = 1_000;

/// The progress of reading one replica in the current round.
#[derive(Clone, Debug, Default)]
struct Replica {
    /// The values of each key that exists on the replica.
    values: BTreeMap<String, Vec<String>>,
    /// The number of keys read.
    read: usize,
    is_complete: bool,
    has_failed: bool,
}

/// The state of the final read.
#[derive(Clone, Debug, Default)]
pub struct FinalRead {
    keys: Vec<String>,
    replicas: BTreeMap<NodeIndex, Replica>,
    /// The number of keys that strong reads have confirmed, or `None` while replicas are read.
    confirmed: Option<usize>,
    /// The number of nodes that could not serve a strong read.
    nodes_skipped: usize,
    round: u64,
    deadline_ns: u64,
}

impl FinalRead {
    fn is_over(&self) -> bool {
        let done = |replica: &Replica| replica.is_complete || replica.has_failed;
        self.replicas.values().all(done)
    }

    fn all_agree(&self) -> bool {
        let mut all = self.replicas.values();
        let first = all.next();
        self.replicas.values().all(|replica| replica.is_complete)
            && all.all(|other| first.is_some_and(|first| first.values == other.values))
    }

    /// Returns whether every replica has exactly these values for `key`.
    fn is_agreed(&self, key: &str, values: &[String]) -> bool {
        let held = |replica: &Replica| {
            let held = replica.values.get(key).map_or(&[][..], Vec::as_slice);
            held == values
        };
        self.replicas.values().all(held)
    }
}

impl KeyValueWorkload {
    pub(super) fn start_final_read(&mut self, cx: &mut Cx) {
        self.final_read.deadline_ns = cx.now_ns + cx.settings.settle_limit_ms * MS;
        self.final_read.keys = self.keys.iter().cloned().collect();
        self.next_round(cx);
    }

    pub(super) fn next_round(&mut self, cx: &mut Cx) {
        if cx.phase() != Phase::Settle {
            return;
        }
        self.final_read.round += 1;
        let nodes = cx.settings.nodes.iter().enumerate();
        let brokers = nodes.filter(|(node, info)| info.is_broker && !cx.cluster.is_gone(*node));
        let brokers = brokers.map(|(node, _)| (node, Replica::default()));
        self.final_read.replicas = brokers.collect();
        let nodes: Vec<NodeIndex> = self.final_read.replicas.keys().copied().collect();
        for node in nodes {
            self.read_next_key(node, cx);
        }
        self.end_round(cx);
    }

    fn read_next_key(&mut self, node: NodeIndex, cx: &mut Cx) {
        let Some(replica) = self.final_read.replicas.get_mut(&node) else {
            return;
        };
        let Some(key) = self.final_read.keys.get(replica.read).cloned() else {
            replica.is_complete = true;
            return;
        };
        self.read(node, key, ReadLevel::Local, cx);
    }

    fn read(&self, node: NodeIndex, key: String, level: ReadLevel, cx: &mut Cx) {
        let op = RegisterOp::Read(level);
        let client = self.setup_client() + 1 + node;
        cx.send(client, node, RegisterRequest { key, op }, TIMEOUT_MS);
    }

    /// Sends a strong read for the next key, or ends the round if no key or node is left.
    fn confirm(&mut self, cx: &mut Cx) {
        let state = &self.final_read;
        let next = state.confirmed.and_then(|index| state.keys.get(index));
        let node = state.replicas.keys().nth(state.nodes_skipped);
        match (next.cloned(), node.copied()) {
            (Some(key), Some(node)) => self.read(node, key, ReadLevel::Newest, cx),
            (Some(_), None) => self.finish_round(false, cx),
            (None, _) => self.finish_round(true, cx),
        }
    }

    fn on_confirmation(&mut self, read: usize, response: Reply, cx: &mut Cx) {
        let key = self.final_read.keys.get(read);
        let is_newest = match response {
            Ok(RegisterResponse::Read { mut values, .. }) => {
                values.sort_unstable();
                key.is_some_and(|key| self.final_read.is_agreed(key, &values))
            }
            // The read may require the leader, so try the next node.
            _ => {
                self.final_read.nodes_skipped += 1;
                return self.confirm(cx);
            }
        };
        if is_newest {
            self.final_read.confirmed = Some(read + 1);
            self.confirm(cx);
        } else {
            self.finish_round(false, cx)
        }
    }

    pub(super) fn on_final_read_response(&mut self, node: NodeIndex, response: Reply, cx: &mut Cx) {
        if let Some(read) = self.final_read.confirmed {
            return self.on_confirmation(read, response, cx);
        }
        let Some(replica) = self.final_read.replicas.get_mut(&node) else {
            return;
        };
        match response {
            Ok(RegisterResponse::Read { mut values, .. }) => {
                if let (Some(key), false) =
                    (self.final_read.keys.get(replica.read), values.is_empty())
                {
                    values.sort_unstable();
                    replica.values.insert(key.clone(), values);
                }
                replica.read += 1;
                self.read_next_key(node, cx);
            }
            _ => replica.has_failed = true,
        }
        self.end_round(cx);
    }

    fn end_round(&mut self, cx: &mut Cx) {
        if !self.final_read.is_over() {
            return;
        }
        if self.final_read.all_agree() {
            self.final_read.confirmed = Some(0);
            self.final_read.nodes_skipped = 0;
            self.confirm(cx);
        } else {
            self.finish_round(false, cx)
        }
    }

    fn finish_round(&mut self, is_confirmed: bool, cx: &mut Cx) {
        let replicas_agreed = self.final_read.confirmed.take().is_some();
        // A stopped run waits too: replicas that had no time to catch up have not diverged.
        let is_last = is_confirmed || cx.now_ns >= self.final_read.deadline_ns;
        // If strong reads never confirm the values, agreement among the replicas is enough.
        let agree = is_confirmed || replicas_agreed && is_last;
        self.record_round(is_last, replicas_agreed, cx);
        if is_last {
            cx.record(Settled::new(agree).to_op());
            return cx.finish();
        }
        let client = self.setup_client() + 1;
        cx.timers
            .set(TimerKind::Client(client), cx.now_ns + PAUSE_NS);
    }

    /// Records the replicas' values for the last round, and for the first if they disagreed. Other
    /// rounds get only a marker.
    fn record_round(&self, is_last: bool, agreed: bool, cx: &mut Cx) {
        let round = self.final_read.round;
        if !is_last && (round > 1 || agreed) {
            cx.record(Disagreement { round }.to_op());
            return;
        }
        for (node, replica) in &self.final_read.replicas {
            let to_json = |texts: &[String]| texts.iter().cloned().map(Json::String).collect();
            let values = replica.values.iter();
            let contents = ReplicaValues {
                node: cx.cluster.name(*node).to_owned(),
                round,
                values: values
                    .map(|(key, texts)| (key.clone(), to_json(texts)))
                    .collect(),
                incomplete: !replica.is_complete,
            };
            cx.record(contents.to_op());
        }
    }
}
