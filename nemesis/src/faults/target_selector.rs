//! Selects the target nodes of a fault from the cluster state at injection time.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::trigger::Trigger;
use super::view::ClusterView;

/// The role of the nodes that a fault targets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TargetRole {
    /// Any one node.
    #[default]
    Random,
    /// The leader of a partition.
    Leader,
    /// The active controller.
    Controller,
    /// All followers of a partition.
    Followers,
    /// The nth follower of a partition in replica order, starting at 1.
    Follower(usize),
    /// Every node.
    All,
    /// Any one broker.
    Broker,
    /// The coordinator of the consumer group under test.
    Coordinator,
    /// One client instance, preferably one that is processing records.
    App,
    /// All nodes of any one rack.
    Rack,
    /// All nodes of the rack with this name.
    NamedRack(String),
    /// The remote tier that all brokers share (KIP-405).
    Tier,
    /// The node or client instance with this name.
    Node(String),
}

impl TargetRole {
    /// The rack name that stands for the rack of a partition's leader.
    pub const LEADER_RACK: &str = "leader";

    /// The name of the remote tier among the targets of faults.
    pub const TIER: &str = "tier";

    /// Returns whether the role selects a rack.
    pub fn is_rack(&self) -> bool {
        matches!(self, Self::Rack | Self::NamedRack(_))
    }

    /// Returns whether the role selects replicas of one partition.
    pub fn is_replica(&self) -> bool {
        matches!(self, Self::Leader | Self::Followers | Self::Follower(_))
    }
}

/// A rule for choosing target nodes. The same cluster state always yields the same nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetSelector {
    /// The role to target.
    #[serde(rename = "at")]
    pub role: TargetRole,
    /// A random number that chooses among equally suitable nodes or partitions.
    #[serde(default)]
    pub salt: u64,
    /// Restricts the choice to the partition with this name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<String>,
    /// Delays the fault until an event occurs in a partition, and then targets that partition.
    #[serde(rename = "when", default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<Trigger>,
}

impl TargetSelector {
    /// Creates a selector with no partition restriction and no trigger.
    pub fn new(role: TargetRole, salt: u64) -> TargetSelector {
        TargetSelector {
            role,
            salt,
            ..TargetSelector::default()
        }
    }

    /// Returns the names of the target nodes.
    ///
    /// # Errors
    /// Returns the reason if no node currently has the role.
    pub fn resolve(&self, view: &ClusterView) -> Result<Vec<String>, String> {
        match &self.role {
            TargetRole::Random => pick(&view.nodes, self.salt).map(|node| vec![node.clone()]),
            TargetRole::Leader => self.partition(view).map(|(leader, _)| vec![leader]),
            TargetRole::Controller => {
                let controller = view.controller.clone();
                controller
                    .map(|node| vec![node])
                    .ok_or_else(|| "the active controller is unknown".to_owned())
            }
            TargetRole::Followers => self.followers(view),
            TargetRole::Follower(nth) => {
                let found = self.followers(view)?.into_iter().nth(nth.saturating_sub(1));
                let found = found.ok_or_else(|| format!("the partition has no follower {nth}"))?;
                Ok(vec![found])
            }
            TargetRole::All => Ok(view.nodes.clone()),
            TargetRole::Tier => Ok(vec![TargetRole::TIER.to_owned()]),
            TargetRole::Broker => pick(&view.brokers, self.salt).map(|node| vec![node.clone()]),
            TargetRole::Coordinator => match &view.coordinator {
                Some(node) => Ok(vec![node.clone()]),
                None => Err("the group coordinator is unknown".to_owned()),
            },
            TargetRole::App => pick(&view.working, self.salt)
                .or_else(|_| pick(&view.instances, self.salt))
                .map(|instance| vec![instance.clone()])
                .map_err(|_| "no instance has been started".to_owned()),
            TargetRole::Rack => pick(&Vec::from_iter(view.racks.values()), self.salt)
                .map(|nodes| nodes.to_vec())
                .map_err(|_| "no node has a rack".to_owned()),
            TargetRole::NamedRack(name) if name == TargetRole::LEADER_RACK => {
                let (leader, _) = self.partition(view)?;
                let rack = view.racks.values().find(|nodes| nodes.contains(&leader));
                rack.cloned()
                    .ok_or_else(|| format!("the leader {leader} has no rack"))
            }
            TargetRole::NamedRack(name) => {
                let nodes = view.racks.get(view.rack_name(name)?).cloned();
                nodes.ok_or_else(|| format!("no node is in the rack {name}"))
            }
            TargetRole::Node(name)
                if view.nodes.contains(name)
                    || view.instances.contains(name)
                    || view.backup.contains(name) =>
            {
                Ok(vec![name.clone()])
            }
            TargetRole::Node(name) => Err(format!(
                "unknown node {name}; the brokers are {}",
                view.brokers.join(", ")
            )),
        }
    }

    /// Returns the names of the partitions, starting with the one that the selector aims at. A fault of one
    /// disk hits the disk that has the first of them that the node stores.
    pub fn partitions(&self, view: &ClusterView) -> Vec<String> {
        let candidates = self.candidates(view);
        let aimed = pick(&candidates, self.salt).ok().map(|(key, ..)| *key);
        let aimed = self.partition.as_ref().or(aimed);
        let others = view.partitions.keys().filter(|key| Some(*key) != aimed);
        aimed.into_iter().chain(others).cloned().collect()
    }

