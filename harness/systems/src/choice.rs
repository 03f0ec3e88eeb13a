//! The system under test, as `--system` selects it.

use std::fmt;
use std::path::PathBuf;

use super::broker_config::BrokerConfig;
use super::bundled;
use super::go_module;
use super::kafka_version::{
    DEFAULT_VERSION, DEFAULT_WITH_ZOOKEEPER, check_version, has_kraft, has_zookeeper,
};

/// A bundled system, a description file or a compose file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SystemChoice {
    /// The built-in broker.
    Builtin,
    /// Apache Kafka in KRaft mode, with an optional version.
    Kafka(Option<String>),
    /// Apache Kafka in ZooKeeper mode, with an optional version.
    KafkaZookeeper(Option<String>),
    /// NATS JetStream, with an optional version.
    Nats(Option<String>),
    /// A bundled key-value store, with overrides for the variables in its description.
    Store(&'static str, BrokerConfig),
    /// A system description in a TOML file.
    File(PathBuf),
    /// The containers of a compose file.
    Compose(PathBuf),
    /// The existing cluster that `--bootstrap-server` names.
    External,
    /// An implementation of `System` from the public API.
    Custom,
}

impl SystemChoice {
    /// Returns whether this is the bundled key-value store named `store`.
    pub fn is_store(&self, store: &str) -> bool {
        matches!(self, SystemChoice::Store(name, _) if *name == store)
    }

    /// Parses a value such as `builtin`, `kafka:4.1.0`, `redis:fsync=always` or `FILE.toml`.
    ///
    /// # Errors
    /// If the system is unknown, or its version or variables are invalid.
    pub fn parse(text: &str) -> Result<SystemChoice, String> {
        let (name, rest) = text.split_once(':').unwrap_or((text, ""));
        if let Some(store) = bundled::store_names().find(|store| *store == name) {
            return Ok(SystemChoice::Store(store, BrokerConfig::parse(rest)?));
        }
        match text.split_once(':') {
            None if text == "builtin" => Ok(SystemChoice::Builtin),
            None if text == "kafka" => Ok(SystemChoice::Kafka(None)),
            None if text == "kafka-zookeeper" => Ok(SystemChoice::KafkaZookeeper(None)),
            None if text == "existing" => Ok(SystemChoice::External),
            None if text == "custom" => Ok(SystemChoice::Custom),
            None if text == "nats" => Ok(SystemChoice::Nats(None)),
            Some(("nats", version)) => {
                Ok(SystemChoice::Nats(Some(go_module::parse_version(version)?)))
            }
            // Versions without KRaft fall through to ZooKeeper mode.
            Some(("kafka", version)) if has_kraft(check_version(version)?) => {
                Ok(SystemChoice::Kafka(Some(version.to_owned())))
            }
            Some(("kafka" | "kafka-zookeeper", version)) => {
                if !has_zookeeper(check_version(version)?) {
                    return Err(format!(
                        "Kafka {version} does not support ZooKeeper; use kafka:{version}"
                    ));
                }
                Ok(SystemChoice::KafkaZookeeper(Some(version.to_owned())))
            }
            Some(("compose", file)) if !file.is_empty() => {
                Ok(SystemChoice::Compose(PathBuf::from(file)))
            }
            _ if std::path::Path::new(text)
                .extension()
                .is_some_and(|e| e == "toml") =>
            {
                Ok(SystemChoice::File(PathBuf::from(text)))
            }
            _ => Err(format!(
                "unknown system \"{text}\"; use builtin, kafka, kafka:VERSION, kafka-zookeeper:VERSION, nats, nats:VERSION, {}, compose:FILE.yml, or a system description FILE.toml (see docs/reference/systems.md)",
                Vec::from_iter(bundled::store_names()).join(", ")
            )),
        }
    }

    /// Returns the requested Kafka version, or the default.
    pub fn kafka_version(&self) -> &str {
        match self {
            SystemChoice::Kafka(Some(version)) | SystemChoice::KafkaZookeeper(Some(version)) => {
                version
            }
            SystemChoice::KafkaZookeeper(None) => DEFAULT_WITH_ZOOKEEPER,
            _ => DEFAULT_VERSION,
        }
    }

    /// Returns whether this is Kafka, or a description file that may start Kafka.
    pub fn may_be_kafka(&self) -> bool {
        matches!(
            self,
            SystemChoice::Kafka(_) | SystemChoice::KafkaZookeeper(_) | SystemChoice::File(_)
        )
    }
}

/// Formats the choice in the syntax that [`SystemChoice::parse`] accepts.
impl fmt::Display for SystemChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, argument) = match self {
            Self::Builtin => ("builtin", None),
            Self::Kafka(version) => ("kafka", version.clone()),
            Self::KafkaZookeeper(version) => ("kafka-zookeeper", version.clone()),
            Self::Nats(version) => ("nats", version.clone()),
            Self::Store(name, vars) => (*name, (!vars.is_empty()).then(|| vars.to_pairs())),
            Self::File(path) => return path.display().fmt(f),
            Self::Compose(path) => ("compose", Some(path.display().to_string())),
            Self::External => ("existing", None),
            Self::Custom => ("custom", None),
        };
        f.write_str(name)?;
        argument.map_or(Ok(()), |argument| write!(f, ":{argument}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_names_versions_and_files() {
        assert_eq!(SystemChoice::parse("builtin"), Ok(SystemChoice::Builtin));
        assert_eq!(
            SystemChoice::parse("kafka:4.1.0"),
            Ok(SystemChoice::Kafka(Some("4.1.0".into())))
        );
        assert_eq!(
            SystemChoice::parse("mine.toml"),
            Ok(SystemChoice::File("mine.toml".into()))
        );
        let with_zookeeper = |version: &str| SystemChoice::KafkaZookeeper(Some(version.into()));
        for (text, expected) in [
            ("etcd", SystemChoice::Store("etcd", BrokerConfig::default())),
            (
                "redis:fsync=always",
                SystemChoice::Store("redis", BrokerConfig::default().with("fsync", "always")),
            ),
            ("nats:2.10.22", SystemChoice::Nats(Some("2.10.22".into()))),
            ("kafka:3.3.2", SystemChoice::Kafka(Some("3.3.2".into()))),
            ("kafka:3.2.3", with_zookeeper("3.2.3")),
            ("kafka:1.1.0", with_zookeeper("1.1.0")),
            ("kafka-zookeeper:3.9.1", with_zookeeper("3.9.1")),
        ] {
            assert_eq!(SystemChoice::parse(text), Ok(expected), "{text}");
        }
        for invalid in [
            "",
            "kafka:",
            "kafka:0.10.2",
            "kafka-zookeeper:4.0.0",
            "kafka:four",
            "nats:2.10",
            "nats:2.10.22-/../x",
            "postgres",
            "redis:7.2.0",
            "kafka:4.0.0/../x",
        ] {
            assert!(SystemChoice::parse(invalid).is_err(), "{invalid}");
        }
    }
}
