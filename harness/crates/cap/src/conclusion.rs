//! Combines the results of a CAP comparison's runs.

use plimsoll_checkers::{Conclusion, Coverage, Reason, Validity};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::join;
use plimsoll_engine::exit::Exit;
use plimsoll_report::document::Headline;
use plimsoll_report::{Effect, Outcome, RunSummary, TestedSystem};

use plimsoll_driver::exit_code;

/// A run, with the words that the result has for it.
pub(crate) struct NamedRun {
    /// The scheme, and the round-trip time if that varies.
    pub name: String,
    pub summary: RunSummary,
    /// What the run showed, in complete sentences.
    pub description: String,
    /// The system's name and version. Empty if the run has no verdict.
    pub system: String,
}

/// The result of all runs.
pub(crate) struct CapConclusion {
    pub outcome: Outcome,
    pub exit: Exit,
    runs: Vec<NamedRun>,
    /// What the report calls one of `runs`.
    noun: &'static str,
}

impl CapConclusion {
    /// Applies the rule for a pass.
    pub(crate) fn new(runs: Vec<NamedRun>, noun: &'static str, is_interrupted: bool) -> Self {
        let untested = |reason: Reason| Coverage::NotTested(reason.into());
        let parts = runs.iter().map(|run| match run.summary.valid {
            Some(Validity::Valid | Validity::Invalid) => Coverage::Exercised,
            Some(Validity::Unknown) | None => untested(Reason::InconclusiveScheme),
        });
        let interruption = is_interrupted.then(|| untested(Reason::ComparisonInterrupted));
        let has = |valid: Option<Validity>| runs.iter().any(|run| run.summary.valid == valid);
        let has_violation = has(Some(Validity::Invalid));
        let valid = Conclusion::new(has_violation, parts.chain(interruption)).valid;
        let exit = exit_code(valid, has(None));
        let outcome = Outcome::conclude(
            valid,
            !is_interrupted,
            runs.iter().map(|run| run.summary.result),
        );
        Self {
            outcome,
            exit,
            runs,
            noun,
        }
    }

    /// Adds the result, its cause and the systems to the `headline` of the measurements.
    pub(crate) fn add_to(&self, headline: &mut Headline) {
        headline.outcome = Some(self.outcome);
        headline.text = join([&self.result_sentence(), &headline.text], " ");
        let system = TestedSystem {
            names: self.runs.iter().map(|run| run.system.clone()).collect(),
            ..TestedSystem::default()
        };
        headline.system = system.to_string();
        let worst = self
            .runs
            .iter()
            .find(|run| run.summary.result == self.outcome);
        if let Some(run) = worst
            && self.outcome != Outcome::Passed
        {
            headline.cause = format!("With {}: {}", run.name, run.description);
        }
        if matches!(self.outcome, Outcome::Inconclusive | Outcome::HarnessFailed) {
            headline.fix = "Remove the cause, and run the comparison again.".to_owned();
        }
    }

    /// Says what the result stands for, because the measurements that follow it are about something else.
    fn result_sentence(&self) -> String {
        let event = match self.outcome {
            Outcome::Forbidden(_) => "violated a guarantee",
            Outcome::Permitted(Effect::Loss) => "lost acknowledged writes",
            Outcome::Permitted(Effect::Outage) => "had an outage",
            Outcome::Permitted(_) => "had anomalies",
            Outcome::HarnessFailed => "could not be carried out",
            Outcome::Inconclusive => "could not be checked in full",
            Outcome::Incomplete => return "The comparison was interrupted.".to_owned(),
            Outcome::Passed
            | Outcome::NotApplicable
            | Outcome::CanaryMissed
            | Outcome::UnconfirmedFindings
            | Outcome::KnownFindings => {
                return String::new();
            }
        };
        // Count the runs that the sentence covers. It speaks of violations or anomalies in general,
        // so their effects need not be equal.
        let is_alike = |result: Outcome| match (self.outcome, result) {
            (Outcome::Forbidden(_), Outcome::Forbidden(_)) => true,
            (Outcome::Permitted(own), Outcome::Permitted(_)) if own > Effect::Outage => true,
            _ => result == self.outcome,
        };
        let number = self
            .runs
            .iter()
            .filter(|run| is_alike(run.summary.result))
            .count();
        format!("{} {event}.", counted(number as u64, self.noun))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(name: &str, result: Outcome, valid: Option<Validity>) -> NamedRun {
        NamedRun {
            name: name.to_owned(),
            summary: RunSummary {
                result,
                valid,
                ..RunSummary::default()
            },
            description: String::new(),
            system: "etcd 3.5".to_owned(),
        }
    }

    #[test]
    fn the_headline_has_the_result_of_the_worst_run_and_names_it() {
        let loss = Outcome::Permitted(Effect::Loss);
        for (result, valid, exit, text) in [
            (
                loss,
                Some(Validity::Valid),
                Exit::Valid,
                "1 scheme lost acknowledged writes.",
            ),
            (
                Outcome::Inconclusive,
                Some(Validity::Unknown),
                Exit::Unknown,
                "1 scheme could not be checked in full.",
            ),
            (
                Outcome::HarnessFailed,
                None,
                Exit::HarnessFailure,
                "1 scheme could not be carried out.",
            ),
        ] {
            let passed = run("raft", Outcome::Passed, Some(Validity::Valid));
            let conclusion =
                CapConclusion::new(vec![passed, run("async", result, valid)], "scheme", false);
            assert_eq!((conclusion.outcome, conclusion.exit), (result, exit));
            let mut headline = Headline::default();
            conclusion.add_to(&mut headline);
            assert_eq!(headline.text, text);
            assert!(headline.cause.starts_with("With async:"));
            assert_eq!(headline.system, "etcd 3.5.");
        }
    }
}
