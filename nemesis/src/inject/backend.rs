//! The interface to the mechanisms that block links: nftables on a bridge, or the user-space switch.

use super::error::InjectError;
use crate::links::{DropCounts, Links};
use crate::switch::SwitchControl;

/// A mechanism for blocking links.
pub trait PartitionBackend: Send {
    /// Blocks exactly `links`.
    ///
    /// # Errors
    /// Fails if the rules cannot be installed.
    fn apply(&mut self, links: &Links) -> Result<(), InjectError>;
    /// Returns the installed rules and the number of packets that each has dropped.
    ///
    /// # Errors
    /// Fails if the rules cannot be read.
    fn read_back(&self) -> Result<DropCounts, InjectError>;
}

impl PartitionBackend for SwitchControl {
    fn apply(&mut self, links: &Links) -> Result<(), InjectError> {
        let blocked = self.rules().map(|mut rules| rules.block(links));
        blocked.map_err(|e| InjectError::io("blocking links", e))
    }

    fn read_back(&self) -> Result<DropCounts, InjectError> {
        let counts = self.rules().map(|rules| rules.drop_counts().clone());
        counts.map_err(|e| InjectError::io("reading drop counters", e))
    }
}
