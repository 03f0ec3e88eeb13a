//! Finds the running executable, also after its file was replaced, as by `cargo install`.
//!
//! The link in `/proc` always works, but a process that is started through it is named `exe` in `ps`
//! and `top`. The file's own path is therefore used for as long as it has one.

use std::io;
use std::path::{Path, PathBuf};

const OWN_PROCESS: &str = "/proc/self";

/// Returns a path with which this process, or a fork of it in any namespace, can run this executable.
pub fn running_exe() -> PathBuf {
    own_path().unwrap_or_else(|| Path::new(OWN_PROCESS).join("exe"))
}

/// Like [`running_exe`], but the path also works for another program, such as a shell, that has the
/// same `/proc`.
///
/// # Errors
/// If `/proc` is not mounted.
pub fn running_exe_for_others() -> io::Result<PathBuf> {
    match own_path() {
        Some(path) => Ok(path),
        None => Ok(Path::new(OWN_PROCESS).canonicalize()?.join("exe")),
    }
}

/// The kernel appends ` (deleted)` to the path of a file that was replaced, so that path does not exist.
fn own_path() -> Option<PathBuf> {
    std::env::current_exe().ok().filter(|path| path.exists())
}
