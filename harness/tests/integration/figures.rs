//! A figure says what ended it, and a result fits one screen.

use serde_json::{Value, json};

use crate::binary::stdout_json;
use crate::sandbox::Sandbox;

const SIMULATED: &str = "--simulate --seed 1 --rate 100";
const CUT: &str = "{ inject = 'partition', target = 'A', shape = 'isolate-one' }";
/// The height of a small terminal.
const SCREEN_LINES: usize = 28;

fn verdict(sandbox: &Sandbox, scenario: &str) -> Value {
    stdout_json(&sandbox.run(&format!("scenario {scenario} {SIMULATED} --format json")))
}

fn figures(scenario: &str) -> Value {
    verdict(&Sandbox::new(), scenario)["figures"].take()
}

/// Returns the verdict of a scenario with these `steps`, in which `A` leads the only partition at first.
fn with_steps(steps: &str, options: &str) -> Value {
    let sandbox = Sandbox::new();
    let scenario = format!(
        "title = 'A test'
        steps = [
          {{ wait = 'acknowledged', count = 20 }},
          {{ assign = {{ A = 'leader', B = 'follower-1' }} }},
          {steps},
          {{ heal = 'all' }},
          {{ wait = 'isr-full' }},
          {{ wait = 'writes' }},
        ]
        [test]
        client-placement = 'everywhere'
        partitions = 1"
    );
    std::fs::write(sandbox.path().join("steps.toml"), scenario).unwrap();
    verdict(&sandbox, &format!("steps.toml {options}"))
}

/// Returns the verdict of a run in which a leader is cut off from the other nodes for so many `seconds`.
fn cut_for(seconds: u64, options: &str) -> Value {
    with_steps(&format!("{CUT}, {{ sleep = '{seconds}s' }}"), options)
}

#[test]
fn a_comparison_names_the_metadata_age_that_ends_a_loss() {
    let line = format!(
        "compare --acks 1 --incident isolated-leader --client-config metadata.max.age.ms=2000,300000 {SIMULATED} --format json"
    );
    let result = stdout_json(&Sandbox::new().run(&line));
    let fix = result["fix"].as_str().unwrap();
    assert!(
        fix.starts_with("With metadata.max.age.ms=2000, the loss ends"),
        "{fix}"
    );
}

#[test]
fn a_comparison_never_recommends_a_weaker_setting_that_was_lucky() {
    for (options, lucky) in [
        ("--min-insync 1,2 --replication-factor 2", "min-insync=1"),
        ("--unclean-elections=true,false", "unclean-elections=true"),
    ] {
        let line = format!("compare {options} --incident broker-crash {SIMULATED} --format json");
        let result = stdout_json(&Sandbox::new().run(&line));
        let best = result["best"].as_array().unwrap();
        assert!(!best.contains(&lucky.into()), "{best:?}");
    }
}

#[test]
fn no_loss_is_measured_if_a_longer_sleep_would_make_it_larger() {
    // A producer that is connected to a paused leader gets no error.
    let pause = "{ sleep = '2s' }, { inject = 'pause', target = 'A' }, { sleep = '30s' }";
    let lag =
        "{ inject = 'partition', target = 'A', shape = 'isolate-one', plane = 'replication' },
        { sleep = '1s' }, { inject = 'kill', target = 'A' }, { sleep = '6s' }";
    for (steps, options, kind) in [
        (pause, "--acks 0", "open"),
        (lag, "--acks 0", "staged"),
        (lag, "--workload set --mode primary-async", "staged"),
    ] {
        let loss = with_steps(steps, options)["figures"]["loss"].take();
        assert_eq!(loss["kind"], kind, "{options}: {loss}");
    }
}

#[test]
fn a_store_without_a_majority_is_down_until_healed_and_one_with_a_majority_is_not() {
    let store = "--mode raft --workload register";
    let writes = cut_for(10, store)["figures"]["write_downtime"].take();
    assert_eq!(writes["kind"], "measured", "{writes}");

    let steps =
        "{ inject = 'kill', target = 'A' }, { inject = 'kill', target = 'B' }, { sleep = '10s' }";
    let writes = with_steps(steps, store)["figures"]["write_downtime"].take();
    assert_eq!(writes["until"], "healed", "{writes}");
}

