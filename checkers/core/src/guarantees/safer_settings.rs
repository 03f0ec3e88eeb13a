//! Finds the settings that would prevent an anomaly which the current ones permit.
//!
//! A change is proposed only if the settings lack it, and only if the guarantees of the changed
//! settings no longer permit the anomaly. There is one exception. If a partition lost records because it
//! depended on one replica, a second copy prevents that loss at a lower cost than syncing every batch.
//! An audit tries the same changes in the same order.

use serde::{Deserialize, Serialize};
use strum::VariantArray;

use super::{Acks, FaultClasses, Flush, Guarantees, Replication, Scope, Settings};
use crate::cause::{CauseKind, LossCause};
use crate::finding::Anomaly;

/// The most requests in flight that Kafka allows an idempotent producer.
const IDEMPOTENT_IN_FLIGHT_MAX: u32 = 5;
/// Three replicas allow one to be down while two acknowledge.
const REPLICAS: u16 = 3;

/// A setting that strengthens the guarantees of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "kebab-case")]
pub enum SaferSetting {
    /// The primary waits for its backups.
    SynchronousPrimary,
    /// The leader waits for every in-sync replica.
    AcksAll,
    /// Each partition has three replicas.
    ThreeReplicas,
    /// A leader refuses writes while it is the only in-sync replica.
    TwoInSync,
    /// Only an in-sync replica can become leader.
    CleanElections,
    /// A replica that left the ISR with every committed record can still become leader (KIP-966).
    EligibleLeaderReplicas,
    /// Each batch is synced before it is acknowledged.
    Flush,
    /// The broker deduplicates and orders a producer's retries (KIP-98).
    Idempotence,
}

impl SaferSetting {
    /// What to do on a cluster that is too old for [`Self::EligibleLeaderReplicas`].
    pub const WITHOUT_ELR: &str = "Before Kafka 4.0, use flush.messages=1 against a power loss.";

    /// Returns the setting with its value, as in a configuration file.
    pub fn assignment(self) -> &'static str {
        match self {
            Self::SynchronousPrimary => "replication.mode=primary-sync",
            Self::AcksAll => "acks=all",
            Self::ThreeReplicas => "replication.factor=3",
            Self::TwoInSync => "min.insync.replicas=2",
            Self::CleanElections => "unclean.leader.election.enable=false",
            Self::EligibleLeaderReplicas => "eligible.leader.replicas.version=1",
            Self::Flush => "flush.messages=1",
            Self::Idempotence => "enable.idempotence=true",
        }
    }

    /// Returns what the setting costs, in complete sentences. Only a measurement can give numbers.
    pub fn cost(self) -> &'static str {
        match self {
            Self::SynchronousPrimary => {
                "Each write waits until the backups have a copy, so it takes longer, and it can stall while a backup is down."
            }
            Self::AcksAll => {
                "Each write waits until the other in-sync replicas have a copy, so it takes longer, and it can stall for a while when a broker fails."
            }
            Self::ThreeReplicas => {
                "Three replicas need three brokers, and each of them stores every record."
            }
            Self::TwoInSync => {
                "While only one broker has an up-to-date copy, acks=all writes get an error, and the producers must send them again later."
            }
            Self::CleanElections => {
                "Without unclean elections, a partition stays offline until an in-sync replica returns."
            }
            Self::EligibleLeaderReplicas => {
                "Eligible leader replicas need Kafka 4.0, and are enabled with kafka-features.sh."
            }
            Self::Flush => {
                "Every replica syncs each batch to disk, which raises latency and lowers throughput by an amount that depends on the disk. Most operators accept this loss instead, and spread the replicas over independent power supplies. Otherwise, set it only on the topics that need it."
            }
            Self::Idempotence => {
                "An idempotent producer needs acks=all, and can have at most five requests in flight to each broker."
            }
        }
    }

    fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// Settings that are needed together. The set takes one byte, and is a list in JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "Vec<SaferSetting>", into = "Vec<SaferSetting>")]
pub struct SaferSettings {
    bits: u8,
}

