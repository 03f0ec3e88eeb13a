//! Carries out control requests and verifies their effect through the mount.
//!
//! The state is never locked during a probe or a cache invalidation, which both wait for requests.

use std::collections::HashMap;
use std::io;
use std::io::ErrorKind::{NotFound, UnexpectedEof};
use std::path::PathBuf;
use std::sync::mpsc;

use fuser::INodeNo;
use glob::Pattern;
use nix::libc::{EIO, ENOSPC};
use serde::Serialize;
use serde_json::Value;

use super::faults::{SLOW_SYNC, SLOW_WRITE};
use super::mount::Mount;
use super::{Event, probe};
use crate::model::{Model, ROOT};
use crate::protocol::Request;
use crate::{DiskFault, FlippedBit, Truncation};

/// The number of files that are checked through the mount after a power loss or a wipe.
const VERIFIED_FILES_MAX: usize = 32;

/// A running application can overwrite or delete the chosen file before the damage is verified.
const DAMAGE_ATTEMPTS: u64 = 5;

pub(super) fn handle(
    line: &str,
    mount: &mut Option<Mount>,
    events: &mpsc::Sender<Event>,
) -> io::Result<Value> {
    match (serde_json::from_str(line)?, &*mount) {
        (Request::Mount { dir, config }, None) => {
            let action = format!("mount a file system on {}", dir.display());
            let result = Mount::new(&dir, config, events.clone());
            encode(&action, result.map(|mounted| *mount = Some(mounted)))
        }
        (Request::CutPower, Some(mount)) => {
            mount.state.lock().model.cut_power();
            Ok(Value::Null)
        }
        (Request::RestorePower, Some(mount)) => encode(
            "discard unsynced data",
            mount.replace_content(Model::restore_power),
        ),
        (Request::Wipe { keep }, Some(mount)) => encode(
            "wipe the disk",
            mount.replace_content(|model| model.wipe(&keep)),
        ),
        (Request::Inject(fault), Some(mount)) => {
            encode("inject the disk fault", mount.inject(fault))
        }
        (Request::Heal(fault), Some(mount)) => Ok(mount.state.lock().faults.heal(fault).into()),
        (Request::FlipBit { patterns, seed }, Some(mount)) => {
            encode("flip a bit", mount.flip_bit(&patterns, seed))
        }
        (Request::Truncate { patterns, seed }, Some(mount)) => {
            encode("truncate a file", mount.truncate(&patterns, seed))
        }
        (Request::Contains(name), Some(mount)) => {
            Ok(mount.state.lock().model.contains(&name).into())
        }
        (request, _) => Err(io::Error::other(format!("unexpected request: {request:?}"))),
    }
}

fn encode(action: &str, result: io::Result<impl Serialize>) -> io::Result<Value> {
    let value = result.map_err(|error| io::Error::other(format!("cannot {action}: {error}")))?;
    Ok(serde_json::to_value(value)?)
}

impl Mount {
    /// Runs a change that bypasses the kernel, and makes the kernel drop everything it has cached.
    fn replace_content<T>(
        &self,
        change: impl FnOnce(&mut Model) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut state = self.state.lock();
        let names = state.model.cached_root_names();
        let before = state.model.regular_files()?;
        let outcome = change(&mut state.model)?;
        let after = state.model.regular_files()?;
        drop(state);
        // Invalidating an entry drops its subtree. New lookups get new inodes without cached pages.
        for name in names {
            ignore_uncached(self.notifier.inval_entry(INodeNo(ROOT), &name))?;
        }
        ignore_uncached(self.notifier.inval_inode(INodeNo(ROOT), 0, 0))?;
        self.verify_sizes(before, &after.into_iter().collect())?;
        Ok(outcome)
    }

    /// Checks that the mount shows the new size of files that have changed or disappeared.
    fn verify_sizes(
        &self,
        before: Vec<(PathBuf, u64)>,
        after: &HashMap<PathBuf, u64>,
    ) -> io::Result<()> {
        let (paths, expected): (Vec<_>, Vec<_>) = before
            .into_iter()
            .filter(|(path, size)| after.get(path) != Some(size) && path.to_str().is_some())
            .map(|(path, _)| (self.dir.join(&path), after.get(&path).copied()))
            .take(VERIFIED_FILES_MAX)
            .unzip();
        let seen = probe::sizes(paths.clone())?;
        if seen == expected {
            return Ok(());
        }
        Err(io::Error::other(format!(
            "{paths:?} have the sizes {seen:?} instead of {expected:?}; stop every process that uses the directory first"
        )))
    }

