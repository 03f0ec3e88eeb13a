//! Creates and observes the topics of the user's clients.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use plimsoll_checkers::history::error_code::{
    self, COORDINATOR_NOT_AVAILABLE, NOT_CONTROLLER, TOPIC_ALREADY_EXISTS,
    UNKNOWN_TOPIC_OR_PARTITION,
};
use plimsoll_checkers::history::events::topic_of;
use plimsoll_engine::Client;
use plimsoll_engine::session::{NodeIndex, ObservedCluster, PartitionState};
use plimsoll_engine::tasks::TaskContext;
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::groups::{CoordinatorKey, GroupRequest, GroupResponse};
use plimsoll_kafka_client::messages::{NewTopic, Request, Response};
use tokio::time::{Instant, sleep};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);
const DELETION_TIMEOUT: Duration = Duration::from_secs(5);

/// Access to all topics of a cluster, over connections that faults do not affect.
pub struct Topics {
    /// A client for any one of the topics.
    pub client: KafkaClient,
    /// The run.
    pub tasks: TaskContext,
}

impl Topics {
    pub(super) async fn call(
        &self,
        topic: &str,
        node: NodeIndex,
        request: Request,
    ) -> Result<Response> {
        let client = self.client.with_topic(topic);
        let response =
            Box::pin(client.invoke(&mut client.connection(node), request, TIMEOUT)).await;
        response.map_err(|error| anyhow!("{}", error.message()))
    }

    pub(super) fn deadline(&self) -> Instant {
        Instant::now() + Duration::from_millis(self.tasks.settings().settle_limit_ms)
    }

