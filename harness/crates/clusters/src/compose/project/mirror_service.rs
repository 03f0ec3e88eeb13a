//! Recognizes a mirror between two clusters in a resolved compose model, before anything starts.

use std::collections::BTreeSet;

use serde_json::Value;

use super::mirror_config::{self, Flow};
use super::model::{self, add_alias, has_label, services};
use super::topic_filter::TopicFilter;

/// The main class of MirrorMaker 2, and the script that starts it.
const MIRROR_MAKER: [&str; 2] = ["connect.mirror.MirrorMaker", "connect-mirror-maker"];
/// The same for a worker of Kafka Connect.
const CONNECT_WORKER: [&str; 4] = [
    "ConnectDistributed",
    "ConnectStandalone",
    "connect-distributed",
    "connect-standalone",
];
/// The ending of a variable that the images of Kafka Connect require.
const WORKER_VARIABLE: &str = "CONFIG_STORAGE_TOPIC";
/// The endings of the variables in which a broker lists the nodes that hold its metadata.
const QUORUM_VARIABLES: [&str; 3] = [
    "QUORUM_VOTERS",
    "QUORUM_BOOTSTRAP_SERVERS",
    "ZOOKEEPER_CONNECT",
];

/// The service that copies one cluster to another.
#[derive(Debug)]
pub(crate) struct MirrorService {
    /// Its name in the file.
    pub name: String,
    /// The topics that it is configured to copy.
    pub topics: TopicFilter,
    /// The services that register its connectors, and so start after it.
    pub dependents: Vec<String>,
    /// Whether one of the `dependents` waits until the mirror is healthy.
    pub has_health_condition: bool,
    /// The other MirrorMakers and Connect workers. They would keep copying during its faults.
    pub others: Vec<String>,
    /// The bootstrap hosts of the two clusters of each flow.
    clusters: Vec<[Vec<String>; 2]>,
}

impl MirrorService {
    /// Returns the service that is `named`, or else all that run MirrorMaker 2 or its connectors.
    pub(crate) fn find(model: &Value, named: Option<&str>) -> Vec<Self> {
        let names = named.map_or_else(|| candidates(model), |name| vec![name]);
        let mirrors = names.into_iter().map(|name| Self::new(model, name));
        mirrors.collect()
    }

    fn new(model: &Value, name: &str) -> Self {
        let flows = flows(model, name);
        let others = services(model)
            .filter(|(other, service)| *other != name && can_run_mirror_maker(service));
        let others = Vec::from_iter(others.map(|(other, _)| other.to_owned()));
        let later = dependents(model, name);
        let dependents = services(model).filter(|(other, service)| {
            let is_later = later.iter().any(|later| later == other);
            *other != name && !can_run_mirror_maker(service) && registers(model, service, is_later)
        });
        let dependents = dependents.map(|(other, _)| other.to_owned()).collect();
        Self {
            name: name.to_owned(),
            topics: TopicFilter(flows.iter().map(|flow| flow.selection.clone()).collect()),
            dependents,
            has_health_condition: services(model)
                .any(|(_, other)| other["depends_on"][name]["condition"] == "service_healthy"),
            others,
            clusters: flows.into_iter().map(|flow| flow.clusters).collect(),
        }
    }

    /// Returns whether the model has two clusters that are not ignored. Either two brokers have no
    /// controller in common, or the source and the target of a flow are both services.
    pub(crate) fn has_two_clusters(&self, model: &Value) -> bool {
        let nodes = || services(model).filter(|(_, service)| !has_label(service, "ignore"));
        let quorums = Vec::from_iter(nodes().filter_map(|(name, service)| quorum(name, service)));
        let is_service = |host: &String| {
            nodes().any(|(name, service)| {
                name == host || service["hostname"] == *host || service["container_name"] == *host
            })
        };
        let joins_services = |[source, target]: &[Vec<String>; 2]| {
            source != target && source.iter().any(is_service) && target.iter().any(is_service)
        };
        quorums
            .iter()
            .any(|a| quorums.iter().any(|b| a.is_disjoint(b)))
            || self.clusters.iter().any(joins_services)
    }

