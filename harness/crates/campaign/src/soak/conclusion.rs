//! Applies the rule for a pass to a soak.
//!
//! A soak is a sample of the size that the user chose, so a profile or configuration that never had its
//! turn does not prevent a pass. One that had its turn needs a conclusive run.

use plimsoll_checkers::{Conclusion, Coverage, NotTested, Validity};
use plimsoll_clusters::{capabilities, resolve};
use plimsoll_engine::exit::Exit;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_report::numbers::{count, counted};
use plimsoll_report::text::{join, text_if, truncate};

use super::generate::profile_refusal;
use super::ledger::{ConfigurationTally, Ledger, Outcomes};
use super::manifest::{SoakManifest, Source};
use super::suite::WeightedConfiguration;
use crate::driver::exit_code;

/// Fewer inconclusive runs than this can be chance, even in a short soak.
const INCONCLUSIVE_RUNS_MIN: u64 = 3;
const REASON_CHARS_MAX: usize = 200;
/// The faults that every profile draws on. They can happen to any system.
const BASIC_FAULTS: [FaultKind; 3] = [FaultKind::Kill, FaultKind::Pause, FaultKind::Partition];

/// When a soak is evaluated. One that is killed leaves a summary that says `Running`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Running,
    Interrupted,
    Finished,
}

/// Returns the result of the runs in `ledger`, apart from the canaries.
pub(crate) fn conclude(ledger: &Ledger, manifest: &SoakManifest, phase: Phase) -> Conclusion {
    let total = ledger.total.outcomes;
    let unfinished = match phase {
        Phase::Running => Some("the soak has not finished".to_owned()),
        Phase::Interrupted => Some("the soak was interrupted".to_owned()),
        Phase::Finished => None,
    };
    let shards = manifest.header.incomplete_shards.iter().cloned();
    let not_tested = untested_configurations(ledger)
        .into_iter()
        .chain(mostly_inconclusive(total))
        .chain(refused_profiles(ledger, manifest))
        .chain(refused_fault(ledger, manifest))
        .chain(no_fault(ledger, manifest))
        .chain(no_acknowledgment(ledger, manifest))
        .chain(shards.chain(unfinished).map(NotTested::from));
    let runs = (total.conclusive() > 0).then_some(Coverage::Exercised);
    Conclusion::new(
        total.invalid > 0,
        not_tested.map(Coverage::NotTested).chain(runs),
    )
}

/// Returns the exit code of a soak whose runs have this result and these `outcomes`.
pub(crate) fn exit(valid: Validity, outcomes: Outcomes, missed_canary: bool) -> Exit {
    if missed_canary && valid != Validity::Invalid {
        return Exit::MissedCanary;
    }
    exit_code(valid, outcomes.only_failures())
}

fn untested_configurations(ledger: &Ledger) -> Option<NotTested> {
    let configurations = ledger.configurations.iter();
    let mut untested =
        configurations.filter(|configuration| configuration.outcomes.are_inconclusive());
    let name = &untested.next()?.name;
    let others = untested.count() as u64;
    let others = text_if(
        others > 0,
        format!(" or of {}", counted(others, "other configuration")),
    );
    let last = ledger
        .inconclusive
        .iter()
        .rfind(|record| record.configuration == *name);
    let reason = match last {
        Some(record) if !record.finding.is_empty() => {
            format!(" ({})", truncate(&record.finding, REASON_CHARS_MAX))
        }
        _ => String::new(),
    };
    Some(NotTested::new(
        format!("no run of \"{name}\"{others} was conclusive{reason}"),
        "Remove the cause, or resume the soak with more runs",
    ))
}

fn mostly_inconclusive(total: Outcomes) -> Option<NotTested> {
    let conclusive = total.conclusive();
    let others = total.runs.saturating_sub(conclusive);
    if conclusive == 0 || others < conclusive.max(INCONCLUSIVE_RUNS_MIN) {
        return None;
    }
    Some(NotTested::new(
        format!("{} runs were not conclusive", count(others)),
        "Their reasons are in summary.md",
    ))
}

