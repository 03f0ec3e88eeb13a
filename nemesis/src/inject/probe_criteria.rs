//! The criteria by which probes show that an impairment is active or healed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::probe::{Arrival, ProbeLog};
use crate::faults::{Bandwidth, Impairment};

/// The time after which an overtaken probe counts as lost. It may have been waiting for ARP.
const OVERDUE: Duration = Duration::from_millis(30);
/// The time after which probes count as lost if none has arrived.
const SILENCE: Duration = Duration::from_millis(200);
/// The number of probes that must be sent before silence counts as loss.
const SILENT_PROBES_MIN: usize = 20;
/// The intended transmission time of a burst on a rate-limited link.
const BURST: Duration = Duration::from_millis(60);
const BANDWIDTH_PROBE_BYTES: usize = 1000;
const BURST_PROBES_MIN: usize = 4;
const BURST_PROBES_MAX: usize = 1000;
const BURST_BYTES_MIN: usize = BURST_PROBES_MIN * BANDWIDTH_PROBE_BYTES;
/// The interval between single probes.
const PACE: Duration = Duration::from_millis(2);
/// The maximum number of probes in flight on one link.
const RECENT_MAX: usize = 100;

/// Returns the probe payload size for an impairment.
pub(super) fn probe_bytes(impairment: &Impairment) -> usize {
    match impairment {
        Impairment::Bandwidth(_) => BANDWIDTH_PROBE_BYTES,
        _ => 0,
    }
}

/// Returns how many probes to send now: enough to observe a low rate quickly, without overloading a
/// busy machine.
pub(super) fn probes_now(impairment: &Impairment, log: &ProbeLog, now: Instant) -> usize {
    let since_last = log.sent.last().map_or(Duration::MAX, |sent| now - *sent);
    match impairment {
        Impairment::Bandwidth(limit) if since_last > limit.time_for(BURST_BYTES_MIN) + BURST => {
            burst(limit)
        }
        Impairment::Bandwidth(_) => 0,
        Impairment::Delay(_) | Impairment::Flapping(_) => usize::from(since_last >= PACE),
        _ => {
            let recent = log.sent.iter().rev().take(RECENT_MAX);
            let recent = recent.filter(|sent| now - **sent < OVERDUE).count();
            (RECENT_MAX - recent).min(4)
        }
    }
}

/// Returns the number of probes that saturates a rate-limited link for about [`BURST`].
fn burst(limit: &Bandwidth) -> usize {
    let each = limit.time_for(BANDWIDTH_PROBE_BYTES).as_nanos().max(1);
    let fits = usize::try_from(BURST.as_nanos() / each).unwrap_or(BURST_PROBES_MAX);
    fits.clamp(BURST_PROBES_MIN, BURST_PROBES_MAX)
}

/// Returns how many probes to send now on a link that should be healed.
pub(super) fn heal_probes_now(log: &ProbeLog, now: Instant) -> usize {
    let since_last = log.sent.last().map_or(Duration::MAX, |sent| now - *sent);
    usize::from(since_last >= PACE)
}

/// Describes the evidence that the impairment is active, or returns `None` if there is none yet.
pub(super) fn find_evidence(
    impairment: &Impairment,
    log: &ProbeLog,
    now: Instant,
) -> Option<String> {
    match impairment {
        Impairment::Delay(delay) => {
            let minimum = ms(delay.delay_ms - delay.jitter_ms).max(ms(delay.delay_ms) / 2);
            let late = latencies(log).find(|latency| *latency >= minimum)?;
            Some(format!("a packet took {} ms", late.as_millis()))
        }
        Impairment::Loss(_) => missing(log, now).map(|lost| format!("{lost} packets were lost")),
        Impairment::Corrupt(_) => {
            let corrupted = log.corrupted;
            (corrupted > 0).then(|| format!("{corrupted} packets were corrupted"))
        }
        Impairment::Duplicate(_) => {
            let twice = log.arrivals.len().checked_sub(distinct(log))?;
            (twice > 0).then(|| format!("{twice} packets were duplicated"))
        }
        Impairment::Reorder(reorder) => {
            let late = ms(reorder.late_ms);
            let held_back = |w: &&[Arrival]| {
                let sent = log.sent.get(w[1].number);
                w[1].number < w[0].number && sent.is_some_and(|sent| w[1].at - *sent >= late)
            };
            let overtaken = log.arrivals.windows(2).filter(held_back).count();
            (overtaken > 0).then(|| format!("{overtaken} packets were reordered"))
        }
        Impairment::Bandwidth(limit) => {
            let minimum = limit.time_for(BANDWIDTH_PROBE_BYTES * burst(limit)) / 2;
            let late = latencies(log).find(|latency| *latency >= minimum)?;
            Some(format!("a packet was queued for {} ms", late.as_millis()))
        }
        Impairment::Flapping(_) => {
            missing(log, now).filter(|_| !log.arrivals.is_empty())?;
            let back = log.arrivals.iter().find(|arrival| arrival.number > 0)?;
            let down = back.at.saturating_duration_since(*log.sent.first()?);
            Some(format!("down for {} ms, then up", down.as_millis()))
        }
    }
}

