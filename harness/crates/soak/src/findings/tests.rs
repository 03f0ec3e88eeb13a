//! Tests which runs make one finding, what confirms it, and what accepting it covers.

use std::collections::BTreeMap;

use plimsoll_run::InjectedFaults;
use plimsoll_spec::options::Overrides;
use plimsoll_spec::scenario::Scenario;

use super::*;
use crate::evidence::{Evidence, Hit};
use crate::manifest::tests::manifest;
use crate::manifest::{SoakManifest, Source};
use crate::plan::{Plan, ScenarioPart};
use crate::record::tests::triage_line;
use crate::record::{Record, TriageRecord};
use crate::signature::tests::sig;
use crate::soak_run::tests::Ending;
use crate::soak_run::tests::ended;

const LOST: &str = "lost-write.log.unclassified.sarama";
const PRODUCE: &str = "Produce error";
const FETCH: &str = "Fetch error";
const METADATA: &str = "Metadata disconnect";

fn faults(classes: &[&str]) -> InjectedFaults {
    InjectedFaults {
        classes: classes.iter().map(ToString::to_string).collect(),
        descriptions: Vec::new(),
    }
}

/// A run of a test that the user wrote.
fn run(signatures: &[&str]) -> SoakRun {
    SoakRun {
        signatures: signatures.iter().copied().map(sig).collect(),
        evidence: Some(Evidence::default()),
        ..ended(Ending::Invalid, 0, "a")
    }
}

fn generated_run(number: u64, settings: &str, signatures: &[&str], classes: &[&str]) -> SoakRun {
    let text = "title = 't'\nsteps = [{inject='reset-connection'}, {heal='all'}]";
    let plan = Plan {
        profile: "a".to_owned(),
        is_tiny: settings.contains("isolation=none"),
        settings: settings.parse().unwrap(),
        parts: vec![ScenarioPart {
            steps: Scenario::parse("t", text).unwrap().steps,
            ..ScenarioPart::default()
        }],
    };
    SoakRun {
        run: number,
        seed: number,
        at_ms: 1000 * number,
        is_tiny: plan.is_tiny,
        plan: Some(plan),
        injected: faults(classes),
        ..run(signatures)
    }
}

pub fn tiny_run(number: u64, signatures: &[&str], classes: &[&str]) -> SoakRun {
    let settings = "system=kafka nodes=1 replication-factor=1 isolation=none";
    generated_run(number, settings, signatures, classes)
}

/// The result of a triage in which `run` did not recur.
pub fn missed(run: &SoakRun) -> TriageRecord {
    let plan = run.plan.as_ref().unwrap();
    let triage = Triage {
        signature: run.signatures[0],
        first_seed: run.seed,
        steps: plan.steps().cloned().collect(),
        settings: plan.settings.clone(),
        runs: 10,
        ..Triage::default()
    };
    TriageRecord {
        at_ms: run.at_ms + 5000,
        ..triage_line(triage)
    }
}

/// The result of shrinking `run` to these classes of fault.
pub fn shrunk(run: &SoakRun, classes: &[&str]) -> TriageRecord {
    let mut line = missed(run);
    (line.triage.hits, line.triage.is_minimal) = (10, true);
    line.triage.hit = Some(Hit {
        signature: run.signatures[0],
        faults: faults(classes),
    });
    line
}

/// Makes the lines of a log from runs and triages.
macro_rules! log {
    ($($line:expr),+ $(,)?) => {
        vec![$(Record::from($line.clone())),+]
    };
}

/// Adds the records as a soak does.
fn findings_of<'a, T>(records: impl IntoIterator<Item = &'a T>) -> FindingGroups
where
    T: Clone + Into<Record> + 'a,
{
    let mut findings = FindingGroups::default();
    for record in records {
        match record.clone().into() {
            Record::Run(mut run) => {
                if !findings.needs_evidence(&run) {
                    (run.evidence, run.plan) = (None, None);
                }
                findings.add_run(&run);
            }
            Record::Triage(line) => findings.add_triage(&line),
            other => panic!("it has no findings: {other:?}"),
        }
    }
    findings
}

