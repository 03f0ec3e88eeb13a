//! Log replication, commitment (Raft, sections 5.3 and 5.4.2) and the leader's quorum check.

use super::log::{FRAME_DATA_BYTES_MAX, RaftLog};
use super::{
    ENTRIES_PER_MESSAGE_MAX, EntryRead, Progress, Raft, RaftEffect, Role, Round, SentAppend, Token,
};
use crate::core::bugs::Bug;
use crate::core::ids::NodeId;
use crate::core::messages::peer::{AppendRequest, AppendResponse, Entry};

impl Raft {
    pub(super) fn tick_leader(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        if self.has_lost_quorum(now_ms) {
            if self.bugs.has(Bug::ControllerNeverResigns) {
                return self.commit_up_to(self.durable, fx);
            }
            let term = self.hard.term;
            self.become_follower(term, None, fx);
            self.reset_election_timer(now_ms);
            return;
        }
        self.replicate(now_ms, fx);
    }

    fn has_lost_quorum(&self, now_ms: u64) -> bool {
        let Role::Leader { peers } = &self.role else {
            return false;
        };
        let timeout = self.timers.election_timeout_ms;
        let reachable = peers
            .values()
            .filter(|peer| now_ms < peer.last_contact_ms + timeout)
            .count();
        reachable + 1 < self.majority()
    }

    /// Sends each peer its missing entries, or a heartbeat if one is due.
    pub(crate) fn replicate(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        self.round += 1;
        let (round_state, wanted) = (self.round_state(now_ms), self.requested_round);
        let is_awaited = !self.is_confirmed(Round::new(wanted));
        let heartbeat_ms = self.timers.heartbeat_ms;
        let Role::Leader { peers } = &mut self.role else {
            return;
        };
        for (id, peer) in peers {
            let lacks_entries = self.log.last_index() >= peer.next;
            let has_update = lacks_entries || peer.sent_commit < round_state.commit;
            let is_quiet = now_ms >= peer.last_sent_ms + heartbeat_ms;
            // Heartbeats continue while entries are in flight, because appends can be slow.
            let is_busy = peer.awaits_entries;
            let due = is_quiet || (!is_busy && is_awaited && peer.acked_round < wanted);
            if peer.awaits_heartbeat || !(due || (has_update && !is_busy)) {
                continue;
            }
            // The entries were evicted. Read them back only for a responsive peer.
            if !is_busy && lacks_entries && peer.next <= self.log.released() {
                if peer.is_responsive && !peer.is_reading {
                    peer.is_reading = true;
                    let (voter, from, term) = (*id, peer.next, round_state.term);
                    fx.push(RaftEffect::ReadEntries(EntryRead { voter, from, term }));
                }
                if !due {
                    continue;
                }
            }
            let max = if is_busy { 0 } else { ENTRIES_PER_MESSAGE_MAX };
            let entries = self.log.after(peer.next - 1, max).to_vec();
            fx.push(round_state.message(*id, peer, &self.log, entries));
        }
    }

    fn round_state(&self, now_ms: u64) -> RoundState {
        RoundState {
            term: self.hard.term,
            leader: self.id,
            commit: self.commit,
            round: self.round,
            now_ms,
        }
    }

    /// Completes a [`RaftEffect::ReadEntries`]. `entries` is empty if the read was not possible.
    pub(crate) fn entries_read(
        &mut self,
        read: &EntryRead,
        entries: Vec<Entry>,
        now_ms: u64,
        fx: &mut Vec<RaftEffect>,
    ) {
        let round_state = self.round_state(now_ms);
        let Role::Leader { peers } = &mut self.role else {
            return;
        };
        if round_state.term != read.term {
            return;
        }
        let Some(peer) = peers.get_mut(&read.voter) else {
            return;
        };
        peer.is_reading = false;
        if peer.next != read.from || entries.is_empty() {
            // Retry after the next heartbeat response reports the peer's position.
            peer.is_responsive = false;
            return;
        }
        fx.push(round_state.message(read.voter, peer, &self.log, entries));
    }

