//! Runs a catalog of incidents against one setup, and verifies a configuration change for each
//! incident that it does not survive.
//!
//! `result::evaluate` derives the result, and the trials that it still lacks, from the
//! run log alone. An audit runs those trials until none is missing, so resuming needs no other state.

mod application;
mod baseline;
pub(crate) mod catalog;
mod change;
pub(crate) mod cost;
mod execute;
pub(crate) mod executor;
mod findings;
pub(crate) mod gate;
mod index;
mod jobs;
mod junit;
mod luck;
mod manifest;
mod mirror;

mod output;
pub(crate) mod placement;
mod progress;
mod recipe;
mod remedy;
pub(crate) mod report;
mod result;
mod stored;
pub(crate) mod subject;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod trial;

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use plimsoll_checkers::guarantees::Delivery;
use plimsoll_clusters::random_seed;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_run::{read_reference, record_reference};
use plimsoll_spec::options::{Format, Key, Overrides, shell_quote};

pub use self::catalog::{all_incident_names, incident_names};
use self::execute::AuditPlan;
pub use self::gate::Thresholds;
pub(crate) use self::index::index_entry;
use self::manifest::AuditDir;
pub(crate) use self::manifest::AuditManifest;
pub(crate) use self::progress::progress;
use self::recipe::{Recipe, SCRIPT_FILE};
pub use self::subject::FAULT_OPTIONS;
use crate::engine::{Header, Manifest, interrupt_flag};
use crate::shard::Shard;

/// The parameters of a new audit.
#[derive(Debug, Default)]
pub struct AuditOptions {
    /// The test options that describe the setup.
    pub overrides: Overrides,
    /// The audit's directory. The default is a new one in the results directory.
    pub dir: Option<PathBuf>,
    /// The incidents to run. Empty means all.
    pub incidents: Vec<String>,
    /// The incidents to leave out.
    pub skip: Vec<String>,
    /// The number of runs per incident and configuration.
    pub trials: usize,
    /// The limits beyond which an incident fails.
    pub thresholds: Thresholds,
    /// An earlier audit. Only regressions from it fail this one.
    pub baseline: Option<PathBuf>,
    /// Whether to rerun failed incidents with the recommended changes.
    pub reruns: bool,
    /// Sentences about the setup, for the report.
    pub notes: Vec<String>,
}

/// Runs an audit, prints its table and writes its reports.
///
/// # Errors
/// If the options or the baseline are invalid, the directory is in use or not writable, or the
/// system cannot be tested at all.
pub fn run(options: AuditOptions, format: Format) -> anyhow::Result<Exit> {
    let (out, given) = (options.dir, options.overrides.options());
    if let Some(out) = out.as_deref().filter(|out| !AuditManifest::exists(out)) {
        let has_files = out.read_dir().is_ok_and(|mut files| files.next().is_some());
        anyhow::ensure!(
            !has_files,
            UsageError(format!(
                "--out {} is not empty; name a new directory for the audit",
                out.display()
            ))
        );
    }
    anyhow::ensure!(
        given.can_start_afresh(),
        usage_error(
            "an audit runs the application many times; add a --setup-command that empties its source and its sink"
        )
    );
    let overrides = subject::with_audit_defaults(&options.overrides)?;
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
        trials: options.trials,
        thresholds,
        baseline: options
            .baseline
            .as_deref()
            .map(baseline::read)
            .transpose()?,
        baseline_path: options.baseline,
        reruns: options.reruns,
        notes: options.notes,
    };
    let path = out.unwrap_or_else(|| manifest.header.unused_dir(&given.out, "audit"));
    complete(AuditDir::create(&path, manifest)?, format)
}

/// Continues the audit in `path`, and repeats the trials in which the harness failed.
///
/// # Errors
/// The same as [`run`].
pub fn resume(path: &Path, format: Format) -> anyhow::Result<Exit> {
    let dir = AuditDir::resume(path, |_| {})?;
    dir.remove_unfinished_runs();
    complete(dir, format)
}

fn complete(mut dir: AuditDir, format: Format) -> anyhow::Result<Exit> {
    say!("audit: {}", dir.path().display());
    let interrupted = interrupt_flag("audit")?;
    let (mut setup, options) = (
        dir.manifest.overrides.clone(),
        dir.manifest.overrides.options(),
    );
    if application::is_subject(&options) && options.reference.is_none() {
        setup = record_reference(&setup, &dir.path().join("reference"), &interrupted)?;
    }
    let reference = read_reference(&setup.options())?;
    let jobs = jobs::for_audit(&options, reference.as_ref());
    let plan = AuditPlan {
        dir: &dir,
        setup,
        jobs,
    };
    let records = executor::execute(&plan, &dir, jobs, &interrupted)?;
    let (mut result, _) = result::evaluate(&dir.manifest, &records);
    result.add_application(reference.as_ref(), &records);
    if let Some(recipe) = Recipe::of(&result, &dir.manifest.overrides)
        && let Some(script) = recipe.script().filter(|_| result.is_complete)
    {
        dir.write(SCRIPT_FILE, &script)?;
        result.existing_cluster = Some(recipe::verify(&recipe, &dir, &interrupted));
        result.is_complete = !interrupted.load(Ordering::Relaxed);
    }
    dir.finish(!result.is_complete)?;
    output::publish(&dir, &result, reference.as_ref(), format)?;
    if !result.is_complete {
        let path = shell_quote(&dir.path().to_string_lossy());
        say!("Resume:  plimsoll audit --resume {path}");
    }
    Ok(Exit::from_validity(result.valid))
}