fn names(findings: &FindingGroups) -> Vec<&str> {
    findings
        .iter()
        .map(|finding| finding.name.as_str())
        .collect()
}

#[track_caller]
fn only(findings: &FindingGroups) -> &FindingGroup {
    assert_eq!(names(findings).len(), 1, "{:?}", names(findings));
    findings.iter().next().unwrap()
}

/// Accepts the findings through their files.
fn accept(findings: &FindingGroups) -> BTreeMap<String, Identity> {
    let dir = tempfile::tempdir().unwrap();
    for finding in findings.iter() {
        let file = write_accepted(finding, &manifest(), dir.path()).unwrap();
        if finding.first.plan.is_some() {
            Scenario::parse("t", &std::fs::read_to_string(file).unwrap()).unwrap();
        }
    }
    read_accepted(dir.path()).unwrap()
}

fn accepting(accepted: &BTreeMap<String, Identity>) -> SoakManifest {
    SoakManifest {
        accepted: accepted.clone(),
        ..manifest()
    }
}

fn is_known(accepted: &BTreeMap<String, Identity>, signatures: &[&str], classes: &[&str]) -> bool {
    let mut record = tiny_run(9, signatures, classes);
    record.apply_known(&accepting(accepted));
    record.is_known
}

fn progress(elapsed_ms: u64) -> Progress {
    Progress {
        jobs: 16,
        elapsed_ms,
        triage_ms: u64::MAX,
        has_runs_left: true,
        is_early: true,
        has_failed: false,
    }
}

#[test]
fn a_specific_cause_is_one_bug_whatever_its_anomaly_and_faults() {
    let stale_seek = [
        "position-skip.group.stale-lookup.confluent-kafka",
        "position-rewind.group.stale-lookup.confluent-kafka",
        "position-rewind.group.stale-seek.confluent-kafka",
    ];
    let late_end = [
        "torn-transaction.txn.late-end-txn",
        "precommitted-read.txn.late-end-txn",
        "G1a.txn.late-end-txn.power-loss",
    ];
    for [first, second, third] in [stale_seek, late_end] {
        let runs = [tiny_run(1, &[first], &[FETCH]), tiny_run(2, &[second], &[])];
        let findings = findings_of(&runs);
        assert_eq!(only(&findings).runs, 2);
        let accepted = accept(&findings);
        assert!(is_known(&accepted, &[third], &[METADATA]));
        assert!(!is_known(
            &accepted,
            &["position-skip.group.after-poll.confluent-kafka"],
            &[FETCH]
        ));
        assert!(!is_known(
            &accepted,
            &["position-skip.group.stale-seek.sarama"],
            &[FETCH]
        ));
    }
}

#[test]
fn a_consequence_of_an_accepted_cause_is_accepted_only_beside_it() {
    let run = [
        "duplicate.txn.unclassified.sarama",
        "G1a.txn.late-end-txn.sarama",
    ];
    let accepted = accept(&findings_of(&[tiny_run(1, &run, &[])]));
    assert!(is_known(&accepted, &run, &[]));
    assert!(!is_known(&accepted, &run[..1], &[]));
}

#[test]
fn a_known_bug_stands_for_a_loss_only_if_that_has_its_cause() {
    let late_end = "G1a.txn.late-end-txn";
    let above_watermark = "read-above-hw.txn.unclassified";
    let unexplained = "lost-write.txn.unclassified";
    for bug in [late_end, above_watermark] {
        let accepted = accept(&findings_of(&[tiny_run(1, &[bug], &[])]));
        let mut both = tiny_run(2, &[bug, unexplained], &[]);
        both.apply_known(&accepting(&accepted));
        assert!(both.has_new_violation());
        let findings = findings_of([&both]);
        let standings = Vec::from_iter(findings.iter().map(FindingGroup::standing));
        assert_eq!(standings, [Standing::Known, Standing::Undecided]);
    }
    let mut explained = tiny_run(1, &[late_end, "lost-write.txn.late-end-txn"], &[]);
    explained.recognized = [(sig(late_end), "KAFKA-17754".to_owned())].into();
    explained.apply_known(&manifest());
    assert!(explained.is_known);
}

