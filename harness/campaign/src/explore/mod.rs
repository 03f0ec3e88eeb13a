//! Searches many simulated runs for a violation.
//!
//! The runs write no files. Simulation is deterministic, so the first failing run is repeated to
//! produce its report.

mod grid;
mod guide;
mod index;
mod manifest;
mod merge;
mod result;
mod search;
mod strategy;

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use anyhow::Context;
use plimsoll_clusters::{random_seed, resolve};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::runner::HarnessError;
use plimsoll_nemesis::schedule::PlannedFault;
use plimsoll_report::numbers::{count, counted};
use plimsoll_run::Components;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Setting;
use plimsoll_spec::scenario::Scenario;
use serde_json::json;

pub(crate) use self::index::index_entry;
use self::manifest::FailingRun;
pub(crate) use self::manifest::SearchManifest;
pub(crate) use self::merge::merge;
pub use self::result::{SearchResult, SearchTotals, Violation};
pub use self::search::{Search, SearchOptions};
pub use self::strategy::Strategy;
use crate::engine::{Header, check_writable, interrupt_flag, print_json};

/// Runs a search, stores its totals for merging, and reports the first violation.
///
/// # Errors
/// If a sharded search has no seed, the output directory is not writable, or a simulation fails.
pub fn run(search: &Search, options: &SearchOptions) -> anyhow::Result<Exit> {
    let test = search.spec.options();
    options.shard.check_seed(test.seed)?;
    let first_seed = test.seed.unwrap_or_else(random_seed);
    check_writable(&test.out)?;
    let interrupted = interrupt_flag("explore")?;
    let mut header = Header::new(options.shard);
    let result = search.run(options, first_seed, &interrupted)?;
    say!("explore: {}", result.progress());
    header.finished = !interrupted.load(Ordering::Relaxed);
    let manifest = SearchManifest::new(
        header,
        search.spec.given(),
        first_seed,
        options.runs,
        result.totals.clone(),
    );
    if let Some(violation) = &result.violation {
        return replay(&search.spec, violation, manifest);
    }
    manifest.save_or_warn(&test.out);
    let totals = &result.totals;
    if let Some(reason) = &totals.failed {
        return Err(HarnessError(format!("cannot simulate {reason}")).into());
    }
    print_conclusion(search.strategy, &result, &manifest);
    let mut summary = json!({
        "valid": manifest.exit().validity(),
        "finished": manifest.header.finished,
        "runs": totals.runs,
        "unknown": totals.unknown,
        "first_seed": first_seed,
        "acked": totals.acked,
        "lost_acked": totals.lost_acked,
        "unverified": totals.unverified,
    });
    if options.digest {
        say!("explore: digest {:016x}", result.digest);
        summary["digest"] = format!("{:016x}", result.digest).into();
    }
    print_json(test.format, &summary.to_string())?;
    Ok(manifest.exit())
}

/// Repeats the failing run as an ordinary test, which writes a run directory and report.
fn replay(
    spec: &RunSpec,
    violation: &Violation,
    mut manifest: SearchManifest,
) -> anyhow::Result<Exit> {
    let (out, seed) = (&spec.options().out, violation.job.seed);
    let mut overrides = spec.given().clone().with(Setting::Seed(seed));
    if let Some(schedule) = &violation.job.schedule {
        overrides.set(Setting::Scenario(write_scenario(out, seed, schedule)?));
    }
    manifest.failing = Some(FailingRun {
        seed,
        command: overrides.replay_command(seed),
        run_dir: None,
    });
    manifest.save_or_warn(out);
    say!(
        "explore: seed {seed} fails ({}); repeating it to write a report",
        violation.anomalies.join(", ")
    );
    let exit = plimsoll_run::run(&resolve(&overrides)?, Components::default())?;
    manifest.locate_failing_run(out, spec.options().workload.name());
    manifest.save_or_warn(out);
    Ok(exit)
}

/// Prints the result of a search that found no violation.
fn print_conclusion(strategy: Strategy, result: &SearchResult, manifest: &SearchManifest) {
    if let Some(seed) = result.totals.first_unknown {
        let unknown = counted(result.totals.unknown, "run");
        say!(
            "explore: {unknown} ended UNKNOWN; the first: {}",
            result.unknown_reason
        );
        // The other strategies build schedules that the seed alone does not reproduce.
        if matches!(strategy, Strategy::Uniform | Strategy::Triggered) {
            say!(
                "explore: repeat it with `{}`",
                manifest.overrides.replay_command(seed)
            );
        }
    }
    let conclusion = result.totals.conclusion();
    let (first, shard) = (manifest.first_seed, manifest.header.shard.label_suffix());
    match result.exhausted {
        _ if !manifest.header.finished => {
            say!("explore: interrupted; so far {conclusion} (first seed {first}{shard})")
        }
        Some(total) => say!(
            "explore: search complete: {conclusion} ({} schedules of up to {} faults{shard})",
            count(total),
            grid::FAULTS_MAX
        ),
        None => say!("explore: {conclusion} (first seed {first}{shard})"),
    }
}

/// Saves a fault schedule as a scenario, and returns the file's absolute path.
fn write_scenario(out: &Path, seed: u64, faults: &[PlannedFault]) -> anyhow::Result<PathBuf> {
    let scenario = Scenario {
        title: format!("Found by a search, seed {seed}"),
        faults: faults.to_vec(),
        ..Scenario::default()
    };
    std::fs::create_dir_all(out)?;
    let file = std::path::absolute(out.join(format!("found-{seed}.toml")))?;
    std::fs::write(&file, scenario.to_toml())
        .with_context(|| format!("writing {}", file.display()))?;
    Ok(file)
}