    fn followers(&self, view: &ClusterView) -> Result<Vec<String>, String> {
        let (leader, replicas) = self.partition(view)?;
        let followers: Vec<_> = replicas
            .into_iter()
            .filter(|node| *node != leader)
            .collect();
        if followers.is_empty() {
            return Err("the partition has no followers".to_owned());
        }
        Ok(followers)
    }

    fn partition(&self, view: &ClusterView) -> Result<(String, Vec<String>), String> {
        let candidates = self.candidates(view);
        let picked = pick(&candidates, self.salt);
        let (_, leader, replicas) = picked.map_err(|_| "no partition has a leader".to_owned())?;
        Ok(((*leader).clone(), replicas.to_vec()))
    }

    /// Returns the name, the leader and the replicas of each partition that the salt can choose.
    fn candidates<'v>(&self, view: &'v ClusterView) -> Vec<(&'v String, &'v String, &'v [String])> {
        view.partitions
            .iter()
            .filter(|(key, _)| self.partition.as_ref().is_none_or(|wanted| wanted == *key))
            .filter_map(|(key, it)| Some((key, it.leader.as_ref()?, it.replicas.as_slice())))
            .collect()
    }
}

fn pick<T>(from: &[T], salt: u64) -> Result<&T, String> {
    let count = u64::try_from(from.len()).unwrap_or(u64::MAX).max(1);
    let index = usize::try_from(salt % count).unwrap_or(0);
    from.get(index)
        .ok_or_else(|| "the cluster has no nodes".to_owned())
}

impl fmt::Display for TargetRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TargetRole::Random => f.write_str("random"),
            TargetRole::Leader => f.write_str("leader"),
            TargetRole::Controller => f.write_str("controller"),
            TargetRole::Followers => f.write_str("followers"),
            TargetRole::Follower(nth) => write!(f, "follower-{nth}"),
            TargetRole::All => f.write_str("all"),
            TargetRole::Broker => f.write_str("broker"),
            TargetRole::Coordinator => f.write_str("coordinator"),
            TargetRole::App => f.write_str("app"),
            TargetRole::Rack => f.write_str("rack"),
            TargetRole::Tier => f.write_str(TargetRole::TIER),
            TargetRole::NamedRack(name) => write!(f, "rack:{name}"),
            TargetRole::Node(name) => f.write_str(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::PartitionView;

    fn view() -> ClusterView {
        let nodes: Vec<String> = ["n1", "n2", "n3"].map(String::from).into();
        let partition = PartitionView {
            leader: Some("n2".into()),
            replicas: nodes.clone(),
        };
        ClusterView {
            brokers: nodes.clone(),
            nodes,
            controller: Some("n3".into()),
            partitions: [("log-0".to_owned(), partition)].into(),
            ..ClusterView::default()
        }
    }

    #[test]
    fn resolves_the_leader_from_the_view() {
        assert_eq!(
            TargetSelector::new(TargetRole::Leader, 9).resolve(&view()),
            Ok(vec!["n2".to_owned()])
        );
    }

    #[test]
    fn followers_are_all_replicas_but_the_leader() {
        let followers = TargetSelector::new(TargetRole::Followers, 0).resolve(&view());
        assert_eq!(followers, Ok(vec!["n1".to_owned(), "n3".to_owned()]));
    }

    #[test]
    fn selects_a_follower_by_replica_order() {
        let nth = |nth| TargetSelector::new(TargetRole::Follower(nth), 7).resolve(&view());
        assert_eq!(nth(1), Ok(vec!["n1".to_owned()]));
        assert_eq!(nth(2), Ok(vec!["n3".to_owned()]));
        assert!(nth(3).is_err());
    }

    #[test]
    fn a_rack_is_all_of_its_nodes() {
        let mut view = view();
        let rack = |role, salt, view: &ClusterView| TargetSelector::new(role, salt).resolve(view);
        assert!(rack(TargetRole::Rack, 0, &view).is_err());
        view.racks
            .insert("a".into(), vec!["n1".into(), "n3".into()]);
        view.racks.insert("b".into(), vec!["n2".into()]);
        assert_eq!(rack(TargetRole::Rack, 0, &view).unwrap(), ["n1", "n3"]);
        assert_eq!(rack(TargetRole::Rack, 1, &view).unwrap(), ["n2"]);
        assert_eq!(
            rack(TargetRole::NamedRack("b".into()), 0, &view).unwrap(),
            ["n2"]
        );
        assert!(rack(TargetRole::NamedRack("c".into()), 0, &view).is_err());
    }

    #[test]
    fn fails_if_no_node_has_the_role() {
        let mut empty = view();
        empty.controller = None;
        empty.partitions.clear();
        assert!(
            TargetSelector::new(TargetRole::Controller, 0)
                .resolve(&empty)
                .is_err()
        );
        assert!(
            TargetSelector::new(TargetRole::Leader, 0)
                .resolve(&empty)
                .is_err()
        );
    }
}
