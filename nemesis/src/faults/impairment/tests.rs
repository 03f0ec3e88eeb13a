//! Strengths round-trip, and probes tell an impaired link from a healthy one.

use std::time::{Duration, Instant};

use super::probe_log::{Arrival, SILENCE, SILENT_PROBES_MIN};
use super::*;

#[test]
fn presets_round_trip_through_text_and_json() {
    for kind in FaultKind::built_in() {
        for impairment in Impairment::presets(kind) {
            let written = impairment.to_string();
            assert_eq!(
                Impairment::parse(kind, &written),
                Ok(impairment),
                "{written}"
            );
            let json = serde_json::to_string(&impairment).expect("serializable");
            let parsed: Impairment = serde_json::from_str(&json).expect("valid JSON");
            assert_eq!(parsed, impairment);
        }
    }
}

#[test]
fn invalid_strength_is_rejected_with_an_example() {
    let cases = [
        (FaultKind::Delay, ["", "5", "fast", "2h"]),
        (FaultKind::Loss, ["", "101%", "0%", "-1%"]),
        (FaultKind::Bandwidth, ["", "0kbit", "10", "1 parsec"]),
        (FaultKind::Flapping, ["", "10ms", "1ms/1ms", "a/b"]),
        (FaultKind::Reorder, ["", "100%/5ms", "x%/5ms", "10%/0ms"]),
    ];
    for (kind, texts) in cases {
        for text in texts {
            let message = Impairment::parse(kind, text).expect_err(text);
            assert!(message.contains("such as"), "{text}: {message}");
        }
    }
    assert!(Impairment::parse(FaultKind::Kill, "9").is_err());
}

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
        base_delay: Duration::ZERO,
    }
}

fn evidence(kind: FaultKind, strength: &str, arrivals: &[(usize, u64, bool)]) -> Option<String> {
    let start = Instant::now();
    let impairment = Impairment::parse(kind, strength).expect("a strength");
    impairment
        .behavior()
        .evidence(&log(start, arrivals), start + Duration::from_millis(50))
}

#[test]
fn healthy_link_shows_no_impairment() {
    let healthy: Vec<_> = (0..10).map(|number| (number, 0, true)).collect();
    for kind in FaultKind::built_in() {
        for impairment in Impairment::presets(kind) {
            let shown = evidence(kind, &impairment.to_string(), &healthy);
            assert_eq!(shown, None, "{} {impairment}", kind.name());
            assert!(
                impairment
                    .behavior()
                    .is_healed(&log(Instant::now(), &healthy))
            );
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
    assert_eq!(
        total.behavior().evidence(&silent, start + SILENCE / 2),
        None
    );
    assert!(
        total
            .behavior()
            .evidence(&silent, start + SILENCE)
            .is_some()
    );
}

#[test]
fn the_base_delay_of_a_path_is_no_evidence_of_a_fault() {
    let (start, base_delay) = (Instant::now(), 2 * SILENCE);
    let mut log = ProbeLog {
        sent: vec![start; SILENT_PROBES_MIN],
        base_delay,
        ..ProbeLog::default()
    };
    assert_eq!(log.missing(start + base_delay), None);
    assert!(log.missing(start + base_delay + SILENCE).is_some());

    let impairment = Impairment::parse(FaultKind::Delay, "50ms").expect("a strength");
    let delay = impairment.behavior();
    log.record_arrival(0, start + base_delay);
    assert!(delay.is_healed(&log) && delay.evidence(&log, start).is_none());
    log.record_arrival(1, start + base_delay + Duration::from_millis(50));
    assert!(delay.evidence(&log, start).is_some());
}
