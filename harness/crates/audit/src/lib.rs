//! `plimsoll audit`: runs a catalog of incidents against a cluster, an application or a mirror, and says
//! how to survive each one that fails.
//!
//! An *incident* is a bundled scenario in `harness/scenarios/audit`, such as `power-outage`. The
//! [`catalog`] says which of them apply to a cluster, an application or a mirror. An application first gets
//! two control runs without faults, which `docs/design/pipeline.md` describes.
//!
//! # A cluster: from an incident to a verified change
//!
//! Take a Compose file with one broker, whose data directory is not on a volume.
//!
//! 1. The audit runs `recreated-containers`. All 137 acknowledged records are gone afterward.
//! 2. [`Thresholds`] compares the run with the user's limits. By default this loss is too much, so the
//!    incident has a [`Failure`](thresholds::Failure).
//! 3. `recommendation` reads the cause, which is the missing volume, and proposes a change.
//! 4. `reruns` asks for the same incident with that change. Only if that run passes does the report call
//!    the change *verified*.
//! 5. The recommended changes are also run together on a new cluster, and `output` writes them to files.
//!
//! # An application: from its incidents to one bug
//!
//! The fix of an application is in its code, so the audit cannot rerun it with that fix, and verifies nothing.
//! Take a service that commits its offsets before it does the work.
//!
//! 1. The runs of `post-commit-crash` and `rebalance` both lose inputs. The checker of each run names the cause,
//!    as `checkers/clients/src/app` explains. Its [`CauseSummary`](plimsoll_checkers::cause::CauseSummary) has
//!    the evidence and the fix, and reaches the audit in the run's `input_causes`.
//! 2. `findings` merges the causes of all runs, so that these two failures become one `ApplicationBug`.
//! 3. `report/application.rs` prints each bug once, with the incidents that showed it.
//!
//! # Resuming
//!
//! No step keeps state. `evaluate` takes the manifest and the run log, and returns the result so far with the
//! runs that it still lacks. The driver executes those and asks again, so a resumed audit reaches the same
//! result. The tests use this too: they compute imaginary runs instead of starting clusters.
//!
//! # Where to look
//!
//! Start with `evaluate.rs`. Data flows in one direction, and each stage imports only earlier ones:
//!
//! | Stage | Modules |
//! |---|---|
//! | The setup, its incidents and the changes that it can take | `setup`, `catalog`, `defaults`, `override_file`, `change` |
//! | What one run shows | `placement`, `thresholds`, `not_tested`, `cost` |
//! | What the runs of one incident show | `summary`, `baseline`, `findings` |
//! | What may fix a failure, and whether it does | `recommendation`, `run_log`, `reruns` |
//! | The result, and the runs that it still lacks | `evaluate`, `plan` |
//! | What the user gets | `script`, `report`, `junit`, `output` |
//!
//! The public modules are those that `compare` shares.

#[macro_use]
extern crate plimsoll_console;

mod baseline;
pub mod catalog;
mod change;
pub mod cost;
pub mod defaults;
mod early_commits;
mod evaluate;
mod findings;
mod jobs;
mod junit;
mod manifest;
mod not_tested;
mod output;
mod override_file;
mod placement;
mod plan;
mod progress;
mod recommendation;
pub mod report;
mod reruns;
mod result;
mod run_key;
mod run_log;
mod script;
mod setup;
mod stored;
pub mod summary;
#[cfg(test)]
mod tests;
pub mod thresholds;

use std::path::{Path, PathBuf};

use plimsoll_checkers::guarantees::Delivery;
use plimsoll_clusters::copy::SettingsFile;
use plimsoll_clusters::{plan_copy, random_seed};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::usage_error;
use plimsoll_run::{read_control_runs, record_control_runs};
use plimsoll_spec::options::{Format, Key, Overrides};

use self::catalog::Catalog;
pub use self::catalog::{all_incident_names, default_max_lost, incident_names};
use self::evaluate::evaluate;
use self::jobs::Sharing;
use self::manifest::AuditDir;
pub use self::manifest::AuditManifest;
use self::plan::AuditPlan;
pub use self::progress::summarize_log;
use self::script::{RecommendedScript, SCRIPT_FILE};
pub use self::setup::FAULT_OPTIONS;
pub use self::thresholds::Thresholds;
use plimsoll_driver::{Campaign, Header, Shard};

