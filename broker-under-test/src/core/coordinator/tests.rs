//! Tests of the rebalance protocol. The simulation tests cover replication and offsets.

use bytes::Bytes;

use super::*;
use crate::core::messages::consumer_groups::{JoinResponse, MemberIdentity, Sender};
use crate::core::metadata::consumer_groups::Member;

const SESSION_MS: u64 = 1_000;
const REBALANCE_MS: u64 = 5_000;

/// A coordinator whose records commit immediately.
struct Fixture {
    coordinator: Coordinator,
    image: Image,
    now_ms: u64,
    token: Token,
    responses: BTreeMap<Token, GroupResponse>,
}

fn timers(initial_rebalance_delay_ms: u64) -> Timers {
    Timers {
        initial_rebalance_delay_ms,
        group_min_session_ms: SESSION_MS,
        ..Timers::default()
    }
}

fn request(id: &str, instance_id: Option<&str>) -> JoinRequest {
    JoinRequest {
        group: "g".into(),
        member_id: id.into(),
        requires_member_id: false,
        protocol_type: "consumer".into(),
        member: Member {
            instance_id: instance_id.map(Into::into),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: REBALANCE_MS,
            protocols: vec![("range".into(), Bytes::new())],
            ..Member::default()
        },
    }
}

fn sender(joined: &JoinResponse) -> Sender {
    let (id, instance_id) = (joined.member_id.clone(), None);
    Sender {
        group: "g".into(),
        generation: joined.generation,
        member: MemberIdentity { id, instance_id },
    }
}

/// Returns the assignment that [`Fixture::sync`] gives a member, which is its ID.
fn assigned(joined: &JoinResponse) -> GroupResponse {
    GroupResponse::Sync(ErrorCode::NONE, joined.member_id.clone().into())
}

impl Fixture {
    fn new() -> Self {
        let image = Image::default();
        Self {
            coordinator: Coordinator::new(&image, 1, &timers(0), 0),
            image,
            now_ms: 0,
            token: 0,
            responses: BTreeMap::new(),
        }
    }

    /// Returns a group that waits for assignments, its leader and a dynamic follower.
    fn joined(leader_instance: Option<&str>) -> (Self, JoinResponse, JoinResponse) {
        let mut test = Self::new();
        let first = test.join(request("", leader_instance));
        let waiting = test.send(GroupRequest::Join(request("", None)));
        let leader = test.join(request(&first.member_id, leader_instance));
        let follower = test.join_response(waiting);
        (test, leader, follower)
    }

    fn stable(leader_instance: Option<&str>) -> (Self, JoinResponse, JoinResponse) {
        let (mut test, leader, follower) = Self::joined(leader_instance);
        test.sync(&leader);
        (test, leader, follower)
    }

    fn apply(&mut self, fx: Effects) {
        for record in fx.records {
            self.image.apply(self.image.applied + 1, Some(record));
        }
        for (token, response) in fx.responses {
            assert_eq!(self.responses.insert(token, response), None);
        }
    }

    fn send(&mut self, request: GroupRequest) -> Token {
        let mut fx = Effects::default();
        self.token += 1;
        self.coordinator
            .on_request(self.token, &request, &self.image, self.now_ms, &mut fx);
        self.apply(fx);
        self.token
    }

    /// Advances the time while `alive` sends heartbeats.
    fn wait(&mut self, ms: u64, alive: &JoinResponse) {
        for _ in 0..ms / 100 {
            self.heartbeat(sender(alive));
            self.now_ms += 100;
            let mut fx = Effects::default();
            self.coordinator.tick(self.now_ms, &mut fx);
            self.apply(fx);
        }
    }

    fn fail_over(&mut self) {
        self.coordinator = Coordinator::new(&self.image, 2, &timers(0), self.now_ms);
    }

    fn join(&mut self, request: JoinRequest) -> JoinResponse {
        let token = self.send(GroupRequest::Join(request));
        self.join_response(token)
    }

    fn join_response(&self, token: Token) -> JoinResponse {
        match self.responses.get(&token) {
            Some(GroupResponse::Join(response)) => response.clone(),
            other => panic!("{other:?}"),
        }
    }

    fn sync(&mut self, joined: &JoinResponse) -> Token {
        let ids = joined.members.iter().map(|(member, _)| member.id.clone());
        let assignments = ids.map(|id| (id.clone(), id.into())).collect();
        self.send(GroupRequest::Sync(sender(joined), assignments))
    }

    fn heartbeat(&mut self, sender: Sender) -> ErrorCode {
        let token = self.send(GroupRequest::Heartbeat(sender));
        match &self.responses[&token] {
            GroupResponse::Heartbeat(error) => *error,
            other => panic!("{other:?}"),
        }
    }

    fn commit_error(&mut self, sender: &Sender) -> Option<ErrorCode> {
        let group = self.coordinator.group("g").unwrap();
        group.check_commit(sender, self.now_ms).err()
    }
}

#[test]
fn follower_waits_for_the_leaders_assignment() {
    let (mut test, leader, follower) = Fixture::joined(None);
    assert_eq!((leader.generation, leader.members.len()), (2, 2));
    assert_eq!((follower.generation, follower.members.len()), (2, 0));
    let waiting = test.sync(&follower);
    assert_eq!(test.responses.get(&waiting), None);
    test.sync(&leader);
    assert_eq!(test.responses[&waiting], assigned(&follower));
}

