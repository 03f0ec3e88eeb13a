//! The join phase of a rebalance, which decides the members, leader and protocol of a generation.

use bytes::Bytes;

use super::Effects;
use super::group::Group;
use crate::core::controller::Token;
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::{
    GroupResponse, JoinRequest, JoinResponse, MemberIdentity,
};
use crate::core::metadata::consumer_groups::{GroupState, Member};

/// Kafka's default `group.max.session.timeout.ms`.
const SESSION_MS_MAX: u64 = 1_800_000;
/// The maximum number of protocols per member, which bounds the time to select one.
const PROTOCOLS_MAX: usize = 16;

impl Group {
    /// Checks the timeouts, the memory limit and that all members would share a protocol.
    pub(crate) fn check_join(
        &self,
        request: &JoinRequest,
        session_ms_min: u64,
        free_bytes: usize,
    ) -> Result<(), ErrorCode> {
        let member = &request.member;
        if !(session_ms_min.max(1)..=SESSION_MS_MAX).contains(&member.session_timeout_ms)
            || i32::try_from(member.rebalance_timeout_ms).is_err()
        {
            return Err(ErrorCode::INVALID_SESSION_TIMEOUT);
        }
        let old = self.metadata.members.get(&request.member_id);
        let old_bytes = old.map_or(0, Member::bytes) + self.metadata.protocol_type.len();
        if member.bytes() + request.protocol_type.len() > free_bytes + old_bytes {
            return Err(ErrorCode::GROUP_MAX_SIZE_REACHED);
        }
        let is_same_type = self.metadata.members.is_empty()
            || self.metadata.protocol_type == request.protocol_type;
        if !is_same_type
            || member.protocols.len() > PROTOCOLS_MAX
            || self.common_protocol(member).is_none()
        {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        }
        Ok(())
    }

    /// Returns the first protocol of `member` that the whole group supports.
    fn common_protocol(&self, member: &Member) -> Option<String> {
        let members = || self.metadata.members.values();
        let mut names = member.protocols.iter().map(|(name, _)| name);
        names
            .find(|name| members().all(|other| other.subscription(name).is_some()))
            .cloned()
    }

    /// Adds or updates a member. Returns `None` if the request waits for the next generation.
    pub fn join(
        &mut self,
        token: Token,
        request: &JoinRequest,
        new_id: String,
        now_ms: u64,
        fx: &mut Effects,
    ) -> Result<Option<GroupResponse>, ErrorCode> {
        let instance_id = request.member.instance_id.as_deref();
        let (id, response) = if !request.member_id.is_empty() {
            (&request.member_id, self.rejoin(request)?)
        } else if let Some(old_id) = self.static_member(instance_id) {
            (&new_id, self.replace(&old_id, &new_id, &request.member, fx))
        } else if instance_id.is_none() && request.requires_member_id {
            // Otherwise each retry of a first request would add a member (KIP-394).
            let response = GroupResponse::join_error(ErrorCode::MEMBER_ID_REQUIRED, &new_id);
            self.sessions
                .insert(new_id, now_ms + request.member.session_timeout_ms);
            return Ok(Some(response));
        } else {
            (&new_id, None)
        };
        if response.is_none() {
            self.metadata
                .protocol_type
                .clone_from(&request.protocol_type);
            self.metadata
                .members
                .insert(id.clone(), request.member.clone());
            self.prepare_rebalance(now_ms, fx);
            self.hold(token, id, fx);
            self.try_complete_join(now_ms, fx);
        }
        self.start_session(id, now_ms);
        Ok(response)
    }

