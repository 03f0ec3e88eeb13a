//! Combines the results of a CAP comparison's runs.

use plimsoll_checkers::{Conclusion, Coverage, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_report::document::Headline;
use plimsoll_report::{Outcome, TestedSystem};

use crate::driver::exit_code;

/// What one run contributes to the result.
pub(crate) struct RunSummary {
    /// The scheme, and the round-trip time if that varies.
    pub name: String,
    pub result: Outcome,
    /// `None` if the run has no verdict.
    pub valid: Option<Validity>,
    /// What the run showed, in complete sentences.
    pub description: String,
    /// The system's name and version. Empty if the run has no verdict.
    pub system: String,
}

/// The result of all runs.
pub(crate) struct CapConclusion {
    pub outcome: Outcome,
    pub exit: Exit,
    runs: Vec<RunSummary>,
}

impl CapConclusion {
    /// Applies the rule for a pass.
    pub(crate) fn new(runs: Vec<RunSummary>, is_interrupted: bool) -> Self {
        let untested = |reason: &str| Coverage::NotTested(reason.to_owned().into());
        let parts = runs.iter().map(|run| match run.valid {
            Some(Validity::Valid | Validity::Invalid) => Coverage::Exercised,
            Some(Validity::Unknown) | None => untested("a run was not conclusive"),
        });
        let interruption = is_interrupted.then(|| untested("the comparison was interrupted"));
        let has = |valid: Option<Validity>| runs.iter().any(|run| run.valid == valid);
        let has_violation = has(Some(Validity::Invalid));
        let valid = Conclusion::new(has_violation, parts.chain(interruption)).valid;
        let exit = exit_code(valid, has(None));
        let outcome = Outcome::conclude(valid, !is_interrupted, runs.iter().map(|run| run.result));
        Self {
            outcome,
            exit,
            runs,
        }
    }

    /// Adds the result, its cause and the systems to the `headline` of the measurements.
    pub(crate) fn add_to(&self, headline: &mut Headline) {
        headline.outcome = Some(self.outcome);
        let system = TestedSystem {
            names: self.runs.iter().map(|run| run.system.clone()).collect(),
            ..TestedSystem::default()
        };
        headline.system = system.to_string();
        let worst = self.runs.iter().find(|run| run.result == self.outcome);
        if let Some(run) = worst
            && self.outcome != Outcome::Passed
        {
            headline.cause = format!("The result is that of {}. {}", run.name, run.description);
        }
        if matches!(self.outcome, Outcome::Inconclusive | Outcome::HarnessFailed) {
            headline.fix = "Remove the cause, and run the comparison again.".to_owned();
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_report::Effect;

    use super::*;

    fn run(name: &str, result: Outcome, valid: Option<Validity>) -> RunSummary {
        RunSummary {
            name: name.to_owned(),
            result,
            valid,
            description: String::new(),
            system: "etcd 3.5".to_owned(),
        }
    }

    #[test]
    fn the_headline_has_the_result_of_the_worst_run_and_names_it() {
        let loss = Outcome::Permitted(Effect::Loss);
        for (result, valid, exit) in [
            (loss, Some(Validity::Valid), Exit::Valid),
            (
                Outcome::Inconclusive,
                Some(Validity::Unknown),
                Exit::Unknown,
            ),
            (Outcome::HarnessFailed, None, Exit::HarnessFailure),
        ] {
            let passed = run("raft", Outcome::Passed, Some(Validity::Valid));
            let conclusion = CapConclusion::new(vec![passed, run("async", result, valid)], false);
            assert_eq!((conclusion.outcome, conclusion.exit), (result, exit));
            let mut headline = Headline::default();
            conclusion.add_to(&mut headline);
            assert!(headline.cause.starts_with("The result is that of async."));
            assert_eq!(headline.system, "etcd 3.5.");
        }
    }
}