    /// Handles an append request or heartbeat from a leader.
    pub(crate) fn on_append_request(
        &mut self,
        token: Token,
        request: AppendRequest,
        now_ms: u64,
        fx: &mut Vec<RaftEffect>,
    ) {
        let is_unknown_peer = !self.is_peer(request.leader);
        if is_unknown_peer
            || request.term < self.hard.term
            || self.leads_term(request.term)
            || !self.is_plausible_term(request.term)
            || !is_valid(&request)
        {
            let response = self.append_response(false, self.log.last_index());
            self.defer_until_stored(0, RaftEffect::ReplyAppend(token, response), fx);
            return;
        }
        self.become_follower(request.term, Some(request.leader), fx);
        self.leader_contact_ms = now_ms;
        self.extend_lease_guard(now_ms);
        self.reset_election_timer(now_ms);
        if self.log.term_at(request.prev_index) != Some(request.prev_term) {
            let hint = self.retry_hint(request.prev_index);
            let response = self.append_response(false, hint);
            self.defer_until_stored(0, RaftEffect::ReplyAppend(token, response), fx);
            return;
        }
        let conflict = self.conflict(&request);
        if conflict.is_some_and(|index| index <= self.commit) && self.bugs.is_empty() {
            // A legitimate leader never conflicts with a committed entry.
            let response = self.append_response(false, self.commit);
            self.defer_until_stored(0, RaftEffect::ReplyAppend(token, response), fx);
            return;
        }
        if !self.prepare_catch_up(&request, fx) {
            let response = self.append_response(false, self.log.last_index());
            self.defer_until_stored(0, RaftEffect::ReplyAppend(token, response), fx);
            return;
        }
        let matched = request.prev_index + request.entries.len() as u64;
        if let Some(from) = conflict
            && !self.bugs.has(Bug::RaftNoTailTruncation)
        {
            self.truncate_from(from, fx);
        }
        self.append_new_entries(request.prev_index, request.entries, fx);
        self.set_catch_up_target(request.term, request.commit, fx);
        let response = self.append_response(true, matched);
        self.defer_until_stored(matched, RaftEffect::ReplyAppend(token, response), fx);
        self.commit_up_to(request.commit.min(matched), fx);
    }

    /// Returns the first index at which the request conflicts with the local log.
    fn conflict(&self, request: &AppendRequest) -> Option<u64> {
        let mut entries = (request.prev_index + 1..).zip(&request.entries);
        let differs = |(index, entry): &(u64, &Entry)| {
            self.log
                .term_at(*index)
                .is_some_and(|term| term != entry.term)
        };
        entries.find(differs).map(|(index, _)| index)
    }

    /// Returns `true` if this voter leads `term`, in which case no other node can.
    fn leads_term(&self, term: u64) -> bool {
        self.is_leader() && self.hard.term == term
    }

    fn append_response(&self, success: bool, index: u64) -> AppendResponse {
        AppendResponse {
            term: self.hard.term,
            success,
            index,
        }
    }

    /// Returns the index to retry after. Skips the entire conflicting term to save round trips.
    fn retry_hint(&self, prev_index: u64) -> u64 {
        let Some(term) = self.log.term_at(prev_index) else {
            return self.log.last_index();
        };
        let mut index = prev_index;
        while index > self.commit && self.log.term_at(index) == Some(term) {
            index -= 1;
        }
        index
    }

    /// Appends the entries that are beyond the end of the local log.
    fn append_new_entries(
        &mut self,
        prev_index: u64,
        entries: Vec<Entry>,
        fx: &mut Vec<RaftEffect>,
    ) {
        let last = self.log.last_index();
        let fresh = (prev_index + 1..).zip(entries);
        let fresh = fresh.skip_while(|(index, _)| *index <= last);
        let fresh: Vec<Entry> = fresh.map(|(_, entry)| entry).collect();
        if !fresh.is_empty() {
            self.append_to_disk(fresh, fx);
        }
    }

    fn truncate_from(&mut self, from: u64, fx: &mut Vec<RaftEffect>) {
        let is_valid = from > self.commit;
        assert!(
            is_valid || !self.bugs.is_empty(),
            "a committed entry must never be truncated"
        );
        self.commit = self.commit.min(from - 1);
        self.log.truncate_from(from);
        self.generation += 1;
        self.durable = self.durable.min(from - 1);
        fx.push(RaftEffect::Truncate {
            from,
            generation: self.generation,
        });
    }

