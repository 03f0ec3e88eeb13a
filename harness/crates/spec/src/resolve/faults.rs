//! Checks that the planned faults fit the workload and the nodes.

use std::collections::BTreeSet;

use plimsoll_engine::session::key;
use plimsoll_engine::system::Layout;
use plimsoll_engine::usage::{not_applicable, unsupported};
use plimsoll_nemesis::faults::{
    ClusterView, FaultKind, Need, OperationKind, Plane, TargetRole, instance_name,
};
use plimsoll_nemesis::schedule::script::{Action, ClientsAction, Step, flatten};
use plimsoll_systems::PREVIOUS_VERSION;

use crate::options::{Key, Options, Setting};
use crate::planned_faults::PlannedFaults;
use crate::run_spec::RunSpec;
use crate::scenario::{RunBounds, Scenario, selectors};

/// The smallest controller quorum that survives the loss of a voter.
const TOLERANT_QUORUM: usize = 3;

/// Returns the previous major release as the system, if `steps` upgrade it and no option names a version.
pub fn system_before_upgrade(options: &Options, steps: &[Step]) -> Option<Setting> {
    let upgrades = flatten(steps).iter().any(|step| {
        matches!(&step.action, Action::Operate { operation, .. } if operation.kind == OperationKind::Upgrade)
    });
    let is_newest = options.system.properties.has_operations()
        && !options.system.names_version()
        && options.kafka_home.is_none();
    if !upgrades || !is_newest || options.upgrade_to.is_some() {
        return None;
    }
    Key::System.parse(&format!("kafka:{PREVIOUS_VERSION}")).ok()
}

/// Returns a message if a fault does not fit the workload, or an option has no fault to apply to.
pub(super) fn conflict(spec: &RunSpec) -> Option<String> {
    let options = spec.options();
    let workload = options.workload.properties();
    let faults = spec.faults();
    if !workload.has_instance_faults
        && let Some(what) = needs_instances(options, &faults)
    {
        return Some(format!("{what} requires --workload app, group or txn"));
    }
    let needs_application = |scenario: &Scenario| scenario.needs_application(workload.has_group);
    if spec.scenario().is_some_and(needs_application) && !workload.reports_progress {
        return Some("the scenario's steps require an application; add --app COMMAND".to_owned());
    }
    if spec.scenario().is_some_and(Scenario::needs_mirror) && !options.workload.is_mirror() {
        return Some("the scenario's steps require --workload mirror".to_owned());
    }
    if let Some(problem) = spec
        .scenario()
        .and_then(|scenario| control_conflict(options, scenario))
    {
        return Some(problem.to_owned());
    }
    if let Some(name) = faults.find(FaultKind::affects_dependency)
        && !options.may_have_dependencies()
    {
        return Some(format!(
            "{name} requires a dependency; add --app-forward PORT"
        ));
    }
    let is_instance = |role: &TargetRole| match role {
        TargetRole::Node(name) => name.starts_with("app-"),
        role => *role == TargetRole::App,
    };
    if let Some((kind, _)) = faults
        .0
        .iter()
        .find(|(kind, role)| kind.needs_node() && is_instance(role))
    {
        return Some(format!(
            "{} acts only on the cluster's nodes, not on application instances; choose another target",
            kind.name()
        ));
    }
    let mut planned = faults.0.iter();
    if let Some(problem) = planned.find_map(|(kind, role)| topology_conflict(options, *kind, role))
    {
        return Some(problem);
    }
    let is_internal = matches!(options.fault_plane, Plane::Replication | Plane::Controller);
    let upgrades = faults.contains(FaultKind::Operation(OperationKind::Upgrade));
    let steps = spec.scenario().map(|scenario| flatten(&scenario.steps));
    let idles = (steps.iter().flatten()).any(|step| matches!(step.action, Action::Idle(_)));
    let problem = if options.fault_target == TargetRole::App && is_internal {
        "--fault-target app leaves the nodes alone; remove `fault-plane`"
    } else if spec.given().contains(Key::TornWrites) && !faults.contains(FaultKind::Power) {
        "`torn-writes` applies only to the power fault; add it to --faults"
    } else if faults.any(FaultKind::affects_requests) && !workload.uses_topics {
        "request faults require --workload log, app, group or txn"
    } else if idles && !workload.uses_topics {
        "an `idle` step requires --workload log, app, group or txn"
    } else if spec.scenario().is_some_and(Scenario::awaits_offload) && !options.tiered_storage {
        "the scenario's wait for `offloaded` requires --set tiered-storage"
    } else if options.upgrade_to.is_some() && !upgrades {
        "`upgrade-to` requires a scenario with an upgrade step, such as rolling-upgrade"
    } else {
        return None;
    };
    Some(problem.to_owned())
}

