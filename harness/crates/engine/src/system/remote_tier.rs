//! The remote tier of a cluster (KIP-405), as a target of storage faults.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use anyhow::Context;
use plimsoll_nemesis::disk::{Disk, DiskConfig};
use plimsoll_nemesis::faults::DataLoss;
use plimsoll_nemesis::inject::{Storage, Target};
use plimsoll_nemesis::lab::Netns;

use super::Supervisor;
use super::machine::disk_server;

/// A directory that all nodes share, on a fault-injecting file system. It has no process.
#[derive(Clone)]
pub(super) struct RemoteTier {
    disk: Arc<Disk>,
    nodes: Vec<Supervisor>,
}

impl RemoteTier {
    /// Mounts `dir` for the nodes that have these supervisors.
    pub fn mount(dir: &Path, nodes: Vec<Supervisor>) -> anyhow::Result<Self> {
        fs::create_dir_all(dir)?;
        let config = DiskConfig {
            is_remote: true,
            ..DiskConfig::default()
        };
        let disk = Disk::mount(disk_server()?, dir, &config);
        let disk = disk.with_context(|| format!("mounting {}", dir.display()))?;
        Ok(Self {
            disk: Arc::new(disk),
            nodes,
        })
    }
}

impl Target for RemoteTier {
    fn pids(&self) -> Vec<i32> {
        Vec::new()
    }

    fn is_running(&self) -> bool {
        true
    }

    fn addr(&self) -> Ipv4Addr {
        Ipv4Addr::UNSPECIFIED
    }

    fn netns(&self) -> Option<Netns> {
        None
    }

    fn expect_down(&mut self) {}

    fn wait_for_exit(&mut self, _: Duration) -> io::Result<bool> {
        Ok(true)
    }

    fn restart(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn storage(&self) -> Option<Storage> {
        Some(Storage {
            disks: vec![Arc::clone(&self.disk)],
            ..Storage::default()
        })
    }

    /// The tier is storage of every node, so an exit of any may be its reaction.
    fn mark_damaged(&mut self, _: DataLoss) {
        self.nodes.iter().for_each(Supervisor::mark_damaged);
    }
}
