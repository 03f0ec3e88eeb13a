//! Applies the rule for a pass to a soak.
//!
//! A soak is a sample of the size that the user chose, so a profile or configuration that never had its
//! turn does not prevent a pass. One that had its turn needs a conclusive run. A violation fails a soak
//! only once it is confirmed, as the [`Standing`] of its finding says.
//!
//! A soak without a confirmed violation is inconclusive in each of these cases. The first that applies
//! is the cause in its headline.
//!
//! - A violation is undecided.
//! - Too many runs were not conclusive: all of one profile or configuration, or at least three and at
//!   least half of all runs or of the long ones.
//! - The system refused something that a profile needs, so that profile could not run.
//! - Scenarios are generated, but nodes cannot be killed, paused or partitioned.
//! - No fault was recorded, although faults were requested.
//! - The runs of a profile or of a repeated test acknowledged nothing, as with `acks=0`. In a suite, one
//!   run with acknowledgments is enough.
//! - No run was conclusive.

use plimsoll_checkers::{Conclusion, Coverage, NotTested, Reason, Validity};
use plimsoll_clusters::{capabilities, resolve};
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::{join, text_if};
use plimsoll_engine::exit::Exit;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_report::Outcome;

use super::findings::Standing;
use super::generate::profile_refusal;
use super::ledger::{ConfigurationTally, Ledger, Outcomes};
use super::manifest::{SoakManifest, Source};
use super::soak_run::{SoakRun, first_line};
use super::suite::WeightedConfiguration;
use plimsoll_driver::exit_code;

/// Fewer inconclusive runs than this can be chance, even in a short soak.
const INCONCLUSIVE_RUNS_MIN: u64 = 3;
/// The faults that every profile draws on. They can happen to any system.
const BASIC_FAULTS: [FaultKind; 3] = [FaultKind::Kill, FaultKind::Pause, FaultKind::Partition];

/// When a soak is evaluated. One that is killed leaves a summary that says `Running`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Running,
    Interrupted,
    Finished,
}

/// Returns the result of the runs in `ledger`, apart from the canaries. The main reason why it is not a
/// pass comes first.
pub(crate) fn conclude(ledger: &Ledger, manifest: &SoakManifest, phase: Phase) -> Conclusion {
    let total = ledger.total.outcomes;
    let not_tested = unfinished(manifest, phase)
        .into_iter()
        .chain(undecided_findings(ledger))
        .chain(inconclusive_runs(ledger))
        .chain(refused_profiles(ledger, manifest))
        .chain(refused_fault(ledger, manifest))
        .chain(no_fault(ledger, manifest))
        .chain(no_acknowledgment(ledger, manifest));
    let runs = (total.conclusive() > 0).then_some(Coverage::Exercised);
    Conclusion::new(
        ledger.has_failed(),
        not_tested.map(Coverage::NotTested).chain(runs),
    )
}

/// Returns the result that reports show. It always agrees with the [`exit`] code.
pub(crate) fn outcome(ledger: &Ledger, manifest: &SoakManifest, phase: Phase) -> Outcome {
    let valid = conclude(ledger, manifest, phase).valid;
    let is_complete = unfinished(manifest, phase).is_empty();
    let outcomes = ledger.total.outcomes;
    // A soak is a sample, so it tolerates failures of the harness as long as some run has a verdict.
    let is_counted =
        |result: &Outcome| *result != Outcome::HarnessFailed || outcomes.only_failures();
    let results = ledger.total.results.keys().copied().filter(is_counted);
    match exit(valid, outcomes, ledger.missed_canary()) {
        Exit::MissedCanary => Outcome::CanaryMissed,
        // Take the result only from the violations that fail the soak, and not from known findings.
        Exit::Violation => Outcome::conclude(valid, is_complete, ledger.worst_violation()),
        // Runs with unconfirmed violations count as invalid, although they do not fail the soak.
        Exit::Valid if outcomes.invalid > 0 => Outcome::UnconfirmedFindings,
        // Only new violations fail a soak, so known bugs and permitted findings still give a pass.
        Exit::Valid => Outcome::Passed,
        _ => Outcome::conclude(valid, is_complete, results),
    }
}

