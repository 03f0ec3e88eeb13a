//! Builds the summary. With `--format full`, the terminal shows the page without its long tables.

use std::collections::VecDeque;
use std::path::Path;
use std::time::Duration;

use plimsoll_console::numbers::{count, counted, measured, outage_ms, share};
use plimsoll_console::text::{sentence, text_if};
use plimsoll_report::document::{Block, Cell, Document, Headline, Item, Section, Status, Table};
use plimsoll_report::{Outcome, row, soak_chart};
use plimsoll_spec::Invocation;
use plimsoll_spec::options::shell_quote;

use super::format::{bytes, kib_as_mib};
use super::headline::is_caused_by_untested;
use super::{Summary, requests, search, trend};
use crate::conclusion::Phase;
use crate::ledger::{CanaryTally, ConfigurationTally, Ledger};
use crate::manifest::{SoakManifest, Source};
use crate::series::Series;
use crate::soak_run::SoakRun;
use plimsoll_driver::{LOG_FILE, Medium, resume_command};

/// The number of runs of one kind that a page lists.
const RUNS_LISTED_MAX: usize = 20;
/// The number of runs of one kind that the terminal lists.
const RUNS_PRINTED_MAX: usize = 3;

impl Summary<'_> {
    /// Returns the content of `summary.html`, of `summary.md` or of the terminal.
    pub(super) fn document(&self, medium: Medium) -> Document {
        let ledger = self.ledger;
        let comparison = self.trend();
        let mut findings =
            search::findings(ledger, self.manifest, &comparison, self.short_dir(), medium);
        findings.push(search::unseen(ledger, self.manifest));
        let mut document = Document::new(Headline {
            context: format!("plimsoll soak: {}", self.description()),
            ..self.headline()
        });
        document.stylesheet = soak_chart::STYLESHEET;
        document.sections = vec![
            Section::new(
                "Since the last soak",
                trend::blocks(&comparison, self.manifest, medium),
            ),
            Section::new("Findings", findings),
            Section::new(
                "Not tested",
                vec![self.not_tested(search::not_tried(self.ledger, self.manifest))],
            ),
            Section::new("Runs", self.runs(medium)),
            Section::new("Canaries", self.canaries()),
        ];
        document.sections.extend(match medium {
            Medium::Html | Medium::Markdown => self.details(medium),
            _ => self.terminal_ending(),
        });
        document
    }

    /// Returns the soak's directory, relative to the current one if it is inside it.
    fn short_dir(&self) -> &Path {
        let current = std::env::current_dir().unwrap_or_default();
        self.dir.strip_prefix(current).unwrap_or(self.dir)
    }

    fn description(&self) -> String {
        let manifest = self.manifest;
        let title = match (self.title, manifest.source) {
            ("", Source::Test) => "One test with new seeds",
            ("", _) => manifest.suite.as_str(),
            (title, _) => title,
        };
        format!(
            "{title}, seed {}{}, started {}, ran for {} with {}",
            manifest.seed,
            manifest.header.shard.label_suffix(),
            soak_chart::start_time(&manifest.header.started_utc),
            humantime::format_duration(Duration::from_secs(self.elapsed_ms / 1000)),
            counted(manifest.jobs as u64, "job"),
        )
    }

    /// Lists what keeps the soak from passing, apart from what its headline gives as the cause, and then `others`.
    pub(super) fn not_tested(&self, others: Vec<String>) -> Block {
        let in_headline = usize::from(is_caused_by_untested(self.outcome()));
        let reasons = self.conclusion().not_tested.into_iter().skip(in_headline);
        let clauses = reasons.map(|reason| reason.to_string()).chain(others);
        Block::List(clauses.map(|clause| sentence(&clause).into()).collect())
    }

    fn runs(&self, medium: Medium) -> Vec<Block> {
        // The HTML page already shows the description above its headline.
        let description = text_if(medium == Medium::Markdown, self.description() + ".");
        let mut blocks = vec![Block::Note(description)];
        blocks.extend(configurations(self.ledger, self.manifest));
        let cut_short = self.ledger.cut_short;
        let note = format!(
            "Not counted: {} that the time budget cut short.",
            counted(cut_short, "run")
        );
        blocks.push(Block::Note(text_if(cut_short > 0, note)));
        blocks
    }

    fn canaries(&self) -> Vec<Block> {
        if self.manifest.source == Source::Suite {
            canaries(&self.ledger.canaries)
        } else {
            Vec::new()
        }
    }

    /// Adds the workloads and the request faults to the blocks about `situations`.
    fn coverage(&self, mut situations: Vec<Block>, medium: Medium) -> Vec<Block> {
        situations.extend(requests::blocks(
            &self.ledger.coverage,
            self.elapsed_ms,
            medium,
        ));
        situations
    }

    fn details(&self, medium: Medium) -> Vec<Section> {
        let ledger = self.ledger;
        let list = |records| recent_runs(records, RUNS_LISTED_MAX);
        vec![
            Section::new("Coverage", self.coverage(search::coverage(ledger), medium)),
            Section::new("Runs with a violation", list(&ledger.violations)),
            Section::new("Runs that were not conclusive", list(&ledger.inconclusive)),
            Section::new("Memory and disk", self.resources()),
        ]
    }

    fn terminal_ending(&self) -> Vec<Section> {
        let inconclusive = recent_runs(&self.ledger.inconclusive, RUNS_PRINTED_MAX);
        let situations = search::brief_coverage(self.ledger);
        vec![
            Section::new("Coverage", self.coverage(situations, Medium::Terminal)),
            Section::new("Runs that were not conclusive", inconclusive),
            Section::new("", self.next_steps()),
        ]
    }

    /// Returns the path of the page, and the commands that the user may need next.
    pub(super) fn next_steps(&self) -> Vec<Block> {
        let page = self.short_dir().join("summary.html").display().to_string();
        let resume = resume_command::<SoakManifest>(self.dir);
        let accept = format!(
            "{} accept {}",
            Invocation::current().program,
            shell_quote(&self.short_dir().to_string_lossy())
        );
        vec![
            Block::Command("Report".into(), page),
            Block::Command("Accept".into(), text_if(self.ledger.has_failed(), accept)),
            Block::Command(
                "Resume".into(),
                text_if(self.phase == Phase::Interrupted, resume),
            ),
        ]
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

/// Counts the runs of each configuration. There is a column for each result that some run had.
fn configurations(ledger: &Ledger, manifest: &SoakManifest) -> Vec<Block> {
    let results = Vec::from_iter(ledger.total.results.keys().copied());
    let kind = match manifest.source {
        Source::Generated => "profile",
        Source::Suite | Source::Test => "configuration",
    };
    let mut header = vec![kind.to_owned(), "runs".to_owned()];
    header.extend(results.iter().map(Outcome::to_string));
    header.extend(["acked", "lost", "worst downtime"].map(String::from));
    let mut table = Table::new(&header).align_right(1..);
    let started = Vec::from_iter(ledger.started());
    for configuration in &started {
        table.push(configuration_row(configuration, &results));
    }
    if started.len() > 1 {
        table.push(configuration_row(&ledger.total, &results));
    }
    let known = ledger.total.outcomes.known;
    let known_note = format!(
        "The counts include {} that had only known bugs.",
        counted(known, "run")
    );
    let pending = (ledger.configurations.len() - started.len()) as u64;
    let pending_note = format!("Not run yet: {}.", counted(pending, "configuration"));
    vec![
        table.into(),
        Block::Note(text_if(known > 0, known_note)),
        Block::Note(text_if(
            pending > 0 && manifest.source == Source::Suite,
            pending_note,
        )),
        ledger.total.changed_timers.note(),
    ]
}

fn configuration_row(configuration: &ConfigurationTally, results: &[Outcome]) -> Vec<Cell> {
    let mut row = row![&configuration.name, count(configuration.outcomes.runs)];
    for result in results {
        let runs = configuration.results.get(result).copied().unwrap_or(0);
        let is_problem = runs > 0 && result.status() == Status::Invalid;
        row.push(Cell::from(count(runs)).alert_if(is_problem));
    }
    let lost = match configuration.lost_acked {
        Some(lost) if lost > 0 => {
            let share = share(lost, configuration.acked_verified);
            format!("{} ({share})", count(lost))
        }
        lost => measured(lost),
    };
    let downtime = outage_ms(configuration.writes_unavailable_ms_max);
    row.extend(row![measured(configuration.acked), lost, downtime]);
    row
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
fn recent_runs(records: &VecDeque<SoakRun>, limit: usize) -> Vec<Block> {
    let mut blocks = Vec::new();
    for record in records.iter().rev().take(limit) {
        let outcome = record.result;
        let title = format!("Run {}, {}: {outcome}", record.nth, record.configuration);
        let dir = record.dir.clone();
        blocks.extend([
            Block::Heading(Item::new(outcome.status(), title)),
            Block::Paragraph(record.full_reason()),
            Block::Command("Repeat".into(), record.replay.clone()),
            Block::Command("Files".into(), dir.unwrap_or_default()),
        ]);
    }
    blocks.push(Block::Note(text_if(
        records.len() > limit,
        format!("These are the last {limit}. The earlier ones are in {LOG_FILE}."),
    )));
    blocks
}

fn problem_count(number: u64) -> Cell {
    Cell::from(count(number)).alert_if(number > 0)
}

#[cfg(test)]
mod tests {
    use plimsoll_report::render;

    use super::*;
    use crate::manifest::tests::manifest;
    use crate::soak_run::tests::Ending;
    use crate::soak_run::tests::{ended, passed};
    use crate::suite::Suite;
    use plimsoll_driver::Shard;

    fn summarize(records: &[SoakRun]) -> String {
        let text = "[[soak.run]]\nname='a|b'\n[[soak.run]]\nname='c'\n[[soak.canary]]\nbug='ignores-deposition'\n\
                    anomalies='two-leaders'\n";
        let mut ledger = Ledger::new(&Suite::parse("mine", text).expect("valid"), Shard::WHOLE);
        records.iter().for_each(|record| ledger.add_run(record));
        let summary = Summary {
            title: "",
            manifest: &manifest(),
            dir: Path::new("results/x"),
            ledger: &ledger,
            earlier_soaks: &[],
            elapsed_ms: 3_723_000,
            kept: 2,
            thinned: 1,
            phase: Phase::Finished,
        };
        render::markdown(&summary.document(Medium::Markdown))
    }

    #[test]
    fn lists_configurations_and_resource_usage() {
        let lossy = SoakRun {
            summary: Ending::PermittedLoss.with(|totals| totals.lost_acked = Some(9)),
            ..ended(Ending::PermittedLoss, 1, "a|b")
        };
        let text = summarize(&[passed(0, "a|b"), lossy]);
        assert!(
            text.starts_with("## ✅ Passed: No new bug in 2 runs, with 4 faults.\n\n1 run lost records, which your settings permit. To fail on any loss, add --strict. 1 of 2 configurations ran.\n"),
            "{text}"
        );
        assert!(
            text.contains("| runs | loss, permitted | passed | acked |")
                && text.contains("| a\\|b | 2 | 1 | 1 | 1,800 | 9 (0.5 %) | 1.2 s |"),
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
        let violation = SoakRun {
            summary: Ending::Invalid.because("lost-write: value 5 | gone\nfor good"),
            dir: Some("kept/000001-c-101".to_owned()),
            ..ended(Ending::Invalid, 1, "c")
        };
        let text = summarize(&[passed(0, "a|b"), violation]);
        assert!(
            text.starts_with("## ❌ Loss, forbidden: 1 of 2 runs had a violation.\n"),
            "{text}"
        );
        assert!(
            text.contains("Run 2, c: loss, forbidden")
                && text.contains("value 5 \\| gone for good")
                && text.contains("kept/000001-c-101"),
            "{text}"
        );
        assert!(text.contains("\nplimsoll test --seed 101\n"), "{text}");
    }
}
