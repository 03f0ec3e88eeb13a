//! The system under test, as `--system` selects it.

use std::fmt;
use std::path::{Path, PathBuf};

use super::broker_config::BrokerConfig;
use super::bundled::{self, SystemProperties};
use super::go_module;
use super::kafka_version::{
    DEFAULT_VERSION, check_version, has_kraft, has_zookeeper, last_release,
};
use super::settings_file::is_settings_file;

/// A bundled system, a description file or a compose file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SystemChoice {
    /// What the system can do.
    pub properties: &'static SystemProperties,
    pub(crate) argument: Argument,
}

/// What `--system` says besides a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Argument {
    None,
    Version(String),
    /// Overrides for the variables in the description.
    Variables(BrokerConfig),
    DescriptionFile(PathBuf),
    ComposeFile(PathBuf),
    /// The properties of a broker, or Strimzi's resources.
    SettingsFile(PathBuf),
}

impl SystemChoice {
    /// The built-in broker.
    pub const BUILTIN: Self = Self::new(&bundled::BUILTIN, Argument::None);
    /// The default release of Apache Kafka.
    pub const KAFKA: Self = Self::new(&bundled::KAFKA, Argument::None);
    /// The existing cluster that `--bootstrap-server` names.
    pub const EXISTING: Self = Self::new(&bundled::EXISTING, Argument::None);
    /// An implementation of `System` from the public API.
    pub const CUSTOM: Self = Self::new(&bundled::CUSTOM, Argument::None);

    const fn new(properties: &'static SystemProperties, argument: Argument) -> Self {
        Self {
            properties,
            argument,
        }
    }

    /// Parses a value such as `builtin`, `kafka:4.1.0`, `redis:fsync=always` or `FILE.toml`.
    ///
    /// # Errors
    /// If the system is unknown, or its version or variables are invalid.
    pub fn parse(text: &str) -> Result<SystemChoice, String> {
        let (name, rest) = text.split_once(':').unwrap_or((text, ""));
        let is_description_file = Path::new(text)
            .extension()
            .is_some_and(|extension| extension == "toml");
        let (properties, argument) = match (name, bundled::find(name)) {
            (_, Some(store)) if store.may_be_store => {
                (store, Argument::Variables(BrokerConfig::parse(rest)?))
            }
            (_, Some(system)) if name == text => (system, Argument::None),
            ("nats", Some(nats)) => (nats, Argument::Version(go_module::parse_version(rest)?)),
            ("kafka" | "kafka-zookeeper", _) => {
                let version = last_release(rest).unwrap_or(rest);
                (kafka(name, version)?, Argument::Version(version.to_owned()))
            }
            ("compose", _) if !rest.is_empty() => {
                (&bundled::COMPOSE, Argument::ComposeFile(rest.into()))
            }
            _ if is_settings_file(Path::new(text)) => {
                (&bundled::SETTINGS_FILE, Argument::SettingsFile(text.into()))
            }
            _ if is_description_file => (&bundled::FILE, Argument::DescriptionFile(text.into())),
            _ if is_compose_path(text) => (&bundled::COMPOSE, Argument::ComposeFile(text.into())),
            _ => return Err(unknown_system(text)),
        };
        Ok(Self::new(properties, argument))
    }

    /// Returns the requested Kafka version, or the default.
    pub fn kafka_version(&self) -> &str {
        match (self.properties.kafka, &self.argument) {
            (Some(_), Argument::Version(version)) => version,
            (Some(defaults), _) => defaults.version,
            (None, _) => DEFAULT_VERSION,
        }
    }

    /// Returns whether the choice has a version, as `kafka:4.1.0` does.
    pub fn names_version(&self) -> bool {
        matches!(self.argument, Argument::Version(_))
    }

    /// Returns the file with the settings of a cluster to copy, if the choice names one.
    pub fn settings_file(&self) -> Option<&Path> {
        match &self.argument {
            Argument::SettingsFile(path) => Some(path),
            _ => None,
        }
    }

