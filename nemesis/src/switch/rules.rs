//! The switch's partition and impairment rules, their counters, and the base delays of links.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};
use serde::{Deserialize, Serialize};

use super::effects::Effect;
use super::frame::Segment;
use crate::faults::Impairment;
use crate::faults::impairment::PacketAction;
use crate::links::{DropCounts, Link, Links};

/// Packet counts for one impaired link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketCounts {
    /// All packets that the impairment examined.
    pub packets: u64,
    /// Packets that were dropped.
    pub dropped: u64,
    /// Packets that were delayed.
    pub delayed: u64,
    /// Packets that were duplicated.
    pub duplicated: u64,
    /// Packets in which a bit was flipped.
    pub corrupted: u64,
}

/// Statistics for one impaired link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkReport {
    /// The source address.
    pub from: Ipv4Addr,
    /// The destination address.
    pub to: Ipv4Addr,
    /// The seed that, with the packet count, reproduces every random decision.
    pub seed: u64,
    /// The packet counts.
    pub counts: PacketCounts,
}

#[derive(Debug, Default)]
pub(crate) struct Rules {
    drop_counts: DropCounts,
    impaired: BTreeMap<u64, ImpairmentRule>,
    /// The delays that apply without any fault, by source and destination.
    base_delays: BTreeMap<(Ipv4Addr, Ipv4Addr), Duration>,
}

#[derive(Debug)]
struct ImpairmentRule {
    links: Links,
    state: BTreeMap<(Ipv4Addr, Ipv4Addr), LinkState>,
}

#[derive(Debug)]
struct LinkState {
    seed: u64,
    rng: ChaCha8Rng,
    effect: Effect,
    counts: PacketCounts,
}

impl Rules {
    /// Blocks exactly `links`. Links that remain blocked keep their counters.
    pub fn block(&mut self, links: &Links) {
        let counts = |links: &BTreeSet<Link>, before: &BTreeMap<Link, u64>| {
            let count = |link: &Link| (*link, before.get(link).copied().unwrap_or(0));
            BTreeMap::from_iter(links.iter().map(count))
        };
        self.drop_counts = DropCounts {
            requests: counts(&links.requests, &self.drop_counts.requests),
            replies: counts(&links.replies, &self.drop_counts.replies),
        };
    }

    /// Returns the number of packets dropped on each blocked link.
    pub(crate) fn drop_counts(&self) -> &DropCounts {
        &self.drop_counts
    }

    /// Delays all segments from one address to another, in addition to any impairment.
    pub(crate) fn set_base_delay(&mut self, from: Ipv4Addr, to: Ipv4Addr, delay: Duration) {
        self.base_delays.insert((from, to), delay);
    }

    /// Returns the delay from one address to another without any fault.
    pub(crate) fn base_delay(&self, from: Ipv4Addr, to: Ipv4Addr) -> Duration {
        let delay = self.base_delays.get(&(from, to));
        delay.copied().unwrap_or_default()
    }

    /// Impairs `links` for fault `id`. Each directed pair of addresses gets a separate random
    /// stream derived from `seed`.
    pub fn impair(&mut self, id: u64, links: &Links, impairment: Impairment, seed: u64) {
        let now = Instant::now();
        let state = links.iter().map(|link| {
            let seed = link_seed(seed, link);
            let state = LinkState {
                seed,
                rng: ChaCha8Rng::seed_from_u64(seed),
                effect: Effect::new(impairment, now),
                counts: PacketCounts::default(),
            };
            ((link.from, link.to), state)
        });
        let state = state.collect();
        let links = links.clone();
        self.impaired.insert(id, ImpairmentRule { links, state });
    }

    /// Removes an impairment and returns its per-link statistics.
    pub fn restore(&mut self, id: u64) -> Vec<LinkReport> {
        let removed = self.impaired.remove(&id);
        let states = removed.into_iter().flat_map(|impaired| impaired.state);
        states
            .map(|((from, to), state)| LinkReport {
                from,
                to,
                seed: state.seed,
                counts: state.counts,
            })
            .collect()
    }

    /// Returns whether an impairment applies to the segment.
    pub(super) fn impairs(&self, segment: &Segment) -> bool {
        let mut impaired = self.impaired.values();
        impaired.any(|impaired| matches(&impaired.links, segment))
    }

    /// Returns the action for a segment received at `now`.
    pub(super) fn action_for(
        &mut self,
        segment: &Segment,
        bytes: usize,
        now: Instant,
    ) -> PacketAction {
        let mut action = PacketAction {
            copies: 1,
            due: now,
            flipped: None,
        };
        if self.is_blocked(segment) {
            action.copies = 0;
            return action;
        }
        for impaired in self.impaired.values_mut() {
            if !matches(&impaired.links, segment) {
                continue;
            }
            if let Some(state) = impaired.state.get_mut(&(segment.from, segment.to)) {
                state.decide(bytes, now, &mut action);
            }
        }
        action.due += self.base_delay(segment.from, segment.to);
        action
    }

    fn is_blocked(&mut self, segment: &Segment) -> bool {
        let (request, reply) = matching_links(segment);
        let dropped = match self.drop_counts.requests.get_mut(&request) {
            None => self.drop_counts.replies.get_mut(&reply),
            found => found,
        };
        let block = dropped.is_some();
        dropped.into_iter().for_each(|count| *count += 1);
        block
    }
}

impl LinkState {
    /// Applies the effect. Consumes exactly one random number per packet.
    fn decide(&mut self, bytes: usize, now: Instant, action: &mut PacketAction) {
        let random = self.rng.next_u64();
        let before = *action;
        self.effect.decide(random, bytes, now, action);
        let counts = &mut self.counts;
        counts.packets += 1;
        counts.dropped += u64::from(action.copies == 0);
        counts.delayed += u64::from(action.copies > 0 && action.due > before.due);
        counts.duplicated += u64::from(action.copies > before.copies);
        counts.corrupted += u64::from(action.flipped != before.flipped);
    }
}

fn matching_links(segment: &Segment) -> (Link, Link) {
    let link = |port| Link {
        from: segment.from,
        to: segment.to,
        port,
    };
    (link(segment.to_port), link(segment.from_port))
}

fn matches(links: &Links, segment: &Segment) -> bool {
    let (request, reply) = matching_links(segment);
    links.requests.contains(&request) || links.replies.contains(&reply)
}

/// Derives a seed for a directed pair of addresses.
fn link_seed(seed: u64, link: &Link) -> u64 {
    let pair = u64::from(u32::from(link.from)) << 32 | u64::from(u32::from(link.to));
    seed ^ pair.wrapping_mul(0x9e37_79b9_7f4a_7c15)
}
