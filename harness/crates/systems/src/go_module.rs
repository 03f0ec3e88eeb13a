//! Builds a server from its Go module with `go install`, into the cache.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use plimsoll_console::progress::Activity;
use plimsoll_engine::system::die_with_thread;

use crate::cache;

/// One version of a Go module whose root is a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GoModule {
    /// The module path.
    pub path: String,
    /// The version, without the leading `v`.
    pub version: String,
}

impl GoModule {
    /// Parses `MODULE@vVERSION`.
    pub(crate) fn parse(text: &str) -> anyhow::Result<GoModule> {
        let (path, version) = text
            .split_once("@v")
            .filter(|(path, _)| path.starts_with(char::is_alphanumeric))
            .context("must have the form MODULE@vVERSION")?;
        Ok(GoModule {
            path: path.to_owned(),
            version: parse_version(version).map_err(anyhow::Error::msg)?,
        })
    }

    /// Returns the path of the executable `file`, and builds it if it is not in the cache.
    pub(crate) fn install(&self, file: &str) -> anyhow::Result<PathBuf> {
        let GoModule { path, version } = self;
        let dir = cache::entry(&format!("{file}-{version}"), |dir| {
            say!("building {file} {version} (once)");
            let _activity = Activity::start(&format!("building {file} {version}"));
            let target = format!("{path}@v{version}");
            let mut command = Command::new("go");
            command.args(["install", &target]).stdin(Stdio::null());
            command.env("GOBIN", dir).env("CGO_ENABLED", "0");
            die_with_thread(&mut command);
            let output = (command.output())
                .with_context(|| format!("building {file} requires Go (https://go.dev/dl)"))?;
            let stderr = String::from_utf8_lossy(&output.stderr);
            let errors = stderr.lines().filter(|line| !line.contains("downloading"));
            ensure!(
                output.status.success(),
                "`go install {target}` failed; check that the version exists and that Go is new enough, or set GOTOOLCHAIN=auto\n{}",
                Vec::from_iter(errors).join("\n")
            );
            ensure!(dir.join(file).is_file(), "{target} has no program {file}");
            Ok(())
        })?;
        Ok(dir.join(file))
    }
}

/// Accepts a version such as `2.10.22` or `2.12.0-RC.1`. It becomes part of a directory name.
pub fn parse_version(text: &str) -> Result<String, String> {
    let (release, suffix) = text.split_once('-').unwrap_or((text, ""));
    let numbers: Result<Vec<u32>, _> = release.split('.').map(str::parse).collect();
    let is_safe = |c: char| c.is_ascii_alphanumeric() || c == '.' || c == '-';
    match numbers.as_deref() {
        Ok([_, _, _]) if suffix.chars().all(is_safe) => Ok(text.to_owned()),
        _ => Err(format!("\"{text}\" is not a version such as 2.12.1")),
    }
}
