//! The opening of a summary: the result, how much it covers, its main cause and what to do.

use plimsoll_checkers::{NotTested, Validity};
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::{and_list, join, sentence, text_if};
use plimsoll_report::document::Headline;
use plimsoll_report::{Effect, Outcome, TestedSystem};
use plimsoll_spec::options::Key;

use crate::conclusion::{Phase, conclude, outcome};
use crate::evidence::Known;
use crate::findings::{FindingGroup, Standing};
use crate::ledger::Ledger;
use crate::manifest::SoakManifest;

/// The options that the `System` of a headline has words for, and so does not list as settings.
const NAMED_OPTIONS: [Key; 4] = [Key::System, Key::Simulate, Key::Client, Key::Bug];

/// Returns the headline of a soak. Its cause is the main one, and the sections have the others.
pub(crate) fn headline(ledger: &Ledger, manifest: &SoakManifest, phase: Phase) -> Headline {
    let conclusion = conclude(ledger, manifest, phase);
    let outcome = outcome(ledger, manifest, phase);
    let (cause, fix) = match conclusion.not_tested.first() {
        Some(untested) if is_caused_by_untested(outcome) => explain_untested(untested),
        _ => explain(ledger, manifest, outcome),
    };
    let result = match outcome {
        Outcome::Forbidden(_) if has_failed_only_by_stalls(ledger) => [
            "A client stalled although its broker was healthy, and did so again when the scenario was repeated".to_owned(),
            result(ledger),
        ],
        _ => [result(ledger), result_detail(ledger, outcome)],
    };
    let permitted = text_if(
        outcome == Outcome::Passed,
        permitted_effects(ledger, manifest),
    );
    let qualifications = [known_bugs(ledger), permitted, sample_size(ledger, manifest)]
        .into_iter()
        .chain(caveats(ledger, conclusion.valid));
    Headline {
        explanation: sentences(qualifications),
        cause,
        fix,
        system: system(ledger, manifest).to_string(),
        ..Headline::new(outcome, sentences(result))
    }
}

/// Returns whether the headline of this `outcome` shows the first thing that was not tested as its cause.
pub(super) fn is_caused_by_untested(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::Incomplete | Outcome::Inconclusive)
}

/// Returns whether stalls have failed the soak, and no violation has.
fn has_failed_only_by_stalls(ledger: &Ledger) -> bool {
    let confirmed = Vec::from_iter(ledger.findings.with_standing(Standing::Confirmed));
    !confirmed.is_empty()
        && confirmed
            .into_iter()
            .all(FindingGroup::is_repeated_client_stall)
}

fn sentences(clauses: impl IntoIterator<Item = String>) -> String {
    join(clauses.into_iter().map(|clause| sentence(&clause)), " ")
}

fn result(ledger: &Ledger) -> String {
    let outcomes = ledger.total.outcomes;
    let runs = counted(outcomes.runs, "run");
    let conclusive = outcomes.conclusive();
    let violation = if outcomes.known > 0 {
        "new violation"
    } else {
        "violation"
    };
    let faults = ledger.total.faults.filter(|faults| *faults > 0);
    let faults = faults.map_or_else(String::new, |faults| {
        format!(", with {}", counted(faults, "fault"))
    });
    match (outcomes.runs, outcomes.invalid) {
        (0, _) if ledger.cut_short > 0 => "No run was completed within the time budget".to_owned(),
        (0, _) if ledger.refused > 0 => "The system refused every scenario".to_owned(),
        (0, _) if ledger.numbered > 0 => "Only canaries were completed, and no run".to_owned(),
        (0, _) => "No run was completed".to_owned(),
        (1, 0) if outcomes.only_failures() => "The only run could not be completed".to_owned(),
        (_, 0) if outcomes.only_failures() => format!("None of {runs} could be completed"),
        (1, 0) if conclusive == 0 => "The only run was not conclusive".to_owned(),
        (_, 0) if conclusive == 0 => format!("None of {runs} was conclusive"),
        (all, 0) if conclusive < all => format!(
            "No new bug in {} out of {}{faults}",
            counted(conclusive, "conclusive run"),
            count(all)
        ),
        (_, 0) => format!("No new bug in {runs}{faults}"),
        (_, invalid) => format!("{} of {runs} had a {violation}", count(invalid)),
    }
}

