//! Reports the progress and results of a soak.

mod document;
mod format;
mod headline;
mod json;
mod progress;
mod search;
mod state;
#[cfg(test)]
mod tests;

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_report::render;
use plimsoll_spec::options::Format;

pub(crate) use self::progress::{progress_line, summarize_log};
use self::search::Files;
pub(crate) use self::state::Summary;
use super::conclusion::Phase;
use super::junit;
use super::manifest::SoakDir;
use crate::driver::print_json;

impl Summary<'_> {
    fn is_inconclusive(&self) -> bool {
        self.phase != Phase::Finished || self.exit() == Exit::Unknown
    }

    /// Prints the result, and returns the exit code.
    pub(crate) fn print(&self, format: Format) -> anyhow::Result<Exit> {
        say!("{}", self.terminal().trim_end());
        print_json(format, &self.json().to_string())?;
        Ok(self.exit())
    }

    /// Replaces each summary file in `dir` atomically.
    pub(crate) fn write(&self, dir: &SoakDir) -> anyhow::Result<()> {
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
