//! Comparisons whose runs are made up instead of executed.

use plimsoll_checkers::mirror::MirrorFigures;
use plimsoll_checkers::{CauseKind, LostSite, SideAvailability, SiteWrites, Validity};
use plimsoll_console::Screen;
use plimsoll_engine::exit::Exit;
use plimsoll_report::document::Document;
use plimsoll_report::figures::{DowntimeFigure, LossFigure};
use plimsoll_report::{Effect, Outcome, render};
use plimsoll_run::{FinishedRun, RunResult, Situation, SpeedSample, can_share_cluster};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Acks;

use super::comparison::{Comparison, varies_compose_sites};
use super::load::SCENARIO_FILE;
use super::manifest::{CompareManifest, CompareRecord, RunKey};
use super::output::{csv_table, to_json};
use super::plan::ComparePlan;
use super::result::{ComparisonResult, ConfigurationResult};
use super::speed::{Measure, Speed};
use plimsoll_driver::sample_run::run;
use plimsoll_driver::{Header, Medium, RunPlan};

const STRETCH: &str = "sites=east=n1+n2+c1+c2,west=n3+n4+c3";
const THREE_SITES: &str = "sites=east=n1,west=n2,north=n3";
const MIRRORED: &str = "simulate sites=east=n1+n2+n3,west=mirror";

fn manifest(line: &str) -> CompareManifest {
    CompareManifest {
        header: Header::new(Default::default()),
        matrix: line
            .split_whitespace()
            .map(|setting| setting.parse().unwrap())
            .collect(),
        varies_compose_sites: false,
        incidents: Vec::new(),
        runs: None,
    }
}

fn comparison(line: &str) -> Comparison {
    Comparison::new(&manifest(line)).unwrap()
}

fn plan(comparison: &Comparison) -> ComparePlan<'_> {
    ComparePlan {
        comparison,
        runs_dir: "runs".into(),
        load_scenario: SCENARIO_FILE.into(),
    }
}

/// Returns every run of a comparison in order, with its spec.
fn specs(line: &str) -> Vec<(RunKey, RunSpec)> {
    let comparison = comparison(line);
    let dir = tempfile::tempdir().unwrap();
    let plan = ComparePlan {
        load_scenario: dir.path().join(SCENARIO_FILE),
        ..plan(&comparison)
    };
    std::fs::write(&plan.load_scenario, comparison.load_plan.scenario()).unwrap();
    let resolve = |key: RunKey| (key.clone(), plan.resolve(&key, &[]).unwrap());
    plan.missing(&[]).into_iter().map(resolve).collect()
}

fn record(key: RunKey, outcome: RunResult) -> CompareRecord {
    CompareRecord {
        key,
        run_dir: None,
        wall_ms: 0,
        outcome,
    }
}

fn lose(run: &mut FinishedRun, records: u64) {
    run.totals.lost_acked = Some(records);
    if records > 0 {
        run.result = Outcome::Permitted(Effect::Loss);
    }
}

fn stall(run: &mut FinishedRun) {
    run.scenario.writes_stalled_ms = Some(1);
    run.result = Outcome::Permitted(Effect::Outage);
}

fn violation() -> RunResult {
    run(|run| {
        (run.valid, run.totals.lost_acked) = (Some(Validity::Invalid), Some(7));
        run.result = Outcome::Forbidden(Effect::Loss);
    })
}

fn unread() -> RunResult {
    run(|run| {
        (run.valid, run.totals.lost_acked) = (Some(Validity::Unknown), None);
        run.result = Outcome::Inconclusive;
    })
}

/// Returns a load run of 12 producers whose samples have these median latencies.
fn load_run(medians_ms: &[f64]) -> RunResult {
    let sample = |&median_ms: &f64| SpeedSample {
        median_ms,
        p99_ms: None,
        records_per_s: 12_000.0 / median_ms,
    };
    run(|run| run.scenario.speed = medians_ms.iter().map(sample).collect())
}

/// Returns the exit code and the Markdown report of a comparison whose runs with faults have these
/// outcomes.
fn compare(line: &str, outcome: impl Fn(&RunKey) -> RunResult) -> (Exit, String) {
    compare_all(line, |key| {
        if key.is_load() {
            load_run(&[1.0])
        } else {
            outcome(key)
        }
    })
}

/// The same, with the outcomes of the load runs too.
fn compare_all(line: &str, outcome: impl Fn(&RunKey) -> RunResult) -> (Exit, String) {
    let (exit, document) = report(line, Medium::Markdown, outcome);
    (exit, render::markdown(&document))
}

fn report(line: &str, medium: Medium, outcome: impl Fn(&RunKey) -> RunResult) -> (Exit, Document) {
    inspect(line, outcome, |result| {
        (result.exit, result.document(medium))
    })
}

fn inspect<T>(
    line: &str,
    outcome: impl Fn(&RunKey) -> RunResult,
    read: impl FnOnce(&ComparisonResult<'_>) -> T,
) -> T {
    let manifest = manifest(line);
    let comparison = Comparison::new(&manifest).unwrap();
    let ended = |key: RunKey| record(key.clone(), outcome(&key));
    let records = Vec::from_iter(plan(&comparison).missing(&[]).into_iter().map(ended));
    let result = ComparisonResult::new(&comparison, &manifest, &records, Vec::new(), false);
    read(&result)
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "missing {part:?} in:\n{text}");
    }
}

