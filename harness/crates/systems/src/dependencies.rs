//! Resolves a system's executables and Maven artifacts before any node starts.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use super::maven::{self, Artifact, JarSet};
use super::program_source::can_start;
use super::{Description, java};

/// The resolved dependencies of a system description.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dependencies {
    /// Template variables with the resolved paths and version.
    pub values: BTreeMap<String, String>,
    /// The system's version, if a dependency reports one.
    pub version: Option<String>,
}

/// Returns whether this machine has what it takes to download and start Apache Kafka.
pub fn has_java_and_maven() -> bool {
    can_start("mvn") && java::find("Apache Kafka").is_ok()
}

impl Dependencies {
    /// Locates the executables and downloads the jars of `description`. Call this before entering
    /// the lab, which has no external network.
    ///
    /// # Errors
    /// If an executable or a suitable Java is missing, or the download fails.
    pub fn find(description: &Description) -> anyhow::Result<Dependencies> {
        let mut found = Dependencies::default();
        for (name, source) in &description.programs {
            let path = source.find()?;
            if let Some(module) = &source.go {
                found.version = Some(module.version.clone());
            } else if let Some(argument) = &source.version {
                found.version = query_version(&path, argument);
            }
            found
                .values
                .insert(name.clone(), path.display().to_string());
        }
        if let Some(server) = description.jars.first() {
            found.add_jars(server, &description.jars)?;
        }
        if let Some(version) = &found.version {
            found.values.insert("version".to_owned(), version.clone());
        }
        Ok(found)
    }

    fn add_jars(&mut self, server: &Artifact, all: &[Artifact]) -> anyhow::Result<()> {
        let title = format!("{} {}", server.name, server.version);
        let java = java::find(&title)?;
        let libs = maven::resolve(&JarSet {
            dir: format!("{}-{}", server.name, server.version),
            title,
            artifacts: all.to_vec(),
            install_hint: "",
        })?;
        self.version = Some(server.version.clone());
        self.values.extend([
            ("java".to_owned(), java.display().to_string()),
            ("jars".to_owned(), format!("{}/*", libs.display())),
        ]);
        Ok(())
    }
}

/// Runs `program` and returns the first dotted number in its output.
fn query_version(program: &Path, argument: &str) -> Option<String> {
    let output = Command::new(program).arg(argument).output().ok()?;
    parse_version(&String::from_utf8_lossy(&output.stdout))
}

fn parse_version(output: &str) -> Option<String> {
    let numbers = output.split(|c: char| !c.is_ascii_digit() && c != '.');
    let mut numbers = numbers.map(|number| number.trim_matches('.'));
    numbers
        .find(|number| number.contains('.'))
        .map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_version_output() {
        for (output, version) in [
            ("etcd Version: 3.4.23\nGit SHA: 0ab1", "3.4.23"),
            (
                "Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0",
                "7.0.15",
            ),
            (
                "postgres (PostgreSQL) 15.14 (Debian 15.14-0+deb12u1)",
                "15.14",
            ),
        ] {
            assert_eq!(parse_version(output).as_deref(), Some(version));
        }
        assert_eq!(parse_version("none."), None);
    }
}
