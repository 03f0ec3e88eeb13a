//! Checks before a run that every fault in a scenario is possible. A scenario that skips a fault
//! does not test what it describes.

use std::collections::BTreeSet;

use plimsoll_engine::session::key;
use plimsoll_nemesis::faults::{TargetRole, TargetSelector};
use plimsoll_nemesis::schedule::script::{Action, Condition, NodeGroup, Step, flatten};

use super::file::Scenario;

/// The nodes, partitions and time that a scenario can refer to.
#[derive(Clone, Debug)]
pub struct RunBounds {
    /// Node names, or `None` if they are unknown until the cluster starts.
    pub nodes: Option<Vec<String>>,
    /// The names of the client instances.
    pub instances: Vec<String>,
    /// Partition names, such as `log-0`.
    pub partitions: BTreeSet<String>,
    /// Number of replicas per partition.
    pub replication_factor: u16,
    /// Duration of the workload in milliseconds.
    pub time_limit_ms: u64,
}

impl Scenario {
    /// Returns a copy in which partition numbers are replaced with names that include `topic`.
    #[must_use]
    pub fn on_topic(&self, topic: &str) -> Scenario {
        let mut named = self.clone();
        name_partitions(&mut named.steps, topic);
        named
    }

    /// Returns a message for the first step that is outside `bounds`.
    pub(crate) fn bounds_error(&self, bounds: &RunBounds) -> Option<String> {
        let mut bounds = bounds.clone();
        for step in flatten(&self.steps) {
            if let Some(reason) = selectors(&step.action)
                .iter()
                .find_map(|selector| target_error(selector, &bounds))
                .or_else(|| replica_error(&step.action, &bounds))
                .or_else(|| shrink_error(&step.action, &bounds))
                .or_else(|| timing_error(&step.action, &bounds))
            {
                return Some(format!(
                    "scenario {}: step {} {reason}",
                    self.name, step.number
                ));
            }
            match (&step.action, &mut bounds.nodes) {
                (Action::Assign(roles), Some(nodes)) => nodes.extend(roles.keys().cloned()),
                (Action::ForEach(NodeGroup::All, _), Some(nodes)) => {
                    nodes.push(NodeGroup::All.variable().to_owned())
                }
                _ => {}
            }
        }
        None
    }
}

/// Returns the nodes and partitions that a step refers to.
pub fn selectors(action: &Action) -> Vec<TargetSelector> {
    match action {
        Action::Inject { fault, .. } => vec![fault.selector().clone()],
        Action::Assign(roles) => roles.values().cloned().collect(),
        Action::Operate { operation, .. } => {
            let replicas = operation
                .replicas
                .iter()
                .map(|role| TargetSelector::new(role.clone(), 0));
            replicas.chain([operation.selector.clone()]).collect()
        }
        Action::Wait(wait) => vec![TargetSelector {
            role: wait.condition.target().cloned().unwrap_or_default(),
            partition: wait.partition.clone(),
            ..TargetSelector::default()
        }],
        Action::Heal(_)
        | Action::At(_)
        | Action::Meanwhile(_)
        | Action::Sleep(_)
        | Action::Idle(_)
        | Action::Feed(_)
        | Action::Mirror(_)
        | Action::Clients(_)
        | Action::Burst(_)
        | Action::ForEach(..)
        | Action::ForEachDependency(_)
        | Action::ForEachTopic(_) => Vec::new(),
    }
}

fn name_partitions(steps: &mut [Step], topic: &str) {
    for step in steps {
        match &mut step.action {
            Action::Inject { fault, .. } => {
                name_partition(&mut fault.selector_mut().partition, topic)
            }
            Action::Assign(roles) => roles
                .values_mut()
                .for_each(|selector| name_partition(&mut selector.partition, topic)),
            Action::Wait(wait) => name_partition(&mut wait.partition, topic),
            Action::Operate { operation, .. } => {
                name_partition(&mut operation.selector.partition, topic)
            }
            Action::ForEach(_, body)
            | Action::ForEachDependency(body)
            | Action::ForEachTopic(body)
            | Action::Meanwhile(body) => name_partitions(body, topic),
            Action::Heal(_)
            | Action::At(_)
            | Action::Sleep(_)
            | Action::Idle(_)
            | Action::Feed(_)
            | Action::Mirror(_)
            | Action::Clients(_)
            | Action::Burst(_) => {}
        }
    }
}

fn name_partition(partition: &mut Option<String>, topic: &str) {
    if let Some(number) = partition.as_ref().and_then(|name| name.parse().ok()) {
        *partition = Some(key(topic, number));
    }
}