    fn inject(&self, fault: DiskFault) -> io::Result<String> {
        self.state.lock().faults.inject(fault);
        self.verify_fault(fault)
            .inspect_err(|_| self.state.lock().faults.cancel(fault))
    }

    fn verify_fault(&self, fault: DiskFault) -> io::Result<String> {
        let outcome = probe::write(&self.dir)?;
        let full = outcome.free_blocks == 0;
        match (fault, outcome.write_errno) {
            (DiskFault::IoError, Some(EIO)) if outcome.sync_errno == Some(EIO) => {
                Ok("a write and an fsync failed with EIO".to_owned())
            }
            (DiskFault::Full, Some(ENOSPC)) if full => {
                Ok("a write failed with ENOSPC, and statfs reported no free space".to_owned())
            }
            // An overlapping I/O error takes precedence over ENOSPC.
            (DiskFault::Full, Some(EIO)) if full => Ok("statfs reported no free space".to_owned()),
            (DiskFault::Slow, _) if outcome.elapsed >= SLOW_WRITE + SLOW_SYNC => Ok(format!(
                "a write and an fsync took {} ms",
                outcome.elapsed.as_millis()
            )),
            _ => Err(io::Error::other(format!(
                "{fault:?} had no effect: {outcome:?}"
            ))),
        }
    }

    /// Goes through the mount, so that the kernel drops the cached pages. Nothing is cut while writes fail.
    fn truncate(&self, patterns: &[String], seed: u64) -> io::Result<Option<Truncation>> {
        let patterns = parse_patterns(patterns)?;
        for attempt in 0..DAMAGE_ATTEMPTS {
            let seed = seed.wrapping_add(attempt);
            let chosen = self.state.lock().model.choose_truncation(&patterns, seed)?;
            let Some(chosen) = chosen else { break };
            if probe::truncate(self.dir.join(&chosen.path), chosen.size)? {
                return Ok(Some(chosen));
            }
        }
        Ok(None)
    }

    fn flip_bit(&self, patterns: &[String], seed: u64) -> io::Result<Option<FlippedBit>> {
        let patterns = parse_patterns(patterns)?;
        self.state.lock().keep_cache = false;
        let result = self.flip_until_visible(&patterns, seed);
        self.state.lock().keep_cache = true;
        result
    }

    fn flip_until_visible(
        &self,
        patterns: &[Pattern],
        seed: u64,
    ) -> io::Result<Option<FlippedBit>> {
        for attempt in 0..DAMAGE_ATTEMPTS {
            let target = self
                .state
                .lock()
                .model
                .choose_bit(patterns, seed.wrapping_add(attempt))?;
            let Some(target) = target else {
                return Ok(None);
            };
            let read_byte = || probe::read_byte(self.dir.join(&target.path), target.offset);
            // Opening the file flushes its dirty mapped pages, which would overwrite the flip.
            read_byte()?;
            let flipped = self.state.lock().model.flip(&target);
            match flipped {
                Ok(byte) if read_byte()? == Some(byte) => return Ok(Some(target)),
                Ok(_) => {}
                Err(error) if matches!(error.kind(), NotFound | UnexpectedEof) => {}
                Err(error) => return Err(error),
            }
        }
        Err(io::Error::other(format!(
            "the application overwrote each of {DAMAGE_ATTEMPTS} flipped bits at once"
        )))
    }
}

fn parse_patterns(patterns: &[String]) -> io::Result<Vec<Pattern>> {
    let patterns: Result<_, _> = patterns.iter().map(|text| Pattern::new(text)).collect();
    patterns.map_err(io::Error::other)
}

fn ignore_uncached(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| {
        if error.kind() == NotFound {
            Ok(())
        } else {
            Err(error)
        }
    })
}
