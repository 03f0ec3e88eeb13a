//! The containers of a compose file. They are removed or restored however the run ends.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail};
use plimsoll_checkers::and_list;
use plimsoll_checkers::history::Observation;
use plimsoll_console::text::text_if;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::session::{Phase, Placement};
use plimsoll_engine::system::{Instances, NodeSet};
use plimsoll_engine::usage::{UsageError, caused_by, unsupported};
use plimsoll_nemesis::faults::{FaultKind, Need, Plane, TargetRole};
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_spec::{Capabilities, RunSpec};
use plimsoll_workloads::WorkloadChoice;

use crate::cluster::{Cluster, Execution, OpenRequest, Opened};
use crate::compose::{
    AppService, ClusterOptions, ComposeCluster, CopyPlan, MirrorService, Project, ProjectFiles,
};
use crate::effective::{Effective, disk_config};
use crate::info::{ClusterInfo, INSTANCE_LOG_DIR};
use crate::live::LiveNodes;
use crate::{command_config, site_latency};

/// Records per second. Two clusters and a mirror share the machine.
const MIRROR_RATE: f64 = 200.0;
/// A mirror must keep keys, so its records have some. Each recurs many times in a run.
const MIRROR_KEYS: u32 = 64;

/// Fields are dropped in this order, so the containers outlive their users.
struct Containers {
    live: LiveNodes,
    info: ClusterInfo,
    compose: ComposeCluster,
    mirror: Option<MirrorService>,
    is_down: bool,
}

pub fn capabilities(options: &Options) -> Capabilities {
    let mut cluster = Capabilities::new("a compose cluster");
    cluster.is_discovered = true;
    cluster
        .defaults
        .set(Setting::ClientPlacement(Placement::Everywhere));
    // Even a wipe needs FUSE, because the harness has no other access to a container's data.
    cluster.needs_fuse = FaultKind::affects_storage;
    // Only an application that is a compose service can be cut off. A command shares the host's
    // network.
    cluster.isolates_instances =
        options.app_service.is_some() && matches!(options.fault_plane, Plane::All | Plane::Client);
    cluster.refuse_options(
        &[
            Key::Sites,
            Key::Controllers,
            Key::Isolation,
            Key::BrokerConfig,
        ],
        "the compose file defines the nodes, their settings and their network; edit it instead",
    );
    let outside_lab = "its clients run outside the lab; remove the option";
    cluster.refuse_options(&[Key::AppForward], outside_lab);
    // Only this workload's clients can use the gateway ports of their nodes.
    if !options.workload.is_log() {
        cluster.refuse_options(&[Key::ClientPlacement], outside_lab);
    }
    cluster.refuse_faults(
        FaultKind::affects_clock,
        "containers share the host's clock; use --system kafka",
    );
    cluster.refuse_faults(
        |kind| kind.needs(Need::Lab),
        "it requires the lab; use --system kafka",
    );

    if options.in_place {
        let reason = "`in-place` does not change the running project; remove one of the two";
        cluster.refuse_options(&[Key::ComposeOverride], reason);
    }
    if options.app_service.is_some() {
        cluster.refuse_faults(
            FaultKind::affects_requests,
            "a compose service bypasses the proxy for request faults; use --app",
        );
    }
    cluster
}

/// Sets the defaults of a test of a mirror between two clusters of containers.
pub(crate) fn add_mirror_defaults(cluster: &mut Capabilities) {
    cluster.defaults.set(Setting::Rate(MIRROR_RATE));
    cluster.defaults.set(Setting::Keys(MIRROR_KEYS));
}

