//! Recognizes the bugs of `docs/reference/track-record.md` by component, version and signature.
//!
//! A match does not fail a soak, so a wrong one hides a new bug. A bug without a fix is therefore recognized
//! only up to the newest version in which it was seen. One whose signature has other common causes,
//! such as any loss in a leader change, is not listed.

use std::ops::RangeInclusive;

use plimsoll_checkers::CauseKind::{self, *};
use plimsoll_checkers::{Anomaly, Component};
use plimsoll_systems::client_library::Library::{self, *};

use super::signature::Signature;

pub(super) type Version = [u32; 3];

/// Software that a run tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Software {
    Kafka,
    Nats,
    Client(Library),
}

pub struct KnownBug {
    pub name: &'static str,
    /// The upstream report. Empty if we know of none.
    pub link: &'static str,
    software: Software,
    /// The affected versions.
    versions: RangeInclusive<Version>,
    workload: &'static str,
    anomalies: &'static [Anomaly],
    /// Empty if the anomaly and the damage identify it.
    causes: &'static [CauseKind],
    /// The storage fault that it needs.
    damage: Option<&'static str>,
}

const ANY: Version = [0, 0, 0];
/// A record that is acknowledged at the offset of another can also be stored later.
const MISPLACED: &[Anomaly] = &[
    Anomaly::LostWrite,
    Anomaly::Duplicate,
    Anomaly::InconsistentOffsets,
    Anomaly::ChangedTopicLoss,
];
const KAFKA: KnownBug = KnownBug {
    name: "",
    link: "",
    software: Software::Kafka,
    versions: ANY..=ANY,
    workload: "log",
    anomalies: &[Anomaly::LostWrite],
    causes: &[],
    damage: None,
};
const NATS: KnownBug = KnownBug {
    software: Software::Nats,
    ..KAFKA
};

const fn library(library: Library) -> KnownBug {
    KnownBug {
        software: Software::Client(library),
        ..KAFKA
    }
}

/// A client that lacks the transaction protocol of KIP-890 has this bug with any broker.
const LATE_END_TXN: KnownBug = KnownBug {
    name: "KAFKA-17754",
    link: "https://issues.apache.org/jira/browse/KAFKA-17754",
    workload: "txn",
    anomalies: &[
        Anomaly::TornTransaction,
        Anomaly::PrecommittedRead,
        Anomaly::LostCommit,
        Anomaly::G1a,
    ],
    causes: &[LateEndTxn],
    ..KAFKA
};
const LIBRDKAFKA_GROUP: KnownBug = KnownBug {
    versions: [2, 3, 0]..=[2, 16, 2],
    workload: "group",
    ..library(ConfluentKafka)
};
/// The library keeps a deleted topic's leader epochs, and so ignores the metadata of its successor.
const KEPT_LEADER_EPOCH: KnownBug = KnownBug {
    name: "librdkafka #4898",
    link: "https://github.com/confluentinc/librdkafka/issues/4898",
    anomalies: &[Anomaly::StuckPartition],
    causes: &[IgnoredTopicId],
    ..LIBRDKAFKA_GROUP
};

