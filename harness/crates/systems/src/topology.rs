//! Where the nodes of a description keep their data, and how their quorum is formed.

use std::path::{Path, PathBuf};

use plimsoll_engine::system::NodeSpec;
use serde::{Deserialize, Serialize};

/// The subdirectory for the metadata log of a broker with several log directories. If it were in one of
/// those, the failure of that disk would always stop the broker.
const METADATA_DISK: &str = "metadata";

/// The disks, tiers and quorum of a cluster. The default is one disk for each node, and a static quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topology {
    /// The number of log directories of each broker, each on a disk of its own. 0 means one.
    pub log_dirs: u16,
    /// Whether the brokers share a remote tier (KIP-405).
    pub has_remote_tier: bool,
    /// Whether voters can be added and removed (KIP-853).
    pub has_dynamic_quorum: bool,
}

impl Topology {
    /// Returns the subdirectories of the data directory of `node` that are disks. Empty if it has only one.
    pub(crate) fn disks(self, node: &NodeSpec) -> Vec<String> {
        let mut disks = self.log_disks(node);
        if !disks.is_empty() {
            disks.push(METADATA_DISK.to_owned());
        }
        disks
    }

    fn log_disks(self, node: &NodeSpec) -> Vec<String> {
        if self.log_dirs < 2 || !node.is_broker {
            return Vec::new();
        }
        Vec::from_iter((1..=self.log_dirs).map(|number| format!("disk-{number}")))
    }

    /// Returns the log directories of `node`, whose data directory is `data`.
    pub(crate) fn log_dirs(self, node: &NodeSpec, data: &Path) -> Vec<PathBuf> {
        let disks = self.log_disks(node);
        if disks.is_empty() {
            return vec![data.to_owned()];
        }
        disks.iter().map(|disk| data.join(disk)).collect()
    }

    /// Returns the directory of the metadata log of `node`, unless that is its only log directory.
    pub(crate) fn metadata_dir(self, node: &NodeSpec, data: &Path) -> Option<PathBuf> {
        (!self.disks(node).is_empty()).then(|| data.join(METADATA_DISK))
    }

    /// Returns whether `node` is formatted as one of the voters that a dynamic quorum starts with. After
    /// the loss of its disk it must not claim that place again, because it has forgotten its votes.
    pub(crate) fn is_initial_voter(self, node: &NodeSpec) -> bool {
        self.has_dynamic_quorum && node.is_controller && !node.is_spare && !node.has_lost_data
    }
}
