//! Checks that generations and committed offsets survive the loss of the group coordinator.

use plimsoll_broker::core::messages::consumer_groups::{
    GroupRequest, GroupResponse, JoinRequest, MemberIdentity, Sender,
};
use plimsoll_broker::core::metadata::consumer_groups::{CommittedOffset, Member};

use super::*;
use crate::simulation::plan;

const GROUP: &str = "g";

fn started(seed: u64) -> Cluster {
    let mut cluster = Cluster::new(seed, plan(seed));
    cluster.set_up().unwrap();
    cluster
}

fn non_member(group: &str) -> Sender {
    Sender {
        group: group.into(),
        generation: -1,
        member: MemberIdentity::default(),
    }
}

impl Cluster {
    /// Returns the response, or `None` after a timeout.
    fn group_call(&mut self, node: NodeId, request: GroupRequest) -> Option<GroupResponse> {
        self.sim.node(node)?;
        let request = ClientRequest::ConsumerGroup(Box::new(request));
        let conn = self.request(node, Requester::Test, request);
        let has_response = |cluster: &Self| cluster.responses.contains_key(&conn);
        self.run_until(self.now() + 500, has_response).unwrap();
        match self.responses.remove(&conn)? {
            ClientResponse::ConsumerGroup(response) => Some(*response),
            other => panic!("{other:?}"),
        }
    }

    /// Joins as a new member whose session is `session_timeout_ms`.
    pub(super) fn join(
        &mut self,
        node: NodeId,
        group: &str,
        session_timeout_ms: u64,
    ) -> Option<Sender> {
        let request = GroupRequest::Join(JoinRequest {
            group: group.into(),
            member_id: String::new(),
            requires_member_id: false,
            protocol_type: "consumer".into(),
            member: Member {
                session_timeout_ms,
                rebalance_timeout_ms: session_timeout_ms,
                protocols: vec![("range".into(), Bytes::new())],
                ..Member::default()
            },
        });
        let GroupResponse::Join(joined) = self.group_call(node, request)? else {
            panic!("not a JoinGroup response")
        };
        let mut sender = non_member(group);
        (sender.generation, sender.member.id) = (joined.generation, joined.member_id);
        joined.error.is_none().then_some(sender)
    }

    fn commit_with(
        &mut self,
        node: NodeId,
        sender: &Sender,
        offset: i64,
        metadata: String,
    ) -> ErrorCode {
        let committed = CommittedOffset {
            offset,
            leader_epoch: -1,
            metadata,
        };
        let offsets = vec![(TopicPartition::new(TOPIC, 0), committed)];
        match self.group_call(node, GroupRequest::Commit(sender.clone(), offsets)) {
            Some(GroupResponse::Commit(results)) => results[0].1,
            _ => ErrorCode::REQUEST_TIMED_OUT,
        }
    }

    fn commit(&mut self, node: NodeId, sender: &Sender, offset: i64) -> bool {
        self.commit_with(node, sender, offset, String::new())
            .is_none()
    }

    /// Returns the committed offset, -1 if there is none, or `None` if the request fails.
    fn committed(&mut self, node: NodeId) -> Option<i64> {
        let response = self.group_call(node, GroupRequest::FetchOffsets(GROUP.into(), None))?;
        let GroupResponse::FetchOffsets(ErrorCode::NONE, offsets) = response else {
            return None;
        };
        let first = offsets.into_iter().find_map(|(_, committed)| committed);
        Some(first.map_or(-1, |committed| committed.offset))
    }

    /// Lets elections finish, then asks `node` for the coordinator.
    pub(super) fn find_coordinator(&mut self, node: NodeId) -> NodeId {
        self.run_until(self.now() + 2_000, |_| false).unwrap();
        match self.call(node, ClientRequest::FindCoordinator(vec![GROUP.into()])) {
            ClientResponse::FindCoordinator(_, Some((coordinator, _))) => coordinator,
            other => panic!("{other:?}"),
        }
    }

    fn power_off(&mut self, node: NodeId) {
        self.sim.kill(node, Loss::Power);
        self.invariants.forget(node);
    }
}

