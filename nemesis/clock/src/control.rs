//! The control file: memory shared with the preload library in every process of a node.
//!
//! The layout and the drift formula must match `preload/clock.c`.

use std::fs::Permissions;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicI64, fence};
use std::sync::{Mutex, PoisonError};

use memmap2::MmapRaw;
use tempfile::{Builder, TempPath};

use crate::limits::{MAX_OFFSET_MS, RATES};
use crate::{ClockError, Reading};

/// The environment variable that holds the control file's path.
pub(crate) const VARIABLE: &str = "PLIMSOLL_CLOCK";

const TRUE_RATE: i64 = 1000;
const NS_PER_MS: i64 = 1_000_000;
/// The clock of each timeline. The first [`WALL_CLOCKS`] follow jumps.
const CLOCKS: [libc::clockid_t; 5] = [
    libc::CLOCK_REALTIME,
    libc::CLOCK_TAI,
    libc::CLOCK_MONOTONIC,
    libc::CLOCK_MONOTONIC_RAW,
    libc::CLOCK_BOOTTIME,
];
const WALL_CLOCKS: usize = 2;

#[repr(C)]
struct Layout {
    /// A sequence lock over `rate` and `timelines`: odd during a change, zero before the first.
    sequence: AtomicI64,
    rate: AtomicI64,
    /// When this changes, each process writes a report at its next clock read.
    request: AtomicI64,
    next_report: AtomicI64,
    timelines: [Timeline; CLOCKS.len()],
    reports: [Report; 256],
}

/// At host time `anchor_ns`, the node's clock was `offset_ns` ahead.
#[repr(C)]
struct Timeline {
    anchor_ns: AtomicI64,
    offset_ns: AtomicI64,
}

#[repr(C)]
struct Report {
    /// Zero while the report is incomplete.
    pid: AtomicI64,
    sequence: AtomicI64,
    wall_offset_ns: AtomicI64,
    monotonic_offset_ns: AtomicI64,
    host_span_ns: AtomicI64,
    node_span_ns: AtomicI64,
}

/// The writing side of a control file. Dropping it removes the file.
#[derive(Debug)]
pub(crate) struct Control {
    path: TempPath,
    map: MmapRaw,
    writer: Mutex<()>,
}

impl Control {
    pub(crate) fn create(dir: &Path) -> io::Result<Self> {
        let mut file = Builder::new()
            .prefix("clock-")
            .suffix(".control")
            .tempfile_in(dir)?;
        file.write_all(&[0; size_of::<Layout>()])?;
        // A node may run as another user, and it writes reports.
        file.as_file()
            .set_permissions(Permissions::from_mode(0o666))?;
        let map = MmapRaw::map_raw(file.as_file())?;
        let control = Self {
            path: file.into_temp_path(),
            map,
            writer: Mutex::new(()),
        };
        control.layout().rate.store(TRUE_RATE, SeqCst);
        Ok(control)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    fn layout(&self) -> &Layout {
        // SAFETY: The mapping is page-aligned, has the size of `Layout` and lives as long as `self`.
        // `Layout` holds only atomic integers, so other processes may write to it.
        unsafe { &*self.map.as_ptr().cast() }
    }

    pub(crate) fn jump(&self, offset_ms: i64) -> Result<(), ClockError> {
        let _writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let wall = &self.layout().timelines[..WALL_CLOCKS];
        let total_ms = offset_ms.saturating_add(wall[0].offset_ns.load(SeqCst) / NS_PER_MS);
        if total_ms.unsigned_abs() > MAX_OFFSET_MS {
            return Err(ClockError::InvalidJump(offset_ms));
        }
        self.publish(|| {
            for timeline in wall {
                timeline.offset_ns.fetch_add(offset_ms * NS_PER_MS, SeqCst);
            }
        });
        Ok(())
    }

    pub(crate) fn set_rate(&self, per_mille: u32) -> Result<(), ClockError> {
        if !RATES.contains(&per_mille) {
            return Err(ClockError::InvalidRate(per_mille));
        }
        let _writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let layout = self.layout();
        self.publish(|| {
            let old_rate = layout.rate.swap(per_mille.into(), SeqCst);
            for (timeline, clock) in layout.timelines.iter().zip(CLOCKS) {
                let now_ns = host_now_ns(clock);
                let elapsed_ns = now_ns - timeline.anchor_ns.swap(now_ns, SeqCst);
                timeline
                    .offset_ns
                    .fetch_add(drift_ns(elapsed_ns, old_rate), SeqCst);
            }
        });
        Ok(())
    }

    /// Runs `change` inside the sequence lock. The node's clock reads wait until it returns.
    fn publish(&self, change: impl FnOnce()) {
        self.layout().sequence.fetch_add(1, SeqCst);
        // Readers must see the lock before `change` reads the host's clock.
        fence(SeqCst);
        change();
        self.layout().sequence.fetch_add(1, SeqCst);
        self.request_reports();
    }

    pub(crate) fn request_reports(&self) {
        self.layout().request.fetch_add(1, SeqCst);
    }

    /// Returns the readings taken since the last change, each with its process ID.
    pub(crate) fn readings(&self) -> Vec<(i32, Reading)> {
        let sequence = self.layout().sequence.load(SeqCst);
        let reports = self.layout().reports.iter();
        reports.filter_map(|report| report.read(sequence)).collect()
    }
}

impl Report {
    fn read(&self, sequence: i64) -> Option<(i32, Reading)> {
        let pid = self.pid.load(SeqCst);
        if pid == 0 || self.sequence.load(SeqCst) != sequence {
            return None;
        }
        let node_span_ns = self.node_span_ns.load(SeqCst) as f64;
        let rate = node_span_ns / self.host_span_ns.load(SeqCst) as f64;
        let reading = Reading {
            wall_offset_ms: self.wall_offset_ns.load(SeqCst) / NS_PER_MS,
            monotonic_offset_ms: self.monotonic_offset_ns.load(SeqCst) / NS_PER_MS,
            rate_per_mille: (rate * TRUE_RATE as f64).round() as u32,
        };
        if self.pid.load(SeqCst) != pid {
            return None;
        }
        Some((i32::try_from(pid).ok()?, reading))
    }
}

fn drift_ns(elapsed_ns: i64, rate: i64) -> i64 {
    let excess = rate - TRUE_RATE;
    elapsed_ns / TRUE_RATE * excess + elapsed_ns % TRUE_RATE * excess / TRUE_RATE
}

fn host_now_ns(clock: libc::clockid_t) -> i64 {
    let mut now = libc::timespec::default();
    // SAFETY: `now` is valid for writes. The call cannot fail for the clocks in `CLOCKS`.
    unsafe { libc::clock_gettime(clock, &raw mut now) };
    std::time::Duration::new(now.tv_sec as u64, now.tv_nsec as u32).as_nanos() as i64
}
