//! Sends forged peer requests with extreme terms and epochs, inconsistent entries and unknown
//! brokers. No node may crash, and the quorum must stay available.

use plimsoll_broker::core::ids::ReplicaId;
use plimsoll_broker::core::messages::PeerRequest;
use plimsoll_broker::core::messages::fetch::Follower;
use plimsoll_broker::core::messages::peer::{
    AlterPartition, AppendRequest, BrokerHeartbeat, Entry, GroupLeader, Registration, VoteRequest,
};

use super::*;

const FORGERIES: usize = 300;

impl Cluster {
    /// Returns either a plausible or an extreme value for a term, index or epoch.
    fn number(&mut self) -> u64 {
        let near = self
            .nodes()
            .map(|node| node.image().applied)
            .max()
            .unwrap_or(0);
        match self.rng.random_range(0..6) {
            0 => u64::MAX,
            1 => u64::MAX - 1,
            2 => 1 << 63,
            3 => 0,
            _ => self.rng.random_range(0..near + 3),
        }
    }

    fn small_number(&mut self) -> i32 {
        i32::try_from(self.number() >> 33).unwrap_or(i32::MAX)
    }

    fn entries(&mut self) -> Vec<Entry> {
        let count = self.rng.random_range(0..4);
        let entry = |cluster: &mut Self| Entry {
            term: cluster.number(),
            data: match cluster.rng.random_range(0..2) {
                0 => Bytes::new(),
                _ => Bytes::from_static(&[0xff; 9]),
            },
        };
        (0..count).map(|_| entry(self)).collect()
    }

    fn forged(&mut self) -> PeerRequest {
        let node = self.rng.random_range(-1..5);
        let (tp, topic_id) = (
            TopicPartition::new(TOPIC, 0),
            self.nodes().find_map(|node| node.image().id_of(TOPIC)),
        );
        let topic_id = topic_id.unwrap_or(0);
        let group = ReplicaId {
            tp: tp.clone(),
            topic_id,
        };
        let vote = VoteRequest {
            pre: self.rng.random(),
            term: self.number(),
            candidate: node,
            last_index: self.number(),
            last_term: self.number(),
        };
        let append = AppendRequest {
            term: self.number(),
            leader: node,
            prev_index: self.number(),
            prev_term: self.number(),
            entries: self.entries(),
            commit: 0,
        };
        match self.rng.random_range(0..11) {
            0 => PeerRequest::Vote(vote),
            1 => PeerRequest::GroupVote(group, vote),
            2 => PeerRequest::Append(append),
            3 => PeerRequest::GroupAppend(group, append),
            4 => PeerRequest::Observe {
                after: self.number(),
            },
            5 => PeerRequest::Register(Registration {
                // Avoid real node IDs: registering one is indistinguishable from a restart.
                node: node.min(0) - 1,
                incarnation: self.number(),
                client_addr: "nowhere".into(),
                replication_addr: "nowhere".into(),
                clean_epoch: Some(self.number()),
                has_no_logs: false,
                damaged: Vec::new(),
                accepted: Vec::new(),
            }),
            6 => PeerRequest::Heartbeat(BrokerHeartbeat {
                node,
                broker_epoch: self.number(),
                applied: self.number(),
                wants_to_stop: false,
            }),
            7 => PeerRequest::AlterPartition(AlterPartition {
                node,
                broker_epoch: self.number(),
                tp,
                topic_id,
                leader_epoch: self.small_number(),
                partition_epoch: self.small_number(),
                isr: vec![(node, self.number())],
            }),
            8 => PeerRequest::GroupLeader(GroupLeader {
                replica_id: group,
                leader: node,
                term: self.small_number(),
            }),
            9 => PeerRequest::Keepalive(Follower {
                node,
                broker_epoch: self.number(),
            }),
            _ => {
                let mut fetch = read_from(&tp, i64::try_from(self.number() >> 1).unwrap());
                fetch.follower = Some(Follower {
                    node,
                    broker_epoch: self.number(),
                });
                PeerRequest::Fetch(fetch)
            }
        }
    }

    fn run_with_forged_requests(&mut self) -> Result<usize, String> {
        self.set_up()?;
        self.faults = true;
        self.set_timer(1, CLIENT);
        for _ in 0..FORGERIES {
            let request = self.forged();
            let node = self.rng.random_range(NODES);
            let conn = self.sim.attach(node);
            self.sim.request(conn, 1, Request::Peer(request));
            self.run_until(self.now() + 10, |_| false)?;
        }
        self.settle()
    }
}

#[test]
fn forged_requests_do_not_crash_nodes_or_stall_the_quorum() {
    for seed in 0..crate::simulation::seeds() / 4 {
        let mode = ["isr", "raft"][usize::try_from(seed % 2).unwrap()];
        let plan = RunSetup {
            mode,
            ..crate::simulation::plan(seed)
        };
        let mut cluster = Cluster::new(seed, plan);
        if let Err(what) = cluster.run_with_forged_requests() {
            panic!("seed {seed}: {what}");
        }
    }
}