/// Returns the exit code of a soak whose runs have this result and these `outcomes`.
pub(crate) fn exit(valid: Validity, outcomes: Outcomes, missed_canary: bool) -> Exit {
    if missed_canary && valid != Validity::Invalid {
        return Exit::MissedCanary;
    }
    exit_code(valid, outcomes.only_failures())
}

fn unfinished(manifest: &SoakManifest, phase: Phase) -> Vec<NotTested> {
    let stopped = match phase {
        Phase::Running => Some(Reason::SoakRunning.into()),
        Phase::Interrupted => Some(Reason::SoakInterrupted.into()),
        Phase::Finished => None,
    };
    let shards = manifest.header.incomplete_shards.iter();
    let shards = shards
        .cloned()
        .map(|description| Reason::IncompleteShards { description }.into());
    stopped.into_iter().chain(shards).collect()
}

/// Reports the violations that have neither recurred nor been repeated often enough.
fn undecided_findings(ledger: &Ledger) -> impl Iterator<Item = NotTested> {
    let findings = ledger.findings.with_standing(Standing::Undecided);
    findings.map(|finding| {
        Reason::UndecidedSoakFinding {
            title: finding.title(),
        }
        .into()
    })
}

/// Reports the inconclusive runs that prevent a pass. A busy machine comes first, because it causes the
/// timeouts that such runs report.
fn inconclusive_runs(ledger: &Ledger) -> Vec<NotTested> {
    let configurations = ledger.configurations.iter();
    let mut reasons: Vec<NotTested> = configurations
        .filter(|configuration| configuration.outcomes.are_inconclusive())
        .map(|configuration| untested_configuration(&configuration.name, ledger))
        .chain(mostly_inconclusive(ledger))
        .collect();
    if !reasons.is_empty() && ledger.overloaded_runs > 0 {
        let runs = counted(ledger.overloaded_runs, "run");
        reasons.insert(0, Reason::BusyMachine { runs }.into());
    }
    reasons
}

fn untested_configuration(name: &str, ledger: &Ledger) -> NotTested {
    let mut runs = ledger.inconclusive.iter();
    let last = runs.rfind(|record| record.configuration == name);
    with_reason_of(last, |reason| Reason::NoConclusiveRun {
        configuration: name.to_owned(),
        reason,
    })
}

/// Reports that too many runs were inconclusive. Long runs are also checked separately, because the
/// far more numerous tiny runs would hide them in the total.
fn mostly_inconclusive(ledger: &Ledger) -> Option<NotTested> {
    let last = ledger.inconclusive.back();
    let last_long = ledger.inconclusive.iter().rfind(|record| !record.is_tiny);
    too_many_inconclusive(ledger.total.outcomes, "runs", last)
        .or_else(|| too_many_inconclusive(ledger.long_runs, "long runs", last_long))
}

/// Reports these `runs` if too many of them were not conclusive. `last` is the most recent such run.
fn too_many_inconclusive(
    outcomes: Outcomes,
    runs: &'static str,
    last: Option<&SoakRun>,
) -> Option<NotTested> {
    let conclusive = outcomes.conclusive();
    let others = outcomes.runs.saturating_sub(conclusive);
    if conclusive == 0 || others < conclusive.max(INCONCLUSIVE_RUNS_MIN) {
        return None;
    }
    Some(with_reason_of(last, |reason| {
        Reason::ManyInconclusiveRuns {
            inconclusive: count(others),
            total: count(outcomes.runs),
            runs,
            reason,
        }
    }))
}

/// Passes the main reason of an inconclusive `run` to `of_soak`, and prefers that run's recommendation.
fn with_reason_of(run: Option<&SoakRun>, of_soak: impl FnOnce(String) -> Reason) -> NotTested {
    let reason = run.map_or("", SoakRun::main_reason);
    let reason = text_if(!reason.is_empty(), format!(" ({reason})"));
    let mut not_tested = NotTested::from(of_soak(reason));
    let recommendation = run.and_then(|run| run.not_tested.as_ref()?.recommendation.as_deref());
    if let Some(recommendation) = recommendation {
        not_tested.recommendation = Some(recommendation.to_owned());
    }
    not_tested
}