/// Returns whether a probe arrived intact and, after a delay fault, faster than the minimum delay.
pub(super) fn is_healed(impairment: &Impairment, log: &ProbeLog) -> bool {
    let limit = match impairment {
        Impairment::Delay(delay) => ms(delay.delay_ms - delay.jitter_ms),
        _ => Duration::MAX,
    };
    latencies(log).any(|latency| latency < limit.max(ms(1)))
}

fn ms(ms: u32) -> Duration {
    Duration::from_millis(u64::from(ms))
}

fn latencies(log: &ProbeLog) -> impl Iterator<Item = Duration> {
    let arrivals = log.arrivals.iter();
    arrivals.filter_map(|arrival| Some(arrival.at.duration_since(*log.sent.get(arrival.number)?)))
}

fn distinct(log: &ProbeLog) -> usize {
    let numbers: BTreeSet<_> = log.arrivals.iter().map(|a| a.number).collect();
    numbers.len()
}

/// Returns the number of probes that count as lost, or `None` if it is zero.
fn missing(log: &ProbeLog, now: Instant) -> Option<usize> {
    let latest = log.arrivals.iter().map(|arrival| arrival.number).max();
    let lost = match latest {
        Some(latest) => {
            let arrivals: BTreeSet<usize> =
                log.arrivals.iter().map(|arrival| arrival.number).collect();
            let overdue = |sent: &Instant| now.saturating_duration_since(*sent) >= OVERDUE;
            let before = log.sent.iter().take(latest).enumerate();
            before
                .filter(|(number, sent)| !arrivals.contains(number) && overdue(sent))
                .count()
        }
        None if log.sent.len() >= SILENT_PROBES_MIN => {
            let waited = now.saturating_duration_since(log.sent[SILENT_PROBES_MIN - 1]);
            if waited >= SILENCE { log.sent.len() } else { 0 }
        }
        None => 0,
    };
    (lost > 0).then_some(lost)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::FaultKind;

    /// Builds a log of ten probes sent 1 ms apart. Each arrival is (number, latency in ms, intact).
    fn log(start: Instant, arrived: &[(usize, u64, bool)]) -> ProbeLog {
        let sent: Vec<Instant> = (0..10).map(|i| start + Duration::from_millis(i)).collect();
        let intact = arrived.iter().filter(|(_, _, intact)| *intact);
        let arrivals = intact.map(|(number, late, _)| Arrival {
            number: *number,
            at: sent[*number] + Duration::from_millis(*late),
        });
        ProbeLog {
            arrivals: arrivals.collect(),
            corrupted: arrived.iter().filter(|(_, _, intact)| !*intact).count(),
            sent,
        }
    }

    fn evidence(
        kind: FaultKind,
        strength: &str,
        arrivals: &[(usize, u64, bool)],
    ) -> Option<String> {
        let start = Instant::now();
        let impairment = Impairment::parse(kind, strength).expect("a strength");
        find_evidence(
            &impairment,
            &log(start, arrivals),
            start + Duration::from_millis(50),
        )
    }

    #[test]
    fn healthy_link_shows_no_impairment() {
        let healthy: Vec<_> = (0..10).map(|number| (number, 0, true)).collect();
        for kind in FaultKind::PROCESS_AND_NETWORK {
            for impairment in Impairment::presets(kind) {
                let shown = evidence(kind, &impairment.to_string(), &healthy);
                assert_eq!(shown, None, "{} {impairment}", kind.name());
                assert!(is_healed(&impairment, &log(Instant::now(), &healthy)));
            }
        }
    }

    #[test]
    fn detects_every_impairment() {
        assert!(evidence(FaultKind::Delay, "100ms/20ms", &[(0, 85, true)]).is_some());
        assert!(evidence(FaultKind::Delay, "100ms/20ms", &[(0, 5, true)]).is_none());
        assert!(evidence(FaultKind::Loss, "1%", &[(0, 0, true), (2, 0, true)]).is_some());
        assert!(evidence(FaultKind::Duplicate, "1%", &[(1, 0, true), (1, 0, true)]).is_some());
        assert!(evidence(FaultKind::Corrupt, "1%", &[(0, 0, false)]).is_some());
        assert!(evidence(FaultKind::Reorder, "1%/5ms", &[(1, 0, true), (0, 5, true)]).is_some());
        assert!(evidence(FaultKind::Flapping, "50ms/50ms", &[(5, 0, true)]).is_some());
        assert!(evidence(FaultKind::Bandwidth, "256kbit", &[(3, 120, true)]).is_some());
        assert!(evidence(FaultKind::Bandwidth, "256kbit", &[(3, 30, true)]).is_none());
    }

    #[test]
    fn silence_counts_as_loss_only_after_a_timeout() {
        let start = Instant::now();
        let total = Impairment::parse(FaultKind::Loss, "100%").expect("a strength");
        let silent = ProbeLog {
            sent: vec![start; SILENT_PROBES_MIN],
            ..ProbeLog::default()
        };
        assert_eq!(find_evidence(&total, &silent, start + SILENCE / 2), None);
        assert!(find_evidence(&total, &silent, start + SILENCE).is_some());
    }
}
