//! A cluster that an unmodified compose file describes.
//!
//! A cluster that is already up is used and left running. Otherwise `project` starts a disposable
//! copy that cannot write to existing data. `discovery` finds the nodes, `gateway` connects clients
//! to them, `helper` injects network faults, `storage` mounts file systems, and `guard` cleans up. All of it goes through the
//! `docker` command, so access to the Docker socket is the only privilege needed.

mod client_cuts;
mod container;
mod dependencies;
mod direction;
mod discovery;
mod docker;
mod gateway;
mod guard;
mod helper;
mod inspect;
mod instance;
mod interrupt;
mod mirror;
mod mirror_log;
mod probe_topic;
mod project;
mod racks;
mod storage;

use std::collections::BTreeMap;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail, ensure};
use plimsoll_engine::system::{AttachedNode, InstanceProcess, Layout, NodeSpec};
use plimsoll_engine::usage::{caused_by, usage_error};
use plimsoll_kafka_client::Security;
use plimsoll_nemesis::disk::DiskConfig;
use plimsoll_nemesis::faults::{FaultGroup, instance_name};
use plimsoll_nemesis::inject::{Nemesis, SiteLatency};
use plimsoll_nemesis::lab::Attachment;
use serde_json::json;
use tokio::runtime::Runtime;

use self::client_cuts::ClientCuts;
pub(crate) use self::container::Container;
use self::container::Supervision;
use self::dependencies::find_dependencies;
use self::discovery::{Member, Route, Topology};
use self::gateway::Upstream;
use self::guard::Guard;
pub use self::guard::serve as serve_guard;
pub use self::helper::serve as serve_helper;
use self::helper::{Helper, RemoteFaults, Request};
pub use self::inspect::parse as parse_docker_inspect;
use self::instance::ContainerInstance;
pub use self::interrupt::Interrupt;
pub use self::project::AppService;
use self::project::DisposableProject;
pub(crate) use self::project::{MirrorService, read_model};
pub use self::racks::declares_racks;
use plimsoll_proxy::Endpoints;
use plimsoll_systems::{Description, State};

use self::storage::NodeDirs;

/// Everything that a run creates in Docker is named or labeled with this and the run's id.
const PROJECT_PREFIX: &str = "plimsoll-";
/// A restarted broker exits if ZooKeeper still holds its previous session.
const ZOOKEEPER_RETRY: Duration = Duration::from_secs(90);

/// The limits of a compose cluster. The port and the command are placeholders.
const DESCRIPTION: &str = r#"
name = "containers"
[ports]
client = 9092
[limits]
start = "120s"
settle = "90s"
[node]
command = ["docker"]
"#;

/// What a run needs from a compose cluster.
pub struct ClusterOptions<'a> {
    /// Extra variables for interpolation in the file.
    pub variables: &'a [(String, String)],
    /// Files that are applied on top of the main one.
    pub overrides: &'a [PathBuf],
    /// The application's service, whose containers are created but not started.
    pub service: Option<AppService<'a>>,
    /// Set if that service is a mirror between two clusters.
    pub(crate) mirror: Option<&'a MirrorService>,
    /// The name of a planned fault that replaces containers or acts on their storage.
    pub storage_fault: Option<&'a str>,
    /// Puts the nodes' data on the fault-injecting file system.
    pub disks: Option<DiskConfig>,
    /// Selects the brokers' listener by its protocol, and has the credentials for it.
    pub security: Security,
}

/// A running cluster of containers. Dropping it removes or restores them, and waits for that.
pub(crate) struct ComposeCluster {
    /// A random id, which differs even between runs with the same seed.
    pub run_id: String,
    /// Whether the user started the cluster.
    pub was_running: bool,
    /// The discovered nodes.
    pub topology: Topology,
    /// The container of each node in topology order, followed by those of a backup.
    pub containers: Vec<Container>,
    /// Detects Ctrl-C during startup.
    pub interrupt: Interrupt,
    /// The other services that the application uses, each with the main processes of its containers.
    pub dependencies: Vec<(String, Vec<i32>)>,
    /// The data directories of each service that a new container would not have.
    pub volatile_dirs: BTreeMap<String, Vec<String>>,
    /// The containers of the application's service.
    instances: Vec<Container>,
    client_cuts: ClientCuts,
    helper: Helper,
    guard: Arc<Guard>,
    runtime: Runtime,
}