/// Reports the profiles that never ran because the system refused either their scenarios, or a
/// feature that they need and that another profile tried first.
fn refused_profiles(ledger: &Ledger, manifest: &SoakManifest) -> Option<NotTested> {
    let mut names = Vec::new();
    let mut reasons = Vec::new();
    for profile in ledger.without_runs(&manifest.profiles) {
        let own = ledger.refusals.get(profile).map(String::as_str);
        if let Some(reason) = own.or_else(|| profile_refusal(profile, &ledger.search_state)) {
            names.push(profile);
            reasons.push(reason);
        }
    }
    let reason = first_line(reasons.first()?).to_owned();
    let names = join(names, ", ");
    Some(Reason::RefusedProfiles { names, reason }.into())
}

/// Reports a basic fault that generated scenarios have to do without.
fn refused_fault(ledger: &Ledger, manifest: &SoakManifest) -> Option<NotTested> {
    if manifest.source != Source::Generated {
        return None;
    }
    let cluster = capabilities(&manifest.options.options());
    BASIC_FAULTS.into_iter().find_map(|kind| {
        let reason = cluster
            .refusal(kind)
            .or(ledger.search_state.refusal(kind.name()))?;
        let (fault, reason) = (kind.name().to_owned(), first_line(reason).to_owned());
        Some(Reason::RefusedFault { fault, reason }.into())
    })
}

/// Reports that the runs recorded no fault, unless the user asked for none.
fn no_fault(ledger: &Ledger, manifest: &SoakManifest) -> Option<NotTested> {
    let is_baseline = |configuration: &WeightedConfiguration| {
        let spec = resolve(&configuration.overrides);
        spec.is_ok_and(|spec| !spec.faults().any(|_| true))
    };
    let are_baselines = || {
        manifest
            .to_suite()
            .is_ok_and(|suite| suite.configurations.iter().all(is_baseline))
    };
    let total = &ledger.total;
    if total.outcomes.conclusive() == 0 || total.faults != Some(0) || are_baselines() {
        return None;
    }
    Some(Reason::SoakWithoutFault.into())
}

/// Reports runs that passed without an acknowledgment. A suite may have such runs beside others.
fn no_acknowledgment(ledger: &Ledger, manifest: &SoakManifest) -> Option<NotTested> {
    let has_none = |configuration: &ConfigurationTally| {
        configuration.outcomes.valid > 0 && configuration.acked == Some(0)
    };
    let is_untested = match manifest.source {
        Source::Suite => has_none(&ledger.total),
        Source::Test | Source::Generated => ledger.configurations.iter().any(has_none),
    };
    is_untested.then(|| Reason::SoakWithoutAcks.into())
}

#[cfg(test)]
mod tests {
    use super::super::manifest::tests::manifest;
    use super::super::soak_run::tests::Ending::{
        self, HarnessFailure, Invalid, Known, PermittedLoss, Refused, Unknown, Valid,
    };
    use super::super::soak_run::tests::{ended, passed};
    use super::super::suite::Suite;
    use super::*;
    use plimsoll_driver::Shard;
    use plimsoll_report::Effect;

    /// Returns the ledger of a suite with the configurations `a` and `b`, after these runs of `a`.
    fn ledger(endings: &[Ending]) -> Ledger {
        let suite = Suite::parse("mine", "[[soak.run]]\nname='a'\n[[soak.run]]\nname='b'\n");
        let mut ledger = Ledger::new(&suite.expect("valid"), Shard::WHOLE);
        for (&ending, run) in endings.iter().zip(0..) {
            ledger.add_run(&ended(ending, run, "a"));
        }
        ledger
    }

    #[test]
    fn runs_that_were_cut_short_neither_prevent_a_pass_nor_make_one() {
        let result = |endings: &[Ending]| outcome(&ledger(endings), &manifest(), Phase::Finished);
        let cut_short = [Ending::CutShort; 3];
        assert_eq!(result(&cut_short), Outcome::Inconclusive);
        assert_eq!(
            result(&[&cut_short[..], &[Valid]].concat()),
            Outcome::Passed
        );
        // A resumed soak begins with them.
        assert_eq!(ledger(&[Valid, Ending::CutShort, Valid]).next_run(), 1);
    }