#[test]
fn without_a_repeated_option_it_compares_the_durability_settings_that_are_free() {
    for (line, labels) in [
        (
            "",
            "acks=0, acks=1, acks=all min-insync=1, acks=all min-insync=2, acks=all min-insync=3",
        ),
        (
            "topic-config=min.insync.replicas=2",
            "acks=0, acks=1, acks=all",
        ),
        (
            "acks=all replication-factor=2",
            "min-insync=1, min-insync=2",
        ),
        ("workload=register", "workload=register"),
        (
            "topic-config=segment.ms=1000 topic-config=segment.ms=5000",
            "segment.ms=1000, segment.ms=5000",
        ),
        (
            "acks=1 acks=all rate=5 rate=6",
            "acks=1 rate=5, acks=1 rate=6, acks=all rate=5, acks=all rate=6",
        ),
    ] {
        let all = comparison(line)
            .configurations
            .into_iter()
            .map(|configuration| configuration.label);
        assert_eq!(Vec::from_iter(all).join(", "), labels);
    }
}

#[test]
fn the_varied_settings_choose_the_incidents_unless_an_option_chooses_the_faults() {
    for (line, incidents) in [
        ("", "broker-crash, isolated-leader and forced-election"),
        ("retries=0 retries=1", "broker-crash and isolated-leader"),
        (
            "topic-config=flush.messages=1 topic-config=segment.ms=5000",
            "lagging-followers and power-outage",
        ),
        ("faults=kill", "random faults, because --faults is set"),
    ] {
        let text = comparison(line).to_string();
        assert!(text.ends_with(incidents), "{text}");
    }
}

#[test]
fn an_invalid_or_oversized_matrix_is_refused() {
    let axes = ["rate", "keys"]
        .map(|name| String::from_iter((2..50).map(|value| format!("{name}={value} "))));
    for (line, hint) in [
        ("min-insync=1 min-insync=4", "--min-insync 4"),
        (&axes.concat(), "more than 200"),
    ] {
        let error = Comparison::new(&manifest(line)).unwrap_err().to_string();
        assert!(error.contains(hint), "{error}");
    }
}

#[test]
fn every_seed_is_compared_in_one_shard() {
    let seeds = |shard: &str| {
        let mut manifest = manifest("acks=1 acks=all seed=5");
        (manifest.runs, manifest.header.shard) = (Some(5), shard.parse().unwrap());
        let comparison = Comparison::new(&manifest).unwrap();
        (comparison.load_runs().len(), comparison.seeds)
    };
    assert_eq!(seeds("1/2"), (2, vec![5, 7, 9]));
    assert_eq!(seeds("2/2"), (0, vec![6, 8]));
}

#[test]
fn configurations_share_a_cluster_unless_one_would_inherit_a_setting() {
    let specs = |line| {
        let incidents = specs(line).into_iter().filter(|(key, _)| !key.is_load());
        Vec::from_iter(incidents.map(|(_, spec)| spec))
    };
    let plain = specs("system=kafka");
    assert!(plain.iter().all(|spec| can_share_cluster(&plain[0], spec)));
    assert!(!can_share_cluster(&plain[2], &plain[0]));
    let elr = specs("elr=false elr=true");
    assert!(!can_share_cluster(&elr[0], &elr[1]));
}

#[test]
fn load_runs_come_last_and_alone_and_a_jvm_gets_them_in_both_orders() {
    for (line, order, runs_alone) in [
        ("simulate", vec![1, 2, 3, 4], false),
        ("", vec![1, 2, 3, 4], true),
        ("system=kafka", vec![1, 2, 3, 4, 4, 3, 2, 1], true),
    ] {
        let all = specs(line);
        let (incidents, loads) = all.split_at(15);
        let configurations = Vec::from_iter(loads.iter().map(|(key, _)| key.configuration));
        assert_eq!(configurations, order, "{line}");
        let comparison = comparison(line);
        let plan = plan(&comparison);
        let ((incident, _), (first, first_spec)) = (&incidents[0], &loads[0]);
        assert!(!plan.runs_alone(incident));
        for (key, spec) in loads {
            assert_eq!(plan.runs_alone(key), runs_alone, "{line}");
            assert!(plan.may_share(first, key) && !plan.may_share(incident, key));
            assert_eq!(can_share_cluster(first_spec, spec), runs_alone, "{line}");
        }
    }
}

#[test]
fn a_load_run_has_the_settings_of_a_scenario_but_neither_its_faults_nor_the_given_rate() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let scenario = "title = 'Kill'\nsteps = [{ inject = 'kill', target = 'leader' }]\n\
        [test]\nacks = 1\npartitions = 7\n";
    std::fs::write(&file, scenario).unwrap();
    let all = specs(&format!(
        "scenario={} partitions=2 rate=5",
        file.path().display()
    ));
    let (key, load) = all.last().unwrap();
    let options = load.options();
    assert!(key.is_load() && load.scenario().unwrap().fault_kinds().is_empty());
    assert_eq!((options.acks, options.partitions), (Acks::Leader, 2));
    assert!(options.rate >= 1e6 && !options.consumers);
}

#[test]
fn some_configurations_have_no_load_run() {
    for (line, reason) in [
        (
            "acks=0 acks=1",
            "not measured for acks=0: the producer is not told",
        ),
        ("workload=set", "only the log and mirror workloads"),
        (
            "record-size=100 record-size=128KiB",
            "no records larger than 64 KiB",
        ),
    ] {
        let (exit, text) = compare(line, |_| run(|_| {}));
        assert_eq!(exit, Exit::Valid);
        assert_contains(&text, &[reason]);
    }
}

