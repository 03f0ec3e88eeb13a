//! Builds the full summary for CI systems and the short one for the terminal.

use std::collections::VecDeque;
use std::path::Path;
use std::time::Duration;

use plimsoll_report::document::{Block, Cell, Document, Headline, Section, Table};
use plimsoll_report::numbers::{NOT_MEASURED, count, counted, measured};
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{Screen, render, row};

use super::Summary;
use super::format::{bytes, excerpt, kib_as_mib, seconds};
use super::search::{self, Files};
use crate::driver::{LOG_FILE, resume_command};
use crate::soak::conclusion::Phase;
use crate::soak::ledger::{CanaryTally, Ledger};
use crate::soak::manifest::{SoakManifest, Source};
use crate::soak::record::Record;
use crate::soak::series::Series;

const MAX_RUNS_IN_MARKDOWN: usize = 20;

impl Summary<'_> {
    /// Returns the content of `summary.md` and `summary.html`.
    pub(super) fn document(&self, files: Files<'_>) -> Document {
        let manifest = self.manifest;
        let ledger = self.ledger;
        let title = if self.title.is_empty() {
            &manifest.suite
        } else {
            self.title
        };
        let mut document = Document::new(Headline {
            text: self.headline(),
            explanation: format!(
                "{title}. Seed {}{}, started {}, ran for {} with {}.",
                manifest.seed,
                manifest.header.shard.label_suffix(),
                manifest.header.started_utc,
                humantime::format_duration(Duration::from_secs(self.elapsed_ms / 1000)),
                counted(manifest.jobs as u64, "job"),
            ),
            ..Headline::default()
        });
        let list = |records| recent_runs(records, MAX_RUNS_IN_MARKDOWN);
        document.summary = configurations(ledger);
        document.summary.push(self.pending_profiles());
        document
            .summary
            .push(search::unseen(ledger, &manifest.known));
        document.sections = vec![
            Section::new("Findings", search::findings(ledger, &manifest.known, files)),
            Section::new("Coverage", search::coverage(ledger, manifest)),
            Section::new(
                "Canaries",
                if self.has_suite() {
                    canaries(&ledger.canaries)
                } else {
                    Vec::new()
                },
            ),
            Section::new("Violations", list(&ledger.violations)),
            Section::new("Inconclusive runs", list(&ledger.inconclusive)),
            Section::new("Memory and disk", self.resources()),
        ];
        document
    }

    pub(super) fn markdown(&self) -> String {
        render::markdown(&self.document(Files::Paths(Path::new(""))))
    }

    fn pending_profiles(&self) -> Block {
        let pending = self.ledger.without_runs(&self.manifest.profiles);
        let note = format!("Profiles that did not run: {}.", pending.join(", "));
        Block::Note(text_if(!pending.is_empty(), note))
    }

    fn has_suite(&self) -> bool {
        self.manifest.source == Source::Suite
    }

    /// Returns the text to print when the soak ends.
    pub(crate) fn terminal(&self) -> String {
        let ledger = self.ledger;
        let outcomes = ledger.total.outcomes;
        let counts = format!(
            "{} valid ({} with permitted losses), {} invalid, {}{} unknown, {}",
            outcomes.valid,
            outcomes.permitted_losses,
            outcomes.invalid,
            text_if(
                outcomes.known > 0,
                format!("{} with known violations, ", outcomes.known)
            ),
            outcomes.unknown,
            counted(outcomes.harness_failures, "harness failure")
        );
        let scores = ledger.canaries.iter().map(|canary| {
            format!(
                "{} {}/{}",
                canary.bug,
                canary.caught,
                canary.caught + canary.missed
            )
        });
        let scores =
            join(scores, ", ") + &text_if(ledger.canaries.is_empty(), "the suite has none");
        let scores = self
            .has_suite()
            .then(|| format!("canaries caught: {scores}"));
        let lines = [counts, search::reached(ledger)].into_iter().chain(scores);
        let mut blocks = vec![
            Block::Paragraph(self.headline()),
            Block::List(lines.map(Into::into).collect()),
        ];
        if self.manifest.source == Source::Generated {
            blocks.push(self.pending_profiles());
            blocks.push(search::never_reached(ledger));
            blocks.push(search::not_tested(ledger, self.manifest));
        }
        blocks.extend(search::findings(
            ledger,
            &self.manifest.known,
            Files::Paths(self.dir),
        ));
        blocks.push(search::unseen(ledger, &self.manifest.known));
        let dir = self.dir.to_string_lossy();
        let resume = resume_command::<SoakManifest>(self.dir);
        blocks.extend([
            Block::Command(
                "Report".into(),
                format!("{dir}/summary.md, junit.xml, {LOG_FILE}"),
            ),
            Block::Command(
                "Resume".into(),
                text_if(self.phase == Phase::Interrupted, resume),
            ),
        ]);
        format!(
            "\n{}",
            render::terminal_blocks(&blocks, Screen::stderr().columns)
        )
    }

    fn resources(&self) -> Vec<Block> {
        let mut table =
            Table::new(&["resource", "first", "median", "last", "max"]).align_right(1..);
        let mut add = |name: &str, series: &Series, unit: fn(u64) -> String| {
            if let Some(stats) = series.stats() {
                let [first, median, last, max] =
                    [stats.first, stats.median, stats.last, stats.max].map(unit);
                table.push(row![name, first, median, last, max]);
            }
        };
        add("RSS of the soak", &self.ledger.soak_rss_kib, kib_as_mib);
        add(
            "RSS of a run's largest process",
            &self.ledger.run_rss_kib,
            kib_as_mib,
        );
        add("disk usage", &self.ledger.disk_bytes, bytes);
        let retention = format!(
            "{} retained, {} of them trimmed to stay within {}.",
            counted(self.kept as u64, "run"),
            self.thinned,
            bytes(self.manifest.max_disk_bytes),
        );
        vec![table.into(), Block::Note(retention)]
    }
}

