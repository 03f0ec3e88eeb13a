//! A cluster that an unmodified compose file describes.
//!
//! `project` starts a disposable copy that shares nothing with the user's own containers. Only with
//! `in-place` are those tested instead, and left running. `startup` then lets `discovery` find the nodes,
//! `jobs` create the project's topics, and `storage` mount file systems. `gateway` connects clients, `helper`
//! injects network faults, and `guard` cleans up. All of it goes through the `docker` command, so access to
//! the Docker socket is the only privilege needed.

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
mod jobs;
mod mirror;
mod mirror_log;
mod probe_topic;
mod project;
mod racks;
mod startup;
mod storage;
mod volumes;
mod zookeeper;

use std::collections::BTreeMap;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use plimsoll_engine::forward::TrafficSource;
use plimsoll_engine::system::{AttachedNode, InstanceProcess, Layout, NodeSpec};
use plimsoll_engine::usage::{caused_by, unsupported, usage_error};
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
use self::discovery::{Discovery, Member, Route, Topology};
use self::gateway::Upstream;
use self::guard::Guard;
pub use self::guard::serve as serve_guard;
pub use self::helper::serve as serve_helper;
use self::helper::{Helper, RemoteFaults, Request};
pub use self::inspect::parse as parse_docker_inspect;
use self::instance::ContainerInstance;
pub use self::interrupt::Interrupt;
use self::project::DisposableProject;
pub use self::project::{AppService, CopyPlan, ProjectFiles};
pub(crate) use self::project::{MirrorService, Project};
pub use self::racks::declares_racks;
use plimsoll_proxy::Endpoints;
use plimsoll_systems::{Description, State, minor_version};

use self::startup::Ready;
use self::storage::NodeDirs;
pub use self::volumes::VolatileData;

/// Everything that a run creates in Docker is named or labeled with this and the run's id.
const PROJECT_PREFIX: &str = "plimsoll-";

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
    /// The user's project.
    pub(crate) project: &'a Project,
    /// Whether to test its running containers instead of a copy.
    pub is_in_place: bool,
    /// Whether commands on the host use the application's dependencies, which must then keep their ports.
    pub has_host_commands: bool,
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
    pub is_in_place: bool,
    /// The discovered nodes.
    pub topology: Topology,
    /// The container of each node in topology order, followed by those of a backup.
    pub containers: Vec<Container>,
    /// Detects Ctrl-C during startup.
    pub interrupt: Interrupt,
    /// The other services that the application uses, each with the main processes of its containers.
    pub dependencies: Vec<(String, Vec<i32>)>,
    /// The data of each service that a new container would not have.
    pub volatile_data: BTreeMap<String, VolatileData>,
    /// A sentence for each job of the project that did not succeed.
    pub job_problems: Vec<String>,
    /// The containers of the application's service.
    instances: Vec<Container>,
    client_cuts: ClientCuts,
    helper: Helper,
    guard: Arc<Guard>,
    runtime: Runtime,
}

