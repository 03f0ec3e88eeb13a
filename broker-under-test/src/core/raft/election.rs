//! Leader election (Raft, sections 5.2 and 5.4.1) with PreVote (Ongaro's thesis, section 9.6).

use std::collections::BTreeSet;

use bytes::Bytes;

use super::{HardState, Progress, Raft, RaftEffect, Role, Token};
use crate::core::bugs::Bug;
use crate::core::ids::NodeId;
use crate::core::messages::peer::{Entry, VoteRequest, VoteResponse};

impl Raft {
    /// Starts a pre-vote, which tests whether this node could win without changing any term.
    pub(super) fn start_pre_vote(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        self.reset_election_timer(now_ms);
        self.leader = None;
        if self.is_catching_up() {
            self.role = Role::Follower;
            return;
        }
        self.role = Role::PreCandidate {
            votes: BTreeSet::from([self.id]),
        };
        for peer in self.peers() {
            fx.push(RaftEffect::SendVote(peer, self.vote_request(true)));
        }
        self.check_pre_vote(now_ms, fx);
    }

    fn peers(&self) -> Vec<NodeId> {
        let local_id = self.id;
        self.voters
            .iter()
            .copied()
            .filter(|id| *id != local_id)
            .collect()
    }

    fn vote_request(&self, pre: bool) -> VoteRequest {
        VoteRequest {
            pre,
            term: if pre {
                self.hard.term.saturating_add(1)
            } else {
                self.hard.term
            },
            candidate: self.id,
            last_index: self.log.last_index(),
            last_term: self.log.last_term(),
        }
    }

    fn check_pre_vote(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        let majority = self.majority();
        if matches!(&self.role, Role::PreCandidate { votes } if votes.len() >= majority) {
            self.start_election(now_ms, fx);
        }
    }

    /// Starts an election. The node's own vote is persisted before it counts or requests are sent.
    fn start_election(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        self.reset_election_timer(now_ms);
        self.role = Role::Candidate {
            votes: BTreeSet::new(),
        };
        let hard = HardState {
            term: self.hard.term.saturating_add(1),
            voted_for: Some(self.id),
            lacks_entries: false,
        };
        self.set_hard_state(hard, fx);
        for peer in self.peers() {
            let request = RaftEffect::SendVote(peer, self.vote_request(false));
            self.defer_until_stored(0, request, fx);
        }
    }

    pub(super) fn count_own_vote(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        let saved = self.hard_saved_version >= self.hard_version;
        if saved && let Role::Candidate { votes } = &mut self.role {
            votes.insert(self.id);
            self.check_election(now_ms, fx);
        }
    }

    fn check_election(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        let majority = self.majority();
        if !matches!(&self.role, Role::Candidate { votes } if votes.len() >= majority) {
            return;
        }
        let next = self.log.last_index() + 1;
        let fresh = Progress {
            next,
            matched: 0,
            awaits_entries: false,
            awaits_heartbeat: false,
            is_reading: false,
            is_responsive: false,
            sent_commit: 0,
            last_sent_ms: 0,
            last_contact_ms: now_ms,
            acked_round: 0,
            acked_send_ms: 0,
        };
        self.role = Role::Leader {
            peers: self
                .peers()
                .into_iter()
                .map(|id| (id, fresh.clone()))
                .collect(),
        };
        self.leader = Some(self.id);
        self.catch_up_target = None;
        fx.push(RaftEffect::BecameLeader);
        if self.bugs.has(Bug::RaftCommitPriorTerm) {
            return self.replicate(now_ms, fx);
        }
        // Entries of earlier terms commit only through an entry of this term (section 5.4.2).
        let no_op = Entry {
            term: self.hard.term,
            data: Bytes::new(),
        };
        self.append_to_disk(vec![no_op], fx);
        self.replicate(now_ms, fx);
    }

    /// Handles a vote or pre-vote request.
    pub(crate) fn on_vote_request(
        &mut self,
        token: Token,
        request: &VoteRequest,
        now_ms: u64,
        fx: &mut Vec<RaftEffect>,
    ) {
        let may_lack_entries = self.catch_up_target.is_some() && request.last_index > 0;
        let is_lease_active = now_ms < self.lease_guard_until_ms;
        let granted =
            if !self.is_plausible_term(request.term) || is_lease_active || may_lack_entries {
                false
            } else if request.pre {
                self.would_vote(request, now_ms)
            } else {
                self.vote(request, now_ms, fx)
            };
        let response = VoteResponse {
            term: self.hard.term,
            granted,
        };
        self.defer_until_stored(0, RaftEffect::ReplyVote(token, response), fx);
    }

    fn would_vote(&self, request: &VoteRequest, now_ms: u64) -> bool {
        request.term > self.hard.term
            && self.is_up_to_date(request)
            && !self.has_active_leader(now_ms)
            && self.is_peer(request.candidate)
    }

    fn vote(&mut self, request: &VoteRequest, now_ms: u64, fx: &mut Vec<RaftEffect>) -> bool {
        if !self.is_peer(request.candidate) || request.term < self.hard.term {
            return false;
        }
        if request.term > self.hard.term {
            self.become_follower(request.term, None, fx);
        }
        let free = self
            .hard
            .voted_for
            .is_none_or(|candidate| candidate == request.candidate);
        if !free || !self.is_up_to_date(request) {
            return false;
        }
        let hard = HardState {
            term: request.term,
            voted_for: Some(request.candidate),
            ..self.hard
        };
        self.set_hard_state(hard, fx);
        self.reset_election_timer(now_ms);
        true
    }

    fn is_up_to_date(&self, request: &VoteRequest) -> bool {
        (request.last_term, request.last_index) >= (self.log.last_term(), self.log.last_index())
    }

    fn has_active_leader(&self, now_ms: u64) -> bool {
        self.is_leader()
            || (self.leader.is_some()
                && now_ms < self.leader_contact_ms + self.timers.election_timeout_ms)
    }

    /// Handles a voter's response to `request`.
    pub(crate) fn on_vote_response(
        &mut self,
        from: NodeId,
        request: &VoteRequest,
        response: &VoteResponse,
        now_ms: u64,
        fx: &mut Vec<RaftEffect>,
    ) {
        if !self.is_plausible_term(response.term) {
            return;
        }
        if response.term > self.hard.term {
            self.become_follower(response.term, None, fx);
            return;
        }
        let current = self.vote_request(request.pre).term == request.term;
        if !response.granted || !current {
            return;
        }
        match &mut self.role {
            Role::PreCandidate { votes } if request.pre => {
                votes.insert(from);
                self.check_pre_vote(now_ms, fx);
            }
            Role::Candidate { votes } if !request.pre => {
                votes.insert(from);
                self.check_election(now_ms, fx);
            }
            _ => {}
        }
    }
}