impl SaferSettings {
    /// Returns whether `setting` is one of them.
    pub fn contains(self, setting: SaferSetting) -> bool {
        self.bits & setting.bit() != 0
    }

    /// Iterates over the settings in the order of their declaration.
    pub fn iter(self) -> impl Iterator<Item = SaferSetting> {
        let all = SaferSetting::VARIANTS.iter().copied();
        all.filter(move |setting| self.contains(*setting))
    }
}

impl FromIterator<SaferSetting> for SaferSettings {
    fn from_iter<I: IntoIterator<Item = SaferSetting>>(settings: I) -> Self {
        let bits = settings.into_iter().fold(0, |bits, each| bits | each.bit());
        Self { bits }
    }
}

impl From<Vec<SaferSetting>> for SaferSettings {
    fn from(settings: Vec<SaferSetting>) -> Self {
        Self::from_iter(settings)
    }
}

impl From<SaferSettings> for Vec<SaferSetting> {
    fn from(settings: SaferSettings) -> Self {
        settings.iter().collect()
    }
}

impl Guarantees {
    /// Returns the settings that would forbid a finding that these guarantees permit, if any would.
    /// `cause` is how the finding was seen to come about.
    pub fn settings_against(
        &self,
        anomaly: Anomaly,
        scope: Scope,
        cause: CauseKind,
    ) -> Option<SaferSettings> {
        if matches!(scope, Scope::Expected | Scope::Expired | Scope::Damaged) {
            return None;
        }
        let is_due_to_retry =
            matches!(anomaly, Anomaly::Duplicate | Anomaly::ProducerOrder) && scope != Scope::Lost;
        if is_due_to_retry && !self.settings.as_ref()?.idempotent {
            return self.settings_against_retries(anomaly, scope);
        }
        self.settings_against_loss(&[cause])
    }

    /// Returns the cheapest settings that would have prevented the losses in all of these `events`.
    pub fn settings_against_events(&self, events: &[LossCause]) -> Option<SaferSettings> {
        let kinds = Vec::from_iter(events.iter().map(|event| event.kind));
        let forbidding = self.settings_against_loss(&kinds);
        if forbidding.is_some_and(|settings| !settings.contains(SaferSetting::Flush)) {
            return forbidding;
        }
        self.settings_for_second_copy(events).or(forbidding)
    }

    /// Returns the settings that keep a second copy of each record, if that is all that `events` lacked.
    fn settings_for_second_copy(&self, events: &[LossCause]) -> Option<SaferSettings> {
        let lacked_copy =
            |event: &LossCause| event.had_one_replica || event.kind == CauseKind::LeaderChange;
        let settings = self.settings.as_ref()?;
        if settings.mode != Replication::Isr
            || !events.iter().any(|event| event.had_one_replica)
            || !events.iter().all(lacked_copy)
        {
            return None;
        }
        let mut proposal = Proposal::new(self)?;
        proposal.replicate_before_acknowledging();
        if settings.replication_factor == 1 {
            proposal.add(SaferSetting::ThreeReplicas);
            return Some(proposal.changes.into());
        }
        if settings.min_insync == 1 {
            if settings.replication_factor < REPLICAS {
                proposal.add(SaferSetting::ThreeReplicas);
            }
            proposal.add(SaferSetting::TwoInSync);
        }
        if settings.unclean_elections {
            proposal.add(SaferSetting::CleanElections);
        }
        // Without ELR, the last member of the ISR becomes leader again after a restart, even if it
        // lost records while it was down.
        let may_return_damaged = events.iter().any(|event| event.kind.is_storage())
            || (settings.unclean_elections && self.classes.only_unsynced);
        if may_return_damaged && !settings.elr {
            proposal.add(SaferSetting::EligibleLeaderReplicas);
        }
        if proposal.changes.is_empty() {
            return None;
        }
        Some(proposal.changes.into())
    }