#[test]
fn a_finding_that_may_be_a_bug_of_the_track_record_names_it_and_is_not_known() {
    let signature = "lost-write.log.never-acknowledged.confluent-kafka";
    let mut run = tiny_run(1, &[signature], &[]);
    run.candidates = [(sig(signature), vec!["confluent-kafka-go-921".to_owned()])].into();
    run.apply_known(&manifest());
    let findings = findings_of([&run]);
    assert_ne!(only(&findings).standing(), Standing::Known);
    let fix = only(&findings).fix();
    assert!(fix.contains("bugs/confluent-kafka-go-921"), "{fix}");

    // What the settings permit needs other settings, and no bug report.
    run.fails_only_strict = true;
    let fix = only(&findings_of([&run])).fix();
    assert!(!fix.contains("bugs/"), "{fix}");
}

#[test]
fn a_bug_of_the_track_record_fails_a_soak_only_on_request() {
    let signature = "torn-transaction.txn.late-end-txn";
    for (fails_on_known, expected) in [(false, Standing::Known), (true, Standing::Confirmed)] {
        let mut run = tiny_run(1, &[signature], &[]);
        run.recognized = [(sig(signature), "KAFKA-17754".to_owned())].into();
        run.apply_known(&SoakManifest {
            fails_on_known,
            ..manifest()
        });
        assert_eq!(only(&findings_of([&run])).standing(), expected);
    }
}

#[test]
fn a_bug_of_the_library_is_only_listed_if_the_soak_tests_the_brokers() {
    for (options, is_library_at_fault, expected) in [
        ("system=kafka", true, Standing::Known),
        ("system=kafka", false, Standing::Undecided),
        ("system=kafka client=sarama", true, Standing::Undecided),
    ] {
        let mut run = tiny_run(1, &[LOST], &[]);
        if is_library_at_fault {
            run.library_signatures.insert(sig(LOST));
        }
        run.apply_known(&SoakManifest {
            source: Source::Generated,
            options: options.parse().unwrap(),
            ..manifest()
        });
        assert_eq!(only(&findings_of([&run])).standing(), expected, "{options}");
    }
}

#[test]
fn a_finding_that_an_earlier_soak_confirmed_need_not_recur() {
    let first = tiny_run(1, &[LOST], &[PRODUCE]);
    let earlier = findings_of(&log![first, shrunk(&first, &[PRODUCE])]);
    let next_soak = SoakManifest {
        confirmed: vec![only(&earlier).accepted_identity()],
        ..manifest()
    };
    for (class, expected) in [
        (PRODUCE, Standing::Confirmed),
        (FETCH, Standing::Unconfirmed),
    ] {
        let mut run = tiny_run(1, &[LOST], &[class]);
        run.apply_known(&next_soak);
        let findings = findings_of(&log![run, missed(&run)]);
        assert_eq!(only(&findings).standing(), expected);
    }
}

#[test]
fn a_finding_is_established_only_if_it_was_repeated_or_explained() {
    let once = tiny_run(1, &[LOST], &[PRODUCE]);
    let permitted = SoakRun {
        summary: Ending::PermittedLoss.summary(),
        ..tiny_run(1, &["permitted-loss-one-node.log.power-loss"], &[])
    };
    for (records, expected) in [
        (log![once], false),
        (log![once, missed(&once)], false),
        (log![once, shrunk(&once, &[])], true),
        (log![permitted], true),
    ] {
        assert_eq!(only(&findings_of(&records)).is_established(), expected);
    }
}

#[test]
fn an_accepted_cause_needs_only_the_faults_that_shrinking_has_shown_it_to_need() {
    let with_cause = "lost-write.log.never-sent.sarama";
    let run = |signature| tiny_run(1, &[signature], &[METADATA, PRODUCE]);
    let unshrunk = accept(&findings_of([&run(with_cause), &run(LOST)]));
    assert!(is_known(&unshrunk, &[with_cause], &[PRODUCE]));
    assert!(!is_known(&unshrunk, &[LOST], &[PRODUCE]));
    let run = run(with_cause);
    let minimal = accept(&findings_of(&log![run, shrunk(&run, &[PRODUCE])]));
    assert!(is_known(&minimal, &[with_cause], &[PRODUCE]));
    assert!(!is_known(&minimal, &[with_cause], &[METADATA]));
}