impl ComposeCluster {
    /// Starts a copy of the project, or finds its running containers.
    ///
    /// # Errors
    /// If Docker or Compose fails, the file cannot be run safely, or no cluster forms.
    /// [`plimsoll_engine::exit::Interrupted`] after Ctrl-C. Cleanup has finished in every case.
    pub(crate) fn up(options: &ClusterOptions<'_>) -> anyhow::Result<ComposeCluster> {
        let mut locked_file = None;
        if options.is_in_place {
            options.check_in_place()?;
            locked_file = Some(lock_file(options.project.files.main())?);
        }
        docker::require_engine()?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?;
        let interrupt = Interrupt::listen(runtime.handle())?;
        let run_id = format!("{:012x}", RandomState::new().hash_one(Instant::now()) >> 16);
        let name = &format!("{PROJECT_PREFIX}{run_id}");
        let guard = Arc::new(Guard::start(name, locked_file)?);
        let (helper, started) = with_helper(name, &runtime, || {
            Started::new(name, options, &guard, &interrupt)
        })?;
        let Started {
            mut names,
            mut project,
            volume,
        } = started;
        let instances = match options.service {
            Some(service) => take_instances(service, &mut names, &helper)?,
            None => Vec::new(),
        };
        let discovery = Discovery {
            names: &names,
            has_mirror: options.mirror.is_some(),
            is_disposable: project.is_some(),
            security: &options.security,
            helper: &helper,
            interrupt: &interrupt,
        };
        let Ready {
            topology,
            dirs,
            volatile_data,
            job_problems,
        } = startup::complete(options, &discovery, project.as_mut(), volume.as_ref())?;
        let dependencies = match &project {
            Some(project) if options.service.is_some() => {
                find_dependencies(&project.named_by_app, &names, &topology)?
            }
            _ => Vec::new(),
        };
        let containers = supervise(&topology, &helper, &guard, project, dirs)?;
        Ok(ComposeCluster {
            run_id,
            is_in_place: options.is_in_place,
            topology,
            containers,
            interrupt,
            dependencies,
            volatile_data,
            job_problems,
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
            (None, Some(version)) => format!("{} in containers", release_name(version)),
            (None, None) => format!("{} in containers", broker.container.image),
        };
        Ok((title, version.is_some()))
    }

    /// Returns the prefix of Kafka's variables in each service that takes its settings from them.
    pub(crate) fn setting_prefixes(&self) -> BTreeMap<String, String> {
        let prefix = |member: &Member| {
            Some((
                member.container.service().to_owned(),
                member.setting_prefix()?.to_owned(),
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
                "service": member.container.service(), "setting_prefix": member.setting_prefix(),
            })
        };
        json!({ "in_place": self.is_in_place, "nodes": Vec::from_iter(self.topology.all_nodes().map(node)) })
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

    /// Returns a way to ask what has passed the relays of [`Self::dependency_nemesis`].
    pub(crate) fn dependency_traffic(&self) -> TrafficSource {
        let helper = self.helper.clone();
        Arc::new(move || helper.call(Request::Traffic))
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
    fn check_in_place(&self) -> anyhow::Result<()> {
        let conflict = if self.service.is_some() {
            "--app-service would feed test records to".to_owned()
        } else if let Some(fault) = self.storage_fault {
            format!("the {fault} fault could damage the data of")
        } else {
            return Ok(());
        };
        let message =
            format!("{conflict} the running project; remove `in-place` to test a disposable copy");
        Err(caused_by(self.storage_fault, usage_error(&message)))
    }

    /// Refuses storage faults that would not work on the discovered nodes.
    fn check_topology(&self, topology: &Topology) -> anyhow::Result<()> {
        let reason = topology
            .unreplaceable()
            .or_else(|| topology.volatile_storage());
        if let Some((fault, reason)) = self.storage_fault.zip(reason) {
            let message = format!("{reason}; change the compose file to include the {fault} fault");
            return Err(caused_by([fault], unsupported(message)));
        }
        Ok(())
    }
}

/// The containers of a run, before their servers have been discovered.
struct Started {
    names: Vec<String>,
    /// Present for a copy.
    project: Option<DisposableProject>,
    /// Present for a copy with storage faults.
    volume: Option<storage::Volume>,
}

impl Started {
    fn new(
        name: &str,
        options: &ClusterOptions<'_>,
        guard: &Arc<Guard>,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Self> {
        if options.is_in_place {
            let (running, names) = project::find_running(&options.project.files)?;
            say!("using the running project {running}; it is left running afterward");
            let (project, volume) = (None, None);
            return Ok(Self {
                names,
                project,
                volume,
            });
        }
        // This comes first, because it finds out whether the engine can run storage faults at all.
        let volume = options
            .disks
            .as_ref()
            .map(|_| storage::Volume::create(name));
        let volume = volume.transpose()?;
        let project = Some(DisposableProject::up(name, options, guard, interrupt)?);
        let names = docker::service_containers(name)?;
        Ok(Self {
            names,
            project,
            volume,
        })
    }
}

/// Names the release whose jars have this `version`. Confluent numbers its own: 7.8 has Kafka 3.8.
fn release_name(version: &str) -> String {
    let platform = version.strip_suffix("-ccs").or(version.strip_suffix("-ce"));
    let Some(platform) = platform else {
        return format!("Kafka {version}");
    };
    match minor_version(platform) {
        Some((major @ 7.., minor)) => format!("Kafka {}.{minor} (Confluent {platform})", major - 4),
        _ => format!("Confluent {platform}"),
    }
}

/// Serializes the runs that inject faults into one running project.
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
        files: BTreeMap::new(),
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
) -> anyhow::Result<Vec<Container>> {
    let is_kraft =
        topology.has_quorum() && topology.backup.as_deref().is_none_or(Topology::has_quorum);
    let retry_starts_for = if is_kraft {
        Duration::ZERO
    } else {
        zookeeper::RETRY_LIMIT
    };
    let supervision = Arc::new(Supervision {
        helper: helper.clone(),
        guard: project.is_none().then(|| Arc::clone(guard)),
        retry_starts_for,
        project,
        dirs,
        files: storage::file_classes()?,
    });
    let nodes = topology.all_nodes();
    let containers =
        nodes.map(|(spec, member)| Container::new(&spec.name, &member.container, &supervision));
    Ok(containers.collect())
}

#[cfg(test)]
#[test]
fn a_release_of_confluent_is_named_by_its_kafka() {
    assert_eq!(release_name("7.8.0-ccs"), "Kafka 3.8 (Confluent 7.8.0)");
    assert_eq!(release_name("4.1.0"), "Kafka 4.1.0");
}
