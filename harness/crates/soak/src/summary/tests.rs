//! Tests the headline, the progress lines and the closing text of a soak.

use std::path::Path;
use std::time::Duration;

use plimsoll_checkers::guarantees::SaferSetting;
use plimsoll_checkers::{CauseKind, Reason};
use plimsoll_console::Screen;
use plimsoll_report::{Outcome, RunSummary, render};

use plimsoll_spec::options::Format;

use super::headline::headline;
use super::{Summary, progress_line, status};
use crate::batch::Batches;
use crate::conclusion::Phase;
use crate::evidence::{Known, Triage};
use crate::findings::tests::{missed, shrunk, tiny_run};
use crate::ledger::Ledger;
use crate::losses::tests::loss;
use crate::manifest::tests::manifest;
use crate::manifest::{SoakManifest, Source};
use crate::record::Record;
use crate::record::tests::triage_line;
use crate::signature::tests::sig;
use crate::soak_run::SoakRun;
use crate::soak_run::tests::Ending;
use crate::soak_run::tests::{ended, passed};
use crate::suite::Suite;
use crate::trend::tests::{ledger as ledger_with, night};
use plimsoll_driver::{Medium, Shard};

const LOST: &str = "lost-write.log.never-sent";

fn summary<'a>(ledger: &'a Ledger, manifest: &'a SoakManifest) -> Summary<'a> {
    Summary {
        title: "",
        manifest,
        dir: Path::new("results/x"),
        ledger,
        earlier_soaks: &[],
        elapsed_ms: 1,
        kept: 1,
        thinned: 0,
        phase: Phase::Finished,
    }
}

fn terminal(summary: &Summary<'_>) -> String {
    summary.terminal(Format::Full, Screen::PLAIN)
}

fn markdown(summary: &Summary<'_>) -> String {
    render::markdown(&summary.document(Medium::Markdown))
}

#[test]
fn the_headline_says_how_many_profiles_ran() {
    let suite = Suite::of_one_configuration("", "generated", Default::default());
    let (mut ledger, mut manifest) = (Ledger::new(&suite, Shard::WHOLE), manifest());
    manifest.profiles = ["replication", "power", "disk"].map(String::from).into();
    ledger.add_run(&SoakRun {
        part_labels: vec!["walk".to_owned()],
        ..passed(0, "power")
    });
    let headline = headline(&ledger, &manifest, Phase::Finished);
    assert_eq!(
        headline.title(),
        "Passed: No new bug in 1 run, with 2 faults."
    );
    assert_eq!(headline.explanation, "1 of 3 profiles ran.");
    assert_eq!(
        ledger.without_runs(&manifest.profiles),
        ["replication", "disk"]
    );
}

#[test]
fn the_headline_names_a_stall_only_if_no_violation_is_confirmed() {
    let stall = SoakRun {
        summary: Ending::Unknown.summary(),
        ..tiny_run(1, &["stalled-consumers.group.unclassified.sarama"], &[])
    };
    let loss = tiny_run(2, &["lost-write.log.never-sent.sarama"], &[]);
    for (triage, names_stall) in [(missed(&loss), true), (shrunk(&loss, &[]), false)] {
        let suite = Suite::of_one_configuration("", "generated", Default::default());
        let mut ledger = Ledger::new(&suite, Shard::WHOLE);
        ledger.add_run(&stall);
        ledger.add_triage(&shrunk(&stall, &[]));
        ledger.add_run(&loss);
        ledger.add_triage(&triage);
        let title = headline(&ledger, &manifest(), Phase::Finished).title();
        assert_eq!(title.contains("A client stalled"), names_stall, "{title}");
    }
}

#[test]
fn the_system_is_worded_like_that_of_a_run() {
    let suite = Suite::of_one_configuration("", "a", Default::default());
    let (mut ledger, mut manifest) = (Ledger::new(&suite, Shard::WHOLE), manifest());
    manifest.options = "client=sarama bug=truncate-to-hw acks=all".parse().unwrap();
    ledger.add_run(&SoakRun {
        system: "built-in broker 0.1.0".to_owned(),
        library: Some("sarama 1.45".to_owned()),
        ..passed(0, "a")
    });
    assert_eq!(
        headline(&ledger, &manifest, Phase::Finished).system,
        "built-in broker 0.1.0, with acks=all. \
         The built-in broker is not Kafka, whose downtimes and speeds differ. \
         The client library is sarama 1.45. \
         A known bug was enabled with --bug truncate-to-hw."
    );
}

