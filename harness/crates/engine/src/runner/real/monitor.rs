//! The monitor, which polls every node for the whole run.
//!
//! Systems differ only in how a node is asked, which is a [`Probe`]. What the probes report goes to the
//! session, which merges the views of the nodes and records their changes in the history.

use std::time::{Duration, Instant};

use super::transport::{Message, Messages, Poll};
use crate::client::{ClientError, NodeRole};
use crate::session::{Event, NodeIndex, NodeReport, TopicReport};

/// Spawns a task that calls [`watch`] for each probe of a cluster.
pub type Monitor = Box<dyn FnOnce(&Messages)>;

/// One way to ask one node for its state. Faults must not affect its connections.
pub trait Probe {
    /// Runs before each poll. Its time does not count toward the age of the report.
    fn prepare(&mut self) -> impl Future<Output = ()> {
        async {}
    }

    /// Asks the node once. A node that does not respond is an observation too.
    ///
    /// # Errors
    /// Only for a harness failure, which ends the run.
    fn poll(&mut self) -> impl Future<Output = anyhow::Result<Probed>>;

    /// Returns the pause before the next poll.
    fn interval(&self) -> Duration;
}

/// What one poll found. A report is `None` if the node did not respond.
pub enum Probed {
    /// The node's replicas.
    Replicas(Option<NodeReport>),
    /// The topics that the node knows.
    Topics(Option<TopicReport>),
    /// The role of a node in a system without partitions.
    Role {
        /// The role that it claims.
        role: Result<NodeRole, ClientError>,
        /// The same claim, as if the system had one partition.
        report: Option<NodeReport>,
    },
}

/// Polls `node` with `probe` until the run ends.
pub async fn watch(node: NodeIndex, mut probe: impl Probe, messages: Messages) {
    // Sending fails only after the run has ended, which also ends the loop.
    let send = |message| drop(messages.send(message));
    while !messages.is_closed() {
        probe.prepare().await;
        let started = Instant::now();
        let poll = |report| {
            Message::Poll(Poll {
                node,
                started,
                report,
            })
        };
        match probe.poll().await {
            Ok(Probed::Replicas(report)) => send(poll(report)),
            Ok(Probed::Topics(report)) => send(Message::Event(Event::Topics { node, report })),
            Ok(Probed::Role { role, report }) => {
                send(poll(report));
                send(Message::Event(Event::Role { node, result: role }));
            }
            Err(failure) => return send(Message::Failed(failure.to_string())),
        }
        tokio::time::sleep(probe.interval()).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc::unbounded_channel;

    use super::*;

    /// Gives the results in reverse order.
    struct Scripted(Vec<anyhow::Result<Probed>>);

    impl Probe for Scripted {
        async fn poll(&mut self) -> anyhow::Result<Probed> {
            self.0.pop().unwrap()
        }

        fn interval(&self) -> Duration {
            Duration::ZERO
        }
    }

    #[tokio::test]
    async fn a_silent_node_is_reported_and_a_harness_failure_ends_the_polls() {
        let (messages, mut received) = unbounded_channel();
        let results = vec![
            Err(anyhow::anyhow!("no sockets")),
            Ok(Probed::Replicas(None)),
        ];
        watch(2, Scripted(results), messages).await;
        let first = received.recv().await;
        assert!(matches!(
            first,
            Some(Message::Poll(Poll {
                node: 2,
                report: None,
                ..
            }))
        ));
        let second = received.recv().await;
        assert!(matches!(second, Some(Message::Failed(reason)) if reason == "no sockets"));
        assert!(received.recv().await.is_none());
    }
}