    /// Waits until `find` returns something for observations that are newer than the call. Returns `None`
    /// at the settle limit.
    pub async fn observe<T: Send + 'static>(
        &self,
        find: impl Fn(&ObservedCluster) -> Option<T> + Clone + Send + 'static,
    ) -> Option<T> {
        let (since_ns, deadline) = (self.tasks.now_ns(), self.deadline());
        while Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            let find = find.clone();
            let fresh = move |cluster: &mut ObservedCluster| {
                if cluster.was_polled_since(since_ns) {
                    find(cluster)
                } else {
                    None
                }
            };
            if let Some(found) = self.tasks.with_cluster(fresh).await {
                return Some(found);
            }
        }
        None
    }

    /// Like [`Self::observe`] for a condition. Returns whether it came to hold.
    async fn wait_until(
        &self,
        holds: impl Fn(&ObservedCluster) -> bool + Clone + Send + 'static,
    ) -> bool {
        let find = move |cluster: &ObservedCluster| if holds(cluster) { Some(()) } else { None };
        self.observe(find).await.is_some()
    }

    /// Waits until every broker serves and every ISR is full, and returns whether that happened.
    pub async fn await_health(&self) -> bool {
        let is_healthy = |cluster: &ObservedCluster| {
            cluster.are_all_serving() && cluster.first_not_in_sync().is_none()
        };
        self.wait_until(is_healthy).await
    }

    /// Returns the partitions of a topic in order, or none if no broker has reported it.
    pub async fn describe(&self, name: &str) -> Vec<Option<PartitionState>> {
        let name = name.to_owned();
        self.observe(move |cluster| Some(states(cluster, &name)))
            .await
            .unwrap_or_default()
    }

    /// Creates a topic unless it exists, and waits for its leaders.
    ///
    /// # Errors
    /// If the cluster rejects the topic, or has not created it by the settle limit.
    pub async fn create(&self, topic: NewTopic) -> Result<Vec<Option<PartitionState>>> {
        let count = match self
            .ask_controller(&topic.name, Request::CreateTopic(topic.clone()))
            .await?
        {
            (0, _) => usize::try_from(topic.partitions).unwrap_or(1),
            (TOPIC_ALREADY_EXISTS, _) => 1,
            (code, message) => bail!("{}: {message}", error_code::name(code)),
        };
        let led = move |cluster: &ObservedCluster| {
            let states = states(cluster, &topic.name);
            let is_led = |known: &Option<PartitionState>| {
                known.as_ref().is_some_and(|state| state.leader_confirms)
            };
            (states.len() >= count && states.iter().all(is_led)).then_some(states)
        };
        self.observe(led)
            .await
            .ok_or_else(|| anyhow!("its partitions got no leaders"))
    }

    /// Returns the names of the topics, except internal ones and the run's own.
    pub async fn names(&self) -> BTreeSet<String> {
        let mut names = self.tasks.with_cluster(|cluster| names(cluster)).await;
        names.remove(&self.tasks.settings().topic);
        names
    }

    /// Deletes the topics that are not `kept`, and waits a few seconds for them to disappear. A topic
    /// that is still there then is not an error.
    ///
    /// # Errors
    /// If the cluster refuses.
    pub async fn delete_except(&self, kept: &BTreeSet<String>) -> Result<()> {
        let doomed = &self.names().await - kept;
        for name in &doomed {
            let (code, _) = self.ask_controller(name, Request::DeleteTopic).await?;
            ensure!(
                matches!(code, 0 | UNKNOWN_TOPIC_OR_PARTITION),
                "cannot delete {name}: {}",
                error_code::name(code)
            );
        }
        let gone = self.wait_until(move |cluster| names(cluster).is_disjoint(&doomed));
        // A client that was left open can create a topic again at once.
        let _ = tokio::time::timeout(DELETION_TIMEOUT, gone).await;
        Ok(())
    }

    /// Returns the name of the broker that coordinates `key`.
    ///
    /// # Errors
    /// If the cluster refuses, or has no coordinator by the settle limit.
    pub async fn coordinator(&self, key: CoordinatorKey) -> Result<String> {
        let request = Request::Group(GroupRequest::FindCoordinator(key));
        let accept = |response| match response {
            Response::Group(GroupResponse::Coordinator(broker)) => Some(Ok(broker.id)),
            // The first request makes Kafka create its internal topic.
            Response::Group(GroupResponse::Error(code)) if code != COORDINATOR_NOT_AVAILABLE => {
                Some(Err(anyhow!("{}", error_code::name(code))))
            }
            _ => None,
        };
        let found = self
            .ask(&self.tasks.settings().topic, request, accept)
            .await;
        let id = found.context("no broker named one")??;
        let name = move |cluster: &mut ObservedCluster| {
            Some(cluster.name(cluster.node_index(id)?).to_owned())
        };
        let name = self.tasks.with_cluster(name).await;
        name.with_context(|| format!("no broker has the id {id}"))
    }

    /// Returns the consumer groups that the serving brokers coordinate.
    pub async fn groups(&self) -> BTreeSet<String> {
        let (settings, mut groups) = (self.tasks.settings(), BTreeSet::new());
        for node in 0..settings.brokers().count() {
            if self.is_serving(node).await
                && let Ok(Response::Group(GroupResponse::Groups(listed))) = self
                    .call(&settings.topic, node, Request::Group(GroupRequest::List))
                    .await
            {
                groups.extend(listed);
            }
        }
        groups
    }

    /// Creates or deletes a topic, and returns the error code and message.
    async fn ask_controller(&self, topic: &str, request: Request) -> Result<(i16, String)> {
        let accept = |response| match response {
            Response::TopicCreated { code, message } if code != NOT_CONTROLLER => {
                Some((code, message))
            }
            Response::TopicDeleted { code } if code != NOT_CONTROLLER => {
                Some((code, String::new()))
            }
            _ => None,
        };
        let result = self.ask(topic, request, accept).await;
        result.context("no controller responded")
    }

    /// Asks the serving brokers in turn, until `accept` takes a response or the settle limit has passed.
    async fn ask<T>(
        &self,
        topic: &str,
        request: Request,
        accept: impl Fn(Response) -> Option<T>,
    ) -> Option<T> {
        let (brokers, deadline) = (self.tasks.settings().brokers().count(), self.deadline());
        for node in (0..brokers).cycle() {
            if Instant::now() >= deadline {
                break;
            }
            sleep(POLL_INTERVAL).await;
            if self.is_serving(node).await
                && let Ok(response) = self.call(topic, node, request.clone()).await
                && let Some(result) = accept(response)
            {
                return Some(result);
            }
        }
        None
    }

    async fn is_serving(&self, node: NodeIndex) -> bool {
        let is_serving =
            move |cluster: &mut ObservedCluster| cluster.is_serving(cluster.name(node));
        self.tasks.with_cluster(is_serving).await
    }
}

/// A partition has no state while none of its brokers is running.
fn states(cluster: &ObservedCluster, topic: &str) -> Vec<Option<PartitionState>> {
    let existing = BTreeSet::from_iter(cluster.partitions().map(|(number, _)| number));
    let exists = |number: &i32| existing.contains(number);
    let numbers = (0..).map_while(|index| cluster.number(topic, index).filter(exists));
    numbers
        .map(|number| cluster.partition_state(number))
        .collect()
}

fn names(cluster: &ObservedCluster) -> BTreeSet<String> {
    cluster
        .partitions()
        .map(|(_, key)| topic_of(&key).to_owned())
        .collect()
}
