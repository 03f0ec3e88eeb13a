//! Tests of the copies that files describe, and of the patches for Strimzi's resources.

use plimsoll_spec::options::Options;
use serde::Deserialize;
use serde_norway::Value;

use super::*;
use crate::copy::read_file;
use crate::copy::tests::assert_has;

const MANAGED: &str = include_str!("../../../../../tests/real-world/no-file/server.properties");
const MINIMAL: &str = include_str!("../../../../../tests/real-world/no-file/kafka.yaml");
const WITH_TOPICS: &str = include_str!("../../../../../tests/real-world/no-file/with-topics.yaml");
const PROPERTIES: &str = "server.properties";
const YAML: &str = "kafka.yaml";

fn try_copy(name: &str, text: &str, given: &str, topic: Option<&str>) -> Result<LocalCopy, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(name);
    fs::write(&path, text).unwrap();
    read_file(&path, &given.parse().unwrap(), topic).map_err(|error| error.0)
}

fn resolved(copy: &LocalCopy) -> Options {
    crate::resolve(&copy.options).unwrap().options().clone()
}

/// Returns the resolved options of the copy, and the notes.
fn copy(name: &str, text: &str, given: &str) -> (Options, String) {
    let copy = try_copy(name, text, given, None).unwrap();
    (resolved(&copy), copy.notes().join("\n"))
}

/// Returns the system, and the numbers of brokers and of dedicated controllers.
fn cluster(options: &Options) -> String {
    let name = options.system.properties.name;
    let version = options.system.kafka_version();
    format!("{name}:{version} {}+{}", options.nodes, options.controllers)
}

fn durability(options: &Options) -> (u16, u16, bool) {
    let replicas = options.replication_factor;
    (replicas, options.min_insync(), options.unclean_elections)
}

fn resource(kind: &str, name: &str, spec: &str) -> String {
    format!(
        "---\napiVersion: kafka.strimzi.io/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n"
    )
}

fn pool(name: &str, replicas: u16, roles: &str) -> String {
    let spec = format!("{{replicas: {replicas}, roles: [{roles}]}}");
    resource("KafkaNodePool", name, &spec)
}

#[test]
fn the_properties_of_a_managed_cluster_get_defaults_that_are_listed() {
    let (options, notes) = copy(PROPERTIES, MANAGED, "");
    assert_eq!(cluster(&options), "kafka-zookeeper:3.9.2 3+3");
    assert_eq!(durability(&options), (2, 1, true));
    assert_eq!(options.session_timeout.ms, 18_000);
    assert_has(
        &options.broker_config.lines(),
        &[
            "num.replica.fetchers=2",
            "offsets.topic.replication.factor=3",
            "default.replication.factor=2",
        ],
    );
    assert_has(
        &notes,
        &[
            "Assumed: version: kafka-zookeeper:3.9.2, because the file has zookeeper.session",
            "Assumed: brokers: 3",
            "Assumed: ZooKeeper servers: 3",
            "num.io.threads, num.network.threads: the copy is sized",
        ],
    );
}

#[test]
fn options_replace_assumptions_and_settings() {
    let given = "system=kafka:3.9.1 nodes=2 controllers=1 min-insync=2";
    let (options, notes) = copy(PROPERTIES, MANAGED, given);
    assert_eq!(cluster(&options), "kafka:3.9.1 2+1");
    assert_eq!(durability(&options), (2, 2, true));
    assert_eq!(options.session_timeout.ms, 9_000);
    assert_has(
        &notes,
        &[
            "the copy uses KRaft",
            "min.insync.replicas=1: --min-insync replaces it",
            "Assumed: offsets.topic.replication.factor: 2",
        ],
    );
    assert!(!notes.contains("Assumed: version") && !notes.contains("Assumed: brokers"));
}

#[test]
fn the_file_of_a_broker_gives_the_quorum_and_the_protocol() {
    let combined = "process.roles=broker,controller\ncontroller.quorum.voters=1@a:1";
    let default = plimsoll_systems::DEFAULT_VERSION;
    for (text, expected) in [
        (combined.to_owned(), format!("kafka:{default} 1+0")),
        (
            format!("{combined},2@b:1,3@c:1"),
            format!("kafka:{default} 3+0"),
        ),
        (
            format!("{combined}\ndefault.replication.factor=3"),
            format!("kafka:{default} 3+1"),
        ),
        (
            "zookeeper.connect=z:1\ninter.broker.protocol.version=2.8-IV1".to_owned(),
            "kafka-zookeeper:2.8.2 3+1".to_owned(),
        ),
    ] {
        assert_eq!(cluster(&copy(PROPERTIES, &text, "").0), expected, "{text}");
    }
}

