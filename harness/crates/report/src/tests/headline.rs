//! Tests how a report opens: the result, its cause, its fix and the system.

use plimsoll_checkers::{Anomaly, CauseKind, NotTested, PartitionOutages, Reason, Timeline};
use serde_json::{Value, json};

use super::script::Script;
use super::*;
use crate::setting_labels::{CLUSTER_DEFAULTS, REPLICATION_FACTOR};
use crate::{Effect, Outcome, Stalls};

/// Returns the terminal report up to its first table, without line wrapping.
fn opening(history: &History) -> String {
    let text = unwrapped(&log_report(history));
    text.split('╭').next().unwrap().to_owned()
}

fn without_loss() -> Script {
    Script::two_acks().final_log(&[1, 2])
}

#[test]
fn every_format_has_the_same_result() {
    for (name, outcome) in [
        ("lost-write-valid", Outcome::Passed),
        (
            "lost-write-permitted-with-acks-1",
            Outcome::Permitted(Effect::Loss),
        ),
        ("lost-write-invalid", Outcome::Forbidden(Effect::Loss)),
        (
            "lost-write-unknown-without-final-reads",
            Outcome::Inconclusive,
        ),
    ] {
        let history = golden(name);
        let mut report = log_report(&history);
        assert_eq!(report.outcome(), outcome, "{name}");
        let title = format!("{}: {}", outcome.label(), report.headline());
        let capitals = outcome.to_string().to_uppercase();
        assert!(unwrapped(&report).starts_with(&format!("{capitals}: {}", report.headline())));
        let files = files(&mut report);
        for file in ["report.md", "report.html", "junit.xml"] {
            assert_contains(&files[file], &[title.as_str()]);
        }
        let property = format!(r#"<property name="result" value="{}"/>"#, outcome.name());
        assert_contains(&files["junit.xml"], &[property.as_str()]);
        let json: Value = serde_json::from_str(&files["verdict.json"]).unwrap();
        assert_eq!(json["result"], outcome.name());
    }
}

#[test]
fn a_loss_says_for_how_long_its_records_were_acknowledged() {
    let history = Script::two_acks()
        .ack(1400, 4, 2, "n1")
        .fault("kill", "n1", 1500, 3000)
        .fail_over()
        .history();
    let text = "2 of 4 acknowledged records were lost (500 ms of writes). That is";
    assert_contains(&opening(&history), &[text]);
}

#[test]
fn a_loss_has_no_length_of_time_if_a_record_waited_longer_than_that() {
    let ack = json!({"process": 4, "type": "ok", "f": "send", "acks": 1, "node": "n1",
        "value": [["send", "log-0", [2, 4]]]});
    for (sent_ms, span) in [(920, " (20 ms of writes)"), (200, "")] {
        let history = Script::two_acks()
            .send(sent_ms, "invoke", 4, 1)
            .op(922, ack.clone())
            .fault("kill", "n1", 1000, 3000)
            .fail_over()
            .history();
        let text = format!("2 of 4 acknowledged records were lost{span}. That is");
        assert_contains(&opening(&history), &[text.as_str()]);
    }
}

#[test]
fn a_loss_opens_with_its_cause_one_example_its_fix_and_the_cost() {
    let history = Script::two_acks()
        .fault("kill", "n1", 1000, 1100)
        .ack(2200, 4, 2, "n1")
        .fault("kill", "n1", 2300, 3000)
        .fail_over()
        .history();
    let opening = opening(&history);
    let parts = [
        "LOSS, PERMITTED: 2 of 4 acknowledged records were lost. That is a known risk of these settings, not a bug.",
        "Cause: With acks=1, a broker confirms a record before",
        "Example (1 record): n1 was killed at 1.0 s",
        "Fix: Set acks=all.",
        "Cost: Each write waits",
        "System: test, with replication.factor=2, min.insync.replicas=1 and acks=1.",
    ];
    assert_contains(&opening, &parts);
    assert!(parts.map(|part| opening.find(part)).is_sorted());
    let other_event = "n2 led log-0 without the last writes of n1";
    assert!(!opening.contains(other_event), "{opening}");
    assert_contains(&unwrapped(&log_report(&history)), &[other_event]);
}

#[test]
fn a_pass_with_acks_1_says_what_a_crash_could_have_lost() {
    let parts = [
        "These settings can still lose records in a crash.",
        "At this rate, a leader has at most 2 records that no follower has yet",
    ];
    assert_contains(&opening(&without_loss().history()), &parts);

    let mut script = without_loss();
    script.header["guarantees"]["settings"]["acks"] = json!("all");
    let text = unwrapped(&log_report(&script.history()));
    assert!(
        !text.contains(parts[0]) && !text.contains("at risk"),
        "{text}"
    );
}

#[test]
fn a_loss_says_that_replication_was_blocked_before_the_crash() {
    let hold = json!({"id": 1, "phase": "installed", "targets": ["n1"], "plane": "replication"});
    let history = Script::leader_killed()
        .nemesis(880, "partition", hold)
        .fail_over()
        .history();
    let parts = [
        "was lost: all that the followers had not copied yet.",
        "Replication was blocked just before the crash",
        "n1 had its replication blocked at 0.9 s and n1 was killed at 1.0 s.",
        "Fix: Set acks=all.",
    ];
    assert_contains(&opening(&history), &parts);
}

#[test]
fn acks_all_is_recommended_with_the_minimum_that_it_relies_on() {
    let mut script = Script::leader_killed().fail_over();
    script.header["guarantees"]["settings"]["replication_factor"] = json!(3);
    assert_contains(
        &opening(&script.history()),
        &["Fix: Set acks=all. Also set min.insync.replicas=2."],
    );
}

#[test]
fn a_strict_run_does_not_call_its_violation_permitted() {
    let history = golden("lost-write-strict-counts-a-permitted-loss");
    let text = unwrapped(&log_report(&history));
    assert_contains(&text, &["LOSS, FORBIDDEN", "--strict forbids every loss."]);
    assert!(!text.to_lowercase().contains("permit"), "{text}");
}

/// n1 loses record 2 in a failover, as acks=1 permits. `final_log` decides what else goes wrong.
fn after_a_permitted_loss(is_strict: bool, final_log: &[i64]) -> History {
    let mut script = Script::leader_killed()
        .observe(2500, 2, 2, 2, 1, &[2])
        .observe(3400, 2, 2, 2, 2, &[2, 1])
        .ack(2600, 3, 1, "n2")
        .ack(8000, 4, 2, "n2")
        .final_log(final_log);
    if is_strict {
        let guarantees = &mut script.header["guarantees"];
        guarantees["strict"] = json!(true);
        guarantees["permitted"].as_array_mut().unwrap().remove(0);
    }
    script.history()
}

#[test]
fn strict_does_not_change_how_the_report_of_a_bug_opens() {
    // Record 4 is lost without any failure, or a record appears that nobody sent.
    for (final_log, effect) in [
        (&[1, 3][..], Effect::Loss),
        (&[1, 3, 4, 99][..], Effect::Anomaly),
    ] {
        let [lenient, strict] = [false, true].map(|is_strict| {
            let history = after_a_permitted_loss(is_strict, final_log);
            let report = log_report(&history);
            assert_eq!(report.outcome(), Outcome::Forbidden(effect));
            let text = opening(&history);
            (
                report.headline(),
                text[text.find("Cause:").unwrap()..].to_owned(),
            )
        });
        assert_eq!(lenient, strict);
    }
}

#[test]
fn a_mixed_loss_is_partly_forbidden_and_its_sequence_follows_the_bug() {
    let history = after_a_permitted_loss(false, &[1, 3]);
    assert_contains(&log_report(&history).markdown(), &["; partly forbidden"]);
    for history in [history, after_a_permitted_loss(true, &[1, 3])] {
        let events = crate::event_sequence(&history, &log_verdict(&history), Anomaly::LostWrite);
        assert_contains(&events, &["record 4 was lost"]);
    }
}

#[test]
fn the_system_names_the_defaults_of_the_cluster_that_were_not_tested() {
    let mut script = without_loss();
    script.header["settings"] = json!([
        [REPLICATION_FACTOR, "3"],
        [CLUSTER_DEFAULTS, "default.replication.factor=1"]
    ]);
    assert_contains(
        &opening(&script.history()),
        &[
            "System: test, with replication.factor=3.",
            "overrides this cluster's default.replication.factor=1",
        ],
    );
}

#[test]
fn a_wait_in_vain_for_writes_during_a_fault_is_an_outage() {
    let history = |condition: &str| {
        let wait = json!({"step": "2", "condition": condition, "waited_for": "it",
            "waited_ms": 1200, "timed_out": "log-0 acknowledged no write"});
        let mut script = without_loss()
            .fault("kill", "n2", 1000, 3000)
            .nemesis(1000, "step", json!({"step": "1", "inject": {"id": 1000}}))
            .observe(1500, 1, 1, 1, 2, &[1])
            .nemesis(2500, "step", wait);
        let settings = &mut script.header["guarantees"]["settings"];
        settings["acks"] = json!("all");
        settings["min_insync"] = json!(2);
        script.history()
    };
    assert_contains(
        &opening(&history("Writes")),
        &[
            "OUTAGE, PERMITTED: Writes stopped, and did not resume within 1.2 s",
            "No acknowledged record was lost",
            "Cause: With min.insync.replicas=2, a partition refuses writes",
            "log-0 had only 1 in-sync replica during the fault (kill n2).",
            "Fix: Set replication.factor=3.",
        ],
    );
    assert_eq!(log_report(&history("IsrFull")).outcome(), Outcome::Passed);
}

#[test]
fn stalled_consumers_are_blamed_on_a_coordinator_only_if_it_stayed_on_the_crashed_broker() {
    let opening_with = |successor: &str| {
        let coordinator = |node| json!({"key": "orders", "node": node, "transactional": false});
        let wait = json!({"step": "2", "condition": "Consumed", "waited_for": "it",
            "waited_ms": 1200, "timed_out": "nothing was consumed"});
        let script = without_loss()
            .nemesis(500, "coordinator", coordinator("n2"))
            .fault("kill", "n2", 1000, 3000)
            .nemesis(1000, "step", json!({"step": "1", "inject": {"id": 1000}}))
            .observe(1500, 1, 1, 1, 2, &[1])
            .nemesis(2000, "coordinator", coordinator(successor))
            .nemesis(2500, "step", wait);
        opening(&script.history())
    };
    assert_contains(
        &opening_with("n2"),
        &[
            "no broker replaced n2 as that of orders during the fault (kill n2).",
            "Fix: Give __consumer_offsets three replicas",
        ],
    );
    assert!(!opening_with("n1").contains("coordinator"));
}

#[test]
fn an_application_that_waits_for_a_crashed_broker_has_stalled() {
    const MS: u64 = 1_000_000;
    let stalled_ms = |crashed: &str, outage_end_ms: u64| {
        let wait = json!({"step": "2", "condition": {"Application": "progress"}, "waited_for": "it",
            "waited_ms": 1200, "timed_out": "input-0 has no new commit"});
        let mut script = without_loss()
            .fault("kill", crashed, 1000, 3000)
            .nemesis(1000, "step", json!({"step": "1", "inject": {"id": 1000}}))
            .nemesis(2500, "step", wait);
        script.header["nodes"] = json!(["n1", "n2", "n3"]);
        let history = script.history();
        let outages = vec![(1000 * MS, outage_end_ms * MS)];
        let reads = PartitionOutages([("input-0".to_owned(), outages)].into());
        Stalls::find(history.ops())
            .with_application(&history, &Timeline::new(&history), &reads)
            .consumers_ms()
    };
    assert_eq!(stalled_ms("n2", 3100), Some(1200));
    assert_eq!(stalled_ms("app-1", 3100), None);
    assert_eq!(stalled_ms("n2", 2000), None);
    assert_eq!(stalled_ms("n2", 2800), None);
}

#[test]
fn an_interrupted_test_is_incomplete_but_a_watch_ends_that_way() {
    let stopped = || without_loss().nemesis(5000, "stopped", json!({}));
    let history = stopped().history();
    assert_contains(
        &opening(&history),
        &[
            "INCOMPLETE: The run was stopped after 5.0 s.",
            "Up to that point: No acknowledged record was lost",
        ],
    );
    assert_contains(
        &files(&mut log_report(&history))["junit.xml"],
        &[r#"<error message="Incomplete: "#],
    );
    let mut watch = stopped();
    watch.header["external"] = json!({});
    assert_eq!(log_report(&watch.history()).outcome(), Outcome::Passed);
}

#[test]
fn a_violation_is_described_in_words() {
    assert_eq!(
        log_report(&golden("g1a-invalid")).headline(),
        "A read returned a record whose send definitely failed. The broker is responsible."
    );
}

#[test]
fn a_watch_says_that_its_result_is_about_the_probe_topic() {
    let watch = |mut script: Script| {
        script.header["external"] = json!({});
        script.history()
    };
    assert_contains(
        &opening(&watch(Script::leader_killed().fail_over())),
        &[
            "was lost in the probe topic.",
            "System: test. Its probe topic was tested with replication.factor=2,",
            "Figures of the probe topic",
        ],
    );

    let mut uneventful = without_loss();
    uneventful.header["fault_goal"] =
        json!({"requires": "change", "detection_ms": 0, "suggested_time_limit_ms": 0});
    assert_contains(
        &opening(&watch(uneventful)),
        &[
            "INCONCLUSIVE: No acknowledged record was lost in the probe topic (2 acknowledged).",
            "However, no failure or restart affected that topic.",
        ],
    );
}

/// Returns a watch whose probe topic saw nothing, with these changes in other topics.
fn watch_with(changes: &[(&str, Value)]) -> History {
    let mut script = without_loss();
    script.header["external"] = json!({});
    script.header["fault_goal"] =
        json!({"requires": "change", "detection_ms": 0, "suggested_time_limit_ms": 0});
    for (topic, change) in changes {
        let event = json!({"seen_ns": 0, "topic": topic, "topic_id": "id", "partition": 0,
            "config": {}, "change": change});
        script = script.nemesis(950, "watch-event", event);
    }
    let followed = json!({"topics": 2, "groups": 2});
    script.nemesis(960, "topics-followed", followed).history()
}

#[test]
fn a_watch_leads_with_every_topic_and_group_that_was_affected() {
    let overtaken = |group: &str, end: i64| {
        let change =
            json!({"overtaken": {"offsets": {"start": 0, "end": end}, "consumers": "stopped"}});
        json!({"group": {"group": group, "change": change}})
    };
    let outage = json!({"outage": {"from_ns": 0, "until_ns": 49_000_000_000_u64, "is_over": true,
        "replicas": 1, "obstacle": "no-leader"}});
    let history = watch_with(&[
        ("views", outage),
        ("views", overtaken("audit", 800)),
        ("clicks", overtaken("billing", 1800)),
    ]);
    assert_eq!(
        log_report(&history).headline(),
        "Records that a group had not read were removed from clicks (1,800 records, group billing) \
         and views (800 records, group audit)."
    );
    assert_contains(
        &opening(&history),
        &[
            "LOSS, PERMITTED",
            "group audit). No writes were possible to views (at least 49.0 s). \
             No acknowledged record was lost in the probe topic (2 acknowledged). \
             These settings can still lose records in a crash.",
            "Fix: Alert on the group's lag",
        ],
    );
}

#[test]
fn a_watch_has_everything_that_stopped_in_its_headline_with_a_fix_for_each() {
    let stopped = |activity: Value, symptom: Value| json!({"stopped": {"activity": activity, "symptom": symptom, "since_ns": 0, "is_expected": false}});
    let no_members = json!({"no-members": {"start": 0, "end": 504}});
    let history = watch_with(&[
        ("orders", stopped(json!({"group": "billing"}), no_members)),
        ("clicks", stopped(json!("writes"), json!("no-records"))),
    ]);
    assert_eq!(
        log_report(&history).headline(),
        "Writes have stopped in clicks. A group has lost its consumers, and no longer reads orders \
         (a lag of 504, group billing)."
    );
    assert_contains(
        &opening(&history),
        &[
            "INCONCLUSIVE",
            "Fix: Check that the topic's producers are running",
            "Start the group's consumers again",
            "group:billing,topic:clicks",
        ],
    );
}

#[test]
fn a_watch_whose_topics_vanished_does_not_call_them_intact() {
    let gone = json!({"gone": {"records": 300, "backlogs": {}, "has_groups": false, "is_new": false,
        "is_recreated": false, "has_vanished": true}});
    let text = opening(&watch_with(&[("orders", gone)]));
    assert_contains(
        &text,
        &[
            "LOSS, FORBIDDEN: Every topic is gone: orders (at least 300 records).",
            "the controllers lost the cluster's metadata",
        ],
    );
    assert!(!text.contains("the polls found no"), "{text}");
}

#[test]
fn an_inconclusive_run_shows_every_reason_whole() {
    let history = without_loss().history();
    let mut verdict = log_verdict(&history);
    let long = "a very long reason ".repeat(40) + "ends here";
    verdict.add_not_tested(NotTested {
        missing: "no fault was injected".to_owned(),
        recommendation: Some("Run for longer".to_owned()),
    });
    verdict.add_not_tested(Reason::quoted(&long));
    let text = unwrapped(&report(&history, verdict));
    assert_contains(
        &text,
        &[
            "Cause: No fault was injected. See below for 1 more reason. Fix: Run for longer.",
            &long[1..],
        ],
    );
}

#[test]
fn a_history_without_times_has_no_latency_or_downtime() {
    let history = parse(
        r#"{"process":1,"type":"invoke","f":"send","value":[["send","a",7]]}
{"process":1,"type":"ok","f":"send","value":[["send","a",[0,7]]]}
{"process":2,"type":"invoke","f":"poll","value":[["poll"]]}
{"process":2,"type":"ok","f":"poll","value":[["poll",{"a":[[0,7]]}]]}"#,
    );
    let report = log_report(&history);
    let json: Value = serde_json::from_str(&report.json()).unwrap();
    assert!(json["latency_ms"]["p50"].is_null() && json["unavailable_ms"].is_null());
    assert_contains(
        &report.markdown(),
        &[
            "| write downtime | not measured |",
            "| median latency | not measured |",
        ],
    );
}

#[test]
fn a_forced_election_ends_the_failover_that_an_earlier_fault_began() {
    let election = |phase| json!({"id": 6000, "phase": phase});
    let script = without_loss()
        .fault("kill", "n1", 1000, 8000)
        .nemesis(6000, "force-election", election("installed"))
        .nemesis(6010, "force-election", election("healed"))
        .observe(6100, 2, 2, 2, 2, &[2]);
    assert_contains(
        &opening(&script.history()),
        &["The slowest failover took 5.1 s."],
    );
}

#[test]
fn a_loss_names_the_failure_before_its_cause_and_says_that_it_was_not_kafka() {
    let mut script = Script::leader_killed().fail_over();
    script.header["scenario"] = json!({"title": "A leader crashes"});
    script.header["system"] = json!("built-in broker 0.1.0, simulated");
    let page = log_report(&script.history()).html();
    let parts = [
        "built-in broker (not Kafka)",
        "Scenario: A leader crashes.",
        "<dt>Cause</dt>",
        "is not Kafka, whose downtimes and speeds differ.",
        "A partition, such as log-0, is",
    ];
    assert_contains(&page, &parts);
    assert!(parts.map(|part| page.find(part)).is_sorted());
    let other = Script::leader_killed().fail_over().history();
    assert!(!log_report(&other).html().contains("not Kafka"));
}

#[test]
fn a_loss_says_when_its_size_does_not_carry_over() {
    let history = Script::leader_killed().fail_over().history();
    let text = |kind| {
        let mut verdict = log_verdict(&history);
        verdict.measures.causes[0].kind = kind;
        unwrapped(&report(&history, verdict))
    };
    assert_contains(
        &text(CauseKind::PowerLoss),
        &["all that were not yet on disk", "can erase 30 s of writes"],
    );
    let warning = "all that were written while the followers lagged";
    assert_contains(&text(CauseKind::UncleanElection), &[warning]);
    assert!(!text(CauseKind::LeaderChange).contains(warning));
}

#[test]
fn a_pass_states_its_write_downtime() {
    let mut script = without_loss();
    script.header["guarantees"]["settings"]["acks"] = json!("all");
    let history = script.history();
    let mut verdict = log_verdict(&history);
    let outages = &mut verdict.measures.unavailable.writes.outages_ns;
    outages.insert("log-0".to_owned(), vec![(0, 63_200_000_000)]);
    assert_eq!(
        report(&history, verdict).headline(),
        "No acknowledged record was lost (2 acknowledged). Write downtime was 63.2 s."
    );
}

#[test]
fn an_optional_wait_is_suggested_only_if_the_scenario_ended_during_a_fault() {
    for (stall, is_suggested) in [(Value::Null, true), (json!("cluster"), false)] {
        let end = json!({"reason": "step 5 timed out", "stall": stall});
        let mut script = without_loss().nemesis(5000, "scenario-incomplete", end);
        script.header["setup"] = json!({});
        let text = opening(&script.history());
        assert_eq!(text.contains("`optional = true`"), is_suggested, "{text}");
    }
}
