//! A soak generates its own scenarios, and turns what they find into pages, scenarios and coverage.

use std::path::Path;

use serde_json::Value;

use crate::binary::{assert_exit_code, plimsoll, printed, stdout_json};

const BUGGY: &str = "soak --simulate --bug ack-all-on-local-append --acks all --seed 1 --jobs 1";

#[track_caller]
fn soak(dir: &Path, line: &str, code: i32) -> Value {
    let output = plimsoll(dir, &format!("{line} --format json"));
    assert_exit_code(&output, code);
    stdout_json(&output)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn findings(summary: &Value) -> &[Value] {
    summary["findings"].as_array().unwrap()
}

#[test]
fn a_finding_gets_a_page_and_a_smaller_scenario_that_repeats_it() {
    let dir = tempfile::tempdir().unwrap();
    // Each finding is shrunk, which is slow, so the soak makes no run after the first.
    let first = soak(dir.path(), &format!("{BUGGY} --stop-on-violation"), 1);
    let line = format!("soak --resume results/latest --runs {}", first["runs"]);
    let summary = soak(dir.path(), &line, 1);
    let finding = findings(&summary)
        .iter()
        .filter(|finding| text(&finding["signature"]).starts_with("lost-write.log"))
        .max_by_key(|finding| finding["hits"].as_u64());
    let (finding, soak_dir) = (finding.expect("a loss"), Path::new(text(&summary["dir"])));
    // Of 20 runs, at most four selected the steps, and the others measure the hit rate with new seeds.
    let [hits, runs] = ["hits", "repeated_runs"].map(|name| finding[name].as_u64().unwrap());
    assert!((16..20).contains(&runs), "{finding:#}");
    assert!(2 * hits > runs && hits <= runs, "{finding:#}");
    let page = std::fs::read_to_string(soak_dir.join(text(&finding["page"]))).unwrap();
    for part in ["Shrunk", "Hit rate", "acks", "inject =", "is missing"] {
        assert!(page.contains(part), "{part}: {page}");
    }
    assert!(page.contains(&format!("{hits} of {runs}")), "{page}");
    assert!(page.contains("without faults"), "{page}");
    let log = std::fs::read_to_string(soak_dir.join("runs.jsonl")).unwrap();
    let examined = log.rfind("\"awaits_shrinking\":true").unwrap();
    assert!(log[examined..].contains("\"awaits_shrinking\":false"));
    let html = std::fs::read_to_string(soak_dir.join("summary.html")).unwrap();
    let page = text(&finding["page"]).replace(".md", ".html");
    assert!(html.contains(&format!("href=\"{page}\"")) && soak_dir.join(page).exists());
    assert!(html.contains("/report.html\""), "{html}");
    let line = format!("scenario {} --out again", text(&finding["scenario"]));
    assert_exit_code(&plimsoll(soak_dir, &line), 1);
    let shrunk = plimsoll(soak_dir, "shrink again/latest --time-budget 1s --out small");
    assert_exit_code(&shrunk, 1);
    assert!(printed(&shrunk).contains(" step"), "{}", printed(&shrunk));
}

#[test]
#[ignore = "nightly: requires Go"]
fn nightly_a_known_bug_of_a_library_gets_its_cause_and_fails_the_soak_only_on_request() {
    let dir = tempfile::tempdir().unwrap();
    let line = "soak --scenario canceled-after-timeout --runs 3 --jobs 1 --stop-on-violation";
    let known = soak(dir.path(), line, 0);
    assert_eq!(findings(&known)[0]["standing"], "known", "{known:#}");

    let summary = soak(dir.path(), &format!("{line} --fail-on-known"), 1);
    let finding = &findings(&summary)[0];
    assert_eq!(
        finding["signature"],
        "lost-write.log.reused-sequence.franz-go"
    );
    assert_eq!(finding["known_bug"], "franz-go #1217");
    let page = Path::new(text(&summary["dir"])).join(text(&finding["page"]));
    let page = std::fs::read_to_string(page).unwrap();
    for part in [
        "Loss, forbidden: An acknowledged record is lost (cause: reused sequence; with franz-go)",
        "The client library is franz-go 1.20.6",
        "**Produce log-0",
        "enable.idempotence=true",
    ] {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn a_simulated_soak_counts_the_result_that_the_report_of_its_run_has() {
    let dir = tempfile::tempdir().unwrap();
    for workload in ["log", "set"] {
        let options = format!(
            "--simulate --scenario rack-outage --workload {workload} --min-insync 3 --rate 20 --seed 1"
        );
        let run = soak(dir.path(), &format!("test {options}"), 0);
        assert_eq!(run["result"], "outage-permitted", "{options}");
        let summary = soak(dir.path(), &format!("soak --runs 1 {options}"), 0);
        let results = &summary["configurations"][0]["results"];
        assert_eq!(results["outage-permitted"], 1, "{summary:#}");
        let explanation = text(&summary["explanation"]);
        assert!(explanation.contains("1 run had an outage"), "{explanation}");
    }
}

#[test]
fn a_loss_that_the_settings_permit_has_a_fix_and_fails_the_soak_only_with_strict() {
    let dir = tempfile::tempdir().unwrap();
    let line = "soak --simulate --acks 1 --fault-target leader --runs 6 --seed 1 --jobs 1";
    for (strict, code, reason) in [
        ("", 0, "lost records, which your settings permit"),
        ("--strict", 1, "--strict"),
    ] {
        let summary = soak(dir.path(), &format!("{line} {strict}"), code);
        let said = [&summary["headline"], &summary["explanation"]]
            .map(text)
            .concat();
        assert!(said.contains(reason), "{summary:#}");
        assert_eq!(summary["fix"], "Set acks=all.");
    }
}

#[test]
fn a_soak_without_a_suite_can_have_a_title() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(
        dir.path().join("plimsoll.toml"),
        "[soak]\ntitle = 'Mondays'",
    )
    .unwrap();
    let line = "soak --simulate --fault-target leader --time-limit 5 --runs 3 --seed 7";
    let summary = soak(dir.path(), line, 0);
    let page = Path::new(text(&summary["dir"])).join("summary.html");
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("Mondays, seed 7"), "{page}");
}

#[test]
fn accepted_findings_keep_a_soak_green_until_another_bug_appears() {
    let dir = tempfile::tempdir().unwrap();
    let line = "soak --simulate --bug ack-all-on-local-append --fault-target leader --runs 6";
    let summary = soak(dir.path(), &format!("{line} --seed 1"), 1);
    for finding in findings(&summary) {
        let anomaly = text(&finding["signature"]).split('.').next().unwrap();
        assert!(
            text(&finding["message"]).starts_with(anomaly),
            "{finding:#}"
        );
    }
    assert_exit_code(&plimsoll(dir.path(), "accept results/latest absent"), 64);
    for _ in 0..2 {
        assert_exit_code(&plimsoll(dir.path(), "accept"), 0);
        let files = std::fs::read_dir(dir.path().join("accepted-findings/builtin")).unwrap();
        assert_eq!(files.count(), findings(&summary).len());
    }

    let next = soak(dir.path(), &format!("{line} --seed 100"), 0);
    assert_eq!(next["result"], "passed");
    assert!(text(&next["headline"]).starts_with("No new bug"));
    let junit = std::fs::read_to_string(dir.path().join("results/latest/junit.xml")).unwrap();
    assert!(
        junit.contains("name=\"lost-write.log.") && !junit.contains("<failure"),
        "{junit}"
    );

    let other = "soak --simulate --bug ignores-deposition --faults partition --fault-target leader \
                 --runs 100 --seed 1 --stop-on-violation";
    soak(dir.path(), other, 1);
}

#[test]
#[ignore = "slow: a run of every profile"]
fn nightly_a_correct_broker_passes_and_the_next_night_continues_from_the_corpus() {
    let dir = tempfile::tempdir().unwrap();
    let first = soak(dir.path(), "soak --simulate --runs 14 --seed 1 --jobs 1", 0);
    assert!(
        first["coverage"]["repeated-failover"].as_u64() > Some(0),
        "{first:#}"
    );
    let report = std::fs::read_to_string(dir.path().join("results/latest/summary.md")).unwrap();
    assert!(
        report.contains("a fault hit during a maintenance operation | **never**"),
        "{report}"
    );
    assert!(first["scenario_share"].is_null(), "{first:#}");
    let resumed = soak(dir.path(), "soak --resume results/latest --runs 15", 0);
    assert_eq!(resumed["runs"], 15);
    let second = plimsoll(dir.path(), "soak --simulate --runs 1");
    let banner = format!("building on {} from earlier runs", resumed["corpus"]);
    assert!(
        resumed["corpus"].as_u64() > Some(1) && printed(&second).contains(&banner),
        "{}",
        printed(&second)
    );
}

#[test]
fn a_soak_needs_only_the_trend_file_to_say_what_changed() {
    let dir = tempfile::tempdir().unwrap();
    let line = "soak --simulate --bug ack-all-on-local-append --fault-target leader --jobs 1";
    let first = soak(
        dir.path(),
        &format!("{line} --runs 6 --seed 1 --out one"),
        1,
    );
    assert!(first["since_last_soak"].is_null(), "{first:#}");
    let page = text(&findings(&first)[0]["page"]).replace(".md", ".html");
    let page = std::fs::read_to_string(dir.path().join("one/latest").join(page)).unwrap();
    assert!(page.contains("href=\"../summary.html\""), "{page}");

    // As in a CI job, only this file is restored. A part of it is damaged.
    let trend = std::fs::read_to_string(dir.path().join("one/soak-trend.jsonl")).unwrap();
    std::fs::create_dir(dir.path().join("two")).unwrap();
    std::fs::write(dir.path().join("two/soak-trend.jsonl"), trend + "{\"subj").unwrap();
    // Seeds are consecutive, so these runs include those of the first soak.
    let second = soak(
        dir.path(),
        &format!("{line} --runs 7 --seed 0 --out two"),
        1,
    );
    let changes = &second["since_last_soak"];
    assert_ne!(changes["seen_again"], serde_json::json!([]), "{changes:#}");
    assert_eq!(changes["not_seen"], serde_json::json!([]), "{changes:#}");

    let resumed = soak(dir.path(), "soak --resume two/latest", 1);
    assert_eq!(resumed["since_last_soak"], *changes);
}

#[test]
fn a_damaged_corpus_does_not_fail_a_soak() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("results")).unwrap();
    std::fs::write(dir.path().join("results/corpus.json"), "{\"cut").unwrap();
    soak(dir.path(), "soak --simulate --runs 1 --seed 1", 0);
}

