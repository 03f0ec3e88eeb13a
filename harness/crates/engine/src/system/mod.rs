//! The system under test, and the supervision of its nodes and of client instances.

mod admin_command;
mod bounded_log;
mod instances;
mod layout;
mod lifetime;
mod log_tail;
mod machine;
mod node_set;
mod process;
mod process_group;
mod remote_tier;
mod sites;
mod supervisor;

use std::any::Any;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::Signal;
use plimsoll_nemesis::faults::FileClass;

pub use bounded_log::BoundedLog;
pub use instances::{Instance, InstanceProcess, InstanceStatus, Instances, Launch, Pipes};
pub use layout::{Layout, NodeSpec, Ports};
pub use lifetime::{die_with_thread, spawn_until_exit};
pub use log_tail::{LogNews, excerpt, exit_cause, last_error, log_tail};
pub use machine::{DISK_SERVER, MachineSetup, disk_server};
pub use node_set::{AttachedNode, NodeSet, RunningNodes};
pub use process::Node;
pub use sites::{Site, Sites, SitesError};
pub use supervisor::{Reaction, Supervisor};

/// The directory that storage faults act on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataDir {
    /// The absolute path. A file system may be mounted on it, so the node must not rename it.
    pub path: PathBuf,
    /// The subdirectories of `path` that are on disks of their own. If there are none, `path` is the only disk.
    pub disks: Vec<String>,
    /// Globs for the files with records, which `bit-flip` and `truncate` may damage. They are relative to a
    /// disk. Empty means all files.
    pub record_files: Vec<String>,
    /// The same for the other classes of file.
    pub other_files: BTreeMap<FileClass, Vec<String>>,
    /// The entries of a disk that hold cluster metadata, which `wipe` keeps. If there are none, the
    /// node is [prepared](System::prepare) again after a wipe.
    pub metadata: Vec<String>,
}

impl DataDir {
    /// Returns the absolute path of each disk.
    pub fn disk_paths(&self) -> Vec<PathBuf> {
        if self.disks.is_empty() {
            return vec![self.path.clone()];
        }
        self.disks.iter().map(|disk| self.path.join(disk)).collect()
    }
}

/// A system whose nodes run as local processes.
///
/// The engine gives each node an IP address and a directory, starts it in its own network
/// namespace, captures its output, restarts it after a kill and stops it at the end of the run. A
/// node that exits without a fault is a harness failure, unless a storage fault has hit it before.
pub trait System: Send + Sync {
    /// Returns the name and version that reports show.
    fn describe(&self) -> String;

    /// Returns the TCP ports. All nodes use the same ports, because each has its own address.
    fn ports(&self) -> Ports;

    /// Returns the command that starts or restarts `node`. It must stay in the foreground.
    ///
    /// # Errors
    /// An error ends the run as a harness failure.
    fn command(&self, node: &NodeSpec, cluster: &Layout) -> anyhow::Result<Command>;

    /// Prepares a node before its first start, for example by writing its configuration file.
    ///
    /// # Errors
    /// An error ends the run as a harness failure.
    fn prepare(&self, _node: &NodeSpec, _cluster: &Layout) -> anyhow::Result<()> {
        Ok(())
    }

    /// Returns where the node stores its data. Storage faults are refused without it.
    fn data_dir(&self, _node: &NodeSpec) -> Option<DataDir> {
        None
    }

    /// Returns the directory that all nodes use as their remote tier, if they have one. Faults can hit it
    /// as the target `tier`.
    fn remote_tier(&self) -> Option<PathBuf> {
        None
    }

    /// Returns the signal that requests a graceful shutdown.
    fn stop_signal(&self) -> Signal {
        Signal::SIGTERM
    }

    /// Returns how long the cluster may take to become ready, including the workload's setup
    /// requests. The default is 60 s.
    fn start_limit(&self) -> Duration {
        Duration::from_secs(60)
    }

    /// Returns whether each node has [its name](NodeSpec::name) as its host name, which all nodes
    /// and clients can resolve. The default is true. Nodes outside the lab never have host names.
    fn has_host_names(&self) -> bool {
        true
    }

    /// Returns how long after a start an unexpected exit is retried instead of failing the run.
    fn start_retry_window(&self) -> Duration {
        Duration::ZERO
    }

    /// Runs once, after all nodes but the spares have been spawned and before any client connects.
    /// The nodes may not serve yet.
    ///
    /// Form the cluster here with [`Node::run_until_success`], or start a background service such as
    /// a failover manager. The returned guard is dropped before the nodes are stopped. Without a
    /// service, return `Box::new(())`.
    ///
    /// # Errors
    /// An error ends the run as a harness failure.
    fn after_start(&self, _nodes: &[Node]) -> anyhow::Result<Box<dyn Any>> {
        Ok(Box::new(()))
    }

    /// Returns the log files that a node writes in addition to stdout and stderr.
    fn logs(&self, _node: &NodeSpec) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Returns the directory of a partition's segments, if they are in Kafka's format.
    fn partition_dir(&self, _node: &NodeSpec, _topic: &str, _partition: i32) -> Option<PathBuf> {
        None
    }
}
