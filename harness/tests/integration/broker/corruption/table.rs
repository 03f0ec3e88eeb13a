//! Parses the table in `docs/reference/disk-corruption.md` into test cases.

use std::fs;
use std::path::{Path, PathBuf};

use crate::broker::cluster::segment_files;

const PAGE: &str = include_str!("../../../../../docs/reference/disk-corruption.md");

/// A way to corrupt a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Corruption {
    Flipped,
    Truncated,
    Emptied,
    Deleted,
    Extended,
    Replaced,
    /// Raises the leader epoch of the last batch. The batch CRC does not cover that field.
    EpochRaised,
}

impl Corruption {
    /// The kinds that apply to any file, with their names in the table.
    const ANY: [(&str, Self); 6] = [
        ("flipped", Self::Flipped),
        ("truncated", Self::Truncated),
        ("emptied", Self::Emptied),
        ("deleted", Self::Deleted),
        ("extended", Self::Extended),
        ("replaced", Self::Replaced),
    ];

    fn parse(name: &str) -> Vec<Self> {
        if name == "epoch" {
            return vec![Self::EpochRaised];
        }
        let is_match = |known: &str| name == "any" || name == known;
        let matching = Self::ANY.into_iter().filter(|(known, _)| is_match(known));
        let matching: Vec<Self> = matching.map(|(_, corruption)| corruption).collect();
        assert!(!matching.is_empty(), "unknown corruption {name:?}");
        matching
    }

    /// Corrupts `path`. A directory can only be deleted or replaced.
    pub fn apply(self, path: &Path, replacement: &Path) {
        if path.is_dir() {
            fs::remove_dir_all(path).unwrap();
            if self == Self::Replaced {
                copy(replacement, path);
            }
            return;
        }
        let mut bytes = fs::read(path).unwrap();
        match self {
            Self::Flipped => {
                let middle = bytes.len() / 2;
                bytes[middle] ^= 1;
            }
            Self::Truncated => bytes.truncate(bytes.len() / 2),
            Self::Emptied => bytes.clear(),
            Self::Deleted => return fs::remove_file(path).unwrap(),
            Self::Extended => bytes.extend([0xa5; 700]),
            Self::Replaced => bytes = fs::read(replacement).unwrap(),
            Self::EpochRaised => {
                let epoch = last_batch(&bytes) + 12..;
                bytes[epoch][2] ^= 1;
            }
        }
        fs::write(path, bytes).unwrap();
    }
}

/// Returns the byte position of the last batch in a segment.
fn last_batch(segment: &[u8]) -> usize {
    let mut position = 0;
    loop {
        let length = segment[position + 8..].first_chunk().unwrap();
        let next = position + 12 + usize::try_from(u32::from_be_bytes(*length)).unwrap();
        if next == segment.len() {
            return position;
        }
        position = next;
    }
}

/// Copies a directory recursively.
pub fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().flatten() {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy(&entry.path(), &target)
        } else {
            _ = fs::copy(entry.path(), target).unwrap();
        }
    }
}

/// One corruption of one file, with its documented outcomes.
#[derive(Clone, Debug)]
pub struct Case {
    pub file: String,
    pub corruption: Corruption,
    pub single_node: String,
    pub replicated: String,
}

impl Case {
    /// Returns whether the file belongs to a single replica.
    pub fn is_replica_file(&self) -> bool {
        self.file.starts_with("partitions/")
    }

    /// Returns the file's path in a data directory. `topic` selects the replica.
    pub fn path(&self, data_dir: &Path, topic: &str) -> PathBuf {
        let group = || {
            let mut groups = fs::read_dir(data_dir.join("groups")).unwrap().flatten();
            groups.next().unwrap().path()
        };
        match self.file.split_once('/') {
            None => data_dir.join(&self.file),
            Some(("groups", rest)) => group().join(rest.rsplit('/').next().unwrap()),
            Some((_, rest)) => {
                let dir = data_dir.join("partitions").join(format!("{topic}-0"));
                match rest.rsplit('/').next().unwrap() {
                    "" => dir,
                    "FIRST.log" => segments(&dir).remove(0),
                    "LAST.log" => segments(&dir).pop().unwrap(),
                    file => dir.join(file),
                }
            }
        }
    }

    /// Returns another file whose contents can replace this one.
    pub fn replacement(&self, data_dir: &Path, other_topic: &str) -> PathBuf {
        match &*self.file {
            "hard-state" => data_dir.join("high-watermarks"),
            "votes" => data_dir.join("replicas"),
            "replicas" => data_dir.join("votes"),
            _ if self.is_replica_file() => self.path(data_dir, other_topic),
            _ if self.file.ends_with("quorum.log") && self.file.len() > 10 => {
                data_dir.join("quorum.log")
            }
            _ => data_dir.join("hard-state"),
        }
    }
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let segments = segment_files(dir);
    assert!(segments.len() > 2, "{segments:?}");
    segments
}

/// Returns all cases in table order.
pub fn cases() -> Vec<Case> {
    let rows = PAGE.lines().filter(|line| line.starts_with("| `"));
    let cases = rows.flat_map(|row| {
        let cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
        let [file, damages, single_node, replicated] = cells[..] else {
            panic!("{row:?} must have four cells");
        };
        let damages: Vec<Corruption> = damages.split(", ").flat_map(Corruption::parse).collect();
        damages.into_iter().map(move |corruption| Case {
            file: file.trim_matches('`').to_owned(),
            corruption,
            single_node: single_node.to_owned(),
            replicated: replicated.to_owned(),
        })
    });
    let cases: Vec<Case> = cases.collect();
    assert!(cases.len() > 80, "the table has only {} cases", cases.len());
    cases
}