    /// Checks a request with a member ID. Returns the response if no rebalance is needed.
    fn rejoin(&self, request: &JoinRequest) -> Result<Option<GroupResponse>, ErrorCode> {
        let (id, instance_id) = (&request.member_id, request.member.instance_id.as_deref());
        let known = self.metadata.members.get(id);
        if known.is_none() && instance_id.is_none() && self.sessions.contains_key(id) {
            return Ok(None);
        }
        self.check_member(id, instance_id)?;
        let is_unchanged = known.is_some_and(|known| known.protocols == request.member.protocols);
        let is_retry = match self.metadata.state {
            GroupState::CompletingRebalance => is_unchanged,
            // The leader rejoins to force a rebalance, for example after a topic is created.
            GroupState::Stable => is_unchanged && *id != self.metadata.leader,
            GroupState::Empty | GroupState::PreparingRebalance => false,
        };
        Ok(is_retry.then(|| self.join_response(id)))
    }

    /// Fences the previous process of a static member (KIP-345). Returns the response if the new
    /// process can inherit its assignment without a rebalance.
    fn replace(
        &mut self,
        old_id: &str,
        new_id: &str,
        member: &Member,
        fx: &mut Effects,
    ) -> Option<GroupResponse> {
        let assignment = self
            .remove(old_id, ErrorCode::FENCED_INSTANCE_ID, fx)?
            .assignment;
        if self.metadata.state != GroupState::Stable
            || member.subscription(&self.metadata.protocol).is_none()
        {
            return None;
        }
        let member = Member {
            assignment,
            ..member.clone()
        };
        self.metadata.members.insert(new_id.to_owned(), member);
        // The response names the old leader, because a stable group ignores new assignments.
        let response = self.join_response(new_id);
        if self.metadata.leader == old_id {
            new_id.clone_into(&mut self.metadata.leader);
        }
        Some(response)
    }

    pub(crate) fn prepare_rebalance(&mut self, now_ms: u64, fx: &mut Effects) {
        if self.metadata.state != GroupState::PreparingRebalance {
            let rejoin = |_: &Self, _: &str| {
                GroupResponse::Sync(ErrorCode::REBALANCE_IN_PROGRESS, Bytes::new())
            };
            self.transition(GroupState::PreparingRebalance, rejoin, now_ms, fx);
        }
    }

    /// Starts the next generation once all members have rejoined. After the rebalance timeout,
    /// absent static members are included without waiting for them.
    pub(crate) fn try_complete_join(&mut self, now_ms: u64, fx: &mut Effects) {
        let is_late = now_ms >= self.deadline_ms && !self.waiting.is_empty();
        let is_ready = |(id, member): (&String, &Member)| {
            self.waiting.contains_key(id) || (is_late && member.instance_id.is_some())
        };
        if self.metadata.state != GroupState::PreparingRebalance
            || now_ms < self.earliest_join_ms
            || !self.metadata.members.iter().all(is_ready)
        {
            return;
        }
        if !self.waiting.contains_key(&self.metadata.leader) {
            self.metadata.leader = self.waiting.keys().next().cloned().unwrap_or_default();
        }
        let (state, protocol) = match self.metadata.members.get(&self.metadata.leader) {
            Some(leader) => (
                GroupState::CompletingRebalance,
                self.common_protocol(leader),
            ),
            None => (GroupState::Empty, None),
        };
        self.metadata.protocol = protocol.unwrap_or_default();
        self.metadata.generation += 1;
        self.transition(state, Self::join_response, now_ms, fx);
    }

    fn join_response(&self, id: &str) -> GroupResponse {
        let group = &self.metadata;
        let visible = (id == group.leader).then_some(&group.members);
        let members = visible.into_iter().flatten().map(|(id, member)| {
            let (id, instance_id) = (id.clone(), member.instance_id.clone());
            let subscription = member.subscription(&group.protocol).unwrap_or_default();
            (MemberIdentity { id, instance_id }, subscription)
        });
        GroupResponse::Join(JoinResponse {
            error: ErrorCode::NONE,
            generation: group.generation,
            protocol: group.protocol.clone(),
            leader: group.leader.clone(),
            member_id: id.to_owned(),
            members: members.collect(),
        })
    }
}
