//! Directed links between IP addresses, the unit that network faults act on.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

/// A directed link on one TCP port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Link {
    /// The source address.
    pub from: Ipv4Addr,
    /// The destination address.
    pub to: Ipv4Addr,
    /// The server's port.
    pub port: u16,
}

/// The links that a network fault affects. Each link has the direction of its packets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Links {
    /// Links matched by destination port.
    pub requests: BTreeSet<Link>,
    /// Links matched by source port.
    pub replies: BTreeSet<Link>,
}

impl Links {
    pub(crate) fn extend(&mut self, other: &Links) {
        self.requests.extend(&other.requests);
        self.replies.extend(&other.replies);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Link> {
        self.requests.iter().chain(&self.replies)
    }

    /// Returns the links that satisfy `keep`.
    pub(crate) fn filter(&self, keep: impl Fn(&Link) -> bool) -> Links {
        Links {
            requests: self.requests.iter().copied().filter(&keep).collect(),
            replies: self.replies.iter().copied().filter(keep).collect(),
        }
    }
}

/// The number of packets dropped on each blocked link.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DropCounts {
    /// Counts for [`Links::requests`].
    pub requests: BTreeMap<Link, u64>,
    /// Counts for [`Links::replies`].
    pub replies: BTreeMap<Link, u64>,
}

impl DropCounts {
    pub(crate) fn has_exactly(&self, wanted: &Links) -> bool {
        self.requests.keys().eq(wanted.requests.iter())
            && self.replies.keys().eq(wanted.replies.iter())
    }
}