    /// Handles a peer's response to an append request.
    pub(crate) fn on_append_response(
        &mut self,
        from: NodeId,
        sent: SentAppend,
        response: &AppendResponse,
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
        let last = self.log.last_index();
        if sent.term != self.hard.term {
            return;
        }
        let Some(peer) = self.progress(from) else {
            return;
        };
        *peer.awaits(sent) = false;
        peer.is_responsive = true;
        peer.last_contact_ms = now_ms;
        // Even a rejection confirms that the peer recognizes this leader's term.
        peer.acked_round = peer.acked_round.max(sent.round);
        peer.acked_send_ms = peer.acked_send_ms.max(sent.at_ms);
        if response.success {
            peer.matched = peer.matched.max(response.index.min(last));
            peer.next = peer.matched + 1;
        } else {
            let wanted = response.index.saturating_add(1);
            peer.next = wanted.min(peer.next.saturating_sub(1)).max(1);
            // The match index decreases only if the peer lost its disk.
            peer.matched = peer.matched.min(peer.next - 1);
        }
        self.advance_commit(fx);
        self.replicate(now_ms, fx);
    }

    /// Handles a failed append request, which is retried by the next heartbeat at the latest.
    pub(crate) fn on_append_lost(&mut self, to: NodeId, sent: SentAppend) {
        if sent.term != self.hard.term {
            return;
        }
        if let Some(peer) = self.progress(to) {
            // Requests to a peer share one connection, so all in-flight requests are lost.
            (peer.awaits_heartbeat, peer.awaits_entries) = (false, false);
            peer.is_responsive = false;
            peer.sent_commit = 0;
        }
    }

    fn progress(&mut self, peer: NodeId) -> Option<&mut Progress> {
        match &mut self.role {
            Role::Leader { peers } => peers.get_mut(&peer),
            _ => None,
        }
    }

    /// Commits the largest index stored on a majority, if that entry is from the current term.
    pub(super) fn advance_commit(&mut self, fx: &mut Vec<RaftEffect>) {
        let Role::Leader { peers } = &self.role else {
            return;
        };
        let mut matched: Vec<u64> = peers.values().map(|peer| peer.matched).collect();
        matched.push(self.durable);
        matched.sort_unstable_by(|a, b| b.cmp(a));
        let candidate = matched[self.majority() - 1];
        let is_current_term = self.log.term_at(candidate) == Some(self.hard.term);
        if is_current_term || self.bugs.has(Bug::RaftCommitPriorTerm) {
            self.commit_up_to(candidate, fx);
        }
    }

    fn commit_up_to(&mut self, index: u64, fx: &mut Vec<RaftEffect>) {
        if index > self.commit {
            self.commit = index;
            fx.push(RaftEffect::Committed(index));
        }
    }
}

/// The fields shared by all append requests of one round.
#[derive(Clone, Copy)]
struct RoundState {
    term: u64,
    leader: NodeId,
    commit: u64,
    round: u64,
    now_ms: u64,
}

impl RoundState {
    /// Builds the request that sends `entries` to a peer, and marks it as in flight.
    fn message(
        self,
        to: NodeId,
        peer: &mut Progress,
        log: &RaftLog,
        entries: Vec<Entry>,
    ) -> RaftEffect {
        let sent = SentAppend {
            has_entries: !entries.is_empty(),
            term: self.term,
            round: self.round,
            at_ms: self.now_ms,
        };
        let prev_index = peer.next.saturating_sub(1);
        *peer.awaits(sent) = true;
        peer.last_sent_ms = self.now_ms;
        // A follower caps the commit index at the last entry that it knows to match.
        peer.sent_commit = self.commit.min(prev_index + entries.len() as u64);
        let request = AppendRequest {
            term: self.term,
            leader: self.leader,
            prev_index,
            prev_term: log.term_at(prev_index).unwrap_or(0),
            entries,
            commit: self.commit,
        };
        RaftEffect::SendAppend(to, request, sent)
    }
}

impl Progress {
    /// Returns the in-flight flag for this kind of request.
    fn awaits(&mut self, sent: SentAppend) -> &mut bool {
        if sent.has_entries {
            &mut self.awaits_entries
        } else {
            &mut self.awaits_heartbeat
        }
    }
}

/// Returns `true` if entry sizes are within bounds and entry terms are nondecreasing and do not
/// exceed the leader's term.
fn is_valid(request: &AppendRequest) -> bool {
    let terms = request.entries.iter().map(|entry| entry.term);
    let after = [request.prev_term].into_iter().chain(terms.clone());
    let is_small = |entry: &Entry| entry.data.len() <= FRAME_DATA_BYTES_MAX;
    after
        .zip(terms.chain([request.term]))
        .all(|(before, next)| before <= next)
        && request.entries.iter().all(is_small)
}