#[test]
fn a_result_marks_what_is_not_a_plain_measurement() {
    for (outcome, text) in [
        (run(|_| {}), "passed; 0 of 100 lost, downtime 9.0 s"),
        (unread(), "inconclusive; loss not measured, downtime 9.0 s"),
        (
            violation(),
            "loss, forbidden; 7 of 100 lost, downtime 9.0 s",
        ),
        (
            run(stall),
            "outage, permitted; 0 of 100 lost, downtime until healed",
        ),
        (
            RunResult::Failed(String::new(), Vec::new()),
            "harness failed",
        ),
        (
            RunResult::NotApplicable(String::new(), Vec::new()),
            "not applicable",
        ),
        (
            RunResult::Unsupported(String::new(), Vec::new()),
            "inconclusive",
        ),
    ] {
        let key = RunKey {
            configuration: 0,
            incident: None,
            seed: 1,
            load_pass: None,
        };
        assert_eq!(
            ConfigurationResult::new("", None, &[&record(key, outcome)]).to_string(),
            text
        );
    }
}

/// Of the five plain configurations, only the fourth neither loses records nor stops.
fn plain_outcome(key: &RunKey) -> RunResult {
    if key.is_load() {
        let ms = [0.0, 0.4, 1.1, 1.12, 1.14][key.configuration];
        return load_run(&[ms, 1.1 * ms, 1.2 * ms]);
    }
    run(|run| {
        let varied = format!("min.insync.replicas={}", key.configuration);
        run.tested_system.names = ["Apache Kafka 4.4.0".to_owned()].into();
        run.tested_system.settings = vec!["replication.factor=3".to_owned(), varied];
        run.situations = [Situation::Failover, Situation::LastReplicaLost].into();
        run.facts.acks_all = key.configuration > 1;
        match key.configuration {
            0 => {
                run.result = Outcome::Permitted(Effect::Loss);
                (run.totals.lost_acked, run.totals.unavailable_ms) = (None, None);
                run.unacknowledged = Some(100);
                run.missing_unacknowledged = Some(9);
            }
            1 | 2 => {
                lose(run, 7);
                run.totals.unavailable_ms = Some(2400);
                run.loss_cause = Some(CauseKind::LeaderChange);
            }
            3 => run.facts.min_insync = 2,
            _ => {
                stall(run);
                run.facts.min_insync = 3;
            }
        }
    })
}

#[test]
fn the_headline_names_the_best_configuration_its_cost_and_the_system() {
    let headline = inspect("", plain_outcome, |result| result.headline());
    assert_eq!(
        headline.title(),
        "Loss, permitted: 3 of 5 configurations lost records, and 1 stopped \
         taking writes until a fault ended. acks=all min-insync=2 did best."
    );
    assert_contains(
        &headline.cause,
        &[
            "With acks=1 or with acks=all min-insync=1, a replica that lacked the latest records became leader.",
            "With acks=all min-insync=3, writes need every replica, so one broker that is down stops them.",
        ],
    );
    assert!(headline.fix.starts_with("Use acks=all min-insync=2,"));
    assert_eq!(
        headline.cost,
        "Compared with acks=1: median latency 1.2 ms instead of 0.4 ms; throughput 9,740 records/s \
         instead of 27,300 records/s; downtime 9.0 s instead of 2.4 s in broker-crash; p99 latency \
         not measured."
    );
    assert_eq!(
        headline.system,
        "Apache Kafka 4.4.0, with replication.factor=3."
    );
}

#[test]
fn every_format_has_the_same_result_and_figures() {
    let parts = [
        "in every incident",
        "9 of 100 missing",
        "until healed",
        "27,300",
        "A leader crashes.",
    ];
    let (_, markdown) = compare_all("", plain_outcome);
    assert_contains(&markdown, &parts);
    assert_contains(
        &markdown,
        &["loss, permitted; 7 of 100 lost; downtime 2.4 s"],
    );
    assert!(!markdown.contains("27 lost") && !markdown.contains("9 of 100 lost"));
    let (_, page) = report("", Medium::Html, plain_outcome);
    assert_contains(&render::html(&page), &parts);

    let json = inspect("", plain_outcome, to_json);
    assert_eq!(json["result"], "loss-permitted");
    assert_eq!(json["best"][0], "acks=all min-insync=2");
    let [unacknowledged, lossy, _, best, _] = [0, 1, 2, 3, 4].map(|n| &json["configurations"][n]);
    assert!(unacknowledged["has_loss"] == true && unacknowledged["records_per_s"].is_null());
    assert_eq!(lossy["incidents_with_loss"][1], "isolated-leader");
    assert_eq!(best["has_loss"], false);
    assert_eq!(best["median_latency_ms"]["range"][0], 1.12);

    let csv = inspect("", plain_outcome, |result| render::csv(&csv_table(result)));
    assert_contains(
        &csv.unwrap(),
        &[
            "label,incident,result,runs,",
            ",records_per_s,records_per_s_low,records_per_s_high",
            "acks=all min-insync=3,broker-crash,outage-permitted,1,",
        ],
    );
}

