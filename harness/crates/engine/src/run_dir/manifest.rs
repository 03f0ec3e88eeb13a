//! `manifest.jsonl`: checksums that detect corruption in a run directory before it is checked.
//!
//! Each line has a file's name, size and per-block CRC-32C. The last line is the checksum of the
//! preceding lines. Adding or removing files does not count as corruption.
//!
//! The manifest is written atomically at the end of a run. A killed run has none, and its files are
//! used without verification.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::replace::replace;
use crate::usage::UsageError;

/// The manifest's file name in a run directory.
pub const FILE: &str = "manifest.jsonl";
/// Number of bytes covered by one checksum.
const BLOCK_BYTES: usize = 64 << 10;
/// Far larger than any manifest that a run writes.
const MANIFEST_BYTES_MAX: u64 = 256 << 20;

/// The size and checksums of one file.
#[derive(Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The path, relative to the run directory.
    file: PathBuf,
    bytes: u64,
    /// One checksum per 64 KiB block. The last block may be shorter.
    crc32c: Vec<u32>,
}

/// The way in which a manifest is damaged.
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    /// The last line is not the checksum of the others.
    #[error("checksum mismatch")]
    Checksum,
    /// A line is not an entry.
    #[error(transparent)]
    Malformed(#[from] serde_json::Error),
    /// A path is absolute, or leads to a parent.
    #[error("it lists files outside the run directory")]
    OutsidePath,
}

fn damaged(path: &Path, reason: &str) -> UsageError {
    UsageError(format!(
        "{} is damaged: {reason}. Restore it from a copy, or remove it if the verdict does not depend on it",
        path.display()
    ))
}

/// Writes a manifest of all regular files below `dir`.
pub fn write(dir: &Path) -> io::Result<()> {
    let mut files = Vec::new();
    list(dir, &mut files)?;
    files.sort();
    let mut text = Vec::new();
    for path in files {
        let Ok(file) = path.strip_prefix(dir) else {
            continue;
        };
        let (bytes, crc32c) = match checksums(&path) {
            Ok(found) => found,
            // An exiting node process may still be deleting files.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(with_path(&path, &error)),
        };
        let entry = Entry {
            file: file.to_owned(),
            bytes,
            crc32c,
        };
        serde_json::to_writer(&mut text, &entry)?;
        text.push(b'\n');
    }
    let checksum_line = checksum_line(&text);
    text.extend_from_slice(checksum_line.as_bytes());
    replace(&dir.join(FILE), &text)
}

/// Verifies a run directory against its manifest and returns the listed files that are missing.
///
/// If `path` is a file, only that file and the one named `sibling` are verified.
///
/// # Errors
/// If a file has changed or is unreadable, or the manifest is invalid.
pub fn verify(path: &Path, sibling: &str) -> Result<Vec<PathBuf>, UsageError> {
    let (dir, only) = if path.is_dir() {
        (path, None)
    } else {
        (path.parent().unwrap_or(path), path.file_name())
    };
    let mut missing = Vec::new();
    for entry in read(&dir.join(FILE))? {
        let name = entry.file.as_os_str();
        if only.is_some_and(|only| name != only && name != sibling) {
            continue;
        }
        let path = dir.join(&entry.file);
        match compare(&path, &entry) {
            Ok(None) => {}
            Ok(Some(reason)) => return Err(damaged(&path, &reason)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => missing.push(entry.file),
            Err(error) => return Err(damaged(&path, &format!("it cannot be read ({error})"))),
        }
    }
    Ok(missing)
}

/// Returns the manifest's last line, which holds the checksum of `lines`.
fn checksum_line(lines: &[u8]) -> String {
    format!("{{\"crc32c\":{}}}\n", crc32c::crc32c(lines))
}

/// Reads the manifest. Returns no entries if it does not exist.
fn read(path: &Path) -> Result<Vec<Entry>, UsageError> {
    match fs::symlink_metadata(path) {
        // If the directory is inaccessible, reading the history reports a clearer error.
        Err(error) if is_inaccessible(&error) => return Ok(Vec::new()),
        Ok(meta) if meta.is_file() && meta.len() <= MANIFEST_BYTES_MAX => {}
        _ => return Err(damaged(path, "it is too large or not a regular file")),
    }
    let text = fs::read(path).map_err(|e| damaged(path, &format!("it cannot be read ({e})")))?;
    parse(&text).map_err(|error| damaged(path, &error.to_string()))
}

/// Parses the contents of a manifest.
///
/// # Errors
/// If the checksum does not match, a line is malformed, or a path leaves the run directory.
pub fn parse(text: &[u8]) -> Result<Vec<Entry>, ManifestError> {
    let body = text.strip_suffix(b"\n").unwrap_or(text);
    let lines = body
        .iter()
        .rposition(|byte| *byte == b'\n')
        .map_or(0, |at| at + 1);
    let (lines, last) = text.split_at(lines);
    if last != checksum_line(lines).as_bytes() {
        return Err(ManifestError::Checksum);
    }
    let lines = lines.split(|byte| *byte == b'\n');
    let entries = lines
        .filter(|line| !line.is_empty())
        .map(serde_json::from_slice);
    let entries: Vec<Entry> = entries.collect::<Result<_, _>>()?;
    let is_within =
        |entry: &Entry| (entry.file.components()).all(|part| matches!(part, Component::Normal(_)));
    if entries.iter().all(is_within) {
        Ok(entries)
    } else {
        Err(ManifestError::OutsidePath)
    }
}

fn is_inaccessible(error: &io::Error) -> bool {
    use io::ErrorKind::{NotADirectory, NotFound, PermissionDenied};
    matches!(error.kind(), NotFound | NotADirectory | PermissionDenied)
}

/// Describes the first difference between a file and its manifest entry, if any.
fn compare(path: &Path, entry: &Entry) -> io::Result<Option<String>> {
    let meta = fs::symlink_metadata(path)?;
    if !meta.is_file() {
        return Ok(Some("it is no longer a regular file".to_owned()));
    }
    if meta.len() != entry.bytes {
        let reason = format!("it has {} bytes instead of {}", meta.len(), entry.bytes);
        return Ok(Some(reason));
    }
    let (bytes, found) = checksums(path)?;
    let mut blocks = found.iter().zip(&entry.crc32c);
    let differs = blocks.position(|(found, written)| found != written);
    Ok(differs.map(|block| {
        let from = block * BLOCK_BYTES;
        let to = bytes.min((from + BLOCK_BYTES) as u64);
        format!("checksum mismatch between bytes {from} and {to}")
    }))
}

/// Returns the file's size in bytes and the checksum of each block.
fn checksums(path: &Path) -> io::Result<(u64, Vec<u32>)> {
    let mut file = File::open(path)?;
    let mut block = Vec::with_capacity(BLOCK_BYTES);
    let mut bytes = 0;
    let mut found = Vec::new();
    loop {
        block.clear();
        let read = (&mut file)
            .take(BLOCK_BYTES as u64)
            .read_to_end(&mut block)?;
        if read == 0 {
            return Ok((bytes, found));
        }
        bytes += read as u64;
        found.push(crc32c::crc32c(&block));
    }
}

/// Collects regular files recursively, skipping sockets, symlinks and manifests.
fn list(dir: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir).map_err(|e| with_path(dir, &e))? {
        let entry = entry?;
        let kind = entry.file_type()?;
        if kind.is_dir() {
            list(&entry.path(), files)?;
        } else if kind.is_file() && entry.file_name() != FILE {
            files.push(entry.path());
        }
    }
    Ok(())
}