impl ComposeCluster {
    /// Uses the cluster that is running from `file`, or starts one.
    ///
    /// # Errors
    /// If Docker or Compose fails, the file cannot be run safely, or no cluster forms.
    /// [`plimsoll_engine::exit::Interrupted`] after Ctrl-C. Cleanup has finished in every case.
    pub(crate) fn up(file: &Path, options: &ClusterOptions<'_>) -> anyhow::Result<ComposeCluster> {
        let overrides = options.overrides.iter().map(PathBuf::as_path);
        if let Some(missing) = overrides.chain([file]).find(|path| !path.is_file()) {
            let message = format!("{} is not a file; name a compose file", missing.display());
            bail!(usage_error(&message));
        }
        let file = &std::path::absolute(file)?;
        let locked_file = lock_file(file)?;
        let existing = project::existing_containers()?;
        let running = project::running(file, &existing)?;
        if running.is_some() {
            options.check_running()?;
        }

        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?;
        let interrupt = Interrupt::listen(runtime.handle())?;
        let run_id = format!("{:012x}", RandomState::new().hash_one(Instant::now()) >> 16);
        let name = &format!("{PROJECT_PREFIX}{run_id}");
        let guard = Arc::new(Guard::start(name, locked_file)?);
        let (helper, (mut names, mut project)) = with_helper(name, &runtime, || match &running {
            Some(running) => {
                say!("using the running project {running}; it is left running afterward");
                Ok((project::containers(running, Some((file, &existing)))?, None))
            }
            None => {
                say!("starting the containers of {}", file.display());
                let project =
                    DisposableProject::up(name, file, options, &existing, &guard, &interrupt)?;
                Ok((project::containers(name, None)?, Some(project)))
            }
        })?;
        let instances = match options.service {
            Some(service) => take_instances(service, &mut names, &helper)?,
            None => Vec::new(),
        };
        let (has_mirror, security) = (options.mirror.is_some(), &options.security);
        let discover = || discovery::discover(&names, has_mirror, security, &helper, &interrupt);
        let mut topology = discover()?;
        options.check_topology(&topology)?;
        let mut dirs = storage::node_dirs(&topology);
        if let Some((project, config)) = project.as_mut().zip(options.disks.as_ref()) {
            say!("moving the nodes' data to a fault-injecting file system");
            storage::attach(project, &topology, &mut dirs, config, &interrupt)?;
            // Compose gives the new containers the names of the old ones.
            topology = discover()?;
            storage::verify(&topology, &dirs, &helper)?;
        }
        let was_running = running.is_some();
        // A disposable copy has only plain volumes.
        if was_running {
            for (_, member) in &mut topology.nodes {
                inspect::find_memory_volumes(&mut member.container)?;
            }
        }
        let dependencies = match &project {
            Some(project) if options.service.is_some() => {
                find_dependencies(&project.named_by_app, &names, &topology)?
            }
            _ => Vec::new(),
        };
        let volatile_dirs = storage::volatile_paths(&dirs);
        let containers = supervise(&topology, &helper, &guard, project, dirs);
        Ok(ComposeCluster {
            run_id,
            was_running,
            topology,
            containers,
            interrupt,
            dependencies,
            volatile_dirs,
            instances,
            client_cuts: ClientCuts::default(),
            helper,
            guard,
            runtime,
        })
    }

    /// Returns the stopped containers of the application's service, including the spare.
    pub(crate) fn instances(&self) -> Vec<Box<dyn InstanceProcess>> {
        self.instances
            .iter()
            .map(|instance| Box::new(ContainerInstance(instance.clone())) as _)
            .collect()
    }

    /// Returns a name for a topic that no other run uses, and that `mirror` copies.
    pub(crate) fn new_topic(&self, mirror: Option<&MirrorService>) -> String {
        match mirror.and_then(|mirror| mirror.topics.prefix()) {
            Some(prefix) => format!("{prefix}-{}", self.run_id),
            None => format!("{PROJECT_PREFIX}{}", self.run_id),
        }
    }

    /// Returns the nodes with their gateway addresses.
    pub(crate) fn layout(&self) -> Layout {
        self.topology.layout()
    }

