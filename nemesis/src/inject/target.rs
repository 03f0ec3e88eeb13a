//! The interface through which a nemesis controls a node.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::clock::Clock;
use crate::disk::Disk;
use crate::faults::{DataLoss, FileClass};
use crate::lab::Netns;

/// The fault-injecting file systems that hold a node's data.
#[derive(Clone, Default)]
pub struct Storage {
    /// One file system per data directory.
    pub disks: Vec<Arc<Disk>>,
    /// Globs for each class of file, relative to a data directory. An empty list means all files.
    pub files: BTreeMap<FileClass, Vec<String>>,
}

impl Storage {
    /// Returns the disk with the first of `partitions` that is on any, or else all disks.
    ///
    /// # Errors
    /// Fails if a file system does not respond.
    pub fn disks_with_replica(&self, partitions: &[String]) -> io::Result<Vec<Arc<Disk>>> {
        disks_with_replica(&self.disks, partitions, has_entry)
    }

    /// Erases the disk with one of `partitions`, except for the entries to `keep`.
    ///
    /// # Errors
    /// Fails if a file system does not respond.
    pub fn erase(&self, partitions: &[String], keep: &[String]) -> io::Result<DataDestroyed> {
        let wipe = |disk: &Arc<Disk>| disk.wipe(keep).map_err(io::Error::other);
        erase_disk_with_replica(&self.disks, partitions, has_entry, wipe)
    }
}

fn has_entry(disk: &Arc<Disk>, name: &str) -> io::Result<bool> {
    disk.contains(name).map_err(io::Error::other)
}

/// Returns the one of a node's `disks` that `contains` the directory of the first of `partitions` that is on
/// any. If the node has none of them, all its disks count as one.
fn disks_with_replica<D: Clone>(
    disks: &[D],
    partitions: &[String],
    contains: impl Fn(&D, &str) -> io::Result<bool>,
) -> io::Result<Vec<D>> {
    if disks.len() == 1 {
        return Ok(disks.to_vec());
    }
    for partition in partitions {
        for disk in disks {
            if contains(disk, partition)? {
                return Ok(vec![disk.clone()]);
            }
        }
    }
    Ok(disks.to_vec())
}

/// The data that [`Target::erase`] removes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Erase<'a> {
    /// The stored records on [the disk with](erase_disk_with_replica) one of these partitions. Cluster
    /// metadata counts as being on a separate disk.
    Records(&'a [String]),
    /// All of that disk, which is then formatted again. Without partitions, it is every disk.
    Disk(&'a [String]),
    /// The node's container, with everything that is not on a named volume or a bind mount.
    Container,
}

/// The effect of a fault on one node's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataDestroyed {
    /// The number of bytes, if it was measured.
    pub bytes: Option<u64>,
    /// The partitions whose records are known to be intact.
    pub spared: Vec<String>,
    /// A phrase that follows the node's name, such as `lost 512 bytes`.
    pub evidence: String,
}

/// Erases the disk with the first of `partitions` that is on any, or else all disks. `erase` returns the
/// bytes that it removed.
///
/// # Errors
/// Fails if `contains` or `erase` does.
pub fn erase_disk_with_replica<D: Clone>(
    disks: &[D],
    partitions: &[String],
    contains: impl Fn(&D, &str) -> io::Result<bool>,
    erase: impl FnMut(&D) -> io::Result<u64>,
) -> io::Result<DataDestroyed> {
    let hit = disks_with_replica(disks, partitions, &contains)?;
    let bytes = hit.iter().map(erase).sum::<io::Result<u64>>()?;
    let mut spared = Vec::new();
    for disk in disks {
        for partition in partitions {
            if contains(disk, partition)? {
                spared.push(partition.clone());
            }
        }
    }
    Ok(DataDestroyed {
        bytes: Some(bytes),
        spared,
        evidence: format!("had {bytes} bytes erased"),
    })
}

