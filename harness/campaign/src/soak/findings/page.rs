//! Writes a Markdown page and a scenario file for each finding.

use plimsoll_report::document::{Block, Document, Fact, Headline, Section};
use plimsoll_report::numbers::{NOT_MEASURED, counted};
use plimsoll_report::render;
use plimsoll_report::text::text_if;
use plimsoll_run::setting_label;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Setting, shell_quote};
use plimsoll_spec::scenario::{Scenario, parse_steps};

use super::{Finding, Findings};
use crate::soak::manifest::{SoakDir, SoakManifest};

/// The subdirectory of a soak that has the pages.
const DIRECTORY: &str = "findings";

impl Finding {
    /// Returns the path of one of the finding's files, relative to the soak's directory.
    pub fn file(&self, extension: &str) -> String {
        let is_safe = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
        format!(
            "{DIRECTORY}/{}.{extension}",
            self.signature.replace(|c| !is_safe(c), "-")
        )
    }

    /// Returns a scenario that repeats the finding without any other option, if it was generated.
    fn scenario(&self, manifest: &SoakManifest) -> Option<Scenario> {
        let (steps, settings, seed) = match self.triage.as_ref().filter(|it| !it.steps.is_empty()) {
            Some(triage) => (
                parse_steps(triage.steps.clone()).ok()?,
                &triage.settings,
                triage.seed,
            ),
            None => {
                let plan = self.first.plan.as_ref()?;
                (
                    plan.steps().cloned().collect(),
                    &plan.settings,
                    self.first.seed,
                )
            }
        };
        let given = manifest.options.clone();
        Some(Scenario {
            title: format!("Found by a soak: {}", self.signature),
            options: given.with_all(settings).with(Setting::Seed(seed)),
            steps,
            ..Scenario::default()
        })
    }

    fn facts(&self, manifest: &SoakManifest) -> Vec<Fact> {
        let system = self
            .first
            .evidence
            .as_ref()
            .map(|it| Fact::new("System", it.system.clone()));
        let seen = format!(
            "{}, first in run {}",
            counted(self.runs, "run"),
            self.first.nth
        );
        let shrunk = self
            .triage
            .as_ref()
            .filter(|it| it.steps.len() < it.original_steps);
        let shrunk = shrunk.map(|it| {
            Fact::new(
                "Shrunk",
                format!("from {} steps to {}", it.original_steps, it.steps.len()),
            )
        });
        let facts = [
            Fact::new("plimsoll", manifest.header.version.clone()),
            Fact::new("Seen in", seen),
            Fact::new(
                "Hit rate",
                self.hit_rate().unwrap_or(NOT_MEASURED.to_owned()),
            ),
        ];
        system.into_iter().chain(facts).chain(shrunk).collect()
    }

    fn document(&self, manifest: &SoakManifest, scenario: Option<&str>) -> Document {
        let mut document = Document::new(Headline {
            label: "Finding",
            text: format!("{} ({})", self.signature, self.kind()),
            explanation: self.sentence().to_owned(),
            ..Headline::default()
        });
        let evidence = self.first.evidence.iter();
        let sentences = evidence.clone().flat_map(|it| &it.sentences);
        let settings = evidence.flat_map(|it| &it.settings);
        let (program, run) = (
            Invocation::current(),
            self.first.dir.clone().unwrap_or_default(),
        );
        let repeat = match scenario {
            Some(text) => vec![
                Block::Command(
                    "In the soak's directory".into(),
                    format!(
                        "{} {}",
                        program.command("scenario"),
                        shell_quote(&self.file("toml"))
                    ),
                ),
                Block::Listing("The scenario".into(), text.to_owned()),
            ],
            None => vec![Block::Command("Command".into(), self.first.replay.clone())],
        };
        let signatures = Vec::from_iter(self.signatures.iter().map(String::as_str)).join("\n");
        document.summary = vec![Block::Facts(self.facts(manifest))];
        document.sections = vec![
            Section::new(
                "Evidence from the first run",
                vec![
                    Block::List(sentences.map(|it| it.clone().into()).collect()),
                    Block::Note(text_if(
                        !run.is_empty(),
                        format!("Its report, history and logs are in {run}."),
                    )),
                ],
            ),
            Section::new("Steps to reproduce", repeat),
            Section::new(
                "Settings",
                vec![Block::Facts(
                    settings
                        .filter(|(name, value)| {
                            *value != "none" && *name != setting_label(Key::Faults)
                        })
                        .map(|(name, value)| Fact::new(name, value.clone()))
                        .collect(),
                )],
            ),
            Section::new(
                "Signatures",
                vec![Block::Listing(
                    "Add these lines to the --known file to accept the finding".into(),
                    signatures,
                )],
            ),
        ];
        document
    }
}

/// Replaces the files of every finding.
pub fn write_pages(findings: &Findings, dir: &SoakDir) -> anyhow::Result<()> {
    for finding in &findings.0 {
        std::fs::create_dir_all(dir.path().join(DIRECTORY))?;
        let scenario = finding.scenario(&dir.manifest).map(|it| it.to_toml());
        if let Some(text) = &scenario {
            dir.write(&finding.file("toml"), text)?;
        }
        let document = finding.document(&dir.manifest, scenario.as_deref());
        dir.write(&finding.file("md"), &render::markdown(&document))?;
    }
    Ok(())
}
