//! Puts a relay in front of each dependency, inside its own container.
//!
//! The application keeps the addresses that the compose file gives it, and the faults are the same as
//! those on a forwarded port.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context;
use plimsoll_engine::forward::{DependencyNemesis, Gate};
use plimsoll_engine::mutex::lock;
use plimsoll_nemesis::lab::{Attachment, Netns, original_destination, redirect_incoming};
use tokio::net::{TcpListener, TcpStream};

use super::connect::connect;

const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// The instance that last started with each address. Clones share their contents.
#[derive(Clone, Default)]
pub(crate) struct Addresses(Arc<Mutex<BTreeMap<IpAddr, String>>>);

impl Addresses {
    /// Notes that a container has started. A broker can take over the address of a stopped instance.
    pub(crate) fn assign(&self, name: &str, attachment: &Attachment) {
        for addr in attachment.addresses.values() {
            if name.starts_with("app-") {
                lock(&self.0).insert((*addr).into(), name.to_owned())
            } else {
                lock(&self.0).remove(&(*addr).into())
            };
        }
    }
}

/// Starts the relays of `services`, given the main processes of their containers.
pub(crate) fn intercept(
    services: &[(String, Vec<i32>)],
    instances: &Addresses,
) -> anyhow::Result<DependencyNemesis> {
    let mut gates = Vec::new();
    for (service, pids) in services {
        let gate = Arc::new(Gate::new(service));
        for pid in pids {
            let listener = Netns::from_process(service, Ipv4Addr::UNSPECIFIED, *pid)
                .and_then(|netns| netns.within(redirect_incoming))
                .with_context(|| format!("cannot intercept the connections to {service}, which needs NAT in nftables; to test without faults on that service, label it plimsoll.ignore=true"))?;
            listener.set_nonblocking(true)?;
            let listener = TcpListener::from_std(listener)?;
            tokio::spawn(serve(listener, *pid, Arc::clone(&gate), instances.clone()));
        }
        gates.push(gate);
    }
    Ok(DependencyNemesis::new(gates))
}

async fn serve(listener: TcpListener, pid: i32, gate: Arc<Gate>, instances: Addresses) {
    loop {
        match listener.accept().await {
            Ok((client, peer)) => drop(tokio::spawn(relay(
                client,
                peer,
                pid,
                Arc::clone(&gate),
                instances.clone(),
            ))),
            Err(_) => tokio::time::sleep(ACCEPT_BACKOFF).await,
        }
    }
}

/// The client sees any error as a closed connection.
async fn relay(
    client: TcpStream,
    peer: SocketAddr,
    pid: i32,
    gate: Arc<Gate>,
    instances: Addresses,
) -> anyhow::Result<()> {
    let destination = original_destination(&client)?;
    // A connection to the relay's own port would be relayed to itself forever.
    anyhow::ensure!(destination.port() != client.local_addr()?.port());
    let service = connect(pid, destination).await?;
    // An instance can connect before the harness has learned its address.
    let instance = || lock(&instances.0).get(&peer.ip()).cloned();
    Ok(gate.relay(&instance, client, service).await?)
}