#[test]
fn each_table_fits_a_terminal_in_one_piece() {
    for (medium, columns) in [(Medium::NarrowTerminal, 80), (Medium::Terminal, 120)] {
        let (_, document) = report("", medium, plain_outcome);
        let color = false;
        let text = render::terminal(&document, Screen { columns, color });
        assert_eq!(text.matches('╭').count(), 2, "{text}");
        assert!(
            text.lines().all(|line| line.chars().count() <= columns),
            "{text}"
        );
    }
}

#[test]
fn weaker_acks_are_not_the_best_because_they_were_lucky() {
    let (_, text) = compare("acks=1 acks=all", |key| {
        run(|run| {
            run.situations.insert(Situation::Failover);
            run.facts.acks_all = key.configuration == 1;
            if run.facts.acks_all {
                stall(run);
            }
        })
    });
    let headline = "Outage, permitted: No configuration was seen to lose records, but 1 stopped taking writes until a fault ended.\n";
    assert_contains(&text, &[headline, "no safer choice"]);
}

#[test]
fn a_single_copy_is_not_the_best_because_no_incident_lost_it() {
    for (line, first, replicas) in [
        (
            "mode=primary-async mode=primary-sync",
            "mode=primary-async",
            3,
        ),
        (
            "replication-factor=1 replication-factor=3 min-insync=1",
            "replication-factor=1",
            1,
        ),
    ] {
        let (_, text) = compare(line, |key| match key.configuration {
            0 => run(|run| run.facts.replication_factor = replicas),
            _ => run(stall),
        });
        let row = format!("| {first} | none seen |");
        let note = format!("With {first}, a failure can lose records that the settings of another");
        assert_contains(&text, &[row.as_str(), note.as_str()]);
        assert!(!text.contains("did best"), "{text}");
    }
}

#[test]
fn the_cost_says_which_of_several_best_configurations_it_describes() {
    let outcome = |key: &RunKey| match (key.is_load(), key.configuration) {
        (true, _) => load_run(&[1.0]),
        (false, 0) => run(|run| lose(run, 7)),
        (false, _) => run(|_| {}),
    };
    let headline = inspect("retries=0 retries=1 retries=2", outcome, |result| {
        result.headline()
    });
    assert_contains(&headline.fix, &["Use retries=1,", "So did retries=2."]);
    assert_contains(&headline.cost, &["For retries=1, compared with retries=0:"]);
}

#[test]
fn min_insync_is_not_exercised_without_acks_all() {
    let (_, text) = compare("acks=1 min-insync=1 min-insync=2", |_| {
        run(|run| {
            run.facts.acks_all = false;
            run.situations.insert(Situation::LastReplicaLost);
        })
    });
    assert_contains(
        &text,
        &["protects only writes with acks=all", "with --acks all."],
    );
}

#[test]
fn the_fix_for_an_unexercised_setting_names_an_incident_that_has_not_run() {
    for (incident, fix) in [
        ("isolated-leader", "Add --incident forced-election."),
        ("forced-election", ""),
    ] {
        let mut manifest = manifest("min-insync=1 min-insync=2");
        manifest.incidents = vec![incident.to_owned()];
        let comparison = Comparison::new(&manifest).unwrap();
        let keys = plan(&comparison).missing(&[]).into_iter();
        let records = Vec::from_iter(keys.map(|key| record(key, run(|_| {}))));
        let result = ComparisonResult::new(&comparison, &manifest, &records, Vec::new(), false);
        assert_eq!(result.headline().fix, fix);
    }
}

/// Returns the cost of a configuration that loses nothing, and whose samples have these median
/// latencies. Those of the other one are 21 to 23 ms.
fn latency_cost(medians_ms: [f64; 3]) -> String {
    let outcome = |key: &RunKey| match (key.is_load(), key.configuration) {
        (true, 0) => load_run(&[21.0, 22.0, 23.0]),
        (true, _) => load_run(&medians_ms),
        (false, 0) => run(|run| lose(run, 7)),
        (false, _) => run(|_| {}),
    };
    inspect("retries=0 retries=1", outcome, |result| {
        result.headline().cost
    })
}

#[test]
fn the_cost_shows_every_rise_in_latency_and_says_if_it_may_be_noise() {
    for (medians_ms, part) in [
        ([81.0, 82.0, 83.0], "median latency 82 ms instead of 22 ms;"),
        ([24.0, 25.0, 26.0], "25 ms instead of 22 ms;"),
        ([22.5, 25.0, 26.0], "25 ms instead of 22 ms (may be noise);"),
        (
            [10.0, 200.0, 210.0],
            "200 ms (10–210) instead of 22 ms (may be noise);",
        ),
        (
            [1.0, 2.0, 3.0],
            ": no worse in median latency, throughput and downtime;",
        ),
    ] {
        assert_contains(&latency_cost(medians_ms), &[part]);
    }
}

#[test]
fn the_cost_has_the_largest_rise_in_downtime_within_one_incident() {
    let outcome = |key: &RunKey| {
        let Some(incident) = key.incident.as_deref() else {
            return load_run(&[1.0]);
        };
        let downtimes_ms = match incident {
            "broker-crash" => [56_100, 53_500],
            _ => [51_000, 55_000],
        };
        run(|run| {
            lose(run, 7 * u64::from(key.configuration == 0));
            run.totals.unavailable_ms = Some(downtimes_ms[key.configuration]);
        })
    };
    let cost = inspect("retries=0 retries=1", outcome, |result| {
        result.headline().cost
    });
    assert_contains(
        &cost,
        &["downtime 55.0 s instead of 51.0 s in isolated-leader (one run each)"],
    );
}