/// Adds the faults that would not work on the discovered containers.
fn discovered_capabilities(spec: &RunSpec, compose: &ComposeCluster) -> Capabilities {
    let mut cluster = capabilities(spec.options());
    let spares_nodes = spec.scenario().is_none() && spec.options().fault_target == TargetRole::App;
    if spares_nodes && !cluster.isolates_instances {
        let reason =
            "a command shares the host's network, so only an --app-service can be isolated";
        cluster.refuse_faults(FaultKind::affects_links, reason);
    }
    if spec.options().client_placement != Placement::Everywhere {
        cluster.refuse_faults(
            |kind| kind.is_impairment() || kind.affects_requests(),
            "only network partitions reach the pinned clients of containers; remove client-placement",
        );
    }
    let with_hint = |reason| format!("{reason}; change the compose file to include this fault");
    if !spares_nodes && let Some(reason) = compose.topology.volatile_storage() {
        cluster.refuse_faults(FaultKind::stops_node, with_hint(reason));
    }
    if compose.dependencies.is_empty() {
        let reason = "the application's service names no other running service; list any that it uses in depends_on";
        cluster.refuse_faults(FaultKind::affects_dependency, reason);
        cluster.inapplicable_faults = FaultKind::affects_dependency;
    }
    if let Some(reason) = compose.topology.network_bypass() {
        cluster.refuse_faults(FaultKind::affects_links, with_hint(reason));
    }
    cluster
}

/// Returns the mirrors of the compose file, unless `given` asks for a test of something else.
fn find_mirrors(given: &Overrides) -> Vec<MirrorService> {
    let options = given.options();
    let is_requested = options.workload.is_mirror();
    let is_possible = options.app.is_none() && (is_requested || !given.contains(Key::Workload));
    // The run itself reports a project that cannot be read.
    let Some(Ok(Project { model, .. })) = is_possible.then(|| read_given_project(given)) else {
        return Vec::new();
    };
    let mut mirrors = MirrorService::find(&model, options.app_service.as_deref());
    mirrors.retain(|mirror| is_requested || mirror.has_two_clusters(&model));
    mirrors
}

/// Returns whether `given` names a compose file in which [`with_mirror`] finds a mirror.
pub fn has_compose_mirror(given: &Overrides) -> bool {
    !find_mirrors(given).is_empty()
}

/// Selects the mirror workload if `sites` or the compose file has a mirror. Other options are returned as
/// they are.
pub fn with_mirror(given: Overrides) -> Overrides {
    let mirrors = find_mirrors(&given);
    select_mirror(given, &mirrors)
}

fn select_mirror(given: Overrides, mirrors: &[MirrorService]) -> Overrides {
    if given.options().mirror_site().is_some() && !given.contains(Key::Workload) {
        return given.with(Setting::Workload(WorkloadChoice::Mirror));
    }
    if mirrors.is_empty() {
        return given;
    }
    let given = given.with(Setting::Workload(WorkloadChoice::Mirror));
    // With several mirrors, the run fails later and asks the user to choose one.
    let [mirror] = mirrors else {
        return given;
    };
    let given = given.with(Setting::AppService(mirror.name.clone()));
    let needs_exact_topic = !given.contains(Key::Topic) && mirror.topics.prefix().is_none();
    match mirror.topics.example() {
        Some(topic) if needs_exact_topic => given.with(Setting::Topic(topic)),
        _ => given,
    }
}

fn announce_mirror(mirror: &MirrorService, given: &Overrides) {
    let name = &mirror.name;
    match mirror.topics.describe() {
        Some(patterns) => {
            say!("found a mirror in the service {name}, for topics that match {patterns}")
        }
        None => say!("found a mirror in the service {name}"),
    }
    let options = given.options();
    if given.contains(Key::Topic) && !mirror.topics.accepts(&options.topic) {
        say!("warning: the topic {} does not match", options.topic);
    }
}

/// Returns what a copy of the compose project in `given` will have, or `None` if no copy is tested.
///
/// # Errors
/// A usage error if the project cannot be read or has no broker.
pub fn plan_copy(given: &Overrides) -> anyhow::Result<Option<CopyPlan>> {
    let options = &given.options();
    if options.system.compose_file().is_none() || options.in_place {
        return Ok(None);
    }
    let project = read_given_project(given)?;
    let mut mirror = None;
    if options.workload.is_mirror() {
        mirror = MirrorService::find(&project.model, options.app_service.as_deref()).pop();
    }
    CopyPlan::new(project, app_service(options), mirror.as_ref()).map(Some)
}

