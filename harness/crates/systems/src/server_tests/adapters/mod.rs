//! The conformance test of the exec protocol: every adapter gets the same requests.

mod errors;
mod fixture;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plimsoll_kafka_client::messages::TopicPartition;
use plimsoll_workloads::clients::library::{
    Adapter, ErrorKind, Feature, NewRecord, PartitionOffset,
};
use strum::VariantNames;

use self::fixture::{Fixture, POLL, at, with_clients};
use crate::client_library::Library;

const EAGER: &str = "partition.assignment.strategy=roundrobin heartbeat.interval.ms=200";
const COOPERATIVE: &str =
    "partition.assignment.strategy=cooperative-sticky heartbeat.interval.ms=200";

#[test]
#[ignore = "requires pip"]
fn the_confluent_kafka_adapter_conforms() {
    with_clients(&["confluent-kafka"], conforms);
}

#[test]
#[ignore = "nightly: requires Java, Maven, pip, npm and Go; the first Go build takes minutes"]
fn nightly_all_adapters_conform_with_every_group_protocol() {
    with_clients(Library::VARIANTS, async |fixture| {
        conforms(fixture).await;
        let probe = fixture.start("", "acks=all", "").await.expect("a producer");
        for (feature, settings) in [
            (Feature::Group, EAGER),
            (Feature::Cooperative, COOPERATIVE),
            (Feature::ConsumerProtocol, "group.protocol=consumer"),
        ] {
            if probe.adapter.ready().has(feature) {
                rebalances(
                    fixture,
                    &fixture.topic(&format!("{feature:?}")).await,
                    settings,
                )
                .await;
            } else {
                refuses(fixture, settings).await;
            }
        }
        refuses(fixture, "isolation.level=serializable").await;
    });
}

#[test]
#[ignore = "nightly: requires Java, Maven, pip and Go"]
fn nightly_old_versions_conform() {
    let clients = [
        "java:3.2.1",
        "java:3.8.0",
        "confluent-kafka:2.3.0",
        "franz-go:1.20.6",
        "franz-go:1.20.7",
        "sarama:1.45.2",
    ];
    with_clients(&clients, conforms);
}

async fn conforms(fixture: &Fixture) {
    let input = fixture.topic("input").await;
    produces_and_commits(fixture, &input).await;
    let output = fixture.topic("output").await;
    runs_transactions(fixture, &input, &output).await;
    auto_commits_on_sigterm(fixture, &output).await;
}

fn record(value: i64) -> NewRecord {
    NewRecord {
        partition: 1,
        value,
        ..NewRecord::default()
    }
}

async fn committed(adapter: &mut Adapter, topic: &str) -> Vec<PartitionOffset> {
    let partitions = [0, 1].map(|partition| TopicPartition {
        topic: topic.to_owned(),
        partition,
    });
    adapter.committed(&partitions).await.expect("committed")
}

/// Leaves three records in `topic`, of which two are committed.
async fn produces_and_commits(fixture: &Fixture, topic: &str) {
    let mut member = fixture
        .member(topic, "acks=all max.block.ms=60000", EAGER)
        .await;
    let keyed = NewRecord {
        key: Some("k".into()),
        payload: Some("é\n".into()),
        ..record(0)
    };
    for (record, offset) in [keyed, record(1), record(2)].iter().zip(0..) {
        assert_eq!(member.adapter.send(record).await, Ok(Some(offset)));
    }
    assert_eq!(member.read(3).await, ["k=é\n", "1", "2"]);
    assert_eq!(committed(&mut member.adapter, topic).await, []);
    member.adapter.rewind().await.expect("rewind");
    assert_eq!(member.read(3).await, ["k=é\n", "1", "2"]);
    if member.adapter.ready().has(Feature::Seek) {
        member.adapter.seek(&at(topic, 1)).await.expect("seek");
        assert_eq!(member.read(2).await, ["1", "2"]);
    }
    if member.adapter.ready().has(Feature::AsyncCommit) {
        let ticket = member
            .adapter
            .start_commit(&at(topic, 1))
            .await
            .expect("a ticket");
        while member
            .adapter
            .try_wait(ticket)
            .transpose()
            .expect("commit")
            .is_none()
        {
            member.adapter.poll(POLL).await.expect("poll");
        }
        assert_eq!(committed(&mut member.adapter, topic).await, at(topic, 1));
    }
    member.adapter.commit(&at(topic, 2)).await.expect("commit");
    assert_eq!(committed(&mut member.adapter, topic).await, at(topic, 2));
    member.adapter.close().await.expect("close");
    assert!(member.owned().is_empty());
    assert!(member.child.wait().await.expect("an exit").success());
}

