//! One consumer group: sessions, fencing and the sync phase of a rebalance.
//!
//! Eager and cooperative (KIP-429) rebalancing differ only in the clients.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::Effects;
use crate::core::controller::Token;
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::{GroupResponse, MemberIdentity, Sender};
use crate::core::metadata::Record;
use crate::core::metadata::consumer_groups::{GroupMetadata, GroupState, ITEM_BYTES, Member};

/// A group's replicated metadata, and the timers and requests that a failover discards.
#[derive(Debug)]
pub(super) struct Group {
    id: String,
    pub metadata: GroupMetadata,
    /// Whether `metadata` must be replicated before the next response.
    pub is_dirty: bool,
    /// Session deadlines by member ID, including IDs that have not been used to join yet.
    pub sessions: BTreeMap<String, u64>,
    /// The JoinGroup or SyncGroup requests, by member ID, that wait for the current state to end.
    pub waiting: BTreeMap<String, Token>,
    /// When the current phase of a rebalance times out.
    pub deadline_ms: u64,
    /// When the initial rebalance delay ends.
    pub earliest_join_ms: u64,
}

impl Group {
    pub fn new(id: &str, metadata: GroupMetadata, now_ms: u64) -> Self {
        let members = metadata.members.iter();
        let sessions = members.map(|(id, member)| (id.clone(), now_ms + member.session_timeout_ms));
        Self {
            id: id.to_owned(),
            is_dirty: false,
            earliest_join_ms: 0,
            sessions: sessions.collect(),
            waiting: BTreeMap::new(),
            deadline_ms: now_ms + rebalance_timeout_ms(&metadata),
            metadata,
        }
    }

    /// Returns the approximate memory used, in bytes.
    pub fn bytes(&self) -> usize {
        let members: usize = self.metadata.members.values().map(Member::bytes).sum();
        let names = self.metadata.protocol_type.len() + self.metadata.protocol.len();
        self.id.len() + names + members + self.sessions.len() * ITEM_BYTES
    }

    /// Proposes the metadata if it has changed.
    pub fn flush(&mut self, fx: &mut Effects) {
        if std::mem::take(&mut self.is_dirty) {
            let (group, metadata) = (self.id.clone(), self.metadata.clone());
            fx.records
                .push(Record::ChangeConsumerGroup { group, metadata });
        }
    }

    /// Returns the current member ID of a static member.
    pub(crate) fn static_member(&self, instance_id: Option<&str>) -> Option<String> {
        let wanted = Some(instance_id?);
        let mut members = self.metadata.members.iter();
        let found = members.find(|(_, member)| member.instance_id.as_deref() == wanted);
        found.map(|(id, _)| id.clone())
    }

    /// Checks that the member exists and that no other member has taken its instance ID.
    pub(crate) fn check_member(
        &self,
        id: &str,
        instance_id: Option<&str>,
    ) -> Result<(), ErrorCode> {
        match self.static_member(instance_id) {
            Some(current) if current == id => Ok(()),
            Some(_) => Err(ErrorCode::FENCED_INSTANCE_ID),
            None if instance_id.is_none() && self.metadata.members.contains_key(id) => Ok(()),
            None => Err(ErrorCode::UNKNOWN_MEMBER_ID),
        }
    }

    /// Restarts the sender's session if it belongs to the current generation.
    pub(crate) fn renew_session(&mut self, sender: &Sender, now_ms: u64) -> Result<(), ErrorCode> {
        self.check_member(&sender.member.id, sender.member.instance_id.as_deref())?;
        if sender.generation != self.metadata.generation {
            return Err(ErrorCode::ILLEGAL_GENERATION);
        }
        self.start_session(&sender.member.id, now_ms);
        Ok(())
    }

    pub(crate) fn start_session(&mut self, id: &str, now_ms: u64) {
        if let Some(member) = self.metadata.members.get(id) {
            self.sessions
                .insert(id.to_owned(), now_ms + member.session_timeout_ms);
        }
    }

    pub fn heartbeat(&mut self, sender: &Sender, now_ms: u64) -> Result<(), ErrorCode> {
        self.renew_session(sender, now_ms)?;
        self.reject_in(GroupState::PreparingRebalance)
    }

    /// Allows commits by current members, and by anyone without a generation if there are none.
    pub(crate) fn check_commit(&mut self, sender: &Sender, now_ms: u64) -> Result<(), ErrorCode> {
        if sender.generation < 0 && self.metadata.state == GroupState::Empty {
            return Ok(());
        }
        self.renew_session(sender, now_ms)?;
        self.reject_in(GroupState::CompletingRebalance)
    }

    fn reject_in(&self, state: GroupState) -> Result<(), ErrorCode> {
        if self.metadata.state == state {
            Err(ErrorCode::REBALANCE_IN_PROGRESS)
        } else {
            Ok(())
        }
    }

    /// Completes the rebalance if these are the leader's first assignments for this generation.
    pub fn assign(
        &mut self,
        from: &str,
        assignments: &BTreeMap<String, Bytes>,
        free_bytes: usize,
        now_ms: u64,
        fx: &mut Effects,
    ) -> Result<(), ErrorCode> {
        if self.metadata.state != GroupState::CompletingRebalance || self.metadata.leader != from {
            return Ok(());
        }
        if assignments.values().map(Bytes::len).sum::<usize>() > free_bytes {
            return Err(ErrorCode::GROUP_MAX_SIZE_REACHED);
        }
        for (id, member) in &mut self.metadata.members {
            member.assignment = assignments.get(id).cloned().unwrap_or_default();
        }
        self.transition(GroupState::Stable, Self::sync_response, now_ms, fx);
        Ok(())
    }

