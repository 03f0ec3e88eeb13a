//! The sites, nodes and replicas that a run observed, and their form as text.

use serde::{Deserialize, Serialize};

use crate::document::{Block, Table};
use crate::row;
use plimsoll_console::numbers::duration_ms;
use plimsoll_console::text::{and_list, join, text_if};

/// More partitions would make a map unreadable, and repeat the pattern of the first ones.
pub(super) const PARTITIONS_MAX: u16 = 12;

/// Where the nodes and replicas of a run were before its first fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteMap {
    /// The sites, including that of a backup cluster.
    pub sites: Vec<MappedSite>,
    /// The names of the nodes that have no site.
    pub unplaced: Vec<String>,
    /// The one-way delay that was added between any two sites, in milliseconds.
    pub latency_ms: u64,
    /// Present if one of the sites has a cluster of its own.
    pub mirror: Option<MirrorLink>,
}

/// A mirror that copies records from the other sites to a backup cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MirrorLink {
    /// The mirror's name, such as that of its compose service.
    pub name: String,
    /// The site whose nodes belong to the backup cluster.
    pub backup_site: String,
    /// Whether it was also seen to copy from the backup, which was not tested.
    pub is_two_way: bool,
}

/// A site and its nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MappedSite {
    /// Its name.
    pub name: String,
    /// Its nodes.
    pub nodes: Vec<MappedNode>,
}

/// A node and its replicas of the run's topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MappedNode {
    /// Its name in reports, such as `n1`.
    pub name: String,
    /// Its compose service.
    pub service: Option<String>,
    /// What it does.
    pub role: SiteRole,
    /// The numbers of the partitions that it leads.
    pub leads: Vec<u16>,
    /// The numbers of the other partitions of which it has a replica.
    pub follows: Vec<u16>,
}

/// What a node of a site does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SiteRole {
    /// It stores partitions.
    Broker,
    /// It is a dedicated controller.
    Controller,
    /// It is both a broker and a controller.
    Combined,
    /// It is a ZooKeeper server.
    #[serde(rename = "zookeeper")]
    ZooKeeper,
    /// It belongs to a system that does not have Kafka's roles.
    #[default]
    Server,
}

impl SiteRole {
    fn votes(self) -> bool {
        matches!(self, Self::Controller | Self::Combined | Self::ZooKeeper)
    }

    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
            Self::Combined => "broker and controller",
            Self::ZooKeeper => "ZooKeeper",
            Self::Server => "server",
        }
    }
}

impl SiteMap {
    /// Returns a table with a row for each node, for the formats that have no drawing.
    pub fn listing(&self) -> Vec<Block> {
        let mut table = Table::new(&["site", "node", "role", "leads partitions", "follows"]);
        table.key_columns = 2;
        for site in &self.sites {
            for node in &site.nodes {
                let name = match &node.service {
                    Some(service) => format!("{} ({service})", node.name),
                    None => node.name.clone(),
                };
                let (leads, follows) = (numbers(&node.leads), numbers(&node.follows));
                table.push(row![&site.name, name, node.role.label(), leads, follows]);
            }
        }
        let latency = format!("Between sites: {}.", self.latency());
        let latency = text_if(self.sites.len() > 1, latency);
        let mirror = self.mirror.as_ref().map(|mirror| {
            let name = &mirror.name;
            let site = &mirror.backup_site;
            format!("Site {site} is a separate cluster, to which {name} copies the records.")
        });
        let note = join([latency, mirror.unwrap_or_default(), self.omissions()], " ");
        vec![table.into(), Block::Note(note)]
    }

    /// Returns the direction of a mirror between compose services, as in "from oslo to lyon".
    pub fn mirror_direction(&self) -> Option<String> {
        let backup_site = &self.mirror.as_ref()?.backup_site;
        let brokers = |is_backup: bool| {
            let sites = self.sites.iter();
            let sites = sites.filter(|site| (site.name == *backup_site) == is_backup);
            let nodes = sites.flat_map(|site| &site.nodes);
            let brokers =
                nodes.filter(|node| matches!(node.role, SiteRole::Broker | SiteRole::Combined));
            let mut services = Vec::from_iter(brokers.filter_map(|node| node.service.as_deref()));
            services.dedup();
            (!services.is_empty()).then(|| and_list(&services))
        };
        Some(format!("from {} to {}", brokers(false)?, brokers(true)?))
    }

    /// Says in which directions a mirror was seen to copy. The text is empty if none was observed.
    pub fn mirror_direction_note(&self) -> String {
        let Some((mirror, direction)) = self.mirror.as_ref().zip(self.mirror_direction()) else {
            return String::new();
        };
        let observed = format!("Probes showed that {} copies {direction}.", mirror.name);
        let other = "It also copies in the other direction, which was not tested. To test that, give a broker of the backup the label plimsoll.cluster=primary.";
        join([observed, text_if(mirror.is_two_way, other)], " ")
    }

    /// Returns whether there is a mirror whose link had no latency.
    pub fn has_undelayed_mirror(&self) -> bool {
        self.mirror.is_some() && self.latency_ms == 0
    }

    /// Returns a warning if a mirror's link had no latency, and otherwise an empty text.
    pub fn mirror_caveat(&self) -> String {
        text_if(
            self.has_undelayed_mirror(),
            "The mirror's link had no latency, so a real one loses more; add one with --set site-latency=TIME.",
        )
    }

    /// Returns the sites of a stretch cluster that have half or more of its controllers.
    pub fn quorum_sites(&self) -> Vec<String> {
        if self.mirror.is_some() || !self.unplaced.is_empty() {
            return Vec::new();
        }
        let voters = |site: &MappedSite| site.nodes.iter().filter(|node| node.role.votes()).count();
        let all: usize = self.sites.iter().map(voters).sum();
        let sites = self.sites.iter();
        let sites = sites.filter(|site| all > 0 && 2 * voters(site) >= all);
        sites.map(|site| site.name.clone()).collect()
    }

    pub(super) fn latency(&self) -> String {
        match self.latency_ms {
            0 => "no added latency".to_owned(),
            ms => format!("{} one way", duration_ms(ms as f64)),
        }
    }

    /// Returns the number of partitions, which is taken from the highest partition that has an
    /// observed replica.
    pub(super) fn partition_count(&self) -> u16 {
        let nodes = self.sites.iter().flat_map(|site| &site.nodes);
        let partitions = nodes.flat_map(|node| node.leads.iter().chain(&node.follows));
        partitions.max().map_or(0, |last| last.saturating_add(1))
    }

    /// Says what the map does not show.
    pub(super) fn omissions(&self) -> String {
        let count = self.partition_count();
        let partitions =
            format!("Only the first {PARTITIONS_MAX} of {count} partitions are shown.");
        let unplaced = format!("In no site: {}.", and_list(&self.unplaced));
        let sentences = [
            text_if(count > PARTITIONS_MAX, partitions),
            text_if(!self.unplaced.is_empty(), unplaced),
        ];
        join(sentences, " ")
    }
}

fn numbers(partitions: &[u16]) -> String {
    let shown = partitions
        .iter()
        .filter(|partition| **partition < PARTITIONS_MAX);
    join(shown.map(u16::to_string), ", ")
}
