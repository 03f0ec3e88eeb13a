//! Measures and limits the memory use of the soak process.

use procfs_core::FromRead;
use procfs_core::process::Status;

/// Returns freed heap memory to the operating system. Parsing one large verdict would otherwise
/// inflate the process for the rest of the soak.
pub(crate) fn release_unused() {
    #[cfg(target_env = "gnu")]
    // SAFETY: `malloc_trim` is thread-safe and releases only memory that is already free.
    unsafe {
        nix::libc::malloc_trim(0);
    }
}

/// Returns this process's resident set size in KiB, or 0 if `/proc` is unavailable.
pub(crate) fn rss_kib() -> u64 {
    let status = Status::from_file("/proc/self/status").ok();
    status.and_then(|status| status.vmrss).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_resident_set_size() {
        assert!(rss_kib() > 100);
    }
}