    /// Returns the member's assignment, or holds the request until there is one.
    pub fn sync(
        &mut self,
        token: Token,
        id: &str,
        fx: &mut Effects,
    ) -> Result<Option<GroupResponse>, ErrorCode> {
        self.reject_in(GroupState::PreparingRebalance)?;
        if self.metadata.state == GroupState::Stable {
            return Ok(Some(self.sync_response(id)));
        }
        self.hold(token, id, fx);
        Ok(None)
    }

    fn sync_response(&self, id: &str) -> GroupResponse {
        let member = self.metadata.members.get(id);
        let assignment = member.map(|member| member.assignment.clone());
        GroupResponse::Sync(ErrorCode::NONE, assignment.unwrap_or_default())
    }

    /// Holds a request until the state changes. It replaces the member's earlier request.
    pub fn hold(&mut self, token: Token, id: &str, fx: &mut Effects) {
        self.fail_waiting(id, ErrorCode::REBALANCE_IN_PROGRESS, fx);
        self.waiting.insert(id.to_owned(), token);
    }

    fn fail_waiting(&mut self, id: &str, error: ErrorCode, fx: &mut Effects) {
        if let Some(token) = self.waiting.remove(id) {
            let response = match self.metadata.state {
                GroupState::PreparingRebalance => GroupResponse::join_error(error, id),
                _ => GroupResponse::Sync(error, Bytes::new()),
            };
            fx.responses.push((token, response));
        }
    }

    /// Enters `state` and responds to all waiting requests.
    pub(crate) fn transition(
        &mut self,
        state: GroupState,
        response: fn(&Self, &str) -> GroupResponse,
        now_ms: u64,
        fx: &mut Effects,
    ) {
        self.metadata.state = state;
        self.is_dirty = true;
        self.deadline_ms = now_ms + rebalance_timeout_ms(&self.metadata);
        for (id, token) in std::mem::take(&mut self.waiting) {
            self.start_session(&id, now_ms);
            fx.responses.push((token, response(self, &id)));
        }
        fx.messages.push(format!(
            "group {:?} is {} in generation {} (members: {})",
            self.id,
            state.name(),
            self.metadata.generation,
            self.metadata.members.len()
        ));
    }

    pub(crate) fn leave(
        &mut self,
        members: &[MemberIdentity],
        now_ms: u64,
        fx: &mut Effects,
    ) -> GroupResponse {
        let mut results = Vec::new();
        for member in members {
            let instance_id = member.instance_id.as_deref();
            // An administrator can remove a static member by its instance ID alone.
            let by_instance = if member.id.is_empty() {
                self.static_member(instance_id)
            } else {
                None
            };
            let id = by_instance.as_ref().unwrap_or(&member.id);
            let error = self.check_member(id, instance_id).err();
            if error.is_none() {
                self.evict(id, "it left", now_ms, fx);
            }
            results.push((member.clone(), error.unwrap_or(ErrorCode::NONE)));
        }
        self.try_complete_join(now_ms, fx);
        GroupResponse::Leave(ErrorCode::NONE, results)
    }

    /// Removes a member and fails its waiting request with `error`.
    pub fn remove(&mut self, id: &str, error: ErrorCode, fx: &mut Effects) -> Option<Member> {
        self.fail_waiting(id, error, fx);
        self.sessions.remove(id);
        let removed = self.metadata.members.remove(id);
        self.is_dirty |= removed.is_some();
        removed
    }

    fn evict(&mut self, id: &str, reason: &str, now_ms: u64, fx: &mut Effects) {
        if self.remove(id, ErrorCode::UNKNOWN_MEMBER_ID, fx).is_some() {
            fx.messages
                .push(format!("removed {id:?} from group {:?}: {reason}", self.id));
            self.prepare_rebalance(now_ms, fx);
        }
    }

    pub fn tick(&mut self, now_ms: u64, fx: &mut Effects) {
        let expired = self.sessions.iter().filter_map(|(id, until_ms)| {
            let reason = self.expiry_reason(id, *until_ms, now_ms)?;
            Some((id.clone(), reason))
        });
        for (id, reason) in expired.collect::<Vec<_>>() {
            self.evict(&id, reason, now_ms, fx);
        }
        self.try_complete_join(now_ms, fx);
    }

    fn expiry_reason(&self, id: &str, session_until_ms: u64, now_ms: u64) -> Option<&'static str> {
        // A member cannot send heartbeats while it waits for a response.
        if self.waiting.contains_key(id) {
            return None;
        }
        if now_ms >= session_until_ms {
            return Some("its session expired");
        }
        let is_dynamic = self.metadata.members.get(id)?.instance_id.is_none();
        match self.metadata.state {
            _ if now_ms < self.deadline_ms => None,
            GroupState::PreparingRebalance if is_dynamic => Some("it did not rejoin in time"),
            GroupState::CompletingRebalance => Some("it did not sync in time"),
            _ => None,
        }
    }
}

fn rebalance_timeout_ms(metadata: &GroupMetadata) -> u64 {
    let members = metadata.members.values();
    members
        .map(|member| member.rebalance_timeout_ms)
        .max()
        .unwrap_or(0)
}
