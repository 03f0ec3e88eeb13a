//! Recognizes a mirror between two clusters in a resolved compose model, before anything starts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use plimsoll_systems::properties;
use serde_json::Value;

use super::isolate::bound_paths;

/// The main class of MirrorMaker 2, and the script that starts it.
const MIRROR_MAKER: [&str; 2] = ["connect.mirror.MirrorMaker", "connect-mirror-maker"];
/// The endings of the variables in which a broker lists the nodes that hold its metadata.
const QUORUM_VARIABLES: [&str; 3] = [
    "QUORUM_VOTERS",
    "QUORUM_BOOTSTRAP_SERVERS",
    "ZOOKEEPER_CONNECT",
];

/// The service that copies one cluster to another.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MirrorService {
    /// Its name in the file.
    pub name: String,
    /// The bootstrap hosts of its source. Empty unless MirrorMaker's properties could be read.
    pub source_hosts: Vec<String>,
    /// The same for its target.
    pub target_hosts: Vec<String>,
}

impl MirrorService {
    /// Returns the service that is `named`, or else the only one that runs MirrorMaker 2.
    pub(crate) fn find(model: &Value, named: Option<&str>) -> Option<Self> {
        let candidates = services(model).filter(|(name, service)| match named {
            Some(named) => *name == named,
            None => runs_mirror_maker(service),
        });
        let [(name, service)] = Vec::from_iter(candidates)[..] else {
            return None;
        };
        let flow = config_texts(model, service)
            .iter()
            .find_map(|text| flow(text));
        let [source_hosts, target_hosts] = flow.unwrap_or_default();
        Some(Self {
            name: name.to_owned(),
            source_hosts,
            target_hosts,
        })
    }

    /// Returns whether the model has two clusters that are not ignored. Either two brokers have no
    /// controller in common, or the mirror's source and target are both services.
    pub(crate) fn has_two_clusters(&self, model: &Value) -> bool {
        let nodes = || {
            services(model).filter(|(_, service)| service["labels"]["plimsoll.ignore"] != "true")
        };
        let quorums = Vec::from_iter(nodes().filter_map(|(name, service)| quorum(name, service)));
        let is_service = |host: &String| {
            nodes().any(|(name, service)| {
                name == host || service["hostname"] == *host || service["container_name"] == *host
            })
        };
        quorums
            .iter()
            .any(|a| quorums.iter().any(|b| a.is_disjoint(b)))
            || self.source_hosts != self.target_hosts
                && [&self.source_hosts, &self.target_hosts]
                    .iter()
                    .all(|hosts| hosts.iter().any(is_service))
    }
}

fn services(model: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let all = model["services"].as_object().into_iter().flatten();
    all.map(|(name, service)| (name.as_str(), service))
}

fn runs_mirror_maker(service: &Value) -> bool {
    let command = format!("{} {}", service["entrypoint"], service["command"]);
    MIRROR_MAKER.iter().any(|name| command.contains(name))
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

/// Returns the contents of the service's configs, of its mounted files, and of the `.properties` files
/// in its mounted directories.
fn config_texts(model: &Value, service: &Value) -> Vec<String> {
    let (mut texts, mut paths) = (Vec::new(), bound_paths(service));
    for reference in service["configs"].as_array().into_iter().flatten() {
        let name = reference.as_str().or(reference["source"].as_str());
        let config = &model["configs"][name.unwrap_or_default()];
        texts.extend(config["content"].as_str().map(str::to_owned));
        paths.extend(config["file"].as_str().map(PathBuf::from));
    }
    let files = paths.iter().flat_map(|path| files_at(path));
    // Reading a device or a pipe could block.
    texts.extend(
        files
            .filter(|path| path.is_file())
            .filter_map(|file| properties::read(&file).ok()),
    );
    texts
}

fn files_at(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else {
        return vec![path.to_owned()];
    };
    let mut files = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    files.retain(|path| {
        path.extension()
            .is_some_and(|extension| extension == "properties")
    });
    files.sort();
    files
}

/// Returns the bootstrap hosts of the source and the target of the first enabled flow.
fn flow(text: &str) -> Option<[Vec<String>; 2]> {
    let entries = properties::parse(text).ok()?;
    let (source, target) = entries.iter().find_map(|(name, value)| {
        let (source, target) = name.strip_suffix(".enabled")?.split_once("->")?;
        // A name such as `a->b.sync.group.offsets.enabled` is another setting.
        (value.trim() == "true" && !hosts(&entries, target).is_empty()).then_some((source, target))
    })?;
    Some([hosts(&entries, source), hosts(&entries, target)])
}

fn hosts(entries: &[(String, String)], alias: &str) -> Vec<String> {
    let name = format!("{alias}.bootstrap.servers");
    let servers = entries.iter().rfind(|(key, _)| *key == name);
    let servers = servers.into_iter().flat_map(|(_, list)| list.split(','));
    let hosts = servers.filter_map(|server| server.trim().rsplit('/').next()?.split(':').next());
    hosts.map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const PROPERTIES: &str = "a.bootstrap.servers = east:9092\nb.bootstrap.servers = west:1, west2:1\n\
        a->b.sync.group.offsets.enabled = true\na->b.enabled = false\nb->a.enabled = true";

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

    #[test]
    fn mirror_maker_is_recognized_with_its_direction() {
        let found = MirrorService::find(&model(""), None).unwrap();
        assert_eq!(found.name, "mm");
        assert_eq!(found.source_hosts, ["west", "west2"]);
        assert_eq!(found.target_hosts, ["east"]);
        assert!(found.has_two_clusters(&model("")));
    }

    #[test]
    fn a_named_service_is_a_mirror_only_between_two_clusters() {
        for (voters, is_mirror) in [("1@localhost:9093", true), ("1@east:9093", false)] {
            let found = MirrorService::find(&model(voters), Some("copier")).unwrap();
            assert_eq!(found.has_two_clusters(&model(voters)), is_mirror);
        }
    }

    #[test]
    fn an_ignored_cluster_does_not_count() {
        let mut model = model("1@west:9093");
        model["services"]["west"]["labels"] = json!({"plimsoll.ignore": "true"});
        let found = MirrorService::find(&model, None).unwrap();
        assert!(!found.has_two_clusters(&model));
    }
}