    /// Returns the settings that would forbid every loss through these `causes`, if any would.
    pub fn settings_against_loss(&self, causes: &[CauseKind]) -> Option<SaferSettings> {
        if !causes.iter().all(|cause| self.is_preventable(*cause)) {
            return None;
        }
        let mut proposal = Proposal::new(self)?;
        if proposal.settings.replication_factor == 1 && proposal.settings.acks == Acks::Leader {
            // The leader is the only replica, so acks=1 already waits for all of them.
            proposal.settings.acks = Acks::All;
        }
        proposal.replicate_before_acknowledging();
        // The header has the settings at the start, which the topic may not have kept.
        let was_unclean_enabled = proposal.settings.mode == Replication::Isr
            && causes.contains(&CauseKind::UncleanElection)
            && !self.classes.forced_election;
        if proposal.settings.allows_unclean_election() || was_unclean_enabled {
            proposal.add(SaferSetting::CleanElections);
        }
        // Without an unclean election the partition waits for its ISR, whose copies must then survive.
        if causes.iter().all(|cause| *cause == CauseKind::LeaderChange) {
            // The records were not committed, so no storage fault or operator was needed to lose them.
            proposal.classes.disk = false;
            proposal.classes.forced_election = false;
        } else if self.classes.only_unsynced {
            proposal.add(SaferSetting::Flush);
        }
        proposal.if_it_forbids(Anomaly::LostWrite, Scope::Any)
    }

    /// Returns whether any setting bears on a loss through `cause`.
    fn is_preventable(&self, cause: CauseKind) -> bool {
        match cause {
            CauseKind::LeaderChange | CauseKind::UncleanElection => true,
            CauseKind::PowerLoss => self.classes.only_unsynced,
            _ => false,
        }
    }

    /// Returns the settings that would forbid an `anomaly` that retries cause, if any would.
    /// Idempotence relies on producer state in the log, so the settings must also prevent
    /// truncation.
    fn settings_against_retries(&self, anomaly: Anomaly, scope: Scope) -> Option<SaferSettings> {
        let mut proposal = Proposal::new(self)?;
        let Settings {
            retries,
            max_in_flight,
            ..
        } = proposal.settings;
        // Kafka's clients refuse to be idempotent with these settings.
        if retries == 0 || max_in_flight.is_some_and(|max| max > IDEMPOTENT_IN_FLIGHT_MAX) {
            return None;
        }
        proposal.add(SaferSetting::Idempotence);
        proposal.replicate_before_acknowledging();
        if proposal.settings.acks != Acks::All {
            proposal.add(SaferSetting::AcksAll);
        }
        if proposal.settings.allows_unclean_election() {
            proposal.add(SaferSetting::CleanElections);
        }
        if self.classes.only_unsynced {
            proposal.add(SaferSetting::Flush);
        }
        proposal.if_it_forbids(anomaly, scope)
    }
}

/// The settings of a run with some changes, and the faults that still matter under them.
struct Proposal {
    settings: Settings,
    classes: FaultClasses,
    changes: Vec<SaferSetting>,
}

impl Proposal {
    /// Returns `None` if the settings of the run are unknown.
    fn new(guarantees: &Guarantees) -> Option<Self> {
        Some(Self {
            settings: guarantees.settings.clone()?,
            classes: guarantees.classes,
            changes: Vec::new(),
        })
    }

    fn add(&mut self, change: SaferSetting) {
        match change {
            SaferSetting::SynchronousPrimary => self.settings.mode = Replication::PrimarySync,
            SaferSetting::AcksAll => self.settings.acks = Acks::All,
            SaferSetting::ThreeReplicas => self.settings.replication_factor = REPLICAS,
            SaferSetting::TwoInSync => self.settings.min_insync = 2,
            SaferSetting::CleanElections => self.settings.unclean_elections = false,
            SaferSetting::EligibleLeaderReplicas => self.settings.elr = true,
            SaferSetting::Idempotence => self.settings.idempotent = true,
            SaferSetting::Flush => {
                self.settings.flush = Flush::Batch;
                self.classes.disk &= !self.classes.only_unsynced;
            }
        }
        self.changes.push(change);
    }

