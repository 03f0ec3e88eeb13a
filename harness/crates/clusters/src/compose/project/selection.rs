//! Chooses the services of a copy: Kafka, what it depends on, the jobs that set it up, and the service
//! under test.
//!
//! The choice is made from the model alone, so that no other image is pulled. It errs on the side of leaving
//! a service out: a missing node is an error that names a label, but an application that is started by
//! mistake may reach production. Which of the started containers are nodes is observed later, in `discovery`.

use std::collections::BTreeSet;

use plimsoll_engine::usage::UsageError;
use serde_json::Value;

use super::model::{
    self, broker_setting, command_line, command_with_files, has_label, host_names, host_words,
    services,
};

/// The last part of the name of an image whose default command starts a server.
const SERVER_IMAGES: [&str; 9] = [
    "kafka",
    "kafka-native",
    "cp-kafka",
    "cp-server",
    "cp-enterprise-kafka",
    "confluent-local",
    "redpanda",
    "zookeeper",
    "cp-zookeeper",
];
/// Commands that start a server in any image.
const SERVER_COMMANDS: [&str; 8] = [
    "kafka-server-start",
    "kafka.Kafka ",
    "redpanda start",
    "broker --node-id",
    "plimsoll broker",
    "zookeeper-server-start",
    "zkServer.sh start",
    "QuorumPeerMain",
];
/// The default commands of the server images. Other images of the same makers have them too.
const IMAGE_COMMANDS: [&str; 4] = ["/docker/run", "/docker/launch", "/run.sh", "start-kafka.sh"];
/// The tools that configure a running cluster.
const ADMIN_TOOLS: [&str; 8] = [
    "kafka-topics",
    "kafka-configs",
    "kafka-acls",
    "kafka-features",
    "TopicCommand",
    "rpk topic",
    "rpk acl",
    "rpk cluster config",
];
/// The topics that `wurstmeister/kafka` creates in the background, once its broker is up.
const TOPICS_VARIABLE: &str = "KAFKA_CREATE_TOPICS";
/// The tool with which a job prepares a cluster id or a data directory.
const STORAGE_TOOL: &str = "kafka-storage";
/// A container with one of these labels is a node, whatever it runs.
const NODE_LABELS: [&str; 3] = ["node-id", "roles", "client-port"];
const KAFKA_PORT: &str = "9092";

type Names = BTreeSet<String>;

/// The services that a copy has, by name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Selection {
    /// The services that are expected to run a broker, a controller or ZooKeeper.
    pub nodes: Names,
    /// The nodes, and the services that start together with them.
    pub first: Names,
    /// The services whose commands configure the running cluster. A node can be one of them.
    pub jobs: Names,
    /// The project's other services.
    pub left_out: Names,
}

impl Selection {
    /// Selects from `model`. `tested` are the services that plimsoll starts itself, beginning with the
    /// application or the mirror.
    ///
    /// # Errors
    /// If no service looks like a broker.
    pub(crate) fn of(model: &Value, tested: &[&str]) -> Result<Self, UsageError> {
        let mut nodes = find_nodes(model, tested)?;
        nodes.extend(quorum_services(model, &nodes));
        let preparers = matching(model, |_, service| prepares_storage(model, service));
        let mut first = Names::from_iter(nodes.union(&preparers).cloned());
        let mut jobs = matching(model, |name, service| {
            !tested.contains(&name) && is_job(model, name, service, &nodes)
        });
        for (name, service) in services(model) {
            // A job's dependencies are included only if the user has labeled it `plimsoll.setup`.
            if tested.first() == Some(&name) || has_label(service, "setup") {
                first.extend(model::dependencies(service));
            }
        }
        first.extend(
            tested
                .first()
                .into_iter()
                .flat_map(|name| used_by(model, name)),
        );
        add_dependencies(model, &mut first, tested);
        first.retain(|name| !tested.contains(&name.as_str()));
        jobs.retain(|name| !preparers.contains(name) || nodes.contains(name));
        let left_out = matching(model, |name, _| {
            !first.contains(name) && !jobs.contains(name) && !tested.contains(&name)
        });
        Ok(Self {
            nodes,
            first,
            jobs,
            left_out,
        })
    }

    /// Returns the jobs that start only once the cluster serves.
    pub(crate) fn late_jobs(&self) -> Vec<&str> {
        let late = self.jobs.difference(&self.first);
        late.map(String::as_str).collect()
    }

    /// Returns the number of containers that are expected to run a broker or a KRaft controller.
    pub(crate) fn kafka_count(&self, model: &Value) -> u64 {
        let nodes = self.nodes.iter().map(|name| &model["services"][name]);
        let replicas = |service: &Value| {
            let count = service["deploy"]["replicas"].as_u64();
            count.or(service["scale"].as_u64()).unwrap_or(1)
        };
        nodes.filter(|node| !is_zookeeper(node)).map(replicas).sum()
    }
}

