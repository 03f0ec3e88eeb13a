//! Prepares what storage faults, clock faults and maintenance operations need on local nodes.

use std::time::Duration;

use anyhow::{Context, ensure};
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::usage::{UsageError, caused_by, unsupported};
use plimsoll_nemesis::disk;
use plimsoll_nemesis::faults::{FaultKind, FileClass, Need, OperationKind};
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_spec::RunSpec;
use plimsoll_systems::{DEFAULT_VERSION, Maintenance, MaintenanceTool};

use crate::effective::Effective;
use crate::info::ClusterInfo;
use crate::system::ResolvedSystem;

/// The subdirectory of a run that holds the output of admin commands.
const LOG_DIR: &str = "operations";

/// Checks that the system has every class of file that the scenario damages.
fn check_file_classes(spec: &RunSpec, system: &ResolvedSystem) -> anyhow::Result<()> {
    let known = &system.description.other_files;
    let scenario = spec.scenario().into_iter();
    let mut classes = scenario.flat_map(|scenario| scenario.damaged_files());
    match classes.find(|class| *class != FileClass::Records && !known.contains_key(class)) {
        Some(class) => Err(unsupported(format!(
            "the scenario damages a file of the class {}, and this system declares none; use --system kafka, or leave out `file`",
            class.name()
        ))),
        None => Ok(()),
    }
}

/// Checks that the system and this machine support the run's faults, and downloads the version to
/// upgrade to. Call this before entering a lab, which has no external network.
pub fn prepare(spec: &RunSpec, system: &mut ResolvedSystem) -> anyhow::Result<()> {
    let (options, faults) = (spec.options(), spec.faults());
    if let Some(name) = faults.find(FaultKind::affects_storage) {
        let hint = match &system.custom {
            Some(custom)
                if faults
                    .layout(options)
                    .nodes
                    .iter()
                    .all(|node| custom.data_dir(node).is_some()) =>
            {
                None
            }
            Some(_) => Some("implement `System::data_dir`"),
            None if system.description.has_data_dir() => None,
            None => Some("its description must keep the data in {data}"),
        };
        if let Some(hint) = hint {
            let message = format!(
                "{name} needs the data directory of each node, and this system declares none; {hint}"
            );
            return Err(caused_by([name], unsupported(message)));
        }
    }
    check_file_classes(spec, system)?;
    if let Some(name) = faults.find(|kind| kind.needs(Need::Fuse)) {
        let support = disk::check_support().with_context(|| format!("the {name} fault needs FUSE"));
        support.map_err(|error| caused_by([name], error))?;
    }
    if !faults.any(|kind| kind.needs(Need::Kafka)) {
        return Ok(());
    }
    let Some(kafka) = &system.kafka else {
        return Ok(());
    };
    system.maintenance = Some(MaintenanceTool::compile(kafka)?);
    if faults.contains(FaultKind::Operation(OperationKind::Upgrade)) {
        let version = options.upgrade_to.as_deref().unwrap_or(DEFAULT_VERSION);
        ensure!(
            version != kafka.version,
            UsageError(format!(
                "the cluster already starts on Kafka {version}; use an older --system kafka:VERSION or another `upgrade-to`"
            ))
        );
        system.find_upgrade(options, version)?;
    }
    Ok(())
}

/// Returns the nemesis for maintenance operations, if the scenario has any.
pub fn maintenance(
    info: &ClusterInfo,
    effective: &Effective<'_>,
    dir: &RunDir,
) -> Option<Box<dyn Nemesis>> {
    Some(Box::new(Maintenance::new(
        info.system.maintenance.clone()?,
        &info.layout,
        info.client_port(),
        &effective.options.topic,
        effective.options.topology(),
        dir.path().join(LOG_DIR),
        Duration::from_millis(info.system.description.start_limit.ms),
    )))
}