#[test]
fn without_a_cause_an_accepted_finding_covers_only_runs_with_the_faults_that_it_needs() {
    let run = tiny_run(1, &[LOST], &[PRODUCE, FETCH]);
    let accepted = accept(&findings_of(&log![run, shrunk(&run, &[PRODUCE])]));
    assert!(is_known(&accepted, &[LOST], &[PRODUCE]));
    assert!(is_known(&accepted, &[LOST], &[METADATA, PRODUCE]));
    assert!(!is_known(&accepted, &[LOST], &[FETCH]));
    assert!(!is_known(&accepted, &[LOST], &[]));
    assert!(!is_known(
        &accepted,
        &[LOST, "duplicate.log.unclassified.sarama"],
        &[PRODUCE]
    ));
}

#[test]
fn an_unshrunk_finding_of_a_cluster_does_not_cover_a_tiny_run() {
    let node_failure = InjectedFaults::NODE_FAILURE;
    let run = generated_run(1, "", &[LOST], &[node_failure, PRODUCE, "clock fault"]);
    let accepted = accept(&findings_of([&run]));
    assert!(is_known(&accepted, &[LOST], &[node_failure]));
    assert!(!is_known(&accepted, &[LOST], &[PRODUCE]));
}

#[test]
fn a_finding_with_damage_to_storage_does_not_cover_a_violation_without() {
    let [intact, damaged] = [
        "lost-write.log.leader-change",
        "lost-write.log.leader-change.power-loss",
    ];
    assert!(is_known(
        &accept(&findings_of([&run(&[intact])])),
        &[damaged],
        &[]
    ));
    assert!(!is_known(
        &accept(&findings_of([&run(&[damaged])])),
        &[intact],
        &[]
    ));
}

#[test]
fn a_loss_that_only_strict_forbids_is_accepted_without_the_bug_beside_it() {
    let (bug, loss) = (
        "duplicate.log.same-sequence",
        "strict-loss.log.leader-change",
    );
    let findings = findings_of(&[run(&[loss]), run(&[bug, loss])]);
    let by_severity = findings.by_severity();
    let names = Vec::from_iter(by_severity.iter().map(|found| found.name.as_str()));
    assert_eq!(names, [bug, loss]);
    let accepted = accept(&findings_of([&run(&[loss])]));
    assert!(is_known(&accepted, &[loss], &[]));
    assert!(!is_known(&accepted, &[bug, loss], &[]));
}

#[test]
fn shrinking_tells_apart_the_bugs_that_had_one_signature() {
    let runs = [
        tiny_run(1, &[LOST], &[PRODUCE, FETCH]),
        tiny_run(2, &[LOST], &[PRODUCE, METADATA]),
        tiny_run(3, &[LOST], &[METADATA, FETCH]),
    ];
    let mut findings = findings_of(&runs);
    assert_eq!(only(&findings).runs, 3);
    findings.add_triage(&shrunk(&runs[0], &[PRODUCE]));
    assert_eq!(names(&findings), [LOST.to_owned(), format!("{LOST}.2")]);
    let summary = findings
        .iter()
        .map(|finding| (finding.runs, finding.standing()));
    assert_eq!(
        Vec::from_iter(summary),
        [(2, Standing::Confirmed), (1, Standing::Undecided)]
    );
    assert_eq!(accept(&findings).len(), 2);
    // The first shrinking had kept a fault by chance.
    findings.add_triage(&shrunk(&runs[2], &[]));
    assert_eq!(only(&findings).runs, 3);
}

