//! Locates Apache Kafka in `kafka-home`, or downloads it with Maven.

mod class_archive;
mod jars;
mod maintenance;
mod tools;

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};

pub use self::maintenance::{Maintenance, MaintenanceTool};
pub use self::tools::kafka_tools;
use super::java;
use super::kafka_version::{MinorVersion, check_version};

/// The first version with eligible leader replicas (KIP-966).
const ELR_FROM: MinorVersion = (4, 0);
/// The first version that enables eligible leader replicas in new clusters.
const ELR_DEFAULT_FROM: MinorVersion = (4, 1);
/// The first version with tiered storage (KIP-405).
pub const TIERED_STORAGE_FROM: MinorVersion = (3, 6);
/// The first version in which a broker can have several log directories in KRaft mode (KIP-858).
pub const LOG_DIRS_FROM: MinorVersion = (3, 7);
/// The first version that can add and remove controllers (KIP-853).
pub const DYNAMIC_QUORUM_FROM: MinorVersion = (3, 9);

/// An installation of Apache Kafka.
#[derive(Clone, Debug)]
pub struct Kafka {
    /// The `java` executable.
    pub java: PathBuf,
    /// The directory that contains the jars.
    pub libs: PathBuf,
    /// The full version, such as `4.1.0`.
    pub version: String,
    minor: MinorVersion,
}

impl Kafka {
    /// Uses the distribution in `home` if given, and otherwise resolves `version` with Maven.
    ///
    /// # Errors
    /// If Java is missing or too old, `home` is not a Kafka distribution, the download fails, or
    /// the version is unsupported.
    pub fn find(home: Option<&Path>, version: &str) -> anyhow::Result<Kafka> {
        let java = java::find("Kafka")?;
        let (libs, version) = match home {
            Some(home) => inspect_distribution(home)?,
            None => (jars::resolve(version)?, version.to_owned()),
        };
        let minor = check_version(version.trim_end_matches("-SNAPSHOT"));
        let minor = minor.map_err(|reason| anyhow!("{}: {reason}", libs.display()))?;
        Ok(Kafka {
            java,
            libs,
            version,
            minor,
        })
    }

    /// Returns the major and minor version.
    pub fn minor(&self) -> MinorVersion {
        self.minor
    }

    /// Returns whether this version supports eligible leader replicas (KIP-966).
    pub fn has_elr(&self) -> bool {
        self.minor >= ELR_FROM
    }

    /// Returns whether new clusters enable eligible leader replicas by default.
    pub fn elr_by_default(&self) -> bool {
        self.minor >= ELR_DEFAULT_FROM
    }

    /// Returns whether this is the version `first` or a later one.
    pub fn is_at_least(&self, first: MinorVersion) -> bool {
        self.minor >= first
    }

    /// Returns the class path of `LocalTieredStorage`, with which Kafka's authors test tiered storage
    /// (KIP-405). It keeps the remote tier in a directory. Downloads it if necessary.
    ///
    /// # Errors
    /// If the download fails, as it does for a version before [`TIERED_STORAGE_FROM`].
    pub fn tier_plugin(&self) -> anyhow::Result<String> {
        let libs = jars::resolve_tier_plugin(&self.version, self.minor)?;
        Ok(format!("{}/*", libs.display()))
    }

    /// Returns when the newest jar was modified, in whole seconds, because a container image keeps no more.
    pub(crate) fn jars_modified_s(&self) -> io::Result<Option<i64>> {
        let jars = std::fs::read_dir(&self.libs)?.flatten();
        let times = jars.filter_map(|jar| Some(jar.metadata().ok()?.mtime()));
        Ok(times.max())
    }

    /// Returns the template variables `java` and `kafka_libs`, and an empty `class_archive`.
    pub fn values(&self) -> BTreeMap<String, String> {
        BTreeMap::from([
            ("class_archive".to_owned(), String::new()),
            ("java".to_owned(), self.java.display().to_string()),
            (
                "kafka_libs".to_owned(),
                format!("{}/*", self.libs.display()),
            ),
        ])
    }
}

/// Returns the jar directory and version of an unpacked distribution.
fn inspect_distribution(home: &Path) -> anyhow::Result<(PathBuf, String)> {
    let libs = std::path::absolute(home)?.join("libs");
    let entries = std::fs::read_dir(&libs).with_context(|| {
        format!(
            "`kafka-home` {}: cannot read the libs directory; specify an unpacked Kafka distribution",
            home.display()
        )
    })?;
    for entry in entries.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let version = name
            .strip_prefix("kafka-clients-")
            .and_then(|rest| rest.strip_suffix(".jar"));
        if let Some(version) = version {
            return Ok((libs, version.to_owned()));
        }
    }
    bail!(
        "`kafka-home` {}: libs does not contain kafka-clients-VERSION.jar; specify an unpacked Kafka distribution",
        home.display()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elr_is_supported_from_4_0_and_default_from_4_1() {
        let elr_support = |minor: MinorVersion| {
            let (java, libs, version) = (PathBuf::new(), PathBuf::new(), String::new());
            let kafka = Kafka {
                java,
                libs,
                version,
                minor,
            };
            (kafka.has_elr(), kafka.elr_by_default())
        };
        let all = [(3, 9), (4, 0), (4, 1), (5, 0)].map(elr_support);
        assert_eq!(
            all,
            [(false, false), (true, false), (true, true), (true, true)]
        );
    }

    #[test]
    fn kafka_home_must_contain_a_distribution() {
        let dir = tempfile::tempdir().expect("create a directory");
        let error = inspect_distribution(dir.path())
            .expect_err("empty")
            .to_string();
        assert!(
            error.contains("`kafka-home`") && error.contains("libs"),
            "{error}"
        );
        std::fs::create_dir(dir.path().join("libs")).expect("create a directory");
        let error = inspect_distribution(dir.path())
            .expect_err("no jars")
            .to_string();
        assert!(error.contains("kafka-clients"), "{error}");
        std::fs::write(dir.path().join("libs/kafka-clients-4.1.0.jar"), "").expect("written");
        assert_eq!(
            inspect_distribution(dir.path()).expect("a version").1,
            "4.1.0"
        );
    }
}
