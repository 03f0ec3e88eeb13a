//! Applies impairments to individual packets.
//!
//! An effect depends only on the state of its link, the time, and one random number per packet.

use std::time::{Duration, Instant};

use crate::faults::{Bandwidth, Delay, Flapping, Impairment};

/// The maximum queueing delay on a rate-limited link. Packets that would wait longer are dropped.
const WAIT_MAX: Duration = Duration::from_millis(500);

/// The action to take for one packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PacketAction {
    /// The number of copies to deliver. Zero drops the packet.
    pub copies: u32,
    pub due: Instant,
    /// A random number that selects a bit to flip.
    pub flipped: Option<u32>,
}

/// An impairment of one directed link.
#[derive(Debug)]
pub(super) struct Effect {
    impairment: Impairment,
    since: Instant,
    /// When the last packet leaves a delayed or rate-limited link.
    free_at: Instant,
}

impl Effect {
    pub fn new(impairment: Impairment, now: Instant) -> Effect {
        Effect {
            impairment,
            since: now,
            free_at: now,
        }
    }

    /// Updates `action` for a packet of `bytes` bytes. `random` is uniformly distributed.
    pub fn decide(&mut self, random: u64, bytes: usize, now: Instant, action: &mut PacketAction) {
        // The halves are independent. One selects the packet, and the other its jitter or bit.
        let (sample, detail) = (random as u32, (random >> 32) as u32);
        match self.impairment {
            Impairment::Delay(delay) => self.delay(delay, detail, action),
            Impairment::Bandwidth(limit) => self.enqueue(limit, bytes, now, action),
            Impairment::Flapping(times) if self.is_down(times, now) => action.copies = 0,
            Impairment::Loss(share) if share.percent.selects(sample) => action.copies = 0,
            Impairment::Duplicate(share) if share.percent.selects(sample) => action.copies *= 2,
            Impairment::Corrupt(share) if share.percent.selects(sample) => {
                action.flipped = Some(detail);
            }
            Impairment::Reorder(reorder) if reorder.percent.selects(sample) => {
                action.due += Duration::from_millis(reorder.late_ms.into());
            }
            Impairment::Flapping(_)
            | Impairment::Loss(_)
            | Impairment::Duplicate(_)
            | Impairment::Corrupt(_)
            | Impairment::Reorder(_) => {}
        }
    }

    /// Adds a uniformly distributed delay while preserving packet order.
    fn delay(&mut self, delay: Delay, random: u32, action: &mut PacketAction) {
        let minimum = u64::from(delay.delay_ms - delay.jitter_ms) * 1000;
        let spread = u64::from(delay.jitter_ms) * 2000;
        let micros = minimum + ((spread * u64::from(random)) >> 32);
        action.due = (action.due + Duration::from_micros(micros)).max(self.free_at);
        self.free_at = action.due;
    }

    /// Limits bandwidth with a tail-drop queue.
    fn enqueue(&mut self, limit: Bandwidth, bytes: usize, now: Instant, action: &mut PacketAction) {
        let begins = self.free_at.max(now);
        if begins - now > WAIT_MAX {
            action.copies = 0;
            return;
        }
        self.free_at = begins + limit.time_for(bytes);
        action.due += self.free_at - now;
    }

    /// A flapping link alternates between down and up, starting with down.
    fn is_down(&self, times: Flapping, now: Instant) -> bool {
        let (down_ms, up_ms) = (u128::from(times.down_ms), u128::from(times.up_ms));
        let elapsed_ms = now.saturating_duration_since(self.since).as_millis();
        elapsed_ms % (down_ms + up_ms).max(1) < down_ms
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::ChaCha8Rng;
    use rand::{Rng, SeedableRng};

    use super::*;
    use crate::faults::FaultKind;

    /// Sends a 1,000-byte packet every millisecond, and returns the action and delay of each.
    fn sent(kind: FaultKind, strength: &str, count: u64) -> Vec<(PacketAction, Duration)> {
        let impairment = Impairment::parse(kind, strength).expect("a strength");
        let start = Instant::now();
        let mut effect = Effect::new(impairment, start);
        let mut rng = ChaCha8Rng::seed_from_u64(7);
        (0..count)
            .map(|ms| {
                let now = start + Duration::from_millis(ms);
                let mut action = PacketAction {
                    copies: 1,
                    due: now,
                    flipped: None,
                };
                effect.decide(rng.next_u64(), 1000, now, &mut action);
                (action, action.due - now)
            })
            .collect()
    }

    #[test]
    fn delay_stays_within_jitter_and_preserves_order() {
        let actions = sent(FaultKind::Delay, "100ms/20ms", 2000);
        let ms = Duration::from_millis;
        assert!(
            actions
                .iter()
                .all(|(_, late)| (ms(80)..=ms(140)).contains(late))
        );
        assert!(actions.is_sorted_by_key(|(action, _)| action.due));
    }

    #[test]
    fn affects_about_the_configured_percentage() {
        let hit = |kind, touched: fn(&PacketAction) -> bool| {
            let actions = sent(kind, "10%", 10_000);
            actions.iter().filter(|(action, _)| touched(action)).count()
        };
        let counts = [
            hit(FaultKind::Loss, |action| action.copies == 0),
            hit(FaultKind::Duplicate, |action| action.copies == 2),
            hit(FaultKind::Corrupt, |action| action.flipped.is_some()),
        ];
        assert!(counts.iter().all(|n| (800..1200).contains(n)), "{counts:?}");
    }

    #[test]
    fn reorder_changes_delivery_order() {
        let actions = sent(FaultKind::Reorder, "25%/10ms", 100);
        assert!(!actions.is_sorted_by_key(|(action, _)| action.due));
    }

    #[test]
    fn rate_limit_drops_packets_when_the_queue_is_full() {
        // The offered load is 8 Mbit/s, so a quarter gets through.
        let actions = sent(FaultKind::Bandwidth, "2mbit", 8000);
        let passed = actions
            .iter()
            .filter(|(action, _)| action.copies == 1)
            .count();
        assert!((1900..2300).contains(&passed), "{passed}");
        let longest = actions.iter().map(|(_, late)| *late).max();
        assert!(longest < Some(Duration::from_millis(510)), "{longest:?}");
    }

    #[test]
    fn a_flapping_link_is_down_first_and_then_up() {
        let actions = sent(FaultKind::Flapping, "60ms/50ms", 200);
        let down: Vec<bool> = actions
            .iter()
            .map(|(action, _)| action.copies == 0)
            .collect();
        assert!(down[..50].iter().all(|down| *down) && !down[50..110].contains(&true));
        assert!(down[110] && !down[160]);
    }
}