    fn replicate_before_acknowledging(&mut self) {
        match self.settings.mode {
            Replication::PrimaryAsync => self.add(SaferSetting::SynchronousPrimary),
            Replication::Isr if self.settings.acks != Acks::All => self.add(SaferSetting::AcksAll),
            Replication::Isr | Replication::PrimarySync | Replication::Raft => {}
        }
    }

    fn if_it_forbids(self, anomaly: Anomaly, scope: Scope) -> Option<SaferSettings> {
        let changed = Guarantees::resolve(&self.settings, self.classes, false);
        if self.changes.is_empty() || changed.permits(anomaly, scope).is_some() {
            return None;
        }
        Some(self.changes.into())
    }
}

#[cfg(test)]
mod tests {
    use super::SaferSetting::{
        AcksAll, CleanElections, EligibleLeaderReplicas, Idempotence, SynchronousPrimary,
        ThreeReplicas, TwoInSync,
    };
    use super::*;
    use crate::finding::Permitted;

    const NO_STORAGE_FAULTS: FaultClasses = FaultClasses {
        process: true,
        disk: false,
        only_unsynced: false,
        forced_election: false,
    };

    fn guarantees(classes: FaultClasses, change: impl Fn(&mut Settings)) -> Guarantees {
        let mut settings = Settings {
            min_insync: 2,
            ..Settings::assumed()
        };
        change(&mut settings);
        Guarantees::resolve(&settings, classes, false)
    }

    fn against_loss(change: impl Fn(&mut Settings), cause: CauseKind) -> Vec<SaferSetting> {
        let classes = FaultClasses {
            disk: true,
            only_unsynced: cause != CauseKind::DiskLoss,
            ..NO_STORAGE_FAULTS
        };
        let guarantees = guarantees(classes, change);
        let needed = guarantees.settings_against(Anomaly::LostWrite, Scope::Any, cause);
        assert_eq!(needed, guarantees.settings_against_loss(&[cause]));
        needed.map_or_else(Vec::new, Vec::from)
    }

    fn against_duplicate(scope: Scope, change: impl Fn(&mut Settings)) -> Vec<SaferSetting> {
        let guarantees = guarantees(NO_STORAGE_FAULTS, |settings| {
            settings.retries = 3;
            change(settings);
        });
        let needed = guarantees.settings_against(Anomaly::Duplicate, scope, CauseKind::Unknown);
        needed.map_or_else(Vec::new, Vec::from)
    }

    fn acks_1(settings: &mut Settings) {
        settings.acks = Acks::Leader;
    }

    #[test]
    fn suggests_settings_that_forbid_the_loss() {
        assert_eq!(against_loss(acks_1, CauseKind::LeaderChange), [AcksAll]);
        let both = |settings: &mut Settings| {
            settings.acks = Acks::Leader;
            settings.unclean_elections = true;
        };
        assert_eq!(
            against_loss(both, CauseKind::UncleanElection),
            [AcksAll, CleanElections, SaferSetting::Flush],
            "a power loss can destroy the copies that a clean election waits for"
        );
        let needed = guarantees(NO_STORAGE_FAULTS, both)
            .settings_against_loss(&[CauseKind::UncleanElection]);
        assert_eq!(needed, Some(vec![AcksAll, CleanElections].into()));
        let asynchronous = |settings: &mut Settings| settings.mode = Replication::PrimaryAsync;
        assert_eq!(
            against_loss(asynchronous, CauseKind::LeaderChange),
            [SynchronousPrimary]
        );
        assert_eq!(
            against_loss(|_| (), CauseKind::PowerLoss),
            [SaferSetting::Flush]
        );
    }

    /// Returns the settings against a loss through `kind` in a partition that depended on one replica.
    fn against_one_replica(change: impl Fn(&mut Settings), kind: CauseKind) -> Vec<SaferSetting> {
        let is_forced = kind == CauseKind::UncleanElection;
        let classes = FaultClasses {
            process: true,
            disk: true,
            only_unsynced: !is_forced,
            forced_election: is_forced,
        };
        let event = LossCause {
            had_one_replica: true,
            ..kind.because(Permitted::Yes, String::new())
        };
        let needed = guarantees(classes, change).settings_against_events(&[event]);
        needed.map_or_else(Vec::new, Vec::from)
    }

