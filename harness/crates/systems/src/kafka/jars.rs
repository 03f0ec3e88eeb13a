//! The Maven artifacts needed to run each version of Apache Kafka.

use std::path::PathBuf;

use crate::maven::{Artifact, JarSet};
use crate::{MinorVersion, check_version, maven};

/// Returns the directory with the jars of `version`, downloading them if necessary.
pub fn resolve(version: &str) -> anyhow::Result<PathBuf> {
    maven::resolve(&JarSet {
        title: format!("Apache Kafka {version}"),
        dir: format!("kafka-{version}"),
        artifacts: artifacts(version),
        install_hint: ", or pass an unpacked Kafka distribution with `kafka-home`",
    })
}

/// Returns the directory with the jar that has `LocalTieredStorage`, downloading it if necessary.
pub fn resolve_tier_plugin(version: &str, minor: MinorVersion) -> anyhow::Result<PathBuf> {
    let tests = Artifact {
        classifier: Some(if minor >= (4, 4) {
            "test-fixtures"
        } else {
            "test"
        }),
        ..Artifact::new("org.apache.kafka", "kafka-storage", version)
    };
    maven::resolve(&JarSet {
        title: format!("the local remote tier of Apache Kafka {version}"),
        dir: format!("kafka-tier-{version}"),
        artifacts: vec![tests],
        install_hint: "",
    })
}

fn artifacts(version: &str) -> Vec<Artifact> {
    let server = format!("kafka_{}", scala_version(version));
    let mut all = vec![
        Artifact::new("org.apache.kafka", &server, version),
        // Kafka does not depend on an SLF4J binding, and logs nothing without one. This version
        // matches the SLF4J API in Kafka 4.
        Artifact::new("org.slf4j", "slf4j-simple", "1.7.36"),
    ];
    // Kafka 2.0 to 2.3 use ZooKeeper clients (3.4.11 to 3.4.14) that cannot resolve addresses on
    // Java 14 and later (ZOOKEEPER-3779).
    if matches!(check_version(version), Ok((2, 0..=3))) {
        all.push(Artifact::new("org.apache.zookeeper", "zookeeper", "3.4.10"));
    }
    all
}

/// Returns the newest Scala version for which this Kafka version was published.
fn scala_version(version: &str) -> &'static str {
    match check_version(version) {
        Ok(minor) if minor < (2, 4) => "2.12",
        _ => "2.13",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adds_a_logger_and_a_compatible_zookeeper_client() {
        let names = |version: &str| -> Vec<String> {
            artifacts(version)
                .into_iter()
                .map(|artifact| artifact.name)
                .collect()
        };
        assert_eq!(names("4.1.0"), ["kafka_2.13", "slf4j-simple"]);
        assert_eq!(names("1.1.0"), ["kafka_2.12", "slf4j-simple"]);
        assert_eq!(names("2.3.1"), ["kafka_2.12", "slf4j-simple", "zookeeper"]);
    }
}