    /// Returns the system's name and version, and whether its first node has Apache Kafka's jar.
    ///
    /// # Errors
    /// If the cluster has no nodes or the helper container fails.
    pub(crate) fn identify(&self) -> anyhow::Result<(String, bool)> {
        let mut members = self.topology.members();
        let broker = members.next().context("the cluster has no nodes")?;
        let version: Option<String> = match broker.server.pid {
            Some(pid) => self.helper.call(Request::KafkaVersion(pid))?,
            None => None,
        };
        let title = match (broker.container.label("title"), &version) {
            (Some(title), _) => title.to_owned(),
            (None, Some(version)) => format!("Kafka {version} in containers"),
            (None, None) => format!("{} in containers", broker.container.image),
        };
        Ok((title, version.is_some()))
    }

    /// Returns the prefix of Kafka's variables in each service that takes its settings from them.
    pub(crate) fn setting_prefixes(&self) -> BTreeMap<String, String> {
        let prefix = |member: &Member| {
            Some((
                member.container.service().to_owned(),
                setting_prefix(member)?.to_owned(),
            ))
        };
        self.topology.members().filter_map(prefix).collect()
    }

    /// Returns the service of each node, by node name.
    pub(crate) fn node_services(&self) -> BTreeMap<String, String> {
        let entry = |(spec, member): &(NodeSpec, Member)| {
            (spec.name.clone(), member.container.service().to_owned())
        };
        self.topology.all_nodes().map(entry).collect()
    }

    /// Returns the discovered topology as JSON, for the run directory.
    pub(crate) fn to_json(&self) -> serde_json::Value {
        let node = |(spec, member): &(NodeSpec, Member)| {
            json!({
                "name": spec.name, "container": member.container.name, "image": member.container.image,
                "addresses": member.container.addresses, "gateway": spec.addr, "ports": member.planes(),
                "service": member.container.service(), "setting_prefix": setting_prefix(member),
            })
        };
        json!({ "was_running": self.was_running, "nodes": Vec::from_iter(self.topology.all_nodes().map(node)) })
    }

    /// Starts the gateway and returns a description with its ports. Client libraries follow
    /// advertised addresses, so they need `rewrite_addresses`.
    ///
    /// # Errors
    /// If no loopback port can be bound.
    pub(crate) fn open_gateway(&self, rewrite_addresses: bool) -> anyhow::Result<Description> {
        let mut description = Description::parse("containers", DESCRIPTION)?;
        description.ports.client = self.runtime.block_on(self.forward(
            &self.topology,
            Member::kafka_route,
            rewrite_addresses,
            None,
        ))?;
        description.state = State::Protocol;
        let admin = |member: &Member| member.route(member.server.admin_port?, &Security::default());
        if self
            .topology
            .members()
            .all(|member| admin(member).is_some())
        {
            description.ports.admin =
                Some(
                    self.runtime
                        .block_on(self.forward(&self.topology, admin, false, None))?,
                );
            description.state = State::Admin;
        }
        Ok(description)
    }

    /// Opens a gateway port for the clients that are pinned to each broker, and returns the ports in
    /// node order.
    ///
    /// # Errors
    /// If no loopback port can be bound.
    pub(crate) fn open_pinned_gateways(&self, rewrite_addresses: bool) -> anyhow::Result<Vec<u16>> {
        let open = |home: &NodeSpec| {
            let port = self.forward(
                &self.topology,
                Member::kafka_route,
                rewrite_addresses,
                Some(home.name.as_str()),
            );
            self.runtime.block_on(port)
        };
        let nodes = self.topology.nodes.iter().map(|(spec, _)| spec);
        nodes.filter(|node| node.is_broker).map(open).collect()
    }

    /// Forwards one gateway port, which is returned, to the chosen listener of each node. Its clients
    /// share the side of the node `home` in a network partition.
    async fn forward(
        &self,
        topology: &Topology,
        route: impl Fn(&Member) -> Option<Route>,
        rewrite_addresses: bool,
        home: Option<&str>,
    ) -> anyhow::Result<u16> {
        let layout = topology.layout();
        let (port, listeners) =
            plimsoll_proxy::bind(&layout, 0).context("listening on loopback")?;
        let endpoints = rewrite_addresses.then(|| Endpoints::new(&layout, port));
        for ((spec, member), listener) in topology.nodes.iter().zip(listeners) {
            let container = self
                .containers
                .iter()
                .find(|container| container.name() == spec.name);
            if let Some((container, route)) = container.zip(route(member)) {
                let upstream = Upstream::new(
                    container.clone(),
                    &member.container,
                    self.helper.clone(),
                    route,
                )
                .await;
                let link = home.map(|home| self.client_cuts.link(home, container.name()));
                tokio::spawn(upstream.serve(listener.try_into()?, endpoints.clone(), link));
            }
        }
        Ok(port)
    }