#[test]
fn members_and_offsets_survive_a_power_loss_of_all_nodes() {
    let mut cluster = started(0);
    let node = cluster.find_coordinator(1);
    let member = cluster.join(node, GROUP, 10_000).unwrap();
    cluster.group_call(node, GroupRequest::Sync(member.clone(), BTreeMap::new()));
    assert!(cluster.commit(node, &member, 7));
    NODES.for_each(|node| cluster.power_off(node));
    cluster.heal();
    let node = cluster.find_coordinator(1);
    assert_eq!(cluster.committed(node), Some(7));
    assert!(!cluster.commit(node, &non_member(GROUP), 8));
    assert!(cluster.commit(node, &member, 8));
}

#[test]
fn deposed_coordinator_serves_neither_fetches_nor_commits() {
    // Committing offset 1 again writes no record on the old coordinator.
    for commit in [None, Some(1), Some(3)] {
        let (mut cluster, client) = (started(0), non_member(GROUP));
        let old = cluster.find_coordinator(1);
        assert!(cluster.commit(old, &client, 1));
        // A paused node cannot notice that it has lost its quorum.
        cluster.sim.pause(old);
        for other in NODES.filter(|other| *other != old) {
            cluster.block(&[(old, other), (other, old)]);
        }
        let new = cluster.find_coordinator(old % 3 + 1);
        assert!(cluster.commit(new, &client, 2));
        cluster.sim.resume(old);
        match commit {
            Some(offset) => assert!(!cluster.commit(old, &client, offset)),
            None => assert_eq!(cluster.committed(old), None),
        }
    }
}

#[test]
fn brokers_forward_group_requests_to_dedicated_controllers() {
    let mut cluster = Cluster::new(0, plan(0));
    let controllers = (4..=6).map(|id| (id, format!("{id}:controller").into()));
    let configs = (1..=6).map(|id| NodeConfig {
        controllers: controllers.clone().collect(),
        is_broker: NODES.contains(&id),
        ..config(id, &plan(0))
    });
    cluster.sim = simulation::Cluster::new(0, timing(), configs);
    (1..=6).for_each(|node| cluster.sim.start(node));
    for (generation, victim) in (1..).step_by(2).zip([1, 4, 5, 6]) {
        cluster.find_coordinator(3);
        cluster.power_off(victim);
        let node = cluster.find_coordinator(3);
        // The previous member's expiry also takes a generation.
        assert_eq!(
            cluster.join(node, GROUP, 100).unwrap().generation,
            generation
        );
        cluster.sim.start(victim);
    }
}

#[test]
fn offsets_are_limited_and_are_deleted_with_their_topic() {
    let mut cluster = started(0);
    let node = cluster.find_coordinator(1);
    assert!(cluster.commit(node, &non_member(GROUP), 1));
    let error = (0..600)
        .map(|n| cluster.commit_with(node, &non_member(&n.to_string()), 1, "m".repeat(4_096)))
        .find(|error| !error.is_none());
    assert_eq!(error, Some(ErrorCode::INVALID_COMMIT_OFFSET_SIZE));
    assert!(cluster.commit(node, &non_member(GROUP), 2));
    cluster.call(node, ClientRequest::DeleteTopics(deletion::deletion()));
    assert!(!cluster.commit(node, &non_member(GROUP), 3));
    assert_eq!(cluster.committed(node), Some(-1));
}

#[test]
fn offsets_and_generations_never_go_back_under_faults() {
    let (mut commits, mut joins) = (0, 0);
    for seed in 0..40 {
        let mut cluster = started(seed);
        cluster.faults = true;
        cluster.sim.set_latency(latency(true));
        cluster.set_timer(1, FAULT);
        let (mut known, mut generation) = (-1, 0);
        for offset in 0..200 {
            cluster.run_until(cluster.now() + 10, |_| false).unwrap();
            let node = cluster.rng.random_range(NODES);
            if let Some(read) = cluster.committed(node) {
                assert!(read >= known, "seed {seed}: offset {read} after {known}");
                known = read;
            }
            if cluster.commit(node, &non_member(GROUP), offset) {
                (known, commits) = (offset, commits + 1);
            }
            if let Some(member) = cluster.join(node, "rebalancing", 20) {
                assert!(member.generation > generation, "seed {seed}");
                (generation, joins) = (member.generation, joins + 1);
            }
        }
        cluster.heal();
        let node = cluster.find_coordinator(1);
        assert!(cluster.committed(node) >= Some(known), "seed {seed}");
    }
    assert!(commits.min(joins) > 400, "{commits} commits, {joins} joins");
}
