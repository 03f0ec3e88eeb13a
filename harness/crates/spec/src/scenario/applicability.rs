//! Decides from its steps whether an incident can happen to a cluster at all, and whether any node outlives it.

use plimsoll_nemesis::faults::{FaultKind, TargetRole};
use plimsoll_nemesis::schedule::script::{Action, Condition, flatten};

use super::file::Scenario;

/// What an incident needs to know about a cluster and the run's topic.
#[derive(Clone, Copy, Debug)]
pub struct ClusterShape {
    /// The number of brokers.
    pub brokers: u16,
    /// Whether a KRaft controller runs in a process of its own.
    pub has_dedicated_controller: bool,
    /// The number of replicas per partition.
    pub replication_factor: u16,
}

impl Scenario {
    /// Returns why this incident cannot happen to a cluster of this `shape`, if it cannot. Any other
    /// scenario is run as it was written.
    pub fn why_inapplicable(&self, shape: ClusterShape) -> Option<&'static str> {
        if !self.is_incident() {
            return None;
        }
        if shape.brokers == 1 && self.visits_racks() {
            return Some("one broker cannot be in two sites");
        }
        let steps = flatten(&self.steps);
        let mut actions = steps.iter().map(|step| &step.action);
        let followers = usize::from(shape.replication_factor).saturating_sub(1);
        if actions.clone().map(followers_needed).max() > Some(followers) {
            return Some(match followers {
                0 => "the topic has one replica, so it has no followers",
                _ => "the topic has too few followers",
            });
        }
        if shape.brokers > 1 {
            return None;
        }
        actions.find_map(|action| needs_second_broker(action, shape))
    }

    /// Returns whether a step waits for replicas to leave the ISR, which only some systems have.
    pub fn needs_isr(&self) -> bool {
        let steps = flatten(&self.steps);
        steps.iter().any(|step| awaits_smaller_isr(&step.action))
    }

    /// Returns whether a step stops every node. The clients then wait until the nodes have started again.
    pub fn stops_all_nodes(&self) -> bool {
        flatten(&self.steps).iter().any(|step| match &step.action {
            Action::Inject { fault, .. } => {
                fault.kind().stops_node() && fault.selector().role == TargetRole::All
            }
            _ => false,
        })
    }
}

/// Returns how many followers a partition must have for `action` to be possible.
fn followers_needed(action: &Action) -> usize {
    if matches!(action, Action::Inject { is_optional, .. } if *is_optional) {
        return 0;
    }
    let targets = super::selectors(action).into_iter();
    let named = targets.map(|target| match target.role {
        TargetRole::Follower(nth) => nth,
        TargetRole::Followers => 1,
        _ => 0,
    });
    named.fold(usize::from(awaits_smaller_isr(action)), usize::max)
}

fn awaits_smaller_isr(action: &Action) -> bool {
    let Action::Wait(wait) = action else {
        return false;
    };
    matches!(
        wait.condition,
        Condition::IsrShrinks(_) | Condition::IsrSplits(_) | Condition::OutOfIsr(_)
    )
}

fn needs_second_broker(action: &Action, shape: ClusterShape) -> Option<&'static str> {
    let Action::Inject {
        fault,
        is_optional: false,
        ..
    } = action
    else {
        return None;
    };
    let mut targets = super::selectors(action).into_iter();
    match (fault.kind(), &targets.next()?.role) {
        (_, TargetRole::App) => None,
        (FaultKind::Partition, _) => Some("one broker has no other to be isolated from"),
        (FaultKind::Pause, _) => Some("one broker has no other to replace it"),
        (_, TargetRole::Controller) if !shape.has_dedicated_controller => {
            Some("the only broker is also the controller, so broker-crash covers this")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::Options;

    fn applies(name: &str, brokers: u16, replication_factor: u16) -> bool {
        let shape = ClusterShape {
            brokers,
            has_dedicated_controller: false,
            replication_factor,
        };
        let scenario = crate::scenario::find(name.as_ref(), &Options::default()).unwrap();
        scenario.why_inapplicable(shape).is_none()
    }

    #[test]
    fn one_broker_can_crash_but_cannot_be_replaced_or_isolated() {
        for name in ["broker-crash", "power-outage", "full-disk", "zombie"] {
            assert!(applies(name, 1, 1), "{name}");
        }
        for name in [
            "long-pause",
            "isolated-leader",
            "controller-loss",
            "rack-outage",
        ] {
            assert!(!applies(name, 1, 1) && applies(name, 3, 1), "{name}");
        }
    }

    #[test]
    fn only_an_incident_of_the_whole_cluster_stops_all_nodes() {
        for (name, stops_all) in [
            ("power-outage", true),
            ("recreated-containers", true),
            ("power-loss", false),
            ("rolling-restart", false),
        ] {
            let scenario = crate::scenario::find(name.as_ref(), &Options::default()).unwrap();
            assert_eq!(scenario.stops_all_nodes(), stops_all, "{name}");
        }
    }

    #[test]
    fn an_incident_needs_every_follower_that_it_names() {
        let mut incident =
            crate::scenario::find("long-pause".as_ref(), &Options::default()).unwrap();
        let text = r#"
            title = "The second follower freezes"
            steps = [{ inject = "pause", target = "follower-2" }, { heal = "all" }]
        "#;
        incident.steps = Scenario::parse("pause", text).unwrap().steps;
        let reason = |replication_factor| {
            incident.why_inapplicable(ClusterShape {
                brokers: 3,
                has_dedicated_controller: false,
                replication_factor,
            })
        };
        assert_eq!(reason(2), Some("the topic has too few followers"));
        assert_eq!(reason(3), None);
    }

    #[test]
    fn only_a_wait_for_a_smaller_isr_needs_one() {
        for (step, needs_isr) in [
            (r#"{ wait = "isr-shrinks" }"#, true),
            (r#"{ wait = "out-of-isr", target = "follower-1" }"#, true),
            (r#"{ wait = "isr-full" }"#, false),
        ] {
            let text = format!("title = \"A wait\"\nsteps = [{step}]");
            let scenario = Scenario::parse("wait", &text).unwrap();
            assert_eq!(scenario.needs_isr(), needs_isr, "{step}");
        }
    }

    #[test]
    fn followers_cannot_lag_if_there_are_none() {
        assert!(!applies("lagging-followers", 3, 1) && applies("lagging-followers", 3, 2));
    }
}