#[test]
fn the_first_table_has_the_longest_downtime_and_none_for_a_leader_that_loses_writes() {
    let screen = |isolated_ms: u64| {
        let outcome = |key: &RunKey| match (key.incident.as_deref(), key.configuration) {
            (None, 0) => load_run(&[1.0, 2.0, 9.0]),
            (None, _) => load_run(&[3.0, 4.0, 5.0]),
            (Some("broker-crash"), _) => run(|run| run.totals.unavailable_ms = Some(9_000)),
            (_, 0) => run(|run| {
                lose(run, 7);
                run.totals.unavailable_ms = Some(516);
                run.figures.loss = Some(LossFigure::Open {
                    records_per_s: 7,
                    limit: None,
                });
            }),
            _ => run(|run| run.totals.unavailable_ms = Some(isolated_ms)),
        };
        let blocks = inspect("retries=0 retries=1", outcome, |result| {
            result.brief().overview
        });
        format!("{blocks:?}")
    };
    let long = screen(30_000);
    let parts = [
        "downtime in broker-crash",
        "downtime in isolated-leader",
        "30.0 s",
        "loses writes instead",
        "2.0 ms (1.0–9.0)",
    ];
    assert_contains(&long, &parts);
    assert!(
        !long.contains("516 ms") && !long.contains("3.0–5.0"),
        "{long}"
    );
    assert!(!screen(9_000).contains("downtime in isolated-leader"));
}

#[test]
fn writes_that_were_down_until_healed_have_stopped_although_no_step_waited_for_them() {
    let outcome = |key: &RunKey| match (key.is_load(), key.configuration) {
        (true, _) => load_run(&[1.0]),
        (false, 0) => run(|run| run.figures.write_downtime = Some(DowntimeFigure::UNTIL_HEALED)),
        (false, _) => run(|_| {}),
    };
    let json = inspect("retries=0 retries=1", outcome, to_json);
    let stopped = [0, 1].map(|row| &json["configurations"][row]["writes_stopped"]);
    assert_eq!(stopped, [true, false]);
    assert_contains(
        json["headline"].as_str().unwrap(),
        &["1 stopped taking writes", "retries=1 did best"],
    );
}

#[test]
fn a_downtime_that_was_open_in_one_run_has_no_mean() {
    let key = specs("retries=0 retries=1").remove(0).0;
    let [measured, open] = [run(|_| {}), run(stall)].map(|end| record(key.clone(), end));
    let has_mean = |records: &[&CompareRecord]| {
        let result = ConfigurationResult::new("retries=0", None, records);
        result.mean_downtime_ms.is_some()
    };
    assert!(has_mean(&[&measured, &measured]));
    assert!(!has_mean(&[&measured, &open]));
}

#[test]
fn an_incident_that_stops_both_configurations_does_not_hide_the_cost_in_another() {
    let slow = run(|run| run.totals.unavailable_ms = Some(30_000));
    for (of_best, part) in [
        (run(stall), "downtime for as long as a fault lasts"),
        (slow, "downtime 30.0 s instead of 9.0 s in isolated-leader"),
    ] {
        let outcome = |key: &RunKey| match (key.incident.as_deref(), key.configuration) {
            (None, _) => load_run(&[1.0]),
            (Some("broker-crash"), _) => run(stall),
            (Some("isolated-leader"), 0) => run(|run| lose(run, 7)),
            (Some("isolated-leader"), _) => of_best.clone(),
            _ => run(|_| {}),
        };
        let cost = inspect("retries=0 retries=1", outcome, |result| {
            result.headline().cost
        });
        assert_contains(&cost, &[part]);
    }
}

#[test]
fn one_replica_does_not_look_safe_and_less_downtime_is_no_cost() {
    let (_, text) = compare(
        "replication-factor=1 replication-factor=3 min-insync=1",
        |key| match (key.configuration, key.incident.as_deref()) {
            (0, Some("forced-election")) => {
                RunResult::NotApplicable("no followers".to_owned(), Vec::new())
            }
            (0, _) => run(|run| {
                stall(run);
                run.facts.replication_factor = 1;
            }),
            _ => run(|_| {}),
        },
    );
    assert_contains(
        &text,
        &[
            "No configuration was seen to lose records",
            "With replication-factor=1, not every incident applies",
            "With replication-factor=1, no other replica can take over",
            "| replication-factor=1 | none seen |",
            "no worse in median latency, throughput and downtime",
        ],
    );
}

#[test]
fn a_loss_with_clean_elections_names_the_operator_and_a_better_scenario() {
    let line = "unclean-elections=false unclean-elections=true";
    let (_, text) = compare(line, |key| {
        run(|run| {
            lose(run, 7);
            run.loss_cause = Some(CauseKind::UncleanElection);
            run.situations = [Situation::NoInSyncReplica, Situation::ForcedElection].into();
            run.facts.unclean_elections = key.configuration == 1;
        })
    });
    assert_contains(
        &text,
        &[
            "=false, the records were only on replicas that failed, and an operator forced",
            "=true, an unclean election chose",
            "--scenario isr-shrink-kill-leader",
        ],
    );
}

