//! Runs a [`Client`] with one thread per network namespace and one task per connection.
//!
//! A socket belongs to the namespace of the thread that creates it. Running the whole client on
//! such a thread puts a library's sockets behind the lab's partitions without its cooperation.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use plimsoll_nemesis::lab::Netns;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::client_thread;
use super::clock::HistoryClock;
use super::connection::LazyConnection;
use super::transport::{
    ClientNetwork, LocalFuture, Message, Messages, Transport, spawn_supervised,
};
use crate::client::{Client, ClientError};
use crate::session::{ClientId, Event, NodeIndex, Payload};
use crate::system::NodeSpec;

struct Call {
    client: ClientId,
    node: NodeIndex,
    request: Payload,
    timeout: Duration,
}

/// The connections of all logical clients. Its threads end when it is dropped.
pub struct ClientPool<C> {
    client: Arc<C>,
    nodes: Vec<NodeSpec>,
    /// The thread of each client id. The last entry serves all higher ids.
    threads: Vec<UnboundedSender<Call>>,
}

impl<C: Client> ClientPool<C> {
    /// Creates a pool that connects to `nodes`, given in the session's order.
    pub fn new(client: Arc<C>, nodes: Vec<NodeSpec>) -> Self {
        Self {
            client,
            nodes,
            threads: Vec::new(),
        }
    }

    fn spawn_threads(&mut self, network: &ClientNetwork, messages: &Messages) -> io::Result<()> {
        for client in 0..=network.clients.len() {
            let name = |client| network.netns(client).map(Netns::name);
            let thread = match (0..client).find(|other| name(*other) == name(client)) {
                Some(other) => self.threads[other].clone(),
                None => self.spawn(network.netns(client), messages)?,
            };
            self.threads.push(thread);
        }
        Ok(())
    }

    fn spawn(
        &self,
        netns: Option<&Netns>,
        messages: &Messages,
    ) -> io::Result<UnboundedSender<Call>> {
        let (sender, calls) = unbounded_channel();
        let client = Arc::clone(&self.client);
        let nodes = self.nodes.clone();
        client_thread::spawn(netns, "invoke", messages, async move |messages| {
            dispatch(client, nodes, calls, messages).await;
        })?;
        Ok(sender)
    }
}

impl<C: Client> Transport for ClientPool<C> {
    fn start<'a>(
        &'a mut self,
        network: &'a ClientNetwork,
        messages: &'a Messages,
        _: HistoryClock,
    ) -> LocalFuture<'a, Result<(), String>> {
        let result = self.spawn_threads(network, messages);
        Box::pin(async {
            result.map_err(|error| format!("the harness could not start its clients: {error}"))
        })
    }

    fn send(&mut self, client: ClientId, node: NodeIndex, request: Payload, timeout: Duration) {
        if let Some(thread) = self.threads.get(client).or(self.threads.last()) {
            // A thread that has ended has already reported a harness failure.
            let _ = thread.send(Call {
                client,
                node,
                request,
                timeout,
            });
        }
    }

    fn stop(self: Box<Self>) -> LocalFuture<'static, ()> {
        Box::pin(async {})
    }
}

async fn dispatch<C: Client>(
    client: Arc<C>,
    nodes: Vec<NodeSpec>,
    mut calls: UnboundedReceiver<Call>,
    messages: Messages,
) {
    let mut tasks = HashMap::new();
    while let Some(call) = calls.recv().await {
        let Some(node) = nodes.get(call.node) else {
            let reason = format!(
                "the workload sent a request to node index {}, but there are only {} nodes",
                call.node,
                nodes.len()
            );
            let _ = messages.send(Message::Failed(reason));
            return;
        };
        let task = tasks.entry((call.client, call.node)).or_insert_with(|| {
            let (sender, calls) = unbounded_channel();
            let connection = LazyConnection::new(Arc::clone(&client), node.clone());
            spawn_supervised(messages.clone(), serve(connection, calls, messages.clone()));
            sender
        });
        let _ = task.send(call);
    }
}

async fn serve<C: Client>(
    mut connection: LazyConnection<C>,
    mut calls: UnboundedReceiver<Call>,
    messages: Messages,
) {
    while let Some(call) = calls.recv().await {
        let result = match call.request.downcast::<C::Request>() {
            Ok(request) => {
                connection
                    .call(call.timeout, async move |client, open, timeout| {
                        client.invoke(open, *request, timeout).await
                    })
                    .await
            }
            Err(_) => Err(ClientError::Harness(
                "the workload's request type does not match the client".to_owned(),
            )),
        };
        let _ = messages.send(match result {
            Err(ClientError::Harness(reason)) => Message::Failed(reason),
            result => Message::Event(Event::reply(call.client, result)),
        });
    }
}