#[test]
fn no_secret_is_kept() {
    let text = "min.insync.replicas=2\nssl.key.password=hunter2\nlog.shipper.password=777777\n\
        log.shipper.login=hunter2\nsasl.jaas.config=a.B required\n  password=\"hunter2\";\n\
        ssl.keystore.key=-----BEGIN\nMIIhunter2+/\neyJhunter2.eyJhunter2.x\n\
        default.replication.factor=3\nzookeeper.connect=hunter2@z:1";
    let yaml =
        format!("{MINIMAL}      group.login: hunter2\n---\nkind: Secret\ndata: {{a: hunter2}}");
    for (name, text) in [(PROPERTIES, text), (YAML, &yaml)] {
        let kept = format!("{:?}", try_copy(name, text, "", None).unwrap());
        assert!(
            !kept.contains("hunter2") && !kept.contains("777777"),
            "{kept}"
        );
        assert_has(&kept, &[".login"]);
    }
}

#[test]
fn a_kafka_resource_alone_has_its_version_and_the_defaults_of_kafka() {
    let (options, notes) = copy(YAML, MINIMAL, "");
    assert_eq!(cluster(&options), "kafka:4.1.0 3+3");
    assert_eq!(durability(&options), (3, 2, false));
    assert_has(
        &notes,
        &["Assumed: brokers", "eligible leader replicas: on"],
    );
    let bare = resource("Kafka", "a", "{kafka: {metadataVersion: 4.0}}");
    let (options, _) = copy(YAML, &bare, "");
    assert_eq!(durability(&options), (1, 1, false));
    assert_eq!(options.elr, Some(false));
}

#[test]
fn node_pools_give_the_layout() {
    for (pools, expected) in [
        (pool("a", 3, "broker, controller"), "3+0"),
        (pool("a", 9, "broker") + &pool("b", 5, "controller"), "3+3"),
        (
            pool("a", 2, "broker") + &pool("b", 1, "broker, controller"),
            "3+1",
        ),
    ] {
        let (options, notes) = copy(YAML, &(MINIMAL.to_owned() + &pools), "");
        assert_eq!(cluster(&options), format!("kafka:4.1.0 {expected}"));
        assert!(!notes.contains("Assumed: brokers"), "{notes}");
    }
}

#[test]
fn reads_the_list_of_kubectl_with_zookeeper_racks_and_ephemeral_storage() {
    let list = "
apiVersion: v1
kind: List
items:
- apiVersion: kafka.strimzi.io/v1beta2
  kind: Kafka
  metadata: {name: old}
  spec:
    kafka:
      replicas: 2
      rack: {topologyKey: topology.kubernetes.io/zone}
      storage: {type: jbod, volumes: [{type: persistent-claim}, {type: ephemeral}]}
      config: {log.segment.bytes: 1.073741824e+09, controller.quorum.retry.backoff.ms: 5}
    zookeeper: {replicas: 1, storage: {type: persistent-claim}}
  status: {kafkaVersion: 3.7.1}
- apiVersion: kafka.strimzi.io/v1beta2
  kind: KafkaNodePool
  metadata: {name: stranger, labels: {strimzi.io/cluster: new}}
";
    let (options, notes) = copy(YAML, list, "");
    assert_eq!(cluster(&options), "kafka-zookeeper:3.7.1 2+1");
    assert_eq!(options.sites, Some("2".parse().unwrap()));
    assert_has(&options.broker_config.lines(), &["bytes=1073741824\n"]);
    assert_has(
        &notes,
        &[
            "the storage of spec.kafka is ephemeral",
            "controller.quorum.retry.backoff.ms: Strimzi ignores it",
            "stranger: the label",
        ],
    );
}

#[test]
fn a_quorum_that_ends_with_one_broker_is_noted_and_one_name_is_not_taken_for_one_controller() {
    let depends_on_broker = |quorum: &str| {
        let text = format!("process.roles=broker,controller\ncontroller.quorum.{quorum}");
        let copy = try_copy(PROPERTIES, &text, "nodes=3", None).unwrap();
        copy.file.unwrap().has_indispensable_broker
    };
    assert!(depends_on_broker("voters=1@a:9093"));
    assert!(!depends_on_broker("voters=1@a:9093,2@b:9093,3@c:9093"));
    assert!(!depends_on_broker("bootstrap.servers=controllers:9093"));
}

