//! Resolves a system's executables and Maven artifacts before any node starts.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use super::maven::{self, Artifact, JarSet};
use super::{Description, GoModule, java};

/// Specifies how to locate a required executable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramSource {
    /// The executable's file name.
    pub file: String,
    /// The Debian package that provides it.
    pub package: String,
    /// Directories to search before `PATH`. One component of each may be `*`.
    pub places: Vec<String>,
    /// The argument that prints the version.
    pub version: Option<String>,
    /// The module to build the executable from, instead of searching for it.
    pub go: Option<GoModule>,
}

/// The resolved dependencies of a system description.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dependencies {
    /// Template variables with the resolved paths and version.
    pub values: BTreeMap<String, String>,
    /// The system's version, if a dependency reports one.
    pub version: Option<String>,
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

impl ProgramSource {
    fn find(&self) -> anyhow::Result<PathBuf> {
        if let Some(module) = &self.go {
            return module.install(&self.file);
        }
        let path = std::env::var_os("PATH").unwrap_or_default();
        let places = self
            .places
            .iter()
            .flat_map(|pattern| expand_wildcard(pattern));
        let mut all = places.chain(std::env::split_paths(&path));
        let found = all.find_map(|dir| {
            let file = std::path::absolute(dir.join(&self.file)).ok()?;
            is_executable(&file).then_some(file)
        });
        found.with_context(|| {
            let (file, package) = (&self.file, &self.package);
            format!("{file}: not found; install the package {package} (Debian) or its equivalent")
        })
    }
}

fn is_executable(file: &Path) -> bool {
    let metadata = file.metadata();
    metadata.is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
}

/// Expands a `*` in `pattern` to the matching directories, highest version first.
fn expand_wildcard(pattern: &str) -> Vec<PathBuf> {
    let Some((before, after)) = pattern.split_once('*') else {
        return vec![PathBuf::from(pattern)];
    };
    let entries = std::fs::read_dir(before).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    let version = |name: &String| -> Vec<u32> {
        let parts = name.split('.').map(|part| part.parse().unwrap_or(0));
        parts.collect()
    };
    names.sort_by_key(|name| Reverse(version(name)));
    names
        .iter()
        .map(|name| PathBuf::from(format!("{before}{name}{after}")))
        .collect()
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
    fn missing_program_error_names_its_package() {
        let source = ProgramSource {
            file: "no-such-program".to_owned(),
            package: "such-a-package".to_owned(),
            places: vec!["/nowhere/*/bin".to_owned()],
            version: None,
            go: None,
        };
        let error = source.find().expect_err("absent").to_string();
        assert!(error.contains("no-such-program: not found"), "{error}");
        assert!(error.contains("such-a-package"), "{error}");
    }

    #[test]
    fn wildcard_prefers_the_highest_version() {
        let dir = tempfile::tempdir().expect("create a directory");
        for version in ["9.6", "15", "10", "notes"] {
            std::fs::create_dir_all(dir.path().join(version).join("bin"))
                .expect("create a directory");
        }
        let pattern = format!("{}/*/bin", dir.path().display());
        let newest = dir.path().join("15/bin");
        assert_eq!(expand_wildcard(&pattern).first(), Some(&newest));
    }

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
