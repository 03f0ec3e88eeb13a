//! Atomic file replacement. Readers see either the old or the new contents, even after a power
//! failure.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Atomically replaces the contents of `path` with `bytes`.
///
/// # Errors
/// If writing, syncing or renaming fails. The message includes `path`.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with(path, |file| file.write_all(bytes))
}

/// Like [`replace`], but calls `write` to produce the contents.
///
/// # Errors
/// If `write`, syncing or renaming fails.
pub fn replace_with(
    path: &Path,
    write: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let temporary = path.with_file_name(format!(".{name}.new"));
    let written = File::create(&temporary).and_then(|mut file| {
        write(&mut file)?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    });
    written.map_err(|e| {
        // Free the space, because the disk may be full.
        let _ = fs::remove_file(&temporary);
        io::Error::new(e.kind(), format!("cannot write {}: {e}", path.display()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_names_the_path_and_removes_the_temporary_file() {
        let dir = tempfile::tempdir().expect("create a directory");
        let error = replace(&dir.path().join("gone/a.json"), b"").expect_err("missing directory");
        assert!(error.to_string().contains("gone/a.json"), "{error}");
        // The write succeeds, but renaming over a directory fails.
        let taken = dir.path().join("taken");
        fs::create_dir(&taken).expect("write test data");
        assert!(replace(&taken, b"x").is_err());
        assert_eq!(fs::read_dir(dir.path()).expect("exists").count(), 1);
    }
}
