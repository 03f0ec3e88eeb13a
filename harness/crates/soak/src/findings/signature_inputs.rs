//! Derives the signatures of a run from what it observed.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::Stall;
use plimsoll_checkers::{
    Anomaly, CauseKind, Component, Finding, LossCause, Permitted, Property, StoredVerdict,
};
use plimsoll_run::{FinishedRun, Situation};
use plimsoll_spec::options::{Acks, Options};
use plimsoll_track_record::{Damage, Software, Symptom, Version, candidates, recognize};
use plimsoll_workloads::WorkloadChoice;

use crate::signature::{Signature, SuspectLibrary};
use crate::soak_run::SoakRun;

/// The kinds of damage to storage and the situations that show them, the worst first.
const DAMAGE: [(Situation, Damage); 5] = [
    (Situation::Corruption, Damage::Corruption),
    (Situation::OtherFileCorrupted, Damage::Corruption),
    (Situation::DiskLoss, Damage::DiskLoss),
    (Situation::DiskError, Damage::DiskError),
    (Situation::PowerLoss, Damage::PowerLoss),
];

/// What one signature of a run is made from.
struct RunSymptom {
    symptom: Symptom,
    /// The position of its violation among the run's examples, if it has one.
    position: Option<usize>,
}

/// What decides a run's signatures, apart from its [`SoakRun`].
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
    workload: WorkloadChoice,
    library: Option<SuspectLibrary>,
    tested: Vec<(Software, Version)>,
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
        let systems = versions.filter_map(|version| Some((system?, Version::parse(version)?)));
        let library = options.library_version();
        let library = library.and_then(|(client, version)| {
            Some((Software::Client(client), Version::parse(version)?))
        });
        let violations = run.examples.iter().map(|example| example.violation.clone());
        Self {
            unrecovered: run.scenario.stall,
            is_durable: run.facts.acks_all && !run.facts.unclean_elections,
            stall: stall_among(&verdict.anomaly_counts, &verdict.findings),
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
            .map_or(SuspectLibrary::Own, SuspectLibrary::Bundled);
        Self {
            is_durable: options.acks == Acks::All && !options.unclean_elections,
            stall: None,
            unrecovered: None,
            causes,
            violations,
            workload: options.workload,
            library: options.client.is_library().then_some(library),
            tested: Vec::new(),
        }
    }

    /// Gives `record` its signatures, and recognizes them. Returns the position of each one's violation.
    pub fn apply_to(&self, record: &mut SoakRun) -> BTreeMap<Signature, usize> {
        record.suspects_overload = self.is_stall_of_unstable_cluster(record);
        record.fails_only_strict =
            record.has_new_violation() && Finding::fail_only_strict(&self.violations);
        let mut positions = BTreeMap::new();
        for RunSymptom { symptom, position } in self.symptoms(record) {
            let signature = self.signature(&symptom);
            if record.signatures.contains(&signature) {
                continue;
            }
            if let Some(bug) = recognize(&symptom, &self.tested) {
                record.recognized.insert(signature, bug.name().to_owned());
            }
            for bug in candidates(&symptom, &self.tested) {
                let ids = record.candidates.entry(signature).or_default();
                ids.push(bug.id.to_owned());
            }
            if symptom.component == Component::Client && signature.library.is_some() {
                record.library_signatures.insert(signature);
            }
            if let Some(position) = position {
                positions.insert(signature, position);
            }
            record.signatures.push(signature);
        }
        positions
    }

    /// Returns whether the run stalled after losing a leader without any fault. A broker that is starved of
    /// CPU loses its session in this way, so the stall is no evidence against the system.
    fn is_stall_of_unstable_cluster(&self, record: &SoakRun) -> bool {
        let reached = |situation| record.situations.contains(&situation);
        record.is_inconclusive()
            && (self.stall.is_some() || self.unrecovered.is_some())
            && record.totals.faults == Some(0)
            && (reached(Situation::Failover) || reached(Situation::NoInSyncReplica))
    }

    /// Returns the storage fault that caused a loss, and did not merely occur in the same run.
    fn storage_loss(&self, record: &SoakRun) -> Option<CauseKind> {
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
            Damage::PowerLoss => Some(CauseKind::PowerLoss),
            _ => Some(CauseKind::DiskLoss),
        }
    }

    /// Returns the symptoms of the run's findings, the most serious first.
    fn symptoms(&self, record: &SoakRun) -> Vec<RunSymptom> {
        let mut symptoms = if record.has_new_violation() {
            self.of_violations(record)
        } else if let Some(loss) = self.of_permitted_loss(record) {
            vec![loss]
        } else if record.is_inconclusive() && !self.is_stall_of_unstable_cluster(record) {
            self.of_stall(record)
        } else {
            Vec::new()
        };
        symptoms.sort_by_cached_key(|RunSymptom { symptom, .. }| {
            (
                self.signature(symptom).needs_strict(),
                symptom.anomaly.root_rank().unwrap_or(u8::MAX),
                symptom.anomaly,
                symptom.cause.is_none(),
                symptom.cause,
            )
        });
        symptoms
    }

    fn of_violations(&self, record: &SoakRun) -> Vec<RunSymptom> {
        let of_violation = |(position, violation): (usize, &Finding)| {
            let Finding { anomaly, cause, .. } = violation;
            let kind = cause.kind.known();
            let of = |anomaly| self.symptom(record, anomaly, kind, cause.component);
            // A key-value store does not name the cause of each finding.
            let may_be_storage =
                kind.is_none_or(CauseKind::is_storage) && cause.component != Component::Unknown;
            let symptom = if violation.is_due_to_strict {
                let storage = self.of_storage_loss(record).filter(|_| may_be_storage);
                storage.map_or_else(|| of(Anomaly::StrictLoss), |found| found.symptom)
            } else {
                of(*anomaly)
            };
            RunSymptom {
                symptom,
                position: Some(position),
            }
        };
        self.violations
            .iter()
            .enumerate()
            .map(of_violation)
            .collect()
    }

    fn of_permitted_loss(&self, record: &SoakRun) -> Option<RunSymptom> {
        let has_permitted_loss = record.has_permitted_loss()
            || (self.unrecovered.is_some() && record.totals.lost_acked > Some(0));
        self.of_storage_loss(record).filter(|_| has_permitted_loss)
    }

    /// A loss that a storage fault caused despite durable settings is a finding, although it is permitted.
    fn of_storage_loss(&self, record: &SoakRun) -> Option<RunSymptom> {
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

    /// Returns the symptoms of an inconclusive run in which the cluster or its clients got stuck.
    fn of_stall(&self, record: &SoakRun) -> Vec<RunSymptom> {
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
                stall.symptom.anomaly = Anomaly::NoProgress;
            }
        }
        stalls
    }

    fn of_cluster(
        &self,
        record: &SoakRun,
        anomaly: Anomaly,
        cause: Option<CauseKind>,
    ) -> RunSymptom {
        RunSymptom {
            symptom: self.symptom(record, anomaly, cause, Component::Broker),
            position: None,
        }
    }

    fn symptom(
        &self,
        record: &SoakRun,
        anomaly: Anomaly,
        cause: Option<CauseKind>,
        component: Component,
    ) -> Symptom {
        let damage = match component {
            Component::Client => None,
            _ => worst_damage(record),
        };
        Symptom {
            anomaly,
            workload: self.workload,
            cause,
            component,
            damage,
        }
    }

    fn signature(&self, symptom: &Symptom) -> Signature {
        let library = match symptom.component {
            Component::Client | Component::Unknown => self.library,
            _ => None,
        };
        Signature::new(symptom, library)
    }
}

