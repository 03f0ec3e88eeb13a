//! Finds the brokers, controllers and ZooKeeper servers among a project's containers, and waits
//! until they form a cluster. It never connects to other containers.

mod probe;
mod route;
mod server;
#[cfg(test)]
mod tests;
mod topology;
mod two_clusters;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{anyhow, bail, ensure};
use plimsoll_engine::usage::usage_error;
use plimsoll_kafka_client::Security;

pub use self::route::Route;
use self::server::Server;
pub use self::topology::{Member, Topology};
pub(crate) use self::two_clusters::swap_clusters;
use super::docker::docker;
use super::helper::{Helper, Request, Snapshot};
use super::inspect::{ContainerInfo, inspect, inspect_one};
use super::interrupt::Interrupt;
use super::zookeeper;

const KAFKA_PORT: u16 = 9092;
const TIMEOUT: Duration = Duration::from_secs(300);
/// How long to wait when nothing suggests that a broker is starting.
const NO_BROKER_TIMEOUT: Duration = Duration::from_secs(30);
/// A new SASL user takes a moment to reach every broker.
const REJECTION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(150);
const INSPECT_INTERVAL: Duration = Duration::from_secs(2);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(20);
/// Some files rely on a restart policy until ZooKeeper is up, so a few crashes are normal.
const RESTARTS_MAX: i64 = 5;
const NO_BROKER: &str = "no container runs a Kafka broker; for a broker that is not recognized, set the label plimsoll.client-port";

/// A search for the cluster among some containers.
pub(crate) struct Discovery<'a> {
    /// The names of the containers.
    pub names: &'a [String],
    /// Whether they have a mirror, and so two clusters.
    pub has_mirror: bool,
    /// Whether they are those of a copy, so that plimsoll may start them.
    pub is_disposable: bool,
    pub security: &'a Security,
    pub helper: &'a Helper,
    pub interrupt: &'a Interrupt,
}

/// The state at which a wait ends.
#[derive(Clone, Copy)]
enum Goal<'a> {
    /// The brokers form a cluster.
    Serving,
    /// The brokers form a cluster, or these services have formatted their storage.
    Formatted(&'a BTreeSet<String>),
}

impl Discovery<'_> {
    /// Waits until the containers form a cluster.
    pub(crate) fn wait(&self) -> anyhow::Result<Topology> {
        self.wait_until(Goal::Serving, REJECTION_TIMEOUT)?
    }

    /// Like [`Self::wait`], but returns `None` once a broker rejects our credentials. A job may have yet to
    /// create the user.
    pub(crate) fn wait_for_brokers(&self) -> anyhow::Result<Option<Topology>> {
        Ok(self.wait_until(Goal::Serving, Duration::ZERO)?.ok())
    }

    /// Waits only until the data directories of the `nodes`, which are services, exist. The result may have
    /// no open ports.
    pub(crate) fn wait_for_data(
        &self,
        nodes: &BTreeSet<String>,
    ) -> anyhow::Result<Option<Topology>> {
        Ok(self
            .wait_until(Goal::Formatted(nodes), Duration::ZERO)?
            .ok())
    }

    /// Waits until `goal` is reached. The inner error means that a broker has rejected our TLS or
    /// SASL settings for `rejection_limit`.
    fn wait_until(
        &self,
        goal: Goal<'_>,
        rejection_limit: Duration,
    ) -> anyhow::Result<anyhow::Result<Topology>> {
        let started = Instant::now();
        let (mut inspected_at, mut reported_at) = (started, started);
        let mut rejected_at = None;
        let mut containers = self.inspect(started)?;
        loop {
            self.interrupt.check()?;
            let inventory =
                Inventory::new(with_snapshots(&containers, self.helper)?, self.security)?;
            inventory.check_containers()?;
            if let Goal::Formatted(nodes) = goal
                && inventory.is_formatted(nodes)
            {
                return Ok(Ok(Topology::as_configured(inventory.members)));
            }
            let is_starting = !inventory.starting.is_empty();
            let has_work = !inventory.members.is_empty() || is_starting;
            let timeout = if has_work { TIMEOUT } else { NO_BROKER_TIMEOUT };
            let reason = match inventory.probe(self.has_mirror, self.helper)? {
                Ok(topology) => return Ok(Ok(topology)),
                Err(reason) => reason,
            };
            if probe::is_rejection(&reason)
                && rejected_at.get_or_insert_with(Instant::now).elapsed() >= rejection_limit
            {
                return Ok(Err(reason));
            }
            let has_exited = |container: &ContainerInfo| container.status == "exited";
            if started.elapsed() > timeout || containers.iter().all(has_exited) {
                let hint = "; if it is not a node, label it plimsoll.ignore=true";
                let reason = anyhow!("{reason:#}{}", if is_starting { hint } else { "" });
                return Err(not_ready(&containers, started.elapsed(), &reason));
            }
            if reported_at.elapsed() > PROGRESS_INTERVAL {
                say!("waiting for the cluster: {reason:#}");
                reported_at = Instant::now();
            }
            std::thread::sleep(POLL_INTERVAL);
            if inspected_at.elapsed() > INSPECT_INTERVAL {
                (containers, inspected_at) = (self.inspect(started)?, Instant::now());
            }
        }
    }

    /// Inspects the containers, after starting those that exited while they waited for ZooKeeper.
    fn inspect(&self, started: Instant) -> anyhow::Result<Vec<ContainerInfo>> {
        let mut containers = inspect(self.names)?;
        if !self.is_disposable || started.elapsed() > zookeeper::RETRY_LIMIT {
            return Ok(containers);
        }
        for container in &mut containers {
            if container.exit_code != 0
                && container.pid.is_none()
                && zookeeper::may_start_later(container)
            {
                docker(&["start", &container.id])?;
                *container = inspect_one(&container.id)?;
                container.restart_count = 0;
            }
        }
        Ok(containers)
    }
}