/// Reports the profiles without a run that the system has refused: either their own scenarios,
/// or something that they need and another profile tried first.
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
    let reason = reasons.first()?;
    let names = join(names, ", ");
    Some(NotTested::new(
        format!("these profiles could not run: {names} ({reason})"),
        "Remove the cause, or narrow the soak with --workload or --faults",
    ))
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
        Some(NotTested::new(
            format!("no {} fault could be injected ({reason})", kind.name()),
            "Remove the cause, or choose the faults with --faults",
        ))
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
    Some(NotTested::new(
        "no fault was recorded, so fault tolerance was not tested",
        "Resume the soak with more runs",
    ))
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
    is_untested.then(|| {
        NotTested::without_acknowledgments(
            "Use --acks 1 or all, or measure acks=0 with `plimsoll compare`",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::super::manifest::tests::manifest;
    use super::super::record::Record;
    use super::super::record::RunStatus::{
        self, HarnessFailure, Invalid, PermittedLoss, Refused, Unknown, Valid,
    };
    use super::super::record::tests::passed;
    use super::super::suite::Suite;
    use super::*;
    use crate::driver::Shard;

    /// Returns the ledger of a suite with the configurations `a` and `b`, after these runs of `a`.
    fn ledger(statuses: &[RunStatus]) -> Ledger {
        let suite = Suite::parse("mine", "[[soak.run]]\nname='a'\n[[soak.run]]\nname='b'\n");
        let mut ledger = Ledger::new(&suite.expect("valid"), Shard::WHOLE);
        for (&status, run) in statuses.iter().zip(0..) {
            ledger.add(&Record {
                status,
                ..passed(run, "a")
            });
        }
        ledger
    }

    #[test]
    fn the_exit_code_reflects_the_most_serious_outcome() {
        let few_failures = [Valid, PermittedLoss, Unknown, HarnessFailure];
        let many_failures = [Valid, Valid, Valid, Unknown, Unknown, HarnessFailure];
        for (statuses, missed_canary, expected) in [
            (&few_failures[..], false, Exit::Valid),
            (&many_failures, false, Exit::Unknown),
            (&[Valid, Invalid], false, Exit::Violation),
            (&[Valid, Invalid], true, Exit::Violation),
            (&[Valid, Unknown], true, Exit::MissedCanary),
            (&[HarnessFailure], false, Exit::HarnessFailure),
            (&[Unknown, HarnessFailure], false, Exit::Unknown),
            (&[], false, Exit::Unknown),
        ] {
            let ledger = ledger(statuses);
            let valid = conclude(&ledger, &manifest(), Phase::Finished).valid;
            let exit = exit(valid, ledger.total.outcomes, missed_canary);
            assert_eq!(exit, expected, "{statuses:?}");
        }
    }

    #[test]
    fn a_configuration_that_had_its_turn_needs_a_conclusive_run() {
        let mut ledger = ledger(&[Valid]);
        let reason = |ledger: &Ledger| conclude(ledger, &manifest(), Phase::Finished).reason();
        assert_eq!(reason(&ledger), None);
        ledger.add(&Record {
            status: HarnessFailure,
            finding: "no FUSE".to_owned(),
            ..passed(1, "b")
        });
        let untested = reason(&ledger).expect("a reason");
        assert!(untested.starts_with("no run of \"b\" was conclusive (no FUSE)"));
        ledger.add(&passed(2, "b"));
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
            ledger.add(&Record {
                status: Refused,
                finding: "why".to_owned(),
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
            ledger.add(&Record {
                faults: Some(faults),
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
        ledger.add(&Record {
            status: Refused,
            finding: "tmpfs".to_owned(),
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
                ledger.add(&Record {
                    acked: Some(acked),
                    ..passed(run, configuration)
                });
            }
            let valid = conclude(&ledger, &manifest, Phase::Finished).valid;
            assert_eq!(valid, expected, "{acked:?}");
        }
    }
}