#[test]
fn a_minimum_above_the_replicas_is_capped_by_a_version_that_does_so() {
    let text = "min.insync.replicas=2";
    assert_eq!(durability(&copy(PROPERTIES, text, "").0), (1, 1, false));
    let error = try_copy(PROPERTIES, text, "system=kafka:3.6.2", None).unwrap_err();
    assert_has(&error, &["rejects every write"]);
}

#[test]
fn tests_the_least_safe_topic_unless_another_is_named() {
    let (options, notes) = copy(YAML, WITH_TOPICS, "");
    assert_eq!(
        (durability(&options), options.partitions),
        ((1, 1, false), 2)
    );
    assert_has(&notes, &["like clicks, the least safe", "from orders and"]);
    let orders = resolved(&try_copy(YAML, WITH_TOPICS, "", Some("orders")).unwrap());
    assert_eq!(durability(&orders), (3, 2, false));
    assert_has(&orders.topic_config.lines(), &["retention.ms=604800000"]);
    let error = try_copy(YAML, WITH_TOPICS, "", Some("order")).unwrap_err();
    assert_has(&error, &["did you mean orders?"]);
}

#[test]
fn bad_input_gets_an_error_that_says_where_it_is() {
    let with = |more: String| MINIMAL.to_owned() + &more;
    let topic = |spec| with(resource("KafkaTopic", "t", spec));
    let kafka = |spec| resource("Kafka", "a", spec);
    for (name, text, expected) in [
        (PROPERTIES, String::new(), "no setting of a Kafka broker"),
        (PROPERTIES, "acks=1".into(), "with --client-config"),
        (
            PROPERTIES,
            "bootstrap.servers=a:1".into(),
            "file of a client",
        ),
        (
            PROPERTIES,
            "process.roles=controller".into(),
            "dedicated controller",
        ),
        (
            PROPERTIES,
            "min.insync.replicas=${env:A}".into(),
            "must be a number",
        ),
        (
            PROPERTIES,
            "unclean.leader.election.enable=no".into(),
            "true or false",
        ),
        (YAML, with("  - [".into()), "invalid YAML"),
        (YAML, pool("a", 3, "broker"), "no resource of kind Kafka"),
        (YAML, with(kafka("{}")), "the clusters shop and a"),
        (
            YAML,
            kafka("{kafka: {version: 4.1}}"),
            "Kafka a: spec.kafka.version",
        ),
        (YAML, kafka("{kafka: {config: [a]}}"), "NAME: VALUE"),
        (
            YAML,
            kafka("{kafka: {version: 4.0.0}, zookeeper: {}}"),
            "not support ZooKeeper",
        ),
        (
            YAML,
            with(pool("p", 3, "worker")),
            "KafkaNodePool p: spec.roles",
        ),
        (
            YAML,
            with(pool("p", 3, "controller")),
            "none of its node pools has a broker",
        ),
        (
            YAML,
            with(pool("p", 1, "broker")),
            "the topic has 3 replicas",
        ),
        (YAML, topic("{replicas: 0}"), "KafkaTopic t: spec.replicas"),
        (
            YAML,
            topic("{config: {min.insync.replicas: {a: 1}}}"),
            "a plain value",
        ),
    ] {
        let error = try_copy(name, &text, "", None).unwrap_err();
        assert_has(&error, &[name, expected]);
    }
    let error = try_copy(PROPERTIES, MANAGED, "", Some("orders")).unwrap_err();
    assert_has(&error, &["the file has none"]);
}

fn merge(target: &mut Value, patch: &Value) {
    match patch.as_mapping() {
        Some(fields) => fields
            .iter()
            .for_each(|(name, value)| merge(&mut target[name], value)),
        None => *target = patch.clone(),
    }
}

/// Returns the patches for `changes`, and `text` with them applied.
fn patched(text: &str, topic: Option<&str>, changes: &[(&str, &str)]) -> (Vec<Patch>, String) {
    let file = try_copy(YAML, text, "", topic).unwrap().file.unwrap();
    let changes = Vec::from_iter(
        changes
            .iter()
            .map(|&(name, value)| (name, value.to_owned())),
    );
    let patches = file.resources.unwrap().patches(&changes);
    let mut result = String::new();
    for document in serde_norway::Deserializer::from_str(text) {
        let mut value = Value::deserialize(document).unwrap();
        let text = |field: &Value| field.as_str().unwrap().to_owned();
        let (kind, name) = (text(&value["kind"]), text(&value["metadata"]["name"]));
        for patch in &patches {
            let targets = patch.targets();
            let words = Vec::from_iter(targets.split([' ', ',']));
            if words[0] == kind && words.contains(&name.as_str()) {
                merge(&mut value, &serde_norway::from_str(&patch.text).unwrap());
            }
        }
        result += &format!("---\n{}", serde_norway::to_string(&value).unwrap());
    }
    (patches, result)
}