/// Says which files and services are tested, if `given` names a compose project. Returns the options that
/// [`with_mirror`] does.
///
/// # Errors
/// The same as [`plan_copy`].
pub fn announce_project(given: Overrides) -> anyhow::Result<Overrides> {
    let mirrors = find_mirrors(&given);
    let options = select_mirror(given.clone(), &mirrors);
    if let Some(plan) = plan_copy(&options)? {
        say!("{}", plan.describe());
    }
    if let [mirror] = &mirrors[..] {
        announce_mirror(mirror, &given);
    }
    Ok(options)
}

fn read_given_project(given: &Overrides) -> anyhow::Result<Project> {
    read_project(&given.options(), |key| given.contains(key))
}

fn read_project(options: &Options, is_set: impl Fn(Key) -> bool) -> anyhow::Result<Project> {
    let path = options.system.compose_file();
    let files = ProjectFiles::find(path.context("the system is not a compose project")?)?;
    let lists = options.compose_override.iter();
    let overrides = lists.flat_map(|files| files.split(',').map(Path::new));
    Project::read(
        files.with_overrides(overrides)?,
        &variables(options, is_set),
    )
}

fn app_service(options: &Options) -> Option<AppService<'_>> {
    Some(AppService {
        name: options.app_service.as_deref()?,
        instances: options.instance_count().unwrap_or(0),
    })
}

/// Returns the mirror, if the run tests one.
fn tested_mirror(project: &Project, spec: &RunSpec) -> anyhow::Result<Option<MirrorService>> {
    let options = spec.options();
    if !options.workload.is_mirror() {
        return Ok(None);
    }
    let refusal = |message: String| caused_by([Key::AppService.name()], UsageError(message));
    let named = options.app_service.as_deref();
    let mut mirrors = MirrorService::find(&project.model, named);
    if named.is_none() {
        let names = Vec::from_iter(mirrors.iter().map(|mirror| &mirror.name));
        let found = text_if(
            !names.is_empty(),
            format!("; the file has {}", and_list(&names)),
        );
        return Err(refusal(format!(
            "name the mirror's service with --app-service NAME{found}"
        )));
    }
    if let Some(mirror) = mirrors.first()
        && !spec.is_set(Key::Topic)
        && mirror.topics.prefix().is_none()
    {
        let patterns = mirror.topics.describe().unwrap_or_default();
        return Err(refusal(format!(
            "{} copies only topics that match {patterns}; name one with --set topic=NAME",
            mirror.name
        )));
    }
    Ok(mirrors.pop())
}

pub fn open(request: OpenRequest<'_>) -> anyhow::Result<Opened> {
    let OpenRequest {
        spec, mut system, ..
    } = request;
    let options = spec.options();
    let project = read_project(options, |key| spec.is_set(key))?;
    let mirror = tested_mirror(&project, spec)?;
    let security = options.command_config.as_deref().map(command_config::load);
    let mut compose = ComposeCluster::up(&ClusterOptions {
        project: &project,
        // A scenario's file must not aim its faults at a cluster that is in use.
        is_in_place: spec.given().options().in_place,
        has_host_commands: options.app_service.is_some() && options.has_host_commands(),
        security: security.transpose()?.unwrap_or_default(),
        service: app_service(options),
        mirror: mirror.as_ref(),
        storage_fault: spec.faults().find(FaultKind::needs_node),
        disks: disk_config(spec, &capabilities(options), options.seed.unwrap_or(0)),
    })?;
    let exact_topic = spec.is_set(Key::Topic).then_some(options.topic.as_str());
    let is_two_way = match &mirror {
        Some(mirror) => compose.observe_mirror(mirror, exact_topic)?,
        None => false,
    };
    let nodes = compose.topology.all_nodes();
    let nodes =
        nodes.map(|(spec, member)| format!("{} ({})", spec.name, member.container.service()));
    say!("found {}", Vec::from_iter(nodes).join(", "));
    system.description = compose
        .open_gateway(system.library.is_some() || options.workload.properties().has_group)?;
    system.version = String::new();
    let capabilities = discovered_capabilities(spec, &compose);
    let (title, has_kafka_jar) = compose.identify()?;
    let info = ClusterInfo {
        title,
        has_kafka_jar,
        is_disposable: !compose.is_in_place,
        services: compose.setting_prefixes(),
        node_services: compose.node_services(),
        volatile_data: compose.volatile_data.clone(),
        job_problems: compose.job_problems.clone(),
        has_project_topics: !compose.is_in_place && mirror.is_none(),
        backup: compose.open_backup(
            options.app_service.as_deref().unwrap_or_default(),
            is_two_way,
        )?,
        dependencies: Vec::from_iter(
            compose
                .dependencies
                .iter()
                .map(|(service, _)| service.clone()),
        ),
        ..ClusterInfo::new(system, compose.layout(), "container network", capabilities)
    };
    Ok(Opened::Cluster(Box::new(Containers {
        live: LiveNodes::default(),
        info,
        compose,
        mirror,
        is_down: false,
    })))
}

