//! Refreshes each side's metadata periodically, and sooner after a client error.

use plimsoll_engine::session::{NodeIndex, Phase, TimerKind};
use plimsoll_kafka_client::messages::{Request, Response};

use super::metadata::REFRESH_GAP_NS;
use super::{ClientBehavior, Cx, LogWorkload, MS, Reply};

const METADATA_TIMEOUT_MS: u64 = 500;

impl LogWorkload {
    fn metadata_timer(&self, side: usize) -> TimerKind {
        TimerKind::Client(self.workers.len() + side)
    }

    /// Returns the side's next broker, passing over those that have left the cluster.
    pub(super) fn next_broker(&mut self, side: usize, cx: &Cx) -> NodeIndex {
        let brokers = cx.settings.brokers().count();
        let mut turns = (0..brokers).map(|_| self.sides[side].next_node(brokers));
        let listed = turns.find(|node| !cx.cluster.is_unlisted(*node));
        listed.unwrap_or(0)
    }

    /// Requests metadata from the side's next broker.
    pub(super) fn refresh(&mut self, side: usize, cx: &mut Cx) {
        let timer = self.metadata_timer(side);
        let now_ns = cx.now_ns;
        let metadata = &mut self.sides[side];
        if metadata.in_flight || cx.phase().is_over() {
            return;
        }
        metadata.in_flight = true;
        metadata.requested_ns = now_ns;
        let suspect = metadata.suspect.take();
        let mut node = self.next_broker(side, cx);
        if Some(node) == suspect {
            node = self.next_broker(side, cx);
        }
        self.sides[side].requested_node = node;
        let client = self.workers.len() + side;
        let request = Request::Metadata;
        cx.send(client, node, request, METADATA_TIMEOUT_MS);
        cx.timers.clear(timer);
    }

    pub(super) fn metadata_reply(&mut self, side: usize, result: Reply, cx: &mut Cx) {
        let queried = self.sides[side].requested_node;
        self.note_setup_metadata(queried, &result, cx);
        let queried_id = cx.cluster.node(queried).map(|node| node.id);
        let metadata = &mut self.sides[side];
        metadata.in_flight = false;
        let soon = match result {
            Ok(Response::Metadata(response)) => {
                if response.partitions.is_empty()
                    && let Some(id) = queried_id
                {
                    metadata.forget_led_by(id);
                }
                metadata.update(response.topic_id, response.partitions);
                !metadata.knows_all_leaders(self.config.topic.partitions)
            }
            _ => true,
        };
        let requested_ns = metadata.requested_ns;
        let wait = if soon {
            REFRESH_GAP_NS
        } else if cx.phase() == Phase::Setup {
            ClientBehavior::EAGER.metadata_age_ms * MS
        } else {
            (self.config.behavior.metadata_age_ms * MS).max(REFRESH_GAP_NS)
        };
        cx.timers.set(
            self.metadata_timer(side),
            (requested_ns + wait).max(cx.now_ns),
        );
    }

    /// Schedules a refresh, because `node` did not serve a request of `worker`.
    pub(super) fn refresh_after_error(
        &mut self,
        worker: usize,
        node: Option<NodeIndex>,
        cx: &mut Cx,
    ) {
        let side = self.workers[worker].side;
        // After a timeout, Java closes that connection and asks a broker to which it still has one.
        // An isolated leader would name itself again, and cost a second timeout.
        if self.config.behavior.is_like_java {
            self.sides[side].suspect = node;
        }
        self.schedule_refresh(side, cx);
    }

    /// Schedules a refresh as soon as the minimum interval allows.
    pub(super) fn schedule_refresh(&mut self, side: usize, cx: &mut Cx) {
        let metadata = &self.sides[side];
        if !metadata.in_flight {
            let at = (metadata.requested_ns + REFRESH_GAP_NS).max(cx.now_ns);
            cx.timers.set(self.metadata_timer(side), at);
        }
    }
}