#[test]
fn retried_first_join_adds_one_member() {
    let (mut test, mut first) = (Fixture::new(), request("", None));
    first.requires_member_id = true;
    let lost = test.join(first.clone());
    assert_eq!(lost.error, ErrorCode::MEMBER_ID_REQUIRED);
    let id = test.join(first).member_id;
    let joined = test.join(request(&id, None));
    assert_eq!(joined.members.len(), 1);
    test.wait(SESSION_MS, &joined);
    let late = test.join(request(&lost.member_id, None));
    assert_eq!(late.error, ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn follower_starts_a_rebalance_only_with_a_new_subscription() {
    let (mut test, leader, follower) = Fixture::stable(None);
    let mut rejoin = request(&follower.member_id, None);
    assert_eq!(test.join(rejoin.clone()), follower);
    // A cooperative member does this after it has revoked partitions.
    rejoin.member.protocols[0].1 = "fewer partitions".into();
    test.send(GroupRequest::Join(rejoin));
    assert_eq!(
        test.heartbeat(sender(&leader)),
        ErrorCode::REBALANCE_IN_PROGRESS
    );
}

#[test]
fn only_the_current_generation_can_commit() {
    let (mut test, leader, follower) = Fixture::stable(None);
    let mut outsider = sender(&leader);
    (outsider.generation, outsider.member) = (-1, MemberIdentity::default());
    test.wait(SESSION_MS, &follower);
    let unknown = Some(ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(test.commit_error(&sender(&leader)), unknown);
    assert_eq!(test.commit_error(&outsider), unknown);
    assert_eq!(test.commit_error(&sender(&follower)), None);
    let next = sender(&test.join(request(&follower.member_id, None)));
    assert_eq!(
        test.commit_error(&sender(&follower)),
        Some(ErrorCode::ILLEGAL_GENERATION)
    );
    assert_eq!(
        test.commit_error(&next),
        Some(ErrorCode::REBALANCE_IN_PROGRESS)
    );
    test.send(GroupRequest::Leave("g".into(), vec![next.member]));
    assert_eq!(test.commit_error(&outsider), None);
}

#[test]
fn rebalance_timeout_removes_only_dynamic_members() {
    for (instance_id, members) in [(None, 1), (Some("a"), 2)] {
        let (mut test, stalled, follower) = Fixture::stable(instance_id);
        test.send(GroupRequest::Leave(
            "g".into(),
            vec![sender(&follower).member],
        ));
        let waiting = test.send(GroupRequest::Join(request("", None)));
        test.wait(REBALANCE_MS - 100, &stalled);
        assert_eq!(test.responses.get(&waiting), None);
        test.wait(100, &stalled);
        assert_eq!(test.join_response(waiting).members.len(), members);
    }
}

#[test]
fn leader_that_never_syncs_is_removed() {
    let (mut test, leader, follower) = Fixture::joined(None);
    let waiting = test.sync(&follower);
    test.wait(REBALANCE_MS, &leader);
    let rejoin = GroupResponse::Sync(ErrorCode::REBALANCE_IN_PROGRESS, Bytes::new());
    assert_eq!(test.responses[&waiting], rejoin);
    let next = test.join(request(&follower.member_id, None));
    assert_eq!(next.leader, follower.member_id);
}

#[test]
fn restarted_static_member_keeps_its_assignment_and_fences_the_old_process() {
    let (mut test, old, follower) = Fixture::stable(Some("a"));
    let new = test.join(request("", Some("a")));
    assert_eq!(new.generation, old.generation);
    test.fail_over();
    let synced = test.sync(&new);
    assert_eq!(test.responses[&synced], assigned(&old));
    assert_eq!(test.heartbeat(sender(&follower)), ErrorCode::NONE);
    let mut zombie = sender(&old);
    zombie.member.instance_id = Some("a".into());
    assert_eq!(
        test.commit_error(&zombie),
        Some(ErrorCode::FENCED_INSTANCE_ID)
    );
}

#[test]
fn failover_during_a_rebalance_does_not_reuse_the_generation() {
    let (mut test, leader, follower) = Fixture::joined(None);
    test.fail_over();
    test.wait(SESSION_MS, &follower);
    let next = test.join(request(&follower.member_id, None));
    assert_eq!(next.generation, leader.generation + 1);
}

#[test]
fn rejected_join_does_not_disturb_the_group() {
    let (mut test, leader, _) = Fixture::stable(None);
    for (protocol, bytes, error) in [
        ("sticky", 0, ErrorCode::INCONSISTENT_GROUP_PROTOCOL),
        ("range", STATE_BYTES_MAX, ErrorCode::GROUP_MAX_SIZE_REACHED),
    ] {
        let mut join = request("", None);
        join.member.protocols = vec![(protocol.into(), vec![0; bytes].into())];
        assert_eq!(test.join(join).error, error);
    }
    assert_eq!(test.heartbeat(sender(&leader)), ErrorCode::NONE);
}

#[test]
fn members_that_join_during_the_initial_delay_share_the_first_generation() {
    let mut test = Fixture::new();
    test.coordinator = Coordinator::new(&test.image, 1, &timers(500), 0);
    let tokens = [0, 499].map(|now_ms| {
        test.now_ms = now_ms;
        test.send(GroupRequest::Join(request("", None)))
    });
    assert!(test.responses.is_empty());
    let mut fx = Effects::default();
    test.coordinator.tick(500, &mut fx);
    test.apply(fx);
    assert_eq!(
        tokens.map(|token| test.join_response(token).generation),
        [1, 1]
    );
}
