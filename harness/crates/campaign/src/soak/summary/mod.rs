//! Reports the progress and results of a soak.

mod document;
mod format;
mod json;
mod search;

use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::{Conclusion, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_report::numbers::{count, counted, labeled};
use plimsoll_report::render;
use plimsoll_report::text::{capitalize, join, text_if};

use self::format::{excerpt, seconds};
use self::search::Files;
use super::conclusion::{self, Phase, conclude};
use super::junit;
use super::ledger::Ledger;
use super::manifest::{SoakDir, SoakManifest};
use super::record::{Record, RunStatus};

/// The state of a soak, from which its reports are rendered.
pub struct Summary<'a> {
    pub title: &'a str,
    pub manifest: &'a SoakManifest,
    pub dir: &'a Path,
    pub ledger: &'a Ledger,
    pub elapsed_ms: u64,
    pub kept: usize,
    pub thinned: usize,
    pub phase: Phase,
}

impl Summary<'_> {
    fn headline(&self) -> String {
        headline(self.ledger, self.manifest, self.phase)
    }

    fn conclusion(&self) -> Conclusion {
        conclude(self.ledger, self.manifest, self.phase)
    }

    pub fn exit(&self) -> Exit {
        let (outcomes, valid) = (self.ledger.total.outcomes, self.conclusion().valid);
        conclusion::exit(valid, outcomes, self.ledger.missed_canary())
    }

    fn is_inconclusive(&self) -> bool {
        self.phase != Phase::Finished || self.exit() == Exit::Unknown
    }

    fn markdown(&self) -> String {
        render::markdown(&self.document(Files::Paths(Path::new(""))))
    }

    /// Replaces each summary file in `dir` atomically.
    pub fn write(&self, dir: &SoakDir) -> anyhow::Result<()> {
        let error = self.is_inconclusive().then(|| self.headline());
        let files = [
            ("summary.md", self.markdown()),
            (
                "summary.html",
                render::html(&self.document(Files::Links(self.dir))),
            ),
            ("summary.json", format!("{:#}\n", self.json())),
            ("junit.xml", junit::render(self.ledger, error)?),
        ];
        for (name, text) in files {
            let written = dir.write(name, &text);
            written.with_context(|| format!("writing {name}"))?;
        }
        super::findings::write_pages(&self.ledger.findings, dir).context("writing the findings")
    }
}

/// Returns the main result, how much of the soak's plan it covers, and what a pass lacks.
pub fn headline(ledger: &Ledger, manifest: &SoakManifest, phase: Phase) -> String {
    let conclusion = conclude(ledger, manifest, phase);
    let label = text_if(conclusion.valid == Validity::Unknown, "Inconclusive: ");
    let gaps = conclusion.gaps.iter().map(|it| capitalize(&it.to_string()));
    let opening = [label + &result(ledger), sample_size(ledger, manifest)];
    join(
        opening
            .into_iter()
            .chain(gaps)
            .chain(caveats(ledger, conclusion.valid)),
        ". ",
    ) + "."
}

/// Says how many themes ran. For a suite, it says how many configurations did, unless all did.
fn sample_size(ledger: &Ledger, manifest: &SoakManifest) -> String {
    let started = ledger
        .cells
        .iter()
        .filter(|it| it.outcomes.runs > 0)
        .count();
    let of = |all: usize, noun| format!("{started} of {} ran", counted(all as u64, noun));
    match (manifest.themes.len(), ledger.cells.len()) {
        (0, cells) => text_if((1..cells).contains(&started), of(cells, "configuration")),
        (themes, _) => of(themes, "applicable theme"),
    }
}

fn result(ledger: &Ledger) -> String {
    let outcomes = ledger.total.outcomes;
    let runs = counted(outcomes.runs, "run");
    let conclusive = outcomes.conclusive();
    let none = if outcomes.known > 0 {
        "No new violation"
    } else {
        "No violation"
    };
    match (outcomes.runs, outcomes.invalid) {
        (0, _) if ledger.refused > 0 => "The system refused every scenario".to_owned(),
        (0, _) if ledger.numbered > 0 => {
            "No run was completed, only canaries; give the soak more time".to_owned()
        }
        (0, _) => "No run was completed".to_owned(),
        (1, 0) if outcomes.only_failures() => "The harness failed in the only run".to_owned(),
        (_, 0) if outcomes.only_failures() => format!("The harness failed in all {runs}"),
        (_, 0) if conclusive == 0 => format!("{runs}, none of them VALID"),
        (all, 0) if conclusive < all => format!(
            "{none} in {}; {} more ended UNKNOWN or failed",
            counted(conclusive, "run"),
            count(all - conclusive)
        ),
        (_, 0) => format!("{none} in {runs}"),
        (_, invalid) => format!("VIOLATIONS in {} of {runs}", count(invalid)),
    }
}

