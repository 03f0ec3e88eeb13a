//! Builds the lab's network and nemeses.

use anyhow::Context;
use plimsoll_engine::runner::{HarnessError, RunOutcome};
use plimsoll_engine::session::Placement;
use plimsoll_engine::system::{Instances, Layout};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_nemesis::inject::{
    ImpairmentNemesis, Nemesis, Nftables, PartitionBackend, PartitionNemesis, usable_fabric,
};
use plimsoll_nemesis::lab::{Fabric, Lab, LabError, LabPlan, Step};

use crate::effective::Effective;
use crate::info::ClusterInfo;
use crate::site_latency;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Options;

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
    // Only the switch can impair or delay links, and a bridge needs nftables to block them.
    let needs_switch = faults.any(FaultKind::is_impairment) || options.has_site_latency();
    if needs_switch || usable_fabric().0 == Fabric::Switch {
        return Lab::build(&plan, Fabric::Switch);
    }
    match Lab::build(&plan, Fabric::Bridge) {
        // The kernel does not support bridges.
        Err(error) if error.failed_step() == Some(Step::Bridge) => {
            Lab::build(&plan, Fabric::Switch)
        }
        other => other,
    }
}

/// Delays the links between the sites of `layout`, if the options have a latency, and measures them.
pub(crate) fn delay_sites(lab: &Lab, options: &Options, layout: &Layout) -> anyhow::Result<()> {
    let Some(latency) = site_latency::for_switch(options, layout) else {
        return Ok(());
    };
    let switch = lab
        .switch()
        .context("`site-latency` requires the lab's switch")?;
    Ok(latency.install(&switch, lab.namespaces())?)
}

/// Builds the nemeses for the run's faults. Network faults require a lab.
pub fn nemeses(
    info: &ClusterInfo,
    effective: &Effective<'_>,
    lab: Option<&Lab>,
) -> anyhow::Result<Vec<Box<dyn Nemesis>>> {
    let mut members = plimsoll_nemesis::inject::process_nemeses();
    let Some(lab) = lab else {
        return Ok(members);
    };
    let (options, faults) = (&effective.options, effective.faults());
    let pinned = options.client_placement != Placement::Everywhere;
    let planes = info.system.description.ports.planes();
    // Do not require nftables unless the run partitions the network.
    if faults.contains(FaultKind::Partition) {
        let backend: Box<dyn PartitionBackend> = match lab.switch() {
            Some(switch) => Box::new(switch),
            None => Box::new(Nftables::create()?),
        };
        members.push(Box::new(PartitionNemesis::new(
            backend,
            lab,
            planes.clone(),
            pinned,
        )));
    }
    if faults.any(FaultKind::is_impairment) {
        let switch = lab
            .switch()
            .context("link impairments require the lab's switch")?;
        // The user's own clients are not pinned to a node, so impairments must also apply to
        // unpinned clients.
        let nemesis = ImpairmentNemesis::new(switch, lab, planes, pinned)
            .with_unpinned_clients(options.workload.properties().has_host_clients);
        members.push(Box::new(nemesis));
    }
    Ok(members)
}

/// Records a failure of the userspace switch as a harness failure, and warns about dropped packets.
pub(crate) fn check_switch(lab: &Lab, result: &mut RunOutcome) {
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
