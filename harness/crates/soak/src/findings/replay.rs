//! Replays a client's finding on Apache Kafka and on the library's newest version.
//!
//! These are the first two questions of a maintainer. The runs test another subject than the soak does,
//! so their violations never count toward its result.

use std::path::Path;

use plimsoll_spec::options::{Overrides, Setting};

use super::replay_targets::{Replacement, replacements};
use crate::evidence::{Replay, ReplayResult, Triage};
use crate::retention;
use crate::runner::Runner;
use crate::soak_run::SoakRun;

/// A replay ends with its first hit, or after this many runs. A finding that did not recur gets one.
const RUNS_MAX: u64 = 2;

/// Replays the scenario of `triage`. No run starts unless `may_run` returns true, and `install`
/// prepares each.
pub(super) fn replay(
    triage: &Triage,
    given: &Overrides,
    runner: &Runner<'_>,
    scratch: &Path,
    may_run: &dyn Fn() -> bool,
    mut install: impl FnMut(&Overrides),
) -> anyhow::Result<Vec<Replay>> {
    let file = scratch.with_extension("toml");
    std::fs::write(&file, triage.scenario_file())?;
    let given = given.clone().with(Setting::Scenario(file.clone()));
    let mut replays = Vec::new();
    let spec = plimsoll_clusters::resolve(&given)?;
    for Replacement {
        target,
        subject,
        changes,
    } in replacements(spec.options())
    {
        let Some(changes) = changes else { continue };
        let overrides = given.clone().with_all(&changes);
        let result = repeat(triage, may_run, |seed| {
            say!("soak: repeating the finding with {subject}");
            install(&overrides);
            retention::remove(scratch);
            runner.run(&overrides, seed, scratch)
        });
        replays.push(Replay {
            target,
            subject,
            result,
        });
    }
    retention::remove(scratch);
    retention::remove(&file);
    Ok(replays)
}

fn repeat(
    triage: &Triage,
    may_run: &dyn Fn() -> bool,
    mut run: impl FnMut(u64) -> SoakRun,
) -> ReplayResult {
    let runs_max = if triage.hits > 0 { RUNS_MAX } else { 1 };
    let mut runs = 0;
    let mut others = Vec::new();
    let mut obstacle = "the soak had no time left".to_owned();
    for offset in 0..runs_max {
        if !may_run() {
            break;
        }
        let record = run(triage.seed.wrapping_add(offset));
        let mut signatures = record.signatures.iter();
        if signatures.any(|signature| signature.is_same_bug(&triage.signature)) {
            return ReplayResult::Hit { runs: runs + 1 };
        } else if record.is_conclusive() {
            runs += 1;
            others.extend(record.signatures);
        } else if record.has_verdict() {
            obstacle = format!("the run was inconclusive: {}", record.problem());
        } else {
            obstacle = format!("it could not run: {}", record.problem());
            break;
        }
    }
    others.sort_unstable();
    others.dedup();
    if runs == 0 {
        ReplayResult::NotTried(obstacle)
    } else {
        ReplayResult::Missed { runs, others }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::signature::tests::sig;
    use crate::soak_run::tests::Ending::{self, *};
    use plimsoll_systems::SystemChoice;

    const FOUND: &str = "lost-write.log.never-sent.sarama";
    const OTHER: &str = "lost-write.log.reused-sequence.sarama";

    fn result(runs: &[(Ending, &str)]) -> ReplayResult {
        let triage = Triage {
            signature: sig(FOUND),
            hits: 1,
            ..Triage::default()
        };
        repeat(&triage, &|| !runs.is_empty(), |seed| {
            let (ending, signature) = runs[seed as usize];
            SoakRun {
                summary: ending.summary(),
                signatures: Vec::from_iter((ending == Invalid).then(|| sig(signature))),
                ..SoakRun::default()
            }
        })
    }

    #[test]
    fn only_the_same_cause_is_a_hit_and_only_a_conclusive_run_is_a_miss() {
        assert_eq!(result(&[(Invalid, FOUND)]), ReplayResult::Hit { runs: 1 });
        assert_eq!(
            result(&[(Valid, ""), (Invalid, FOUND)]),
            ReplayResult::Hit { runs: 2 }
        );
        let others = vec![sig(OTHER)];
        assert_eq!(
            result(&[(Unknown, ""), (Invalid, OTHER)]),
            ReplayResult::Missed { runs: 1, others }
        );
        for runs in [&[][..], &[(Refused, "")], &[(Unknown, ""), (Unknown, "")]] {
            assert!(
                matches!(result(runs), ReplayResult::NotTried(_)),
                "{runs:?}"
            );
        }
    }

    #[test]
    fn a_finding_that_did_not_recur_gets_one_run() {
        let triage = Triage {
            runs: 2,
            ..Triage::default()
        };
        let result = repeat(&triage, &|| true, |_| SoakRun {
            summary: Valid.summary(),
            ..SoakRun::default()
        });
        assert!(matches!(result, ReplayResult::Missed { runs: 1, .. }));
    }

    #[test]
    fn each_replay_changes_one_component() {
        let flags = |options: &str| {
            let targets = replacements(&options.parse::<Overrides>().unwrap().options());
            Vec::from_iter(
                targets
                    .into_iter()
                    .map(|target| target.changes.map(|overrides| overrides.options())),
            )
        };
        let mut old = flags("client=sarama:1.45.2").into_iter().flatten();
        let (kafka, newest) = (old.next().unwrap(), old.next().unwrap());
        assert_eq!(
            format!("{} {}", kafka.system, kafka.client),
            "kafka sarama:1.45.2"
        );
        assert_eq!(newest.system, SystemChoice::BUILTIN);
        assert_ne!(newest.client, kafka.client);
        for client in ["sarama", "sarama:1.100.0"] {
            let changes = flags(&format!("system=kafka client={client}"));
            assert!(changes.iter().all(Option::is_none), "{client}");
        }
    }
}