/// The guarantees and the final read assume that the replication factor does not change.
fn replica_error(action: &Action, bounds: &RunBounds) -> Option<String> {
    let Action::Operate { operation, .. } = action else {
        return None;
    };
    let (count, factor) = (operation.replicas.len(), bounds.replication_factor);
    (count > 0 && count != usize::from(factor))
        .then(|| format!("lists {count} replicas, but the replication factor is {factor}"))
}

fn shrink_error(action: &Action, bounds: &RunBounds) -> Option<String> {
    let Action::Wait(wait) = action else {
        return None;
    };
    let must_shrink = matches!(wait.condition, Condition::IsrShrinks(_)) && !wait.is_optional;
    (must_shrink && bounds.replication_factor == 1).then(|| {
        "waits for the ISR to shrink, but a partition has only one replica; raise --replication-factor"
            .to_owned()
    })
}

fn timing_error(action: &Action, bounds: &RunBounds) -> Option<String> {
    let Action::At(at_ms) = *action else {
        return None;
    };
    (at_ms >= bounds.time_limit_ms).then(|| {
        format!(
            "waits until {} ms, but the workload ends at {} ms; raise --time-limit",
            at_ms, bounds.time_limit_ms
        )
    })
}

fn target_error(selector: &TargetSelector, bounds: &RunBounds) -> Option<String> {
    let TargetSelector {
        role, partition, ..
    } = selector;
    if let Some(partition) = partition
        .as_ref()
        .filter(|name| !bounds.partitions.contains(*name))
    {
        let known: Vec<&str> = bounds.partitions.iter().map(String::as_str).collect();
        return Some(format!(
            "targets the unknown partition {partition}; use one of {}",
            known.join(", ")
        ));
    }
    match (role, &bounds.nodes) {
        (TargetRole::Node(name), Some(nodes))
            if !nodes.contains(name) && !bounds.instances.contains(name) =>
        {
            Some(format!(
                "targets the unknown node {name}; use {}, or one of the roles random, leader, \
             controller, followers, follower-N, all, broker, rack, rack:NAME, coordinator, app, tier",
                [&nodes[..], &bounds.instances].concat().join(", ")
            ))
        }
        (TargetRole::App | TargetRole::Coordinator, _) if bounds.instances.is_empty() => Some(
            format!("targets {role}, which requires --workload app, group or txn"),
        ),
        (TargetRole::Follower(nth), _) if *nth >= usize::from(bounds.replication_factor) => {
            Some(format!(
                "targets follower-{nth}, but a partition has only {} replicas including its leader",
                bounds.replication_factor
            ))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bounds_error(step: &str) -> Option<String> {
        error_with_replicas(step, 2)
    }

    fn error_with_replicas(step: &str, replication_factor: u16) -> Option<String> {
        let text = format!("title='t'\nsteps=[{{{step}}}]");
        let bounds = RunBounds {
            instances: Vec::new(),
            nodes: Some(vec!["n1".to_owned(), "n2".to_owned()]),
            partitions: ["log-0".to_owned(), "log-1".to_owned()].into(),
            replication_factor,
            time_limit_ms: 5000,
        };
        let scenario = Scenario::parse("mine", &text).expect("it parses");
        scenario.on_topic("log").bounds_error(&bounds)
    }

    #[test]
    fn an_isr_of_one_replica_cannot_shrink() {
        let reason = error_with_replicas("wait='isr-shrinks'", 1).unwrap();
        assert!(reason.contains("raise --replication-factor"), "{reason}");
        let optional = "wait='isr-shrinks', optional=true";
        assert_eq!(error_with_replicas(optional, 1), None);
        assert_eq!(error_with_replicas("wait='isr-shrinks'", 2), None);
    }

    #[test]
    fn impossible_faults_are_reported_before_the_run() {
        for (fault, hint) in [
            ("inject='pause', target='n7'", "n1, n2"),
            ("inject='pause', target='leeder'", "roles random, leader"),
            ("inject='pause', partition='log-2'", "log-0, log-1"),
            ("inject='pause', partition=2", "log-0, log-1"),
            ("inject='pause', target='follower-2'", "2 replicas"),
            ("at=5", "raise --time-limit"),
        ] {
            let reason = bounds_error(fault).expect(fault);
            assert!(
                reason.contains("step 1") && reason.contains(hint),
                "{fault}: {reason}"
            );
        }
        for valid in [
            "at=4.9",
            "inject='pause', target='n2', partition='log-1'",
            "inject='pause', target='follower-1'",
            "inject='pause', partition=1",
        ] {
            assert_eq!(bounds_error(valid), None, "{valid}");
        }
    }
}
