//! Derives the signatures of a run from what it observed.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::Stall;
use plimsoll_checkers::{
    Anomaly, CauseKind, Component, Finding, LossCause, Permitted, Property, StoredVerdict,
};
use plimsoll_run::{FinishedRun, Situation};
use plimsoll_spec::options::{Acks, Options};
use plimsoll_systems::client_library::Library;

use super::signature::{OTHER_LIBRARY, Signature, needs_strict};
use super::track_record::{KnownBug, Software};
use crate::record::Record;

/// The kinds of damage to storage and their names in a signature, the worst first.
const DAMAGE: [(Situation, &str); 4] = [
    (Situation::Corruption, "corruption"),
    (Situation::DiskLoss, "disk-loss"),
    (Situation::DiskError, "disk-error"),
    (Situation::PowerLoss, "power-loss"),
];

/// One signature of a run.
struct RunSignature {
    signature: Signature,
    /// The position of its violation among the run's examples, if it has one.
    position: Option<usize>,
}

/// What decides a run's signatures, apart from its [`Record`].
pub struct SignatureInputs {
    /// Whether the settings are those that people choose in order to lose nothing.
    is_durable: bool,
    stall: Option<Anomaly>,
    /// What did not recover, if that ended the scenario.
    unrecovered: Option<Stall>,
    /// The observed causes of its losses. Empty for workloads that report none.
    causes: Vec<LossCause>,
    /// The distinct violations, or else a blocked call or stalled clients whose stall has no known reason.
    violations: Vec<Finding>,
    library: Option<&'static str>,
    tested: Vec<(Software, String)>,
}

impl SignatureInputs {
    pub fn new(
        run: &FinishedRun,
        verdict: &StoredVerdict,
        causes: Vec<LossCause>,
        options: &Options,
    ) -> Self {
        let properties = &options.system.properties;
        let system = if properties.kafka.is_some() {
            Some(Software::Kafka)
        } else if properties.name == "nats" {
            Some(Software::Nats)
        } else {
            None
        };
        let versions = std::iter::once(&run.system_version).chain(&run.upgrade_version);
        let systems = versions.filter_map(|version| Some((system?, version.clone())));
        let library = options.library_version();
        let library =
            library.map(|(client, version)| (Software::Client(client), version.to_owned()));
        let violations = run.examples.iter().map(|example| example.violation.clone());
        Self {
            unrecovered: run.scenario.stall,
            is_durable: run.facts.acks_all && !run.facts.unclean_elections,
            stall: Property::NoRecovery
                .anomalies()
                .find(|anomaly| verdict.anomaly_counts.contains_key(anomaly)),
            tested: systems.chain(library).collect(),
            ..Self::from_simulation(options, causes, violations.collect())
        }
    }

    pub fn from_simulation(
        options: &Options,
        causes: Vec<LossCause>,
        violations: Vec<Finding>,
    ) -> Self {
        let library = options
            .client
            .bundled()
            .map_or(OTHER_LIBRARY, Library::name);
        Self {
            is_durable: options.acks == Acks::All && !options.unclean_elections,
            stall: None,
            unrecovered: None,
            causes,
            violations,
            library: options.client.is_library().then_some(library),
            tested: Vec::new(),
        }
    }

    /// Gives `record` its signatures, and recognizes them. Returns the position of each one's violation.
    pub fn apply_to(&self, record: &mut Record) -> BTreeMap<String, usize> {
        record.suspects_overload = self.is_stall_of_unstable_cluster(record);
        record.fails_only_strict =
            record.has_new_violation() && Finding::fail_only_strict(&self.violations);
        let mut positions = BTreeMap::new();
        for RunSignature {
            signature,
            position,
        } in self.signatures(record)
        {
            let name = signature.to_string();
            if record.signatures.contains(&name) {
                continue;
            }
            if let Some(bug) = KnownBug::recognize(&signature, &self.tested) {
                record.recognized.insert(name.clone(), bug.name.to_owned());
            }
            if signature.component == Component::Client && signature.library.is_some() {
                record.library_signatures.insert(name.clone());
            }
            if let Some(position) = position {
                positions.insert(name.clone(), position);
            }
            record.signatures.push(name);
        }
        positions
    }

