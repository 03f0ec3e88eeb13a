//! `plimsoll compare`: runs the same incidents, or the same random faults, under several configurations.
//!
//! A *configuration* is one combination of the values that the user listed. `--acks 1,all --min-insync 1,2`
//! has four. A comparison is an [audit](plimsoll_audit)'s catalog times those configurations, and uses the
//! audit's summaries and tables.
//!
//! # What makes a comparison fair
//!
//! Say that `acks=1` loses records when a leader is isolated, and `acks=all` stops writing while followers
//! lag. If a table took each configuration's worst downtime, it would put two different incidents side by
//! side, and blame `acks=all` for the difference between them. So:
//!
//! - Figures that stand side by side come from the same incident.
//! - Only measured figures are ranked. One that our healing ended says "until healed".
//! - A setting that no incident exercised is not recommended, however well its runs went (`exercised`).
//! - Speed comes from a separate *load run* without faults, while no other run uses the machine (`load`).
//!
//! # Where to look
//!
//! Start with `comparison.rs`, which turns the options into a list of runs.
//!
//! | Question | Modules |
//! |---|---|
//! | What runs, and in which order? | `comparison`, `labels`, `load`, `plan` |
//! | What did the runs measure? | `result`, `intervals`, `speed` |
//! | Which configuration did best, and at what cost? | `tradeoff`, `exercised`, `recommendation`, `caveats`, `conclusion` |
//! | What does the user get? | `report`, `overview`, `matrix`, `layouts`, `timelines`, `output` |

#[macro_use]
extern crate plimsoll_console;

mod caveats;
mod comparison;
mod conclusion;
mod exercised;
mod intervals;
mod labels;
mod layouts;
mod load;
mod manifest;
mod matrix;
mod merge;
mod output;
mod overview;
mod plan;
mod recommendation;
mod report;
mod result;
mod speed;
#[cfg(test)]
mod tests;
mod timelines;
mod tradeoff;

use std::path::PathBuf;

use std::time::{Duration, Instant};

use plimsoll_engine::exit::Exit;

use plimsoll_spec::options::{Key, Matrix};

use self::comparison::{Comparison, varies_compose_sites};
use self::manifest::CompareDir;
pub use self::manifest::CompareManifest;
pub use self::merge::merge;
use self::plan::ComparePlan;
pub use self::plan::summarize_log;
use self::result::ComparisonResult;
use plimsoll_driver::progress::Pace;
use plimsoll_driver::{Campaign, Header, Shard};

/// The parameters of a comparison.
#[derive(Debug)]
pub struct CompareOptions {
    /// The test options. Each combination of axis values is one configuration.
    pub matrix: Matrix,
    /// The incidents to run. Empty means those that bear on the varied settings.
    pub incidents: Vec<String>,
    /// The number of runs per configuration and incident, across all shards.
    pub runs: Option<usize>,
    /// The time after which no run starts.
    pub budget: Option<Duration>,
    /// The number of parallel runs.
    pub jobs: Option<usize>,
    /// The subset of seeds to run.
    pub shard: Shard,
    /// A comparison to continue, in which case `matrix`, `incidents` and `shard` are ignored.
    pub resume: Option<PathBuf>,
}

/// Runs a comparison, prints its table and writes its reports.
///
/// # Errors
/// If a configuration is invalid, the directory is in use or not writable, or the system cannot be
/// tested at all.
pub fn run(options: &CompareOptions) -> anyhow::Result<Exit> {
    let (comparison, dir) = open(options)?;
    let mut campaign = Campaign::start(dir)?;
    say!("compare: {comparison}");
    let configurations = comparison.configurations.iter();
    plimsoll_clusters::warn_about_host(configurations.map(|each| each.setup.options()));
    if !comparison.load_runs().is_empty() {
        let scenario = comparison.load_plan.scenario();
        campaign.dir.write(load::SCENARIO_FILE, &scenario)?;
    }
    let plan = ComparePlan {
        comparison: &comparison,
        runs_dir: campaign.dir.runs_dir(),
        load_scenario: campaign.dir.path().join(load::SCENARIO_FILE),
    };
    let pace = Pace {
        cluster_memory_bytes: None,
        jobs: options.jobs.unwrap_or_else(|| comparison.default_jobs()),
        deadline: options
            .budget
            .and_then(|budget| Instant::now().checked_add(budget)),
    };
    let records = campaign.execute(&plan, pace)?;
    let is_interrupted = campaign.is_interrupted();
    campaign.finish(!is_interrupted)?;
    let manifest = &campaign.dir.manifest;
    let result = ComparisonResult::new(&comparison, manifest, &records, Vec::new(), is_interrupted);
    output::publish(
        &campaign.dir,
        &result,
        manifest.matrix.last().options().format,
    )?;
    campaign.print_resume_command();
    Ok(result.exit)
}

fn open(options: &CompareOptions) -> anyhow::Result<(Comparison, CompareDir)> {
    if let Some(path) = &options.resume {
        let dir = CompareDir::resume(path, |manifest| {
            manifest.runs = options.runs.or(manifest.runs)
        })?;

        return Ok((Comparison::new(&dir.manifest)?, dir));
    }
    let manifest = CompareManifest {
        header: Header::new(options.shard),
        matrix: options.matrix.clone().without(&[Key::Out]),
        varies_compose_sites: varies_compose_sites(&options.matrix),
        incidents: options.incidents.clone(),
        runs: options.runs,
    };
    let comparison = Comparison::new(&manifest)?;
    let out = options.matrix.last().options().out;
    let path = manifest.header.unused_dir(&out, "compare");
    Ok((comparison, CompareDir::create(&path, manifest)?))
}