/// The parameters of a new audit.
#[derive(Debug, Default)]
pub struct AuditOptions {
    /// The test options that describe the setup.
    pub overrides: Overrides,
    /// The incidents to run. Empty means all.
    pub incidents: Vec<String>,
    /// The incidents to leave out.
    pub skip: Vec<String>,
    /// The number of runs per incident and configuration.
    pub runs: usize,
    /// The limits beyond which an incident fails.
    pub thresholds: Thresholds,
    /// An earlier audit. Only regressions from it fail this one.
    pub baseline: Option<PathBuf>,
    /// Whether to rerun failed incidents with the recommended changes.
    pub reruns: bool,
    /// Sentences about the setup, for the report.
    pub notes: Vec<String>,
    /// The file that the setup is a copy of.
    pub settings_file: Option<SettingsFile>,
}

/// Runs an audit, prints its table and writes its reports.
///
/// # Errors
/// If the options or the baseline are invalid, the directory is in use or not writable, or the
/// system cannot be tested at all.
pub fn run(options: AuditOptions, format: Format) -> anyhow::Result<Exit> {
    let given = options.overrides.options();
    anyhow::ensure!(
        given.can_start_afresh(),
        usage_error(
            "an audit runs the application many times; add a --setup-command that empties its source and its sink"
        )
    );
    let overrides = defaults::with_audit_defaults(&options.overrides)?;
    let mut thresholds = options.thresholds;
    if given.expect == Delivery::AtMostOnce {
        thresholds.max_lost = u64::MAX;
    }
    let site_option = options.overrides.first_of(&[Key::Sites, Key::SiteLatency]);
    let manifest = AuditManifest {
        header: Header::new(Shard::default()),
        has_default_racks: overrides.contains(Key::Sites) && site_option.is_none(),
        incidents: catalog::select(&options.incidents, &options.skip, &overrides.options())?,
        are_required: !options.incidents.is_empty(),
        seed: given.seed.unwrap_or_else(random_seed),
        overrides,
        runs: options.runs,
        thresholds,
        baseline: options
            .baseline
            .as_deref()
            .map(baseline::read)
            .transpose()?,
        baseline_path: options.baseline,
        reruns: options.reruns,
        notes: options.notes,
        settings_file: options.settings_file,
    };
    let path = manifest.header.unused_dir(&given.out, "audit");
    complete(AuditDir::create(&path, manifest)?, format)
}

/// Continues the audit in `path`, and repeats the runs in which the harness failed.
///
/// # Errors
/// The same as [`run`].
pub fn resume(path: &Path, format: Format) -> anyhow::Result<Exit> {
    let dir = AuditDir::resume(path, |_| {})?;
    complete(dir, format)
}

fn complete(dir: AuditDir, format: Format) -> anyhow::Result<Exit> {
    let copy = plan_copy(&dir.manifest.overrides)?;
    let mut campaign = Campaign::start(dir)?;
    let dir = &campaign.dir;
    let interrupted = &campaign.interrupted;
    let mut setup = dir.manifest.overrides.clone();
    let options = setup.options();
    plimsoll_clusters::warn_about_host([options.clone()]);
    if Catalog::of(&options).tests_application && options.control_runs.is_none() {
        setup = record_control_runs(&setup, &dir.path().join("control-runs"), interrupted)?;
    }
    let control_runs = read_control_runs(&setup.options())?;
    let sharing = Sharing::new(&options, copy.as_ref(), control_runs.as_ref());
    let plan = AuditPlan::new(dir, setup, copy.as_ref(), &sharing);
    plan.announce_layout();
    let records = campaign.execute(&plan, sharing.pace)?;
    let mut result = evaluate(&dir.manifest, control_runs.as_ref(), &records);
    if result.is_complete
        && let Some(script) = RecommendedScript::of(&result, &dir.manifest.overrides)
        && let Some(text) = script.text()
    {
        dir.write(SCRIPT_FILE, &text)?;
        result.existing_cluster = Some(script::verify(&script, dir, interrupted));
        result.is_complete = !campaign.is_interrupted();
    }
    campaign.finish(result.is_complete)?;
    output::publish(&campaign.dir, &result, control_runs.as_ref(), format)?;
    campaign.print_resume_command();
    Ok(Exit::from_validity(result.valid))
}