#[test]
fn a_frequent_bug_is_only_counted_after_its_first_runs() {
    let first = tiny_run(1, &[LOST], &[PRODUCE, FETCH]);
    let again = tiny_run(2, &[LOST], &[PRODUCE, METADATA]);
    let triage = shrunk(&first, &[PRODUCE]);
    assert!(!findings_of(&log![first, triage]).is_repetition(&again));
    let findings = findings_of(&log![first, triage, again, again]);
    assert!(findings.is_repetition(&again) && !findings.needs_evidence(&again));
    let other = tiny_run(3, &[LOST], &[FETCH]);
    assert!(!findings.is_repetition(&other) && findings.needs_evidence(&other));
}

#[test]
fn a_violation_is_confirmed_by_a_repeat_or_by_an_independent_run() {
    use Standing::{Confirmed, Unconfirmed, Undecided};
    let tiny = |number| tiny_run(number, &[LOST], &[PRODUCE]);
    let of_brokers = |number| generated_run(number, "", &["lost-write.log.leader-change"], &[]);
    let of_library = generated_run(1, "", &[LOST], &[]);
    let overlapping = SoakRun {
        wall_ms: 59_500,
        ..tiny(60)
    };
    let simulated = SoakRun {
        is_simulated: true,
        ..of_brokers(1)
    };
    for (records, expected) in [
        (log![tiny(1), tiny(2)], Undecided),
        (log![tiny(1), shrunk(&tiny(1), &[])], Confirmed),
        (log![tiny(1), tiny(2), missed(&tiny(1))], Unconfirmed),
        (log![tiny(1), missed(&tiny(1)), tiny(60)], Confirmed),
        (log![tiny(1), missed(&tiny(1)), overlapping], Unconfirmed),
        (log![of_library, missed(&of_library)], Unconfirmed),
        (log![of_brokers(1), missed(&of_brokers(1))], Undecided),
        (log![of_brokers(1), of_brokers(2)], Confirmed),
        (log![simulated], Confirmed),
        (log![run(&[LOST])], Confirmed),
    ] {
        assert_eq!(
            only(&findings_of(&records)).standing(),
            expected,
            "{records:?}"
        );
    }
}

#[test]
fn a_bug_of_the_track_record_is_one_finding_whichever_fault_triggers_it() {
    const BLOCKED: &str = "blocked-client.txn.blocked-at-offsets.confluent-kafka";
    for (is_recognized, expected) in [(true, 1), (false, 2)] {
        let run = |number, class| {
            let mut run = tiny_run(number, &[BLOCKED], &[class]);
            if is_recognized {
                let bug = "librdkafka #5511".to_owned();
                run.recognized.insert(sig(BLOCKED), bug);
            }
            run
        };
        let (first, second) = (run(1, "Produce disconnect"), run(2, "Fetch disconnect"));
        let findings = findings_of(&log![
            first,
            shrunk(&first, &["Produce disconnect"]),
            second
        ]);
        assert_eq!(findings.iter().count(), expected);
    }
}

#[test]
fn a_stall_fails_the_soak_only_if_a_library_repeats_it_on_a_healthy_broker() {
    use Standing::{Confirmed, NoViolation};
    const STALL: &str = "stalled-consumers.group.unclassified.sarama";
    let stalled = |run: SoakRun| SoakRun {
        summary: Ending::Unknown.summary(),
        ..run
    };
    let tiny = |number| stalled(tiny_run(number, &[STALL], &[FETCH]));
    let long = stalled(generated_run(1, "", &[STALL], &[]));
    let of_broker = stalled(tiny_run(1, &["not-recovered.group.unclassified"], &[]));
    let faultless = stalled(tiny_run(1, &["no-progress.log.unclassified.sarama"], &[]));
    let failed = (Confirmed, Outcome::Forbidden(Effect::Outage));
    let open = (NoViolation, Outcome::Inconclusive);
    for (records, expected) in [
        (log![tiny(1), shrunk(&tiny(1), &[FETCH])], failed),
        (log![tiny(1)], open),
        // A starved machine stalls other scenarios as easily as the same one.
        (log![tiny(1), missed(&tiny(1)), tiny(60)], open),
        (log![long, shrunk(&long, &[])], open),
        (log![of_broker, shrunk(&of_broker, &[])], open),
        (log![faultless, shrunk(&faultless, &[])], open),
    ] {
        let findings = findings_of(&records);
        let finding = only(&findings);
        let found = (finding.standing(), finding.outcome());
        assert_eq!(found, expected, "{records:?}");
    }

    let accepted = accept(&findings_of(&log![tiny(1), shrunk(&tiny(1), &[FETCH])]));
    let mut next_night = tiny(2);
    next_night.apply_known(&accepting(&accepted));
    let findings = findings_of([&next_night]);
    assert_eq!(only(&findings).standing(), Standing::Known);
}