    #[test]
    fn the_exit_code_reflects_the_most_serious_outcome() {
        let few_failures = [Valid, PermittedLoss, Unknown, HarnessFailure];
        let many_failures = [Valid, Valid, Valid, Unknown, Unknown, HarnessFailure];
        for (endings, missed_canary, expected) in [
            (&few_failures[..], false, Exit::Valid),
            (&many_failures, false, Exit::Unknown),
            (&[Valid, Invalid], false, Exit::Violation),
            (&[Valid, Invalid], true, Exit::Violation),
            (&[Valid, Unknown], true, Exit::MissedCanary),
            (&[HarnessFailure], false, Exit::HarnessFailure),
            (&[Unknown, HarnessFailure], false, Exit::Unknown),
            (&[], false, Exit::Unknown),
        ] {
            let ledger = ledger(endings);
            let valid = conclude(&ledger, &manifest(), Phase::Finished).valid;
            let exit = exit(valid, ledger.total.outcomes, missed_canary);
            assert_eq!(exit, expected, "{endings:?}");
        }
    }

    #[test]
    fn the_result_has_the_words_of_the_worst_run() {
        use Phase::{Finished, Interrupted};
        let forbidden = Outcome::Forbidden(Effect::Loss);
        for (endings, phase, expected) in [
            (&[Valid][..], Finished, Outcome::Passed),
            (&[Valid], Interrupted, Outcome::Incomplete),
            (&[Valid, PermittedLoss], Finished, Outcome::Passed),
            (&[PermittedLoss, Known], Finished, Outcome::Passed),
            (&[Known, Invalid], Interrupted, forbidden),
            (&[Unknown, HarnessFailure], Finished, Outcome::Inconclusive),
            (&[HarnessFailure], Finished, Outcome::HarnessFailed),
        ] {
            let outcome = outcome(&ledger(endings), &manifest(), phase);
            assert_eq!(outcome, expected, "{endings:?}");
        }
    }

    #[test]
    fn a_known_loss_does_not_name_the_result_of_new_duplicates() {
        let duplicates = Outcome::Forbidden(Effect::Duplicates);
        let mut ledger = ledger(&[Known]);
        let mut violation = ended(Invalid, 1, "a");
        violation.summary.result = duplicates;
        ledger.add_run(&violation);
        assert_eq!(outcome(&ledger, &manifest(), Phase::Finished), duplicates);
    }

    #[test]
    fn a_violation_fails_a_soak_only_if_it_recurs_and_is_never_a_pass() {
        use super::super::findings::tests::{missed, shrunk, tiny_run};

        let run = tiny_run(
            1,
            &["lost-write.log.unclassified.sarama"],
            &["Produce error"],
        );
        for (triage, expected, code) in [
            (None, Outcome::Inconclusive, Exit::Unknown),
            (
                Some(missed(&run)),
                Outcome::UnconfirmedFindings,
                Exit::Valid,
            ),
            (
                Some(shrunk(&run, &[])),
                Outcome::Forbidden(Effect::Loss),
                Exit::Violation,
            ),
        ] {
            let mut ledger = ledger(&[Valid]);
            ledger.add_run(&run);
            triage.iter().for_each(|triage| ledger.add_triage(triage));
            assert_eq!(outcome(&ledger, &manifest(), Phase::Finished), expected);
            let valid = conclude(&ledger, &manifest(), Phase::Finished).valid;
            assert_eq!(exit(valid, ledger.total.outcomes, false), code);
        }
    }

    #[test]
    fn tiny_runs_do_not_hide_that_most_long_runs_were_inconclusive() {
        let mut ledger = ledger(&[Valid, Unknown, Unknown, Unknown]);
        for run in 4..100 {
            ledger.add_run(&SoakRun {
                is_tiny: true,
                ..passed(run, "b")
            });
        }
        let conclusion = conclude(&ledger, &manifest(), Phase::Finished);
        let reason = conclusion.reason().expect("a reason");
        assert!(reason.starts_with("3 of 4 long runs"), "{reason}");
    }

    #[test]
    fn one_run_on_a_busy_machine_does_not_prevent_a_pass() {
        let mut ledger = ledger(&[Valid]);
        ledger.add_run(&SoakRun {
            suspects_overload: true,
            ..ended(Unknown, 1, "a")
        });
        let outcome = outcome(&ledger, &manifest(), Phase::Finished);
        assert_eq!(outcome, Outcome::Passed);
    }