#[test]
fn records_that_are_sent_without_acks_go_missing_until_a_cut_is_healed_but_not_after_a_crash() {
    let cut = cut_for(10, "--acks 0")["figures"]["loss"].take();
    assert_eq!(cut["kind"], "open", "{cut}");
    assert_eq!(cut["limit"]["name"], "metadata.max.age.ms");

    let crash = "{ inject = 'kill', target = 'A' }, { sleep = '10s' }";
    let verdict = with_steps(crash, "--acks 0");
    let loss = &verdict["figures"]["loss"];
    assert_eq!(loss["kind"], "measured", "{loss}");
    assert_eq!(loss["records"], verdict["missing_unacknowledged"]);
}

#[test]
fn an_isolated_leader_loses_writes_at_the_same_rate_for_as_long_as_the_cut_lasts() {
    for seconds in [10, 20] {
        let verdict = cut_for(seconds, "--acks 1");
        let loss = &verdict["figures"]["loss"];
        assert_eq!(loss["kind"], "open", "{loss}");
        let limit = json!({"name": "metadata.max.age.ms", "ms": 300_000});
        assert_eq!(loss["limit"], limit);
        let rate = loss["records_per_s"].as_u64().unwrap();
        let lost = verdict["lost_acked"].as_u64().unwrap();
        assert!((50..80).contains(&rate), "{loss}");
        assert!(lost.abs_diff(rate * seconds) < rate, "{lost}: {loss}");
    }
}

#[test]
fn a_producer_that_refreshes_its_metadata_ends_the_loss_itself() {
    let options = "--acks 1 --client-config metadata.max.age.ms=2000";
    let [short, long] = [10, 20].map(|seconds| cut_for(seconds, options)["figures"].take());
    assert_eq!(short["loss"]["kind"], "measured", "{short}");
    assert_eq!(short["read_downtime"]["kind"], "measured", "{short}");
    assert_eq!(short["loss"], long["loss"]);
}

#[test]
fn a_client_that_cannot_reach_the_new_leader_has_no_limit() {
    let loss = cut_for(10, "--acks 1 --set client-placement=pinned")["figures"]["loss"].take();
    assert_eq!(loss["kind"], "open", "{loss}");
    assert!(loss["limit"].is_null(), "{loss}");
}

#[test]
fn an_outage_is_measured_only_if_it_ends_before_the_heal() {
    let [short, long] = [3, 10].map(|seconds| cut_for(seconds, "--acks all")["figures"].take());
    assert_eq!(short["write_downtime"]["kind"], "open", "{short}");
    // The producer waits for its request timeout, which is 5 s on the built-in broker.
    let ms = long["write_downtime"]["ms"].as_u64().unwrap();
    assert!((5000..6500).contains(&ms), "{long}");
    let refresh = json!({"kind": "open", "until": "refresh", "limit_ms": 300_000});
    assert_eq!(long["read_downtime"], refresh);
}

#[test]
fn an_outage_is_measured_although_the_heal_follows_its_end_at_once() {
    let steps = "{ inject = 'kill', target = 'A' }, { wait = 'writes' }";
    let figures = with_steps(steps, "")["figures"].take();
    assert_eq!(figures["write_downtime"]["kind"], "measured", "{figures}");
}

#[test]
fn an_outage_is_open_although_its_end_follows_the_heal_at_once() {
    let steps = "{ inject = 'pause', target = 'all' }, { sleep = '20s' }";
    for seed in 1..=5 {
        let figures = with_steps(steps, &format!("--set seed={seed}"))["figures"].take();
        assert_eq!(figures["write_downtime"]["kind"], "open", "{figures}");
        assert_eq!(figures["read_downtime"]["kind"], "open", "{figures}");
    }
}

#[test]
fn a_loss_that_a_step_ends_by_killing_the_leader_is_open() {
    let steps = format!(
        "{CUT}, {{ sleep = '10s' }}, {{ inject = 'kill', target = 'A' }}, {{ sleep = '8s' }}"
    );
    let loss = with_steps(&steps, "--acks 1")["figures"]["loss"].take();
    assert_eq!(loss["kind"], "open", "{loss}");
    assert_eq!(loss["limit"]["name"], "metadata.max.age.ms", "{loss}");
}

#[test]
fn consumers_get_nothing_while_their_leader_loses_records() {
    let options = "--acks 1 --client-config metadata.max.age.ms=8000";
    let figures = cut_for(20, options)["figures"].take();
    let lost_ms = figures["loss"]["ms"].as_u64().unwrap();
    let unread_ms = figures["read_downtime"]["ms"].as_u64().unwrap();
    assert!(lost_ms > 2000 && unread_ms + 100 >= lost_ms, "{figures}");
}

