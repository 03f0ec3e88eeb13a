//! Writes the summary files.

use anyhow::Context;

use super::super::junit;
use super::super::manifest::SoakDir;
use super::Summary;

impl Summary<'_> {
    /// Replaces each summary file in `dir` atomically.
    pub fn write(&self, dir: &SoakDir) -> anyhow::Result<()> {
        let files = [
            ("summary.md", self.markdown()),
            ("summary.html", self.html()),
            ("summary.json", format!("{:#}\n", self.json())),
            ("junit.xml", junit::render(self.ledger)?),
        ];
        for (name, text) in files {
            let written = dir.write(name, &text);
            written.with_context(|| format!("writing {name}"))?;
        }
        Ok(())
    }
}
