//! The records that were on each node's disk after shutdown, as stored in `disk.json`.
//!
//! Disk evidence never changes a verdict. It shows what happened to indeterminate sends, and
//! whether a lost record is still in a log segment.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The name of the file in a run directory.
pub const FILE: &str = "disk.json";

/// The contents of every node's log segments.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskEvidence {
    /// The disks by node name.
    pub nodes: BTreeMap<String, NodeDisk>,
}

/// The contents of one node's log segments.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeDisk {
    /// The records of each partition, in storage order.
    #[serde(default)]
    pub partitions: BTreeMap<String, Vec<DiskRecord>>,
    /// Read errors. If there are any, the absence of a record proves nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
}

/// A stored record. Its JSON form is `[offset, value, leader_epoch]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(i64, i64, i32)", into = "(i64, i64, i32)")]
pub struct DiskRecord {
    /// The offset in the partition.
    pub offset: i64,
    /// The value that the workload sent.
    pub value: i64,
    /// The partition leader epoch of the batch (KIP-101), or -1 if it has none.
    pub leader_epoch: i32,
}

impl From<(i64, i64, i32)> for DiskRecord {
    fn from((offset, value, leader_epoch): (i64, i64, i32)) -> Self {
        Self {
            offset,
            value,
            leader_epoch,
        }
    }
}

impl From<DiskRecord> for (i64, i64, i32) {
    fn from(record: DiskRecord) -> Self {
        (record.offset, record.value, record.leader_epoch)
    }
}

/// A `disk.json` file is unreadable or malformed.
#[derive(Debug, Error)]
#[error("cannot read {}: {cause}; remove the file to report without it", path.display())]
pub struct EvidenceError {
    path: PathBuf,
    cause: io::Error,
}

impl DiskEvidence {
    /// Reads the evidence in the run directory `dir`, or returns `None` if there is none.
    ///
    /// # Errors
    /// Returns an error if the file exists but cannot be read or parsed.
    pub fn load(dir: &Path) -> Result<Option<Self>, EvidenceError> {
        let path = dir.join(FILE);
        match std::fs::read(&path).and_then(|json| Ok(serde_json::from_slice(&json)?)) {
            Ok(evidence) => Ok(Some(evidence)),
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(cause) => Err(EvidenceError { path, cause }),
        }
    }

    /// Atomically writes the evidence into the run directory `dir`.
    ///
    /// # Errors
    /// Returns an error if the file cannot be written.
    pub fn store(&self, dir: &Path) -> io::Result<()> {
        let partial = dir.join(format!(".{FILE}"));
        std::fs::write(&partial, serde_json::to_vec(self)?)?;
        std::fs::rename(partial, dir.join(FILE))
    }

    /// Deletes the evidence in `dir`. Errors are ignored, because a leftover file is harmless.
    pub fn remove(dir: &Path) {
        let _ = std::fs::remove_file(dir.join(FILE));
    }

    /// Returns the node name and records of each replica of the partition `key`.
    pub fn replicas(&self, key: &str) -> Vec<(&str, &[DiskRecord])> {
        self.nodes
            .iter()
            .filter_map(|(node, disk)| Some((node.as_str(), &disk.partitions.get(key)?[..])))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evidence_is_optional_and_round_trips() {
        let dir = tempfile::tempdir().unwrap();
        assert!(DiskEvidence::load(dir.path()).unwrap().is_none());
        let json =
            r#"{"nodes":{"n1":{"partitions":{"log-0":[[0,17,3]]}},"n2":{"unreadable":["x"]}}}"#;
        std::fs::write(dir.path().join(FILE), json).unwrap();
        let evidence = DiskEvidence::load(dir.path()).unwrap().unwrap();
        assert_eq!(evidence.nodes["n1"].partitions["log-0"][0].value, 17);
        assert_eq!(evidence.replicas("log-0").len(), 1);
        assert!(
            serde_json::to_string(&evidence)
                .unwrap()
                .contains("[[0,17,3]]")
        );
    }

    #[test]
    fn parse_error_names_the_file() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(FILE), r#"{"nodes":[]}"#).unwrap();
        let error = DiskEvidence::load(dir.path()).unwrap_err();
        assert!(error.to_string().contains("disk.json"), "{error}");
    }
}