const SAFER: [(&str, &str); 3] = [
    ("replication.factor", "3"),
    ("min.insync.replicas", "2"),
    ("unclean.leader.election.enable", "false"),
];

#[test]
fn without_topics_the_patch_changes_the_defaults_of_the_brokers() {
    let weak = "{kafka: {config: {unclean.leader.election.enable: true}}}";
    let (patches, text) = patched(&resource("Kafka", "a", weak), None, &SAFER);
    assert_eq!(durability(&copy(YAML, &text, "").0), (3, 2, false));
    let commands = Vec::from_iter(patches.iter().map(|patch| patch.command(Path::new("out"))));
    assert_eq!(
        commands,
        ["kubectl patch kafka a --type merge --patch-file out/recommended.kafka.patch.yaml"]
    );
}

#[test]
fn the_patches_leave_no_topic_with_the_weakness_of_the_tested_one() {
    let (patches, text) = patched(WITH_TOPICS, None, &SAFER);
    assert_eq!(durability(&copy(YAML, &text, "").0), (3, 2, false));
    let targets = Vec::from_iter(patches.iter().map(Patch::targets));
    assert_eq!(
        targets,
        ["KafkaTopic clicks and views", "KafkaTopic payments"]
    );
    assert_has(
        &patches[0].command(Path::new("out")),
        &["clicks views --namespace kafka"],
    );
    assert!(patches[0].adds_replicas && !patches[1].adds_replicas);
    let (patches, _) = patched(WITH_TOPICS, Some("views"), &SAFER);
    assert_eq!(
        Vec::from_iter(patches.iter().map(Patch::targets)),
        ["KafkaTopic views"]
    );
}

#[test]
fn a_lower_minimum_spares_the_topics_that_have_a_replica_to_lose() {
    let topic = |name, replicas| {
        let spec = format!("{{replicas: {replicas}, config: {{min.insync.replicas: 3}}}}");
        resource("KafkaTopic", name, &spec)
    };
    let text = MINIMAL.to_owned() + &topic("wide", 5) + &topic("strict", 3);
    let (patches, _) = patched(&text, None, &[("min.insync.replicas", "2")]);
    assert_eq!(
        Vec::from_iter(patches.iter().map(Patch::targets)),
        ["KafkaTopic strict"]
    );
}

fn topology(options: &Options) -> (u16, bool, bool) {
    let disks = options.log_dirs;
    (disks, options.tiered_storage, options.dynamic_quorum)
}

#[test]
fn the_copy_has_the_disks_the_tier_and_the_quorum_of_a_broker() {
    let properties = "process.roles=broker\nlog.dirs=/a,/b,/c\n\
        controller.quorum.bootstrap.servers=a:1,b:1,c:1\n\
        remote.log.storage.system.enable=true\n\
        remote.log.storage.manager.class.name=acme.Bucket\nrsm.config.bucket=acme\n";
    let (options, notes) = copy(PROPERTIES, properties, "");
    assert_eq!(topology(&options), (2, true, true));
    assert!(!options.broker_config.lines().contains("acme"));
    assert_has(&notes, &["your plugin and its store are not run"]);

    let (options, notes) = copy(PROPERTIES, properties, "system=kafka:3.6.2");
    assert_eq!(topology(&options), (1, true, false));
    assert_has(&notes, &["from Kafka 3.7 on", "from Kafka 3.9 on"]);

    let (options, _) = copy(PROPERTIES, MANAGED, "");
    assert_eq!(topology(&options), (1, false, false));
}

#[test]
fn the_copy_has_the_volumes_and_the_tier_of_strimzis_resources() {
    let kafka = resource("Kafka", "k", "{kafka: {tieredStorage: {type: custom}}}");
    let storage = "{type: jbod, volumes: [{id: 0}, {id: 1}]}";
    let spec = format!("{{replicas: 3, roles: [broker, controller], storage: {storage}}}");
    let text = kafka + &resource("KafkaNodePool", "all", &spec);
    assert_eq!(topology(&copy(YAML, &text, "").0), (2, true, false));
}