#[test]
fn an_invalid_scenario_in_the_corpus_is_dropped() {
    let dir = tempfile::tempdir().unwrap();
    soak(dir.path(), "soak --simulate --runs 1 --seed 1", 0);
    let file = dir.path().join("results/corpus.json");
    std::fs::write(
        &file,
        std::fs::read_to_string(&file)
            .unwrap()
            .replace("isr-full", "bogus"),
    )
    .unwrap();
    let output = plimsoll(dir.path(), "soak --simulate --runs 1 --seed 1");
    assert!(
        printed(&output).contains("dropping a scenario"),
        "{}",
        printed(&output)
    );
    assert!(!std::fs::read_to_string(&file).unwrap().contains("bogus"));
}

#[test]
fn a_key_value_store_with_a_dedicated_controller_gets_a_verdict_and_no_isr_coverage() {
    let dir = tempfile::tempdir().unwrap();
    let summary = soak(
        dir.path(),
        "soak --simulate --workload register --controllers 1 --runs 1 --seed 1",
        0,
    );
    assert_eq!(summary["valid"], 1);
    assert!(!format!("{}{}", summary["coverage"], summary["never_reached"]).contains("isr"));
}

#[test]
fn shards_merge_their_findings_coverage_and_corpora() {
    let dir = tempfile::tempdir().unwrap();
    let shard = |number| {
        let line =
            format!("{BUGGY} --runs 40 --shard {number}/2 --out {number} --stop-on-violation");
        soak(dir.path(), &line, 1)
    };
    let (shards, merged) = (
        [1, 2].map(shard),
        soak(dir.path(), "merge 1 2 --out merged", 1),
    );
    for shard in &shards {
        for finding in findings(shard) {
            assert!(
                findings(&merged)
                    .iter()
                    .any(|other| other["signature"] == finding["signature"])
            );
            assert!(
                dir.path()
                    .join("merged/latest")
                    .join(text(&finding["scenario"]))
                    .exists()
            );
        }
        assert!(merged["corpus"].as_u64() >= shard["corpus"].as_u64());
    }
    let failovers = |summary: &Value| summary["coverage"]["failover"].as_u64().unwrap_or(0);
    assert_eq!(
        failovers(&merged),
        shards.iter().map(failovers).sum::<u64>()
    );
    assert!(dir.path().join("merged/corpus.json").exists());
}