/// A node that faults can target.
pub trait Target: Send {
    /// Returns the IDs of the node's processes. Empty while the node is down.
    ///
    /// The IDs of a container belong to the Docker host, so use [`Target::signal`] to send signals.
    fn pids(&self) -> Vec<i32>;
    /// Returns whether a fault can act on the target now.
    fn is_running(&self) -> bool {
        !self.pids().is_empty()
    }
    /// Returns the node's IP address.
    fn addr(&self) -> Ipv4Addr;
    /// Returns the node's network namespace, if it has one that this process can enter.
    fn netns(&self) -> Option<Netns>;
    /// Returns the directory for the node's data and logs, or `None` for a container.
    fn dir(&self) -> Option<&Path> {
        None
    }
    /// Marks the node's next exit as intentional, so that it is not reported as a failure.
    fn expect_down(&mut self);
    /// Waits until all processes have exited and are reaped. Returns `false` on timeout.
    ///
    /// # Errors
    /// Fails if the state of the processes cannot be read.
    fn wait_for_exit(&mut self, timeout: Duration) -> io::Result<bool>;
    /// Starts the node after it has exited.
    ///
    /// # Errors
    /// Fails if the node cannot be started.
    fn restart(&mut self) -> io::Result<()>;
    /// Sends a signal to all processes of the node.
    ///
    /// # Errors
    /// Fails if the signal is invalid or cannot be delivered.
    fn signal(&mut self, signal: i32) -> io::Result<()> {
        let send = |pid| match self::signal(pid, signal) {
            // The process has already exited.
            Err(e) if e.raw_os_error() == Some(libc::ESRCH) => Ok(()),
            other => other,
        };
        self.pids().into_iter().try_for_each(send)
    }
    /// Pauses the node without signals and returns the evidence, or `None` to request SIGSTOP
    /// instead.
    ///
    /// # Errors
    /// Fails if the pause cannot be applied or verified.
    fn freeze(&mut self) -> io::Result<Option<String>> {
        Ok(None)
    }
    /// Resumes the node after [`Target::freeze`].
    ///
    /// # Errors
    /// Fails if the node remains paused.
    fn thaw(&mut self) -> io::Result<()> {
        Ok(())
    }
    /// Returns the signal that requests a controlled shutdown.
    fn stop_signal(&self) -> i32 {
        libc::SIGTERM
    }
    /// Returns the file systems that storage faults act on, if they are mounted.
    fn storage(&self) -> Option<Storage> {
        None
    }
    /// Returns the clock that clock faults act on, if the node was started with one.
    fn clock(&self) -> Option<Arc<Clock>> {
        None
    }
    /// Removes data while the node is down.
    ///
    /// # Errors
    /// Fails if the data cannot be removed, or the target has none.
    fn erase(&mut self, _scope: Erase<'_>) -> io::Result<DataDestroyed> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Declares that a fault has hit the node's storage. From now on, an exit is a result of the
    /// test and not a harness failure: it is recorded, and the node is restarted.
    fn mark_damaged(&mut self, _loss: DataLoss) {}
    /// Keeps a damaged node down if it exits. Calls nest.
    fn hold_restarts(&mut self) {}
    /// Undoes [`Target::hold_restarts`], and restarts the node if it has exited since.
    ///
    /// # Errors
    /// Fails if the node cannot be started.
    fn release_restarts(&mut self) -> io::Result<()> {
        Ok(())
    }
    /// Makes the node's next start use the version that the run upgrades to.
    ///
    /// # Errors
    /// Fails if the target cannot be upgraded.
    fn upgrade(&mut self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Targets by node name.
pub type Targets = BTreeMap<String, Box<dyn Target>>;

/// Returns those of `names` that have a running process.
pub(super) fn running(names: &[String], targets: &Targets) -> Vec<String> {
    let is_running = |name: &&String| targets.get(*name).is_some_and(|t| t.is_running());
    names.iter().filter(is_running).cloned().collect()
}

pub(super) fn signal(pid: i32, signal: i32) -> io::Result<()> {
    Ok(kill(Pid::from_raw(pid), Signal::try_from(signal)?)?)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[test]
    fn erasing_one_disk_spares_the_partitions_on_the_others() {
        let contents = RefCell::new([vec!["log-0"], vec!["log-1", "log-2"]]);
        let contains = |disk: &usize, name: &str| Ok(contents.borrow()[*disk].contains(&name));
        let erase =
            |disk: &usize| Ok(std::mem::take(&mut contents.borrow_mut()[*disk]).len() as u64);
        let partitions = ["log-1", "log-0", "log-2"].map(str::to_owned);
        let destroyed = erase_disk_with_replica(&[0, 1], &partitions, contains, erase).unwrap();
        assert_eq!(destroyed.bytes, Some(2));
        assert_eq!(destroyed.spared, ["log-0"]);
    }
}
