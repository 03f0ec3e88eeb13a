//! Polls the ids, partition counts and settings of topics, over connections that faults do not affect.
//!
//! A poll is one Metadata and one DescribeConfigs request. No error ends the run: the probe of the
//! replicas reports a broker that cannot be tested.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use plimsoll_checkers::history::error_code::UNKNOWN_TOPIC_OR_PARTITION;
use plimsoll_checkers::history::events::{TopicConfig, TopicState};
use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::runner::real::{Probe, Probed};
use plimsoll_engine::session::{NodeIndex, TopicReport};

use super::focus::Focus;
use crate::connection::{Connection, ConnectionContext, REMOTE_TIMEOUT};
use crate::messages::{Request, Response};

const INTERVAL: Duration = Duration::from_millis(500);
const STEADY_INTERVAL: Duration = Duration::from_secs(5);
/// An existing cluster has other users.
const REMOTE_INTERVAL: Duration = Duration::from_secs(1);

/// Polls one broker's view.
pub(super) struct TopicProbe {
    shared: Arc<ConnectionContext>,
    connection: Connection,
    focus: Focus,
    /// The last reported settings. They stand in while the broker withholds those of a topic.
    configs: BTreeMap<String, TopicConfig>,
}

impl Probe for TopicProbe {
    async fn poll(&mut self) -> anyhow::Result<Probed> {
        Ok(Probed::Topics(self.report().await))
    }

    fn interval(&self) -> Duration {
        match self.shared.nodes.directory() {
            Some(_) => REMOTE_INTERVAL,
            None if self.focus == Focus::SteadyTopic => STEADY_INTERVAL,
            None => INTERVAL,
        }
    }
}

impl TopicProbe {
    pub fn new(shared: Arc<ConnectionContext>, node: NodeIndex, focus: Focus) -> Self {
        Self {
            connection: Connection::new(Arc::clone(&shared), node),
            shared,
            focus,
            configs: BTreeMap::new(),
        }
    }

    async fn report(&mut self) -> Option<TopicReport> {
        let mut topics = self.topics().await?;
        if !topics.is_empty() {
            let request = Request::TopicConfigs(topics.keys().cloned().collect());
            match self.send(request).await {
                Ok(Response::TopicConfigs(configs)) => self.configs.extend(configs),
                Err(TransportError::Connection(_)) => return None,
                _ => {}
            }
        }
        self.configs.retain(|name, _| topics.contains_key(name));
        for (name, state) in &mut topics {
            state.config = self.configs.get(name).cloned().unwrap_or_default();
        }
        Some(topics)
    }

    /// Returns the topics without their settings. A broker that lists no brokers has no metadata yet.
    async fn topics(&mut self) -> Option<TopicReport> {
        let request = if self.focus == Focus::AllTopics {
            Request::Cluster { topics: true }
        } else {
            Request::Metadata
        };
        let state = |id, partitions| TopicState {
            id,
            partitions,
            config: TopicConfig::default(),
        };
        match self.send(request).await.ok()? {
            Response::Cluster(mut cluster) if !cluster.brokers.is_empty() => {
                let each = cluster.topics.into_iter().map(|(name, partitions)| {
                    let id = cluster.topic_ids.remove(&name);
                    (name, state(id, partitions.len()))
                });
                Some(each.collect())
            }
            Response::Metadata(metadata) if !metadata.brokers.is_empty() => {
                let own = state(metadata.topic_id, metadata.partitions.len());
                match metadata.code {
                    0 => Some(TopicReport::from([(self.shared.topic.clone(), own)])),
                    UNKNOWN_TOPIC_OR_PARTITION => Some(TopicReport::new()),
                    _ => None,
                }
            }
            _ => None,
        }
    }

    async fn send(&mut self, request: Request) -> Result<Response, TransportError> {
        let result = self.connection.call(&request, REMOTE_TIMEOUT).await;
        if let Err(TransportError::Connection(_)) = result {
            self.connection.close();
        }
        result
    }
}