fn configurations(ledger: &Ledger) -> Vec<Block> {
    let header = [
        "configuration",
        "runs",
        "valid",
        "valid with permitted losses",
        "invalid",
        "known",
        "unknown",
        "harness failures",
        "acked",
        "loss rate",
        "worst write downtime",
    ];
    let mut table = Table::new(&header).align_right(1..);
    let configurations = ledger.configurations.iter();
    let (started, pending): (Vec<_>, Vec<_>) =
        configurations.partition(|configuration| configuration.outcomes.runs > 0);
    for configuration in started.into_iter().chain([&ledger.total]) {
        let loss_rate = match configuration.lost_share {
            None => NOT_MEASURED.into(),
            Some(0.0) => "0".into(),
            Some(share) => format!("{:.4} %", 100.0 * share),
        };
        table.push(row![
            &configuration.name,
            count(configuration.outcomes.runs),
            count(configuration.outcomes.valid),
            count(configuration.outcomes.permitted_losses),
            problem_count(configuration.outcomes.invalid),
            count(configuration.outcomes.known),
            count(configuration.outcomes.unknown),
            count(configuration.outcomes.harness_failures),
            measured(configuration.acked),
            loss_rate,
            configuration
                .writes_unavailable_ms_max
                .map_or(NOT_MEASURED.into(), seconds),
        ]);
    }
    let note = format!(
        "Not run yet: {}.",
        counted(pending.len() as u64, "configuration")
    );
    vec![
        Block::Note(text_if(!pending.is_empty(), note)),
        table.into(),
        ledger.total.changed_timers.note(),
    ]
}

fn canaries(canaries: &[CanaryTally]) -> Vec<Block> {
    let header = [
        "bug",
        "caught",
        "missed",
        "runs",
        "max runs to catch",
        "runs allowed",
    ];
    let mut table = Table::new(&header).align_right(1..);
    for canary in canaries {
        table.push(row![
            &canary.bug,
            count(canary.caught),
            problem_count(canary.missed),
            count(canary.runs),
            count(canary.runs_to_catch_max),
            canary.runs_allowed.to_string(),
        ]);
    }
    let note = match canaries {
        [] => "The suite has no canaries, so its ability to detect bugs is untested.",
        _ => "A canary is a broker with a known bug that the soak must catch.",
    };
    vec![Block::Note(note.into()), table.into()]
}

