//! The crash of a leader loses records with acks=1 whatever the seed, and none with acks=all.

use std::ops::RangeInclusive;

use serde_json::Value;

use crate::sandbox::Sandbox;

fn crash(options: &str) -> Value {
    let (code, verdict) = Sandbox::new().verdict(&format!("--scenario broker-crash {options}"));
    assert_eq!(code, 0, "{options}: {verdict:#}");
    verdict
}

/// Asserts that only acks=1 loses records, and that it does so in a clean election.
fn assert_only_acks_1_loses(options: &str) {
    let weak = crash(&format!("{options} --acks 1"));
    assert_eq!(weak["result"], "loss-permitted", "{options}: {weak:#}");
    for cause in weak["causes"].as_array().unwrap() {
        assert_eq!(cause["kind"], "leader-change", "{options}: {weak:#}");
    }
    let worst = weak["records_at_risk"]["worst_at_most"].as_u64();
    assert!(weak["lost_acked"].as_u64() <= worst, "{options}: {weak:#}");

    let safe = crash(&format!("{options} --acks all --min-insync 2"));
    assert_eq!(safe["result"], "passed", "{options}: {safe:#}");
    assert!(safe["records_at_risk"].is_null(), "{options}: {safe:#}");
}

fn assert_simulated(seeds: RangeInclusive<u64>, options: &str) {
    for seed in seeds {
        assert_only_acks_1_loses(&format!("--simulate --seed {seed} {options}"));
    }
}

#[test]
fn only_acks_1_loses_records_in_a_simulated_crash() {
    assert_simulated(1..=3, "--rate 100");
}

#[test]
#[ignore = "nightly: 200 simulated runs"]
fn nightly_only_acks_1_loses_records_in_100_simulated_crashes() {
    assert_simulated(1..=100, "");
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_only_acks_1_loses_records_when_kafka_crashes() {
    assert_only_acks_1_loses("--system kafka");
}

#[test]
fn a_broker_that_acknowledges_too_early_loses_records_with_acks_all() {
    let line = "--scenario broker-crash --simulate --seed 1 --bug ack-all-on-local-append";
    let (code, verdict) = Sandbox::new().verdict(line);
    assert_eq!(code, 1, "{verdict:#}");
    assert_eq!(verdict["result"], "loss-forbidden");
}

#[test]
fn the_records_at_risk_grow_with_the_rate_and_the_replication_delay() {
    let typical = |rate: u32, delay_ms: u32| {
        let (_, verdict) = Sandbox::new().verdict(&format!(
            "--simulate --seed 1 --acks 1 --faults none --time-limit 3 --rate {rate} \
             --set sites=3 --set site-latency={delay_ms}ms"
        ));
        verdict["records_at_risk"]["typical"].as_f64().unwrap()
    };
    let base = typical(200, 10);
    assert!(typical(800, 10) > 2.0 * base);
    assert!(typical(200, 40) > 2.0 * base);
}
