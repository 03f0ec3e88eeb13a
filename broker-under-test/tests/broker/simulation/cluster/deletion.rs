//! Deletes and recreates a topic while a node is down (KIP-516).

use plimsoll_broker::core::messages::delete_topics::{DeleteTopicsRequest, TopicToDelete};

use super::*;

const RECORDS: i64 = 5;

impl Cluster {
    /// Fills a topic, recreates it while node 3 is down, and restarts node 3 with its old log. All
    /// replicas must end up with only the new records.
    pub fn delete_and_create_while_a_node_is_down(&mut self) -> Result<(), String> {
        self.set_up()?;
        self.fill(RECORDS, &[1, 2, 3])?;
        self.sim.kill(3, Loss::Process);
        self.request(
            1,
            Requester::Consumer,
            ClientRequest::DeleteTopics(deletion()),
        );
        self.wait_until("topic deletion", |cluster| {
            let is_deleted = |node: &Node| node.replicas().is_empty();
            cluster.nodes().all(is_deleted) && cluster.disk(1).logs.is_empty()
        })?;
        // Invariants are tracked by topic name, so reset them for the new topic.
        self.invariants = Invariants::default();
        if self.disk(3).logs.is_empty() {
            return Err("node 3 has lost its log while it was down".to_owned());
        }
        self.request(
            1,
            Requester::Creator,
            ClientRequest::CreateTopics(creation()),
        );
        self.wait_until("topic creation", |cluster| {
            cluster.nodes().all(|node| node.replicas().len() == 2)
        })?;
        // Write more records than the old log has, in the same epoch. By offsets and epochs alone,
        // the old log then looks like a prefix of the new one.
        self.fill(RECORDS + 1, &[1, 2])?;
        self.sim.start(3);
        self.wait_until("replica convergence", |cluster| {
            cluster.has_converged() && cluster.logs_end_at(RECORDS + 1, &[1, 2, 3])
        })?;
        self.check_healed()
    }

    /// Produces `records` records per partition and waits until all `nodes` have them.
    fn fill(&mut self, records: i64, nodes: &[NodeId]) -> Result<(), String> {
        self.wait_until("leaders", |cluster| {
            let leads = |replica: &Replica| replica.is_leader();
            let led = |node: &Node| {
                node.replicas()
                    .values()
                    .filter(|replica| leads(replica))
                    .count()
            };
            cluster.nodes().map(led).sum::<usize>() == 2
        })?;
        for n in 0..records * i64::from(PARTITIONS) {
            let partition = i32::try_from(n % i64::from(PARTITIONS)).unwrap();
            let tp = TopicPartition::new(TOPIC, partition);
            let leader = self.leader_of(&tp).ok_or("no leader")?;
            self.next_value += 1;
            let value = Bytes::from(self.next_value.to_string());
            let request = ProduceRequest {
                acks: -1,
                timeout_ms: 5_000,
                partitions: vec![(tp.clone(), BatchBuilder::plain(0).build(&[&value]))],
            };
            let requester = Requester::Producer {
                tp,
                acks: -1,
                value,
            };
            self.request(leader, requester, ClientRequest::Produce(request));
        }
        self.wait_until("replication", |cluster| cluster.logs_end_at(records, nodes))
    }

    fn wait_until(&mut self, what: &str, done: impl Fn(&Self) -> bool) -> Result<(), String> {
        if self.run_until(self.now() + HEAL_MS_MAX, done)? {
            Ok(())
        } else {
            Err(format!("timed out waiting for {what}: {}", self.describe()))
        }
    }
}

pub(super) fn deletion() -> DeleteTopicsRequest {
    DeleteTopicsRequest {
        topics: vec![TopicToDelete {
            name: Some(TOPIC.to_owned()),
            id: 0,
        }],
        timeout_ms: 5_000,
    }
}

/// Builds a request with explicit assignments, since automatic placement skips offline nodes.
fn creation() -> CreateTopicsRequest {
    CreateTopicsRequest {
        topics: vec![NewTopic {
            name: TOPIC.to_owned(),
            partitions: -1,
            replication_factor: -1,
            assignments: vec![(0, vec![1, 2, 3]), (1, vec![3, 1, 2])],
            configs: Vec::new(),
        }],
        validate_only: false,
        timeout_ms: 5_000,
    }
}
