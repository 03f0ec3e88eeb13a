//! Reads and edits the services of a resolved compose model.
//!
//! The model is the output of `compose config`, v1 or v2, in which `$` is escaped as `$$`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use plimsoll_systems::properties;
use serde_json::{Map, Value, json};

use super::mount::Mount;

/// The kinds of file in a mounted directory that may have settings.
const EXTENSIONS: [&str; 3] = ["properties", "json", "sh"];

/// Iterates over the services with their names.
pub(super) fn services(model: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let all = model["services"].as_object().into_iter().flatten();
    all.map(|(name, service)| (name.as_str(), service))
}

/// Iterates over the entries of a top-level section, such as `networks`.
pub(super) fn section<'a>(
    model: &'a mut Value,
    name: &str,
) -> impl Iterator<Item = (&'a String, &'a mut Value)> + use<'a> {
    let entries = model.get_mut(name).and_then(Value::as_object_mut);
    entries.into_iter().flatten()
}

/// Removes `key` from `object`, and returns its value.
pub(super) fn take(object: &mut Value, key: &str) -> Option<Value> {
    object.as_object_mut()?.remove(key)
}

/// Returns whether the label `plimsoll.NAME` of `service` is true.
pub(super) fn has_label(service: &Value, name: &str) -> bool {
    let value = &service["labels"][format!("plimsoll.{name}")];
    value == "true" || value == true
}

/// Returns the services that Compose starts before `service`.
pub(super) fn dependencies(service: &Value) -> Vec<String> {
    let mut names = match &service["depends_on"] {
        Value::Object(conditions) => conditions.keys().cloned().collect(),
        list => strings(list),
    };
    let shared = ["network_mode", "pid", "ipc"].map(|key| service[key].as_str());
    let shared = shared.into_iter().flatten();
    names.extend(shared.filter_map(|mode| Some(mode.strip_prefix("service:")?.to_owned())));
    for entry in ["links", "volumes_from"]
        .map(|key| strings(&service[key]))
        .concat()
    {
        let mut parts = entry.trim_start_matches("service:").split(':');
        names.extend(parts.next().map(str::to_owned));
    }
    names
}

/// Removes the services for which `keep` is false, and the dependencies on them.
pub(super) fn retain_services(model: &mut Value, keep: impl Fn(&str) -> bool) {
    if let Some(all) = model["services"].as_object_mut() {
        all.retain(|name, _| keep(name));
    }
    for (_, service) in section(model, "services") {
        for key in ["depends_on", "links"] {
            match service.get_mut(key) {
                Some(Value::Object(names)) => names.retain(|name, _| keep(name)),
                Some(Value::Array(names)) => names.retain(|link| {
                    let name = link.as_str().and_then(|entry| entry.split(':').next());
                    name.is_some_and(&keep)
                }),
                _ => {}
            }
        }
    }
}

/// Removes the `post_start` hooks of the services that have `started`. A hook that creates topics would
/// fail in a new container on the same data, and Compose with it.
pub(super) fn remove_start_hooks(model: &mut Value, started: &BTreeSet<String>) {
    for name in started {
        take(&mut model["services"][name], "post_start");
    }
}

/// Returns the names and fixed addresses by which other services reach the service `name`, in lowercase.
pub(super) fn host_names(name: &str, service: &Value) -> BTreeSet<String> {
    let mut names = vec![name.to_owned()];
    for network in service["networks"]
        .as_object()
        .into_iter()
        .flat_map(Map::values)
    {
        names.extend(strings(&network["aliases"]));
        names.extend(strings(&network["ipv4_address"]));
    }
    names.extend(strings(&service["hostname"]));
    names.extend(strings(&service["container_name"]));
    if let Some((host, domain)) = service["hostname"]
        .as_str()
        .zip(service["domainname"].as_str())
    {
        names.push(format!("{host}.{domain}"));
    }
    names.iter().map(|name| name.to_lowercase()).collect()
}

/// Lets the other services resolve `name` to `service`.
pub(super) fn add_alias(service: &mut Value, name: &Value) {
    let Some(service) = service.as_object_mut() else {
        return;
    };
    if service.contains_key("network_mode") {
        return;
    }
    let networks = service
        .entry("networks")
        .or_insert(json!({ "default": null }));
    for network in networks
        .as_object_mut()
        .into_iter()
        .flat_map(Map::values_mut)
    {
        let aliases = network["aliases"].as_array().into_iter().flatten();
        network["aliases"] = aliases
            .filter(|alias| *alias != name)
            .chain([name])
            .cloned()
            .collect();
    }
}

/// Returns the entry point and the command as one line.
pub(super) fn command_line(service: &Value) -> String {
    let words = ["entrypoint", "command"].map(|key| strings(&service[key]));
    words.concat().join(" ")
}