fn matching(model: &Value, is_wanted: impl Fn(&str, &Value) -> bool) -> Names {
    let wanted = services(model).filter(|(name, service)| is_wanted(name, service));
    wanted.map(|(name, _)| name.to_owned()).collect()
}

/// Returns the services that start a known server. If none of those is a broker, it adds the likely ones.
fn find_nodes(model: &Value, tested: &[&str]) -> Result<Names, UsageError> {
    let candidates = |is_node: &dyn Fn(&str, &Value) -> bool| {
        matching(model, |name, service| {
            !has_label(service, "ignore") && !tested.contains(&name) && is_node(name, service)
        })
    };
    let mut nodes = candidates(&|_, service| starts_server(model, service));
    let is_broker = |service: &Value| {
        !is_zookeeper(service) && broker_setting(model, service, "process.roles") != ["controller"]
    };
    if nodes.iter().any(|name| is_broker(&model["services"][name])) {
        return Ok(nodes);
    }
    // An application can have a broker's variables too, through a shared `env_file`.
    let mut likely = candidates(&|name, service| {
        may_be_broker(model, service) && is_named_like_broker(name, service)
    });
    if likely.is_empty() {
        likely = candidates(&|_, service| may_be_broker(model, service));
    }
    if likely.is_empty() {
        let names = Vec::from_iter(services(model).map(|(name, _)| name)).join(", ");
        return Err(UsageError(format!(
            "none of the services looks like a Kafka broker ({names}); give each broker the label plimsoll.client-port, or enable its profile with COMPOSE_PROFILES"
        )));
    }
    nodes.append(&mut likely);
    Ok(nodes)
}

fn starts_server(model: &Value, service: &Value) -> bool {
    let is_labeled = |name: &&str| !service["labels"][format!("plimsoll.{name}")].is_null();
    let text = command_with_files(model, service);
    if NODE_LABELS.iter().any(is_labeled) || mentions(&text, &SERVER_COMMANDS) {
        return true;
    }
    if !SERVER_IMAGES.contains(&image_name(service)) {
        return false;
    }
    // A job often shares a broker's image and, through a YAML anchor, its variables.
    text.is_empty()
        || mentions(&text, &IMAGE_COMMANDS)
        || has_listeners(model, service) && !mentions(&text, &ADMIN_TOOLS)
}

fn may_be_broker(model: &Value, service: &Value) -> bool {
    let published = model::published_ports(service).into_iter();
    let exposed = service["expose"].to_string();
    has_listeners(model, service)
        || published
            .map(|(target, _)| target)
            .any(|port| port == KAFKA_PORT)
        || host_words(&exposed).any(|port| port == KAFKA_PORT)
}

fn is_named_like_broker(name: &str, service: &Value) -> bool {
    let stem = name.trim_end_matches(|c: char| c.is_ascii_digit() || "-_".contains(c));
    [stem, image_name(service)].iter().any(|name| {
        let endings = ["kafka", "broker", "controller"];
        endings.iter().any(|ending| name.ends_with(ending))
    })
}

fn has_listeners(model: &Value, service: &Value) -> bool {
    let lists =
        ["listeners", "advertised.listeners"].map(|name| broker_setting(model, service, name));
    lists.concat().iter().any(|list| list.contains("://"))
}

fn is_zookeeper(service: &Value) -> bool {
    let line = command_line(service).to_lowercase();
    let starts_broker = mentions(&line, &["kafka-server-start", "kafka.kafka "]);
    image_name(service).ends_with("zookeeper")
        || service["labels"]["plimsoll.roles"] == "zookeeper"
        || mentions(&line, &["zookeeper-server-start", "quorumpeermain"]) && !starts_broker
}

/// Returns the name of the image without its registry, its owner and its tag.
fn image_name(service: &Value) -> &str {
    let image = service["image"].as_str().unwrap_or_default();
    let last = image
        .split('@')
        .next()
        .and_then(|name| name.rsplit('/').next());
    last.and_then(|name| name.split(':').next())
        .unwrap_or_default()
}

fn mentions(text: &str, phrases: &[&str]) -> bool {
    phrases.iter().any(|phrase| text.contains(phrase))
}

/// Returns the services at which `nodes` look for their controllers or for ZooKeeper.
fn quorum_services(model: &Value, nodes: &Names) -> Names {
    let hosts = nodes
        .iter()
        .flat_map(|node| model::quorum_hosts(model, &model["services"][node]));
    let hosts = Names::from_iter(hosts);
    matching(model, |name, service| {
        !host_names(name, service).is_disjoint(&hosts)
    })
}