/// Returns a message if a fault on `role` needs disks, a tier or a quorum that the cluster lacks.
fn topology_conflict(options: &Options, kind: FaultKind, role: &TargetRole) -> Option<String> {
    let name = kind.name();
    if *role == TargetRole::Tier && !kind.suits_tier() {
        return Some(format!(
            "{name} cannot hit the tier; use io-error, disk-full or slow-disk"
        ));
    }
    let setting = match kind {
        FaultKind::Operation(OperationKind::MoveReplicas) if options.log_dirs < 2 => "log-dirs=2",
        FaultKind::Operation(kind) if kind.changes_voters() && !options.dynamic_quorum => {
            "dynamic-quorum"
        }
        _ if *role == TargetRole::Tier && !options.tiered_storage => "tiered-storage",
        _ => return None,
    };
    Some(format!("the scenario's {name} requires --set {setting}"))
}

/// Returns a message if the steps that control the clients do not fit the workload.
fn control_conflict(options: &Options, scenario: &Scenario) -> Option<&'static str> {
    if !scenario.controls_clients() {
        return None;
    }
    let is_close = |step: &Step| step.action == Action::Clients(ClientsAction::Close);
    if !options.workload.properties().runs_consumer && !options.workload.is_log() {
        Some("`clients` and `burst` steps require --workload log, group or txn")
    } else if !options.client.is_library() {
        Some("`clients` and `burst` steps require a client library; add --client NAME")
    } else if options.changes_topics() && scenario.steps.iter().any(is_close) {
        Some("churn=topics needs its producer until the run ends; remove `clients = \"close\"`")
    } else {
        None
    }
}

fn needs_instances(options: &Options, faults: &PlannedFaults) -> Option<String> {
    if let role @ (TargetRole::App | TargetRole::Coordinator) = &options.fault_target {
        return Some(format!("--fault-target {role}"));
    }
    let name = faults.find(|kind| kind.needs(Need::Instances))?;
    Some(format!("the `{name}` fault"))
}

/// Checks that everything that a fault targets exists. Nodes and racks are checked only if there is a
/// `layout`.
///
/// # Errors
/// [`Unsupported`](plimsoll_engine::usage::Unsupported) if a node, rack or partition is missing, or a
/// fault starts after the time limit.
pub fn check_nodes(
    options: &Options,
    scenario: Option<&Scenario>,
    layout: Option<&Layout>,
) -> anyhow::Result<()> {
    let bounds = RunBounds {
        nodes: layout.map(Layout::names),
        instances: (1..=options.instance_count().unwrap_or(0))
            .map(instance_name)
            .collect(),
        partitions: (0..i32::from(options.partitions))
            .map(|partition| key(&options.topic, partition))
            .collect(),
        replication_factor: options.replication_factor,
        time_limit_ms: options.time_limit.ms,
    };
    if let Some(layout) = layout {
        check_racks(options, scenario, layout)?;
        if let Some(scenario) = scenario {
            check_voting_leader(options, scenario, layout)?;
        }
    }
    let problem =
        scenario.and_then(|scenario| scenario.on_topic(&options.topic).bounds_error(&bounds));
    match problem {
        Some(problem) => Err(unsupported(problem)),
        None => Ok(()),
    }
}