/// Returns the command line, followed by the text of each mounted script or settings file that it
/// names, directly or through another such file.
pub(super) fn command_with_files(model: &Value, service: &Value) -> String {
    let mut text = command_line(service);
    let mut unnamed = mounted_files(model, service);
    let mut included = BTreeSet::new();
    loop {
        let by_name = unnamed.extract_if(.., |file| text.contains(&file.name));
        let mut named = Vec::from_iter(by_name.chain(files_by_path(service, &text)));
        named.retain(|file| included.insert(file.text.clone()));
        if named.is_empty() {
            return text;
        }
        for file in named {
            text += "\n";
            text += &file.text;
        }
    }
}

/// Returns the files in the bind mounts of `service` that `text` refers to by their path in the
/// container.
fn files_by_path(service: &Value, text: &str) -> Vec<MountedFile> {
    let working_dir = Path::new(service["working_dir"].as_str().unwrap_or("/"));
    let words = text.split(|c: char| !is_in_host(c) && c != '/');
    let paths = words.filter(|word| word.contains('/'));
    let paths = BTreeSet::from_iter(paths.map(|path| working_dir.join(path)));
    let mut files = Vec::new();
    for mount in bind_mounts(service) {
        let Ok(source) = mount.host_path() else {
            continue;
        };
        if text.contains(&format!("{}/*", mount.target.trim_end_matches('/'))) {
            files.extend(files_at(&source, &mount.target));
        }
        let inside = paths
            .iter()
            .filter_map(|path| path.strip_prefix(&mount.target).ok());
        files.extend(inside.filter_map(|path| read(&source.join(path), path)));
    }
    files
}

fn bind_mounts(service: &Value) -> impl Iterator<Item = Mount> {
    let mounts = service["volumes"].as_array().into_iter().flatten();
    mounts
        .filter_map(Mount::parse)
        .filter(|mount| mount.is_bind)
}

/// Returns the texts of a service that may have settings.
pub(super) fn texts(model: &Value, service: &Value) -> Vec<String> {
    let inline = ["entrypoint", "command", "environment"].map(|key| strings(&service[key]));
    let files = mounted_files(model, service).into_iter();
    inline
        .concat()
        .into_iter()
        .chain(files.map(|file| file.text))
        .collect()
}

/// A text file that a service gets from the project.
pub(super) struct MountedFile {
    /// Its name in the container, without the directory.
    pub name: String,
    pub text: String,
}

/// Returns the service's configs, the files that it mounts, and the scripts and settings in the
/// directories that it mounts.
pub(super) fn mounted_files(model: &Value, service: &Value) -> Vec<MountedFile> {
    let mut files = Vec::new();
    for mount in bind_mounts(service) {
        if let Ok(source) = mount.host_path() {
            files.extend(files_at(&source, &mount.target));
        }
    }
    for reference in service["configs"].as_array().into_iter().flatten() {
        let name = reference.as_str().or(reference["source"].as_str());
        let name = name.unwrap_or_default();
        let (config, target) = (&model["configs"][name], reference["target"].as_str());
        let target = target.unwrap_or(name);
        if let Some(text) = config["content"].as_str() {
            let (name, text) = (file_name(Path::new(target)), text.to_owned());
            files.push(MountedFile { name, text });
        } else if let Some(path) = config["file"].as_str() {
            files.extend(files_at(Path::new(path), target));
        }
    }
    files
}

fn files_at(source: &Path, target: &str) -> Vec<MountedFile> {
    let Ok(entries) = source.read_dir() else {
        return Vec::from_iter(read(source, Path::new(target)));
    };
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| {
        path.extension()
            .is_some_and(|extension| EXTENSIONS.iter().any(|known| extension == *known))
    });
    paths.sort();
    paths.iter().filter_map(|path| read(path, path)).collect()
}

fn read(source: &Path, target: &Path) -> Option<MountedFile> {
    // Reading a device or a pipe could block.
    if !source.is_file() {
        return None;
    }
    Some(MountedFile {
        name: file_name(target),
        text: properties::read(source).ok()?,
    })
}

fn file_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or(path.as_os_str());
    name.to_string_lossy().into_owned()
}

/// Returns a string, or those in a list or a map.
pub(super) fn strings(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![text.clone()],
        Value::Array(items) => items.iter().flat_map(strings).collect(),
        Value::Object(entries) => entries.values().flat_map(strings).collect(),
        _ => Vec::new(),
    }
}

/// Splits `text` into the words that may be host names or addresses.
pub(super) fn host_words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !is_in_host(c));
    words.filter(|word| !word.is_empty())
}

fn is_in_host(c: char) -> bool {
    c.is_alphanumeric() || "-_.".contains(c)
}

/// Replaces `old` in every string of `value`, unless it is only a part of a longer name or number.
pub(super) fn replace_address(value: &mut Value, old: &str, new: &str) {
    match value {
        Value::String(text) => *text = replace_word(text, old, new),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| replace_address(item, old, new)),
        Value::Object(entries) => entries
            .values_mut()
            .for_each(|entry| replace_address(entry, old, new)),
        _ => {}
    }
}