#[test]
fn a_triage_takes_no_run_number() {
    let suite = Suite::of_one_configuration("", "a", Default::default());
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    let triage = Record::from(triage_line(Triage {
        signature: sig(LOST),
        ..Triage::default()
    }));
    for (record, opening) in [
        (passed(0, "a").into(), "1 "),
        (triage, LOST),
        (passed(1, "a").into(), "2 "),
    ] {
        ledger.add(&record);
        let line = progress_line(&ledger, &record);
        assert!(line.trim_start().starts_with(opening), "{line}");
    }
}

#[test]
fn the_headline_names_a_configuration_whose_only_run_was_inconclusive() {
    let text = "[[soak.run]]\nname='a'\n[[soak.run]]\nname='b'\n[[soak.run]]\nname='not started'\n";
    let suite = Suite::parse("mine", text).expect("valid");
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    ledger.add_run(&ended(Ending::Unknown, 0, "b"));
    ledger.add_run(&passed(1, "a"));
    let headline = headline(&ledger, &manifest(), Phase::Finished);
    assert_eq!(headline.outcome, Some(Outcome::Inconclusive));
    assert_eq!(headline.cause, "No run of \"b\" was conclusive.");
}

#[test]
fn the_headline_mentions_a_lack_of_faults_and_an_uncaught_canary() {
    let text = "[[soak.run]]\nname='a'\n[[soak.canary]]\nbug='ignores-deposition'\nanomalies='two-leaders'";
    let suite = Suite::parse("mine", text).expect("valid");
    for count in [0, 1] {
        let mut ledger = Ledger::new(&suite, Shard::WHOLE);
        ledger.add_run(&SoakRun {
            summary: Ending::Valid.with(|totals| totals.faults = Some(count)),
            ..passed(0, "a")
        });
        (ledger.canaries[0].runs, ledger.canaries[0].caught) = (1, count);
        let headline = headline(&ledger, &manifest(), Phase::Finished);
        let text = headline.explanation + &headline.cause;
        assert_eq!(
            ["No fault", "canary"].map(|word| text.contains(word)),
            [count == 0; 2]
        );
    }
}

#[test]
fn a_soak_in_which_the_harness_always_failed_is_inconclusive() {
    let suite = Suite::parse("mine", "[[soak.run]]\nname='a'\n").expect("valid");
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    ledger.add_run(&ended(Ending::HarnessFailure, 0, "a"));
    assert!(summary(&ledger, &manifest()).is_inconclusive());
}

#[test]
fn interrupted_soak_prints_the_resume_command() {
    let suite = Suite::parse("mine", "[[soak.run]]\nname='a'\n").expect("valid");
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    ledger.add_run(&SoakRun {
        signatures: vec![sig(LOST)],
        dir: Some("kept/000001-a-100".to_owned()),
        ..ended(Ending::Invalid, 0, "a")
    });
    let manifest = manifest();
    let mut summary = summary(&ledger, &manifest);
    assert!(!terminal(&summary).contains("--resume"));
    summary.phase = Phase::Interrupted;
    assert!(summary.is_inconclusive());
    assert!(markdown(&summary).contains("The soak was interrupted."));
    let text = terminal(&summary);
    assert!(
        text.contains("Resume:  plimsoll soak --resume results/x"),
        "{text}"
    );
    assert!(
        text.starts_with("LOSS, FORBIDDEN: 1 of 1 run had a violation.\n"),
        "{text}"
    );
    assert!(
        text.contains("\nAn acknowledged record is lost (cause: never sent)\nlost-write.log.never-sent\nLoss, forbidden, in 1 run.\n"),
        "{text}"
    );
    assert!(
        text.contains("Files:   results/x/kept/000001-a-100\n"),
        "{text}"
    );
    assert!(markdown(&summary).contains("1 run retained, 0 of them trimmed"));
}

#[test]
fn the_headline_names_the_requested_faults_that_no_run_injected() {
    let suite = Suite::of_one_configuration("", "a", Default::default());
    for (has_paused, ending) in [(false, "These faults did not run: pause."), (true, "")] {
        let (mut ledger, mut batches) = (Ledger::new(&suite, Shard::WHOLE), Batches::default());
        for (run, kill, pause) in [(0, true, false), (1, false, has_paused)] {
            assert!(batches.add(&SoakRun {
                fault_kinds: [("kill".to_owned(), kill), ("pause".to_owned(), pause)].into(),
                ..passed(run, "a")
            }));
        }
        for record in batches.take() {
            ledger.add(&record);
        }
        let headline = headline(&ledger, &manifest(), Phase::Finished);
        assert_eq!(headline.text, "No new bug in 2 runs, with 4 faults.");
        assert_eq!(headline.explanation, ending);
    }
}

