//! Describes the result of shrinking.

use std::path::Path;

use plimsoll_checkers::guarantees::{SaferSetting, SaferSettings};
use plimsoll_checkers::{Cause, Finding, Recommendation};
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Document, Headline, Item, Section};
use plimsoll_report::{Outcome, render};
use plimsoll_run::FinishedRun;
use plimsoll_spec::options::Format;

use super::case::Case;
use super::target::Target;
use plimsoll_driver::print_result;

/// Says how a finding came about, or else what is known about the responsible component.
pub fn describe_cause(cause: &Cause) -> String {
    match cause.kind.known() {
        Some(kind) => kind.description().to_owned(),
        None => join(
            [
                "How it came about was not observed.",
                cause.evidence.as_str(),
            ],
            " ",
        ),
    }
}

/// Says what to do about a finding that already has a scenario, and so need not be shrunk.
pub fn describe_fix(recommendation: Option<Recommendation>) -> String {
    let report_to = |component: &str| {
        format!(
            "No setting is known to prevent this. Report it to the maintainers of {component}, with the scenario that repeats it."
        )
    };
    match recommendation {
        Some(Recommendation::ReportServerBug) => report_to("the server"),
        Some(Recommendation::ReportClientBug) => report_to("the client library"),
        Some(change @ Recommendation::ChangeSettings { settings }) => {
            join([change.to_string(), describe_conditions(settings)], " ")
        }
        Some(other) => other.to_string(),
        None => {
            "No fix is known. The report and the logs of the run show what led to it.".to_owned()
        }
    }
}

/// Says what to know before one changes these `settings`. It is empty if there is nothing.
pub fn describe_conditions(settings: SaferSettings) -> String {
    let elr = SaferSetting::EligibleLeaderReplicas;
    let flush = "Flushing slows down every write.";
    let sentences = [
        text_if(settings.contains(elr), elr.cost()),
        text_if(settings.contains(elr), SaferSetting::WITHOUT_ELR),
        text_if(settings.contains(SaferSetting::Flush), flush),
    ];
    join(sentences, " ")
}

/// The smallest case that was found, and how.
pub struct Reduction<'a> {
    pub target: &'a Target,
    /// The size of the run that was shrunk, in words.
    pub original: String,
    pub case: &'a Case,
    /// The events that lead to the anomaly. Empty unless the run is a simulated log.
    pub events: String,
    /// Sentences about the search, and about how far its result can be trusted.
    pub notes: Vec<String>,
    /// The scenario file of `case`.
    pub file: &'a Path,
    /// The command that runs that file.
    pub command: String,
    pub format: Format,
}

impl Reduction<'_> {
    /// Prints the result, which is that of the final `run` of the scenario. `example` is the anomaly in
    /// that run, if it recurred.
    pub fn print(&self, run: &FinishedRun, example: Option<&Finding>) {
        let headline = match example {
            Some(finding) => {
                let events = format!("In this run, {}", self.events);
                let events = text_if(!self.events.is_empty(), events);
                Headline {
                    cause: join([describe_cause(&finding.cause), events], " "),
                    fix: describe_fix(finding.recommendation),
                    ..Headline::new(run.result, run.headline.as_str())
                }
            }
            None => Headline {
                cause: "Whether it occurs depends on timing.".to_owned(),
                fix: "Repeat the scenario.".to_owned(),
                ..Headline::new(
                    self.outcome_without_anomaly(run.result),
                    format!("The final run did not show {} again.", self.target.anomaly),
                )
            },
        };
        let headline = Headline {
            system: run.tested_system.to_string(),
            ..headline
        };
        let page = run.dir.join("report.html");
        self.print_document(headline, page.display().to_string());
    }

    /// Prints the result if a signal ended the final run.
    pub fn print_interrupted(&self) {
        let headline = Headline {
            cause: "Shrinking was interrupted.".to_owned(),
            fix: "Repeat the scenario to get its report.".to_owned(),
            ..Headline::new(Outcome::Incomplete, "The final run did not end.")
        };
        self.print_document(headline, String::new());
    }

    /// Returns the result to report if the final run lacked the anomaly. A violation that did not
    /// recur is not disproved, so a pass becomes inconclusive.
    fn outcome_without_anomaly(&self, outcome: Outcome) -> Outcome {
        let is_valid = matches!(outcome, Outcome::Passed | Outcome::Permitted(_));
        if is_valid && self.target.is_violation {
            Outcome::Inconclusive
        } else {
            outcome
        }
    }

    /// Says how far the run was shrunk.
    fn sizes(&self) -> String {
        format!(
            "The smallest scenario found with {} has {}. The original run had {}.",
            self.target.anomaly,
            self.case.describe(),
            self.original
        )
    }

    fn print_document(&self, headline: Headline, page: String) {
        let notes = self.notes.iter().cloned().map(Item::from);
        let commands = vec![
            Block::Command("File".into(), self.file.display().to_string()),
            Block::Command("Report".into(), page),
            Block::Command("Repeat".into(), self.command.clone()),
        ];
        let mut document = Document::new(Headline {
            explanation: self.sizes(),
            ..headline
        });
        document.sections = vec![
            Section::new("", vec![Block::List(notes.collect())]),
            Section::new("", commands),
        ];
        print(&document, self.format);
    }
}

/// Prints the result if a signal arrived before any candidate had shown the anomaly.
pub fn print_not_started(target: &Target, format: Format) {
    let document = Document::new(Headline {
        cause: format!(
            "Shrinking was interrupted before {} was reproduced.",
            target.anomaly
        ),
        fix: "Run the command again.".to_owned(),
        ..Headline::new(Outcome::Incomplete, "Nothing was shrunk.")
    });
    print(&document, format);
}

fn print(document: &Document, format: Format) {
    print_result(format, |screen| render::terminal(document, screen));
}

#[cfg(test)]
#[test]
fn a_fix_with_eligible_leader_replicas_names_the_version_that_has_them() {
    let fix = |setting| describe_fix(Some(SaferSettings::from_iter([setting]).into()));
    assert!(fix(SaferSetting::EligibleLeaderReplicas).contains("Kafka 4.0"));
    assert_eq!(fix(SaferSetting::AcksAll), "Set acks=all.");
}
