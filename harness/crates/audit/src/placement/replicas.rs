//! The replication factor and the `min.insync.replicas` with which a partition outlives a site.
//!
//! No acknowledged record is lost if each site has fewer replicas than the minimum. Writes continue if
//! the other sites have at least the minimum. Both hold only if each site has fewer than half.

use std::collections::BTreeMap;

use plimsoll_run::ClusterFacts;

use super::facts::SiteFacts;
use crate::change::{self, Change, REPLICAS, TRADE_OFF};

/// The replicas of a topic, and the brokers that could host more.
pub(crate) struct Replicas {
    /// The number of brokers in each site that has any.
    site_brokers: Vec<u16>,
    factor: u16,
    min_insync: u16,
    /// The most replicas of one partition that were seen in one site.
    observed_max: u16,
}

impl Replicas {
    pub(crate) fn new(facts: &ClusterFacts, sites: &SiteFacts) -> Self {
        let mut site_brokers: BTreeMap<&str, u16> = BTreeMap::new();
        for node in sites.nodes.iter().filter(|node| node.is_broker) {
            *site_brokers.entry(&node.site).or_default() += 1;
        }
        Self {
            site_brokers: site_brokers.into_values().collect(),
            factor: facts.replication_factor,
            min_insync: facts.min_insync,
            observed_max: sites.replicas_max.min(facts.replication_factor),
        }
    }

    /// Returns whether a site has more than one broker.
    pub(crate) fn can_share_a_site(&self) -> bool {
        self.site_brokers.iter().any(|count| *count > 1)
    }

    /// Returns whether one site can acknowledge a record alone.
    pub(crate) fn is_one_site_enough(&self) -> bool {
        self.inside(self.factor) >= self.min_insync
    }

    /// Returns whether there is a site without which a partition refuses writes.
    pub(crate) fn depend_on_one_site(&self) -> bool {
        self.outside(self.factor) < self.min_insync
    }

    /// Returns the changes after which no single site can acknowledge a record. Writes then survive
    /// the loss of a site if there are enough brokers for that, and otherwise at least the loss of
    /// one broker.
    pub(crate) fn against_loss(&self) -> Option<Vec<Change>> {
        let factors = || self.factor..=self.brokers();
        let (factor, minimum) =
            match factors().find(|factor| self.outside(*factor) > self.inside(*factor)) {
                Some(factor) => (factor, Change::MinInsync(self.inside(factor) + 1)),
                None => {
                    let factor = factors().find(|factor| self.outside(*factor) > 1)?;
                    (factor, Change::MinInsyncOverSites(self.inside(factor) + 1))
                }
            };
        let more = (factor > self.factor).then_some(Change::ReplicationFactor(factor));
        Some(more.into_iter().chain([minimum]).collect())
    }

    /// Returns a change with which writes continue without any one site. It never gives a site the
    /// ability to acknowledge alone.
    pub(crate) fn against_stop(&self) -> Option<Change> {
        let outside = self.outside(self.factor);
        if outside > self.inside(self.factor) {
            return Some(Change::MinInsync(outside));
        }
        let fixes = |factor: &u16| {
            let is_as_safe = self.is_one_site_enough() || self.inside(*factor) < self.min_insync;
            is_as_safe && self.outside(*factor) >= self.min_insync
        };
        let fewest = self.factor.max(REPLICAS.min(self.brokers()));
        let factor = (fewest..=self.brokers()).find(fixes)?;
        Some(Change::ReplicationFactor(factor))
    }

    pub(crate) fn loss_recommendation(&self) -> String {
        let fix = match self.against_loss() {
            Some(changes) => format!("Set {}.", change::describe(&changes)),
            None => "With these brokers, no min.insync.replicas prevents that and also lets writes continue when one broker fails.".to_owned(),
        };
        format!(
            "{}, so with min.insync.replicas={} it acknowledges records that no other site has. {fix} {TRADE_OFF}",
            self.largest_share(),
            self.min_insync
        )
    }

    pub(crate) fn stop_recommendation(&self) -> String {
        let fix = match self.against_stop() {
            Some(change) => format!("Set {change}."),
            None => format!(
                "With these brokers, no higher replication factor fixes that safely, and neither does a lower minimum. {TRADE_OFF}"
            ),
        };
        format!(
            "{}, so the other sites have fewer than min.insync.replicas={}. {fix}",
            self.largest_share(),
            self.min_insync
        )
    }

    fn largest_share(&self) -> String {
        let (inside, factor) = (self.inside(self.factor), self.factor);
        format!("One site has {inside} of {factor} replicas of a partition")
    }

    fn brokers(&self) -> u16 {
        self.site_brokers.iter().sum()
    }

    /// Returns the most replicas in one site, for the current `factor` or a higher one. Kafka spreads
    /// them as evenly as the brokers allow (KIP-36), if it knows their racks.
    fn inside(&self, factor: u16) -> u16 {
        let capacity = |each: u16| -> u16 {
            self.site_brokers
                .iter()
                .map(|brokers| each.min(*brokers))
                .sum()
        };
        let even = (1..=factor).find(|each| capacity(*each) >= factor);
        even.unwrap_or(factor).max(self.observed_max)
    }

    /// Returns the fewest replicas that the loss of one site leaves.
    fn outside(&self, factor: u16) -> u16 {
        factor - self.inside(factor)
    }
}
