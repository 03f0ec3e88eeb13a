//! Spaces operations as a Poisson process.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// Returns when the operation after the one due at `due_ns` is due.
///
/// The schedule catches up by at most 10 ms. That compensates for timer granularity without causing
/// a burst after an outage.
pub fn next_due_ns(due_ns: u64, now_ns: u64, rate: f64, rng: &mut ChaCha8Rng) -> u64 {
    due_ns.max(now_ns.saturating_sub(10_000_000)) + gap_ns(rate, rng)
}

/// Returns an exponentially distributed interval for `rate` operations per second.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a gap is positive and bounded to a minute"
)]
fn gap_ns(rate: f64, rng: &mut ChaCha8Rng) -> u64 {
    if !rate.is_finite() {
        return 0;
    }
    let uniform: f64 = rng.random_range(f64::MIN_POSITIVE..1.0);
    let seconds = -uniform.ln() / rate.max(1e-3);
    (seconds.min(60.0) * 1e9) as u64
}