#[test]
fn idempotence_is_compared_by_duplicates() {
    for duplicates in [0, 3] {
        let (_, text) = compare("idempotent=false idempotent=true", |key| {
            run(|run| {
                let own = duplicates * u64::from(key.configuration == 0);
                run.totals.duplicates = Some(own);
                if own > 0 {
                    run.result = Outcome::Permitted(Effect::Duplicates);
                }
            })
        });
        assert_eq!(
            text.contains("No run had a duplicate"),
            duplicates == 0,
            "{text}"
        );
        assert_eq!(
            text.contains("but 1 had duplicates"),
            duplicates > 0,
            "{text}"
        );
    }
}

#[test]
fn a_choice_that_needs_every_replica_comes_with_the_recommendation_to_add_one() {
    // Kafka 4 caps a larger min.insync.replicas at the three replicas.
    for min_insync in [3, 4] {
        let (_, text) = compare("retries=0 retries=1", |key| match key.configuration {
            0 => run(|run| {
                lose(run, 7);
                run.scenario.consumers_stalled_ms = Some(1);
            }),
            _ => run(|run| {
                stall(run);
                run.facts.min_insync = min_insync;
            }),
        });
        assert_contains(
            &text,
            &[
                "raise --replication-factor",
                "downtime 9.0 s; reads stopped",
            ],
        );
    }
}

#[test]
fn a_cluster_that_is_still_warming_up_makes_no_configuration_look_slow() {
    let (_, text) = compare_all("system=kafka retries=0 retries=1", |key| {
        let ms = match (key.load_pass, key.configuration) {
            (None, _) => return run(|_| {}),
            (Some(1), 0) => 90.0,
            (Some(1), _) => 30.0,
            (Some(_), 1) => 25.0,
            (Some(_), _) => 20.0,
        };
        load_run(&[ms; 5])
    });
    assert_contains(&text, &["| retries=0 | none | 9.0 s | 20 ms (20–90)"]);
}

/// Returns the speed of a configuration whose two load runs had these median latencies.
fn speed_of(passes: [&[f64]; 2]) -> Speed {
    let records = [1, 2].map(|pass: usize| {
        let key = RunKey {
            configuration: 0,
            incident: None,
            seed: 1,
            load_pass: Some(pass),
        };
        record(key, load_run(passes[pass - 1]))
    });
    Speed::new(&records.each_ref(), 2)
}

#[test]
fn two_speeds_differ_only_if_one_is_slower_in_both_passes() {
    let differ = |first: &Speed, second: &Speed| {
        let latency = Measure::MedianLatency;
        let second = second.get(latency).unwrap();
        first.get(latency).unwrap().differs_from(second)
    };
    // Measured on Kafka 4.4. The ranges of the two overlap, because the brokers kept getting faster.
    let acks_one = speed_of([&[13.9, 13.7, 14.5, 14.0, 13.5], &[9.4, 9.3, 10.4, 9.2, 8.6]]);
    let acks_all = speed_of([
        &[20.6, 22.7, 25.5, 22.1, 24.5],
        &[16.4, 15.1, 14.5, 16.6, 16.3],
    ]);
    assert!(differ(&acks_one, &acks_all) && differ(&acks_all, &acks_one));
    assert_eq!(
        acks_one.to_string(),
        "median latency 9.3 ms, throughput 1,290 records/s"
    );

    // Measured there too. The ranges are wider than the gaps between them, but overlap in neither pass.
    let acks_one = speed_of([
        &[11.6, 9.6, 10.2, 10.8, 10.3],
        &[11.7, 9.5, 11.1, 11.1, 10.8],
    ]);
    let first_pass = [14.3, 13.4, 16.9, 18.9, 18.0];
    let acks_all = speed_of([&first_pass, &[15.5, 15.4, 16.6, 16.5, 18.6]]);
    assert!(differ(&acks_one, &acks_all));
    let overlapping = speed_of([&first_pass, &[15.5, 11.0, 16.6, 16.5, 18.6]]);
    assert!(!differ(&acks_one, &overlapping));

    // Equal configurations, in the order first, second, second, first.
    let first = speed_of([&[40.0; 5], &[10.0; 5]]);
    let second = speed_of([&[25.0; 5], &[15.0; 5]]);
    assert!(!differ(&first, &second));
}

#[test]
fn a_load_run_counts_only_if_it_has_a_violation_or_the_harness_failed() {
    for (outcome, expected, part) in [
        (unread(), Exit::Valid, "not measured for retries=1"),
        (
            violation(),
            Exit::Violation,
            "in the load run with retries=1",
        ),
        (
            RunResult::Failed("no Java".to_owned(), Vec::new()),
            Exit::HarnessFailure,
            "Harness failed: 1 run",
        ),
    ] {
        let (exit, text) = compare_all("retries=0 retries=1", |key| {
            match (key.is_load(), key.configuration) {
                (false, _) => run(|_| {}),
                (true, 0) => load_run(&[1.0]),
                (true, _) => outcome.clone(),
            }
        });
        assert_eq!(exit, expected);
        assert_contains(&text, &[part]);
    }
}

