//! Finds the data that would not outlive its container, and a way to keep it that works on that image.
//!
//! A volume at the data directory is not always a way. Docker gives a new volume the owner of the directory
//! in the image, and gives it to root if there is none. `apache/kafka` creates `/tmp/kafka-logs` only when it
//! starts, and does not run as root, so it could not write to a volume there.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::discovery::{Member, Topology};
use super::docker::list;
use super::storage::NodeDirs;

/// The data of one service that `docker compose down` deletes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolatileData {
    /// Its data directories that are on neither a named volume nor a bind mount.
    pub dirs: Vec<String>,
    /// Whether all of them are on anonymous volumes. Compose keeps those when `up` replaces a container
    /// whose settings have changed.
    pub is_on_anonymous_volumes: bool,
    /// The paths at which the service needs a named volume.
    pub missing_volumes: BTreeSet<String>,
    /// The variable and the value that move the data to a volume, if one cannot be mounted where it is.
    pub log_dirs: Option<(String, String)>,
}

/// Returns the volatile data of each service that has any.
///
/// # Errors
/// If Docker cannot compare a container with its image.
pub(super) fn find_volatile(
    topology: &Topology,
    dirs: &NodeDirs,
) -> anyhow::Result<BTreeMap<String, VolatileData>> {
    let mut found = BTreeMap::new();
    for member in topology.members() {
        let service = member.container.service();
        let volatile = dirs.get(service).into_iter().flatten();
        let volatile = volatile.filter(|dir| !dir.is_persistent);
        let paths = Vec::from_iter(volatile.map(|dir| dir.path.clone()));
        if !paths.is_empty() {
            let changes = list(&["diff", &member.container.id])?;
            let is_in_image = |path: &Path| !changes.contains(&format!("A {}", path.display()));
            found.insert(
                service.to_owned(),
                VolatileData::new(member, paths, is_in_image),
            );
        }
    }
    Ok(found)
}

impl VolatileData {
    fn new(member: &Member, dirs: Vec<String>, is_in_image: impl Fn(&Path) -> bool) -> Self {
        let container = &member.container;
        let mut data = Self {
            is_on_anonymous_volumes: dirs.iter().all(|dir| container.volume_of(dir).is_some()),
            ..Self::default()
        };
        for dir in &dirs {
            let path = Path::new(dir);
            let volume = if let Some(anonymous) = container.volume_of(dir) {
                anonymous
            } else if container.runs_as_root() || is_in_image(path) {
                dir
            } else if let Some((variable, declared)) = relocation(member) {
                data.log_dirs = Some((variable, declared.to_owned()));
                // A bind mount there may belong to root, so only a named volume will do.
                if container.persists(declared) && container.volume_of(declared) == Some(declared) {
                    continue;
                }
                declared
            } else {
                // Use the nearest ancestor that exists in the image. The server has created its
                // data directory below it, so the server can write to it.
                let parent = path.ancestors().find(|ancestor| is_in_image(ancestor));
                parent.and_then(Path::to_str).unwrap_or(dir)
            };
            data.missing_volumes.insert(volume.to_owned());
        }
        Self { dirs, ..data }
    }
}

/// Returns the variable that moves all data of a broker, and the volume that its image declares for data.
fn relocation(member: &Member) -> Option<(String, &str)> {
    if member.server.data_dirs.len() != 1 {
        return None;
    }
    let mut declared = member.container.declared_volumes.iter();
    let volume = declared.find(|path| path.ends_with("/data"))?;
    Some((format!("{}LOG_DIRS", member.setting_prefix()?), volume))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::compose::inspect::parse;

    const DECLARED: &str = "/var/lib/kafka/data";

    fn volume(name: &str) -> Value {
        json!([{ "Type": "volume", "Name": name, "Destination": DECLARED }])
    }

    /// Returns the fix for a broker of an image that declares a volume, and has only `/tmp` of `dir`.
    fn fix(user: &str, variables: &[&str], mounts: Value, dir: &str) -> VolatileData {
        let json = json!([{
            "Id": "ab", "Name": "/kafka", "State": { "Status": "running" }, "Mounts": mounts,
            "Config": { "User": user, "Env": variables, "Volumes": { DECLARED: {}, "/etc/kafka/secrets": {} } },
        }]);
        let mut member = Member {
            container: parse(json.to_string().as_bytes()).unwrap().remove(0),
            server: Default::default(),
            listening: Vec::new(),
            listener: None,
            security: Default::default(),
        };
        member.server.data_dirs = vec![dir.to_owned()];
        VolatileData::new(&member, vec![dir.to_owned()], |path| {
            path == Path::new("/tmp")
        })
    }

    fn volumes(data: &VolatileData) -> Vec<&str> {
        data.missing_volumes.iter().map(String::as_str).collect()
    }

    #[test]
    fn data_moves_to_the_declared_volume_if_its_user_could_not_write_to_a_new_one() {
        let (variables, anonymous) = (["KAFKA_PROCESS_ROLES=broker"], "0".repeat(64));
        let moved = Some(("KAFKA_LOG_DIRS".to_owned(), DECLARED.to_owned()));
        let unused = fix(
            "appuser",
            &variables,
            volume("shop_data"),
            "/tmp/kafka-logs",
        );
        assert_eq!((volumes(&unused), &unused.log_dirs), (vec![], &moved));
        let missing = fix("appuser", &variables, volume(&anonymous), "/tmp/kafka-logs");
        assert_eq!(
            (volumes(&missing), &missing.log_dirs),
            (vec![DECLARED], &moved)
        );
        assert!(!missing.is_on_anonymous_volumes);
    }

    #[test]
    fn data_stays_where_a_named_volume_works() {
        let anonymous = || volume(&"0".repeat(64));
        let declared = fix("appuser", &[], anonymous(), DECLARED);
        assert!(declared.is_on_anonymous_volumes && volumes(&declared) == [DECLARED]);
        assert_eq!(
            volumes(&fix("", &[], anonymous(), "/tmp/logs")),
            ["/tmp/logs"]
        );
    }

    #[test]
    fn a_broker_without_variables_gets_none_because_one_would_replace_its_defaults() {
        let data = fix("appuser", &[], json!([]), "/tmp/kraft-combined-logs");
        assert_eq!((volumes(&data), &data.log_dirs), (vec!["/tmp"], &None));
    }
}