/// Says how many known bugs the runs showed.
fn known_bugs(ledger: &Ledger) -> String {
    let known = ledger.findings.with_standing(Standing::Known);
    let (of_library, seen_again): (Vec<_>, Vec<_>) =
        known.partition(|finding| finding.known() == Some(&Known::ClientLibrary));
    let bugs = [
        (seen_again, "known bug", ""),
        (of_library, "bug", " in the client library"),
    ];
    let bugs = bugs.iter().filter(|(findings, ..)| !findings.is_empty());
    let bugs = Vec::from_iter(
        bugs.map(|(findings, noun, place)| counted(findings.len() as u64, noun) + place),
    );
    text_if(!bugs.is_empty(), format!("It saw {}", and_list(&bugs)))
}

/// Says how many runs had an effect that their settings permit.
fn permitted_effects(ledger: &Ledger, manifest: &SoakManifest) -> String {
    let results = &ledger.total.results;
    let effects = Vec::from_iter(results.iter().filter_map(|(outcome, runs)| match outcome {
        Outcome::Permitted(effect) => Some(format!(
            "{} {}",
            counted(*runs, "run"),
            what_happened(*effect)
        )),
        _ => None,
    }));
    let list = and_list(&effects);
    let text = if manifest.weakens_settings() {
        format!("It also tried weak settings and harsh faults on purpose. With those, {list}")
    } else if results.contains_key(&Outcome::Permitted(Effect::Loss)) {
        format!("{list}, which your settings permit. To fail on any loss, add --strict")
    } else {
        format!("{list}, which your settings permit")
    };
    text_if(!effects.is_empty(), text)
}

fn what_happened(effect: Effect) -> &'static str {
    match effect {
        Effect::Loss => "lost records",
        Effect::Outage => "had an outage",
        Effect::Duplicates => "had duplicates",
        Effect::Reordering => "had a reordering",
        Effect::Anomaly => "had an anomaly",
    }
}

/// Says what a count of violations leaves out.
fn result_detail(ledger: &Ledger, outcome: Outcome) -> String {
    match outcome {
        Outcome::CanaryMissed => {
            "A known bug was not caught, so others may have been missed too".to_owned()
        }
        Outcome::UnconfirmedFindings => {
            "None recurred when its scenario was repeated, so the soak does not fail".to_owned()
        }
        Outcome::Forbidden(_) => match ledger.strict_violations_count {
            0 => String::new(),
            runs if runs == ledger.violations_count => "Only --strict forbids the loss".to_owned(),
            runs => format!("{} of them failed only because of --strict", count(runs)),
        },
        _ => String::new(),
    }
}

/// Says how many profiles or configurations ran, unless all did.
fn sample_size(ledger: &Ledger, manifest: &SoakManifest) -> String {
    let started = ledger.started().count();
    match (manifest.profiles.len(), ledger.configurations.len()) {
        (0, configurations) => text_if(
            (1..configurations).contains(&started),
            format!("{started} of {configurations} configurations ran"),
        ),
        (profiles, _) => text_if(
            started < profiles,
            format!("{started} of {profiles} profiles ran"),
        ),
    }
}