fn replace_word(text: &str, old: &str, new: &str) -> String {
    let (mut result, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(old) {
        let end = start + old.len();
        if !text[..start].ends_with(is_in_host) && !text[end..].starts_with(is_in_host) {
            result += &text[copied..start];
            result += new;
            copied = end;
        }
    }
    result + &text[copied..]
}

/// Returns the values of a broker setting, such as `advertised.listeners`, in the variables of `service`
/// and in the properties files that it mounts.
pub(super) fn broker_setting(model: &Value, service: &Value, name: &str) -> Vec<String> {
    let variable = name.to_uppercase().replace('.', "_");
    let variables = ["KAFKA_", "KAFKA_CFG_"].map(|prefix| format!("{prefix}{variable}"));
    let mut values = variables
        .map(|variable| strings(&service["environment"][variable]))
        .concat();
    for file in mounted_files(model, service) {
        if file.name.ends_with(".properties") {
            let settings = properties::parse(&file.text).unwrap_or_default();
            let named = settings.into_iter().filter(|(other, _)| other == name);
            values.extend(named.map(|(_, value)| value));
        }
    }
    values
}

/// Returns the host and the port of each `NAME://HOST:PORT`, `ID@HOST:PORT` or `HOST:PORT/CHROOT` in a
/// list. Confluent's examples have placeholders without a port, which are left out.
pub(super) fn endpoints(list: &str) -> impl Iterator<Item = (&str, &str)> {
    list.split(',').filter_map(|item| {
        let address = item.trim().rsplit("://").next()?.rsplit('@').next()?;
        address.split('/').next()?.rsplit_once(':')
    })
}

/// Returns the hosts at which a broker looks for its controllers or for ZooKeeper, in lowercase.
pub(super) fn quorum_hosts(model: &Value, service: &Value) -> BTreeSet<String> {
    let names = [
        "zookeeper.connect",
        "controller.quorum.voters",
        "controller.quorum.bootstrap.servers",
    ];
    let lists = names
        .map(|name| broker_setting(model, service, name))
        .concat();
    let hosts = lists.iter().flat_map(|list| endpoints(list));
    hosts.map(|(host, _)| host.to_lowercase()).collect()
}

/// Returns the port in the container and the one on the host, for each port that `service` publishes.
pub(super) fn published_ports(service: &Value) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
    let pair = |port: &Value| {
        if port.is_object() {
            return (text(&port["target"]), text(&port["published"]));
        }
        let short = text(port);
        let mut parts = short
            .trim_end_matches("/tcp")
            .rsplit(':')
            .map(str::to_owned);
        let target = parts.next().unwrap_or_default();
        (target, parts.next().unwrap_or_default())
    };
    let ports = service["ports"].as_array().into_iter().flatten();
    ports.map(pair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_service_that_has_started_loses_its_hooks() {
        let service = serde_json::json!({ "post_start": [{ "command": ["create-topics"] }] });
        let mut model = serde_json::json!({ "services": { "kafka": service, "job": service } });
        remove_start_hooks(&mut model, &["kafka".to_owned()].into());
        assert!(model["services"]["kafka"].get("post_start").is_none());
        assert_eq!(model["services"]["job"], service);
    }

    #[test]
    fn an_address_is_replaced_only_where_it_stands_alone() {
        let text = "1@10.0.0.1:9093,2@10.0.0.11:9093,110.0.0.1";
        let replaced = replace_word(text, "10.0.0.1", "new");
        assert_eq!(replaced, "1@new:9093,2@10.0.0.11:9093,110.0.0.1");
    }

    #[test]
    fn a_command_includes_only_the_mounted_scripts_that_it_names() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("topics.sh"), "create").unwrap();
        std::fs::write(dir.path().join("start.sh"), "serve").unwrap();
        let mount = format!("{}:/scripts:ro", dir.path().display());
        let service = json!({ "command": ["sh", "/scripts/topics.sh"], "volumes": [mount] });
        let text = command_with_files(&Value::Null, &service);
        assert_eq!(text, "sh /scripts/topics.sh\ncreate");
        let service = json!({ "command": "for f in /scripts/*.sh", "volumes": [mount] });
        assert!(command_with_files(&Value::Null, &service).ends_with("serve\ncreate"));
    }

    #[test]
    fn a_command_includes_a_script_in_a_subdirectory_and_the_scripts_that_it_runs() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("bin")).unwrap();
        std::fs::write(dir.path().join("bin/init"), "./bin/topics; ./bin/init").unwrap();
        std::fs::write(dir.path().join("bin/topics"), "create").unwrap();
        let mount = format!("{}:/repo:ro", dir.path().display());
        let service =
            json!({ "command": "/repo/bin/init", "working_dir": "/repo", "volumes": [mount] });
        let text = command_with_files(&Value::Null, &service);
        assert_eq!(text, "/repo/bin/init\n./bin/topics; ./bin/init\ncreate");
    }
}
