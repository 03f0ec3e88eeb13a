//! Tests which of the bundled bugs a symptom matches.

use plimsoll_checkers::CauseKind::*;
use plimsoll_systems::client_library::Library::*;

use super::*;

fn symptom(anomaly: Anomaly, workload: &str, cause: Option<CauseKind>) -> Symptom {
    Symptom {
        anomaly,
        workload: WorkloadChoice::parse(workload).unwrap(),
        cause,
        component: Component::Unknown,
        damage: None,
    }
}

fn name(symptom: &Symptom, tested: &[(Software, &str)]) -> Option<&'static str> {
    let parse = |(software, text): &(Software, &str)| (*software, Version::parse(text).unwrap());
    let name = crate::recognize(symptom, &Vec::from_iter(tested.iter().map(parse)))?.name();
    assert!(crate::recognized_as(name).is_some(), "{name}");
    Some(name)
}

#[test]
fn a_bug_is_recognized_only_in_its_component_versions_and_cause() {
    let recognize = |component, cause, library, version: &str| {
        let symptom = Symptom {
            component,
            ..symptom(Anomaly::LostWrite, "log", cause)
        };
        name(&symptom, &[(Software::Client(library), version)])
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
    let symptom = symptom(Anomaly::TornTransaction, "txn", Some(LateEndTxn));
    for (library, version, expected) in [
        (ConfluentKafka, "2.16.2", Some("KAFKA-17754")),
        (Sarama, "1.62.0", Some("KAFKA-17754")),
        (Java, "3.9.2", Some("KAFKA-17754")),
        (Java, "4.4.0", None),
    ] {
        let tested = [
            (Software::Kafka, "4.4.0"),
            (Software::Client(library), version),
        ];
        assert_eq!(name(&symptom, &tested), expected);
    }
}

#[test]
fn a_skipped_marker_is_recognized_only_in_the_version_in_which_it_was_seen() {
    for anomaly in [Anomaly::TornTransaction, Anomaly::G1a] {
        for component in [Component::Broker, Component::Unknown] {
            let symptom = Symptom {
                component,
                ..symptom(anomaly, "txn", Some(WrongMarker))
            };
            let on_kafka = |version| name(&symptom, &[(Software::Kafka, version)]);
            assert_eq!(on_kafka("4.4.0"), Some("KAFKA-20734"));
            assert_eq!(on_kafka("4.4.1"), None);
        }
    }
}

#[test]
fn a_java_duplicate_in_a_new_epoch_is_known_only_before_its_fix() {
    let symptom = Symptom {
        component: Component::Client,
        ..symptom(Anomaly::Duplicate, "log", Some(NewEpoch))
    };
    for (version, is_known) in [("3.5.2", true), ("3.6.0", false)] {
        let bug = name(&symptom, &[(Software::Client(Java), version)]);
        assert_eq!(bug.is_some(), is_known);
    }
}

#[test]
fn a_stall_on_a_recreated_topic_is_recognized_only_with_its_cause() {
    use Anomaly::{StuckPartition, StuckProducer};

    let known = Some("librdkafka #4898");
    for (anomaly, workload, cause, expected) in [
        (StuckPartition, "group", Some(IgnoredTopicId), known),
        (StuckPartition, "group", Some(IgnoredLeader), None),
        (StuckPartition, "group", Some(AfterRecreation), None),
        (StuckProducer, "log", Some(IgnoredTopicId), known),
        (StuckProducer, "log", None, None),
    ] {
        let tested = [(Software::Client(ConfluentKafka), "2.16.2")];
        assert_eq!(name(&symptom(anomaly, workload, cause), &tested), expected);
    }
}

#[test]
fn a_loss_that_has_many_causes_is_not_recognized() {
    let power_loss = Some(Damage::PowerLoss);
    for (anomaly, cause, damage) in [
        (Anomaly::LostWrite, LeaderChange, None),
        (Anomaly::PermittedLossOneNode, PowerLoss, power_loss),
    ] {
        let symptom = Symptom {
            component: Component::Broker,
            damage,
            ..symptom(anomaly, "log", Some(cause))
        };
        assert_eq!(name(&symptom, &[(Software::Kafka, "1.1.0")]), None);
    }
}
