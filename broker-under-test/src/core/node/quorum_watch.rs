//! Logs a periodic warning with each controller's status while the quorum has no leader.

use std::collections::BTreeMap;
use std::fmt;

use super::Node;
use crate::core::ids::NodeId;
use crate::core::io::{CallError, Event, Output};
use crate::core::messages::peer::PeerResponse;

/// The delay before the first warning and between warnings.
const WARNING_INTERVAL_MS: u64 = 5_000;

/// The result of the last vote request or metadata poll sent to a controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PeerStatus {
    Unreachable,
    TimedOut,
    VoteGranted,
    VoteDenied,
    NoLeader,
    Unexpected,
}

impl PeerStatus {
    pub(crate) fn from_result(result: &Result<PeerResponse, CallError>) -> Self {
        match result {
            Err(CallError::Disconnected) => Self::Unreachable,
            Err(CallError::TimedOut) => Self::TimedOut,
            Ok(PeerResponse::Vote(vote)) if vote.granted => Self::VoteGranted,
            Ok(PeerResponse::Vote(_)) => Self::VoteDenied,
            Ok(PeerResponse::Observe { .. } | PeerResponse::NotController { .. }) => Self::NoLeader,
            Ok(_) => Self::Unexpected,
        }
    }
}

impl fmt::Display for PeerStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unreachable => "connection failed or closed",
            Self::TimedOut => "request timed out",
            Self::VoteGranted => "vote granted",
            Self::VoteDenied => "vote denied (it has a leader or a newer log)",
            Self::NoLeader => "no known leader",
            Self::Unexpected => "unexpected response",
        })
    }
}

/// The start of the current leaderless period and the controllers' responses during it.
#[derive(Debug, Default)]
pub(super) struct QuorumWatch {
    leaderless_since_ms: u64,
    quiet_until_ms: u64,
    responses: BTreeMap<NodeId, PeerStatus>,
}

impl QuorumWatch {
    pub(crate) fn new(now_ms: u64) -> Self {
        Self {
            leaderless_since_ms: now_ms,
            quiet_until_ms: now_ms + WARNING_INTERVAL_MS,
            responses: BTreeMap::new(),
        }
    }

    pub(crate) fn record(&mut self, target: NodeId, response: PeerStatus) {
        self.responses.insert(target, response);
    }
}

impl Node {
    pub(super) fn watch_quorum(&mut self, out: &mut Vec<Output>) {
        let now_ms = self.now.mono_ms;
        if self.controller_leader().is_some() {
            self.watch = QuorumWatch::new(now_ms);
        } else if now_ms >= self.watch.quiet_until_ms {
            self.watch.quiet_until_ms = now_ms + WARNING_INTERVAL_MS;
            out.push(Output::Event(Event::Warning(self.no_quorum_message())));
        }
    }

    fn no_quorum_message(&self) -> String {
        let voters = &self.config.controllers;
        let others = voters.iter().filter(|(id, _)| **id != self.config.node_id);
        let responses: Vec<String> = others
            .map(|(id, addr)| match self.watch.responses.get(id) {
                Some(response) => format!("node {id} at {addr}: {response}"),
                None => format!("node {id} at {addr}: not contacted yet"),
            })
            .collect();
        let needed = voters.len() / 2 + 1;
        format!(
            "the controller quorum has had no leader for {} s; an election requires {needed} of \
             {} controllers. {}",
            (self.now.mono_ms - self.watch.leaderless_since_ms) / 1_000,
            voters.len(),
            responses.join("; ")
        )
    }
}