fn prepares_storage(model: &Value, service: &Value) -> bool {
    let text = command_with_files(model, service);
    SERVER_IMAGES.contains(&image_name(service))
        && !has_label(service, "ignore")
        && text.contains(STORAGE_TOOL)
        && !mentions(&text, &ADMIN_TOOLS)
}

/// Returns whether `service` aims Kafka's tools at one of `nodes`. A job for another cluster is left out,
/// and so is an application that creates its topics before it starts.
fn is_job(model: &Value, name: &str, service: &Value, nodes: &Names) -> bool {
    if has_label(service, "setup") {
        return true;
    }
    if has_label(service, "ignore") {
        return false;
    }
    let text = command_with_files(model, service);
    if nodes.contains(name) {
        return mentions(&text, &ADMIN_TOOLS)
            || has_creating_health_check(service)
            || service["environment"][TOPICS_VARIABLE].is_string();
    }
    if !mentions(&text, &ADMIN_TOOLS)
        || text.contains("mirror-maker")
        || !has_kafka_image(model, service, nodes)
    {
        return false;
    }
    let targets = bootstrap_hosts(&text);
    let own_hosts = Names::from_iter(nodes.iter().flat_map(|node| client_hosts(model, node)));
    if !targets.is_empty() {
        return targets.is_subset(&own_hosts);
    }
    let text = format!(
        "{text} {} {}",
        service["environment"], service["network_mode"]
    );
    // The path of a tool, such as `/opt/kafka/bin/kafka-topics.sh`, names no host.
    let parts = text.split(|c: char| c.is_whitespace() || "\"'=".contains(c));
    let words = parts
        .filter(|part| !part.starts_with('/'))
        .flat_map(host_words);
    let words = Names::from_iter(words.map(str::to_lowercase));
    let is_target = |node: &String| !host_names(node, &model["services"][node]).is_disjoint(&words);
    nodes.iter().any(is_target)
}

/// Returns the hosts to which `text` points a tool, except for variables and its own container.
fn bootstrap_hosts(text: &str) -> Names {
    let lists = text.split("--bootstrap-server").skip(1).filter_map(|rest| {
        let mut words = rest.split(|c: char| c.is_whitespace() || "\\\"'=".contains(c));
        words.find(|word| !word.is_empty())
    });
    let hosts = lists
        .flat_map(model::endpoints)
        .map(|(host, _)| host.to_lowercase());
    let is_own = |host: &str| ["localhost", "127.0.0.1"].contains(&host);
    hosts
        .filter(|host| !host.contains('$') && !is_own(host))
        .collect()
}

/// Returns the names of `node`, and the hosts that it advertises. In a copy, those lead to it too.
fn client_hosts(model: &Value, node: &str) -> Names {
    let service = &model["services"][node];
    let mut hosts = host_names(node, service);
    for list in broker_setting(model, service, "advertised.listeners") {
        hosts.extend(model::endpoints(&list).map(|(host, _)| host.to_lowercase()));
    }
    hosts
}

/// Returns whether `service` has the image of one of `nodes`, or a published one with Kafka's tools.
fn has_kafka_image(model: &Value, service: &Value, nodes: &Names) -> bool {
    let has_same = |node: &String| {
        let node = &model["services"][node];
        (&node["image"], &node["build"]) == (&service["image"], &service["build"])
    };
    let name = image_name(service);
    let has_tools =
        SERVER_IMAGES.contains(&name) || name.ends_with("kafka") || name.starts_with("cp-");
    nodes.iter().any(has_same) || has_tools && service["build"].is_null()
}

/// Returns whether the health check of `service` creates topics, as some do in place of a job.
pub(super) fn has_creating_health_check(service: &Value) -> bool {
    service["healthcheck"].to_string().contains("--create")
}

/// Returns the services whose host names the application has in its variables or its command.
fn used_by(model: &Value, application: &str) -> Names {
    let service = &model["services"][application];
    let text = format!(
        "{} {}",
        command_line(service),
        model::strings(&service["environment"]).join(" ")
    );
    let words = Names::from_iter(host_words(&text).map(str::to_lowercase));
    matching(model, |name, other| {
        !has_label(other, "ignore") && !host_names(name, other).is_disjoint(&words)
    })
}

