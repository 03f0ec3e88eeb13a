//! Setup: creates the topic and waits until every side knows the partition leaders.

use plimsoll_checkers::history::error_code;
use plimsoll_engine::session::{ClientId, NodeIndex, Phase, TimerKind, key};
use plimsoll_kafka_client::messages::topic_creation::{CreationError, TopicCreation};
use plimsoll_kafka_client::messages::{Metadata, Request, Response};

use super::{Cx, LogWorkload, MS, Reply};

const RETRY_NS: u64 = 15 * MS;
const TIMEOUT_MS: u64 = 3000;

/// The progress of setup.
#[derive(Debug, Default)]
pub struct Setup {
    creation: TopicCreation,
    attempts: usize,
    /// The most brokers that a Metadata response has listed.
    live_brokers: usize,
    /// The node last contacted and its response or error, reported if setup times out.
    last: Option<(NodeIndex, String)>,
}

impl LogWorkload {
    pub(super) fn setup_client(&self) -> ClientId {
        self.workers.len() + self.sides.len()
    }

    pub(super) fn setup_timeout_error(&self, cx: &Cx) -> (String, Option<NodeIndex>) {
        let limit = cx.settings.setup_limit_ms / 1000;
        let awaited = match (self.config.topic_exists, cx.cluster.first_not_in_sync()) {
            (false, _) => "could not create a topic".to_owned(),
            (true, Some(behind)) if self.config.starts_settled && self.knows_leaders() => {
                format!("did not get all replicas in sync: {behind}")
            }
            (true, _) => "did not elect leaders".to_owned(),
        };
        let node = self.setup.last.as_ref().map(|(node, _)| *node);
        let summary = match &self.setup.last {
            Some((node, summary)) => {
                format!("last response from {}: {summary}", cx.cluster.name(*node))
            }
            None => "no node responded".to_owned(),
        };
        let reason = format!("the cluster {awaited} within {limit} s; {summary}");
        (reason, node)
    }

    pub(super) fn knows_leaders(&self) -> bool {
        let partitions = self.config.topic.partitions;
        self.sides
            .iter()
            .all(|side| side.knows_all_leaders(partitions))
    }

    /// Counts the brokers in a Metadata response, and saves a summary of it in case setup times out.
    pub(super) fn note_setup_metadata(&mut self, node: NodeIndex, result: &Reply, cx: &Cx) {
        if let Ok(Response::Metadata(metadata)) = result {
            self.setup.live_brokers = self.setup.live_brokers.max(metadata.brokers.len());
        }
        if cx.phase() != Phase::Setup || !self.config.topic_exists {
            return;
        }
        let summary = match result {
            Ok(Response::Metadata(metadata)) => self.summary(metadata),
            Ok(_) => "unexpected response type".to_owned(),
            Err(error) => error.message().to_owned(),
        };
        self.setup.last = Some((node, summary));
    }

    fn summary(&self, metadata: &Metadata) -> String {
        let topic = &self.config.topic.name;
        let leaderless = metadata
            .partitions
            .iter()
            .find(|partition| partition.leader < 0);
        let mut summary = if metadata.partitions.is_empty() {
            format!(
                "it has no partition of {topic} ({})",
                error_code::name(metadata.code)
            )
        } else if let Some(partition) = leaderless {
            let key = key(topic, partition.partition);
            format!("{key} has no leader ({})", error_code::name(partition.code))
        } else {
            format!(
                "it reports leaders for {} partitions",
                metadata.partitions.len()
            )
        };
        if let Some(broker) = metadata.unknown_brokers.first() {
            summary.push_str(&format!(
                "; it advertises {broker}, which is not a node of this cluster"
            ));
        }
        summary
    }

    fn setup_node(&self, attempt: usize, cx: &Cx) -> usize {
        attempt % cx.settings.brokers().count().max(1)
    }

    /// Returns the next broker in round-robin order.
    pub(super) fn next_setup_node(&mut self, cx: &Cx) -> usize {
        let attempt = self.next_setup_attempt();
        self.setup_node(attempt, cx)
    }

    pub(super) fn next_setup_attempt(&mut self) -> usize {
        self.setup.attempts += 1;
        self.setup.attempts - 1
    }

    /// Sends CreateTopics to the next broker, unless the topic exists.
    pub(super) fn create_topic(&mut self, cx: &mut Cx) {
        if self.config.topic_exists || cx.phase() != Phase::Setup {
            return;
        }
        if self.may_leave_out_brokers(cx) {
            return self.create_topic_later(cx);
        }
        let node = self.next_setup_node(cx);
        let request = Request::CreateTopic(self.config.topic.clone());
        let client = self.setup_client();
        cx.send(client, node, request, TIMEOUT_MS);
    }

    /// Returns whether a controller could accept the topic now, and place it only on the brokers that have
    /// registered so far.
    fn may_leave_out_brokers(&self, cx: &Cx) -> bool {
        let (topic, brokers) = (&self.config.topic, cx.settings.brokers().count());
        let has_choice = usize::try_from(topic.replication_factor).is_ok_and(|n| n < brokers);
        has_choice && topic.broker_racks.is_empty() && self.setup.live_brokers < brokers
    }

    fn create_topic_later(&self, cx: &mut Cx) {
        let timer = TimerKind::Client(self.setup_client());
        cx.timers.set(timer, cx.now_ns + RETRY_NS);
    }

    pub(super) fn setup_reply(&mut self, result: Reply, cx: &mut Cx) {
        if cx.phase() != Phase::Setup {
            return self.on_topic_recreated(&result, cx);
        }
        let node = self.setup_node(self.setup.attempts.saturating_sub(1), cx);
        let summary = match self
            .setup
            .creation
            .interpret(&self.config.topic.name, result)
        {
            Ok(()) => {
                self.config.topic_exists = true;
                return (0..self.sides.len()).for_each(|side| self.schedule_refresh(side, cx));
            }
            Err(CreationError::InvalidOptions(reason) | CreationError::Permanent(reason)) => {
                return cx.fail(reason, None);
            }
            Err(CreationError::Retriable(reason)) => reason,
        };
        self.setup.last = Some((node, summary));
        self.create_topic_later(cx);
    }
}