/// Prefers the exit of a container to the `reason`, which is usually a consequence.
fn not_ready(
    containers: &[ContainerInfo],
    waited: Duration,
    reason: &anyhow::Error,
) -> anyhow::Error {
    match containers.iter().find(|container| container.exit_code != 0) {
        Some(failed) => anyhow!(not_running(failed)),
        None => anyhow!(
            "the cluster is not ready after {} s: {reason:#}",
            waited.as_secs()
        ),
    }
}

fn with_snapshots(
    containers: &[ContainerInfo],
    helper: &Helper,
) -> anyhow::Result<Vec<(ContainerInfo, Snapshot)>> {
    // There is no process 0, so the snapshot of a stopped container is empty.
    let pids = containers
        .iter()
        .map(|container| container.pid.unwrap_or(0))
        .collect();
    let snapshots: Vec<Snapshot> = helper.call(Request::Snapshots(pids))?;
    Ok(containers.iter().cloned().zip(snapshots).collect())
}

fn not_running(container: &ContainerInfo) -> String {
    match container.status.as_str() {
        "paused" => format!("container {} is paused; unpause it first", container.name),
        _ => container.describe_exit(),
    }
}

/// The containers that run a server or are expected to, at one instant.
struct Inventory {
    members: Vec<Member>,
    /// Containers that are expected to run a server and do not.
    starting: Vec<ContainerInfo>,
}

impl Inventory {
    fn new(
        mut containers: Vec<(ContainerInfo, Snapshot)>,
        security: &Security,
    ) -> anyhow::Result<Inventory> {
        containers.retain(|(container, _)| container.label("ignore") != Some("true"));
        let member = |container: &ContainerInfo, snapshot: &Snapshot, server| Member {
            container: container.clone(),
            server,
            listening: snapshot.listening.clone(),
            listener: None,
            security: security.clone(),
        };
        let (mut members, mut others) = (Vec::new(), Vec::new());
        for (container, snapshot) in &containers {
            match Server::running(container, snapshot)? {
                Some(server) => members.push(member(container, snapshot, server)),
                None => others.push((container, snapshot)),
            }
        }
        let servers = Vec::from_iter(members.iter().map(|member| member.server.clone()));
        for member in &mut members {
            member.server.prefer_common_listeners(&servers);
        }
        let starting: Vec<ContainerInfo> = others
            .iter()
            .map(|(container, _)| *container)
            .filter(|container| is_awaited(container, &members))
            .cloned()
            .collect();
        // If a broker was recognized, any other listener on Kafka's port is assumed to be a proxy.
        if members.is_empty() && starting.is_empty() {
            others.retain(|(container, snapshot)| {
                !container.addresses.is_empty()
                    && snapshot
                        .listening
                        .iter()
                        .any(|socket| socket.port() == KAFKA_PORT)
            });
            members.extend(others.iter().map(|(container, snapshot)| {
                member(container, snapshot, Server::unknown_broker())
            }));
        }
        Ok(Inventory { members, starting })
    }

    /// Returns whether each of the `nodes` runs a KRaft server, which starts only on formatted storage.
    fn is_formatted(&self, nodes: &BTreeSet<String>) -> bool {
        let is_running = |node: &String| {
            let mut members = self.members.iter();
            members.any(|member| member.container.service() == node)
        };
        self.starting.is_empty()
            && nodes.iter().all(is_running)
            && self.members.iter().all(|member| member.server.is_kraft)
    }