    /// Keeps the mirror reachable under the names that it loses when plimsoll scales it.
    pub(super) fn keep_host_names(&self, model: &mut Value) {
        let Some(service) = model["services"].get_mut(&self.name) else {
            return;
        };
        for key in ["hostname", "container_name"] {
            if let Some(name) = service.get(key).cloned() {
                add_alias(service, &name);
            }
        }
    }
}

fn runs_any(service: &Value, programs: &[&str]) -> bool {
    let command = format!("{} {}", service["entrypoint"], service["command"]);
    programs.iter().any(|name| command.contains(name))
}

fn is_worker(service: &Value) -> bool {
    let mut variables = service["environment"].as_object().into_iter().flatten();
    runs_any(service, &CONNECT_WORKER) || variables.any(|(name, _)| name.ends_with(WORKER_VARIABLE))
}

fn can_run_mirror_maker(service: &Value) -> bool {
    runs_any(service, &MIRROR_MAKER) || is_worker(service)
}

/// Returns the dedicated MirrorMakers, and the workers that get a source connector.
fn candidates(model: &Value) -> Vec<&str> {
    let candidates = services(model).filter(|(name, service)| {
        runs_any(service, &MIRROR_MAKER)
            || is_worker(service) && !connector_texts(model, name).is_empty()
    });
    candidates.map(|(name, _)| name).collect()
}

fn flows(model: &Value, name: &str) -> Vec<Flow> {
    let service = &model["services"][name];
    let texts = if is_worker(service) {
        connector_texts(model, name)
    } else {
        model::texts(model, service)
    };
    let flows = texts.iter().flat_map(|text| mirror_config::flows(text));
    flows.collect()
}

/// Returns the texts with source connectors for `worker`. A service that has such a text, but refers to no
/// worker, may register the connector on any.
fn connector_texts(model: &Value, worker: &str) -> Vec<String> {
    let mut found = Vec::new();
    for (name, service) in services(model) {
        let mut texts = model::texts(model, service);
        let refers_to = |other: &str| {
            let url = format!("//{other}:");
            name == other
                || depends_on(service, other)
                || texts.iter().any(|text| text.contains(&url))
        };
        let refers_to_any =
            services(model).any(|(other, service)| is_worker(service) && refers_to(other));
        if refers_to(worker) || !refers_to_any {
            texts.retain(|text| mirror_config::has_source_connector(text));
            found.extend(texts);
        }
    }
    found
}

fn depends_on(service: &Value, name: &str) -> bool {
    model::dependencies(service)
        .iter()
        .any(|other| other == name)
}

/// Returns whether `service` registers the connectors of a mirror. `is_later` says that it depends
/// on the mirror.
fn registers(model: &Value, service: &Value, is_later: bool) -> bool {
    let texts = model::texts(model, service);
    let is_job = has_label(service, "setup") || runs_any(service, &["curl", "wget"]);
    is_later && is_job
        || texts
            .iter()
            .any(|text| mirror_config::has_source_connector(text))
}

/// Returns the services that depend on `name`, also through others.
fn dependents(model: &Value, name: &str) -> Vec<String> {
    let (mut found, mut unvisited) = (Vec::new(), vec![name]);
    while let Some(dependency) = unvisited.pop() {
        for (other, service) in services(model) {
            if depends_on(service, dependency) && !found.contains(&other) {
                found.push(other);
                unvisited.push(other);
            }
        }
    }
    found.into_iter().map(str::to_owned).collect()
}