#[test]
fn a_setting_is_exercised_only_if_every_value_met_its_situation() {
    for reached_by in [0, 1, 2] {
        let (exit, text) = compare("min-insync=1 min-insync=2 faults=kill", |key| {
            run(|run| {
                lose(run, 7 * u64::from(key.configuration == 0));
                run.situations
                    .extend((key.configuration < reached_by).then_some(Situation::LastReplicaLost))
            })
        });
        assert_eq!(exit, Exit::Valid);
        assert_eq!(
            text.contains("did not exercise min-insync"),
            reached_by < 2,
            "{text}"
        );
        assert_eq!(
            text.contains("min-insync=2 did best"),
            reached_by == 2,
            "{text}"
        );
    }
}

#[test]
fn runs_without_a_definite_verdict_support_no_conclusion() {
    for (outcome, expected) in [
        (unread(), Exit::Unknown),
        (
            RunResult::Failed("no Java".to_owned(), Vec::new()),
            Exit::HarnessFailure,
        ),
        (
            RunResult::NotApplicable("no racks".to_owned(), Vec::new()),
            Exit::Unknown,
        ),
    ] {
        let (exit, text) = compare("retries=0 retries=1", |key| match key.configuration {
            0 => run(|run| lose(run, 7)),
            _ => outcome.clone(),
        });
        assert_eq!(exit, expected);
        assert!(
            !text.contains("did best") && !text.contains("| retries=1 | none |"),
            "{text}"
        );
    }
}

#[test]
fn layouts_have_short_labels_their_own_replication_and_the_site_incidents() {
    let layouts = comparison(&format!("{STRETCH} {THREE_SITES}"));
    let rows = layouts.configurations.iter();
    let rows = rows.map(|configuration| {
        (
            configuration.label.as_str(),
            configuration.spec.options().replication_factor,
        )
    });
    assert_eq!(
        Vec::from_iter(rows),
        [("east + west", 4), ("east + west + north", 3)]
    );
    assert_eq!(
        layouts.to_string(),
        "2 layouts under rack-outage, link-cut and site-destroyed"
    );
    let alike = comparison(&format!("{STRETCH} sites=east=n1+n2,west=n3 {THREE_SITES}"));
    assert_eq!(alike.configurations[0].label, STRETCH);
    assert_eq!(alike.configurations[2].label, "east + west + north");
    let crossed = comparison(&format!("{STRETCH} {THREE_SITES} acks=1 acks=all"));
    assert_eq!(crossed.configurations[0].label, "east + west, acks=1");
    assert!(crossed.to_string().contains("forced-election"), "{crossed}");
}

#[test]
fn only_the_layout_with_a_mirror_gets_its_workload() {
    let mirror = "simulate sites=east=n1+n2+n3,west=mirror";
    let layouts = comparison(&format!("{STRETCH} {mirror}"));
    let rows = layouts.configurations.iter();
    assert_eq!(
        Vec::from_iter(rows.map(|configuration| (
            configuration.label.as_str(),
            configuration.catalog().has_backup_cluster
        ))),
        [("east + west", false), ("east + mirror in west", true)]
    );
    assert_eq!(
        comparison(&format!("{mirror} acks=1 acks=all")).to_string(),
        "2 configurations under link-cut and site-destroyed"
    );
}

#[test]
fn mirrors_and_latencies_are_compared_as_layouts() {
    for line in [
        "simulate sites=east=n1+n2+n3,west=mirror acks=1 acks=all",
        "simulate sites=east=n1+n2,west=n3 site-latency=8ms site-latency=50ms",
    ] {
        assert!(comparison(line).compares_layouts(), "{line}");
    }
    assert!(!comparison("simulate acks=1 acks=all").compares_layouts());
}

#[test]
fn compose_files_are_layouts_only_if_all_have_racks() {
    let dir = tempfile::tempdir().unwrap();
    let system = |name: &str, text: &str| {
        let file = dir.path().join(name);
        std::fs::write(&file, text).unwrap();
        format!("system=compose:{} ", file.display())
    };
    let first = system("a.yml", "KAFKA_BROKER_RACK: east");
    let without = manifest(&(system("b.yml", "") + &first));
    assert!(!varies_compose_sites(&without.matrix));
    let mut with = manifest(&(system("c.yml", "plimsoll.rack: west") + &first));
    with.varies_compose_sites = varies_compose_sites(&with.matrix);
    let layouts = Comparison::new(&with).unwrap();
    assert!(layouts.compares_layouts());
    assert_eq!(layouts.configurations[0].label, "c.yml");
}

/// The first layout loses records, and no writes resume in its site `west`. The second has no rack outage.
fn site_outcome(key: &RunKey) -> RunResult {
    let is_first = key.configuration == 0;
    let Some(incident) = key.incident.as_deref() else {
        return load_run(&[if is_first { 41.0 } else { 1.5 }]);
    };
    if incident == "rack-outage" && !is_first {
        return RunResult::NotApplicable("it has a mirror".to_owned(), Vec::new());
    }
    let writes = |resumes: bool| SiteWrites {
        fault_ms: 20_000,
        attempted: 9,
        acked: resumes.into(),
        resumed_ms: resumes.then_some(12_100),
    };
    let side = |site: &str, resumes| SideAvailability {
        cut_site: "west".to_owned(),
        sites: vec![site.to_owned()],
        writes: Some(writes(resumes)),
    };
    run(|run| {
        run.settings = [("min.insync.replicas".to_owned(), "2".to_owned())].into();
        let (site, writes) = ("west".to_owned(), Some(writes(true)));
        let sites = &mut run.sites;
        match incident {
            "rack-outage" => sites.down_sites = vec![LostSite { site, writes }],
            "link-cut" => sites.sides = vec![side("west", !is_first), side("east", true)],
            _ => sites.destroyed_sites = vec![LostSite { site, writes }],
        }
        if incident == "site-destroyed" && is_first {
            lose(run, 95);
            run.totals.lost_ms = Some(3100);
        }
    })
}

