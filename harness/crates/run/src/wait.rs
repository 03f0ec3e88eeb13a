//! Waits for a child process and collects its peak memory use.

use std::io;
use std::mem::MaybeUninit;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::libc;
use nix::unistd::Pid;

/// Calls `wait4`, which reports the resource usage of a single child. `nix` does not wrap it.
/// Returns the exit status and the peak resident set size in KiB, if the child has exited.
pub fn reap(pid: Pid, blocks: bool) -> io::Result<Option<(ExitStatus, u64)>> {
    let flags = if blocks { 0 } else { libc::WNOHANG };
    let mut status = 0;
    let mut usage = MaybeUninit::<libc::rusage>::zeroed();
    loop {
        // SAFETY: both pointers are valid for writes of the types that `wait4` expects.
        match unsafe { libc::wait4(pid.as_raw(), &raw mut status, flags, usage.as_mut_ptr()) } {
            0 => return Ok(None),
            -1 => {
                let error = io::Error::last_os_error();
                if error.kind() != io::ErrorKind::Interrupted {
                    return Err(error);
                }
            }
            _ => break,
        }
    }
    // SAFETY: `usage` was zeroed, and every bit pattern is a valid `rusage`.
    let usage = unsafe { usage.assume_init() };
    let max_rss_kib = u64::try_from(usage.ru_maxrss).unwrap_or(0);
    Ok(Some((ExitStatus::from_raw(status), max_rss_kib)))
}