static BUGS: &[KnownBug] = &[
    KnownBug {
        name: "KAFKA-6361",
        link: "https://issues.apache.org/jira/browse/KAFKA-6361",
        versions: ANY..=[1, 1, 1],
        anomalies: &[Anomaly::DivergentReplicas],
        causes: &[DifferentRecords],
        ..KAFKA
    },
    KnownBug {
        versions: ANY..=[3, 9, 2],
        ..LATE_END_TXN
    },
    KnownBug {
        software: Software::Client(ConfluentKafka),
        versions: ANY..=[2, 16, 2],
        ..LATE_END_TXN
    },
    KnownBug {
        software: Software::Client(Sarama),
        versions: ANY..=[1, 62, 0],
        ..LATE_END_TXN
    },
    KnownBug {
        software: Software::Client(Java),
        versions: ANY..=[3, 9, 2],
        ..LATE_END_TXN
    },
    KnownBug {
        name: "KIP-890",
        link: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-890%3A+Transactions+Server-Side+Defense",
        versions: ANY..=[3, 5, 2],
        workload: "txn",
        anomalies: &[Anomaly::HangingTransaction, Anomaly::TornTransaction],
        causes: &[WriteAfterEnd],
        ..KAFKA
    },
    KnownBug {
        name: "Compaction, described by Redpanda",
        link: "https://www.redpanda.com/blog/kafka-log-compaction-bug-fix-streaming",
        versions: [3, 3, 1]..=[4, 4, 0],
        workload: "txn",
        anomalies: &[
            Anomaly::ResurrectedKey,
            Anomaly::AbortedValue,
            Anomaly::StaleValue,
            Anomaly::BlockedReplica,
        ],
        causes: &[SomeReplicas],
        ..KAFKA
    },
    KnownBug {
        name: "Kafka's stale coordinator load",
        versions: [4, 4, 0]..=[4, 4, 0],
        workload: "group",
        anomalies: &[Anomaly::UnownedPartition],
        causes: &[ReloadedMember],
        ..KAFKA
    },
    KnownBug {
        name: "Kafka's stale verification state",
        versions: [4, 4, 0]..=[4, 4, 0],
        workload: "txn",
        anomalies: &[Anomaly::NeedlessFatalError],
        causes: &[RejectedSequence],
        ..KAFKA
    },
    KnownBug {
        name: "The Java client's revoked manual assignment",
        versions: [4, 4, 0]..=[4, 4, 0],
        workload: "group",
        anomalies: &[Anomaly::StuckPartition],
        causes: &[AfterRevocation],
        ..library(Java)
    },
    KnownBug {
        name: "The Java client's stopped metadata refresh",
        versions: [4, 1, 1]..=[4, 4, 0],
        workload: "group",
        anomalies: &[Anomaly::UnownedPartition, Anomaly::StuckPartition],
        causes: &[NoMetadataRefresh],
        ..library(Java)
    },
    KnownBug {
        name: "The Java client's stale NoOffsetForPartitionException",
        versions: [4, 4, 0]..=[4, 4, 0],
        workload: "group",
        anomalies: &[Anomaly::PositionRewind, Anomaly::WrongPosition],
        causes: &[StaleNoOffset],
        ..library(Java)
    },
    KnownBug {
        name: "The Java client's second epoch bump for an expired batch",
        versions: [3, 2, 1]..=[3, 5, 2],
        anomalies: &[Anomaly::Duplicate],
        causes: &[NewEpoch],
        ..library(Java)
    },
    KnownBug {
        name: "The Java client's premature auto-commit",
        versions: [4, 2, 0]..=[4, 4, 0],
        workload: "group",
        anomalies: &[Anomaly::PrematureCommit],
        causes: &[CommittedBeforeWork],
        ..library(Java)
    },
    KnownBug {
        name: "KAFKA-14196",
        link: "https://issues.apache.org/jira/browse/KAFKA-14196",
        versions: [3, 2, 1]..=[3, 2, 1],
        workload: "group",
        anomalies: &[Anomaly::Redelivery],
        causes: &[UncommittedRevocation],
        ..library(Java)
    },
    KnownBug {
        name: "franz-go #1217",
        link: "https://github.com/twmb/franz-go/issues/1217",
        versions: ANY..=[1, 20, 6],
        anomalies: MISPLACED,
        causes: &[ReusedSequence],
        ..library(FranzGo)
    },
    KnownBug {
        name: "librdkafka #4953",
        link: "https://github.com/confluentinc/librdkafka/issues/4953",
        versions: ANY..=[2, 16, 2],
        anomalies: &[Anomaly::Duplicate],
        causes: &[NewEpoch],
        ..library(ConfluentKafka)
    },
    KnownBug {
        name: "librdkafka #5511",
        link: "https://github.com/confluentinc/librdkafka/issues/5511",
        versions: [2, 10, 0]..=[2, 16, 2],
        workload: "txn",
        anomalies: &[Anomaly::BlockedClient],
        causes: &[BlockedAtOffsets],
        ..library(ConfluentKafka)
    },
    KnownBug {
        name: "librdkafka #4533",
        link: "https://github.com/confluentinc/librdkafka/issues/4533",
        anomalies: &[Anomaly::UnownedPartition],
        causes: &[MixedSubscriptions],
        ..LIBRDKAFKA_GROUP
    },
    KnownBug {
        name: "librdkafka #5586",
        link: "https://github.com/confluentinc/librdkafka/issues/5586",
        anomalies: &[Anomaly::StuckPartition],
        causes: &[OffsetFetchError],
        ..LIBRDKAFKA_GROUP
    },
    KnownBug {
        name: "librdkafka #4238",
        link: "https://github.com/confluentinc/librdkafka/issues/4238",
        anomalies: &[Anomaly::CommitRegression],
        causes: &[ReorderedCommits],
        ..LIBRDKAFKA_GROUP
    },
    KEPT_LEADER_EPOCH,
    KnownBug {
        workload: "log",
        anomalies: &[Anomaly::StuckProducer],
        ..KEPT_LEADER_EPOCH
    },
    KnownBug {
        name: "librdkafka's stale seek",
        anomalies: &[
            Anomaly::PositionSkip,
            Anomaly::PositionRewind,
            Anomaly::PositionReset,
        ],
        causes: &[StaleLookup],
        ..LIBRDKAFKA_GROUP
    },
    KnownBug {
        name: "librdkafka's late commit in close()",
        anomalies: &[Anomaly::Redelivery],
        causes: &[CommitAfterLeave],
        ..LIBRDKAFKA_GROUP
    },
    KnownBug {
        name: "Sarama's reused sequence number",
        versions: [1, 45, 2]..=[1, 61, 0],
        anomalies: MISPLACED,
        causes: &[ReusedSequence],
        ..library(Sarama)
    },
    KnownBug {
        name: "Sarama's abandoned retry in Close",
        versions: [1, 60, 0]..=[1, 62, 0],
        anomalies: &[Anomaly::NeedlessFailure],
        causes: &[DuringClose],
        ..library(Sarama)
    },
    KnownBug {
        name: "KafkaJS's reused sequence number",
        versions: [2, 2, 3]..=[2, 2, 4],
        anomalies: MISPLACED,
        causes: &[ReusedSequence],
        ..library(KafkaJs)
    },
    KnownBug {
        name: "KafkaJS's unsent records",
        versions: [2, 2, 3]..=[2, 2, 4],
        anomalies: &[Anomaly::ChangedTopicLoss],
        causes: &[NeverSent],
        ..library(KafkaJs)
    },
    KnownBug {
        name: "KafkaJS's aborted reads",
        versions: [2, 2, 4]..=[2, 2, 4],
        workload: "txn",
        anomalies: &[
            Anomaly::G1a,
            Anomaly::PrecommittedRead,
            Anomaly::VanishedRead,
        ],
        causes: &[AbortedInLog],
        ..library(KafkaJs)
    },
    KnownBug {
        name: "KafkaJS's stale commit",
        versions: [2, 2, 4]..=[2, 2, 4],
        workload: "group",
        anomalies: &[Anomaly::CommitRegression],
        causes: &[StaleCommit],
        ..library(KafkaJs)
    },
    KnownBug {
        name: "nats-server #6888",
        link: "https://github.com/nats-io/nats-server/issues/6888",
        versions: [2, 10, 20]..=[2, 10, 22],
        causes: &[TopicDeleted, TopicVanished],
        ..NATS
    },
    KnownBug {
        name: "nats-server #7564",
        link: "https://github.com/nats-io/nats-server/issues/7564",
        versions: [2, 12, 1]..=[2, 12, 1],
        anomalies: &[Anomaly::PermittedLossSeveralNodes],
        damage: Some("power-loss"),
        ..NATS
    },
    KnownBug {
        name: "nats-server #7549",
        link: "https://github.com/nats-io/nats-server/issues/7549",
        versions: [2, 12, 1]..=[2, 12, 1],
        anomalies: &[Anomaly::DivergentReplicas],
        damage: Some("corruption"),
        ..NATS
    },
];

