//! Audits of imaginary setups, whose runs are computed instead of run.

use std::collections::BTreeMap;

use plimsoll_checkers::cause::{CauseKind, CauseSummary};
use plimsoll_checkers::history::Model;
use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_checkers::mirror::{Alarm, GapFigures, MirrorFigures};
use plimsoll_checkers::models::ModelVerdict;
use plimsoll_checkers::{Anomaly, LostSite, Validity};
use plimsoll_clusters::{ProjectTopic, VolatileData, resolve};
use plimsoll_engine::usage::{NotApplicable, Unsupported};
use plimsoll_report::figures::DowntimeFigure;
use plimsoll_report::{Effect, Outcome, RunSummary};
use plimsoll_run::{ClusterFacts, FinishedRun, PipelineFacts, RunResult};
use plimsoll_spec::options::{Key, Overrides};
use plimsoll_spec::scenario::{INCIDENTS, MIRROR_INCIDENTS};

use super::catalog::{self, application, mirror};
use super::change::{self, Change, Scope};
use super::defaults::with_audit_defaults;
use super::evaluate::evaluate;
use super::manifest::AuditManifest;
use super::not_tested::note_hidden_loss;
use super::report::headline::limits_of_pass;
use super::result::{AuditResult, Recommendation};
use super::run_key::{AuditRecord, RunKey};
use super::setup::workload;
use super::thresholds::Thresholds;
use plimsoll_driver::Header;
use plimsoll_driver::progress::{self, Pace};
use plimsoll_driver::record::for_log;
use plimsoll_driver::sample_run::run;

fn overrides(line: &str) -> Overrides {
    line.parse().unwrap()
}

pub(super) fn manifest(incidents: &[&str]) -> AuditManifest {
    AuditManifest {
        header: Header::new(Default::default()),
        overrides: overrides("system=kafka"),
        incidents: incidents.iter().map(|name| (*name).to_owned()).collect(),
        has_default_racks: false,
        are_required: false,
        seed: 1,
        runs: 1,
        thresholds: Thresholds::default(),
        baseline: None,
        baseline_path: None,
        reruns: true,
        notes: Vec::new(),
        settings_file: None,
    }
}

fn finished(edit: impl FnOnce(&mut FinishedRun)) -> FinishedRun {
    match run(edit) {
        RunResult::Finished(run) => *run,
        other => panic!("{other:?}"),
    }
}

/// Returns the volatile data of a service `a` that needs a volume at `/data`.
pub(super) fn volatile_data(is_on_anonymous_volumes: bool) -> BTreeMap<String, VolatileData> {
    let data = VolatileData {
        dirs: vec!["/data".to_owned()],
        is_on_anonymous_volumes,
        missing_volumes: ["/data".to_owned()].into(),
        log_dirs: None,
    };
    [("a".to_owned(), data)].into()
}

pub(super) fn losing(count: u64) -> RunResult {
    run(|run| run.totals.lost_acked = Some(count))
}

/// Returns a run that violates a guarantee. Without `bugs`, its configuration explains that.
pub(super) fn with_bugs(bugs: &[Anomaly]) -> RunResult {
    run(|run| {
        (run.valid, run.totals.lost_acked) = (Some(Validity::Invalid), Some(1));
        run.suspected_bugs = bugs.iter().copied().collect();
    })
}

pub(super) fn audit(
    manifest: &AuditManifest,
    outcome: impl Fn(&RunKey) -> RunResult,
) -> AuditResult {
    audit_with_progress(manifest, outcome).0
}

fn audit_with_progress(
    manifest: &AuditManifest,
    outcome: impl Fn(&RunKey) -> RunResult,
) -> (AuditResult, Vec<String>) {
    let (mut records, mut lines) = (Vec::new(), Vec::new());
    loop {
        let result = evaluate(manifest, None, &records);
        let Some(key) = result.missing.first().cloned() else {
            return (result, lines);
        };
        assert!(records.len() < 100, "the audit does not end");
        records.push(AuditRecord {
            outcome: outcome(&key),
            key,
            run_dir: None,
            wall_ms: 0,
        });
        let missing = evaluate(manifest, None, &records).missing;
        lines.push(progress::line(
            manifest,
            &records,
            &missing,
            Pace::unlimited(1),
        ));
    }
}

pub(super) fn recommendation(result: &AuditResult, index: usize) -> &Recommendation {
    result.incidents[index].recommendation.as_ref().unwrap()
}

#[test]
fn the_catalog_lists_every_incident_scenario() {
    let others = catalog::all_incident_names().filter(|name| !mirror::OWN_INCIDENTS.contains(name));
    let options = Overrides::default().options();
    let mut names = Vec::from_iter(others);
    let mut scenarios = Vec::from_iter(INCIDENTS.iter().map(|(name, _)| *name));
    names.sort_unstable();
    scenarios.sort_unstable();
    assert_eq!(names, scenarios);
    assert!(catalog::all_incident_names().all(|name| !catalog::title(name, &options).is_empty()));
}

#[test]
fn the_reference_has_a_row_for_every_incident() {
    let pages = concat!(
        include_str!("../../../../docs/reference/audit.md"),
        include_str!("../../../../docs/reference/applications.md")
    );
    for name in catalog::all_incident_names() {
        assert!(pages.contains(&format!("\n| `{name}`")), "{name}");
    }
}

#[test]
fn an_application_without_commits_gets_a_crash_whatever_its_input_and_output() {
    for (setup, crash) in [
        ("app=x", "post-output-crash"),
        ("app=x input-command=y output=z", "post-output-crash"),
        ("app=x output-command=y", "post-fetch-crash"),
    ] {
        let incidents = catalog::default_incidents(&overrides(setup).options());
        assert!(incidents.contains(&crash), "{setup}: {incidents:?}");
    }
}

#[test]
fn retries_get_an_incident_of_their_own_only_if_a_topic_must_keep_its_order() {
    for (setup, applies) in [
        ("app=x ordered", true),
        ("app=x", false),
        ("app=x ordered output-command=y", false),
    ] {
        let incidents = catalog::default_incidents(&overrides(setup).options());
        assert_eq!(incidents.contains(&"retried-output"), applies, "{setup}");
    }
}

