//! The interfaces through which the real runner reaches the nodes.

use std::pin::Pin;
use std::time::{Duration, Instant};

use plimsoll_nemesis::lab::Netns;
use tokio::sync::mpsc::UnboundedSender;

use super::HistoryClock;
use crate::session::{ClientId, Event, NodeIndex, NodeReport, Payload};

/// An input of the runner's event loop.
pub enum Message {
    /// An event for the session.
    Event(Event),
    /// The result of polling a node, which becomes an [`Event::Node`].
    Poll(Poll),
    /// A harness failure, which ends the run.
    Failed(String),
}

/// A finished poll of one node.
pub struct Poll {
    /// The polled node.
    pub node: NodeIndex,
    /// When the first request was about to be sent. The report is not older than this.
    pub started: Instant,
    /// `None` if the node did not respond.
    pub report: Option<NodeReport>,
}

impl Poll {
    /// Returns the event that is recorded at `now`. The poll lasts until then, including its wait
    /// in the queue, because the checkers take its start to be that long before its record.
    pub(super) fn into_event(self, now: Instant) -> Event {
        let nanos = now.saturating_duration_since(self.started).as_nanos();
        let took_ms = u64::try_from(nanos.div_ceil(1_000_000)).unwrap_or(u64::MAX);
        Event::Node {
            node: self.node,
            report: self.report.map(|report| NodeReport { took_ms, ..report }),
        }
    }
}

/// The sender of the runner's inputs. Sending fails only after the run has ended.
pub type Messages = UnboundedSender<Message>;

/// A future that stays on the runner's thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Delivers a session's requests. [`ClientPool`](super::ClientPool) implements it for any client.
pub trait Transport {
    /// Starts threads or processes. An error is a harness failure.
    fn start<'a>(
        &'a mut self,
        network: &'a ClientNetwork,
        messages: &'a Messages,
        clock: HistoryClock,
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

/// Spawns `task` on this thread and reports a panic as a harness failure.
pub fn spawn_supervised(messages: Messages, task: impl Future<Output = ()> + 'static) {
    let task = tokio::task::spawn_local(task);
    tokio::task::spawn_local(async move {
        if let Err(error) = task.await {
            let _ = messages.send(Message::Failed(format!("the client's {error}")));
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poll_lasts_until_it_is_recorded() {
        let started = Instant::now();
        let poll = Poll {
            node: 0,
            started,
            report: Some(NodeReport::default()),
        };
        let event = poll.into_event(started + Duration::from_micros(20_001));
        assert!(matches!(event, Event::Node { report: Some(it), .. } if it.took_ms == 21));
    }
}
