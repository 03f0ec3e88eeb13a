//! Extends the network partitions between containers to the clients that are pinned to a node.
//!
//! Those clients run on the host, and each node's have a gateway port of their own. The gateway passes
//! on no bytes while their node is cut off from a broker, so they see a timeout and never a refusal.

use std::collections::BTreeMap;
use std::io;
use std::pin::pin;
use std::time::Duration;

use plimsoll_nemesis::faults::{ClusterView, FaultKind, NodePair, Plane};
use plimsoll_nemesis::inject::{HealReport, InjectError, Injection, Nemesis, Targets};
use plimsoll_nemesis::schedule::PlannedFault;
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::sync::watch;

/// How often a new connection checks whether its client still waits.
const WAIT_INTERVAL: Duration = Duration::from_millis(20);

/// The blocked links of each active fault, by fault id.
type Cuts = BTreeMap<u64, Vec<NodePair>>;

/// The partitions that affect clients. Clones share them.
#[derive(Clone)]
pub(crate) struct ClientCuts(watch::Sender<Cuts>);

impl Default for ClientCuts {
    fn default() -> Self {
        Self(watch::Sender::new(Cuts::new()))
    }
}

impl ClientCuts {
    /// Returns the link between the clients that are pinned to the node `home`, and `broker`.
    pub(crate) fn link(&self, home: &str, broker: &str) -> ClientLink {
        ClientLink {
            cuts: self.clone(),
            ends: (home.to_owned(), broker.to_owned()),
        }
    }

    /// Returns a nemesis that applies the partitions of `nodes` to the clients too.
    pub(crate) fn following(&self, nodes: Box<dyn Nemesis>) -> Box<dyn Nemesis> {
        let cuts = self.clone();
        Box::new(WithClients { nodes, cuts })
    }

    fn add(&self, id: u64, links: Vec<NodePair>) {
        self.0.send_modify(|cuts| _ = cuts.insert(id, links));
    }

    fn remove(&self, id: u64) {
        self.0.send_modify(|cuts| _ = cuts.remove(&id));
    }
}

/// The path from the clients of one node to one broker.
pub(crate) struct ClientLink {
    cuts: ClientCuts,
    ends: NodePair,
}

impl ClientLink {
    /// Waits until the link is up. If `client` gives up first, the broker never sees its connection.
    pub(crate) async fn admit(&self, client: &TcpStream) -> io::Result<()> {
        while self.is_cut() {
            // Also waiting for writability makes `ready` return at once, even if the client has
            // sent nothing.
            let state = client
                .ready(Interest::READABLE | Interest::WRITABLE)
                .await?;
            if state.is_read_closed() {
                return Err(io::ErrorKind::TimedOut.into());
            }
            tokio::time::sleep(WAIT_INTERVAL).await;
        }
        Ok(())
    }

    /// Runs `transfer`, and suspends it whenever the link is cut.
    pub(crate) async fn carry<T>(&self, transfer: impl Future<Output = T>) -> T {
        let mut transfer = pin!(transfer);
        let mut changes = self.cuts.0.subscribe();
        loop {
            let is_up = !self.is_cut();
            tokio::select! {
                biased;
                // This never fails, because the link holds a sender.
                _ = changes.changed() => {}
                result = &mut transfer, if is_up => return result,
            }
        }
    }

    /// TCP needs both directions, so a one-way partition counts too.
    fn is_cut(&self) -> bool {
        let (home, broker) = &self.ends;
        let cuts = self.cuts.0.borrow();
        let mut links = cuts.values().flatten();
        links.any(|(from, to)| (from, to) == (home, broker) || (from, to) == (broker, home))
    }
}

struct WithClients {
    nodes: Box<dyn Nemesis>,
    cuts: ClientCuts,
}

impl Nemesis for WithClients {
    fn kinds(&self) -> Vec<FaultKind> {
        self.nodes.kinds()
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        self.nodes.start(planned, view, targets)
    }

    fn is_pending(&mut self, id: u64, targets: &mut Targets) -> bool {
        self.nodes.is_pending(id, targets)
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let injection = self.nodes.inject(planned, view, targets)?;
        if let Injection::Installed(verified) = &injection
            && planned.fault.plane() == Some(Plane::All)
        {
            self.cuts.add(planned.id, verified.cuts.clone());
        }
        Ok(injection)
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        let report = self.nodes.heal(id, targets);
        self.cuts.remove(id);
        report
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use tokio::io::AsyncWriteExt;
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    fn cut_between_n1_and_n3() -> ClientCuts {
        let cuts = ClientCuts::default();
        cuts.add(1, vec![("n3".to_owned(), "n1".to_owned())]);
        cuts
    }

    #[tokio::test]
    async fn a_transfer_across_a_cut_stalls_until_the_heal() {
        let cuts = cut_between_n1_and_n3();
        assert_eq!(cuts.link("n1", "n2").carry(ready(7)).await, 7);
        let link = cuts.link("n1", "n3");
        let mut transfer = pin!(link.carry(ready(7)));
        assert!(timeout(WAIT_INTERVAL, &mut transfer).await.is_err());
        cuts.remove(1);
        assert_eq!(transfer.await, 7);
    }

    #[tokio::test]
    async fn a_connection_that_is_abandoned_during_a_cut_is_never_admitted() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        let mut client = TcpStream::connect(addr).await.unwrap();
        let (accepted, _) = listener.accept().await.unwrap();
        client.write_all(b"request").await.unwrap();
        let link = cut_between_n1_and_n3().link("n1", "n3");
        let mut admission = pin!(link.admit(&accepted));
        assert!(timeout(WAIT_INTERVAL, &mut admission).await.is_err());
        drop(client);
        assert!(admission.await.is_err());
    }
}
