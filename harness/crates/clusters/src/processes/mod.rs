//! Nodes that are child processes, in the lab or on the host's loopback.

mod lab;
mod machines;
mod settings;
mod temporary_dir;
mod warm;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, anyhow};
use plimsoll_engine::forward::{Forwarding, is_kafka_port_open};
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::system::{Instances, MachineSetup, NodeSet, System};
use plimsoll_engine::usage::caused_by;
use plimsoll_nemesis::disk;
use plimsoll_nemesis::faults::{FaultKind, Need, Plane};
use plimsoll_nemesis::lab::{
    Lab, LabError, Restriction, Stage, check_support as check_lab_support, stage,
};
use plimsoll_spec::options::{Isolation, Key, Options, Setting};
use plimsoll_spec::{Capabilities, RunSpec};
use plimsoll_systems::{ClusterSettings, SystemChoice};

use self::settings::cluster_settings;
use self::temporary_dir::TemporaryDir;
pub use self::warm::WarmBroker;
use crate::cluster::{Cluster, Execution, OpenRequest, Opened};
use crate::effective::{Effective, disk_config};
use crate::evidence;
use crate::info::{ClusterInfo, INSTANCE_LOG_DIR};
use crate::live::LiveNodes;
use crate::loan::BrokerLoan;
use crate::missing_features::MissingFeatureFiles;

/// What reports call the network of nodes outside the lab.
const LOOPBACK: &str = "host loopback";

/// Fields are dropped in this order, so the lab outlives everything inside it.
struct Processes {
    live: LiveNodes,
    forwarding: Option<Forwarding>,
    system: Option<Arc<dyn System>>,
    is_reused: bool,
    /// The nodes' files, unless they are in the directory of the test.
    temporary_dir: Option<TemporaryDir>,
    /// Present if the nodes belong to a [`WarmBroker`].
    loan: Option<BrokerLoan>,
    info: ClusterInfo,
    lab: Option<Lab>,
}

pub fn capabilities(options: &Options) -> Capabilities {
    let mut cluster = Capabilities::new("local processes");
    cluster.isolates_instances = matches!(options.fault_plane, Plane::All | Plane::Client);
    if options.system == SystemChoice::CUSTOM {
        cluster
            .defaults
            .set(Setting::ReplicationFactor(options.nodes));
    }
    if options.isolation == Isolation::None {
        let reason = "it requires the lab; set `isolation` to namespaces";
        cluster.refuse_options(&[Key::AppForward, Key::SiteLatency], reason);
        cluster.refuse_faults(needs_lab, reason);
    }
    cluster
}

/// Says which faults this machine forbids, and how to permit them.
pub fn host_warnings() -> Vec<String> {
    let lab = check_lab_support().err();
    let names_fuse = matches!(
        lab,
        Some(LabError::Step {
            restriction: Some(Restriction::Container { .. }),
            ..
        })
    );
    let mut warnings = Vec::from_iter(lab.map(|error| error.to_string()));
    if !names_fuse && let Err(error) = disk::check_support() {
        warnings.push(error.to_string());
    }
    warnings
}

fn needs_lab(kind: FaultKind) -> bool {
    kind.affects_links() || kind.needs(Need::Lab)
}

/// Enters the lab, or falls back to the host's loopback if the test can do without namespaces.
pub fn open(mut request: OpenRequest<'_>) -> anyhow::Result<Opened> {
    let (spec, options) = (request.spec, request.spec.options());
    machines::prepare(spec, &mut request.system)?;
    let mut capabilities = capabilities(options);
    let entered = if options.isolation == Isolation::None {
        Ok(None)
    } else if stage() == Stage::Runner {
        lab::build(spec).map(Some).map_err(anyhow::Error::from)
    } else {
        match (request.relaunch)() {
            Ok(exit) => return Ok(Opened::Finished(exit)),
            Err(error) => Err(error),
        }
    };
    let lab = entered.or_else(|error| fall_back(spec, &mut capabilities, error).map(|()| None))?;
    let layout = spec.faults().layout(options);
    let (layout, network) = match &lab {
        Some(lab) => {
            lab::delay_sites(lab, options, &layout)?;
            (layout.in_lab(lab)?, lab.fabric().name())
        }
        None => {
            let layout = match request.loan {
                Some(loan) => loan.locate(layout),
                None => layout.on_loopback(&request.system.description.ports)?,
            };
            (layout, LOOPBACK)
        }
    };
    Ok(Opened::Cluster(Box::new(Processes {
        live: LiveNodes::default(),
        forwarding: None,
        system: None,
        is_reused: request.is_reused,
        temporary_dir: None,
        loan: request.loan.cloned(),
        info: ClusterInfo::new(request.system, layout, network, capabilities),
        lab,
    })))
}

/// Removes what needs the lab from `cluster`. Fails if the test asks for any of it.
fn fall_back(
    spec: &RunSpec,
    cluster: &mut Capabilities,
    error: anyhow::Error,
) -> anyhow::Result<()> {
    let failed_step = error.downcast_ref().and_then(LabError::failed_step);
    let asks_for_lab = spec.is_set(Key::AppForward)
        || spec.is_set(Key::Isolation)
        || spec.options().has_site_latency();
    if failed_step.is_none() || asks_for_lab {
        return Err(error);
    }
    if spec.options().is_app() && is_kafka_port_open() {
        return Err(error.context(
            "without the lab, the application could reach the server on this machine's localhost:9092; stop that server, or add --set isolation=none if the application uses only the brokers that it is given",
        ));
    }
    cluster.refuse_faults(needs_lab, error.to_string());
    // The options are valid, so this is not a usage error.
    let failure =
        |refusal: anyhow::Error| caused_by(spec.faults().find(needs_lab), anyhow!("{refusal}"));
    cluster.restrict(spec).map(drop).map_err(failure)
}

