//! The parts of a run's map that decide what the loss of a site costs.

use std::collections::BTreeMap;

use plimsoll_report::sites::{MappedNode, MappedSite, SiteRole};
use plimsoll_run::FinishedRun;

/// The placement of one Kafka cluster.
pub(crate) struct SiteFacts {
    pub nodes: Vec<SiteNode>,
    /// The most replicas of one partition that were seen in one site.
    pub replicas_max: u16,
}

/// A node and its site.
#[derive(Clone)]
pub(crate) struct SiteNode {
    pub name: String,
    pub site: String,
    pub is_broker: bool,
    /// Whether it is a member of the controller quorum or of the ZooKeeper ensemble.
    pub is_controller: bool,
    /// Its service, in a compose cluster.
    pub service: Option<String>,
}

impl SiteFacts {
    /// Returns `None` if there are no sites, or one site has a cluster of its own.
    pub(crate) fn of(run: &FinishedRun) -> Option<Self> {
        let map = run.site_map.as_ref().filter(|map| map.mirror.is_none())?;
        let mut nodes: Vec<SiteNode> = Vec::new();
        for site in &map.sites {
            nodes.extend(site.nodes.iter().map(|node| SiteNode::new(node, site)));
        }
        // A node in no site may be a controller, so nothing can be said about the quorum.
        if !map.unplaced.is_empty() {
            nodes.iter_mut().for_each(|node| node.is_controller = false);
        }
        let replicas_max = map.sites.iter().map(most_replicas).max()?;
        Some(Self {
            nodes,
            replicas_max,
        })
    }
}

impl SiteNode {
    fn new(node: &MappedNode, site: &MappedSite) -> Self {
        Self {
            name: node.name.clone(),
            site: site.name.clone(),
            is_broker: matches!(node.role, SiteRole::Broker | SiteRole::Combined),
            is_controller: !matches!(node.role, SiteRole::Broker | SiteRole::Server),
            service: node.service.clone(),
        }
    }
}

/// Returns the most replicas of one partition that `site` has.
pub(crate) fn most_replicas(site: &MappedSite) -> u16 {
    let mut replicas: BTreeMap<u16, u16> = BTreeMap::new();
    for node in &site.nodes {
        for partition in node.leads.iter().chain(&node.follows) {
            *replicas.entry(*partition).or_default() += 1;
        }
    }
    replicas.into_values().max().unwrap_or(0)
}