/// Returns what qualifies a lack of violations. The clauses that do not apply are empty.
fn caveats(ledger: &Ledger, valid: Validity) -> [String; 3] {
    let has_result = ledger.total.outcomes.conclusive() > 0;
    let is_pending = ledger
        .canaries
        .iter()
        .any(|canary| canary.runs > 0 && canary.caught == 0);
    let canary = if ledger.missed_canary() {
        // Without a violation, the result itself says this.
        text_if(valid == Validity::Invalid, "A canary was missed too")
    } else {
        text_if(has_result && is_pending, "A canary has not been caught yet")
    };
    let no_faults = text_if(
        valid == Validity::Valid && ledger.total.faults == Some(0),
        "No fault was requested, so fault tolerance was not tested",
    );
    let kinds = ledger.coverage.missing_faults().join(", ");
    let kinds = text_if(
        !kinds.is_empty(),
        format!("These faults did not run: {kinds}"),
    );
    [canary, no_faults, kinds]
}

/// Returns the cause and the fix of a soak that lacks something to be a pass.
fn explain_untested(untested: &NotTested) -> (String, String) {
    let fix = untested.recommendation.as_deref();
    (
        sentence(&untested.missing),
        sentence(fix.unwrap_or("Give the soak more time with --time-budget")),
    )
}

/// Returns the cause and the fix of any other `outcome`. Both are empty if there is nothing to explain.
fn explain(ledger: &Ledger, manifest: &SoakManifest, outcome: Outcome) -> (String, String) {
    if outcome == Outcome::HarnessFailed {
        let last = ledger.inconclusive.back();
        let fix = "Check this machine with `plimsoll doctor`. The errors are below in full, each with the command that repeats its run.";
        return (
            sentence(last.map_or("", |run| run.main_reason())),
            fix.to_owned(),
        );
    }
    if outcome == Outcome::CanaryMissed
        && let Some(canary) = ledger.canaries.iter().find(|canary| canary.missed > 0)
    {
        let runs = counted(canary.runs_allowed.into(), "run");
        let fix = "Read the report of the canary's last run in the directory kept. If its faults did not trigger the bug, change them, or give the canary more runs.";
        return (
            format!("The canary {} was not caught within {runs}.", canary.bug),
            fix.to_owned(),
        );
    }
    if outcome == Outcome::Passed {
        let losses = &ledger.permitted_losses;
        if losses.is_empty() || manifest.weakens_settings() {
            return Default::default();
        }
        return (losses.cause(), losses.fix());
    }
    let findings = ledger.findings.by_severity();
    let own = findings
        .iter()
        .find(|finding| has_outcome(finding, outcome));
    match own.or(findings.first()) {
        Some(finding) => (
            join([sentence(&finding.title()), finding.cause()], " "),
            finding.fix(),
        ),
        None => {
            let reason = ledger.violations.back().map_or("", |run| run.main_reason());
            (sentence(reason), String::new())
        }
    }
}

/// Returns whether `finding` can have given the soak its `outcome`.
fn has_outcome(finding: &FindingGroup, outcome: Outcome) -> bool {
    match finding.standing() {
        Standing::Confirmed | Standing::NoViolation => outcome == finding.outcome(),
        Standing::Undecided => outcome == Outcome::Inconclusive,
        Standing::Unconfirmed => outcome == Outcome::UnconfirmedFindings,
        Standing::Known => false,
    }
}

/// Returns what the runs tested, with the options that all of them had.
fn system(ledger: &Ledger, manifest: &SoakManifest) -> TestedSystem {
    let mut names = ledger.systems.clone();
    if names.is_empty() {
        // No run got far enough to report a version.
        for configuration in manifest.to_suite().unwrap_or_default().configurations {
            names.insert(configuration.overrides.options().system.to_string());
        }
    }
    let options = manifest.options.clone().without(&NAMED_OPTIONS);
    let settings = options.iter().filter(|setting| !setting.is_custom());
    TestedSystem {
        like_topic: None,
        names,
        settings: settings.map(ToString::to_string).collect(),
        libraries: ledger.libraries.clone(),
        overridden_defaults: None,
        bug: manifest.options.options().bug,
        is_probe_topic: false,
    }
}
