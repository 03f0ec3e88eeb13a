//! Node metadata files, each replaced atomically.

use std::path::Path;

use super::atomic_file::{self, FileState};
use super::{IoContext, StorageError};
use crate::core::io::MetaKey;

/// Returns the file name for `key`.
#[must_use]
pub fn file_name(key: MetaKey) -> &'static str {
    match key {
        MetaKey::HardState => "hard-state",
        MetaKey::HighWatermarks => "high-watermarks",
        MetaKey::CleanShutdown => "clean-shutdown",
        MetaKey::Cluster => "cluster-id",
    }
}

/// Saves the value of `key` durably. `owner` is a Raft group's name, or empty for the node.
///
/// # Errors
/// Fails on an I/O error.
pub fn save(dir: &Path, owner: &str, key: MetaKey, bytes: &[u8]) -> Result<(), StorageError> {
    atomic_file::replace(dir, file_name(key), owner, bytes)
}

/// Loads the value of `key`. Returns `None` if the file does not exist.
///
/// # Errors
/// Fails on an I/O error or a bad checksum. Ignoring a corrupt vote could let a node vote twice.
pub fn load(dir: &Path, owner: &str, key: MetaKey) -> Result<Option<Vec<u8>>, StorageError> {
    match atomic_file::read(dir, file_name(key), owner)? {
        FileState::Missing => Ok(None),
        FileState::Valid(bytes) => Ok(Some(bytes)),
        FileState::Corrupt => {
            let message = "checksum mismatch: the file is damaged or was replaced by another file";
            Err(std::io::Error::other(message)).context("recover", &dir.join(file_name(key)))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn loads_saved_state_and_rejects_corrupt_or_swapped_files() {
        let dir = tempfile::tempdir().unwrap();
        let load = |key| load(dir.path(), "", key);
        assert_eq!(load(MetaKey::HardState).unwrap(), None);
        save(dir.path(), "", MetaKey::HardState, b"term 4").unwrap();
        assert_eq!(load(MetaKey::HardState).unwrap(), Some(b"term 4".to_vec()));
        let position = |key| dir.path().join(file_name(key));
        fs::copy(
            position(MetaKey::HardState),
            position(MetaKey::HighWatermarks),
        )
        .unwrap();
        assert!(load(MetaKey::HighWatermarks).is_err());
        fs::write(position(MetaKey::HardState), b"damaged").unwrap();
        let error = load(MetaKey::HardState).unwrap_err();
        assert!(error.to_string().contains("checksum"), "{error}");
    }
}
