//! Recreates the topic if no broker has a replica of some partition after the faults are healed.
//!
//! This happens when in-memory brokers are killed, or when a NATS cluster forgets a stream.
//! Recreating the topic lets the final read complete, so that the missing records are reported as lost.

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::error_code::{
    INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
};
use plimsoll_checkers::history::events::TopicGone;
use plimsoll_engine::session::Phase;
use plimsoll_kafka_client::messages::{Request, Response};

use super::{Cx, LogWorkload, Reply};

/// How long the topic must be missing. A restarted broker needs time to load its replicas.
const MISSING_NS: u64 = 3_000_000_000;
const TIMEOUT_MS: u64 = 3000;

impl LogWorkload {
    /// Sends CreateTopics if the topic has been missing for long enough.
    pub(super) fn recreate_missing_topic(&mut self, cx: &mut Cx) {
        let now_ns = cx.now_ns;
        let missing = cx.cluster.missing_partitions();
        let all_respond = cx.cluster.oldest_report_ns().is_some();
        let controllers = cx.settings.brokers().count()..cx.settings.nodes.len();
        let asks_controller =
            !all_respond && missing.len() == self.partitions() && !controllers.is_empty();
        if missing.is_empty() || !(all_respond || asks_controller) {
            self.final_phases.topic_missing_since = None;
            return;
        }
        let since = *self.final_phases.topic_missing_since.get_or_insert(now_ns);
        if now_ns < since + MISSING_NS {
            return;
        }
        self.final_phases.topic_missing_since = Some(now_ns);
        self.final_phases.recreated = missing;
        let client = self.setup_client();
        let request = Request::CreateTopic(self.config.topic.clone());
        // Brokers may never join controllers that have lost their metadata.
        let node = if asks_controller {
            controllers.start + self.next_setup_attempt() % controllers.len()
        } else {
            self.next_setup_node(cx)
        };
        cx.send(client, node, request, TIMEOUT_MS);
    }

    /// Records the loss of the topic if CreateTopics confirms that it did not exist. A controller
    /// checks whether the topic exists before it counts the brokers.
    pub(super) fn on_topic_recreated(&self, result: &Reply, cx: &mut Cx) {
        let was_absent = matches!(
            result,
            Ok(Response::TopicCreated {
                // A controller refuses a new topic while too few brokers are registered.
                code: 0 | INVALID_REPLICATION_FACTOR | INVALID_REPLICA_ASSIGNMENT,
                ..
            })
        );
        if was_absent && cx.phase() == Phase::Settle {
            let keys = &self.final_phases.recreated;
            let gone = TopicGone {
                topic: self.config.topic.name.clone(),
                keys: keys.clone(),
                is_whole_topic: keys.len() == self.partitions(),
            };
            cx.record(gone.to_op());
        }
    }
}
