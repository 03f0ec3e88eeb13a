//! Measures and limits the memory use of the soak process.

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
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    parse(&status).unwrap_or(0)
}

fn parse(status: &str) -> Option<u64> {
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_resident_set_size() {
        assert!(rss_kib() > 100);
        assert_eq!(parse("Name:\tx\nVmRSS:\t  1234 kB\n"), Some(1234));
        assert_eq!(parse("Name:\tx\n"), None);
    }
}
