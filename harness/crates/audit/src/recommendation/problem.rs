//! Proposes the changes that may fix a failed incident, cheapest first.

use plimsoll_clusters::capabilities;
use plimsoll_report::figures::{DowntimeFigure, Until};
use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::{Acks, Key, Options};
use plimsoll_systems::check_version;

use super::placement::Placement;
use crate::catalog::{
    COORDINATOR_LOSS, FORCED_ELECTION, LAGGING_FOLLOWERS, POWER_OUTAGE, RECREATED_CONTAINERS,
};
use crate::change::{self, Change, REPLICAS};
use crate::placement::SiteFacts;
use crate::setup::speaks_kafka;
use crate::summary::IncidentSummary;
use crate::thresholds::{FailureKind, Thresholds};

/// Kafka's default heartbeat interval is two seconds.
const SESSION_MS_MIN: u64 = 3000;
/// A healthy broker can take most of a second under load.
const CLIENT_TIMER_MS_MIN: u64 = 1000;

/// Returns changes that fix the user's weak broker settings, with which a new topic, a group or a
/// transaction would not survive the loss of one broker. An incident finds such a setting only if
/// it uses the affected topic.
pub(crate) fn weak_settings(facts: &ClusterFacts, options: &Options) -> Vec<Change> {
    if facts.brokers < REPLICAS {
        return Vec::new();
    }
    let is_discovered = capabilities(options).is_discovered;
    let is_users = |change: &Change| {
        let mut given = options.broker_config.iter();
        is_discovered || given.any(|(name, _)| name == change.name())
    };
    let log_replicas = facts.transaction_replication_factor.unwrap_or(0);
    let is_weak = |change: &Change| match (change, change.reported(facts)) {
        (_, None) => false,
        (Change::TransactionMinInsync(_), Some(count)) => {
            count < 2 || count >= log_replicas.max(REPLICAS)
        }
        (_, Some(count)) => count < REPLICAS,
    };
    let changes = [
        Change::DefaultReplicationFactor(REPLICAS),
        Change::OffsetsReplicationFactor(REPLICAS),
        Change::TransactionReplicationFactor(REPLICAS),
        Change::TransactionMinInsync(2),
    ];
    changes
        .into_iter()
        .filter(is_users)
        .filter(is_weak)
        .collect()
}

/// The failure to fix.
pub(crate) struct Problem<'a> {
    pub incident: &'a str,
    pub summary: &'a IncidentSummary,
    pub facts: &'a ClusterFacts,
    pub sites: Option<&'a SiteFacts>,
    pub options: &'a Options,
    pub thresholds: &'a Thresholds,
    /// Whether a wait for the clients timed out during a fault on a site.
    pub has_site_stall: bool,
}