/// Refuses an incident whose result would depend on replica placement. In a small quorum, an
/// incident prefers a leader that is also a controller, because its failure can stop the quorum.
/// There may be no such leader if the other brokers are enough to lead every partition.
fn check_voting_leader(
    options: &Options,
    scenario: &Scenario,
    layout: &Layout,
) -> anyhow::Result<()> {
    let mut targets = flatten(&scenario.steps)
        .into_iter()
        .flat_map(|step| selectors(&step.action));
    let hits_leader = targets.any(|target| target.role == TargetRole::Leader);
    let (voters, others): (Vec<_>, Vec<_>) =
        layout.nodes.iter().partition(|node| node.is_controller);
    let is_fragile = voters.len() < TOLERANT_QUORUM && voters.iter().any(|voter| voter.is_broker);
    if scenario.is_incident()
        && hits_leader
        && is_fragile
        && usize::from(options.partitions) <= others.len()
    {
        return Err(unsupported(format!(
            "the result depends on whether the leader is also a controller; add --partitions {} so that every broker leads one",
            layout.nodes.iter().filter(|node| node.is_broker).count()
        )));
    }
    Ok(())
}

fn check_racks(
    options: &Options,
    scenario: Option<&Scenario>,
    layout: &Layout,
) -> anyhow::Result<()> {
    let racks = BTreeSet::from_iter(layout.nodes.iter().filter_map(|node| node.rack.as_deref()));
    let faults = PlannedFaults::new(options, scenario);
    let visits_racks = scenario.is_some_and(Scenario::visits_racks);
    if racks.is_empty() && (visits_racks || faults.0.iter().any(|(_, role)| role.is_rack())) {
        return Err(not_applicable(
            "faults target a rack, but no node has one; add --set sites=N, or set broker.rack in the compose file",
        ));
    }
    // The two clusters of a mirror are sites even without racks.
    let delays_racks = options.has_site_latency() && !options.workload.is_mirror();
    if racks.is_empty() && delays_racks {
        return Err(unsupported(
            "`site-latency` requires sites; add --set sites=N, or set broker.rack in the compose file",
        ));
    }
    // A controller in no site would survive every outage, and be close to every site.
    let unplaced = layout.nodes.iter().filter(|node| node.rack.is_none());
    let unplaced = Vec::from_iter(unplaced.map(|node| node.name.as_str()));
    if (visits_racks || delays_racks) && !unplaced.is_empty() {
        return Err(unsupported(format!(
            "the rack of {} is unknown; in the compose file, give each node broker.rack or the label plimsoll.rack",
            unplaced.join(", ")
        )));
    }
    if visits_racks && racks.len() == 1 && faults.contains(FaultKind::Partition) {
        return Err(not_applicable("all nodes are in one site"));
    }
    for (_, role) in &faults.0 {
        if let TargetRole::NamedRack(name) = role
            && ![TargetRole::LEADER_RACK, ClusterView::MINORITY_RACK].contains(&name.as_str())
            && !racks.contains(name.as_str())
        {
            let known = Vec::from_iter(racks).join(", ");
            return Err(unsupported(format!(
                "unknown rack {name}; use one of {known}"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::Overrides;

    #[test]
    fn an_incident_is_not_tested_if_the_only_voter_may_lead_no_partition() {
        for (name, voters, partitions, is_tested) in [
            ("broker-crash", 1, 4, false),
            ("broker-crash", 1, 5, true),
            ("broker-crash", 3, 1, true),
            ("controller-loss", 1, 4, true),
            ("two-quick-failovers", 1, 4, true),
        ] {
            let mut layout = Layout::new(5, 0);
            for (index, node) in layout.nodes.iter_mut().enumerate() {
                node.is_controller = index < voters;
            }
            let given: Overrides = format!("partitions={partitions}").parse().unwrap();
            let scenario = crate::scenario::find(name.as_ref(), &given.options()).unwrap();
            let result = check_nodes(&given.options(), Some(&scenario), Some(&layout));
            assert_eq!(result.is_ok(), is_tested, "{name}: {result:?}");
        }
    }
}