impl KnownBug {
    pub fn named(name: &str) -> Option<&'static Self> {
        BUGS.iter().find(|bug| bug.name == name)
    }

    /// Returns the bug that has `signature` in one of the `tested` versions.
    pub fn recognize(
        signature: &Signature,
        tested: &[(Software, String)],
    ) -> Option<&'static Self> {
        let affects = |bug: &Self, (software, version): &(Software, String)| {
            *software == bug.software
                && parse_version(version).is_some_and(|version| bug.versions.contains(&version))
        };
        BUGS.iter()
            .find(|bug| bug.has(signature) && tested.iter().any(|tested| affects(bug, tested)))
    }

    fn has(&self, signature: &Signature) -> bool {
        let cleared = match self.software {
            Software::Client(_) => Component::Broker,
            Software::Kafka | Software::Nats => Component::Client,
        };
        let is_listed = |kind| self.causes.contains(&kind);
        signature.component != cleared
            && signature.workload == self.workload
            && signature.damage == self.damage
            && self.anomalies.contains(&signature.anomaly)
            && (self.causes.is_empty() || signature.cause.is_some_and(is_listed))
    }
}

pub(super) fn parse_version(version: &str) -> Option<Version> {
    let numbers = version.trim_start_matches('v').split('.');
    let numbers: Option<Vec<u32>> = numbers.map(|number| number.parse().ok()).collect();
    numbers?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bug_is_recognized_only_in_its_component_versions_and_cause() {
        let recognize = |component, cause_kind, library, version: &str| {
            let signature = Signature {
                anomaly: Anomaly::LostWrite,
                workload: "log".to_owned(),
                cause: cause_kind,
                component,
                library: None,
                damage: None,
            };
            let tested = [(Software::Client(library), version.to_owned())];
            KnownBug::recognize(&signature, &tested).map(|bug| bug.name)
        };
        let (client, reused) = (Component::Client, Some(ReusedSequence));
        assert_eq!(
            recognize(client, reused, FranzGo, "1.20.6"),
            Some("franz-go #1217")
        );
        assert!(recognize(client, reused, Sarama, "1.45.2").is_some());
        for other in [
            recognize(client, reused, FranzGo, "1.20.7"),
            recognize(client, reused, FranzGo, "1.100.0"),
            recognize(client, reused, Sarama, "1.20.6"),
            recognize(client, Some(NeverSent), FranzGo, "1.20.6"),
            recognize(client, None, FranzGo, "1.20.6"),
            recognize(Component::Broker, reused, FranzGo, "1.20.6"),
        ] {
            assert_eq!(other, None);
        }
    }

    #[test]
    fn a_late_end_txn_is_known_on_a_new_broker_only_with_an_old_protocol() {
        let signature = Signature {
            anomaly: Anomaly::TornTransaction,
            workload: "txn".to_owned(),
            cause: Some(LateEndTxn),
            component: Component::Unknown,
            library: None,
            damage: None,
        };
        for (library, version, expected) in [
            (ConfluentKafka, "2.16.2", Some("KAFKA-17754")),
            (Sarama, "1.62.0", Some("KAFKA-17754")),
            (Java, "3.9.2", Some("KAFKA-17754")),
            (Java, "4.4.0", None),
        ] {
            let tested = [
                (Software::Kafka, "4.4.0".to_owned()),
                (Software::Client(library), version.to_owned()),
            ];
            let bug = KnownBug::recognize(&signature, &tested);
            assert_eq!(bug.map(|bug| bug.name), expected);
        }
    }

    #[test]
    fn a_java_duplicate_in_a_new_epoch_is_known_only_before_its_fix() {
        let signature = Signature {
            anomaly: Anomaly::Duplicate,
            workload: "log".to_owned(),
            cause: Some(NewEpoch),
            component: Component::Client,
            library: None,
            damage: None,
        };
        for (version, is_known) in [("3.5.2", true), ("3.6.0", false)] {
            let tested = [(Software::Client(Java), version.to_owned())];
            let bug = KnownBug::recognize(&signature, &tested);
            assert_eq!(bug.is_some(), is_known);
        }
    }

    #[test]
    fn a_stall_on_a_recreated_topic_is_recognized_only_with_its_cause() {
        let known = Some("librdkafka #4898");
        for (anomaly, workload, cause_kind, expected) in [
            (
                Anomaly::StuckPartition,
                "group",
                Some(IgnoredTopicId),
                known,
            ),
            (Anomaly::StuckPartition, "group", Some(IgnoredLeader), None),
            (
                Anomaly::StuckPartition,
                "group",
                Some(AfterRecreation),
                None,
            ),
            (Anomaly::StuckProducer, "log", Some(IgnoredTopicId), known),
            (Anomaly::StuckProducer, "log", None, None),
        ] {
            let signature = Signature {
                anomaly,
                workload: workload.to_owned(),
                cause: cause_kind,
                component: Component::Unknown,
                library: None,
                damage: None,
            };
            let tested = [(Software::Client(ConfluentKafka), "2.16.2".to_owned())];
            let bug = KnownBug::recognize(&signature, &tested);
            assert_eq!(bug.map(|bug| bug.name), expected);
        }
    }

    #[test]
    fn a_loss_that_has_many_causes_is_not_recognized() {
        for (anomaly, cause_kind, damage) in [
            (Anomaly::LostWrite, LeaderChange, None),
            (Anomaly::PermittedLossOneNode, PowerLoss, Some("power-loss")),
        ] {
            let signature = Signature {
                anomaly,
                workload: "log".to_owned(),
                cause: Some(cause_kind),
                component: Component::Broker,
                library: None,
                damage,
            };
            let tested = [(Software::Kafka, "1.1.0".to_owned())];
            assert!(KnownBug::recognize(&signature, &tested).is_none());
        }
    }

    #[test]
    fn the_track_record_has_every_bug_with_a_link() {
        let page = include_str!("../../../../../docs/reference/track-record.md");
        for bug in BUGS.iter().filter(|bug| !bug.link.is_empty()) {
            assert!(page.contains(bug.name), "{}", bug.name);
        }
    }
}