    /// Rejects containers with problems that waiting cannot fix.
    fn check_containers(&self) -> anyhow::Result<()> {
        for container in self
            .members
            .iter()
            .map(|member| &member.container)
            .chain(&self.starting)
        {
            let may_recover =
                container.status == "restarting" && container.restart_count < RESTARTS_MAX;
            ensure!(
                container.status == "running" || may_recover,
                not_running(container)
            );
        }
        for member in &self.members {
            let container = &member.container;
            let name = &container.name;
            ensure!(
                container.pid.is_none() || !container.addresses.is_empty(),
                "container {name} has no separate IPv4 network, so faults cannot be confined to it; remove its `network_mode`"
            );
            check_protocol(member)?;
        }
        Ok(())
    }

    /// Requests metadata from every broker. The inner error explains why the cluster is not ready.
    fn probe(
        mut self,
        has_mirror: bool,
        helper: &Helper,
    ) -> anyhow::Result<anyhow::Result<Topology>> {
        if let Some(container) = self.starting.first() {
            return Ok(Err(anyhow!(
                "container {} has not started its server",
                container.name
            )));
        }
        if let Some(member) = self
            .members
            .iter()
            .find(|member| member.listening.is_empty())
        {
            return Ok(Err(anyhow!(
                "container {} has no open port",
                member.container.name
            )));
        }
        let brokers = self
            .members
            .iter_mut()
            .filter(|member| member.server.is_broker);
        let probes: Vec<_> = brokers
            .map(|broker| {
                let pid = broker.container.pid.unwrap_or(0);
                let probe = probe::first_listener(helper.clone(), pid, broker.client_routes());
                (broker, helper.runtime().spawn(probe))
            })
            .collect();
        if probes.is_empty() {
            return Ok(Err(anyhow!(NO_BROKER)));
        }
        for (broker, probe) in probes {
            match helper.runtime().block_on(probe)? {
                Ok(listener) => broker.listener = Some(listener),
                Err(reason) => {
                    let name = &broker.container.name;
                    return Ok(Err(reason.context(format!("container {name}"))));
                }
            }
        }
        let topology = if has_mirror {
            two_clusters::assemble(self.members)
        } else {
            check_single_cluster(&self.members)?;
            Topology::assemble(self.members)
        };
        Ok(topology)
    }
}

/// Refuses a broker that has no client listener with the protocol of our settings.
fn check_protocol(member: &Member) -> anyhow::Result<()> {
    let Member {
        container,
        server,
        security,
        ..
    } = member;
    let ports = server.client_ports.as_deref().unwrap_or_default();
    if !server.is_broker || ports.is_empty() || ports.iter().any(|port| member.can_use(*port)) {
        return Ok(());
    }
    let describe = |port| {
        Some(format!(
            "{} on port {port}",
            server.listeners.get(port)?.protocol
        ))
    };
    let hint = if security.is_plaintext() {
        "pass --command-config FILE with a client's TLS and SASL settings"
    } else {
        "change security.protocol in --command-config"
    };
    bail!(usage_error(&format!(
        "container {} has no {} listener, only {}; {hint}",
        container.name,
        security.protocol(),
        Vec::from_iter(ports.iter().filter_map(describe)).join(", ")
    )))
}

/// Returns whether discovery should wait for `container` to start a server. Init containers often
/// share a broker's environment, so the environment alone is not enough.
fn is_awaited(container: &ContainerInfo, members: &[Member]) -> bool {
    // A node that is configured only by a mounted file still starts the way its peers do.
    let is_twin = |member: &Member| {
        (&member.container.image, &member.container.command)
            == (&container.image, &container.command)
    };
    if members.iter().any(is_twin) {
        return true;
    }
    let has_completed = container.status == "exited" && container.exit_code == 0;
    if has_completed {
        return false;
    }
    let Some(expected) = Server::expected(container) else {
        return false;
    };
    let is_same = |member: &Member| {
        (member.server.id, member.server.is_zookeeper) == (expected.id, expected.is_zookeeper)
    };
    expected.id.is_none() || !members.iter().any(is_same)
}

fn check_single_cluster(members: &[Member]) -> anyhow::Result<()> {
    let clusters = members.iter().filter_map(|member| {
        Some((
            &member.container.name,
            &member.listener.as_ref()?.cluster_id,
        ))
    });
    // Redpanda reports a placeholder until the cluster has formed.
    let mut clusters =
        clusters.filter(|(_, id)| !["", "redpanda.initializing"].contains(&id.as_str()));
    if let Some((first, id)) = clusters.next()
        && let Some((second, _)) = clusters.find(|(_, other)| *other != id)
    {
        bail!(
            "containers {first} and {second} belong to different Kafka clusters; to test a mirror between them, add --workload mirror --app-service NAME, or else label the nodes of all but one with plimsoll.ignore=true"
        );
    }
    Ok(())
}