impl Processes {
    fn choose_nodes_dir(&mut self, dir: &RunDir) -> anyhow::Result<PathBuf> {
        if let Some(loan) = &self.loan {
            return Ok(loan.dir.clone());
        }
        self.temporary_dir = TemporaryDir::outside_results()?;
        // These files outlive the first test, whose directory is sealed when it ends.
        if self.is_reused && self.temporary_dir.is_none() {
            self.temporary_dir = Some(TemporaryDir::at(&dir.path().with_extension("cluster"))?);
        }
        Ok(match &self.temporary_dir {
            Some(temporary) => temporary.path().to_owned(),
            None => dir.nodes(),
        })
    }

    fn create_nodes(&mut self, effective: &Effective<'_>, dir: &RunDir) -> anyhow::Result<NodeSet> {
        let nodes_dir = self.choose_nodes_dir(dir)?;
        let (info, options, lab) = (&mut self.info, &effective.options, self.lab.as_ref());
        if let Some(count) = options.instance_count() {
            info.instances = Instances::new(count, lab, &dir.path().join(INSTANCE_LOG_DIR))?;
        }
        let namespaces = Vec::from_iter(
            info.instances
                .iter()
                .filter_map(|instance| instance.netns()),
        );
        self.forwarding = options.app_forward.listen_in(&namespaces)?;
        info.dependencies = options.app_forward.destinations().cloned().collect();
        info.dependency_traffic = self.forwarding.as_ref().map(Forwarding::traffic);
        let absolute = std::path::absolute(&nodes_dir)?;
        info.layout = info.layout.clone().in_dir(&absolute);
        info.missing_features = MissingFeatureFiles::new(&info.layout);
        let settings = ClusterSettings {
            elr: effective.elr,
            seed: effective.seed,
            version: info.system.version.clone(),
            ..cluster_settings(options, info.is_built_in_broker())
        };
        let system = self
            .system
            .insert(info.system.instantiate(&info.layout, &settings, absolute));
        info.title = system.describe();
        info.has_remote_tier = system.remote_tier().is_some();
        if self.loan.is_some() {
            return Ok(NodeSet::default().with_instances(info.instances.clone()));
        }
        let machines = MachineSetup {
            disk: disk_config(effective.spec, &info.capabilities, effective.seed),
            has_clock: effective.faults().any(FaultKind::affects_clock),
        };
        let nodes = NodeSet::new(system, &info.layout, lab, &nodes_dir)?;
        Ok(nodes
            .with_instances(info.instances.clone())
            .with_machines(machines))
    }

    fn copy_logs(&self, dir: &RunDir) -> anyhow::Result<()> {
        self.info.layout.nodes.iter().try_for_each(|node| {
            copy_files(&node.dir, &dir.nodes().join(&node.name))
                .with_context(|| format!("saving the log of {}", node.name))
        })
    }
}

/// Copies the logs and settings of a node, but not its data, which is in a subdirectory.
fn copy_files(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

impl Cluster for Processes {
    fn info(&self) -> &ClusterInfo {
        &self.info
    }

    fn adapt(&self, effective: &mut Effective<'_>) -> anyhow::Result<()> {
        if let Some(loan) = &self.loan {
            effective.options.topic.insert_str(0, &loan.prefix());
        }
        Ok(())
    }

    fn start(&mut self, effective: &mut Effective<'_>, dir: &RunDir) -> anyhow::Result<()> {
        self.live.nemeses = Vec::from_iter(lab::nemeses(&self.info, effective, self.lab.as_ref())?);
        if !self.live.is_started() {
            let nodes = self.create_nodes(effective, dir)?;
            self.live.start(&nodes)?;
        }
        // Only now does the layout have the nodes' directories.
        let maintenance = machines::maintenance(&self.info, effective, dir);
        self.live.nemeses.extend(maintenance);
        self.live
            .nemeses
            .extend(self.forwarding.as_ref().map(Forwarding::nemesis));
        self.live
            .prepare(&mut self.info, effective, self.lab.as_ref())
    }

    fn execute(
        &mut self,
        _: &Effective<'_>,
        execution: Execution<'_>,
    ) -> anyhow::Result<RunOutcome> {
        let mut outcome = self
            .live
            .execute(&self.info, self.lab.as_ref(), execution)?;
        if let Some(lab) = &self.lab {
            lab::check_switch(lab, &mut outcome);
        }
        Ok(outcome)
    }

    fn save_evidence(&mut self, effective: &Effective<'_>, dir: &RunDir) -> anyhow::Result<()> {
        if let Some(loan) = &self.loan {
            // Skip the disk evidence: other runs keep writing to the shared broker, and there is no
            // second replica to compare.
            return loan.copy_log(&self.info.layout, dir);
        }
        if !self.is_reused {
            // The disks of stopped nodes do not change while they are read.
            self.live = LiveNodes::default();
        }
        if self.temporary_dir.is_some() {
            self.copy_logs(dir)?;
        }
        let (options, nodes) = (&effective.options, &self.info.layout.nodes);
        let read =
            |system| evidence::read(system, nodes, &options.topic, options.partitions.into());
        // The disk evidence covers only the run's own topic, and no remote tier.
        if options.workload.properties().clients_choose_topics || options.tiered_storage {
            return Ok(());
        }
        let disks = self.system.as_deref().and_then(read);
        disks.map_or(Ok(()), |disks| {
            disks.store(dir.path()).context("saving the disk evidence")
        })
    }

    fn stop(&mut self) -> anyhow::Result<()> {
        self.live = LiveNodes::default();
        self.temporary_dir = None;
        Ok(())
    }
}