    /// Routes the traffic between nodes through the helper, which adds any `latency`.
    ///
    /// # Errors
    /// If a node has exited, the helper cannot build the overlay network, or it does not show the latency.
    pub(crate) fn build_overlay(&self, latency: Option<SiteLatency>) -> anyhow::Result<()> {
        let attached =
            |container: &Container| Some((container.name().to_owned(), container.attachment()?));
        let mut nodes: Vec<_> = self
            .containers
            .iter()
            .map(attached)
            .collect::<Option<_>>()
            .context("a node has exited")?;
        let mut ports =
            Vec::from_iter(self.topology.all_nodes().map(|(_, member)| member.planes()));
        for instance in &self.instances {
            nodes.push((instance.name().to_owned(), Attachment::default()));
            // An instance listens on no known port, but probes toward it need one.
            ports.extend(ports.first().cloned());
        }
        // An earlier test on this cluster may have built one.
        self.helper.call::<()>(Request::RemoveOverlay)?;
        self.helper
            .call::<()>(Request::BuildOverlay(nodes, ports))
            .context("preparing the containers for network faults")?;
        if let Some(latency) = latency {
            self.helper.call::<()>(Request::DelaySites(latency))?;
        }
        Ok(())
    }

    /// Returns the nemesis for network faults, which requires [`Self::build_overlay`].
    pub(crate) fn network_nemesis(&self) -> Box<dyn Nemesis> {
        let nodes = Box::new(RemoteFaults {
            helper: self.helper.clone(),
            kinds: FaultGroup::Network.kinds(),
        });
        self.client_cuts.following(nodes)
    }

    /// Relays the connections to the application's dependencies through the helper, and returns the
    /// nemesis that disturbs them.
    ///
    /// # Errors
    /// If a dependency has exited, or the kernel has no NAT in nf_tables.
    pub(crate) fn dependency_nemesis(&self) -> anyhow::Result<Box<dyn Nemesis>> {
        let request = Request::Intercept(self.dependencies.clone());
        (self.helper.call::<()>(request))
            .context("preparing the application's dependencies for faults")?;
        Ok(Box::new(RemoteFaults {
            helper: self.helper.clone(),
            kinds: FaultGroup::Dependency.kinds(),
        }))
    }

    /// Writes the end of each container's output to `NODE/broker.log` in `directory`.
    ///
    /// # Errors
    /// If a file cannot be created or `docker` cannot be run.
    pub(crate) fn save_logs(&self, directory: &Path) -> anyhow::Result<()> {
        self.containers.iter().try_for_each(|container| {
            let own = directory.join(container.name());
            std::fs::create_dir_all(&own)?;
            for (log, number) in container.earlier_logs().iter().zip(1..) {
                std::fs::write(own.join(format!("replaced-{number}.log")), log)?;
            }
            docker::save_log(&container.id(), &own.join("broker.log"))
        })
    }

    /// Removes a cluster that this run started, or restores the user's.
    ///
    /// # Errors
    /// If cleanup fails. Containers may then be left behind.
    pub(crate) fn down(&self) -> anyhow::Result<()> {
        // If the helper is gone, so is the overlay.
        let _ = self.helper.call::<()>(Request::RemoveOverlay);
        self.guard.finish()
    }
}

impl Drop for ComposeCluster {
    fn drop(&mut self) {
        // The guard prints its own errors.
        let _ = self.guard.finish();
    }
}

