//! Stateless impairments that affect a percentage of packets: loss, duplication, corruption and
//! reordering.

use std::time::{Duration, Instant};

use super::effect::{Effect, PacketAction, halves};
use crate::faults::{Percent, Reorder};

#[derive(Debug)]
pub(super) struct Loss(pub Percent);
#[derive(Debug)]
pub(super) struct Duplicate(pub Percent);
#[derive(Debug)]
pub(super) struct Corrupt(pub Percent);

impl Effect for Loss {
    fn decide(&mut self, random: u64, _bytes: usize, _now: Instant, action: &mut PacketAction) {
        if self.0.selects(halves(random).0) {
            action.copies = 0;
        }
    }
}

impl Effect for Duplicate {
    fn decide(&mut self, random: u64, _bytes: usize, _now: Instant, action: &mut PacketAction) {
        if self.0.selects(halves(random).0) {
            action.copies *= 2;
        }
    }
}

impl Effect for Corrupt {
    fn decide(&mut self, random: u64, _bytes: usize, _now: Instant, action: &mut PacketAction) {
        let (sample, bit) = halves(random);
        if self.0.selects(sample) {
            action.flipped = Some(bit);
        }
    }
}

impl Effect for Reorder {
    fn decide(&mut self, random: u64, _bytes: usize, _now: Instant, action: &mut PacketAction) {
        if self.percent.selects(halves(random).0) {
            action.due += Duration::from_millis(u64::from(self.late_ms));
        }
    }
}