#[test]
fn a_refresh_that_falls_within_a_shorter_fault_is_luck() {
    let steps = format!("{{ sleep = '17s' }}, {CUT}, {{ sleep = '10s' }}");
    let verdict = with_steps(&steps, "--client-config metadata.max.age.ms=20000");
    let refresh = json!({"kind": "open", "until": "refresh", "limit_ms": 20_000});
    assert_eq!(verdict["figures"]["read_downtime"], refresh);
}

#[test]
fn consumers_stay_with_a_leader_that_stepped_down_until_they_refresh() {
    let reads = cut_for(10, "--mode raft")["figures"]["read_downtime"].take();
    assert_eq!(reads["until"], "refresh", "{reads}");
}

#[test]
fn a_partition_without_a_running_replica_serves_no_reads() {
    let figures = figures("long-pause --replication-factor 1 --min-insync 1");
    assert_eq!(figures["read_downtime"]["kind"], "open", "{figures}");
}

#[test]
fn outages_that_keep_coming_back_have_no_total() {
    let steps = "{ inject = 'packet-loss', target = 'A', strength = '40%' }, { sleep = '60s' }";
    let writes = with_steps(steps, "")["figures"]["write_downtime"].take();
    assert_eq!(writes["until"], "healed-on-and-off", "{writes}");
}

#[test]
fn recovery_counts_from_the_last_heal() {
    let steps = "{ inject = 'partition', target = 'A', shape = 'isolate-one', plane = 'replication' }, \
        { sleep = '5s' }, { inject = 'kill', target = 'B', lasts = '100ms' }, { sleep = '10s' }";
    let writes = with_steps(steps, "")["figures"]["write_downtime"].take();
    assert!(writes["recovery_ms"].as_u64().unwrap() < 3000, "{writes}");
}

#[test]
fn a_loss_that_the_steps_have_sized_names_its_records() {
    for (scenario, exposure) in [
        ("broker-crash --acks 1", "unreplicated"),
        ("forced-election --min-insync 1", "while-lagging"),
        ("power-outage", "unsynced"),
        ("disk-replacement --replication-factor 1", "stored"),
    ] {
        let expected = json!({"kind": "staged", "exposure": exposure});
        assert_eq!(figures(scenario)["loss"], expected, "{scenario}");
    }
}

#[test]
fn downtime_leaves_out_a_staged_lag() {
    let verdict = verdict(&Sandbox::new(), "forced-election");
    let figures = &verdict["figures"];
    assert_eq!(figures["waits_for_lag"], true);
    let ms = figures["write_downtime"]["ms"].as_u64().unwrap();
    // The scenario sleeps for 3 s after the ISR has shrunk.
    assert!(
        Some(ms + 3000) < verdict["unavailable_ms"].as_u64(),
        "{figures}"
    );
}

#[test]
fn random_faults_predict_nothing() {
    let (_, verdict) = Sandbox::new().verdict(&format!("{SIMULATED} --acks 1"));
    for figure in ["loss", "write_downtime", "read_downtime"] {
        assert_eq!(verdict["figures"][figure]["kind"], "staged", "{figure}");
    }
}

#[test]
fn shorter_client_timers_meet_a_limit_on_downtime() {
    let line =
        format!("audit --incident isolated-leader --max-downtime 4500ms {SIMULATED} --format json");
    let audit = stdout_json(&Sandbox::new().run(&line));
    let recommendation = &audit["incidents"][0]["recommendation"];
    assert_eq!(recommendation["verified"], true, "{recommendation:#}");
    let expected = json!({"request.timeout.ms": "1125", "metadata.max.age.ms": "1125"});
    assert_eq!(recommendation["changes"], expected);
}

#[test]
fn a_result_fits_one_screen_and_ends_with_its_fix() {
    for command in [
        "test --acks 1",
        "scenario isolated-leader --acks 1",
        "audit --min-insync 1",
        "compare",
    ] {
        let sandbox = Sandbox::new();
        let mut run = sandbox.command(&format!("{command} {SIMULATED}"));
        let output = run.env("COLUMNS", "100").output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.lines().count() <= SCREEN_LINES, "{text}");
        let (_, ending) = text.split_once("\nLOSS, PERMITTED: ").expect(&text);
        assert!(
            ending.contains("\nFix: ") && !ending.contains('│'),
            "{text}"
        );
    }
}
