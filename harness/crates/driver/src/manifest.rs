//! The manifest: a JSON file with a campaign's parameters and completion state.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, ensure};
use plimsoll_engine::run_dir::replace;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::scenario::{INCIDENTS, MIRROR_INCIDENTS};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::files::read_text;
use super::shard::Shard;

/// The fields that every manifest has.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Header {
    /// The version of plimsoll that started the campaign, and a checksum of its incidents.
    #[serde(rename = "plimsoll")]
    pub version: String,
    /// The start time in RFC 3339 format.
    pub started_utc: String,
    /// The part of the runs that this machine executes.
    #[serde(default, skip_serializing_if = "Shard::is_whole")]
    pub shard: Shard,
    /// Whether the campaign ran to completion.
    pub finished: bool,
    /// Whether `merge` wrote it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub merged: bool,
    /// After a merge, sentences that list the missing and unfinished shards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub incomplete_shards: Vec<String>,
}

impl Header {
    /// Returns the header of a campaign that starts now.
    pub fn new(shard: Shard) -> Self {
        Self {
            version: current_version(),
            started_utc: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            shard,
            finished: false,
            merged: false,
            incomplete_shards: Vec::new(),
        }
    }

    /// Refuses to build on the campaign at `path` if another version started it. Its runs may have
    /// passed tests that were weaker than those of the same name are now.
    ///
    /// # Errors
    /// A usage error that names both versions.
    pub fn check_version(&self, path: &Path) -> anyhow::Result<()> {
        let current = current_version();
        ensure!(
            self.version == current,
            UsageError(format!(
                "{} was started by plimsoll {}, and this is {current}; use that version, or start again",
                path.display(),
                self.version
            ))
        );
        Ok(())
    }

    /// Claims an unused directory in `parent`, named after the start time and `command`. Creating it
    /// keeps a campaign that starts in the same second from choosing it too.
    pub fn unused_dir(&self, parent: &Path, command: &str) -> PathBuf {
        let name = format!("{}-{command}", self.started_utc.replace(['-', ':'], ""));
        let mut path = parent.join(&name);
        let mut suffix = 1;
        // Any other error occurs again when the campaign starts, and is reported then.
        let _ = fs::create_dir_all(parent);
        while fs::create_dir(&path).is_err() && path.exists() {
            suffix += 1;
            path = parent.join(format!("{name}-{suffix}"));
        }
        path
    }
}

fn current_version() -> String {
    version(&[INCIDENTS, MIRROR_INCIDENTS].concat())
}

/// Returns a version such as `0.1.0+1a2b3c4d`. The checksum tells apart the builds between two
/// releases whose incidents differ.
fn version(incidents: &[(&str, &str)]) -> String {
    let texts = incidents.iter().map(|(_, text)| text.as_bytes());
    let checksum = texts.fold(0, crc32c::crc32c_append);
    format!("{}+{checksum:08x}", env!("CARGO_PKG_VERSION"))
}

/// The names and values of the parameters on which all shards of a campaign must agree.
pub type Identity = Vec<(&'static str, String)>;

/// The parameters of a campaign.
///
/// `path` is always the campaign's directory.
pub trait Manifest: Clone + Serialize + DeserializeOwned {
    /// The subcommand that writes this manifest.
    const COMMAND: &str;

    /// Returns the fields that every manifest has.
    fn header(&self) -> &Header;

    /// Returns the values of `--system` in the campaign's runs. `None` is the default.
    fn systems(&self) -> Vec<Option<String>>;

    /// Returns the other options that tell this campaign from others, for the results index.
    fn settings(&self) -> String;

    /// Returns the location of the manifest.
    fn file(path: &Path) -> PathBuf {
        path.join(format!("{}-plan.json", Self::COMMAND))
    }

    /// Returns whether the directory has a manifest of this command.
    fn exists(path: &Path) -> bool {
        Self::file(path).exists()
    }

    /// Reads the manifest.
    ///
    /// # Errors
    /// If it is missing or malformed.
    fn read(path: &Path) -> anyhow::Result<Self> {
        let file = Self::file(path);
        serde_json::from_str(&read_text(&file)?)
            .with_context(|| format!("parsing {}", file.display()))
    }

    /// Replaces the manifest atomically.
    ///
    /// # Errors
    /// If the file cannot be written.
    fn write(&self, path: &Path) -> anyhow::Result<()> {
        let text = serde_json::to_string_pretty(self)? + "\n";
        Ok(replace(&Self::file(path), text.as_bytes())?)
    }
}

/// The manifest of a campaign that has a run log. The two determine the campaign's whole state, so it can
/// be resumed, and its shards can be merged.
pub trait Resumable: Manifest {
    /// One line of the run log.
    type Record: Serialize + DeserializeOwned;

    /// Like [`Manifest::header`], for changing the fields.
    fn header_mut(&mut self) -> &mut Header;

    /// Returns the parameters on which all shards must agree.
    fn identity(&self) -> Identity;

    /// Returns the record's run directory, which is relative to the campaign directory.
    fn run_dir(record: &mut Self::Record) -> Option<&mut String>;

    /// Returns the file that a process locks while it runs the campaign.
    fn lock_file(path: &Path) -> PathBuf {
        path.join(format!("{}.lock", Self::COMMAND))
    }

    /// Returns whether a process holds the campaign's lock.
    fn is_running(path: &Path) -> bool {
        File::open(Self::lock_file(path)).is_ok_and(|file| file.try_lock_shared().is_err())
    }
}

/// Converts a duration to milliseconds for storage, saturating on overflow.
pub fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_campaigns_of_the_same_second_get_different_directories() {
        let (parent, header) = (tempfile::tempdir().unwrap(), Header::new(Shard::default()));
        let claim = || header.unused_dir(&parent.path().join("results"), "audit");
        assert_ne!(claim(), claim());
    }

    #[test]
    fn the_version_changes_with_the_steps_of_an_incident() {
        let of = |steps| version(&[("rack-outage", steps)]);
        assert_ne!(of("one rack"), of("each rack"));
    }
}