/// Adds what `names` depend on, except through the `tested` services.
fn add_dependencies(model: &Value, names: &mut Names, tested: &[&str]) {
    let mut unvisited = Vec::from_iter(names.iter().cloned());
    while let Some(name) = unvisited.pop() {
        if tested.contains(&name.as_str()) {
            continue;
        }
        for dependency in model::dependencies(&model["services"][&name]) {
            if names.insert(dependency.clone()) {
                unvisited.push(dependency);
            }
        }
    }
    names.retain(|name| model["services"].get(name).is_some());
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn select(services: Value, tested: &[&str]) -> Selection {
        Selection::of(&json!({ "services": services }), tested).unwrap()
    }

    fn list(names: &Names) -> Vec<&str> {
        names.iter().map(String::as_str).collect()
    }

    fn shop() -> Value {
        let shared = json!({ "KAFKA_LISTENERS": "A://:9092", "KAFKA_ZOOKEEPER_CONNECT": "zoo:2181", "DB": "db" });
        json!({
            "kafka": { "image": "confluentinc/cp-kafka:7.8.0", "environment": shared, "depends_on": ["certs"] },
            "zk": { "image": "ours/coordination", "hostname": "zoo" },
            "certs": { "image": "alpine" },
            "topics": {
                "image": "confluentinc/cp-kafka:7.8.0", "environment": shared, "depends_on": ["kafka", "ui"],
                "command": ["kafka-topics", "--bootstrap-server", "kafka:9092", "--create"],
            },
            "ui": { "image": "provectuslabs/kafka-ui", "depends_on": ["kafka"] },
            "shop": { "build": ".", "environment": shared, "command": "kafka-topics kafka:9092 && shop" },
            "db": { "image": "postgres" },
        })
    }

    #[test]
    fn a_copy_has_kafka_its_dependencies_and_its_jobs() {
        let selection = select(shop(), &[]);
        assert_eq!(list(&selection.first), ["certs", "kafka", "zk"]);
        assert_eq!(selection.late_jobs(), ["topics"]);
        assert_eq!(list(&selection.left_out), ["db", "shop", "ui"]);
    }

    #[test]
    fn a_named_application_brings_the_services_that_it_uses() {
        let selection = select(shop(), &["shop"]);
        assert_eq!(list(&selection.first), ["certs", "db", "kafka", "zk"]);
        assert_eq!(list(&selection.left_out), ["ui"]);
    }

    #[test]
    fn a_job_for_another_cluster_is_left_out_and_a_labeled_one_is_not() {
        let services = json!({
            "kafka": { "image": "apache/kafka" },
            "prod": { "image": "apache/kafka", "command": "/opt/kafka/bin/kafka-topics.sh --bootstrap-server $$PROD" },
            "reset": { "image": "apache/kafka", "command": "echo kafka; kafka-topics.sh --bootstrap-server prod.example:9092" },
            "shop": { "image": "acme/kafka-shop", "command": "kafka-topics --bootstrap-server kafka:9092 && shop" },
            "own": { "build": ".", "labels": { "plimsoll.setup": "true" }, "depends_on": ["registry"] },
            "registry": { "image": "registry" },
        });
        let selection = select(services, &[]);
        assert_eq!(selection.late_jobs(), ["own"]);
        assert_eq!(list(&selection.left_out), ["prod", "reset", "shop"]);
    }

    #[test]
    fn a_broker_that_creates_topics_itself_is_awaited_like_a_job() {
        let check =
            |test: &str| json!({ "image": "apache/kafka", "healthcheck": { "test": test } });
        let services = json!({
            "a": check("kafka-topics.sh --create --if-not-exists --topic orders"),
            "b": check("kafka-topics.sh --list"),
            "c": { "image": "wurstmeister/kafka", "environment": { "KAFKA_CREATE_TOPICS": "orders:1:1" } },
        });
        assert_eq!(list(&select(services, &[]).jobs), ["a", "c"]);
    }

    #[test]
    fn a_broker_with_an_image_of_its_own_is_told_from_an_application_by_its_name() {
        let service = json!({ "build": ".", "environment": { "KAFKA_LISTENERS": "A://:1" } });
        let selection = select(
            json!({ "kafka-1": service, "kafka-consumer": service }),
            &[],
        );
        assert_eq!(list(&selection.nodes), ["kafka-1"]);
    }

    #[test]
    fn a_controller_with_a_known_image_does_not_hide_a_broker_with_another() {
        let services = json!({
            "controller": { "image": "apache/kafka", "environment": { "KAFKA_PROCESS_ROLES": "controller" } },
            "broker": { "build": ".", "environment": { "KAFKA_LISTENERS": "A://:1" } },
        });
        assert_eq!(list(&select(services, &[]).nodes), ["broker", "controller"]);
    }

    #[test]
    fn a_project_without_a_broker_is_an_error_that_names_the_label() {
        let model = json!({ "services": { "web": { "image": "nginx" } } });
        let error = Selection::of(&model, &[]).unwrap_err();
        assert!(
            error.0.contains("(web); give each broker the label"),
            "{error}"
        );
    }

    #[test]
    fn zookeeper_is_not_counted_and_a_scaled_broker_is() {
        let model = json!({ "services": {
            "kafka": { "image": "bitnami/kafka:3.7", "deploy": { "replicas": 3 } },
            "zk": { "image": "zookeeper" },
        }});
        assert_eq!(Selection::of(&model, &[]).unwrap().kafka_count(&model), 3);
    }
}
