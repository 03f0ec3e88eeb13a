//! The interfaces through which the real runner reaches the nodes.

use std::pin::Pin;
use std::time::{Duration, Instant};

use plimsoll_nemesis::lab::Netns;
use tokio::sync::mpsc::UnboundedSender;

use crate::session::{ClientId, Event, NodeIndex, Payload};

/// An input of the runner's event loop.
pub enum Message {
    /// An event for the session.
    Event(Event),
    /// An [`Event::Node`], and when it was sent. Its wait in the queue counts as part of the poll,
    /// or the state would seem newer than it is.
    Poll(Event, Instant),
    /// A harness failure, which ends the run.
    Failed(String),
}

/// The sender of the runner's inputs. Sending fails only after the run has ended.
pub type Messages = UnboundedSender<Message>;

/// Spawns the tasks that poll the nodes and send [`Event::Node`].
pub type Monitor = Box<dyn FnOnce(&Messages)>;

/// A future that stays on the runner's thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Delivers a session's requests. [`ClientPool`](super::ClientPool) implements it for any client.
pub trait Transport {
    /// Starts threads or processes. An error is a harness failure.
    fn start<'a>(
        &'a mut self,
        network: &'a ClientNetwork,
        messages: &'a Messages,
    ) -> LocalFuture<'a, Result<(), String>>;

    /// Sends a request. Its result arrives later as an [`Event::Reply`].
    fn send(&mut self, client: ClientId, node: NodeIndex, request: Payload, timeout: Duration);

    /// Shuts down gracefully.
    fn stop(self: Box<Self>) -> LocalFuture<'static, ()>;
}

/// The network namespace of each client. It is empty for runs outside the lab.
#[derive(Clone, Debug, Default)]
pub struct ClientNetwork {
    /// Namespaces by client id.
    pub clients: Vec<Netns>,
    /// The namespace of all other clients, which is never partitioned.
    pub unpinned: Option<Netns>,
}

impl ClientNetwork {
    /// Returns the namespace in which `client` opens its connections.
    pub fn netns(&self, client: ClientId) -> Option<&Netns> {
        self.clients.get(client).or(self.unpinned.as_ref())
    }
}

/// Returns the milliseconds since `start`, rounded up.
pub fn took_ms(start: Instant) -> u64 {
    u64::try_from(start.elapsed().as_millis()).map_or(u64::MAX, |ms| ms + 1)
}

/// Spawns `task` on this thread and reports a panic as a harness failure.
pub(crate) fn spawn_supervised(messages: Messages, task: impl Future<Output = ()> + 'static) {
    let task = tokio::task::spawn_local(task);
    tokio::task::spawn_local(async move {
        if let Err(error) = task.await {
            let _ = messages.send(Message::Failed(format!("the client's {error}")));
        }
    });
}