/// Returns the addresses of a broker's controllers or ZooKeeper servers.
fn quorum(name: &str, service: &Value) -> Option<BTreeSet<String>> {
    let variables = service["environment"].as_object()?;
    let setting = |ending: &str| {
        let mut named = variables
            .iter()
            .filter(|(variable, _)| variable.starts_with("KAFKA_") && variable.ends_with(ending));
        named.find_map(|(_, value)| value.as_str().filter(|text| text.contains(':')))
    };
    // Tools also connect to ZooKeeper, but they have no listeners.
    setting("LISTENERS")?;
    let endpoints = QUORUM_VARIABLES.into_iter().find_map(setting)?.split(',');
    let addresses = endpoints.filter_map(|endpoint| endpoint.trim().rsplit('@').next());
    let own = ["localhost", "127.0.0.1", "0.0.0.0"];
    let qualify = |address: &str| {
        own.iter()
            .fold(address.to_owned(), |text, host| text.replace(host, name))
    };
    Some(addresses.map(qualify).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const PROPERTIES: &str =
        "a.bootstrap.servers = east:9092\nb.bootstrap.servers = west:1\nb->a.enabled = true";
    const CONNECTOR: &str = r#"{"connector.class": "MirrorSourceConnector", "topics": "shop-.*"}"#;

    fn model(west_voters: &str) -> Value {
        let broker = |voters: &str| json!({"environment": {"KAFKA_LISTENERS": "A://:1", "KAFKA_CONTROLLER_QUORUM_VOTERS": voters}});
        json!({
            "services": {
                "east": broker("1@localhost:9093"),
                "west": broker(west_voters),
                "copier": {"command": ["copy"]},
                "mm": {"command": "connect-mirror-maker.sh /mm2", "configs": [{"source": "mm2"}]},
            },
            "configs": {"mm2": {"content": PROPERTIES}},
        })
    }

    /// Returns two workers, and a service that runs `command` once the first is healthy.
    fn workers(command: &str) -> Value {
        json!({"services": {
            "connect": {"command": ["connect-distributed.sh"], "container_name": "worker"},
            "debezium": {"environment": {"CONFIG_STORAGE_TOPIC": "configs"}},
            "register": {"command": [command], "depends_on": {"connect": {"condition": "service_healthy"}}},
            "ui": {"depends_on": ["register"]},
        }})
    }

    fn only(model: &Value, named: Option<&str>) -> MirrorService {
        let mut found = MirrorService::find(model, named);
        assert_eq!(found.len(), 1, "{found:?}");
        found.remove(0)
    }

    #[test]
    fn mirror_maker_is_recognized_between_two_services() {
        let found = only(&model(""), None);
        assert_eq!(found.name, "mm");
        assert!(found.has_two_clusters(&model("")));
    }

    #[test]
    fn a_worker_is_a_mirror_only_if_it_gets_a_source_connector() {
        let found = only(&workers(CONNECTOR), None);
        assert_eq!(found.name, "connect");
        assert_eq!(found.topics.prefix().unwrap(), "shop-plimsoll");
        assert_eq!(found.dependents, ["register"]);
        assert_eq!(found.others, ["debezium"]);
        assert!(found.has_health_condition);
        assert!(MirrorService::find(&workers("register a sink"), None).is_empty());
    }

    #[test]
    fn a_worker_keeps_the_name_of_its_container() {
        let mut model = workers(CONNECTOR);
        only(&model, None).keep_host_names(&mut model);
        let network = &model["services"]["connect"]["networks"]["default"];
        assert_eq!(network["aliases"], json!(["worker"]));
    }

    #[test]
    fn a_named_service_is_a_mirror_only_between_two_clusters() {
        for (voters, is_mirror) in [("1@localhost:9093", true), ("1@east:9093", false)] {
            let found = only(&model(voters), Some("copier"));
            assert_eq!(found.has_two_clusters(&model(voters)), is_mirror);
        }
    }

    #[test]
    fn an_ignored_cluster_does_not_count() {
        let mut model = model("1@west:9093");
        model["services"]["west"]["labels"] = json!({"plimsoll.ignore": "true"});
        assert!(!only(&model, None).has_two_clusters(&model));
    }
}