    /// Returns whether the run stalled after losing a leader without any fault. A broker that is starved of
    /// CPU loses its session in this way, so the stall is no evidence against the system.
    fn is_stall_of_unstable_cluster(&self, record: &Record) -> bool {
        let reached = |situation| record.situations.contains(&situation);
        record.is_inconclusive()
            && (self.stall.is_some() || self.unrecovered.is_some())
            && record.totals.faults == Some(0)
            && (reached(Situation::Failover) || reached(Situation::NoInSyncReplica))
    }

    /// Returns the storage fault that caused a loss, and did not merely occur in the same run.
    fn storage_loss(&self, record: &Record) -> Option<CauseKind> {
        if !self.causes.is_empty() {
            let is_storage =
                |cause: &&LossCause| cause.kind.is_storage() && cause.permitted == Permitted::Yes;
            let kinds = self
                .causes
                .iter()
                .filter(is_storage)
                .map(|cause| cause.kind);
            return kinds.max();
        }
        if record.situations.contains(&Situation::ForcedElection) {
            return None;
        }
        match worst_damage(record)? {
            (Situation::PowerLoss, _) => Some(CauseKind::PowerLoss),
            _ => Some(CauseKind::DiskLoss),
        }
    }

    /// Returns the signatures of the run's findings, the most serious first.
    fn signatures(&self, record: &Record) -> Vec<RunSignature> {
        let mut signatures = if record.has_new_violation() {
            self.of_violations(record)
        } else if let Some(signature) = self.of_permitted_loss(record) {
            vec![signature]
        } else if record.is_inconclusive() && !self.is_stall_of_unstable_cluster(record) {
            self.of_stall(record)
        } else {
            Vec::new()
        };
        signatures.sort_by_cached_key(|RunSignature { signature, .. }| {
            (
                needs_strict(&signature.to_string()),
                signature.anomaly.root_rank().unwrap_or(u8::MAX),
                signature.anomaly,
                signature.cause.is_none(),
                signature.cause,
            )
        });
        signatures
    }

    fn of_violations(&self, record: &Record) -> Vec<RunSignature> {
        let of_violation = |(position, violation): (usize, &Finding)| {
            let Finding { anomaly, cause, .. } = violation;
            let kind = cause.kind.known();
            let of = |anomaly| self.signature(record, anomaly, kind, cause.component);
            // A key-value store does not name the cause of each finding.
            let may_be_storage =
                kind.is_none_or(CauseKind::is_storage) && cause.component != Component::Unknown;
            let signature = if violation.is_due_to_strict {
                let storage = self.of_storage_loss(record).filter(|_| may_be_storage);
                storage.map_or_else(|| of(Anomaly::StrictLoss), |found| found.signature)
            } else {
                of(*anomaly)
            };
            RunSignature {
                signature,
                position: Some(position),
            }
        };
        self.violations
            .iter()
            .enumerate()
            .map(of_violation)
            .collect()
    }

    fn of_permitted_loss(&self, record: &Record) -> Option<RunSignature> {
        let has_permitted_loss = record.has_permitted_loss()
            || (self.unrecovered.is_some() && record.totals.lost_acked > Some(0));
        self.of_storage_loss(record).filter(|_| has_permitted_loss)
    }

    /// A loss that a storage fault caused despite durable settings is a finding, although it is permitted.
    fn of_storage_loss(&self, record: &Record) -> Option<RunSignature> {
        if !self.is_durable {
            return None;
        }
        let cause = self.storage_loss(record)?;
        let anomaly = if record.situations.contains(&Situation::SeveralNodesLostData) {
            Anomaly::PermittedLossSeveralNodes
        } else {
            Anomaly::PermittedLossOneNode
        };
        Some(self.of_cluster(record, anomaly, Some(cause)))
    }

