//! Silent corruption of a single bit.

use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;

use glob::Pattern;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use walkdir::WalkDir;

use super::data::open_backing;
use super::{Model, UNDO_DIR};
use crate::FlippedBit;

impl Model {
    /// Chooses a bit in a non-empty file that matches a pattern, or in any if there is no pattern.
    pub(crate) fn choose_bit(
        &self,
        patterns: &[Pattern],
        seed: u64,
    ) -> io::Result<Option<FlippedBit>> {
        let matches = |path: &str| patterns.is_empty() || patterns.iter().any(|p| p.matches(path));
        let mut files = self.regular_files()?;
        files.retain(|(path, size)| *size > 0 && path.to_str().is_some_and(matches));
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        Ok(files.choose(&mut rng).map(|(path, size)| FlippedBit {
            path: path.clone(),
            offset: rng.random_range(0..*size),
            bit: rng.random_range(0..8),
        }))
    }

    /// Flips a bit and returns the new byte. The file is synced, so a power loss keeps the flip.
    pub(crate) fn flip(&mut self, target: &FlippedBit) -> io::Result<u8> {
        let file = open_backing(&self.root.join(&target.path))?;
        let metadata = file.metadata()?;
        let mut byte = [0];
        file.read_exact_at(&mut byte, target.offset)?;
        byte[0] ^= 1 << target.bit;
        if let Some(ino) = self.inodes.find(metadata.dev(), metadata.ino()) {
            self.sync(ino)?;
        }
        file.write_all_at(&byte, target.offset)?;
        file.set_modified(metadata.modified()?)?;
        Ok(byte[0])
    }

    /// Returns the relative path and the size of each visible regular file, sorted by path.
    pub(crate) fn regular_files(&self) -> io::Result<Vec<(PathBuf, u64)>> {
        let walk = WalkDir::new(&self.root).sort_by_file_name().into_iter();
        let mut files = Vec::new();
        for entry in walk.filter_entry(|entry| entry.depth() != 1 || entry.file_name() != UNDO_DIR)
        {
            let entry = entry?;
            if entry.file_type().is_file() {
                let path = entry
                    .path()
                    .strip_prefix(&self.root)
                    .map_err(io::Error::other)?;
                files.push((path.to_owned(), entry.metadata()?.len()));
            }
        }
        Ok(files)
    }
}
