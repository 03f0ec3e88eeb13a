//! Writes the compose file that makes recommended changes on top of the user's own.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_clusters::VolatileData;
use plimsoll_console::text::{and_list, group};

/// The variables and volumes to add to each service.
#[derive(Default)]
pub(crate) struct OverrideFile {
    services: BTreeMap<String, Additions>,
}

#[derive(Default)]
struct Additions {
    variables: Vec<(String, String)>,
    /// The mount point of each volume, by its name.
    volumes: BTreeMap<String, String>,
}

impl OverrideFile {
    /// Sets a variable of `service`.
    pub(crate) fn set(&mut self, service: &str, variable: &str, value: &str) {
        let additions = self.services.entry(service.to_owned()).or_default();
        additions
            .variables
            .push((variable.to_owned(), value.to_owned()));
    }

    /// Adds what keeps the `volatile` data of each service.
    pub(crate) fn add_volumes(&mut self, volatile: &BTreeMap<String, VolatileData>) {
        for (service, data) in volatile {
            if let Some((variable, path)) = &data.log_dirs {
                self.set(service, variable, path);
            }
            let additions = self.services.entry(service.clone()).or_default();
            for (path, number) in data.missing_volumes.iter().zip(1..) {
                // The project may have a volume `kafka-data` already, at a path that the broker does not use.
                let name = format!("{service}-volume-{number}");
                additions.volumes.insert(name, path.clone());
            }
        }
    }

    /// Returns the file, or `None` if it would change nothing.
    pub(crate) fn text(&self) -> Option<String> {
        let mut text = "services:\n".to_owned();
        let mut volumes = BTreeSet::new();
        for (service, additions) in &self.services {
            text += &format!("  {service}:\n");
            let variables = additions.variables.iter();
            let lines = variables.map(|(name, value)| format!("      {name}: \"{value}\"\n"));
            text += &section("    environment", lines);
            let mounts = additions.volumes.iter();
            let lines = mounts.map(|(name, path)| format!("      - {name}:{path}\n"));
            text += &section("    volumes", lines);
            volumes.extend(additions.volumes.keys());
        }
        text += &section("volumes", volumes.iter().map(|name| format!("  {name}:\n")));
        (!self.services.is_empty()).then_some(text)
    }
}

/// Returns `lines` below `key`, or nothing if there are none.
fn section(key: &str, lines: impl Iterator<Item = String>) -> String {
    match String::from_iter(lines) {
        lines if lines.is_empty() => lines,
        lines => format!("{key}:\n{lines}"),
    }
}

/// Names what keeps the `volatile` data, as in "a named volume at /data in kafka-1 and kafka-2".
pub(crate) fn describe_volumes(volatile: &BTreeMap<String, VolatileData>) -> String {
    let fixes = volatile.iter().map(|(service, data)| {
        let paths = and_list(&Vec::from_iter(&data.missing_volumes));
        let volumes = match data.missing_volumes.len() {
            0 => None,
            1 => Some(format!("a named volume at {paths}")),
            _ => Some(format!("named volumes at {paths}")),
        };
        let setting = data
            .log_dirs
            .iter()
            .map(|(variable, path)| format!("{variable}={path}"));
        (
            Vec::from_iter(volumes.into_iter().chain(setting)).join(" with "),
            service,
        )
    });
    let groups = group(fixes).into_iter();
    let phrases = groups.map(|(fix, services)| {
        let each = if services.len() > 1 { "each of " } else { "" };
        format!("{fix} in {each}{}", and_list(&services))
    });
    Vec::from_iter(phrases).join(", and ")
}