/// Returns the environment variables that expose options to a compose file. An option that is not set has
/// none, so the file then means what it does with `docker compose up`.
fn variables(options: &Options, is_set: impl Fn(Key) -> bool) -> Vec<(String, String)> {
    let session_ms = options.session_timeout.ms.to_string();
    let lag_ms = options.replica_lag_time_max.ms.to_string();
    let all = [
        (Key::BrokerSessionTimeout, "SESSION_TIMEOUT_MS", session_ms),
        (Key::ReplicaLagTimeMax, "REPLICA_LAG_TIME_MAX_MS", lag_ms),
        (
            Key::MinInsync,
            "MIN_INSYNC",
            options.min_insync().to_string(),
        ),
        (Key::Flush, "FLUSH", options.flush.name().to_owned()),
    ];
    all.into_iter()
        .filter(|(key, ..)| is_set(*key))
        .map(|(_, name, value)| (format!("PLIMSOLL_{name}"), value))
        .collect()
}

impl Containers {
    /// Returns whether this may be a control run, which learns how the application uses its dependencies.
    fn observes_dependencies(&self, effective: &Effective<'_>) -> bool {
        !self.compose.dependencies.is_empty()
            && effective.options.control_runs.is_some()
            && !effective.faults().any(|_| true)
    }

    fn attach(&mut self, options: &Options, dir: &RunDir) -> anyhow::Result<()> {
        let logs = dir.path().join(INSTANCE_LOG_DIR);
        if let Some(count) = options.instance_count() {
            self.info.instances = match options.app_service {
                Some(_) => Instances::attach(count, self.compose.instances(), &logs)?,
                None => Instances::new(count, None, &logs)?,
            };
        }
        let containers = self.compose.containers.iter();
        let nodes = NodeSet::from_containers(
            containers
                .map(|container| Arc::new(container.clone()) as _)
                .collect(),
        )?;
        self.live
            .start(&nodes.with_instances(self.info.instances.clone()))
    }

    /// Records the mirror's log and stops it, so that the next test starts it afresh.
    fn end_mirror(&mut self, topic: &str, outcome: &mut RunOutcome) -> anyhow::Result<()> {
        self.live = LiveNodes::default();
        if outcome.is_complete() {
            // Time 0 is a placeholder, which the recorder raises to the time of the last operation.
            let log = self.compose.mirror_log(topic)?;
            outcome.recorder.record(&mut log.to_op(), 0);
            self.compose.kill_mirror()?;
        } else if let Some(failure) = &mut outcome.failure
            && outcome.session.phase() == Phase::Setup
        {
            failure.0 += &format!("; {}", self.compose.mirror_log_tail()?);
        }
        Ok(())
    }
}

impl Cluster for Containers {
    fn info(&self) -> &ClusterInfo {
        &self.info
    }

