//! A container as an application instance.

use std::io;
use std::net::Ipv4Addr;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use nix::sys::signal::Signal;
use plimsoll_engine::system::{Instance, InstanceProcess};
use plimsoll_nemesis::inject::Target;

use super::container::Container;
use super::docker;

pub(crate) struct ContainerInstance(pub Container);

impl InstanceProcess for ContainerInstance {
    fn start(&mut self, _: &Instance, _: u64) -> io::Result<Option<Ipv4Addr>> {
        self.0.restart()?;
        Ok(Some(self.0.addr()))
    }

    fn pids(&self) -> Vec<i32> {
        match self.0.is_running() {
            Ok(false) => Vec::new(),
            _ => self.0.pids(),
        }
    }

    fn signal(&mut self, signal: Signal) -> io::Result<()> {
        self.0.signal(signal as i32)
    }

    fn poll_exit(&mut self, _: bool) -> io::Result<Option<ExitStatus>> {
        if !self.0.wait_for_exit(Duration::ZERO)? {
            return Ok(None);
        }
        // A wait status has the exit code in its second byte.
        let code = u8::try_from(self.0.inspect()?.exit_code).unwrap_or(u8::MAX);
        Ok(Some(ExitStatus::from_raw(i32::from(code) << 8)))
    }

    fn freeze(&mut self) -> io::Result<Option<String>> {
        match self.0.freeze() {
            // The container has exited. Report that there is no process, so that the pause is
            // skipped.
            Err(_) if !self.0.is_running()? => Ok(None),
            result => result,
        }
    }

    fn thaw(&mut self) -> io::Result<()> {
        self.0.thaw()
    }

    fn save_log(&self, path: &Path) {
        let emptied = std::fs::write(path, "").map_err(anyhow::Error::from);
        if let Err(error) = emptied.and_then(|()| docker::save_log(&self.0.id(), path)) {
            say!("plimsoll: cannot save {}: {error:#}", path.display());
        }
    }
}