/// Returns the anomaly which says that something did not recover. An outage that is permitted, such as the
/// refusal of a damaged file, is none. `listed` may be only the first of the findings that are counted.
fn stall_among(counts: &BTreeMap<Anomaly, u64>, listed: &[Finding]) -> Option<Anomaly> {
    Property::NoRecovery.anomalies().find(|anomaly| {
        let permitted = listed
            .iter()
            .filter(|finding| finding.anomaly == *anomaly && finding.is_permitted());
        counts.get(anomaly) > Some(&(permitted.count() as u64))
    })
}

/// Returns the first entry of [`DAMAGE`] that the run reached.
fn worst_damage(record: &SoakRun) -> Option<Damage> {
    DAMAGE
        .into_iter()
        .find(|(situation, _)| record.situations.contains(situation))
        .map(|(_, damage)| damage)
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::Overrides;

    use super::*;
    use crate::signature::signature_list;
    use crate::signature::tests::sig;
    use crate::soak_run::tests::Ending;

    fn names(inputs: &SignatureInputs, record: &SoakRun) -> Vec<String> {
        let symptoms = inputs.symptoms(record);
        symptoms
            .iter()
            .map(|found| inputs.signature(&found.symptom).to_string())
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
        let record = SoakRun {
            summary: Ending::Invalid.summary(),
            situations: [Situation::PowerLoss].into(),
            ..SoakRun::default()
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
        let options = "client=sarama workload=txn"
            .parse::<Overrides>()
            .unwrap()
            .options();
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
            let record = SoakRun {
                summary: Ending::Unknown.with(|totals| totals.faults = Some(faults)),
                ..SoakRun::default()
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
    fn a_permitted_refusal_to_start_is_no_stall() {
        let refusal = Finding::of(Anomaly::FailedRestart).permitted_if(Some("a file is damaged"));
        let listed = [refusal];
        for (count, expected) in [(1, None), (2, Some(Anomaly::FailedRestart))] {
            let counts = [(Anomaly::FailedRestart, count)].into();
            assert_eq!(stall_among(&counts, &listed), expected);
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
            let mut record = SoakRun {
                summary: Ending::Unknown.with(|totals| totals.faults = Some(faults)),
                situations: [situation].into(),
                ..SoakRun::default()
            };
            inputs.apply_to(&mut record);
            assert_eq!(signature_list(&record.signatures, ""), expected);
            assert_eq!(record.suspects_overload, expected.is_empty());
        }
    }

    #[test]
    fn a_skipped_marker_on_an_affected_kafka_is_recognized() {
        let options = "client=java workload=txn"
            .parse::<Overrides>()
            .unwrap()
            .options();
        let cause = Some(CauseKind::WrongMarker);
        let torn = violation(Anomaly::TornTransaction, Component::Unknown, cause);
        let inputs = SignatureInputs {
            tested: vec![(Software::Kafka, Version::parse("4.4.0").unwrap())],
            ..SignatureInputs::from_simulation(&options, Vec::new(), vec![torn])
        };
        let mut record = SoakRun {
            summary: Ending::Invalid.summary(),
            ..SoakRun::default()
        };
        inputs.apply_to(&mut record);
        let signature = sig("torn-transaction.txn.wrong-marker.java");
        assert_eq!(record.recognized[&signature], "KAFKA-20734");
    }

    #[test]
    fn a_shared_signature_names_its_bug_without_making_it_known() {
        let options = "client=confluent-kafka".parse::<Overrides>().unwrap();
        let cause = Some(CauseKind::NeverAcknowledged);
        let lost = violation(Anomaly::LostWrite, Component::Client, cause);
        let library = Software::Client("confluent-kafka".parse().unwrap());
        for (version, expected) in [("2.16.2", "confluent-kafka-go-921"), ("9.0.0", "")] {
            let inputs = SignatureInputs {
                tested: vec![(library, Version::parse(version).unwrap())],
                ..SignatureInputs::from_simulation(
                    &options.options(),
                    Vec::new(),
                    vec![lost.clone()],
                )
            };
            let mut record = SoakRun {
                summary: Ending::Invalid.summary(),
                ..SoakRun::default()
            };
            inputs.apply_to(&mut record);
            let ids = Vec::from_iter(record.candidates.into_values().flatten());
            assert_eq!(ids.concat(), expected);
            assert!(record.recognized.is_empty());
        }
    }

    #[test]
    fn a_stalled_producer_names_its_library() {
        let options = "client=sarama".parse::<Overrides>().unwrap().options();
        let record = SoakRun {
            summary: Ending::Unknown.with(|totals| totals.faults = Some(1)),
            ..SoakRun::default()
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
        let record = SoakRun {
            summary: Ending::Unknown.summary(),
            ..SoakRun::default()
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
        let record = SoakRun {
            summary: Ending::PermittedLoss.summary(),
            situations: [Situation::PowerLoss, Situation::ForcedElection].into(),
            ..SoakRun::default()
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
            assert_eq!(inputs.symptoms(&record).len(), count, "{kind:?}");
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
                let mut record = SoakRun {
                    summary: Ending::Invalid.summary(),
                    situations: [Situation::PowerLoss, situation].into(),
                    ..SoakRun::default()
                };
                SignatureInputs::from_simulation(&options, Vec::new(), violations)
                    .apply_to(&mut record);
                record
            };
            let alone = record_of(vec![loss.clone()]);
            assert_eq!(alone.signatures, [sig(expected)]);
            assert!(alone.fails_only_strict);
            let mixed = record_of(vec![loss, bug]);
            assert_eq!(
                mixed.signatures,
                ["zero.log.unclassified.power-loss", expected].map(sig)
            );
            assert!(!mixed.fails_only_strict);
        }
    }

    #[test]
    fn a_loss_of_unknown_cause_can_fail_only_because_of_strict() {
        let loss = violation(Anomaly::LostWrite, Component::Unknown, None).due_to_strict_if(true);
        let mut record = SoakRun {
            summary: Ending::Invalid.summary(),
            ..SoakRun::default()
        };
        SignatureInputs::from_simulation(&Options::default(), Vec::new(), vec![loss])
            .apply_to(&mut record);
        assert!(record.signatures[0].needs_strict() && record.fails_only_strict);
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
            let record = SoakRun {
                summary: Ending::PermittedLoss.summary(),
                situations: situations.iter().copied().collect(),
                ..SoakRun::default()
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
