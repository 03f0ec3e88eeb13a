//! Routes the requests of the log workload to our own client or to a client library.

use std::sync::Arc;
use std::time::Duration;

use plimsoll_engine::runner::real::{
    ClientNetwork, ClientPool, HistoryClock, LocalFuture, Messages, Transport, spawn_supervised,
};
use plimsoll_engine::session::{ClientId, NodeIndex, Payload};
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::Request;
use plimsoll_nemesis::schedule::script::ClientsAction;

use super::changing_topics::ChangingTopics;
use super::producers::{LibraryPlan, Producers};

/// Sends the producers' records through a client library, if any, and other requests directly.
///
/// Records bypass the pool's tasks, because the order check requires that the library receives them
/// in the order of their invocations.
pub struct LogTransport {
    pool: ClientPool<KafkaClient>,
    /// Separate pools, each with the ids of its clients.
    workers: Vec<(ClientPool<KafkaClient>, Vec<ClientId>)>,
    library: Option<LibraryPlan>,
    producers: Producers,
    /// The runner's inputs, once the run has begun.
    messages: Option<Messages>,
    changing_topics: Option<(ChangingTopics, KafkaClient)>,
}

impl LogTransport {
    /// Creates the transport. The library's processes start with the run.
    pub fn new(client: KafkaClient, library: Option<LibraryPlan>) -> Self {
        let nodes = client.nodes().to_vec();
        Self {
            pool: ClientPool::new(Arc::new(client), nodes),
            workers: Vec::new(),
            library,
            producers: Producers::default(),
            messages: None,
            changing_topics: None,
        }
    }

    /// Makes the library also write to `topics`, which `client` changes.
    #[must_use]
    pub fn with_changing_topics(mut self, topics: ChangingTopics, client: KafkaClient) -> Self {
        self.changing_topics = Some((topics, client));
        self
    }

    /// Makes the producers and consumers with these `ids` use `client`, such as one for a proxy.
    /// Setup, metadata requests and the final read keep the original client.
    #[must_use]
    pub fn with_workers(mut self, client: KafkaClient, ids: Vec<ClientId>) -> Self {
        let nodes = client.nodes().to_vec();
        let pool = ClientPool::new(Arc::new(client), nodes);
        self.workers.push((pool, ids));
        self
    }
}

impl Transport for LogTransport {
    fn start<'a>(
        &'a mut self,
        network: &'a ClientNetwork,
        messages: &'a Messages,
        clock: HistoryClock,
    ) -> LocalFuture<'a, Result<(), String>> {
        Box::pin(async move {
            self.messages = Some(messages.clone());
            let changing_topics = self.changing_topics.take();
            if let Some(library) = &self.library {
                let started = Producers::start(library, network, messages).await;
                self.producers = started.map_err(|error| error.to_string())?;
                if let Some(((topics, client), queue)) = changing_topics.zip(self.producers.first())
                {
                    spawn_supervised(messages.clone(), topics.run(client, queue, library.format));
                }
            }
            for (pool, _) in &mut self.workers {
                pool.start(network, messages, clock).await?;
            }
            self.pool.start(network, messages, clock).await
        })
    }

    fn send(&mut self, client: ClientId, node: NodeIndex, request: Payload, timeout: Duration) {
        if let Some(action) = request.downcast_ref::<ClientsAction>()
            && let Some(messages) = &self.messages
        {
            return self.producers.control(client, *action, messages.clone());
        }
        match request.downcast_ref() {
            Some(Request::Produce(produce)) if self.producers.serves(client) => {
                self.producers.send(client, produce.clone())
            }
            _ => match self
                .workers
                .iter_mut()
                .find(|(_, ids)| ids.contains(&client))
            {
                Some((pool, _)) => pool.send(client, node, request, timeout),
                None => self.pool.send(client, node, request, timeout),
            },
        }
    }

    fn stop(self: Box<Self>) -> LocalFuture<'static, ()> {
        Box::pin(self.producers.stop())
    }
}
