//! Run directories. Each run writes its files to `<utc>-<workload>-<seed>/`, and the `latest`
//! symlink points to the newest run.

mod manifest;
mod replace;

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

pub use manifest::{FILE as MANIFEST, parse as parse_manifest, verify};
use plimsoll_console::escape::printable_json;
pub use replace::replace;
pub(crate) use replace::replace_with;

/// The output directory of one run. The default has an empty path, for a run that writes no files.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct RunDir {
    path: PathBuf,
}

impl RunDir {
    /// Creates a directory in `out` and points `latest` to it. Also returns the start time in RFC
    /// 3339 format.
    ///
    /// # Errors
    /// If the directory cannot be created.
    pub fn create(out: &Path, workload: &str, seed: u64) -> io::Result<(RunDir, String)> {
        let (dir, started) = RunDir::create_without_latest(out, workload, seed)?;
        point_latest(&dir.path);
        Ok((dir, started))
    }

    /// Like [`Self::create`], but does not update `latest`.
    ///
    /// # Errors
    /// If the directory cannot be created.
    pub fn create_without_latest(
        out: &Path,
        workload: &str,
        seed: u64,
    ) -> io::Result<(RunDir, String)> {
        fs::create_dir_all(out)?;
        let started = humantime::format_rfc3339_seconds(std::time::SystemTime::now()).to_string();
        let stamp = started.replace(['-', ':'], "");
        let path = create_unique_dir(out, &format!("{stamp}-{workload}-{seed}"))?;
        Ok((RunDir { path }, started))
    }

    /// Returns the directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the parent of the node directories.
    pub fn nodes(&self) -> PathBuf {
        self.path.join("nodes")
    }

    /// Returns the path of the uncompressed journal.
    pub fn journal(&self) -> PathBuf {
        self.path.join("history.jsonl")
    }

    /// Writes `value` to the file `name` as pretty-printed JSON.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write_json(&self, name: &str, value: &serde_json::Value) -> io::Result<()> {
        let text = printable_json(&serde_json::to_string_pretty(value)?) + "\n";
        fs::write(self.path.join(name), text)
    }

    /// Replaces the closed journal with `history.jsonl.zst`.
    ///
    /// # Errors
    /// If I/O fails. The original is removed only after the compressed file is complete.
    pub fn compress_journal(&self) -> io::Result<()> {
        let plain = self.journal();
        let mut source = File::open(&plain)?;
        replace_with(&self.path.join("history.jsonl.zst"), |packed| {
            let mut encoder = compressor(packed)?;
            io::copy(&mut source, &mut encoder)?;
            encoder.finish().map(drop)
        })?;
        fs::remove_file(plain)
    }

    /// Writes the checksum manifest. Later changes to any listed file are reported as corruption.
    ///
    /// # Errors
    /// If a file cannot be read or the manifest cannot be written.
    pub fn seal(&self) -> io::Result<()> {
        manifest::write(&self.path)
    }

    /// Removes the subdirectory `data` of every node, to save space after a valid run.
    pub fn remove_node_data(&self, data: &str) {
        let Ok(nodes) = fs::read_dir(self.nodes()) else {
            return;
        };
        for node in nodes.flatten() {
            // A failure only wastes disk space.
            let _ = fs::remove_dir_all(node.path().join(data));
        }
    }
}

/// Returns a zstd encoder with a content checksum. Without one, a flipped bit could silently
/// decompress to a different history.
///
/// # Errors
/// If the encoder cannot be initialized.
pub fn compressor<W: io::Write>(out: W) -> io::Result<zstd::stream::Encoder<'static, W>> {
    let mut encoder = zstd::stream::Encoder::new(out, 3)?;
    encoder.include_checksum(true)?;
    Ok(encoder)
}

fn create_unique_dir(out: &Path, name: &str) -> io::Result<PathBuf> {
    for attempt in 1..1000 {
        let path = match attempt {
            1 => out.join(name),
            _ => out.join(format!("{name}-{attempt}")),
        };
        match fs::create_dir(&path) {
            Ok(()) => return Ok(path),
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            Err(e) => return Err(e),
        }
    }
    Err(io::Error::other(format!(
        "too many directories named {name} in {}",
        out.display()
    )))
}

/// Atomically points the `latest` symlink next to `run` to it. Errors are ignored because it is only
/// a convenience.
pub fn point_latest(run: &Path) {
    let Some((out, name)) = run.parent().zip(run.file_name()) else {
        return;
    };
    let temporary = out.join(format!(".latest-{}", std::process::id()));
    if std::os::unix::fs::symlink(name, &temporary).is_ok() {
        let _ = fs::rename(&temporary, out.join("latest"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_get_distinct_directories_and_latest_points_to_the_newest() {
        let out = tempfile::tempdir().expect("create a directory");
        let (first, _) = RunDir::create(out.path(), "log", 7).expect("create a directory");
        let (second, _) = RunDir::create(out.path(), "log", 7).expect("another");
        assert_ne!(first.path(), second.path());
        let latest = fs::canonicalize(out.path().join("latest")).expect("a link");
        assert_eq!(latest, fs::canonicalize(second.path()).expect("it exists"));
    }

    #[test]
    fn removing_node_data_keeps_logs() {
        let out = tempfile::tempdir().expect("create a directory");
        let (run, _) = RunDir::create(out.path(), "log", 7).expect("create a directory");
        let node = run.nodes().join("n1");
        fs::create_dir_all(node.join("var/records/log-0")).expect("create a directory");
        fs::write(node.join("broker.log"), "words").expect("written");
        run.remove_node_data("var/records");
        assert!(!node.join("var/records").exists());
        assert!(node.join("broker.log").exists());
    }
}