fn with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run() -> tempfile::TempDir {
        let dir = tempfile::tempdir().expect("create a directory");
        fs::create_dir_all(dir.path().join("nodes/n1")).expect("write test data");
        for (name, size) in [
            ("history", 3 * BLOCK_BYTES + 5),
            ("empty", 0),
            ("disk.json", 10),
            ("nodes/n1/broker.log", 10),
        ] {
            let text: Vec<u8> = (0..size).map(|at| (at % 251) as u8).collect();
            fs::write(dir.path().join(name), text).expect("write test data");
        }
        write(dir.path()).expect("readable");
        dir
    }

    fn verify_error(dir: &Path) -> String {
        verify(dir, "disk.json").expect_err("damaged").to_string()
    }

    #[test]
    fn added_and_removed_files_are_not_corruption() {
        let dir = run();
        assert!(verify(dir.path(), "").expect("intact").is_empty());
        fs::write(dir.path().join("notes.txt"), "mine").expect("write test data");
        fs::remove_dir_all(dir.path().join("nodes")).expect("exists");
        let missing = verify(dir.path(), "").expect("no damage");
        assert_eq!(missing, [Path::new("nodes/n1/broker.log")]);
    }

    #[test]
    fn changed_byte_is_reported_with_file_and_range() {
        let dir = run();
        let path = dir.path().join("history");
        let mut text = fs::read(&path).expect("exists");
        text[2 * BLOCK_BYTES + 7] ^= 4;
        fs::write(&path, &text).expect("write test data");
        let reason = verify_error(dir.path());
        assert!(
            reason.contains("history is damaged") && reason.contains("131072 and 196608"),
            "{reason}"
        );
        fs::write(&path, &text[..9]).expect("write test data");
        assert!(verify_error(dir.path()).contains("has 9 bytes"), "{reason}");
    }

    #[test]
    fn verifying_a_file_covers_only_it_and_its_sibling() {
        let dir = run();
        let history = dir.path().join("history");
        fs::write(dir.path().join("empty"), "x").expect("write test data");
        assert!(verify(&history, "disk.json").is_ok());
        fs::write(dir.path().join("disk.json"), "x").expect("write test data");
        assert!(verify(&history, "disk.json").is_err());
    }

    #[test]
    fn rejects_a_corrupt_manifest() {
        let dir = run();
        let path = dir.path().join(FILE);
        let intact = fs::read(&path).expect("exists");
        for at in 0..intact.len() {
            let mut damaged = intact.clone();
            damaged[at] ^= 1 << (at % 8);
            fs::write(&path, damaged).expect("write test data");
            assert!(verify_error(dir.path()).contains(FILE), "byte {at}");
            fs::write(&path, &intact[..at]).expect("write test data");
            assert!(verify_error(dir.path()).contains(FILE), "truncated at {at}");
        }
        let escaping = r#"{"file":"../secret","bytes":0,"crc32c":[]}"#.to_owned() + "\n";
        fs::write(
            &path,
            escaping.clone() + &checksum_line(escaping.as_bytes()),
        )
        .expect("write test data");
        assert!(verify_error(dir.path()).contains("outside"));
    }
}