    /// Returns the compose file or the description file, if the choice names one.
    pub fn file(&self) -> Option<&Path> {
        match &self.argument {
            Argument::ComposeFile(path) | Argument::DescriptionFile(path) => Some(path),
            _ => None,
        }
    }

    /// Returns the file or directory of the compose project whose containers are the nodes, if there is one.
    pub fn compose_file(&self) -> Option<&Path> {
        match &self.argument {
            Argument::ComposeFile(path) => Some(path),
            _ => None,
        }
    }
}

/// Returns the system that runs `version`. A version without KRaft runs with ZooKeeper under either name.
fn kafka(name: &str, version: &str) -> Result<&'static SystemProperties, String> {
    let minor = check_version(version)?;
    if name == bundled::KAFKA.name && has_kraft(minor) {
        Ok(&bundled::KAFKA)
    } else if has_zookeeper(minor) {
        Ok(&bundled::KAFKA_ZOOKEEPER)
    } else {
        Err(format!(
            "Kafka {version} does not support ZooKeeper; use kafka:{version}"
        ))
    }
}

/// Returns whether `text` names a YAML file or a directory. Stored options keep the prefix `compose:`, so
/// they are read correctly where the directory does not exist.
fn is_compose_path(text: &str) -> bool {
    text.ends_with(".yml")
        || text.ends_with(".yaml")
        || text.ends_with('/')
        || Path::new(text).is_dir()
}

fn unknown_system(text: &str) -> String {
    format!(
        "unknown system \"{text}\"; use a name from `plimsoll list systems`, the directory or file of a Compose project, or a system description FILE.toml"
    )
}

/// Formats the choice in the syntax that [`SystemChoice::parse`] accepts.
impl fmt::Display for SystemChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.properties.name;
        match &self.argument {
            Argument::Version(version) => write!(f, "{name}:{version}"),
            Argument::Variables(vars) if !vars.is_empty() => {
                write!(f, "{name}:{}", vars.to_pairs())
            }
            Argument::ComposeFile(path) => write!(f, "{name}:{}", path.display()),
            Argument::DescriptionFile(path) | Argument::SettingsFile(path) => path.display().fmt(f),
            Argument::None | Argument::Variables(_) => f.write_str(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_names_versions_and_files() {
        assert_eq!(SystemChoice::parse("builtin"), Ok(SystemChoice::BUILTIN));
        for (text, name, displayed) in [
            ("existing", "existing", "existing"),
            ("mine.toml", "file", "mine.toml"),
            ("compose:a.yml", "compose", "compose:a.yml"),
            ("a.yaml", "compose", "compose:a.yaml"),
            (".", "compose", "compose:."),
            ("etcd", "etcd", "etcd"),
            ("server.properties", "settings", "server.properties"),
            ("redis:fsync=always", "redis", "redis:fsync=always"),
            ("nats:2.10.22", "nats", "nats:2.10.22"),
            ("kafka:3.3.2", "kafka", "kafka:3.3.2"),
            ("kafka:3.7", "kafka", "kafka:3.7.2"),
            ("kafka:2", "kafka-zookeeper", "kafka-zookeeper:2.8.2"),
            ("kafka:3.2.3", "kafka-zookeeper", "kafka-zookeeper:3.2.3"),
            ("kafka:1.1.0", "kafka-zookeeper", "kafka-zookeeper:1.1.0"),
            (
                "kafka-zookeeper:3.9.1",
                "kafka-zookeeper",
                "kafka-zookeeper:3.9.1",
            ),
        ] {
            let system = SystemChoice::parse(text).expect(text);
            assert_eq!(system.properties.name, name, "{text}");
            assert_eq!(system.to_string(), displayed);
        }
        for invalid in [
            "",
            "kafka:",
            "kafka:0.10.2",
            "kafka-zookeeper:4.0.0",
            "kafka:four",
            "kafka:9092",
            "nats:2.10",
            "nats:2.10.22-/../x",
            "postgres",
            "file",
            "compose",
            "builtin:1",
            "redis:7.2.0",
            "kafka:4.0.0/../x",
        ] {
            assert!(SystemChoice::parse(invalid).is_err(), "{invalid}");
        }
    }
}