/// Returns the reasons to distrust a lack of violations. Those that do not apply are empty.
fn caveats(ledger: &Ledger, valid: Validity) -> [String; 3] {
    let has_result = ledger.total.outcomes.conclusive() > 0;
    let is_pending = ledger
        .canaries
        .iter()
        .any(|it| it.trials > 0 && it.caught == 0);
    let canary = match ledger.missed_canary() {
        true => "CANARY MISSED: a known bug was not caught, so other bugs may have been missed too"
            .into(),
        false => text_if(has_result && is_pending, "A canary has not been caught yet"),
    };
    let no_faults = text_if(
        valid == Validity::Valid && ledger.total.faults == Some(0),
        "No fault was requested, so fault tolerance was not tested",
    );
    let kinds = ledger.coverage.missing_faults().join(", ");
    let kinds = text_if(
        !kinds.is_empty(),
        format!("These faults did not run: {kinds}"),
    );
    [canary, no_faults, kinds]
}

/// Formats the progress line of a completed run.
pub fn progress(ledger: &Ledger, record: &Record) -> String {
    if let Some(triage) = &record.triage {
        let (before, after) = (triage.original_steps, triage.steps.len());
        let (hits, trials) = triage.hit_rate();
        let result = match trials {
            _ if !record.finding.is_empty() => excerpt(&record.finding),
            0 => format!("{before} steps to {after}"),
            _ if triage.hits == 0 => {
                format!(
                    "gave up, because {} did not repeat it",
                    counted(trials, "more run")
                )
            }
            _ => format!("{before} steps to {after}, which hit {hits} of {trials} times"),
        };
        return format!("       triage of {}: {result}", triage.signature);
    }
    let outcome = match &record.canary {
        Some(trial) => {
            let caught = match (trial.caught, record.status.has_verdict()) {
                (true, _) => "caught",
                (false, true) => "not caught",
                (false, false) => "harness failed",
            };
            format!(
                "{}, run {} of {}: {caught}",
                record.cell, trial.trial, trial.trials_max
            )
        }
        None if !record.status.has_verdict() => {
            format!("{}: {}", record.cell, record.status.name())
        }
        None => {
            let lost = labeled(record.lost_acked, "lost");
            let nonzero = |number: Option<u64>, label: &str| {
                text_if(number > Some(0), labeled(number, label))
            };
            let counts = [
                labeled(record.acked, "acked"),
                text_if(record.lost_acked != Some(0), lost),
                nonzero(record.removed, "removed"),
                nonzero(record.unverified, "unverified"),
            ];
            format!(
                "{}: {}, {}",
                record.cell,
                record.status.name(),
                join(counts, ", ")
            )
        }
    };
    let finding = match record.status {
        RunStatus::Valid | RunStatus::PermittedLoss | RunStatus::Known => String::new(),
        _ if record.canary.as_ref().is_some_and(|trial| trial.caught) => String::new(),
        _ => format!("\n      {}", excerpt(&record.finding)),
    };
    let total = format!(", {} so far", counted(ledger.violations_count, "violation"));
    format!(
        "{:5}  {outcome}  (seed {}, {}{}{}){finding}",
        ledger.numbered,
        record.seed,
        seconds(record.wall_ms),
        text_if(ledger.violations_count > 0, total),
        text_if(ledger.missed_canary(), ", CANARY MISSED"),
    )
}

#[cfg(test)]
mod tests {
    use super::super::batch::{Batches, unbatch};
    use super::super::manifest::tests::manifest;
    use super::super::record::tests::passed;
    use super::super::suite::Suite;
    use super::*;
    use crate::shard::Shard;

    #[test]
    fn the_headline_says_how_many_themes_ran() {
        let suite = Suite::of_one_cell("", "generated", Default::default());
        let (mut ledger, mut manifest) = (Ledger::new(&suite, Shard::WHOLE), manifest());
        manifest.themes = ["replication", "power", "disk"].map(String::from).into();
        ledger.add(&Record {
            episodes: vec!["walk".to_owned()],
            ..passed(0, "power")
        });
        assert_eq!(
            headline(&ledger, &manifest, Phase::Finished),
            "No violation in 1 run. 1 of 3 applicable themes ran."
        );
        assert_eq!(
            ledger.without_runs(&manifest.themes),
            ["replication", "disk"]
        );
    }

    #[test]
    fn a_triage_takes_no_run_number() {
        let suite = Suite::of_one_cell("", "a", Default::default());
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
            let line = progress(&ledger, &record);
            assert!(line.trim_start().starts_with(opening), "{line}");
        }
    }

    #[test]
    fn the_headline_names_a_cell_whose_only_run_was_inconclusive() {
        let text =
            "[[soak.run]]\nname='a'\n[[soak.run]]\nname='b'\n[[soak.run]]\nname='not started'\n";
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
            (ledger.canaries[0].trials, ledger.canaries[0].caught) = (1, count);
            let text = headline(&ledger, &manifest(), Phase::Finished);
            assert_eq!(
                ["No fault", "canary"].map(|it| text.contains(it)),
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
        let suite = Suite::of_one_cell("", "a", Default::default());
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
}
