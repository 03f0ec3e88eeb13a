//! Runs the broker with no bug enabled, where no run may report a violation.

use plimsoll_checkers::Validity;
use plimsoll_driver::Pool;
use plimsoll_engine::exit::Exit;
use plimsoll_report::Outcome;

use super::runner::{Runner, prepare_search};

/// Covers the default faults, network impairments, machine faults and producer retries.
const SIMULATED_OPTIONS: [&str; 4] = [
    "--faults kill,pause,partition",
    "--faults process,network --fault-interval 1",
    "--faults kill,partition,machine --fault-interval 1 --flush batch",
    "--idempotent --retries 20 --fault-target leader --fault-interval 1",
];
const REAL_OPTIONS: [&str; 2] = [
    "--time-limit 20 --fault-interval 3",
    "--faults process,network --time-limit 20 --fault-interval 3",
];

/// The results of one command with consecutive seeds from 1.
pub struct VerdictCounts {
    pub command: String,
    /// Completed runs.
    pub runs: u64,
    pub invalid: u64,
    pub unknown: u64,
    /// Harness failures.
    pub failed: u64,
}

/// Makes at least `runs` simulated runs, divided evenly among the configurations.
pub fn simulated(runner: &Runner, runs: u64) -> anyhow::Result<Vec<VerdictCounts>> {
    let last_seed = runs.div_ceil(SIMULATED_OPTIONS.len() as u64);
    let measure = |options| {
        let search = prepare_search(options)?;
        let command = format!("plimsoll soak --simulate {options}");
        count(runner.pool(true), command.trim_end(), last_seed, &|&seed| {
            Ok(
                match search.run(seed, &runner.interrupted)?.summary.result {
                    Outcome::Passed | Outcome::Permitted(_) => Some(Validity::Valid),
                    Outcome::Forbidden(_) => Some(Validity::Invalid),
                    Outcome::HarnessFailed => None,
                    _ => Some(Validity::Unknown),
                },
            )
        })
    };
    SIMULATED_OPTIONS.into_iter().map(measure).collect()
}

/// Makes at least `runs` runs on real processes, divided evenly among the configurations.
pub fn real(runner: &Runner, runs: u64) -> anyhow::Result<Vec<VerdictCounts>> {
    let last_seed = runs.div_ceil(REAL_OPTIONS.len() as u64);
    let measure = |options| {
        let command = format!("plimsoll test {options}");
        count(runner.pool(false), &command, last_seed, &|&seed| {
            Ok(runner
                .run_real(options, seed)
                .ok()
                .map(|verdict| verdict.valid()))
        })
    };
    REAL_OPTIONS.into_iter().map(measure).collect()
}

/// Returns the exit code for these runs of the correct broker.
pub fn exit(rows: &[VerdictCounts]) -> Exit {
    if rows.iter().any(|row| row.invalid > 0) {
        Exit::Violation
    } else if rows.iter().any(|row| row.failed > 0) {
        Exit::HarnessFailure
    } else if !rows.is_empty() && rows.iter().all(|row| row.unknown == row.runs) {
        Exit::Unknown
    } else {
        Exit::Valid
    }
}

/// Calls `run` for each seed and counts the results. `None` is a harness failure.
fn count(
    pool: Pool<'_>,
    command: &str,
    last_seed: u64,
    run: &(dyn Fn(&u64) -> anyhow::Result<Option<Validity>> + Sync),
) -> anyhow::Result<VerdictCounts> {
    let seeds: Vec<u64> = (1..=last_seed).collect();
    let results = pool.map(&seeds, &|seed| Ok((*seed, run(seed)?)))?;
    let mut counts = VerdictCounts {
        command: command.to_owned(),
        runs: results.len() as u64,
        invalid: 0,
        unknown: 0,
        failed: 0,
    };
    for (seed, validity) in results {
        let (counter, label) = match validity {
            Some(Validity::Valid) => continue,
            Some(Validity::Invalid) => (&mut counts.invalid, "INVALID"),
            Some(Validity::Unknown) => (&mut counts.unknown, "UNKNOWN"),
            None => (&mut counts.failed, "harness failure"),
        };
        *counter += 1;
        say!("zoo: {label}: {command} --seed {seed}");
    }
    say!("zoo: completed {} runs of {command}", counts.runs);
    Ok(counts)
}