impl Problem<'_> {
    /// Returns the changes to try in each rerun. Each attempt adds the next change to those of the
    /// attempt before. Changes that help only together are added in one step.
    pub(crate) fn attempts(&self) -> Vec<Vec<Change>> {
        let changes = self.changes();
        let together = if self.incident == POWER_OUTAGE && self.summary.has(FailureKind::Loss) {
            changes.clone()
        } else if self.summary.has_only(FailureKind::Downtime)
            && self.placement_changes().is_empty()
        {
            self.shorter_timers()
                .into_iter()
                .filter(|change| changes.contains(change))
                .collect()
        } else {
            self.placement_changes()
        };
        let is_whole = |attempt: &&[Change]| {
            let count = together
                .iter()
                .filter(|change| attempt.contains(change))
                .count();
            count == 0 || count == together.len()
        };
        let attempts = (1..=changes.len()).map(|count| &changes[..count]);
        attempts.filter(is_whole).map(change::combine).collect()
    }

    fn changes(&self) -> Vec<Change> {
        if self.lacks_volume() {
            return vec![Change::Volumes];
        }
        let has = |kind| self.summary.has(kind);
        let mut changes = Vec::new();
        if has(FailureKind::Duplicates)
            || self.summary.reordered > Some(0) && has(FailureKind::Violation)
        {
            changes.extend([Change::AcksAll, Change::Idempotence]);
        }
        if has(FailureKind::WritesStopped) {
            changes.extend(self.for_stopped_writes());
        }
        if has(FailureKind::ConsumersStopped) {
            changes.extend(self.for_stopped_writes());
            let has_group =
                self.incident == COORDINATOR_LOSS || self.options.workload.properties().has_group;
            if has_group {
                changes.extend(self.more_offsets_replicas());
            }
        }
        if has(FailureKind::Loss) {
            changes.extend(self.for_loss());
        }
        if has(FailureKind::Downtime) {
            changes.extend(self.shorter_timers());
        }
        let mut needed = Vec::new();
        for change in changes {
            if !change.is_in_effect(self.facts)
                && self.is_available(change)
                && !needed.contains(&change)
            {
                needed.push(change);
            }
        }
        needed
    }

    /// Returns a recommendation that no rerun can verify, for a failure that no change fixed.
    pub(crate) fn recommendation(&self) -> String {
        match self.placement() {
            Some(placement) => placement.recommendation(),
            None => self.general_recommendation().to_owned(),
        }
    }

    fn placement(&self) -> Option<Placement<'_>> {
        let has_isr = self.options.mode.properties.has_isr && speaks_kafka(self.options);
        if !has_isr {
            return None;
        }
        Placement::new(self.facts, self.sites?, self.summary, self.has_site_stall)
    }

    fn placement_changes(&self) -> Vec<Change> {
        self.placement()
            .map(|placement| placement.changes())
            .unwrap_or_default()
    }

    /// No Kafka setting keeps a directory that is removed with its container.
    fn lacks_volume(&self) -> bool {
        self.incident == RECREATED_CONTAINERS && !self.facts.volatile_data.is_empty()
    }

    fn general_recommendation(&self) -> &'static str {
        let facts = self.facts;
        let voters = match facts.controllers {
            0 => facts.brokers,
            dedicated => dedicated,
        };
        let has = |kind| self.summary.has(kind);
        if has(FailureKind::Loss) && facts.brokers == 1 {
            "No setting protects the only copy of a record. Run three brokers, and give each topic three replicas."
        } else if self.summary.has_stopped() && (voters < REPLICAS || facts.brokers < REPLICAS) {
            "Run at least three brokers and three controllers, so that a majority outlives one failure."
        } else if self.options.workload.properties().has_group && has(FailureKind::Violation) {
            "Check the report for how the application commits offsets and handles failed writes."
        } else if has(FailureKind::Loss) && self.incident == LAGGING_FOLLOWERS && !facts.elr {
            "Enable eligible leader replicas (KIP-966), which require Kafka 4.0 or later."
        } else if self.summary.has_only(FailureKind::Downtime) {
            "No known setting brings the downtime below the limit. Raise --max-downtime, or look at the outages in the report of the incident's run."
        } else {
            "No known setting fixes this incident. The report of its run shows what happened."
        }
    }

    /// The report of a run recommends the same changes, in `Guarantees::settings_against_events`.
    fn for_loss(&self) -> Vec<Change> {
        let facts = self.facts;
        if self.incident == POWER_OUTAGE
            && facts.replication_factor == 1
            && self.options.acks != Acks::None
        {
            // The leader is the only replica, so acks=1 already waits for all of them.
            return vec![Change::SyncBatches];
        }
        if self.incident == POWER_OUTAGE {
            // Syncing alone often passes with acks=1, but only by chance.
            return vec![Change::AcksAll, Change::SyncBatches];
        }
        let mut changes = vec![Change::AcksAll];
        if facts.replication_factor == 1 {
            changes.extend(self.more_replicas());
        }
        let is_lagging = self.incident == LAGGING_FOLLOWERS;
        let shrinks_isr = is_lagging || self.incident == FORCED_ELECTION;
        if shrinks_isr && facts.min_insync == 1 && facts.brokers >= REPLICAS {
            changes.extend(self.more_replicas());
            changes.push(Change::MinInsync(2));
        }
        changes.extend(self.placement_changes());
        changes.push(Change::CleanElections);
        if is_lagging {
            changes.push(Change::EligibleLeaderReplicas);
        }
        if is_lagging || self.incident == "power-loss" {
            changes.push(Change::SyncBatches);
        }
        changes
    }

    fn for_stopped_writes(&self) -> Vec<Change> {
        if let Some(placement) = self.placement() {
            return placement.changes();
        }
        let facts = self.facts;
        if facts.min_insync < facts.replication_factor {
            return Vec::new();
        }
        // Another replica keeps the durability that a lower minimum would give up.
        let fewer_acks =
            (facts.min_insync > 1).then(|| Change::MinInsync(facts.replication_factor - 1));
        Vec::from_iter(self.more_replicas().or(fewer_acks))
    }

    fn more_replicas(&self) -> Option<Change> {
        let count = REPLICAS.min(self.facts.brokers);
        (self.facts.replication_factor < count).then_some(Change::ReplicationFactor(count))
    }

    fn more_offsets_replicas(&self) -> Option<Change> {
        let count = REPLICAS.min(self.facts.brokers);
        (self.facts.offsets_replication_factor? < count)
            .then_some(Change::OffsetsReplicationFactor(count))
    }

    /// Returns changes that shorten the timers which determine the downtime. A client finds the new
    /// leader only at its first timeout or metadata refresh after the failover, so client timers
    /// get a quarter of the limit.
    fn shorter_timers(&self) -> Vec<Change> {
        let Some(limit_ms) = self.thresholds.max_downtime_ms else {
            return Vec::new();
        };
        let client_ms = (limit_ms / 4).max(CLIENT_TIMER_MS_MIN);
        let longest_ms = self
            .summary
            .write_downtime_ms()
            .max(self.summary.read_downtime_ms());
        let waits_for_timeout = self.facts.request_timeout_ms.is_some_and(|timeout_ms| {
            // Allow a margin of 10%, because the measured outage can begin one request before or
            // after the one that times out.
            client_ms < timeout_ms && longest_ms >= Some(timeout_ms - timeout_ms / 10)
        });
        let waits_for_refresh = match self.summary.figures.read_downtime {
            Some(DowntimeFigure::Open(Until::Refresh { limit_ms: age_ms })) => age_ms > limit_ms,
            _ => false,
        };
        // plimsoll cannot edit the user's file.
        let can_edit = !self.options.client_config.is_from_file;
        let changes = [
            self.shorter_session(),
            (can_edit && waits_for_timeout).then_some(Change::RequestTimeoutMs(client_ms)),
            (can_edit && waits_for_refresh).then_some(Change::MetadataAgeMs(client_ms)),
        ];
        changes.into_iter().flatten().collect()
    }

    /// A failover takes one session timeout, and clients need time to find the new leader.
    fn shorter_session(&self) -> Option<Change> {
        let ms = (self.thresholds.max_downtime_ms? / 2).max(SESSION_MS_MIN);
        (ms < self.facts.session_timeout_ms).then_some(if self.facts.uses_zookeeper {
            Change::ZookeeperSessionMs(ms)
        } else {
            Change::BrokerSessionMs(ms)
        })
    }

    /// Returns whether plimsoll can make `change` in this setup.
    fn is_available(&self, change: Change) -> bool {
        let system = &self.options.system;
        let has_own_producer = !self.options.workload.properties().has_feeder;
        let has_log = system.properties.has_log;
        let is_kafka = has_log && speaks_kafka(self.options);
        match change {
            Change::SyncBatches => true,
            Change::ReplicationFactor(_) => has_log,
            Change::Idempotence => has_own_producer && has_log,
            Change::AcksAll => has_own_producer && is_kafka,
            Change::EligibleLeaderReplicas => is_kafka && self.can_enable_elr(),
            _ => is_kafka,
        }
    }

    fn can_enable_elr(&self) -> bool {
        let system = &self.options.system;
        if system.properties.kafka.is_some() {
            return check_version(system.kafka_version()).is_ok_and(|(major, _)| major >= 4);
        }
        // The user's own description takes the option, but need not use it.
        system.properties.own_options.contains(&Key::Elr.name())
            && !system.properties.is_user_defined
    }
}