#[test]
fn layouts_have_their_latency_loss_downtime_and_recovery_times() {
    let line = format!("{STRETCH} {THREE_SITES}");
    let (exit, document) = report(&line, Medium::Markdown, site_outcome);
    assert_eq!(exit, Exit::Valid);
    // The second layout did not meet every incident, so it is not known to be the best.
    assert_eq!(
        document.headline.title(),
        "Loss, permitted: 1 of 2 layouts lost records."
    );
    assert_contains(
        &render::markdown(&document),
        &[
            "41 ms",
            "1.5 ms",
            "min.insync.replicas 2",
            "95 of 100 lost: 3.1 s of writes; downtime 12.1 s; recovery time; without west: 12.1 s",
            "in west: no recovery; in east: 12.1 s",
            "Recovery time runs from the start of a fault",
            "not applicable",
        ],
    );
    let (_, document) = report(&line, Medium::Terminal, site_outcome);
    let text = render::terminal(&document, Screen::PLAIN);
    assert_eq!(text.matches('╭').count(), 2, "{text}");
}

/// Returns a run that destroyed a site, after which writes resumed in `resumed_ms`.
fn destruction(lost: u64, downtime_ms: u64, resumed_ms: u64) -> RunResult {
    run(|run| {
        lose(run, lost);
        run.totals.unavailable_ms = Some(downtime_ms);
        let writes = Some(SiteWrites {
            fault_ms: 20_000,
            attempted: 9,
            acked: 1,
            resumed_ms: Some(resumed_ms),
        });
        let site = "west".to_owned();
        run.sites.destroyed_sites = vec![LostSite { site, writes }];
    })
}

/// Returns a run in which a mirror's primary was destroyed, and `lost` records were in flight.
fn failover(lost: u64) -> RunResult {
    run(|run| {
        lose(run, lost);
        run.totals.unavailable_ms = Some(7);
        run.mirror = Some(MirrorFigures {
            tail: lost,
            writes_resumed_ms: Some(7),
            ..MirrorFigures::default()
        });
    })
}

/// Returns the report of three sites that lose nothing, and of another layout whose `site-destroyed`
/// has this `outcome`.
fn compare_with_three_sites(layout: &str, outcome: &RunResult) -> String {
    let (_, text) = compare(&format!("{THREE_SITES} {layout}"), |key| {
        match (key.incident.as_deref(), key.configuration) {
            (Some("site-destroyed"), 0) => destruction(0, 18_300, 5000),
            (Some("site-destroyed"), _) => outcome.clone(),
            _ => run(|_| {}),
        }
    });
    text
}

#[test]
fn a_destroyed_site_does_not_hide_the_cost_in_another_incident() {
    let (_, text) = compare(&format!("{THREE_SITES} {STRETCH}"), |key| {
        match (key.incident.as_deref(), key.configuration) {
            (Some("site-destroyed"), 0) => destruction(0, 18_300, 1700),
            (Some("site-destroyed"), _) => destruction(9, 18_300, 1700),
            (Some("link-cut"), 0) => run(|run| run.totals.unavailable_ms = Some(15_000)),
            _ => run(|_| {}),
        }
    });
    assert_contains(&text, &["downtime 15.0 s instead of 9.0 s in link-cut"]);
}

#[test]
fn the_cost_leaves_out_the_downtime_that_the_scenario_sets() {
    let cost = |text: &str| {
        let line = text.lines().find(|line| line.contains("**Cost:**"));
        line.expect(text).to_owned()
    };
    let stretched = cost(&compare_with_three_sites(
        STRETCH,
        &destruction(9, 4000, 1700),
    ));
    let recovery = "downtime 5.0 s instead of 1.7 s in site-destroyed";
    assert_contains(&stretched, &[recovery]);

    let text = compare_with_three_sites(MIRRORED, &failover(6));
    let cell = "downtime until failover; recovery time; in the backup: 7.0 ms";
    assert_contains(&text, &[cell]);
    assert!(!cost(&text).contains("site-destroyed"), "{text}");
}

#[test]
fn a_mirror_that_had_nothing_in_flight_does_not_look_safe() {
    for lost in [0, 6] {
        let text = compare_with_three_sites(MIRRORED, &failover(lost));
        for part in [
            "With east + mirror in west, no record was in flight",
            "| east + mirror in west | none seen |",
            "nothing was in flight",
        ] {
            assert_eq!(text.contains(part), lost == 0, "{part}: {text}");
        }
    }
}

#[test]
fn a_layout_that_was_not_tested_supports_no_headline() {
    for outcome in [
        RunResult::NotApplicable("no racks".to_owned(), Vec::new()),
        unread(),
    ] {
        let line = format!("{STRETCH} {THREE_SITES}");
        let (exit, text) = compare(&line, |key| match key.configuration {
            0 => site_outcome(key),
            _ => outcome.clone(),
        });
        assert_eq!(exit, Exit::Unknown);
        let headline = "Inconclusive: 1 of 2 layouts could not be tested in full.";
        assert_contains(&text, &[headline, "in west: no recovery"]);
        assert!(!text.contains("did best"), "{text}");
    }
}