#[test]
fn a_wait_that_a_correct_system_can_miss_is_no_finding() {
    let dir = tempfile::tempdir().unwrap();
    for steps in [
        "{wait='leader-changes'}",
        "{inject='kill', target='follower-1'}, {wait='isr-shrinks'}, {wait='isr-full'}",
    ] {
        let text = format!("title='t'\nsteps=[{{wait='writes'}}, {steps}]");
        std::fs::write(dir.path().join("s.toml"), text).unwrap();
        let line = "soak --simulate --scenario s.toml --rate 5 --time-limit 200 --runs 1 --seed 1";
        let summary = stdout_json(&plimsoll(dir.path(), &format!("{line} --format json")));
        assert_eq!(summary["unknown"], 1, "{summary:#}");
        assert!(findings(&summary).is_empty(), "{summary:#}");
    }
}

#[test]
fn a_scenario_with_fixed_times_is_unknown_only_if_a_required_step_is_left() {
    let dir = tempfile::tempdir().unwrap();
    for (rest, code) in [
        // The pause hits the killed node, which is down at 2 s and runs again at 3 s.
        ("{at='2s'}, {inject='pause', lasts='1s', optional=true}", 0),
        ("{at='2s'}, {inject='pause', lasts='1s'}", 2),
        ("{at='3s'}, {inject='pause', lasts='500ms'}", 0),
        ("{wait='writes'}", 0),
        ("{sleep='9s'}, {inject='pause', optional=true}", 0),
        ("{sleep='9s'}, {inject='pause'}", 2),
        ("{inject='pause', at='2s', lasts='1s'}", 64),
    ] {
        let text = format!("title='t'\nsteps=[{{at='1s'}}, {{inject='kill', lasts='1s'}}, {rest}]");
        std::fs::write(dir.path().join("s.toml"), text).unwrap();
        let output = plimsoll(
            dir.path(),
            "scenario s.toml --simulate --time-limit 4 --rate 30 --seed 1",
        );
        assert_exit_code(&output, code);
    }
}