    #[test]
    fn a_configuration_that_had_its_turn_needs_a_conclusive_run() {
        let mut ledger = ledger(&[Valid]);
        let reason = |ledger: &Ledger| conclude(ledger, &manifest(), Phase::Finished).reason();
        assert_eq!(reason(&ledger), None);
        ledger.add_run(&SoakRun {
            summary: HarnessFailure.because("no FUSE"),
            ..passed(1, "b")
        });
        let untested = reason(&ledger).expect("a reason");
        assert!(untested.starts_with("no run of \"b\" was conclusive (no FUSE)"));
        ledger.add_run(&passed(2, "b"));
        assert_eq!(reason(&ledger), None);
    }

    #[test]
    fn a_refused_profile_prevents_a_pass_but_one_that_never_had_its_turn_does_not() {
        let mut manifest = manifest();
        manifest.profiles = ["power", "fsync", "producer", "group"]
            .map(String::from)
            .into();
        let reason = |ledger: &Ledger| conclude(ledger, &manifest, Phase::Finished).reason();
        assert_eq!(reason(&ledger(&[Valid])), None);
        for (configuration, need, profiles) in [
            ("power", "rate=100", "power"),
            ("a", "power", "power, fsync"),
            ("a", "flush=batch", "fsync"),
            ("a", "drop-response", "producer"),
            ("a", "client=java", "group"),
        ] {
            let mut ledger = ledger(&[Valid]);
            ledger.add_run(&SoakRun {
                summary: Refused.because("why"),
                needs: vec![need.to_owned()],
                ..passed(1, configuration)
            });
            let untested = reason(&ledger).expect(need);
            assert!(
                untested.contains(&format!("run: {profiles} (why)")),
                "{untested}"
            );
        }
    }

    #[test]
    fn a_soak_without_a_fault_passes_only_if_the_user_asked_for_none() {
        for (options, faults, expected) in [
            ("faults=kill", 0, Validity::Unknown),
            ("faults=kill", 1, Validity::Valid),
            ("faults=none", 0, Validity::Valid),
        ] {
            let (mut ledger, mut manifest) = (ledger(&[]), manifest());
            (manifest.source, manifest.options) = (Source::Test, options.parse().expect(options));
            ledger.add_run(&SoakRun {
                summary: Ending::Valid.with(|totals| totals.faults = Some(faults)),
                ..passed(0, "a")
            });
            let valid = conclude(&ledger, &manifest, Phase::Finished).valid;
            assert_eq!(valid, expected, "{options}");
        }
    }

    #[test]
    fn generated_scenarios_do_not_pass_without_a_basic_fault() {
        let (mut ledger, mut manifest) = (ledger(&[Valid]), manifest());
        manifest.source = Source::Generated;
        let reason = |ledger: &Ledger, manifest: &SoakManifest| {
            conclude(ledger, manifest, Phase::Finished).reason()
        };
        assert_eq!(reason(&ledger, &manifest), None);
        manifest.options = "isolation=none".parse().expect("valid");
        let untested = reason(&ledger, &manifest).expect("a reason");
        assert!(untested.starts_with("no partition fault"), "{untested}");
        ledger.add_run(&SoakRun {
            summary: Refused.because("tmpfs"),
            needs: vec!["kill".to_owned()],
            ..passed(1, "a")
        });
        let untested = reason(&ledger, &manifest).expect("a reason");
        assert!(untested.starts_with("no kill fault could be injected (tmpfs)"));
    }

    #[test]
    fn a_soak_needs_acknowledgments_in_each_profile_or_somewhere_in_its_suite() {
        for (source, acked, expected) in [
            (Source::Suite, [0, 0], Validity::Unknown),
            (Source::Suite, [0, 9], Validity::Valid),
            (Source::Generated, [0, 9], Validity::Unknown),
            (Source::Generated, [9, 9], Validity::Valid),
        ] {
            let (mut ledger, mut manifest) = (ledger(&[]), manifest());
            manifest.source = source;
            for (run, configuration, acked) in [(0, "a", acked[0]), (1, "b", acked[1])] {
                ledger.add_run(&SoakRun {
                    summary: Ending::Valid.with(|totals| totals.acked = Some(acked)),
                    ..passed(run, configuration)
                });
            }
            let valid = conclude(&ledger, &manifest, Phase::Finished).valid;
            assert_eq!(valid, expected, "{acked:?}");
        }
    }
}
