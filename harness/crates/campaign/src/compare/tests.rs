//! Comparisons whose runs are made up instead of executed.

use plimsoll_checkers::{LostSite, SideAvailability, SiteWrites, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_report::document::Document;
use plimsoll_report::{Screen, render};
use plimsoll_run::{Situation, can_share_cluster};

use super::comparison::{Comparison, varies_compose_sites};
use super::manifest::{CompareManifest, CompareRecord, RunKey};
use super::plan::ComparePlan;
use super::result::{ComparisonResult, ConfigurationResult};
use crate::audit::tests::run;
use crate::driver::record::RunEnd;
use crate::driver::{Header, Medium, RunPlan};

const STRETCH: &str = "sites=east=n1+n2+c1+c2,west=n3+n4+c3";
const THREE_SITES: &str = "sites=east=n1,west=n2,north=n3";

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
    }
}

fn record(key: RunKey, outcome: RunEnd) -> CompareRecord {
    CompareRecord {
        key,
        run_dir: None,
        wall_ms: 0,
        outcome,
    }
}

/// Returns the exit code and the Markdown report of a comparison with these outcomes.
fn compare(line: &str, outcome: impl Fn(&RunKey) -> RunEnd) -> (Exit, String) {
    compare_manifest(manifest(line), outcome)
}

fn compare_manifest(
    manifest: CompareManifest,
    outcome: impl Fn(&RunKey) -> RunEnd,
) -> (Exit, String) {
    let (exit, document) = report(manifest, Medium::Markdown, outcome);
    (exit, render::markdown(&document))
}

fn report(
    manifest: CompareManifest,
    medium: Medium,
    outcome: impl Fn(&RunKey) -> RunEnd,
) -> (Exit, Document) {
    let comparison = Comparison::new(&manifest).unwrap();
    let ended = |key: RunKey| record(key.clone(), outcome(&key));
    let records = Vec::from_iter(plan(&comparison).missing(&[]).into_iter().map(ended));
    let result = ComparisonResult::new(&comparison, &manifest, &records, Vec::new(), false);
    (result.exit, result.document(medium))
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
        Comparison::new(&manifest).unwrap().seeds
    };
    assert_eq!([seeds("1/2"), seeds("2/2")], [vec![5, 7, 9], vec![6, 8]]);
}

#[test]
fn configurations_share_a_cluster_unless_one_would_inherit_a_setting() {
    let specs = |line| {
        let comparison = comparison(line);
        let plan = plan(&comparison);
        Vec::from_iter(
            plan.missing(&[])
                .iter()
                .map(|key| plan.resolve(key, &[]).unwrap()),
        )
    };
    let plain = specs("system=kafka");
    assert!(plain.iter().all(|spec| can_share_cluster(&plain[0], spec)));
    assert!(!can_share_cluster(&plain[2], &plain[0]));
    let elr = specs("elr=false elr=true");
    assert!(!can_share_cluster(&elr[0], &elr[1]));
}

#[test]
fn a_result_marks_what_is_not_a_plain_measurement() {
    let unread = run(|run| (run.valid, run.totals.lost_acked) = (Validity::Unknown, None));
    let violation = run(|run| (run.valid, run.totals.lost_acked) = (Validity::Invalid, Some(7)));
    for (outcome, text) in [
        (run(|_| {}), "0 of 100 lost, 9.0 s down"),
        (unread, "loss not measured, 9.0 s down, inconclusive"),
        (violation, "7 of 100 lost, 9.0 s down, VIOLATION"),
        (
            run(|run| run.writes_stalled_ms = Some(1)),
            "0 of 100 lost, down until healed",
        ),
        (RunEnd::Error(String::new()), "no verdict, inconclusive"),
        (RunEnd::NotApplicable(String::new()), "not applicable"),
        (
            RunEnd::Unsupported(String::new()),
            "no verdict, inconclusive",
        ),
    ] {
        let key = RunKey {
            configuration: 0,
            incident: None,
            seed: 1,
        };
        assert_eq!(
            ConfigurationResult::new("", None, &[&record(key, outcome)]).to_string(),
            text
        );
    }
}

