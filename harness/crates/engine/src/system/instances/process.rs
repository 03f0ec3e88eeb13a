//! The interface to whatever runs an instance.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::ExitStatus;

use nix::sys::signal::Signal;

use super::Instance;

/// The process tree or container of an instance. Methods may block.
#[expect(
    clippy::missing_errors_doc,
    reason = "every error is a harness failure"
)]
pub trait InstanceProcess: Send {
    /// Starts an incarnation, and returns its IP address unless it shares the host's.
    fn start(&mut self, instance: &Instance, incarnation: u64) -> io::Result<Option<Ipv4Addr>>;
    /// Returns the IDs of the live processes.
    fn pids(&self) -> Vec<i32>;
    /// Sends a signal to all processes.
    fn signal(&mut self, signal: Signal) -> io::Result<()>;
    /// Returns the exit status once all processes are gone. Unless the instance `is_stopping`, the
    /// exit of its main process kills the others.
    fn poll_exit(&mut self, is_stopping: bool) -> io::Result<Option<ExitStatus>>;
    /// Releases the processes at the end of the run.
    fn end(&mut self) {}
    /// See [`Target::freeze`](plimsoll_nemesis::inject::Target::freeze).
    fn freeze(&mut self) -> io::Result<Option<String>> {
        Ok(None)
    }
    /// Undoes [`InstanceProcess::freeze`].
    fn thaw(&mut self) -> io::Result<()> {
        Ok(())
    }
    /// Writes the output to `path`, unless it is captured there anyway.
    fn save_log(&self, _path: &Path) {}
}
