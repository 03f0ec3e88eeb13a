//! Reports the progress and results of a soak.

mod brief;
mod document;
mod format;
mod headline;
mod json;
mod progress;
mod requests;
mod search;
mod trend;

#[cfg(test)]
mod tests;

use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::Conclusion;
use plimsoll_console::Screen;
use plimsoll_engine::exit::Exit;
use plimsoll_report::document::Brief;
use plimsoll_report::document::Headline;
use plimsoll_report::{Outcome, render};
use plimsoll_spec::options::Format;

pub use self::progress::{progress_line, status, summarize_log};
use super::conclusion::{self, Phase, conclude};
use super::junit;
use super::ledger::Ledger;
use super::manifest::{SoakDir, SoakManifest};
use super::trend::{Night, Trend};
use plimsoll_driver::{Medium, print_json, print_result};

/// The state of a soak, from which its reports are rendered.
pub(crate) struct Summary<'a> {
    pub title: &'a str,
    pub manifest: &'a SoakManifest,
    pub dir: &'a Path,
    pub ledger: &'a Ledger,
    /// The comparable soaks before this one, the oldest first.
    pub earlier_soaks: &'a [Night],
    pub elapsed_ms: u64,
    /// The number of run directories in `kept/`.
    pub kept: usize,
    /// How many of those had files deleted to stay within `--max-disk`.
    pub thinned: usize,
    pub phase: Phase,
}

impl Summary<'_> {
    fn headline(&self) -> Headline {
        headline::headline(self.ledger, self.manifest, self.phase)
    }

    fn outcome(&self) -> Outcome {
        conclusion::outcome(self.ledger, self.manifest, self.phase)
    }

    /// Returns what later soaks compare themselves with.
    pub(crate) fn night(&self) -> Night {
        Night::new(self.ledger, self.manifest, self.outcome())
    }

    fn trend(&self) -> Trend<'_> {
        Trend {
            earlier: self.earlier_soaks,
            current: self.night(),
        }
    }

    fn conclusion(&self) -> Conclusion {
        conclude(self.ledger, self.manifest, self.phase)
    }

    pub(crate) fn exit(&self) -> Exit {
        let outcomes = self.ledger.total.outcomes;
        let valid = self.conclusion().valid;
        conclusion::exit(valid, outcomes, self.ledger.missed_canary())
    }

    fn is_inconclusive(&self) -> bool {
        self.phase != Phase::Finished || matches!(self.exit(), Exit::Unknown | Exit::HarnessFailure)
    }

    /// Prints the result, and returns the exit code.
    pub(crate) fn print(&self, format: Format) -> anyhow::Result<Exit> {
        print_result(format, |screen| self.terminal(format, screen));
        print_json(format, &self.json().to_string())?;
        Ok(self.exit())
    }

    fn terminal(&self, format: Format, screen: Screen) -> String {
        if format == Format::Full {
            return render::terminal(&self.document(Medium::Terminal), screen);
        }
        let not_tested = self.not_tested(brief::not_tried(self.ledger, self.manifest));
        let brief = Brief {
            overview: vec![brief::findings(self.ledger), not_tested],
            headline: self.headline(),
            next_steps: self.next_steps(),
        };
        render::one_screen(brief, screen)
    }

    /// Replaces each summary file in `dir` atomically.
    pub(crate) fn write(&self, dir: &SoakDir) -> anyhow::Result<()> {
        let mut page = self.document(Medium::Html);
        page.links = plimsoll_report::links::from_campaign(self.dir);
        let files = [
            (
                "summary.md",
                render::markdown(&self.document(Medium::Markdown)),
            ),
            ("summary.html", render::html(&page)),
            ("summary.json", format!("{:#}\n", self.json())),
            (
                "junit.xml",
                junit::render(self.ledger, &self.headline(), self.is_inconclusive())?,
            ),
        ];
        for (name, text) in files {
            let written = dir.write(name, &text);
            written.with_context(|| format!("writing {name}"))?;
        }
        super::findings::write_pages(&self.ledger.findings, dir).context("writing the findings")
    }
}