    #[test]
    fn a_partition_that_depended_on_one_replica_needs_a_second_copy_and_no_fsync() {
        let min_insync_1 = |settings: &mut Settings| settings.min_insync = 1;
        assert_eq!(
            against_one_replica(min_insync_1, CauseKind::UncleanElection),
            [TwoInSync]
        );
        assert_eq!(
            against_one_replica(min_insync_1, CauseKind::PowerLoss),
            [TwoInSync, EligibleLeaderReplicas]
        );
        assert_eq!(
            against_one_replica(|_| (), CauseKind::PowerLoss),
            [EligibleLeaderReplicas]
        );
        let one_replica = |settings: &mut Settings| settings.replication_factor = 1;
        assert_eq!(
            against_one_replica(one_replica, CauseKind::PowerLoss),
            [ThreeReplicas]
        );
        let has_elr = |settings: &mut Settings| settings.elr = true;
        assert_eq!(
            against_one_replica(has_elr, CauseKind::PowerLoss),
            [SaferSetting::Flush],
            "nothing cheaper is left"
        );
    }

    #[test]
    fn acks_all_is_not_suggested_for_a_single_replica() {
        let one_replica = |settings: &mut Settings| {
            settings.acks = Acks::Leader;
            settings.replication_factor = 1;
        };
        assert_eq!(
            against_loss(one_replica, CauseKind::PowerLoss),
            [SaferSetting::Flush]
        );
    }

    #[test]
    fn suggests_nothing_if_no_setting_would_help() {
        let needed = against_loss(acks_1, CauseKind::DiskLoss);
        assert_eq!(needed, [], "a disk fault can destroy the last copy");
        assert_eq!(against_loss(|_| (), CauseKind::LeaderChange), []);
    }

    #[test]
    fn one_loss_that_no_setting_prevents_leaves_the_run_without_a_suggestion() {
        let guarantees = guarantees(NO_STORAGE_FAULTS, acks_1);
        // These settings survive a power loss, so the topic must have lost its flush setting.
        for other in [CauseKind::PowerLoss, CauseKind::TopicDeleted] {
            let causes = [CauseKind::LeaderChange, other];
            assert_eq!(guarantees.settings_against_loss(&causes), None, "{other:?}");
        }
    }

    #[test]
    fn raft_needs_no_clean_elections() {
        let raft = |settings: &mut Settings| {
            settings.mode = Replication::Raft;
            settings.unclean_elections = true;
        };
        assert_eq!(
            against_loss(raft, CauseKind::PowerLoss),
            [SaferSetting::Flush]
        );
    }

    #[test]
    fn suggests_nothing_for_a_loss_whose_cause_is_unknown() {
        let guarantees = guarantees(NO_STORAGE_FAULTS, acks_1);
        let needed =
            guarantees.settings_against(Anomaly::LostWrite, Scope::Any, CauseKind::Unknown);
        assert_eq!(needed, None);
    }

    #[test]
    fn a_retry_needs_idempotence_and_what_that_relies_on() {
        assert_eq!(against_duplicate(Scope::Retried, |_| ()), [Idempotence]);
        assert_eq!(
            against_duplicate(Scope::Retried, acks_1),
            [AcksAll, Idempotence]
        );
    }

    #[test]
    fn idempotence_is_not_suggested_if_it_is_on_or_cannot_help() {
        let idempotent = |settings: &mut Settings| settings.idempotent = true;
        assert_eq!(against_duplicate(Scope::Retried, idempotent), []);
        assert_eq!(against_duplicate(Scope::Expired, |_| ()), []);
        let pipelined = |settings: &mut Settings| settings.max_in_flight = Some(10);
        assert_eq!(against_duplicate(Scope::Retried, pipelined), []);
    }
}