#[test]
fn a_tiny_run_that_does_not_repeat_cannot_excuse_the_same_violation_on_a_cluster() {
    let signatures = ["torn-transaction.txn.late-end-txn"];
    let long = generated_run(1, "", &signatures, &[]);
    let tiny = tiny_run(2, &signatures, &[PRODUCE]);
    for [first, second] in [[&long, &tiny], [&tiny, &long]] {
        let findings = findings_of(&log![first, second, missed(&tiny)]);
        assert_eq!(only(&findings).standing(), Standing::Confirmed);
    }
}

#[test]
fn tiny_findings_are_repeated_at_once_side_by_side_and_briefly_after_the_budget() {
    let (manifest, given) = (manifest(), Overrides::default());
    let findings = findings_of(&[
        tiny_run(1, &[LOST], &[PRODUCE]),
        tiny_run(2, &[LOST], &[FETCH]),
        tiny_run(3, &["duplicate.log.unclassified.sarama"], &[FETCH]),
    ]);
    let mut queue = TriageQueue::new(&manifest, &given);
    assert!(queue.next(&findings, false, progress(0)).is_none());
    assert!(
        queue
            .next(&findings, true, progress(manifest.time_limit_ms + 15_000))
            .is_none()
    );
    let now = progress(manifest.time_limit_ms);
    let jobs = [(); 3].map(|()| queue.next(&findings, true, now));
    assert_eq!(jobs.each_ref().map(Option::is_some), [true, true, false]);
    queue.finish(jobs[0].as_ref().unwrap());
    assert!(queue.next(&findings, true, now).is_some());
}

#[test]
fn triage_leaves_room_for_the_search_on_a_busy_machine() {
    let (manifest, given) = (manifest(), Overrides::default());
    let findings = findings_of(&[
        tiny_run(1, &[LOST], &[PRODUCE]),
        tiny_run(2, &["duplicate.log.unclassified.sarama"], &[FETCH]),
    ]);
    let mut queue = TriageQueue::new(&manifest, &given);
    let now = Progress {
        jobs: 3,
        ..progress(0)
    };
    let jobs = [(); 2].map(|()| queue.next(&findings, true, now).is_some());
    assert_eq!(jobs, [true, false]);
}

#[test]
fn a_cluster_is_repeated_out_of_turn_only_if_the_result_depends_on_it() {
    let (manifest, given) = (manifest(), Overrides::default());
    let run = |number| generated_run(number, "", &["lost-write.log.leader-change"], &[]);
    for (runs, is_due) in [(vec![run(1)], true), (vec![run(1), run(2)], false)] {
        let job = TriageQueue::new(&manifest, &given).next(&findings_of(&runs), false, progress(0));
        assert_eq!(job.is_some(), is_due);
    }
}

#[test]
fn each_cause_of_a_library_gets_one_finding_even_if_it_never_occurs_alone() {
    let all = [
        "lost-write.log.reused-sequence.sarama",
        "duplicate.log.reused-sequence.sarama",
        "duplicate.log.new-epoch.sarama",
    ];
    assert_eq!(
        names(&findings_of(&[run(&all), run(&all[1..2])])),
        [all[0], all[2]]
    );
}

#[test]
fn a_finding_of_the_cluster_absorbs_its_side_effects_but_not_a_bug_of_the_library() {
    let all = [
        "lost-write.log.leader-change",
        "vanished-read.log.leader-change",
        "duplicate.log.new-epoch.sarama",
    ];
    let runs = [run(&all), run(&all[..2]), run(&all[1..2]), run(&all[2..])];
    assert_eq!(names(&findings_of(&runs)), [all[0], all[2]]);
}

