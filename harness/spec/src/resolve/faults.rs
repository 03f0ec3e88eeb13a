//! Checks that the planned faults fit the workload and the nodes.

use plimsoll_engine::session::key;
use plimsoll_engine::system::Layout;
use plimsoll_engine::usage::unsupported;
use plimsoll_nemesis::faults::{FaultKind, Need, OperationKind, Plane, TargetRole, instance_name};

use crate::options::{Key, Options};
use crate::planned_faults::PlannedFaults;
use crate::run_spec::RunSpec;
use crate::scenario::{RunBounds, Scenario};

/// Returns a message if a fault does not fit the workload, or an option has no fault to apply to.
pub(super) fn conflict(spec: &RunSpec) -> Option<String> {
    let (options, faults) = (spec.options(), spec.faults());
    if let Some(what) =
        needs_instances(options, &faults).filter(|_| !options.workload.is_pipeline())
    {
        return Some(format!("{what} requires --workload app, group or txn"));
    }
    let needs_application = |it: &Scenario| it.needs_application(options.workload.is_pipeline());
    if spec.scenario().is_some_and(needs_application) && !options.is_app() {
        return Some("the scenario's steps require an application; add --app COMMAND".to_owned());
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
    let is_internal = matches!(options.fault_plane, Plane::Replication | Plane::Controller);
    let upgrades = faults.contains(FaultKind::Operation(OperationKind::Upgrade));
    let problem = if options.fault_target == TargetRole::App && is_internal {
        "--fault-target app leaves the nodes alone; remove `fault-plane`"
    } else if spec.given().contains(Key::TornWrites) && !faults.contains(FaultKind::Power) {
        "`torn-writes` applies only to the power fault; add it to --faults"
    } else if faults.any(FaultKind::affects_requests) && !options.workload.properties().uses_topics
    {
        "request faults require --workload log, app, group or txn"
    } else if options.upgrade_to.is_some() && !upgrades {
        "`upgrade-to` requires a scenario with an upgrade step, such as rolling-upgrade"
    } else {
        return None;
    };
    Some(problem.to_owned())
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
    let problem = layout
        .and_then(|layout| missing_rack(&PlannedFaults::new(options, scenario), layout))
        .or_else(|| scenario?.on_topic(&options.topic).bounds_error(&bounds));
    problem.map(unsupported).map_or(Ok(()), Err)
}

fn missing_rack(faults: &PlannedFaults, layout: &Layout) -> Option<String> {
    let mut racks = Vec::from_iter(layout.nodes.iter().filter_map(|node| node.rack.as_deref()));
    racks.sort_unstable();
    racks.dedup();
    faults.0.iter().find_map(|(_, role)| match role {
        _ if role.is_rack() && racks.is_empty() => Some(
            "faults target a rack, but no node has one; add --set racks=N, or set broker.rack in the compose file".to_owned(),
        ),
        TargetRole::NamedRack(name) if name != TargetRole::LEADER_RACK && !racks.contains(&name.as_str()) => {
            Some(format!("unknown rack {name}; use one of {}", racks.join(", ")))
        }
        _ => None,
    })
}