    /// Returns the signatures of an inconclusive run in which the cluster or its clients got stuck.
    fn of_stall(&self, record: &Record) -> Vec<RunSignature> {
        let has = |anomaly| {
            self.violations
                .iter()
                .any(|violation| violation.anomaly == anomaly)
        };
        if let Some(stall) = self.stall {
            return vec![self.of_cluster(record, stall, None)];
        }
        // A fatal error ends the run before any wait times out.
        let has_fatal_error = self.unrecovered.is_none() && has(Anomaly::StalledProducer);
        if has(Anomaly::BlockedClient) || has_fatal_error {
            return self.of_violations(record);
        }
        let Some(unrecovered) = self.unrecovered else {
            return Vec::new();
        };
        let mut stalls = if unrecovered == Stall::Consumers || has(Anomaly::StalledProducer) {
            self.of_violations(record)
        } else {
            vec![self.of_cluster(record, Anomaly::NotRecovered, None)]
        };
        // Without a fault, there was nothing to recover from.
        if record.totals.faults == Some(0) {
            for stall in &mut stalls {
                stall.signature.anomaly = Anomaly::NoProgress;
            }
        }
        stalls
    }

    fn of_cluster(
        &self,
        record: &Record,
        anomaly: Anomaly,
        cause: Option<CauseKind>,
    ) -> RunSignature {
        RunSignature {
            signature: self.signature(record, anomaly, cause, Component::Broker),
            position: None,
        }
    }

    fn signature(
        &self,
        record: &Record,
        anomaly: Anomaly,
        cause: Option<CauseKind>,
        component: Component,
    ) -> Signature {
        let library = match component {
            Component::Client | Component::Unknown => self.library,
            _ => None,
        };
        let damage = match component {
            Component::Client => None,
            _ => worst_damage(record).map(|(_, name)| name),
        };
        Signature {
            anomaly,
            workload: record.workload.clone(),
            cause,
            component,
            library,
            damage,
        }
    }
}

