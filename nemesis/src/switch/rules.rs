//! The rules that govern the switch's links, and what they have done.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Instant;

use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};
use serde::{Deserialize, Serialize};

use super::effects::{Effect, Fate, effect_of};
use super::frame::Segment;
use crate::faults::Impairment;
use crate::links::{Counted, Link, Links};

/// What was decided about the packets of one link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub packets: u64,
    pub dropped: u64,
    pub delayed: u64,
    pub duplicated: u64,
    pub corrupted: u64,
}

/// What an impairment did to one directed link. The same seed takes the same decision about the
/// nth packet, so that the number of packets tells all that was decided by chance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkReport {
    pub from: Ipv4Addr,
    pub to: Ipv4Addr,
    pub seed: u64,
    pub tally: Tally,
}

#[derive(Debug, Default)]
pub(super) struct Rules {
    cuts: Counted,
    impaired: BTreeMap<u64, Impaired>,
}

#[derive(Debug)]
struct Impaired {
    links: Links,
    state: BTreeMap<(Ipv4Addr, Ipv4Addr), LinkState>,
}

#[derive(Debug)]
struct LinkState {
    seed: u64,
    chance: ChaCha8Rng,
    effect: Box<dyn Effect>,
    tally: Tally,
}

impl Rules {
    pub fn cut(&mut self, links: &Links) {
        let count = |before: &BTreeMap<Link, u64>, link: &Link| {
            (*link, before.get(link).copied().unwrap_or(0))
        };
        let requests = links.requests.iter();
        let replies = links.replies.iter();
        self.cuts = Counted {
            requests: requests
                .map(|link| count(&self.cuts.requests, link))
                .collect(),
            replies: replies
                .map(|link| count(&self.cuts.replies, link))
                .collect(),
        };
    }

    pub fn cuts(&self) -> &Counted {
        &self.cuts
    }

    pub fn impair(&mut self, id: u64, links: &Links, impairment: Impairment, seed: u64) {
        let now = Instant::now();
        let both = links.requests.iter().chain(&links.replies);
        let state = both.map(|link| {
            let seed = seed_of(seed, link);
            let state = LinkState {
                seed,
                chance: ChaCha8Rng::seed_from_u64(seed),
                effect: effect_of(impairment, now),
                tally: Tally::default(),
            };
            ((link.from, link.to), state)
        });
        let state = state.collect();
        let links = links.clone();
        self.impaired.insert(id, Impaired { links, state });
    }

    pub fn relieve(&mut self, id: u64) -> Vec<LinkReport> {
        let lifted = self.impaired.remove(&id);
        let states = lifted.into_iter().flat_map(|impaired| impaired.state);
        states
            .map(|((from, to), state)| LinkReport {
                from,
                to,
                seed: state.seed,
                tally: state.tally,
            })
            .collect()
    }

    /// Whether each segment of this way must meet a fate of its own.
    pub fn impairs(&self, segment: &Segment) -> bool {
        let mut impaired = self.impaired.values();
        impaired.any(|impaired| concerns(&impaired.links, segment))
    }

    /// What becomes of a segment that came in now.
    pub fn judge(&mut self, segment: &Segment, bytes: usize, now: Instant) -> Fate {
        let mut fate = Fate {
            copies: 1,
            due: now,
            flipped: None,
        };
        if self.is_cut(segment) {
            fate.copies = 0;
            return fate;
        }
        for impaired in self.impaired.values_mut() {
            if !concerns(&impaired.links, segment) {
                continue;
            }
            if let Some(state) = impaired.state.get_mut(&(segment.from, segment.to)) {
                state.decide(bytes, now, &mut fate);
            }
        }
        fate
    }

    fn is_cut(&mut self, segment: &Segment) -> bool {
        let (request, reply) = ways(segment);
        let dropped = match self.cuts.requests.get_mut(&request) {
            None => self.cuts.replies.get_mut(&reply),
            found => found,
        };
        let cut = dropped.is_some();
        dropped.into_iter().for_each(|count| *count += 1);
        cut
    }
}

impl LinkState {
    /// One number is drawn a packet, whatever comes of it.
    fn decide(&mut self, bytes: usize, now: Instant, fate: &mut Fate) {
        let drawn = self.chance.next_u64();
        let before = *fate;
        self.effect.decide(drawn, bytes, now, fate);
        let tally = &mut self.tally;
        tally.packets += 1;
        tally.dropped += u64::from(fate.copies == 0);
        tally.delayed += u64::from(fate.copies > 0 && fate.due > before.due);
        tally.duplicated += u64::from(fate.copies > before.copies);
        tally.corrupted += u64::from(fate.flipped != before.flipped);
    }
}

fn ways(segment: &Segment) -> (Link, Link) {
    let way = |port| Link {
        from: segment.from,
        to: segment.to,
        port,
    };
    (way(segment.to_port), way(segment.from_port))
}

fn concerns(links: &Links, segment: &Segment) -> bool {
    let (request, reply) = ways(segment);
    links.requests.contains(&request) || links.replies.contains(&reply)
}

/// One number for each directed pair of addresses.
fn seed_of(seed: u64, link: &Link) -> u64 {
    let pair = u64::from(u32::from(link.from)) << 32 | u64::from(u32::from(link.to));
    seed ^ pair.wrapping_mul(0x9e37_79b9_7f4a_7c15)
}