#[test]
fn a_known_bug_hides_neither_its_signature_nor_its_side_effect_in_another_version() {
    let all = ["torn-transaction.txn.late-end-txn", "G1a.txn.late-end-txn"];
    let recognized = all.map(|signature| (sig(signature), "KAFKA-17754".to_owned()));
    let affected = SoakRun {
        system: "Apache Kafka 3.9.2".to_owned(),
        recognized: recognized.into(),
        ..run(&all)
    };
    for signature in all {
        let findings = findings_of([&affected, &run(&[signature]), &affected]);
        let recognized = findings
            .iter()
            .map(|finding| (finding.is_recognized(), finding.runs));
        assert_eq!(Vec::from_iter(recognized), [(true, 2), (false, 1)]);
    }
}

#[test]
fn a_finding_summarizes_its_replays() {
    use crate::evidence::{Replay, ReplayResult, ReplayTarget};
    let mut findings = FindingGroups::default();
    findings.add_run(&run(&["duplicate.log.new-epoch.sarama"]));
    let finding = &mut only(&findings).clone();
    assert_eq!(finding.replays_note(), "");
    finding.triage = Some(Triage {
        replays: vec![Replay {
            target: ReplayTarget::ApacheKafka,
            subject: "Apache Kafka 4.4.0".to_owned(),
            result: ReplayResult::Hit { runs: 2 },
        }],
        ..Triage::default()
    });
    assert_eq!(
        finding.replays_note(),
        "With Apache Kafka 4.4.0: reproduced in 1 of 2 runs."
    );
}

#[test]
fn only_a_permitted_loss_on_several_nodes_is_by_design() {
    use Situation::{PowerLoss, SeveralNodesLostData};
    for (ending, situation, expected) in [
        (Ending::PermittedLoss, SeveralNodesLostData, true),
        (Ending::PermittedLoss, PowerLoss, false),
        (Ending::Invalid, SeveralNodesLostData, false),
        (Ending::Unknown, SeveralNodesLostData, false),
    ] {
        let mut findings = FindingGroups::default();
        findings.add_run(&SoakRun {
            summary: ending.summary(),
            situations: [situation].into(),
            ..run(&["any.log.power-loss"])
        });
        assert_eq!(only(&findings).is_by_design(), expected, "{ending:?}");
    }
}

#[test]
fn a_permitted_loss_has_the_fixes_of_all_its_runs_and_counts_those_that_stalled() {
    use plimsoll_checkers::CauseKind::PowerLoss;
    use plimsoll_checkers::guarantees::SaferSetting::{EligibleLeaderReplicas, Flush};

    use crate::losses::tests::loss;

    let mut findings = FindingGroups::default();
    for (ending, setting) in [
        (Ending::Unknown, EligibleLeaderReplicas),
        (Ending::PermittedLoss, Flush),
    ] {
        findings.add_run(&SoakRun {
            summary: ending.summary(),
            permitted_loss: Some(loss(PowerLoss, &[setting])),
            ..run(&["permitted-loss-one-node.log.power-loss"])
        });
    }
    let finding = only(&findings);
    assert_eq!(finding.outcome(), Outcome::Permitted(Effect::Loss));
    assert!(finding.stalls_note().starts_with("In 1 run, "));
    let fix = finding.fix();
    for part in ["For 1 other run, the fix is flush.messages=1.", "Kafka 4.0"] {
        assert!(fix.contains(part), "{fix}");
    }
}

#[test]
fn a_finding_of_a_run_with_an_upgrade_names_both_versions() {
    for (upgrade, expected) in [
        ("", "Kafka 3.9.2."),
        ("4.4.0", "Kafka 3.9.2, with an upgrade to 4.4.0."),
    ] {
        let mut findings = FindingGroups::default();
        findings.add_run(&SoakRun {
            evidence: Some(Evidence {
                system: "Kafka 3.9.2".to_owned(),
                upgrade_version: upgrade.to_owned(),
                ..Evidence::default()
            }),
            ..run(&["lost-write.log.leader-change"])
        });
        assert_eq!(only(&findings).system().to_string(), expected);
    }
}
