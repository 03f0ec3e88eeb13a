//! Kafka's command-line tools, without a distribution.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use crate::maven::{self, Artifact, JarSet};
use crate::{DEFAULT_VERSION, cache, java};

/// Each tool's name, and its class in `org.apache.kafka.tools`.
const TOOLS: [(&str, &str); 7] = [
    ("broker-api-versions", "BrokerApiVersionsCommand"),
    ("configs", "ConfigCommand"),
    ("consumer-groups", "consumer.group.ConsumerGroupCommand"),
    ("features", "FeatureCommand"),
    ("reassign-partitions", "reassign.ReassignPartitionsCommand"),
    ("topics", "TopicCommand"),
    ("transactions", "TransactionsCommand"),
];
const JAVA_OPTIONS: &str = "-Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
                            -Dorg.slf4j.simpleLogger.defaultLogLevel=off";

/// Returns a directory with `kafka-topics.sh` and the other tools that an audit's recommendations use.
///
/// # Errors
/// If Java is missing or too old, or the download fails.
pub fn kafka_tools() -> anyhow::Result<PathBuf> {
    let java = java::find("running Kafka's tools")?;
    let libs = maven::resolve(&JarSet {
        title: format!("the tools of Apache Kafka {DEFAULT_VERSION}"),
        dir: format!("kafka-tools-{DEFAULT_VERSION}"),
        artifacts: vec![
            Artifact::new("org.apache.kafka", "kafka-tools", DEFAULT_VERSION),
            Artifact::new("org.slf4j", "slf4j-simple", "1.7.36"),
        ],
        install_hint: "",
    })?;
    let [java, libs] = [java, libs].map(|path| path.to_string_lossy().replace('\'', r"'\''"));
    let java = format!("'{java}' {JAVA_OPTIONS} -cp '{libs}/*'");
    cache::entry(&cache::name("kafka-bin", (TOOLS, &java)), |dir| {
        for (name, class) in TOOLS {
            let file = dir.join(format!("kafka-{name}.sh"));
            let script = format!("#!/bin/sh\nexec {java} org.apache.kafka.tools.{class} \"$@\"\n");
            fs::write(&file, script)?;
            fs::set_permissions(&file, fs::Permissions::from_mode(0o755))?;
        }
        Ok(())
    })
}