/// Lists the last `limit` runs, newest first.
fn recent_runs(records: &VecDeque<Record>, limit: usize) -> Vec<Block> {
    let mut blocks = Vec::new();
    for record in records.iter().rev().take(limit) {
        let title = format!(
            "Run {}, {}: {}",
            record.nth,
            record.configuration,
            record.status.name()
        );
        let dir = record.dir.clone();
        blocks.extend([
            Block::Heading(title.into()),
            Block::Paragraph(excerpt(&record.finding)),
            Block::Command("Repeat".into(), record.replay.clone()),
            Block::Command("Files".into(), dir.unwrap_or_default()),
        ]);
    }
    blocks.push(Block::Note(text_if(
        records.len() > limit,
        format!("Earlier runs are in {LOG_FILE}."),
    )));
    blocks
}

fn problem_count(number: u64) -> Cell {
    Cell::from(count(number)).alert_if(number > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::Shard;
    use crate::soak::manifest::tests::manifest;
    use crate::soak::record::RunStatus;
    use crate::soak::record::tests::passed;
    use crate::soak::suite::Suite;

    fn summarize(records: &[Record]) -> String {
        let text = "[[soak.run]]\nname='a|b'\n[[soak.run]]\nname='c'\n[[soak.canary]]\nbug='ignores-deposition'\n\
                    anomalies='two-leaders'\n";
        let mut ledger = Ledger::new(&Suite::parse("mine", text).expect("valid"), Shard::WHOLE);
        records.iter().for_each(|record| ledger.add(record));
        let summary = Summary {
            title: "",
            manifest: &manifest(),
            dir: Path::new("results/x"),
            ledger: &ledger,
            elapsed_ms: 3_723_000,
            kept: 2,
            thinned: 1,
            phase: Phase::Finished,
        };
        summary.markdown()
    }

    #[test]
    fn lists_configurations_and_resource_usage() {
        let lossy = Record {
            status: RunStatus::PermittedLoss,
            lost_acked: Some(9),
            ..passed(1, "a|b")
        };
        let text = summarize(&[passed(0, "a|b"), lossy]);
        assert!(
            text.starts_with("## Soak: No violation in 2 runs. 1 of 2 configurations ran.\n"),
            "{text}"
        );
        assert!(
            text.contains("| a\\|b | 2 | 2 | 1 | 0 | 0 | 0 | 0 | 1,800 | 0.5000 % | 1.2 s |"),
            "{text}"
        );
        assert!(
            text.contains("1h 2m 3s") && text.contains("Not run yet: 1 configuration."),
            "{text}"
        );
        assert!(
            summarize(&[passed(0, "a|b")]).contains(" | 900 | 0 | 1.2 s |"),
            "no loss is 0"
        );
        assert!(
            text.contains("| RSS of the soak | 8.8 MiB | 8.8 MiB |"),
            "{text}"
        );
        assert!(
            text.contains("2 runs retained, 1 of them trimmed to stay within 2 GB."),
            "{text}"
        );
    }

    #[test]
    fn lists_a_violation_with_its_finding_directory_and_command() {
        let violation = Record {
            status: RunStatus::Invalid,
            finding: "lost-write: value 5 | gone\nfor good".to_owned(),
            dir: Some("kept/000001-c-101".to_owned()),
            ..passed(1, "c")
        };
        let text = summarize(&[passed(0, "a|b"), violation]);
        assert!(
            text.starts_with("## Soak: VIOLATIONS in 1 of 2 runs.\n"),
            "{text}"
        );
        assert!(
            text.contains("Run 2, c: INVALID")
                && text.contains("value 5 \\| gone for good")
                && text.contains("kept/000001-c-101"),
            "{text}"
        );
        assert!(text.contains("\nplimsoll test --seed 101\n"), "{text}");
    }
}
