//! Returns freed memory to the operating system.
//!
//! By default, glibc raises its mmap threshold to the size of the largest freed block. After a
//! burst of large requests, each thread's arena then retains far more than `--memory-limit` allows.
//! Small blocks freed by closed connections also stay resident until the heap is trimmed.

use std::time::Duration;

/// Interval between heap trims.
const TRIM_INTERVAL: Duration = Duration::from_secs(5);

/// Allocations of at least this size use `mmap` and are unmapped when freed.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const MMAP_THRESHOLD_BYTES: i32 = 256 << 10;

/// Fixes glibc's mmap threshold so that large blocks are released when freed.
pub(crate) fn set_mmap_threshold() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        use nix::libc::{M_MMAP_THRESHOLD, mallopt};
        // SAFETY: `mallopt` takes no pointers and sets the parameter under the allocator's lock.
        let is_set = unsafe { mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES) } == 1;
        if !is_set {
            tracing::warn!(
                "cannot set the allocator's mmap threshold; memory use may be higher than usual"
            );
        }
    }
}

/// Trims the heap periodically until the task is canceled.
pub(crate) async fn trim_periodically() {
    loop {
        tokio::time::sleep(TRIM_INTERVAL).await;
        // Trimming blocks for milliseconds. A failure is harmless because the next trim retries.
        let _failed = tokio::task::spawn_blocking(trim).await;
    }
}

fn trim() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: `malloc_trim` takes no pointers and releases only unused pages, under its own locks.
    let _had_any = unsafe { nix::libc::malloc_trim(0) };
}
