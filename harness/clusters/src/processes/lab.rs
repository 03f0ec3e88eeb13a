//! Builds the lab's network and nemeses.

use anyhow::Context;
use plimsoll_engine::runner::{HarnessError, RunOutcome};
use plimsoll_engine::session::Placement;
use plimsoll_engine::system::Instances;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_nemesis::inject::{
    ImpairmentBackend, ImpairmentNemesis, Iptables, Nemesis, Netem, Nftables, PartitionBackend,
    PartitionNemesis, usable_fabric,
};
use plimsoll_nemesis::lab::{Fabric, Lab, LabError, LabPlan, Step, UNPINNED_NETNS};

use crate::effective::Effective;
use crate::info::ClusterInfo;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{FabricChoice, Firewall, Options};

/// Builds the network for the nodes and clients of `spec`.
pub fn build(spec: &RunSpec) -> Result<Lab, LabError> {
    let (options, faults) = (spec.options(), spec.faults());
    let mut plan = LabPlan::with_clients(faults.layout(options).names());
    plan.clients.extend(
        options
            .instance_count()
            .into_iter()
            .flat_map(Instances::names),
    );
    match options.fabric {
        FabricChoice::Switch => Lab::build(&plan, Fabric::Switch),
        FabricChoice::Bridge => Lab::build(&plan, Fabric::Bridge),
        FabricChoice::Auto if faults.any(FaultKind::is_impairment) => {
            Lab::build(&plan, Fabric::Switch)
        }
        FabricChoice::Auto if options.firewall == Some(Firewall::Iptables) => {
            build_with_fallback(&plan)
        }
        FabricChoice::Auto => match usable_fabric() {
            (Fabric::Bridge, _) => build_with_fallback(&plan),
            (Fabric::Switch, _) => Lab::build(&plan, Fabric::Switch),
        },
    }
}

/// Builds a bridge network, or a userspace switch if the kernel does not support bridges.
fn build_with_fallback(plan: &LabPlan) -> Result<Lab, LabError> {
    match Lab::build(plan, Fabric::Bridge) {
        Err(error) if error.failed_step() == Some(Step::Bridge) => Lab::build(plan, Fabric::Switch),
        other => other,
    }
}

/// Builds the nemeses for the run's faults. Network faults require a lab.
pub fn nemeses(
    info: &ClusterInfo,
    effective: &Effective<'_>,
    lab: Option<&Lab>,
) -> anyhow::Result<Vec<Box<dyn Nemesis>>> {
    let mut members = plimsoll_nemesis::registry::process_nemeses();
    let Some(lab) = lab else {
        return Ok(members);
    };
    let (options, faults) = (&effective.options, effective.faults());
    let pinned = options.client_placement != Placement::Everywhere;
    let planes = info.system.description.ports.planes();
    // Do not require nftables unless the run partitions the network.
    if faults.contains(FaultKind::Partition) {
        let backend = partition_backend(options, lab)?;
        members.push(Box::new(PartitionNemesis::new(
            backend,
            lab,
            planes.clone(),
            pinned,
        )));
    }
    if faults.any(FaultKind::is_impairment) {
        let backend: Box<dyn ImpairmentBackend> = match lab.switch() {
            Some(switch) => Box::new(switch),
            None => Box::new(Netem::detect(lab.netns(UNPINNED_NETNS)?).context(
                "link impairments on the bridge require netem; remove the `fabric` option",
            )?),
        };
        members.push(Box::new(ImpairmentNemesis::new(
            backend, lab, planes, pinned,
        )));
    }
    Ok(members)
}

fn partition_backend(options: &Options, lab: &Lab) -> anyhow::Result<Box<dyn PartitionBackend>> {
    Ok(match (options.firewall, lab.switch()) {
        (Some(Firewall::Iptables), _) => Box::<Iptables>::default(),
        (_, Some(switch)) => Box::new(switch),
        (_, None) => Box::new(Nftables::create()?),
    })
}

/// Records a failure of the userspace switch as a harness failure, and warns about dropped packets.
pub fn check_switch(lab: &Lab, result: &mut RunOutcome) {
    let Some(switch) = lab.switch() else { return };
    if let Err(error) = switch.check_health() {
        result
            .failure
            .get_or_insert_with(|| HarnessError(error.to_string()));
    }
    let lost = switch.lost();
    if lost > 0 {
        say!(
            "plimsoll: the lab's switch dropped {lost} packets because this machine was overloaded; \
             latencies may be inflated"
        );
    }
}
