//! A simulated TCP network. Messages arrive intact and in order on each connection, so packet-level
//! faults appear only as delay.
//!
//! A message sent over a blocked link is retransmitted and arrives after the link heals, even if
//! the sender has timed out. To model exponential backoff, the extra delay after healing is at most
//! the time that the message has already waited.

use std::collections::BTreeMap;
use std::ops::Range;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::link_impairment::LinkImpairment;
use crate::core::ids::NodeId;

const MS: u64 = 1_000_000;
/// The minimum TCP retransmission timeout on Linux.
const RETRY_NS_MIN: u64 = 200 * MS;

/// A class of traffic that uses a separate port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Plane {
    /// Traffic between clients and brokers.
    Client,
    /// Traffic between followers and leaders.
    Replication,
    /// Traffic to and between controllers.
    Controller,
    /// Admin requests, which are never blocked.
    Admin,
}

/// The location of an endpoint in the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// A node's machine, including clients that share its links.
    Node(NodeId),
    /// A separate client machine.
    External,
}

/// One direction of a network link, for one plane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    /// The sender.
    pub from: Side,
    /// The receiver.
    pub to: Side,
    /// The class of traffic.
    pub plane: Plane,
}

impl Link {
    /// Returns the link in the opposite direction.
    pub(crate) fn reversed(self) -> Self {
        Self {
            from: self.to,
            to: self.from,
            plane: self.plane,
        }
    }
}

/// The distribution of one-way message latency.
#[derive(Clone, Debug)]
pub struct Latency {
    /// Latency range of most messages, in nanoseconds.
    pub usual: Range<u64>,
    /// Optional outliers `(n, range)`: one message in `n` uses `range`, in nanoseconds.
    pub slow: Option<(u32, Range<u64>)>,
}

/// An impairment and the links that it applies to.
#[derive(Debug)]
struct ActiveImpairment {
    fault_id: u64,
    since: u64,
    links: Vec<Link>,
    impairment: LinkImpairment,
}

/// A message with its delivery properties.
#[derive(Debug)]
pub struct Envelope<T> {
    /// Approximate size in bytes.
    pub bytes: u64,
    /// Whether the message shares a connection with others on its link and must stay in order.
    pub in_order: bool,
    pub message: T,
}

#[derive(Debug)]
struct HeldMessage<T> {
    since: u64,
    link: Link,
    envelope: Envelope<T>,
}

/// The links between all machines.
#[derive(Debug)]
pub struct Network<T> {
    latency: Latency,
    /// Blocked links, each with the ID of the fault that blocks it.
    blocked: Vec<(u64, Link)>,
    impaired: Vec<ActiveImpairment>,
    /// Arrival time of the last ordered message on each link.
    last: BTreeMap<Link, u64>,
    held: Vec<HeldMessage<T>>,
}

impl<T> Network<T> {
    /// Creates a network without faults.
    pub fn new(latency: Latency) -> Self {
        Self {
            latency,
            blocked: Vec::new(),
            impaired: Vec::new(),
            last: BTreeMap::new(),
            held: Vec::new(),
        }
    }

    /// Sets the latency for future messages.
    pub fn set_latency(&mut self, latency: Latency) {
        self.latency = latency;
    }

    /// Returns whether a link currently delivers messages.
    pub fn is_open(&self, link: &Link) -> bool {
        link.from == link.to || !self.blocked.iter().any(|(_, blocked)| blocked == link)
    }

    /// Returns the message with its arrival time. If the link is blocked, holds the message until
    /// the link heals and returns `None`.
    pub fn send(
        &mut self,
        now: u64,
        rng: &mut ChaCha8Rng,
        link: Link,
        envelope: Envelope<T>,
    ) -> Option<(u64, T)> {
        if !self.is_open(&link) {
            self.held.push(HeldMessage {
                since: now,
                link,
                envelope,
            });
            return None;
        }
        if link.from == link.to {
            return Some((now, envelope.message));
        }
        let latency = match &self.latency.slow {
            Some((one_in, slow)) if rng.random_ratio(1, *one_in) => slow.clone(),
            _ => self.latency.usual.clone(),
        };
        let mut at = now + rng.random_range(latency);
        for impaired in self
            .impaired
            .iter()
            .filter(|impaired| impaired.links.contains(&link))
        {
            at += impaired
                .impairment
                .extra_delay_ns(rng, now, impaired.since, envelope.bytes);
        }
        Some((self.in_order(link, at, envelope.in_order), envelope.message))
    }

    /// Blocks links until [`Network::heal`] is called with the same `fault_id`.
    pub fn block(&mut self, fault_id: u64, links: impl IntoIterator<Item = Link>) {
        self.blocked
            .extend(links.into_iter().map(|link| (fault_id, link)));
    }

    /// Impairs links until [`Network::heal`] is called with the same `fault_id`.
    pub fn impair(
        &mut self,
        fault_id: u64,
        now: u64,
        links: Vec<Link>,
        impairment: LinkImpairment,
    ) {
        self.impaired.push(ActiveImpairment {
            fault_id,
            since: now,
            links,
            impairment,
        });
    }

    /// Removes a fault. Returns the held messages that can now be delivered, with arrival times.
    pub fn heal(&mut self, now: u64, rng: &mut ChaCha8Rng, fault_id: u64) -> Vec<(u64, T)> {
        self.blocked.retain(|(owner, _)| *owner != fault_id);
        self.impaired
            .retain(|impaired| impaired.fault_id != fault_id);
        let held = std::mem::take(&mut self.held);
        let (free, held) = held.into_iter().partition(|held| self.is_open(&held.link));
        self.held = held;
        let mut arriving = Vec::new();
        let free: Vec<HeldMessage<T>> = free;
        for HeldMessage {
            since,
            link,
            envelope,
        } in free
        {
            let waited = (now - since).max(RETRY_NS_MIN);
            let at = now + rng.random_range(0..waited);
            arriving.push((self.in_order(link, at, envelope.in_order), envelope.message));
        }
        arriving
    }

    /// Delays the arrival time `at` as needed to keep ordered messages in order.
    fn in_order(&mut self, link: Link, at: u64, in_order: bool) -> u64 {
        if !in_order {
            return at;
        }
        let last = self.last.entry(link).or_default();
        *last = at.max(*last);
        *last
    }

    /// Starts a new connection on a link. Its messages may overtake those of the old connection.
    pub(crate) fn reset_order(&mut self, link: &Link) {
        self.last.remove(link);
    }
}
