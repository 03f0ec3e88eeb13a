//! Measures the latency and throughput of writes during the last step of a scenario.
//!
//! The earlier steps are the warm-up. The writes are divided into consecutive parts of equal size, whose
//! differences show how noisy the measurement is.

use plimsoll_checkers::history::History;
use plimsoll_checkers::history::events::StepDone;
use plimsoll_checkers::quantile;
use serde::{Deserialize, Serialize};

const SAMPLES: usize = 5;
/// With fewer writes, a sample would mostly show where its bounds happened to fall.
const WRITES_MIN: usize = 24;
/// With fewer writes, the 99th percentile is simply the slowest one.
const P99_WRITES_MIN: usize = 100;

/// The speed of some consecutive acknowledged writes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct SpeedSample {
    /// Their median latency in milliseconds.
    pub median_ms: f64,
    /// The 99th percentile of their latency, if there were enough of them.
    pub p99_ms: Option<f64>,
    /// The rate at which they were acknowledged.
    pub records_per_s: f64,
}

#[derive(Clone, Copy)]
struct Acknowledgment {
    time_ns: u64,
    latency_ns: u64,
}

/// Returns no samples if too few writes were acknowledged. A write with acks=0 never is.
pub(crate) fn of_last_step(history: &History) -> Vec<SpeedSample> {
    let step_ends = Vec::from_iter(history.observations::<StepDone>().map(|(op, _)| op.time));
    let [.., from_ns, to_ns] = step_ends[..] else {
        return Vec::new();
    };
    let mut acknowledgments = Vec::new();
    for operation in history.operations() {
        if operation.is_write()
            && operation.invocation.acks != Some(0)
            && let Some(ack) = operation.acknowledgment()
            && (from_ns..to_ns).contains(&ack.time)
        {
            acknowledgments.push(Acknowledgment {
                time_ns: ack.time,
                latency_ns: ack.time.saturating_sub(operation.invocation.time),
            });
        }
    }
    acknowledgments.sort_by_key(|ack| ack.time_ns);
    divide(&acknowledgments, from_ns)
}

/// `acknowledgments` are in order of time, and the measurement began at `from_ns`.
fn divide(acknowledgments: &[Acknowledgment], mut from_ns: u64) -> Vec<SpeedSample> {
    let size = acknowledgments.len() / SAMPLES;
    if size < WRITES_MIN {
        return Vec::new();
    }
    let mut samples = Vec::new();
    for part in acknowledgments.chunks_exact(size) {
        let to_ns = part[size - 1].time_ns;
        samples.extend(sample(part, to_ns - from_ns));
        from_ns = to_ns;
    }
    samples
}

fn sample(part: &[Acknowledgment], elapsed_ns: u64) -> Option<SpeedSample> {
    let mut latencies_ns = Vec::from_iter(part.iter().map(|ack| ack.latency_ns));
    latencies_ns.sort_unstable();
    let quantile_ms = |q| quantile(&latencies_ns, q).map(|ns| ns as f64 / 1e6);
    Some(SpeedSample {
        median_ms: quantile_ms(0.5)?,
        p99_ms: if part.len() >= P99_WRITES_MIN {
            quantile_ms(0.99)
        } else {
            None
        },
        records_per_s: part.len() as f64 * 1e9 / elapsed_ns.max(1) as f64,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// Returns one acknowledgment per millisecond, with a stall of 100 ms before the last one.
    fn acknowledgments(count: u64) -> Vec<Acknowledgment> {
        let ack = |number: u64| Acknowledgment {
            time_ns: (number + if number == count { 100 } else { 0 }) * MS,
            latency_ns: 2 * MS,
        };
        (1..=count).map(ack).collect()
    }

    #[test]
    fn a_stall_slows_only_its_own_sample() {
        let samples = divide(&acknowledgments(500), 0);
        let rates = Vec::from_iter(samples.iter().map(|sample| sample.records_per_s));
        assert_eq!(rates, [1000.0, 1000.0, 1000.0, 1000.0, 500.0]);
        assert_eq!((samples[0].median_ms, samples[0].p99_ms), (2.0, Some(2.0)));
    }

    #[test]
    fn too_few_writes_are_not_measured() {
        assert_eq!(divide(&acknowledgments(499), 0)[0].p99_ms, None);
        assert!(divide(&acknowledgments(119), 0).is_empty());
    }
}
