//! Applies impairments to individual packets.
//!
//! An effect depends only on the state of its link, the time, and one random number per packet.

use std::time::Instant;

use crate::faults::Impairment;
use crate::faults::impairment::{Packet, PacketAction};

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
        let packet = Packet {
            bytes,
            now,
            elapsed: now.saturating_duration_since(self.since),
            sample: random as u32,
            detail: (random >> 32) as u32,
        };
        let behavior = self.impairment.behavior();
        behavior.apply(&packet, action, &mut self.free_at);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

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
                .all(|(_, late)| (ms(80)..=ms(120)).contains(late))
        );
        assert!(actions.iter().any(|(_, late)| *late > ms(115)));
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