#[test]
fn an_incident_does_not_apply_if_the_control_runs_lack_what_it_acts_on() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let setup = overrides(&format!("app=x control-runs={}", file.path().display()));
    for (incident, observed, applies) in [
        ("first-commit", r#""commit_interval_ms":100"#, true),
        ("first-commit", r#""commit_interval_ms":null"#, false),
        ("rejected-output", r#""ignores_responses":false"#, true),
        ("rejected-output", r#""ignores_responses":true"#, false),
    ] {
        let control_runs = format!(r#"{{"has_members":true,{observed}}}"#);
        std::fs::write(&file, control_runs).unwrap();
        let incident = application::find(incident).unwrap();
        let error = incident.adapt(setup.clone()).err();
        let found = error.map(|error| error.is::<NotApplicable>());
        assert_eq!(found, (!applies).then_some(true), "{observed}");
    }
}

#[test]
fn an_incident_without_a_conclusive_run_never_counts_as_survived() {
    let manifest = manifest(&["broker-crash", "long-pause"]);
    for (outcome, valid) in [
        (
            RunResult::Failed("no Java".to_owned(), Vec::new()),
            Validity::Unknown,
        ),
        (
            run(|run| run.valid = Some(Validity::Unknown)),
            Validity::Unknown,
        ),
        (run(|run| run.totals.faults = Some(0)), Validity::Unknown),
        (
            RunResult::Unsupported("no lab".to_owned(), Vec::new()),
            Validity::Unknown,
        ),
        (
            RunResult::NotApplicable("no racks".to_owned(), Vec::new()),
            Validity::Valid,
        ),
    ] {
        let result = audit(&manifest, |key| match key.incident.as_str() {
            "long-pause" => outcome.clone(),
            _ => losing(0),
        });
        assert_eq!(
            (result.count(Some(Validity::Valid)), result.valid),
            (1, valid),
            "{outcome:?}"
        );
        assert!(result.incidents[1].summary.reason.is_some());
    }
    let nothing = audit(&manifest, |_| {
        RunResult::NotApplicable(String::new(), Vec::new())
    });
    assert_eq!(nothing.valid, Validity::Unknown);
    assert_eq!(evaluate(&manifest, None, &[]).valid, Validity::Unknown);
}

#[test]
fn an_incident_that_cannot_be_injected_differs_from_one_that_cannot_happen() {
    for (setup, incident, applies) in [
        ("simulate", "coordinator-loss", true),
        ("workload=group", "forced-election", true),
        ("system=compose:x.yml app-service=a", "first-commit", true),
        ("isolation=none", "isolated-leader", true),
        ("simulate workload=set", "coordinator-loss", false),
        ("replication-factor=1", "lagging-followers", false),
        ("system=kafka", "rack-outage", false),
        ("system=kafka", "link-cut", false),
        ("system=kafka sites=1", "site-destroyed", false),
        ("system=kafka", "recreated-containers", false),
        ("system=kafka", "zombie", false),
    ] {
        let test = catalog::for_incident(&overrides(setup), incident, None);
        let error = test.and_then(|test| resolve(&test)).unwrap_err();
        assert!(error.is::<Unsupported>(), "{setup}: {error}");
        assert_eq!(!error.is::<NotApplicable>(), applies, "{setup}: {error}");
    }
}

#[test]
fn an_incident_runs_without_an_optional_fault_that_cannot_be_injected() {
    let setup = overrides("system=compose:x.yml app-service=a");
    let test = catalog::for_incident(&setup, "rebalance", None).unwrap();
    let spec = resolve(&test).unwrap();
    assert!(!spec.faults().any(|kind| kind.affects_requests()));
}

#[test]
fn a_known_failure_does_not_stand_in_for_the_other_runs() {
    let mut manifest = AuditManifest {
        reruns: false,
        runs: 2,
        ..manifest(&["power-outage"])
    };
    let before = audit(&manifest, |_| losing(31)).incidents.into_iter();
    manifest.baseline = Some(
        before
            .map(|incident| (incident.name, incident.summary))
            .collect(),
    );
    assert_eq!(audit(&manifest, |_| losing(31)).valid, Validity::Valid);
    let result = audit(&manifest, |key| match key.number {
        0 => losing(31),
        _ => RunResult::Failed("no Java".to_owned(), Vec::new()),
    });
    assert_eq!(result.valid, Validity::Unknown);
}

#[test]
fn one_failed_run_fails_the_incident_unless_the_threshold_allows_it() {
    let mut manifest = AuditManifest {
        runs: 3,
        reruns: false,
        ..manifest(&["power-outage"])
    };
    let outcome = |key: &RunKey| losing(if key.number == 1 { 5 } else { 0 });
    let result = audit(&manifest, outcome);
    let summary = &result.incidents[0].summary;
    assert_eq!(
        (result.valid, summary.failed_runs, summary.totals.lost_acked),
        (Validity::Invalid, 1, Some(5))
    );
    assert!(!recommendation(&result, 0).verified);
    manifest.thresholds.max_lost = 5;
    assert_eq!(audit(&manifest, outcome).valid, Validity::Valid);
    manifest.thresholds.max_downtime_ms = Some(8999);
    assert_eq!(audit(&manifest, outcome).valid, Validity::Invalid);
}

#[test]
fn changes_are_added_only_until_the_incident_survives() {
    let manifest = manifest(&["lagging-followers"]);
    let needed = [Change::MinInsync(2), Change::EligibleLeaderReplicas];
    for count in [1, 2] {
        let is_fixed = |key: &RunKey| {
            needed[..count]
                .iter()
                .all(|change| key.changes.contains(change))
        };
        let result = audit(&manifest, |key| losing(u64::from(!is_fixed(key))));
        let recommendation = recommendation(&result, 0);
        assert!(recommendation.verified && recommendation.costs == Some(Vec::new()));
        assert_eq!(
            (&recommendation.changes[..], recommendation.attempts.len()),
            (&needed[..count], count)
        );
    }
}

#[test]
fn a_change_whose_rerun_failed_or_was_inconclusive_is_not_verified() {
    let manifest = manifest(&["power-outage"]);
    for rerun in [losing(3), run(|run| run.valid = Some(Validity::Unknown))] {
        let result = audit(&manifest, |key| {
            if key.changes.is_empty() {
                losing(9)
            } else {
                rerun.clone()
            }
        });
        assert!(!recommendation(&result, 0).verified && result.changes.is_empty());
    }
}

#[test]
fn changes_that_work_alone_are_also_rerun_together() {
    let result = audit(
        &manifest(&["coordinator-loss", "lagging-followers"]),
        |key| match (key.incident.as_str(), key.changes.len()) {
            ("coordinator-loss", 0 | 2) => {
                run(|run| run.scenario.consumers_stalled_ms = Some(78_000))
            }
            ("lagging-followers", 0) => losing(7),
            _ => losing(0),
        },
    );
    assert_eq!(
        result.changes,
        [Change::MinInsync(2), Change::OffsetsReplicationFactor(3)]
    );
    let together = |index| {
        recommendation(&result, index)
            .with_all_changes
            .as_ref()
            .map(|summary| summary.valid)
    };
    assert_eq!(
        [together(0), together(1)],
        [Some(Some(Validity::Invalid)), Some(Some(Validity::Valid))]
    );
    assert!(!result.new_cluster.unwrap().verified);
}

#[test]
fn a_change_with_a_drawback_is_verified_but_not_recommended() {
    let result = audit(&manifest(&["lagging-followers", "power-outage"]), |key| {
        let is_fixed = match key.incident.as_str() {
            "lagging-followers" => key.changes.contains(&Change::MinInsync(2)),
            "power-outage" => key.changes.contains(&Change::SyncBatches),
            _ => true,
        };
        losing(u64::from(!is_fixed))
    });
    assert_eq!(result.changes, [Change::MinInsync(2)]);
    assert_eq!(result.costly_changes, [Change::SyncBatches]);
    assert!(recommendation(&result, 1).verified && result.new_cluster.unwrap().verified);
}

#[test]
fn a_cost_must_exceed_the_noise_of_repeated_runs() {
    let manifest = manifest(&["broker-crash", "power-outage"]);
    for (before, after, is_cost) in [
        ([34.0, 34.0, 34.0], [11.0, 11.0, 11.0], false),
        ([11.0, 34.0, 12.0], [34.0, 35.0, 36.0], false),
        ([10.0, 11.0, 12.0], [40.0, 40.0, 16.0], false),
        ([10.0, 10.0, 10.0], [11.0, 11.0, 11.0], false),
        ([10.0, 11.0, 12.0], [30.0, 34.0, 32.0], true),
        ([1.0, 1.0, 1.0], [10.0, 20.0, 15.0], true),
    ] {
        let result = audit(&manifest, |key| {
            let is_changed = !key.changes.is_empty();
            let latencies = if is_changed { after } else { before };
            match key.incident.as_str() {
                "power-outage" => losing(u64::from(!is_changed)),
                _ => run(|run| run.totals.latency_ms.p99 = Some(latencies[key.number])),
            }
        });
        let costs = recommendation(&result, 1).costs.as_ref().unwrap();
        assert_eq!(costs.len(), usize::from(is_cost), "{before:?} {after:?}");
        assert_eq!(result.incidents[0].summary.runs, 1);
    }
}

#[test]
fn weak_broker_settings_are_found_without_a_failed_incident() {
    let mut manifest = manifest(&["long-pause"]);
    let with = |replicas, min_insync| {
        move |_: &RunKey| {
            run(|run| {
                run.facts.default_replication_factor = Some(replicas);
                run.facts.offsets_replication_factor = Some(3);
                run.facts.transaction_replication_factor = Some(replicas);
                run.facts.transaction_min_insync = Some(min_insync);
            })
        }
    };
    // These would be the settings of plimsoll's own cluster.
    assert_eq!(audit(&manifest, with(1, 1)).changes, []);
    manifest.overrides = overrides("system=compose:x.yml");
    assert_eq!(audit(&manifest, with(3, 2)).changes, []);
    let min_insync = Change::TransactionMinInsync(2);
    assert_eq!(audit(&manifest, with(3, 3)).changes, [min_insync]);
    let result = audit(&manifest, with(1, 1));
    let replicas = [
        Change::DefaultReplicationFactor(3),
        Change::TransactionReplicationFactor(3),
    ];
    assert_eq!(result.changes, [&replicas[..], &[min_insync]].concat());
    assert_eq!(result.valid, Validity::Valid);
}

#[test]
fn reruns_do_not_change_the_progress_total() {
    let (_, lines) = audit_with_progress(&manifest(&["long-pause", "power-outage"]), |key| {
        losing(u64::from(
            key.incident == "power-outage" && key.changes.is_empty(),
        ))
    });
    let counters = Vec::from_iter(lines.iter().filter_map(|line| line.split(']').next()));
    assert_eq!(
        counters,
        ["[1/2", "[2/2", "[rerun 1", "[rerun 2", "[rerun 3"]
    );
}

#[test]
fn exactly_the_incidents_with_a_power_fault_keep_its_options() {
    let setup = overrides("system=kafka torn-writes");
    for (incident, keeps) in [
        ("lagging-followers", true),
        ("power-loss", true),
        ("full-disk", false),
    ] {
        let test = catalog::for_incident(&setup, incident, None).unwrap();
        assert_eq!(test.contains(Key::TornWrites), keeps, "{incident}");
    }
}

#[test]
fn only_a_regression_from_the_baseline_fails_an_audit() {
    let mut manifest = AuditManifest {
        reruns: false,
        ..manifest(&["long-pause", "power-outage"])
    };
    let with = |pause: RunResult, outage: RunResult| {
        move |key: &RunKey| {
            if key.incident == "long-pause" {
                pause.clone()
            } else {
                outage.clone()
            }
        }
    };
    let before = audit(&manifest, with(losing(0), losing(50)))
        .incidents
        .into_iter();
    manifest.baseline = Some(
        before
            .map(|incident| (incident.name, incident.summary))
            .collect(),
    );
    for (pause, outage, valid) in [
        (losing(0), losing(80), Validity::Valid),
        (losing(0), losing(201), Validity::Invalid),
        (losing(1), losing(50), Validity::Invalid),
        (
            losing(0),
            run(|run| run.valid = Some(Validity::Invalid)),
            Validity::Invalid,
        ),
        (
            run(|run| run.totals.unavailable_ms = Some(12_000)),
            losing(0),
            Validity::Valid,
        ),
        (
            run(|run| run.totals.unavailable_ms = Some(30_000)),
            losing(0),
            Validity::Invalid,
        ),
        (
            RunResult::NotApplicable(String::new(), Vec::new()),
            losing(0),
            Validity::Invalid,
        ),
        (
            RunResult::Failed(String::new(), Vec::new()),
            losing(0),
            Validity::Unknown,
        ),
        (
            losing(0),
            RunResult::Unsupported(String::new(), Vec::new()),
            Validity::Unknown,
        ),
    ] {
        let description = format!("{pause:?} {outage:?}");
        assert_eq!(
            audit(&manifest, with(pause, outage)).valid,
            valid,
            "{description}"
        );
    }
}

#[test]
fn a_change_replaces_the_users_value_and_nothing_else() {
    let setup = overrides(
        "system=kafka replication-factor=1 client-config=acks=1,linger.ms=5 broker-config=log.flush.interval.messages=9",
    );
    let facts = ClusterFacts {
        min_insync: 1,
        offsets_replication_factor: Some(1),
        ..ClusterFacts::default()
    };
    let changes = [
        Change::AcksAll,
        Change::ReplicationFactor(3),
        Change::SyncBatches,
    ];
    let changed = change::apply(&changes, &setup, &facts);
    assert_eq!(
        changed.flags().trim(),
        "--system kafka --replication-factor 3 --client-config linger.ms=5 \
         --broker-config offsets.topic.replication.factor=1 --min-insync 1 --acks all --flush batch"
    );
}

#[test]
fn a_compose_override_has_only_the_settings_that_come_from_the_file() {
    let setup = overrides("system=compose:x.yml topic-config=min.insync.replicas=1");
    let run = finished(|run| run.services = [("a".to_owned(), "KAFKA_CFG_".to_owned())].into());
    let file = |changes: &[Change]| change::compose_override(changes, &setup, &run);
    assert_eq!(file(&[Change::MinInsync(2), Change::AcksAll]), None);
    assert_eq!(
        file(&[Change::MinInsync(2), Change::SyncBatches]).unwrap(),
        "services:\n  a:\n    environment:\n      KAFKA_CFG_LOG_FLUSH_INTERVAL_MESSAGES: \"1\"\n"
    );
}

#[test]
fn a_change_that_breaks_a_broker_crash_is_not_recommended() {
    let result = audit(&manifest(&["lagging-followers"]), |key| {
        match (key.incident.as_str(), key.changes.len()) {
            ("lagging-followers", 0) => losing(7),
            ("broker-crash", 1) => run(|run| run.scenario.writes_stalled_ms = Some(78_000)),
            _ => losing(0),
        }
    });
    assert!(!recommendation(&result, 0).verified && result.changes.is_empty());
}

#[test]
fn a_downtime_limit_does_not_count_the_time_in_which_replication_was_blocked() {
    let mut manifest = manifest(&["forced-election"]);
    manifest.thresholds.max_downtime_ms = Some(20_000);
    for (after_lag_ms, valid) in [(10_000, Validity::Valid), (21_000, Validity::Invalid)] {
        let result = audit(&manifest, |_| {
            run(|run| {
                run.totals.unavailable_ms = Some(63_000);
                run.figures.write_downtime = Some(DowntimeFigure::Measured { ms: after_lag_ms });
            })
        });
        assert_eq!(result.valid, valid, "{after_lag_ms}");
    }
}

#[test]
fn a_downtime_limit_does_not_change_the_fix_for_a_loss() {
    let mut manifest = manifest(&["lagging-followers"]);
    let needed = [Change::MinInsync(2), Change::EligibleLeaderReplicas];
    // The changes also take a broker crash over the second limit.
    let outcome = |key: &RunKey| {
        run(|run| {
            let has_loss = key.incident == "lagging-followers" && key.changes != needed;
            run.totals.lost_acked = Some(u64::from(has_loss));
            if !key.changes.is_empty() {
                run.totals.unavailable_ms = Some(12_000);
            }
        })
    };
    for limit_ms in [None, Some(10_000), Some(5000)] {
        manifest.thresholds.max_downtime_ms = limit_ms;
        let result = audit(&manifest, outcome);
        let fix = recommendation(&result, 0);
        assert!(fix.verified && fix.attempts.len() == 2, "{limit_ms:?}");
        assert_eq!(fix.leaves_downtime(), limit_ms.is_some());
        assert_eq!(result.changes, needed);
        let together = result.new_cluster.unwrap();
        assert_eq!(together.verified, limit_ms.is_none(), "{}", together.detail);
        assert_eq!(
            together.detail.contains("12.0 s of downtime exceeds"),
            limit_ms.is_some()
        );
    }
}

#[test]
fn a_slow_rerun_that_is_inconclusive_does_not_verify_the_fix_for_a_loss() {
    let mut manifest = manifest(&["power-outage"]);
    manifest.thresholds.max_downtime_ms = Some(5000);
    let result = audit(&manifest, |key| {
        if key.changes.is_empty() {
            losing(9)
        } else {
            run(|run| run.valid = Some(Validity::Unknown))
        }
    });
    assert!(!recommendation(&result, 0).verified);
}

#[test]
fn a_downtime_limit_is_not_met_by_consumers_that_were_not_measured() {
    let mut manifest = manifest(&["broker-crash"]);
    manifest.thresholds.max_downtime_ms = Some(10_000);
    assert_eq!(audit(&manifest, |_| losing(0)).valid, Validity::Valid);
    let unmeasured = |_: &RunKey| run(|run| run.totals.reads_unavailable_ms = None);
    assert_eq!(audit(&manifest, unmeasured).valid, Validity::Unknown);
}

#[test]
fn a_baseline_does_not_permit_a_threshold_that_it_would_have_met() {
    let mut manifest = AuditManifest {
        reruns: false,
        ..manifest(&["power-outage"])
    };
    let before = audit(&manifest, |_| losing(31)).incidents.into_iter();
    manifest.baseline = Some(
        before
            .map(|incident| (incident.name, incident.summary))
            .collect(),
    );
    manifest.thresholds.max_lost = 50;
    assert_eq!(audit(&manifest, |_| losing(74)).valid, Validity::Invalid);
}

/// Returns how `now` is worse than a baseline of `before`. Each has its own limits.
fn regression(before: (&RunResult, Thresholds), now: (&RunResult, Thresholds)) -> Option<String> {
    let mut manifest = manifest(&["long-pause"]);
    (manifest.reruns, manifest.thresholds) = (false, before.1);
    let known = audit(&manifest, |_| before.0.clone()).incidents.remove(0);
    manifest.baseline = Some([(known.name, known.summary)].into());
    manifest.thresholds = now.1;
    let incident = audit(&manifest, |_| now.0.clone()).incidents.remove(0);
    incident.regression.map(|regression| regression.message)
}

#[test]
fn a_baseline_accepts_only_the_bugs_that_it_had() {
    use Anomaly::{Duplicate, HwRegression, LostWrite, VanishedRead};
    let limits = Thresholds::default();
    let is_new = |before: &[Anomaly], now: &[Anomaly]| {
        regression((&with_bugs(before), limits), (&with_bugs(now), limits)).is_some()
    };
    assert!(is_new(&[], &[LostWrite, VanishedRead]));
    assert!(is_new(&[LostWrite], &[LostWrite, Duplicate]));
    assert!(is_new(&[VanishedRead], &[HwRegression]));
    assert!(!is_new(&[LostWrite], &[LostWrite, VanishedRead]));
    assert!(!is_new(&[], &[]));
}

#[test]
fn too_much_downtime_is_no_worse_than_writes_that_never_resumed() {
    let limits = Thresholds {
        max_downtime_ms: Some(1000),
        ..Thresholds::default()
    };
    let stopped = run(|run| run.scenario.writes_stalled_ms = Some(9000));
    assert_eq!(regression((&stopped, limits), (&losing(0), limits)), None);
    assert!(regression((&losing(0), limits), (&stopped, limits)).is_some());
}

#[test]
fn too_much_downtime_is_a_regression_unless_the_baseline_had_too_much() {
    let limit = |ms| Thresholds {
        max_downtime_ms: Some(ms),
        ..Thresholds::default()
    };
    let down_for = |ms| run(|run| run.totals.unavailable_ms = Some(ms));
    let (slow, slower) = (down_for(20_000), down_for(21_000));
    assert_eq!(
        regression((&slow, limit(10_000)), (&slow, limit(10_000))),
        None
    );
    assert!(regression((&slow, limit(10_000)), (&slower, limit(20_000))).is_some());
}

#[test]
fn too_many_duplicates_are_a_regression_unless_the_baseline_had_too_many() {
    let limit = |count| Thresholds {
        max_duplicates: Some(count),
        ..Thresholds::default()
    };
    let duplicating = |count| run(|run| run.totals.duplicates = Some(count));
    let (many, more) = (duplicating(20), duplicating(21));
    assert_eq!(regression((&many, limit(10)), (&many, limit(10))), None);
    assert!(regression((&many, limit(10)), (&more, limit(20))).is_some());
}

#[test]
fn a_regression_says_if_the_limit_has_become_stricter() {
    let strict = Thresholds::default();
    let loose = Thresholds {
        max_lost: 100,
        ..strict
    };
    for (before, part) in [(35, "limit is stricter"), (0, "35 of 100")] {
        let message = regression((&losing(before), loose), (&losing(35), strict)).unwrap();
        assert!(message.contains(part), "{message}");
    }
}

#[test]
fn a_crash_that_missed_is_repeated_and_never_counts_as_survived() {
    let manifest = manifest(&["post-commit-crash"]);
    for (misses, lost, status) in [
        (1, 0, Some(Validity::Valid)),
        (4, 1, Some(Validity::Invalid)),
        (5, 0, Some(Validity::Unknown)),
    ] {
        let result = audit(&manifest, |key| {
            if key.number < misses {
                run(|run| run.pipeline.missed_count = Some(1))
            } else {
                losing(lost)
            }
        });
        assert_eq!(result.incidents[0].summary.valid, status, "{misses}");
    }
}

#[test]
fn early_commits_prevent_a_pass_until_a_crash_of_any_incident_has_hit_one() {
    let manifest = manifest(&["post-commit-crash", "rebalance"]);
    for (crashes, valid) in [(None, Validity::Unknown), (Some(1), Validity::Valid)] {
        let result = audit(&manifest, |key| {
            run(|run| {
                if key.incident == "rebalance" {
                    run.pipeline.early_commit_count = Some(3);
                } else {
                    run.pipeline.early_commit_count = crashes;
                    run.pipeline.early_crash_count = crashes;
                }
            })
        });
        assert_eq!(result.valid, valid, "{crashes:?}");
        assert_eq!(result.incidents[0].summary.valid, Some(Validity::Valid));
    }
}

/// Returns what the driver reads from a valid run with this `backlog_count`, which measured no read downtime.
fn read_from_verdict(backlog_count: Option<u64>) -> RunResult {
    let mut verdict = ModelVerdict::of(Model::Pipeline);
    verdict.totals.faults = Some(1);
    verdict.totals.unavailable_ms = Some(0);
    verdict.counts.backlog_count = backlog_count;
    let verdict = verdict.into();
    let mut run = FinishedRun {
        summary: RunSummary::of_verdict(&verdict, Outcome::Passed),
        pipeline: PipelineFacts::new(&verdict),
        tests_application: true,
        ..FinishedRun::default()
    };
    run.figures.write_downtime = Some(DowntimeFigure::Measured { ms: 0 });
    RunResult::Finished(Box::new(for_log(run)))
}

#[test]
fn a_limit_on_downtime_does_not_apply_to_a_run_that_tested_only_progress() {
    let mut manifest = manifest(&["full-backlog"]);
    manifest.overrides = overrides("app=shop");
    manifest.thresholds.max_downtime_ms = Some(30_000);
    for (backlog_count, status) in [
        (Some(500), Some(Validity::Valid)),
        (None, Some(Validity::Unknown)),
    ] {
        let result = audit(&manifest, |_| read_from_verdict(backlog_count));
        assert_eq!(result.incidents[0].summary.valid, status);
    }
}

#[test]
fn a_failover_is_survived_only_with_acks_all_or_without_followers() {
    for (acks, replicas, valid) in [
        (Some(1), 3, Validity::Unknown),
        (Some(1), 1, Validity::Valid),
        (None, 3, Validity::Valid),
    ] {
        let result = audit(&manifest(&["failover"]), |key| {
            run(|run| {
                (run.pipeline.output_acks, run.facts.replication_factor) = (acks, replicas);
                note_hidden_loss(&overrides("app=x"), &key.incident, run);
                assert!(run.is_valid(), "the verdict stays");
            })
        });
        assert_eq!(result.valid, valid, "{acks:?} {replicas}");
    }
}

#[test]
fn a_crash_that_missed_the_records_at_risk_is_not_survived() {
    for (incident, is_at_risk, lost, valid) in [
        ("broker-crash", true, 0, Validity::Unknown),
        ("broker-crash", true, 3, Validity::Invalid),
        ("broker-crash", false, 0, Validity::Valid),
        ("rolling-restart", true, 0, Validity::Valid),
    ] {
        let mut manifest = manifest(&[incident]);
        manifest.reruns = false;
        let result = audit(&manifest, |_| {
            run(|run| {
                run.totals.lost_acked = Some(lost);
                run.records_at_risk = is_at_risk.then(Default::default);
                note_hidden_loss(&manifest.overrides, incident, run);
            })
        });
        assert_eq!(result.valid, valid, "{incident}, {lost} lost");
        let limits = limits_of_pass(&manifest, &result);
        assert_eq!(limits.contains("can lose records"), is_at_risk, "{limits}");
    }
}

#[test]
fn a_pass_of_a_key_value_store_says_that_it_had_no_minority_side() {
    for (options, expected) in [("system=kafka", false), ("workload=set", true)] {
        let mut manifest = manifest(&["long-pause"]);
        manifest.overrides = overrides(options);
        let text = limits_of_pass(&manifest, &audit(&manifest, |_| losing(0)));
        assert_eq!(text.contains("minority"), expected, "{options}");
    }
}

#[test]
fn an_audit_of_registers_can_fail_but_not_pass() {
    for (options, lost, valid) in [
        ("workload=register", 0, Validity::Unknown),
        ("workload=register", 3, Validity::Invalid),
        ("workload=set", 0, Validity::Valid),
    ] {
        let mut manifest = manifest(&["long-pause"]);
        (manifest.overrides, manifest.reruns) = (overrides(options), false);
        let result = audit(&manifest, |_| {
            run(|run| {
                run.totals.lost_acked = Some(lost);
                note_hidden_loss(&manifest.overrides, "long-pause", run);
            })
        });
        assert_eq!(result.valid, valid, "{options}, {lost} lost");
    }
}

#[test]
fn a_key_value_store_is_audited_with_a_set_unless_a_workload_is_named() {
    for (options, expected) in [
        ("system=redis", "set"),
        ("system=redis workload=register", "register"),
        ("system=kafka", "log"),
    ] {
        let setup = with_audit_defaults(&overrides(options)).unwrap();
        assert_eq!(workload(&setup).unwrap().name(), expected);
    }
}

#[test]
fn a_pass_names_the_inputs_that_it_took_for_filtered() {
    let manifest = manifest(&["post-commit-crash"]);
    let mut result = audit(&manifest, |_| losing(0));
    assert_eq!(limits_of_pass(&manifest, &result), "");
    result.filtered_inputs = 380;
    assert!(limits_of_pass(&manifest, &result).contains("380 inputs had no output"));
}

#[test]
fn a_pass_names_the_topics_that_it_did_not_test() {
    let manifest = manifest(&["post-commit-crash"]);
    let mut result = audit(&manifest, |_| losing(0));
    result.untested_topics = vec!["metrics".to_owned()];
    assert!(
        limits_of_pass(&manifest, &result)
            .contains("Not tested: what the application writes to metrics")
    );
}

fn with_cause(kind: CauseKind, inputs: u64) -> CauseSummary {
    CauseSummary {
        kind,
        anomaly: Anomaly::LostInput,
        inputs,
        topics: [].into(),
        message: String::new(),
        life: None,
        practices: Default::default(),
    }
}

#[test]
fn one_bug_is_one_finding_whichever_incidents_showed_it() {
    use CauseKind::{CommittedBeforeAck, CommittedBeforeWork, IgnoredDeliveryError, Skipped};
    let records = [
        ("first-commit", Skipped, 900),
        ("rejected-output", IgnoredDeliveryError, 100),
        ("stalled-output", CommittedBeforeAck, 2),
        ("shutdown", CommittedBeforeWork, 40),
    ];
    let records = records.map(|(incident, kind, inputs)| AuditRecord {
        key: RunKey {
            incident: incident.to_owned(),
            changes: Vec::new(),
            number: 0,
        },
        run_dir: Some(incident.to_owned()),
        wall_ms: 0,
        outcome: run(|run| run.pipeline.input_causes = vec![with_cause(kind, inputs)]),
    });
    let [first, second] = &super::findings::group(&[], records.iter())[..] else {
        panic!("expected two findings");
    };
    assert_eq!(
        (first.example.kind, first.inputs),
        (CommittedBeforeWork, 142)
    );
    assert_eq!(first.related, [IgnoredDeliveryError, CommittedBeforeAck]);
    assert_eq!(first.evidence.as_deref(), Some("shutdown/report.html"));
    assert_eq!(second.incidents, ["first-commit"]);
}

#[test]
fn a_finding_counts_the_runs_of_its_incident_that_failed_in_another_way() {
    use CauseKind::{IgnoredDeliveryError, Stalled};
    let with_cause = |kind| run(|run| run.pipeline.input_causes = vec![with_cause(kind, 1)]);
    let runs = [
        ("rejected-output", with_cause(Stalled)),
        ("rejected-output", with_cause(IgnoredDeliveryError)),
        ("zombie", with_cause(Stalled)),
        ("zombie", run(|run| run.valid = Some(Validity::Unknown))),
    ];
    let records = runs.map(|(incident, outcome)| AuditRecord {
        key: RunKey {
            incident: incident.to_owned(),
            changes: Vec::new(),
            number: 0,
        },
        run_dir: None,
        wall_ms: 0,
        outcome,
    });
    let findings = super::findings::group(&[], records.iter());
    let counts = findings
        .iter()
        .map(|finding| (finding.runs_with, finding.runs_without));
    assert_eq!(Vec::from_iter(counts), [(2, 1), (1, 1)]);
}

#[test]
fn a_loss_without_faults_fails_an_audit_whose_incidents_were_all_survived() {
    let manifest = manifest(&["shutdown"]);
    for (input_causes, valid) in [
        (vec![with_cause(CauseKind::Dropped, 5)], Validity::Invalid),
        (Vec::new(), Validity::Valid),
    ] {
        let record = AuditRecord {
            key: RunKey {
                incident: "shutdown".to_owned(),
                changes: Vec::new(),
                number: 0,
            },
            run_dir: None,
            wall_ms: 0,
            outcome: losing(0),
        };
        let control_runs = ControlRuns {
            input_causes,
            ..ControlRuns::default()
        };
        let result = evaluate(&manifest, Some(&control_runs), &[record]);
        assert_eq!(
            (result.valid, result.findings.len()),
            (valid, control_runs.input_causes.len())
        );
        assert_eq!(
            result.outcome() == Outcome::Forbidden(Effect::Loss),
            valid == Validity::Invalid
        );
    }
}

#[test]
fn the_defaults_leave_out_the_incidents_of_other_kinds_of_cluster() {
    for (setup, has_sites, has_containers) in [
        ("system=kafka", false, false),
        ("system=kafka sites=2", true, false),
        ("sites=east=n1+n2+n3,west=n4+n5+n6", true, false),
        ("sites=3 workload=set", false, false),
        ("system=compose:x.yml", true, true),
    ] {
        let incidents = catalog::default_incidents(&overrides(setup).options());
        let found = ["link-cut", "site-destroyed", "recreated-containers"]
            .map(|name| incidents.contains(&name));
        assert_eq!(found, [has_sites, has_sites, has_containers], "{setup}");
    }
}

#[test]
fn a_cluster_that_turns_out_to_have_no_sites_gets_one_row_for_them() {
    let mut manifest = manifest(&["broker-crash", "rack-outage", "link-cut", "site-destroyed"]);
    let outcome = |key: &RunKey| match key.incident.as_str() {
        "broker-crash" => losing(0),
        _ => RunResult::NotApplicable(String::new(), Vec::new()),
    };
    assert_eq!(audit(&manifest, outcome).count(None), 1);
    manifest.are_required = true;
    assert_eq!(audit(&manifest, outcome).count(None), 3);
}

#[test]
fn writes_may_stop_until_a_destroyed_site_is_replaced_but_none_may_be_lost() {
    for (lost, status) in [(0, Some(Validity::Valid)), (5, Some(Validity::Invalid))] {
        let result = audit(&manifest(&["site-destroyed"]), |_| {
            run(|run| {
                (run.facts.site_count, run.totals.lost_acked) = (2, Some(lost));
                run.scenario.writes_stalled_ms = Some(10_000);
                run.sites.destroyed_sites = vec![LostSite {
                    site: "west".to_owned(),
                    writes: None,
                }];
            })
        });
        assert_eq!(result.incidents[0].summary.valid, status);
    }
}

#[test]
fn a_volume_is_recommended_only_after_a_rerun_has_kept_the_records() {
    for keeps_records in [true, false] {
        let result = audit(&manifest(&["recreated-containers"]), |key| {
            let is_fixed = keeps_records && key.changes.contains(&Change::Volumes);
            run(|run| {
                let is_lost = key.incident == "recreated-containers" && !is_fixed;
                run.totals.lost_acked = Some(u64::from(is_lost));
                run.facts.volatile_data = volatile_data(false);
            })
        });
        assert_eq!(recommendation(&result, 0).verified, keeps_records);
        assert_eq!(result.changes.contains(&Change::Volumes), keeps_records);
    }
}

#[test]
fn a_setting_of_a_topic_that_the_project_creates_is_changed_on_that_topic() {
    let setup = overrides("system=compose:x.yml");
    let facts = ClusterFacts {
        like_topic: Some(ProjectTopic {
            settings: [("min.insync.replicas".to_owned(), "1".to_owned())].into(),
            ..ProjectTopic::default()
        }),
        ..ClusterFacts::default()
    };
    for change in [Change::ReplicationFactor(3), Change::MinInsync(2)] {
        assert_eq!(change.scope(&setup, &facts), Scope::Topic);
        assert_eq!(
            change.scope(&setup, &ClusterFacts::default()),
            Scope::Broker
        );
    }
    assert_eq!(Change::CleanElections.scope(&setup, &facts), Scope::Broker);
}

#[test]
fn a_failed_job_prevents_a_pass_unless_the_user_has_chosen_the_topic() {
    for (setup, status) in [
        ("", Some(Validity::Unknown)),
        ("like-topic=orders", Some(Validity::Valid)),
    ] {
        let result = audit(&manifest(&["broker-crash"]), |key| {
            run(|run| {
                run.facts.job_problems = vec!["The job topics failed.".to_owned()];
                note_hidden_loss(&overrides(setup), &key.incident, run);
            })
        });
        assert_eq!(result.incidents[0].summary.valid, status, "{setup}");
    }
}

#[test]
fn a_cluster_that_does_not_start_again_fails_the_audit_even_with_one_broker() {
    let result = audit(&manifest(&["broker-crash"]), |_| {
        run(|run| {
            (run.valid, run.facts.brokers) = (Some(Validity::Unknown), 1);
            run.scenario.fatal_exit = Some("n1 did not start again: Invalid cluster.id".to_owned());
        })
    });
    let summary = &result.incidents[0].summary;
    assert_eq!(summary.valid, Some(Validity::Invalid));
    assert!(summary.failures[0].message.contains("Invalid cluster.id"));
}

#[test]
fn a_partition_without_a_running_replica_fails_the_audit_unless_there_is_only_one_broker() {
    for (brokers, limit_ms, status) in [
        (3, None, Some(Validity::Invalid)),
        (1, None, Some(Validity::Valid)),
        (1, Some(5_000), Some(Validity::Invalid)),
    ] {
        let mut manifest = manifest(&["broker-crash"]);
        manifest.thresholds.max_downtime_ms = limit_ms;
        let result = audit(&manifest, |_| {
            run(|run| {
                (
                    run.scenario.writes_stalled_ms,
                    run.scenario.consumers_stalled_ms,
                ) = (Some(0), Some(0));
                (run.scenario.lacked_replica, run.facts.brokers) = (true, brokers);
            })
        });
        let summary = &result.incidents[0].summary;
        assert_eq!(summary.valid, status, "{brokers}");
        assert_eq!(summary.result, Outcome::Permitted(Effect::Outage));
    }
}

const MIRROR: &str = "system=compose:two.yml workload=mirror app-service=copier";

#[test]
fn a_mirror_has_incidents_and_scenarios_of_its_own() {
    let setup = with_audit_defaults(&overrides(MIRROR)).unwrap();
    let incidents = catalog::select(&[], &[], &setup.options()).unwrap();
    assert_eq!(incidents.len(), MIRROR_INCIDENTS.len());
    for (incident, (scenario, _)) in incidents.iter().zip(MIRROR_INCIDENTS) {
        let test = catalog::for_incident(&setup, incident, None).unwrap();
        assert_eq!(test.get(Key::Scenario).unwrap().text(), *scenario);
        resolve(&test).unwrap();
    }
    for (setup, incident) in [(MIRROR, "broker-crash"), ("system=kafka", "retention-gap")] {
        let error = catalog::for_incident(&overrides(setup), incident, None).unwrap_err();
        assert!(error.is::<NotApplicable>(), "{incident}");
    }
}

#[test]
fn max_lost_bounds_the_tail_of_a_mirror_but_not_a_gap_and_nothing_is_rerun() {
    let mut manifest = manifest(&["site-destroyed", "retention-gap"]);
    manifest.overrides = overrides(MIRROR);
    let outcome = |key: &RunKey| {
        assert!(key.changes.is_empty());
        let gap = (key.incident == "retention-gap").then_some(GapFigures {
            deleted: 40,
            skipped: 0,
            has_stale_position: false,
            alarm: Alarm::Exited,
        });
        run(|run| {
            run.totals.lost_acked = Some(40);
            run.mirror = Some(MirrorFigures {
                gap,
                ..MirrorFigures::default()
            });
        })
    };
    let result = audit(&manifest, outcome);
    let statuses = Vec::from_iter(
        result
            .incidents
            .iter()
            .map(|incident| incident.summary.valid),
    );
    assert_eq!(statuses, [Some(Validity::Invalid), Some(Validity::Valid)]);
    assert!(result.changes.is_empty() && recommendation(&result, 0).text.is_some());
    manifest.thresholds.max_lost = 40;
    assert_eq!(audit(&manifest, outcome).valid, Validity::Valid);
}

#[test]
fn the_tail_that_a_slowed_mirror_loses_does_not_count_toward_max_lost() {
    let mut manifest = manifest(&["group-failover"]);
    manifest.overrides = overrides(MIRROR);
    for (has_slow_link, status) in [
        (true, Some(Validity::Valid)),
        (false, Some(Validity::Invalid)),
    ] {
        let outcome = |_: &RunKey| {
            run(|run| {
                run.totals.lost_acked = Some(40);
                run.mirror = Some(MirrorFigures {
                    tail: 40,
                    has_slow_link,
                    ..MirrorFigures::default()
                });
            })
        };
        let result = audit(&manifest, outcome);
        assert_eq!(result.incidents[0].summary.valid, status);
    }
}

#[test]
fn the_recommendation_for_a_mirror_follows_what_it_did_and_not_the_incident() {
    let mut manifest = manifest(&["topic-recreated"]);
    manifest.overrides = overrides(MIRROR);
    for (skipped, has_stale_position, start) in [
        (9, true, "The mirror applied its old position"),
        (9, false, "The mirror also skipped records"),
        // Neither a gap nor a lost tail explains these nine records.
        (0, false, "The incident's report has the affected records"),
    ] {
        let outcome = |_: &RunKey| {
            run(|run| {
                run.valid = Some(Validity::Invalid);
                run.totals.lost_acked = Some(49);
                run.mirror = Some(MirrorFigures {
                    gap: Some(GapFigures {
                        deleted: 40,
                        skipped,
                        has_stale_position,
                        alarm: Alarm::Exited,
                    }),
                    ..MirrorFigures::default()
                });
            })
        };
        let result = audit(&manifest, outcome);
        let recommendation = recommendation(&result, 0).text.clone().unwrap();
        assert!(recommendation.starts_with(start), "{recommendation}");
    }
}
