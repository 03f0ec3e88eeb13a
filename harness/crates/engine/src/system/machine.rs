//! The file system and the clock that a node's process gets if the run has faults for them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::{fs, io};

use anyhow::Context;
use plimsoll_nemesis::clock::{self, Clock};
use plimsoll_nemesis::disk::{self, Disk, DiskConfig};
use plimsoll_nemesis::faults::{FaultGroup, FaultKind};

use super::DataDir;
use crate::usage::{UsageError, caused_by};

/// The hidden subcommand that serves a fault-injecting file system.
pub const DISK_SERVER: &str = "disk-server";

/// Returns the command that serves a fault-injecting file system on this machine.
///
/// # Errors
/// If the running executable cannot be located.
pub fn disk_server() -> anyhow::Result<Command> {
    let mut server = Command::new(crate::enter::own_exe()?);
    server.arg(DISK_SERVER);
    Ok(server)
}

/// The parts of a node's machine that faults can act on. The default has none, and costs nothing.
#[derive(Clone, Debug, Default)]
pub struct MachineSetup {
    /// Mounts a fault-injecting file system on each data directory.
    pub disk: Option<DiskConfig>,
    /// Gives each node an adjustable clock.
    pub has_clock: bool,
}

/// The file systems and clock of one node. They outlive its processes.
#[derive(Default)]
pub(super) struct Machine {
    /// By the path that each is mounted on.
    pub disks: BTreeMap<PathBuf, Arc<Disk>>,
    pub clock: Option<Arc<Clock>>,
}

impl MachineSetup {
    /// Sets up node `id`, which `command` starts. What `data` holds by now counts as synced.
    pub(super) fn build(
        &self,
        id: i32,
        dir: &Path,
        data: Option<&DataDir>,
        command: &Command,
    ) -> anyhow::Result<Machine> {
        let mut machine = Machine::default();
        if self.has_clock {
            if let Some(reason) = clock::unsupported_reason(Path::new(command.get_program())) {
                let message = format!(
                    "clock faults would have no effect: {reason}; remove them from the run"
                );
                let kinds = FaultGroup::Clock.kinds().into_iter().map(FaultKind::name);
                return Err(caused_by(kinds, UsageError(message)));
            }
            machine.clock = Some(Arc::new(Clock::create(dir)?));
        }
        if let (Some(config), Some(data)) = (&self.disk, data) {
            let config = DiskConfig {
                seed: config.seed.wrapping_add_signed(id.into()),
                ..config.clone()
            };
            for path in data.disk_paths() {
                fs::create_dir_all(&path)?;
                require_inside(&path, dir)?;
                let disk = Disk::mount(disk_server()?, &path, &config);
                let disk = disk.with_context(|| format!("mounting {}", path.display()))?;
                machine.disks.insert(path, Arc::new(disk));
            }
        }
        Ok(machine)
    }
}

/// Fails if `data` leads out of the node's directory, where a fault could destroy the user's files.
pub(super) fn require_inside(data: &Path, node_dir: &Path) -> io::Result<()> {
    let resolved = match data.canonicalize() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        resolved => resolved?,
    };
    if resolved.starts_with(node_dir.canonicalize()?) {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "the data directory is {}, and storage faults never act outside the run's directory; \
         remove the link, and use --out to put the run on that disk",
        resolved.display()
    )))
}

impl Machine {
    /// Empties `dir` except for the entries in `keep`. Returns the number of bytes removed.
    pub fn erase(&self, dir: &Path, keep: &[String]) -> io::Result<u64> {
        match self.disks.get(dir) {
            Some(disk) => disk.wipe(keep).map_err(io::Error::other),
            None => disk::erase(dir, keep),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_out_of_the_node_directory_is_refused() {
        let (node, outside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        fs::create_dir(node.path().join("data")).unwrap();
        std::os::unix::fs::symlink(outside.path(), node.path().join("link")).unwrap();
        assert!(require_inside(&node.path().join("data"), node.path()).is_ok());
        assert!(require_inside(&node.path().join("link"), node.path()).is_err());
    }
}
