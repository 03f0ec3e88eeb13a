//! Tests the headline, the progress lines and the closing text of a soak.

use std::path::Path;

use super::headline::headline;
use super::{Summary, progress_line};
use crate::driver::Shard;
use crate::soak::batch::{Batches, unbatch};
use crate::soak::conclusion::Phase;
use crate::soak::ledger::Ledger;
use crate::soak::manifest::tests::manifest;
use crate::soak::record::tests::passed;
use crate::soak::record::{Record, RunStatus};
use crate::soak::suite::Suite;

#[test]
fn the_headline_says_how_many_profiles_ran() {
    let suite = Suite::of_one_configuration("", "generated", Default::default());
    let (mut ledger, mut manifest) = (Ledger::new(&suite, Shard::WHOLE), manifest());
    manifest.profiles = ["replication", "power", "disk"].map(String::from).into();
    ledger.add(&Record {
        part_labels: vec!["walk".to_owned()],
        ..passed(0, "power")
    });
    assert_eq!(
        headline(&ledger, &manifest, Phase::Finished),
        "No violation in 1 run. 1 of 3 applicable profiles ran."
    );
    assert_eq!(
        ledger.without_runs(&manifest.profiles),
        ["replication", "disk"]
    );
}

#[test]
fn a_triage_takes_no_run_number() {
    let suite = Suite::of_one_configuration("", "a", Default::default());
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    let triage = Record {
        triage: Some(crate::soak::evidence::Triage::default()),
        ..Record::default()
    };
    for (record, opening) in [
        (passed(0, "a"), "1 "),
        (triage, "triage"),
        (passed(1, "a"), "2 "),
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
    ledger.add(&Record {
        status: RunStatus::Unknown,
        ..passed(0, "b")
    });
    ledger.add(&passed(1, "a"));
    let text = headline(&ledger, &manifest(), Phase::Finished);
    assert!(
        text.starts_with("Inconclusive: ") && text.contains("No run of \"b\" was conclusive."),
        "{text}"
    );
}

#[test]
fn the_headline_mentions_a_lack_of_faults_and_an_uncaught_canary() {
    let text = "[[soak.run]]\nname='a'\n[[soak.canary]]\nbug='ignores-deposition'\nanomalies='two-leaders'";
    let suite = Suite::parse("mine", text).expect("valid");
    for count in [0, 1] {
        let mut ledger = Ledger::new(&suite, Shard::WHOLE);
        ledger.add(&Record {
            faults: Some(count),
            ..passed(0, "a")
        });
        (ledger.canaries[0].runs, ledger.canaries[0].caught) = (1, count);
        let text = headline(&ledger, &manifest(), Phase::Finished);
        assert_eq!(
            ["No fault", "canary"].map(|word| text.contains(word)),
            [count == 0; 2]
        );
    }
}

#[test]
fn interrupted_soak_prints_the_resume_command() {
    let suite = Suite::parse("mine", "[[soak.run]]\nname='a'\n").expect("valid");
    let mut ledger = Ledger::new(&suite, Shard::WHOLE);
    ledger.add(&Record {
        status: RunStatus::Invalid,
        signatures: vec!["lost-write.log.never-sent".to_owned()],
        dir: Some("kept/000001-a-100".to_owned()),
        ..passed(0, "a")
    });
    let manifest = manifest();
    let mut summary = Summary {
        title: "",
        manifest: &manifest,
        dir: Path::new("results/x"),
        ledger: &ledger,
        elapsed_ms: 1,
        kept: 1,
        thinned: 0,
        phase: Phase::Finished,
    };
    assert!(!summary.terminal().contains("--resume"));
    summary.phase = Phase::Interrupted;
    assert!(summary.is_inconclusive());
    assert!(summary.markdown().contains("The soak was interrupted."));
    let text = summary.terminal();
    assert!(
        text.contains("Resume:  plimsoll soak --resume results/x"),
        "{text}"
    );
    assert!(text.contains("VIOLATIONS in 1 of 1 run."), "{text}");
    assert!(
        text.contains("\nlost-write.log.never-sent: violation in 1 run"),
        "{text}"
    );
    assert!(
        text.contains("Files:   results/x/kept/000001-a-100\n"),
        "{text}"
    );
    assert!(
        summary
            .markdown()
            .contains("1 run retained, 0 of them trimmed")
    );
}

#[test]
fn the_headline_names_the_requested_faults_that_no_run_injected() {
    let suite = Suite::of_one_configuration("", "a", Default::default());
    for (has_paused, ending) in [(false, " These faults did not run: pause."), (true, "")] {
        let (mut ledger, mut batches) = (Ledger::new(&suite, Shard::WHOLE), Batches::default());
        for (run, kill, pause) in [(0, true, false), (1, false, has_paused)] {
            assert!(batches.add(&Record {
                fault_kinds: [("kill".to_owned(), kill), ("pause".to_owned(), pause)].into(),
                ..passed(run, "a")
            }));
        }
        for record in batches.take().into_iter().flat_map(unbatch) {
            ledger.add(&record);
        }
        let text = headline(&ledger, &manifest(), Phase::Finished);
        assert_eq!(text, format!("No violation in 2 runs.{ending}"));
    }
}