    fn adapt(&self, effective: &mut Effective<'_>) -> anyhow::Result<()> {
        let (spec, options, layout) = (effective.spec, &mut effective.options, &self.info.layout);
        let brokers = u16::try_from(layout.nodes.iter().filter(|node| node.is_broker).count())?;
        let mismatch =
            |hint| UsageError(format!("the compose file has {brokers} broker(s); {hint}"));
        if spec.given().contains(Key::Nodes) && options.nodes != brokers {
            bail!(mismatch("omit --nodes"));
        }
        if spec.is_set(Key::ReplicationFactor) && options.replication_factor > brokers {
            bail!(mismatch("lower --replication-factor"));
        }
        options.nodes = brokers;
        options.replication_factor = options.replication_factor.min(brokers);
        options.controllers = u16::try_from(layout.nodes.len())? - brokers;
        // An application decides which topic it reads.
        let is_named = spec.is_set(Key::Topic) || spec.is_set(Key::Input) || options.is_app();
        // A mirror's warnings are recognized by the topic's name.
        if (self.compose.is_in_place || self.info.backup.is_some()) && !is_named {
            options.topic = self.compose.new_topic(self.mirror.as_ref());
        }
        if options.has_site_latency()
            && let Some(reason) = self.compose.topology.network_bypass()
        {
            return Err(unsupported(format!(
                "{reason}; change the compose file or remove `site-latency`"
            )));
        }
        plimsoll_spec::conflict(options)?;
        let targets = self.info.layout_with_backup();
        plimsoll_spec::check_nodes(options, spec.scenario(), Some(&targets))
    }

    fn start(&mut self, effective: &mut Effective<'_>, dir: &RunDir) -> anyhow::Result<()> {
        if self.compose.is_in_place {
            say!(
                "writing to the new topic {}, which is kept",
                effective.options.topic
            );
        }
        dir.write_json("containers.json", &self.compose.to_json())?;
        if !self.live.is_started() {
            self.attach(&effective.options, dir)?;
        }
        let pins_clients = effective.options.client_placement != Placement::Everywhere;
        if pins_clients && self.info.pinned_ports.is_empty() {
            let has_library = self.info.system.library.is_some();
            self.info.pinned_ports = self.compose.open_pinned_gateways(has_library)?;
        }
        self.live.nemeses = plimsoll_nemesis::inject::process_nemeses();
        let has_link_faults = effective.faults().any(FaultKind::affects_links);
        let mut latency = site_latency::for_switch(&effective.options, &self.info.layout);
        if let Some((latency, backup)) = latency.as_mut().zip(self.info.backup.as_ref()) {
            let links = site_latency::links_to_backup(&self.info.layout, &backup.layout);
            latency.links.extend(links);
        }
        if has_link_faults || latency.is_some() {
            self.compose.build_overlay(latency)?;
        }
        if has_link_faults {
            self.live.nemeses.push(self.compose.network_nemesis());
        }
        if effective.faults().any(FaultKind::affects_dependency) {
            self.live.nemeses.push(self.compose.dependency_nemesis()?);
        } else if self.observes_dependencies(effective) && self.compose.dependency_nemesis().is_ok()
        {
            // If the relays cannot start, the use stays unknown, and a fault that needs them says why.
            self.info.dependency_traffic = Some(self.compose.dependency_traffic());
        }
        self.compose.interrupt.check()?;
        self.live.prepare(&mut self.info, effective, None)
    }

    fn execute(
        &mut self,
        effective: &Effective<'_>,
        execution: Execution<'_>,
    ) -> anyhow::Result<RunOutcome> {
        let mut outcome = self.live.execute(&self.info, None, execution)?;
        if self.info.backup.is_some() {
            self.end_mirror(&effective.options.topic, &mut outcome)?;
        }
        Ok(outcome)
    }

    fn save_evidence(&mut self, _: &Effective<'_>, dir: &RunDir) -> anyhow::Result<()> {
        self.compose
            .save_logs(&dir.nodes())
            .context("saving the containers' logs")
    }

    fn stop(&mut self) -> anyhow::Result<()> {
        self.live = LiveNodes::default();
        if std::mem::replace(&mut self.is_down, true) {
            Ok(())
        } else {
            self.compose.down()
        }
    }
}

#[cfg(test)]
#[test]
fn a_file_gets_only_the_variables_of_options_that_are_set() {
    let given = Overrides::default().with(Setting::MinInsync(3));
    let variables = variables(&given.options(), |key| given.contains(key));
    assert_eq!(variables, [("PLIMSOLL_MIN_INSYNC".into(), "3".into())]);
}
