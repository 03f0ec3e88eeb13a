//! Chooses where to damage a file, and corrupts a single bit silently.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use glob::Pattern;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use walkdir::WalkDir;

use super::data::open_backing;
use super::{Model, UNDO_DIR};
use crate::{FlippedBit, Truncation};

const SCAN_BYTES: usize = 64 << 10;

impl Model {
    /// Chooses a bit in a file that matches a pattern, or in any if there is no pattern.
    pub(crate) fn choose_bit(
        &self,
        patterns: &[Pattern],
        seed: u64,
    ) -> io::Result<Option<FlippedBit>> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let file = self.choose_file(patterns, &mut rng)?;
        Ok(file.map(|(path, data_bytes)| FlippedBit {
            path,
            offset: rng.random_range(0..data_bytes),
            bit: rng.random_range(0..8),
        }))
    }

    /// Chooses where to cut a file that matches a pattern, or any if there is no pattern.
    pub(crate) fn choose_truncation(
        &self,
        patterns: &[Pattern],
        seed: u64,
    ) -> io::Result<Option<Truncation>> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let file = self.choose_file(patterns, &mut rng)?;
        Ok(file.map(|(path, data_bytes)| {
            let size = rng.random_range(0..data_bytes);
            Truncation {
                path,
                size,
                bytes_lost: data_bytes - size,
            }
        }))
    }

    /// Returns the path of a matching file that has data, and the length of that data.
    fn choose_file(
        &self,
        patterns: &[Pattern],
        rng: &mut ChaCha8Rng,
    ) -> io::Result<Option<(PathBuf, u64)>> {
        let matches = |path: &str| patterns.is_empty() || patterns.iter().any(|p| p.matches(path));
        let mut files = self.regular_files()?;
        files.retain(|(path, _)| path.to_str().is_some_and(matches));
        files.shuffle(rng);
        for (path, size) in files {
            let data_bytes = size_without_padding(&self.root.join(&path), size)?;
            if data_bytes > 0 {
                return Ok(Some((path, data_bytes)));
            }
        }
        Ok(None)
    }

    /// Returns whether the root has an entry with this name.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.root.join(name).exists()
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

/// Returns `size` without the zeros at the end of the file. Kafka's indexes are 10 MiB of mostly those.
fn size_without_padding(path: &Path, size: u64) -> io::Result<u64> {
    let file = File::open(path)?;
    let mut buffer = vec![0; SCAN_BYTES];
    let mut end = size;
    while end > 0 {
        let start = end.saturating_sub(SCAN_BYTES as u64);
        let block = &mut buffer[..(end - start) as usize];
        file.read_exact_at(block, start)?;
        if let Some(last) = block.iter().rposition(|byte| *byte != 0) {
            return Ok(start + last as u64 + 1);
        }
        end = start;
    }
    Ok(0)
}