/// Returns the first entry of [`DAMAGE`] that the run reached.
fn worst_damage(record: &Record) -> Option<(Situation, &'static str)> {
    DAMAGE
        .into_iter()
        .find(|(situation, _)| record.situations.contains(situation))
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::Overrides;

    use super::*;
    use crate::record::tests::Ending;

    fn names(inputs: &SignatureInputs, record: &Record) -> Vec<String> {
        let signatures = inputs.signatures(record);
        signatures
            .iter()
            .map(|found| found.signature.to_string())
            .collect()
    }

    fn violation(anomaly: Anomaly, component: Component, cause_kind: Option<CauseKind>) -> Finding {
        Finding::of(anomaly)
            .caused_by(component, "")
            .through(cause_kind)
    }

    #[test]
    fn a_signature_has_the_library_unless_it_is_cleared_and_the_damage_unless_it_is_at_fault() {
        let violations = vec![
            violation(Anomaly::Custom("never heard of"), Component::Unknown, None),
            violation(
                Anomaly::Duplicate,
                Component::Client,
                Some(CauseKind::NewEpoch),
            ),
            violation(
                Anomaly::Duplicate,
                Component::Broker,
                Some(CauseKind::SameSequence),
            ),
            violation(
                Anomaly::LostWrite,
                Component::Client,
                Some(CauseKind::NeverSent),
            ),
        ];
        let options = "client=sarama".parse::<Overrides>().unwrap().options();
        let record = Record {
            summary: Ending::Invalid.summary(),
            workload: "log".into(),
            situations: [Situation::PowerLoss].into(),
            ..Record::default()
        };
        assert_eq!(
            names(
                &SignatureInputs::from_simulation(&options, Vec::new(), violations),
                &record
            ),
            [
                "lost-write.log.never-sent.sarama",
                "duplicate.log.same-sequence.power-loss",
                "duplicate.log.new-epoch.sarama",
                "never-heard-of.log.unclassified.sarama.power-loss",
            ]
        );
    }

    #[test]
    fn a_stall_needs_a_fault_to_be_a_failed_recovery_and_one_of_consumers_names_the_library() {
        let options = "client=sarama".parse::<Overrides>().unwrap().options();
        for (faults, stalled, expected) in [
            (1, Stall::Cluster, "not-recovered.txn.unclassified"),
            (
                1,
                Stall::Consumers,
                "stalled-consumers.txn.unclassified.sarama",
            ),
            (0, Stall::Cluster, "no-progress.txn.unclassified"),
            (0, Stall::Consumers, "no-progress.txn.unclassified.sarama"),
        ] {
            let record = Record {
                summary: Ending::Unknown.with(|totals| totals.faults = Some(faults)),
                workload: "txn".into(),
                ..Record::default()
            };
            let mut inputs = SignatureInputs {
                unrecovered: Some(stalled),
                ..SignatureInputs::from_simulation(&options, Vec::new(), Vec::new())
            };
            if stalled == Stall::Consumers {
                // The checker has no example of a stall whose reason it knows.
                assert!(names(&inputs, &record).is_empty());
                let stall = violation(Anomaly::StalledConsumers, Component::Unknown, None);
                inputs.violations.push(stall);
            }
            assert_eq!(names(&inputs, &record), [expected]);
        }
    }

    #[test]
    fn a_stall_is_no_finding_if_a_leader_was_lost_without_a_fault() {
        use Situation::{Failover, NoInSyncReplica, UnknownOutcome};
        let inputs = SignatureInputs {
            unrecovered: Some(Stall::Cluster),
            ..SignatureInputs::from_simulation(
                &Overrides::default().options(),
                Vec::new(),
                Vec::new(),
            )
        };
        for (faults, situation, expected) in [
            (0, NoInSyncReplica, ""),
            (0, Failover, ""),
            (0, UnknownOutcome, "no-progress.log.unclassified"),
            (1, NoInSyncReplica, "not-recovered.log.unclassified"),
        ] {
            let mut record = Record {
                summary: Ending::Unknown.with(|totals| totals.faults = Some(faults)),
                workload: "log".into(),
                situations: [situation].into(),
                ..Record::default()
            };
            inputs.apply_to(&mut record);
            assert_eq!(record.signatures.concat(), expected);
            assert_eq!(record.suspects_overload, expected.is_empty());
        }
    }

    #[test]
    fn a_stalled_producer_names_its_library() {
        let options = "client=sarama".parse::<Overrides>().unwrap().options();
        let record = Record {
            summary: Ending::Unknown.with(|totals| totals.faults = Some(1)),
            workload: "log".into(),
            ..Record::default()
        };
        let stall = violation(Anomaly::StalledProducer, Component::Unknown, None);
        let inputs = SignatureInputs {
            unrecovered: Some(Stall::Producer),
            ..SignatureInputs::from_simulation(&options, Vec::new(), vec![stall])
        };
        let expected = "stalled-producer.log.unclassified.sarama";
        assert_eq!(names(&inputs, &record), [expected]);
    }

    #[test]
    fn a_fatal_error_is_a_finding_only_if_the_checker_explains_it() {
        let options = "client=sarama".parse::<Overrides>().unwrap().options();
        let record = Record {
            summary: Ending::Unknown.summary(),
            workload: "log".into(),
            ..Record::default()
        };
        let mut inputs = SignatureInputs::from_simulation(&options, Vec::new(), Vec::new());
        assert!(names(&inputs, &record).is_empty());
        let cause_kind = Some(CauseKind::UnjustifiedFatalError);
        let fatal = violation(Anomaly::StalledProducer, Component::Client, cause_kind);
        inputs.violations.push(fatal);
        let expected = "stalled-producer.log.unjustified-fatal-error.sarama";
        assert_eq!(names(&inputs, &record), [expected]);
    }

    #[test]
    fn a_storage_fault_that_did_not_cause_the_loss_makes_no_finding() {
        use plimsoll_checkers::CauseKind;
        let record = Record {
            summary: Ending::PermittedLoss.summary(),
            situations: [Situation::PowerLoss, Situation::ForcedElection].into(),
            ..Record::default()
        };
        for (kind, count) in [(CauseKind::UncleanElection, 0), (CauseKind::PowerLoss, 1)] {
            let cause = LossCause {
                kind,
                permitted: Permitted::Yes,
                evidence: String::new(),
                faults: Vec::new(),
                had_one_replica: false,
            };
            let inputs = SignatureInputs::from_simulation(
                &Overrides::default().options(),
                vec![cause],
                Vec::new(),
            );
            assert_eq!(inputs.signatures(&record).len(), count, "{kind:?}");
        }
    }

    #[test]
    fn a_loss_that_only_strict_forbids_has_a_signature_of_its_own_after_that_of_a_bug() {
        use CauseKind::{LeaderChange, PowerLoss};
        use Situation::{Failover, SeveralNodesLostData};
        for (options, kind, situation, expected) in [
            (
                "",
                PowerLoss,
                Failover,
                "permitted-loss-one-node.log.power-loss",
            ),
            (
                "",
                PowerLoss,
                SeveralNodesLostData,
                "permitted-loss-several-nodes.log.power-loss",
            ),
            ("acks=1", PowerLoss, Failover, "strict-loss.log.power-loss"),
            (
                "acks=1",
                LeaderChange,
                Failover,
                "strict-loss.log.leader-change.power-loss",
            ),
        ] {
            let options = options.parse::<Overrides>().unwrap().options();
            let loss = violation(Anomaly::LostWrite, Component::Configuration, Some(kind));
            let loss = loss.due_to_strict_if(true);
            let bug = violation(Anomaly::Custom("zero"), Component::Broker, None);
            let record_of = |violations| {
                let mut record = Record {
                    summary: Ending::Invalid.summary(),
                    workload: "log".into(),
                    situations: [Situation::PowerLoss, situation].into(),
                    ..Record::default()
                };
                SignatureInputs::from_simulation(&options, Vec::new(), violations)
                    .apply_to(&mut record);
                record
            };
            let alone = record_of(vec![loss.clone()]);
            assert_eq!(alone.signatures, [expected]);
            assert!(alone.fails_only_strict);
            let mixed = record_of(vec![loss, bug]);
            assert_eq!(
                mixed.signatures,
                ["zero.log.unclassified.power-loss", expected]
            );
            assert!(!mixed.fails_only_strict);
        }
    }

    #[test]
    fn a_loss_of_unknown_cause_can_fail_only_because_of_strict() {
        let loss = violation(Anomaly::LostWrite, Component::Unknown, None).due_to_strict_if(true);
        let mut record = Record {
            summary: Ending::Invalid.summary(),
            ..Record::default()
        };
        SignatureInputs::from_simulation(&Options::default(), Vec::new(), vec![loss])
            .apply_to(&mut record);
        assert!(needs_strict(&record.signatures[0]) && record.fails_only_strict);
    }

    #[test]
    fn only_a_loss_despite_durable_settings_is_a_finding() {
        use Situation::{PowerLoss, SeveralNodesLostData};
        for (options, situations, expected) in [
            (
                "",
                &[PowerLoss][..],
                "permitted-loss-one-node.log.power-loss",
            ),
            (
                "",
                &[PowerLoss, SeveralNodesLostData],
                "permitted-loss-several-nodes.log.power-loss",
            ),
            ("acks=1", &[PowerLoss], ""),
            ("unclean-elections", &[PowerLoss], ""),
        ] {
            let record = Record {
                summary: Ending::PermittedLoss.summary(),
                workload: "log".into(),
                situations: situations.iter().copied().collect(),
                ..Record::default()
            };
            let options = options.parse::<Overrides>().unwrap().options();
            assert_eq!(
                names(
                    &SignatureInputs::from_simulation(&options, Vec::new(), Vec::new()),
                    &record
                )
                .concat(),
                expected
            );
        }
    }
}