#[test]
fn the_headline_names_the_system_and_a_loss_has_its_denominator() {
    let (_, text) = compare("retries=0 retries=1", |key| {
        run(|run| {
            run.system = "Apache Kafka 4.4.0".to_owned();
            run.totals.lost_acked = Some(7 * key.configuration as u64);
        })
    });
    for expected in [
        "survived the 2 incidents tested (Apache Kafka 4.4.0).",
        "retries=1 lost 14 of 200 acknowledged records in all 2 incidents",
    ] {
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn latency_differs_only_beyond_the_noise() {
    let report = |runs| {
        let mut manifest = manifest("retries=0 retries=1 retries=2 seed=1");
        manifest.runs = Some(runs);
        let (_, text) = compare_manifest(manifest, |key| {
            let ms = [20.0, 23.0, 80.0][key.configuration] + key.seed as f64;
            run(|run| run.totals.latency_ms.p50 = Some(ms))
        });
        text
    };
    let (single, repeated) = (report(1), report(3));
    assert!(
        !single.contains("81 ms") && single.contains("--runs 3"),
        "{single}"
    );
    for part in ["21 ms to 23 ms", "noise of retries=0", "81 ms to 83 ms"] {
        assert_eq!(repeated.matches(part).count(), 1, "{repeated}");
    }
}

#[test]
fn a_noisy_configuration_does_not_hide_the_difference_between_two_others() {
    let mut manifest = manifest("retries=0 retries=1 retries=2 seed=1");
    manifest.runs = Some(3);
    let (_, text) = compare_manifest(manifest, |key| {
        let seed = key.seed as f64;
        let ms = [20.0 + seed, 100.0 * seed - 90.0, 80.0 + seed][key.configuration];
        run(|run| run.totals.latency_ms.p50 = Some(ms))
    });
    for part in ["21 ms to 23 ms", "noise of retries=0", "81 ms to 83 ms"] {
        assert_eq!(text.matches(part).count(), 1, "{text}");
    }
}

#[test]
fn a_setting_is_exercised_only_if_every_value_met_its_situation() {
    for reached_by in [0, 1, 2] {
        let (exit, text) = compare("min-insync=1 min-insync=2 faults=kill", |key| {
            run(|run| {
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
        assert_eq!(text.contains("lost nothing"), reached_by == 2, "{text}");
    }
}

#[test]
fn runs_without_a_definite_verdict_support_no_conclusion() {
    for (outcome, expected) in [
        (run(|run| run.valid = Validity::Unknown), Exit::Unknown),
        (RunEnd::Error("no Java".to_owned()), Exit::HarnessFailure),
        (RunEnd::NotApplicable("no racks".to_owned()), Exit::Unknown),
    ] {
        let (exit, text) = compare("retries=0 retries=1", |key| match key.configuration {
            0 => run(|_| {}),
            _ => outcome.clone(),
        });
        assert_eq!(exit, expected);
        assert!(
            !text.contains("Only") && !text.contains("retries=1 lost nothing"),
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
fn site_outcome(key: &RunKey) -> RunEnd {
    let is_first = key.configuration == 0;
    let incident = key.incident.as_deref().unwrap();
    if incident == "rack-outage" && !is_first {
        return RunEnd::NotApplicable("it has a mirror".to_owned());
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
        run.totals.latency_ms.p50 = Some(if is_first { 41.0 } else { 1.5 });
        run.settings = [("min.insync.replicas".to_owned(), "2".to_owned())].into();
        let (site, writes) = ("west".to_owned(), Some(writes(true)));
        let sites = &mut run.detail.sites;
        match incident {
            "rack-outage" => sites.down_sites = vec![LostSite { site, writes }],
            "link-cut" => sites.sides = vec![side("west", !is_first), side("east", true)],
            _ => sites.destroyed_sites = vec![LostSite { site, writes }],
        }
        if incident == "site-destroyed" && is_first {
            (run.totals.lost_acked, run.totals.lost_ms) = (Some(95), Some(3100));
        }
    })
}

#[test]
fn one_table_has_the_latency_loss_and_outages_of_each_layout() {
    let manifest = manifest(&format!("{STRETCH} {THREE_SITES}"));
    let (exit, document) = report(manifest, Medium::Terminal, site_outcome);
    assert_eq!(exit, Exit::Valid);
    assert_eq!(document.headline.text, "1 of 2 layouts lost records.");
    let text = render::terminal(&document, Screen::PLAIN);
    for part in [
        "41 ms",
        "1.5 ms",
        "of one run",
        "min.insync.replicas 2",
        "95 lost (3.1 s)",
        "in west: no",
        "in east: 12.1 s",
        "without west: 12.1 s",
        "resumed within 12.1 s",
        "not applicable",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert_eq!(text.matches('╭').count(), 1, "{text}");
}

#[test]
fn a_layout_that_was_not_tested_supports_no_headline() {
    for outcome in [
        RunEnd::NotApplicable("no racks".to_owned()),
        run(|run| (run.valid, run.totals.lost_acked) = (Validity::Unknown, None)),
    ] {
        let line = format!("{STRETCH} {THREE_SITES}");
        let (exit, text) = compare(&line, |key| match key.configuration {
            0 => site_outcome(key),
            _ => outcome.clone(),
        });
        assert_eq!(exit, Exit::Unknown);
        assert!(text.contains("The comparison is inconclusive"), "{text}");
        assert!(
            text.contains("writes failed in west during the cut"),
            "{text}"
        );
    }
}