#[test]
fn a_violation_stands_if_its_report_cannot_be_written() {
    let dir = tempfile::tempdir().unwrap();
    let line = format!("{BUGGY} --faults kill,partition --runs 5 --set run-timeout=1ms");
    soak(dir.path(), &line, 1);
}

#[test]
#[ignore = "slow: shrinks two findings"]
fn nightly_a_violation_fails_the_soak_if_it_occurs_while_a_permitted_loss_is_shrunk() {
    let dir = tempfile::tempdir().unwrap();
    let first = soak(dir.path(), &format!("{BUGGY} --stop-on-violation"), 1);
    let log = dir.path().join("results/latest/runs.jsonl");
    let lines = std::fs::read_to_string(&log).unwrap();
    let disguised = lines
        .replace("\"valid\":false", "\"valid\":true")
        .replace("\"loss-forbidden\"", "\"loss-permitted\"")
        .replace("lost-write.log", "permitted-loss-one-node.log");
    std::fs::write(&log, disguised).unwrap();
    let line = format!("soak --resume results/latest --runs {}", first["runs"]);
    let summary = soak(dir.path(), &line, 1);
    let replay = text(&summary["violations"][0]["replay"]);
    assert!(replay.contains("shrinking-"), "{replay}");
    assert_exit_code(&plimsoll(dir.path(), replay.split_once(' ').unwrap().1), 1);
}

#[test]
fn an_incomplete_merge_fails_in_junit_and_cannot_be_resumed() {
    let dir = tempfile::tempdir().unwrap();
    let has_error = |out: &str| {
        let file = dir.path().join(out).join("latest/junit.xml");
        std::fs::read_to_string(file).unwrap().contains("<error")
    };
    soak(
        dir.path(),
        "soak --simulate --faults kill --seed 1 --runs 2 --shard 1/2 --out one",
        0,
    );
    soak(dir.path(), "merge one --out all", 2);
    assert_eq!(["one", "all"].map(has_error), [false, true]);
    assert_exit_code(&plimsoll(dir.path(), "soak --resume all/latest"), 64);
}

#[test]
fn the_printed_accept_command_works_beside_a_config_file_and_after_another_run() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("plimsoll.toml"), "rate = 50").unwrap();
    let line = format!("{BUGGY} --stop-on-violation --accepted mine");
    let summary = printed(&plimsoll(dir.path(), &line));
    assert!(summary.contains("0 accepted findings in mine"), "{summary}");
    let (_, command) = summary.split_once("plimsoll accept ").expect(&summary);
    let soak_dir = command.lines().next().unwrap();

    plimsoll(dir.path(), "test --simulate --faults none --time-limit 1");
    let refused = plimsoll(dir.path(), "accept");
    assert_exit_code(&refused, 64);
    assert!(
        printed(&refused).contains(soak_dir),
        "{}",
        printed(&refused)
    );
    assert_exit_code(&plimsoll(dir.path(), &format!("accept {soak_dir}")), 0);
    assert!(dir.path().join("mine").is_dir());
}

#[test]
fn a_damaged_accepted_finding_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("mine")).unwrap();
    std::fs::write(dir.path().join("mine/loss.toml"), "[finding]\nneeds = []").unwrap();
    let refused = plimsoll(dir.path(), &format!("{BUGGY} --runs 1 --accepted mine"));
    assert_exit_code(&refused, 64);
    assert!(
        printed(&refused).contains("loss.toml"),
        "{}",
        printed(&refused)
    );
}
