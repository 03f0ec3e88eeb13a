//! The coordinator of all consumer groups, which runs beside the active controller.
//!
//! Membership and offsets are metadata records. The node holds back each response until those
//! records have committed, so a client never sees a generation or offset that a failover can undo.

mod group;
mod join;
mod offsets;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use self::group::Group;
use super::config::Timers;
use super::controller::Token;
use super::errors::ErrorCode;
use super::messages::consumer_groups::{GroupRequest, GroupResponse, JoinRequest};
use super::metadata::consumer_groups::ITEM_BYTES;
use super::metadata::{Image, Record};

/// The memory limit for the members of all groups, and separately for their offsets.
pub(crate) const STATE_BYTES_MAX: usize = 2 << 20;
/// The maximum number of groups. Groups are never deleted.
const GROUPS_MAX: usize = 1_000;
/// The maximum length of a group ID.
const GROUP_ID_BYTES_MAX: usize = 1_000;

/// The actions that the node must perform for the coordinator.
#[derive(Debug, Default)]
pub struct Effects {
    /// Records to propose.
    pub records: Vec<Record>,
    /// Responses to send once the records have committed.
    pub responses: Vec<(Token, GroupResponse)>,
    /// Messages to log.
    pub messages: Vec<String>,
}

/// The state of all groups during one term of the controller quorum.
#[derive(Debug)]
pub(crate) struct Coordinator {
    groups: BTreeMap<String, Group>,
    term: u64,
    /// `group.initial.rebalance.delay.ms`.
    initial_delay_ms: u64,
    /// `group.min.session.timeout.ms`.
    session_ms_min: u64,
}

impl Coordinator {
    /// Loads the groups from the image of the entire log. Every member gets a fresh session.
    pub(crate) fn new(image: &Image, term: u64, timers: &Timers, now_ms: u64) -> Self {
        let stored = image.consumer_groups.iter();
        let groups = stored.map(|(id, group)| (id.clone(), Group::new(id, group.clone(), now_ms)));
        Self {
            groups: groups.collect(),
            term,
            initial_delay_ms: timers.initial_rebalance_delay_ms,
            session_ms_min: timers.group_min_session_ms,
        }
    }

    /// Handles a request. `image` must include every record proposed so far.
    pub(crate) fn on_request(
        &mut self,
        token: Token,
        request: &GroupRequest,
        image: &Image,
        now_ms: u64,
        fx: &mut Effects,
    ) {
        match self.dispatch(token, request, image, now_ms, fx) {
            Ok(Some(response)) => fx.responses.push((token, response)),
            Ok(None) => {}
            Err(error) => fx.responses.push((token, request.error_response(error))),
        }
        self.groups.values_mut().for_each(|group| group.flush(fx));
    }

    /// Expires sessions and rebalance timeouts.
    pub(crate) fn tick(&mut self, now_ms: u64, fx: &mut Effects) {
        for group in self.groups.values_mut() {
            group.tick(now_ms, fx);
            group.flush(fx);
        }
    }

    /// Returns the response, or `None` if the group took responsibility for sending it.
    fn dispatch(
        &mut self,
        token: Token,
        request: &GroupRequest,
        image: &Image,
        now_ms: u64,
        fx: &mut Effects,
    ) -> Result<Option<GroupResponse>, ErrorCode> {
        Ok(Some(match request {
            GroupRequest::Join(join) => return self.join(token, join, now_ms, fx),
            GroupRequest::Sync(sender, assignments) => {
                let free = self.free_bytes();
                let group = self.group(&sender.group)?;
                group.renew_session(sender, now_ms)?;
                group.assign(&sender.member.id, assignments, free, now_ms, fx)?;
                return group.sync(token, &sender.member.id, fx);
            }
            GroupRequest::Heartbeat(sender) => {
                self.group(&sender.group)?.heartbeat(sender, now_ms)?;
                GroupResponse::Heartbeat(ErrorCode::NONE)
            }
            GroupRequest::Leave(group, members) => self.group(group)?.leave(members, now_ms, fx),
            GroupRequest::Commit(sender, committed) => {
                let group = match sender.generation {
                    ..0 => self.group_or_new(&sender.group, now_ms)?,
                    _ => self.group(&sender.group)?,
                };
                group.check_commit(sender, now_ms)?;
                offsets::commit(image, &sender.group, committed, fx)
            }
            GroupRequest::FetchOffsets(group, partitions) => {
                offsets::fetch(image, group, partitions.clone())
            }
            GroupRequest::Describe(ids) => {
                let metadata = |id| self.groups.get(id).map(|group| group.metadata.clone());
                let groups = ids.iter().map(|id| (id.clone(), metadata(id)));
                GroupResponse::Describe(ErrorCode::NONE, groups.collect())
            }
            GroupRequest::List(states) => self.list(states),
        }))
    }

    fn join(
        &mut self,
        token: Token,
        request: &JoinRequest,
        now_ms: u64,
        fx: &mut Effects,
    ) -> Result<Option<GroupResponse>, ErrorCode> {
        // A term has one coordinator, and its tokens are unique, so member IDs never repeat.
        let new_id = format!("{:.64}-{}-{token}", request.member.client_id, self.term);
        let free = self.free_bytes();
        let (earliest_ms, session_ms_min) = (now_ms + self.initial_delay_ms, self.session_ms_min);
        let group = self.group_or_new(&request.group, now_ms)?;
        group.check_join(request, session_ms_min, free)?;
        if group.metadata.members.is_empty() {
            group.earliest_join_ms = earliest_ms;
        }
        group.join(token, request, new_id, now_ms, fx)
    }

    fn list(&self, states: &BTreeSet<String>) -> GroupResponse {
        let listed = self.groups.iter().filter_map(|(id, group)| {
            let state = group.metadata.state;
            let matches = states.is_empty() || states.contains(&state.name().to_lowercase());
            matches.then(|| (id.clone(), group.metadata.protocol_type.clone(), state))
        });
        GroupResponse::List(ErrorCode::NONE, listed.collect())
    }

    fn group(&mut self, id: &str) -> Result<&mut Group, ErrorCode> {
        self.groups.get_mut(id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)
    }

    fn group_or_new(&mut self, id: &str, now_ms: u64) -> Result<&mut Group, ErrorCode> {
        if !(1..=GROUP_ID_BYTES_MAX).contains(&id.len()) {
            return Err(ErrorCode::INVALID_GROUP_ID);
        }
        if self.groups.len() >= GROUPS_MAX && !self.groups.contains_key(id) {
            return Err(ErrorCode::GROUP_MAX_SIZE_REACHED);
        }
        let new = || Group::new(id, Default::default(), now_ms);
        Ok(self.groups.entry(id.to_owned()).or_insert_with(new))
    }

    fn free_bytes(&self) -> usize {
        let used = self.groups.values().map(|group| ITEM_BYTES + group.bytes());
        STATE_BYTES_MAX.saturating_sub(used.sum())
    }
}
