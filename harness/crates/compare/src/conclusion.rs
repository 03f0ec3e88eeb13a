//! The headline of a comparison: its result, the best configuration, and the cause, fix and cost.

use plimsoll_console::numbers::counted;
use plimsoll_console::text::{and_list, join, sentence, text_if};
use plimsoll_report::document::Headline;
use plimsoll_report::{Effect, Outcome, TestedSystem};

use super::labels;
use super::recommendation::{causes, cost, needs_every_replica};
use super::result::{ComparisonResult, ConfigurationResult};
use super::tradeoff::Tradeoff;

const RESUME: &str = "Continue the comparison with --resume and its directory.";

impl ComparisonResult<'_> {
    pub(crate) fn headline(&self) -> Headline {
        let all = self.tradeoffs();
        let mut headline = match self.outcome {
            Outcome::Forbidden(_) => self.violation(&all),
            Outcome::HarnessFailed => self.harness_failure(),
            Outcome::Incomplete => self.incomplete_headline(),
            Outcome::Inconclusive => self.inconclusive(&all),
            _ if !self.unexercised_names().is_empty() => self.unexercised_headline(&all),
            _ => self.choice(&all),
        };
        if self.outcome != Outcome::Incomplete {
            let is_partial = self.done_count < self.comparison.run_count();
            let progress = text_if(is_partial, self.progress());
            let sentences = [self.why_incomplete(), progress, headline.explanation];
            headline.explanation = join(sentences, " ");
        }
        headline.explanation = join([headline.explanation, self.caveats(&all)], " ");
        let header = &self.manifest.header;
        let runs = counted(self.done_count as u64, "run");
        Headline {
            outcome: Some(self.outcome),
            system: self.system(),
            context: format!(
                "plimsoll {}, {}, {runs}",
                header.version, header.started_utc
            ),
            ..headline
        }
    }

    /// Returns a phrase such as "2 of 5 configurations".
    fn some(&self, number: usize) -> String {
        let all = counted(self.rows.len() as u64, self.comparison.row_noun());
        format!("{number} of {all}")
    }

    fn progress(&self) -> String {
        let planned = counted(self.comparison.run_count() as u64, "run");
        format!("The comparison has {} of {planned}.", self.done_count)
    }

    fn why_incomplete(&self) -> String {
        join(self.incomplete.iter().map(|reason| sentence(reason)), " ")
    }

    fn violation(&self, all: &[Tradeoff<'_>]) -> Headline {
        let is_violating = |row: &&Tradeoff<'_>| matches!(row.outcome(), Outcome::Forbidden(_));
        let violating = Vec::from_iter(all.iter().filter(is_violating));
        let (cause, report) = match self.results().find(|result| result.invalid > 0) {
            Some(result) => (result.explain(), violation_report(result)),
            None => {
                let labels = Vec::from_iter(violating.iter().map(|row| row.label()));
                let labels = labels::list(&labels);
                let report = violating.first().and_then(|row| row.speed.report.clone());
                let cause =
                    format!("It happened without any fault, in the load run with {labels}.");
                (cause, report)
            }
        };
        let point_to = |path| format!("The run's report names the component at fault: {path}");
        Headline {
            text: format!("{} violated a guarantee.", self.some(violating.len())),
            cause,
            fix: report.map(point_to).unwrap_or_default(),
            ..Headline::default()
        }
    }

    fn harness_failure(&self) -> Headline {
        let runs = counted(self.failures.len() as u64, "run");
        let first = self.failures.first();
        Headline {
            text: format!("{runs} could not be carried out."),
            cause: first.map(|reason| sentence(reason)).unwrap_or_default(),
            fix: format!("Remove that cause. {RESUME}"),
            ..Headline::default()
        }
    }

    fn incomplete_headline(&self) -> Headline {
        let fix = if self.manifest.header.merged {
            "Finish every shard, and merge them again."
        } else {
            RESUME
        };
        Headline {
            text: self.progress(),
            cause: self.why_incomplete(),
            fix: fix.to_owned(),
            ..Headline::default()
        }
    }

    fn inconclusive(&self, all: &[Tradeoff<'_>]) -> Headline {
        let untested = Vec::from_iter(all.iter().filter(|row| !row.is_tested));
        let results = untested.iter().flat_map(|row| row.results);
        let first = results.clone().find(|result| result.is_untested());
        let first = first.or_else(|| results.clone().find(|result| !result.applies()));
        let has_finding = all.iter().any(|row| row.effect().is_some());
        let sentences = [
            format!("{} could not be tested in full.", self.some(untested.len())),
            text_if(has_finding, self.effects_sentence(all)),
        ];
        Headline {
            text: join(sentences, " "),
            cause: first.map(ConfigurationResult::explain).unwrap_or_default(),
            fix: first.map(fix_untested).unwrap_or_default(),
            ..Headline::default()
        }
    }

    fn unexercised_headline(&self, all: &[Tradeoff<'_>]) -> Headline {
        let effects = self.effects_sentence(all);
        let names = and_list(&self.unexercised_names());
        Headline {
            text: format!("{effects} The runs did not exercise {names}."),
            cause: self.explain_unexercised(),
            fix: self.fix_unexercised(),
            ..Headline::default()
        }
    }

    /// Names the best configuration of a comparison that passed.
    fn choice(&self, all: &[Tradeoff<'_>]) -> Headline {
        let best = self.best();
        let names = labels::list(&Vec::from_iter(best.iter().map(|row| row.label())));
        let choice = text_if(!best.is_empty(), format!("{names} did best."));
        let scope = if self.runs.iter().all(|run| run.totals.faults == Some(0)) {
            "No fault was injected, so fault tolerance was not tested."
        } else if self.comparison.has_incidents() {
            "Other incidents may lose records too. An audit tests more of them."
        } else {
            "Other faults may give other results."
        };
        Headline {
            text: join([self.effects_sentence(all), choice], " "),
            explanation: scope.to_owned(),
            cause: causes(all),
            fix: fix(&best, all),
            cost: cost(&best, all),
            ..Headline::default()
        }
    }

    /// Counts the configurations by what happened to them. One can survive an incident by refusing
    /// writes, so the absence of loss would say too little.
    fn effects_sentence(&self, all: &[Tradeoff<'_>]) -> String {
        let number =
            |holds: fn(Tradeoff<'_>) -> bool| all.iter().filter(|row| holds(**row)).count();
        let lossy = number(|row| row.has_loss());
        let loss = if lossy > 0 {
            format!("{} lost records", self.some(lossy))
        } else if number(|row| row.lost().is_some()) > 0
            && all.iter().all(|row| row.had_full_test())
        {
            format!("No {} lost records", self.comparison.row_noun())
        } else {
            format!("No {} was seen to lose records", self.comparison.row_noun())
        };
        let others = [
            // No layout takes writes on both sides of a cut, so one side's outage does not count.
            (
                number(|row| row.has_stopped()),
                "stopped taking writes until a fault ended",
            ),
            (number(has_duplicates_at_worst), "had duplicates"),
            (
                number(|row| row.has_other_finding() && !has_duplicates_at_worst(row)),
                "had other findings",
            ),
        ];
        let present = others.into_iter().filter(|(rows, _)| *rows > 0);
        let mut clauses = Vec::from_iter(present.map(|(rows, what)| format!("{rows} {what}")));
        if lossy == 0 && !clauses.is_empty() {
            return format!("{loss}, but {}.", and_list(&clauses));
        }
        let last = clauses.pop();
        clauses.insert(0, loss);
        join([clauses.join(", ")].into_iter().chain(last), ", and ") + "."
    }

    /// Names the systems that ran, and the settings that all runs had.
    fn system(&self) -> String {
        TestedSystem::common(self.runs.iter().map(|run| &run.tested_system)).to_string()
    }
}

fn has_duplicates_at_worst(row: Tradeoff<'_>) -> bool {
    row.effect() == Some(Effect::Duplicates)
}

/// Says what to do about a result that is inconclusive, or does not apply.
fn fix_untested(result: &ConfigurationResult) -> String {
    if result.records.is_empty() {
        return RESUME.to_owned();
    }
    if result.summary.untested_site.is_some() {
        return "Spread the controllers over three sites, so that none has half of them."
            .to_owned();
    }
    if !result.applies() {
        return "With --incident, name incidents that apply to every configuration.".to_owned();
    }
    match &result.summary.evidence {
        Some(path) => format!("See the report of that run: {path}"),
        None => "Change the options accordingly, and run the comparison again.".to_owned(),
    }
}

/// Returns the report of the first run of `result` that violated a guarantee.
fn violation_report(result: &ConfigurationResult) -> Option<String> {
    let mut records = result.records.iter();
    let first = records.find(|record| matches!(record.result(), Outcome::Forbidden(_)));
    first?.report()
}

fn fix_without_best(all: &[Tradeoff<'_>]) -> String {
    let limiting = all.iter().filter(|row| row.limits_loss_of(all));
    let limiting = Vec::from_iter(limiting.map(|row| row.label()));
    if !limiting.is_empty() {
        return format!(
            "{}, the loss ends by itself, but it still occurs. `plimsoll audit` looks for a setting that prevents it.",
            labels::with_any(&limiting)
        );
    }
    text_if(
        all.iter().any(|row| row.effect().is_some()),
        "These runs show no safer choice. `plimsoll audit` looks for a setting that helps.",
    )
}

fn fix(best: &[Tradeoff<'_>], all: &[Tradeoff<'_>]) -> String {
    let Some((first, others)) = best.split_first() else {
        return fix_without_best(all);
    };
    let has_stopped = first.has_stopped();
    let have_passed = best.iter().all(|row| row.outcome() == Outcome::Passed);
    let merit = if has_stopped {
        "lost nothing, but stopped taking writes"
    } else if have_passed && !all.iter().any(|row| row.has_loss()) {
        "passed every run"
    } else {
        "lost nothing in these runs"
    };
    let others = Vec::from_iter(others.iter().map(|other| other.label()));
    let equals = format!("So did {}.", labels::list(&others));
    let more_replicas = "To keep writing while a broker is down, raise --replication-factor above min.insync.replicas.";
    let sentences = [
        format!("Use {}, which {merit}.", first.label()),
        text_if(!others.is_empty(), equals),
        text_if(
            has_stopped && first.runs().any(needs_every_replica),
            more_replicas,
        ),
    ];
    join(sentences, " ")
}