impl ClusterOptions<'_> {
    /// Refuses what could damage a project that the user started.
    fn check_running(&self) -> anyhow::Result<()> {
        let conflict = if self.service.is_some() {
            "--app-service would feed test records to".to_owned()
        } else if let Some(fault) = self.storage_fault {
            format!("the {fault} fault could damage the data of")
        } else if !self.overrides.is_empty() {
            "--compose-override cannot change".to_owned()
        } else {
            return Ok(());
        };
        let message = format!(
            "{conflict} the running project; stop it, and plimsoll starts a disposable copy"
        );
        Err(caused_by(self.storage_fault, usage_error(&message)))
    }

    /// Refuses storage faults that would not work on the discovered nodes.
    fn check_topology(&self, topology: &Topology) -> anyhow::Result<()> {
        let reason = topology
            .unreplaceable()
            .or_else(|| topology.volatile_storage());
        if let Some((fault, reason)) = self.storage_fault.zip(reason) {
            let message = format!("{reason}; change the compose file or run without {fault}");
            return Err(caused_by([fault], usage_error(&message)));
        }
        Ok(())
    }
}

/// Returns the name of the project that is running from `file`. It is `None` if that cannot be
/// determined, because [`ComposeCluster::up`] then reports the same error before any fault.
pub(crate) fn running_project(file: &Path) -> Option<String> {
    let existing = project::existing_containers().ok()?;
    project::running(file, &existing).ok()?
}

/// Returns the prefix of the variables from which a Kafka container takes its settings.
fn setting_prefix(member: &Member) -> Option<&'static str> {
    let has_settings = |prefix: &&str| {
        let names = ["LISTENERS", "ADVERTISED_LISTENERS", "PROCESS_ROLES"];
        let mut variables = names.iter().map(|name| format!("{prefix}{name}"));
        variables.any(|name| member.container.environment.contains_key(&name))
    };
    ["KAFKA_CFG_", "KAFKA_"].into_iter().find(has_settings)
}

/// Serializes runs of one compose file, which would otherwise compete for its ports or cluster.
fn lock_file(path: &Path) -> anyhow::Result<File> {
    let file = File::open(path).with_context(|| format!("opening {}", path.display()))?;
    // On a file system without locks, runs are not serialized.
    if let Err(std::fs::TryLockError::WouldBlock) = file.try_lock() {
        say!("waiting for another run of {} to finish", path.display());
        file.lock()?;
    }
    Ok(file)
}

/// Starts the helper container while `work` runs.
fn with_helper<T>(
    project: &str,
    runtime: &Runtime,
    work: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(Helper, T)> {
    std::thread::scope(|scope| {
        let start = || Helper::start(project, runtime.handle());
        let helper = std::thread::Builder::new().spawn_scoped(scope, start)?;
        let result = work()?;
        let helper = helper
            .join()
            .map_err(|_| anyhow!("starting the helper panicked"))?;
        Ok((helper?, result))
    })
}

/// Removes the containers of `service` from `names`, and returns them.
fn take_instances(
    service: AppService<'_>,
    names: &mut Vec<String>,
    helper: &Helper,
) -> anyhow::Result<Vec<Container>> {
    let mut containers = inspect::inspect(names)?;
    containers.retain(|container| container.service() == service.name);
    ensure!(
        containers.len() == service.instances + 1,
        "Compose did not scale the service {}",
        service.name
    );
    containers.sort_by_key(|container| (container.name.len(), container.name.clone()));
    names.retain(|name| containers.iter().all(|container| container.name != *name));
    let supervision = Arc::new(Supervision {
        helper: helper.clone(),
        guard: None,
        retry_starts_for: Duration::ZERO,
        project: None,
        dirs: NodeDirs::new(),
    });
    let numbered = containers.iter().zip(1..);
    Ok(numbered
        .map(|(container, number)| Container::new(&instance_name(number), container, &supervision))
        .collect())
}

fn supervise(
    topology: &Topology,
    helper: &Helper,
    guard: &Arc<Guard>,
    project: Option<DisposableProject>,
    dirs: NodeDirs,
) -> Vec<Container> {
    let has_quorum =
        |cluster: &Topology| cluster.members().any(|member| member.server.is_controller);
    let is_kraft = has_quorum(topology) && topology.backup.as_deref().is_none_or(has_quorum);
    let retry_starts_for = if is_kraft {
        Duration::ZERO
    } else {
        ZOOKEEPER_RETRY
    };
    let supervision = Arc::new(Supervision {
        helper: helper.clone(),
        guard: project.is_none().then(|| Arc::clone(guard)),
        retry_starts_for,
        project,
        dirs,
    });
    topology
        .all_nodes()
        .map(|(spec, member)| Container::new(&spec.name, &member.container, &supervision))
        .collect()
}
