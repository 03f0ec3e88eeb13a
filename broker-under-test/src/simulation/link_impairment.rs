//! Link impairments as seen through TCP, which turns packet loss and reordering into delay.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

const MS: u64 = 1_000_000;
/// The minimum TCP retransmission timeout on Linux. It doubles with each retry (RFC 6298).
const RETRY_NS_MIN: u64 = 200 * MS;
const RETRIES_MAX: u32 = 8;
/// The denominator of packet ratios.
const RATIO_DENOMINATOR: u32 = 10_000;

/// A fault that degrades a link without blocking it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkImpairment {
    /// Adds a uniformly distributed delay.
    Delay {
        /// Mean delay in nanoseconds.
        mean_ns: u64,
        /// Maximum deviation from the mean in nanoseconds.
        jitter_ns: u64,
    },
    /// Drops or corrupts this many packets per 10,000.
    Loss(u32),
    /// Delays some packets so that they arrive out of order.
    Reorder {
        /// Number of delayed packets per 10,000.
        share: u32,
        /// Delay in nanoseconds.
        delay_ns: u64,
    },
    /// Limits the bandwidth, in bits/s.
    Bandwidth(u64),
    /// Alternates between up and down, starting with up.
    Flapping {
        /// Duration of each up phase in nanoseconds.
        up_ns: u64,
        /// Duration of each down phase in nanoseconds.
        down_ns: u64,
    },
}

impl LinkImpairment {
    /// Returns the extra delay for a message of size `bytes`. `since` is the virtual time at which
    /// the impairment started. All times are in nanoseconds.
    pub(crate) fn extra_delay_ns(
        self,
        rng: &mut ChaCha8Rng,
        now: u64,
        since: u64,
        bytes: u64,
    ) -> u64 {
        match self {
            LinkImpairment::Delay {
                mean_ns: delay_ns,
                jitter_ns,
            } => delay_ns.saturating_sub(jitter_ns) + rng.random_range(0..=2 * jitter_ns),
            LinkImpairment::Loss(share) => {
                let mut waited = 0;
                let mut retry = RETRY_NS_MIN;
                for _ in 0..RETRIES_MAX {
                    if !rng.random_ratio(share.min(RATIO_DENOMINATOR), RATIO_DENOMINATOR) {
                        break;
                    }
                    waited += retry;
                    retry *= 2;
                }
                waited
            }
            // TCP delivers in order, so the whole message waits for the delayed packet.
            LinkImpairment::Reorder { share, delay_ns } => {
                u64::from(rng.random_ratio(share.min(RATIO_DENOMINATOR), RATIO_DENOMINATOR))
                    * delay_ns
            }
            LinkImpairment::Bandwidth(bits_per_s) => bytes * 8 * 1_000 * MS / bits_per_s.max(1),
            LinkImpairment::Flapping { up_ns, down_ns } => {
                let phase = (now - since) % (up_ns + down_ns).max(1);
                match phase.checked_sub(up_ns) {
                    None => 0,
                    // The first retransmission after the link comes back up succeeds.
                    Some(_) => up_ns + down_ns - phase + rng.random_range(0..RETRY_NS_MIN),
                }
            }
        }
    }
}