#[test]
fn a_busy_machine_is_the_cause_and_every_other_reason_is_shown_in_full() {
    let suite = Suite::parse("mine", "[[soak.run]]\nname='a'\n[[soak.run]]\nname='b'\n").unwrap();
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    let long = format!("{}the last send error", "a step timed out; ".repeat(40));
    for (run, configuration) in [(0, "a"), (1, "b")] {
        ledger.add_run(&SoakRun {
            summary: RunSummary {
                not_tested: Some(Reason::quoted("a step timed out").into()),
                ..Ending::Unknown.because(&long)
            },
            suspects_overload: configuration == "b",
            system: "Apache Kafka 4.4.0".to_owned(),
            ..ended(Ending::Unknown, run, configuration)
        });
    }
    let manifest = manifest();
    let summary = summary(&ledger, &manifest);
    let headline = summary.headline();
    assert_eq!(
        headline.title(),
        "Inconclusive: None of 2 runs was conclusive."
    );
    assert!(
        headline
            .cause
            .starts_with("The machine may be too busy: in 1 run")
    );
    assert!(headline.fix.starts_with("Lower --jobs"));
    assert_eq!(headline.system, "Apache Kafka 4.4.0.");
    for text in [terminal(&summary), markdown(&summary)] {
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        for part in [
            "No run of \"a\" was conclusive (a step timed out).",
            "No run of \"b\" was conclusive (a step timed out).",
            long.as_str(),
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}

#[test]
fn the_cause_is_that_of_the_finding_that_failed_the_soak() {
    let mut ledger = ledger_with(&[]);
    for (run, ending, signature) in [
        (1, Ending::Known, "duplicate.log.new-epoch"),
        (2, Ending::Unknown, "not-recovered.log.unclassified"),
        (3, Ending::Invalid, LOST),
    ] {
        ledger.add_run(&SoakRun {
            signatures: vec![sig(signature)],
            known: (ending == Ending::Known)
                .then(|| (sig(signature), Known::Accepted(signature.to_owned())))
                .into_iter()
                .collect(),
            ..ended(ending, run, "a")
        });
    }
    let headline = headline(&ledger, &manifest(), Phase::Finished);
    assert_eq!(headline.text, "1 of 4 runs had a new violation.");
    assert_eq!(
        headline.cause,
        "An acknowledged record is lost (cause: never sent)."
    );
}

#[test]
fn losses_without_a_finding_have_a_cause_and_a_fix_for_each_kind_even_if_they_were_batched() {
    let (mut ledger, mut batches) = (ledger_with(&[]), Batches::default());
    let by_leader = loss(CauseKind::LeaderChange, &[SaferSetting::AcksAll]);
    let losses = [by_leader.clone(), by_leader, loss(CauseKind::DiskLoss, &[])];
    for (summary, run) in losses.into_iter().zip(1..) {
        assert!(batches.add(&SoakRun {
            permitted_loss: Some(summary),
            ..ended(Ending::PermittedLoss, run, "a")
        }));
    }
    for record in batches.take() {
        ledger.add(&record);
    }
    let headline = headline(&ledger, &manifest(), Phase::Finished);
    assert_eq!(
        headline.explanation,
        "3 runs lost records, which your settings permit. To fail on any loss, add --strict."
    );
    assert!(headline.cause.contains("acks=1"), "{}", headline.cause);
    assert_eq!(
        headline.fix,
        "Set acks=all. That would have prevented the loss in 2 runs. For 1 other run, no setting is known."
    );
}

#[test]
fn the_headline_says_when_strict_is_the_reason() {
    let mut ledger = ledger_with(&[]);
    for (run, fails_only_strict, ending) in [
        (1, true, "Only --strict forbids the loss."),
        (2, false, "1 of them failed only because of --strict."),
    ] {
        ledger.add_run(&SoakRun {
            fails_only_strict,
            ..ended(Ending::Invalid, run, "a")
        });
        let text = headline(&ledger, &manifest(), Phase::Finished).text;
        assert!(text.ends_with(ending), "{text}");
    }
}

#[test]
fn the_terminal_shows_a_stall_and_why_a_profile_cannot_run_even_if_the_soak_passed() {
    let (mut ledger, mut manifest) = (ledger_with(&[]), manifest());
    ledger.add_run(&SoakRun {
        summary: Ending::Unknown.because("log-0 acknowledged no write"),
        ..ended(Ending::Unknown, 1, "a")
    });
    for name in ["group", "calls"] {
        let reason = "it is Monday".to_owned();
        manifest
            .unsupported_profiles
            .insert(name.to_owned(), reason);
    }
    let text = terminal(&summary(&ledger, &manifest));
    for part in [
        "PASSED",
        "log-0 acknowledged no write",
        "The profiles \"calls\" and \"group\" cannot run, because it is Monday.",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn a_batch_keeps_the_result_of_each_run() {
    let suite = Suite::of_one_configuration("", "a", Default::default());
    let mut direct = Ledger::new(&suite, Shard::WHOLE);
    let mut rebuilt = direct.clone();
    let mut batches = Batches::default();
    let endings = [Ending::Valid, Ending::PermittedLoss, Ending::Valid];
    for (ending, run) in endings.into_iter().zip(0..) {
        let record = ended(ending, run, "a");
        direct.add_run(&record);
        assert!(batches.add(&record));
    }
    for record in batches.take() {
        rebuilt.add(&record);
    }
    assert_eq!(rebuilt.total.results, direct.total.results);
    assert_eq!(rebuilt.total.outcomes.permitted_losses, 1);
}

#[test]
fn every_format_says_what_changed_since_the_last_soak() {
    const BACK: &str = "duplicate.log.new-epoch";
    const GONE: &str = "G1a.log.unclassified";
    let (ledger, manifest) = (ledger_with(&[&[LOST], &[BACK]]), manifest());
    let mut earlier = [night(&[&[BACK]]), night(&[&[GONE]])];
    earlier[1].findings[0].is_known = true;
    let mut summary = summary(&ledger, &manifest);
    assert!(terminal(&summary).contains("There is nothing to compare with yet."));
    assert!(summary.json()["since_last_soak"].is_null());

    summary.earlier_soaks = &earlier;
    let page = render::html(&summary.document(Medium::Html));
    assert!(page.contains("<figure class=\"soaks\">") && page.contains(GONE));
    for text in [terminal(&summary), markdown(&summary), page] {
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        for part in [
            "1 new, 1 that came back and 1 not seen.",
            "not proved to be fixed",
            "Came back: ",
            "Not seen and known: ",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
    let json = summary.json();
    let changes = &json["since_last_soak"];
    for (name, signature) in [("new", LOST), ("came_back", BACK), ("not_seen", GONE)] {
        assert_eq!(changes[name], serde_json::json!([signature]), "{name}");
    }
    assert_eq!(changes["soaks"].as_array().unwrap().len(), 3);
}

#[test]
fn the_result_of_a_triage_takes_one_line() {
    let mut ledger = ledger_with(&[&[LOST]]);
    let record = Record::from(triage_line(Triage {
        signature: sig(LOST),
        original_steps: 36,
        hits: 2,
        runs: 3,
        ..Triage::default()
    }));
    ledger.add(&record);
    let text = progress_line(&ledger, &record);
    assert_eq!(
        text.trim(),
        format!(
            "{LOST}: Its scenario was shrunk from 36 steps to 0, and reproduced it in 2 of 3 further runs."
        )
    );
}

#[test]
fn the_time_left_is_that_of_the_nearer_limit() {
    let (ledger, mut manifest) = (ledger_with(&[&[LOST]]), manifest());
    manifest.time_limit_ms = 600_000;
    let minute = Duration::from_secs(60);
    for (runs, text, minutes_left) in [
        (None, "2 runs", 9),
        (Some(6), "2 of 6 runs", 2),
        (Some(600), "2 of 600 runs", 9),
    ] {
        manifest.runs = runs;
        let text = format!("soak for 10m: {text} done, 1 finding");
        assert_eq!(
            status(&ledger, &manifest, minute),
            (text, Some(minute * minutes_left))
        );
    }
}

#[test]
fn a_soak_that_found_nothing_new_ends_with_a_pass_and_no_fix() {
    let (mut ledger, mut manifest) = (ledger_with(&[]), manifest());
    manifest.source = Source::Generated;
    ledger.add_run(&SoakRun {
        permitted_loss: Some(loss(CauseKind::LeaderChange, &[SaferSetting::AcksAll])),
        ..ended(Ending::PermittedLoss, 1, "a")
    });
    let signature = "torn-transaction.txn.late-end-txn";
    let mut known = tiny_run(2, &[signature], &[]);
    known.recognized = [(sig(signature), "KAFKA-17754".to_owned())].into();
    known.apply_known(&manifest);
    ledger.add_run(&known);
    let text = summary(&ledger, &manifest).terminal(Format::Human, Screen::PLAIN);
    assert_eq!(
        text,
        "System:  builtin.\n\n  - Known, in 1 run: KAFKA-17754. https://issues.apache.org/jira/browse/KAFKA-17754\n\
         \n\
         PASSED: No new bug in 3 runs, with 6 faults.\n\
         It saw 1 known bug. It also tried weak settings and harsh faults on purpose. With those, 1 run lost\nrecords.\n\
         Report:  results/x/summary.html\n"
    );
}