/// Writes 10 (aborted), 11, 12 (fenced) and 13 to `output`.
async fn runs_transactions(fixture: &Fixture, input: &str, output: &str) {
    let producer = format!("transactional.id={output}");
    let write = async |adapter: &mut Adapter, value| {
        adapter.begin_transaction().await.expect("begin");
        let record = NewRecord {
            topic: Some(output.to_owned()),
            ..record(value)
        };
        adapter.send(&record).await.expect("send");
    };
    let mut member = fixture.member(input, &producer, EAGER).await;
    member.adapter.init_transactions().await.expect("init");
    assert_eq!(member.read(1).await, ["2"]);
    write(&mut member.adapter, 10).await;
    member
        .adapter
        .send_offsets(&at(input, 3))
        .await
        .expect("send offsets");
    member.adapter.abort_transaction().await.expect("abort");
    member.adapter.rewind().await.expect("rewind");

    assert_eq!(member.read(1).await, ["2"]);
    write(&mut member.adapter, 11).await;
    member
        .adapter
        .send_offsets(&at(input, 3))
        .await
        .expect("send offsets");
    member.adapter.commit_transaction().await.expect("commit");
    // The next transaction cannot write until this one is complete.
    write(&mut member.adapter, 12).await;
    assert_eq!(committed(&mut member.adapter, input).await, at(input, 3));

    let mut successor = fixture
        .start(output, &producer, "")
        .await
        .expect("a producer");
    successor.adapter.init_transactions().await.expect("init");
    let error = member
        .adapter
        .commit_transaction()
        .await
        .expect_err("a zombie");
    assert_eq!(error.kind, ErrorKind::Fenced, "{error}");
    write(&mut successor.adapter, 13).await;
    successor
        .adapter
        .commit_transaction()
        .await
        .expect("commit");
}

async fn auto_commits_on_sigterm(fixture: &Fixture, topic: &str) {
    let mut first = fixture.member(topic, "", "enable.auto.commit=true").await;
    assert_eq!(first.read(2).await, ["11", "13"]);
    let pid = first.child.id().expect("a process").cast_signed();
    kill(Pid::from_raw(pid), Signal::SIGTERM).expect("a signal");
    assert!(first.child.wait().await.expect("an exit").success());
    let mut second = fixture
        .member(topic, "acks=all max.block.ms=60000", "")
        .await;
    second.adapter.send(&record(14)).await.expect("send");
    assert_eq!(second.read(1).await, ["14"]);
}

async fn rebalances(fixture: &Fixture, topic: &str, settings: &str) {
    let mut first = fixture.member(topic, "", settings).await;
    while first.owned().len() < 2 {
        first.adapter.poll(POLL).await.expect("poll");
    }
    let mut second = fixture.member(topic, "", settings).await;
    while first.owned().len() != 1 || second.owned().len() != 1 {
        first.adapter.poll(POLL).await.expect("poll");
        second.adapter.poll(POLL).await.expect("poll");
    }
    assert_ne!(first.owned(), second.owned());
    first.adapter.close().await.expect("close");
    while second.owned().len() < 2 {
        second.adapter.poll(POLL).await.expect("poll");
    }
}

async fn refuses(fixture: &Fixture, settings: &str) {
    let started = fixture
        .start("", "", &format!("group.id=g {settings}"))
        .await;
    let error = started.err().expect(settings);
    assert_eq!(error.kind, ErrorKind::Unsupported, "{error}");
    assert!(
        error
            .message
            .contains(settings.split('=').next().expect("a name")),
        "{error}"
    );
}
