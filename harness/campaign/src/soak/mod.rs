//! Runs a suite repeatedly for hours, with a new seed and a separate process for each run.
//!
//! A passing run leaves only a line in `soak.jsonl`. Other runs keep their directories, within a
//! disk limit. At intervals the soak runs a *canary*: a broker with a known bug. If the bug is not
//! detected, the soak fails, because its lack of findings cannot be trusted.

mod index;
mod job;
mod junit;
mod ledger;
mod manifest;
mod memory;
mod merge;
mod progress;
mod record;
mod retention;
mod run_order;
mod scheduler;
mod series;
mod suite;
mod summary;

use std::sync::atomic::Ordering;

use plimsoll_clusters::random_seed;
use plimsoll_engine::exit::Exit;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::text_if;

pub(crate) use self::index::index_entry;
pub(crate) use self::manifest::SoakManifest;
pub use self::manifest::SoakOptions;
use self::manifest::{SoakDir, read_suite};
pub(crate) use self::merge::merge;
pub(crate) use self::progress::progress;
pub(crate) use self::record::Record;
use self::scheduler::SoakScheduler;
pub(crate) use self::suite::Suite;
use crate::engine::{Pool, interrupt_flag, print_json};

/// Starts or resumes a soak, and writes its summaries.
///
/// # Errors
/// If the suite is invalid, or the directory is in use or not writable.
pub fn run(options: &SoakOptions) -> anyhow::Result<Exit> {
    let (suite, mut dir) = open(options)?;
    retention::reset(dir.path())?;
    let mut scheduler = SoakScheduler::load(&suite, &dir)?;
    print_banner(&dir, &suite, scheduler.ledger.lines);
    let interrupted = interrupt_flag("soak")?;
    scheduler.summary().write(&dir)?;
    Pool::new(dir.manifest.jobs, &interrupted)
        .run(&mut scheduler, &|job| job.execute(&dir, &interrupted))?;
    retention::reset(dir.path())?;
    let interrupted = interrupted.load(Ordering::Relaxed);
    let mut summary = scheduler.summary();
    summary.stopped = interrupted;
    summary.write(&dir)?;
    say!("{}", summary.terminal().trim_end());
    let (json, exit) = (summary.json(), scheduler.ledger.exit());
    dir.finish(interrupted)?;
    print_json(options.test.options().format, &json.to_string())?;
    Ok(exit.unless_interrupted(interrupted))
}

fn open(options: &SoakOptions) -> anyhow::Result<(Suite, SoakDir)> {
    if let Some(path) = &options.resume {
        // The runs of a soak get absolute paths.
        let path = path.canonicalize().unwrap_or_else(|_| path.clone());
        let dir = SoakDir::resume(&path, |manifest| manifest.apply(options))?;
        return Ok((read_suite(&path)?, dir));
    }
    let test = options.test.options();
    options.shard.check_seed(test.seed)?;
    let (suite, name, text) = Suite::load(options.suite.as_deref(), &options.run_options())?;
    let manifest = SoakManifest::new(options, name, test.seed.unwrap_or_else(random_seed));
    Ok((suite, manifest.create_dir(&test.out, &text)?))
}

fn print_banner(dir: &SoakDir, suite: &Suite, completed: u64) {
    let manifest = &dir.manifest;
    let title = text_if(!suite.title.is_empty(), format!(" ({})", suite.title));
    say!("soak: suite {}{title}", manifest.suite);
    if manifest.options.iter().any(|it| !it.is_custom()) {
        let except = text_if(!suite.canaries.is_empty(), " except the canaries");
        say!("soak: every run{except} has{}", manifest.options.flags());
    }
    say!(
        "soak: {}, {}, seed {}{}, {} at a time, in {}",
        counted(suite.cells.len() as u64, "cell"),
        match suite.canaries.len() {
            1 => "1 canary".to_owned(),
            number => format!("{number} canaries"),
        },
        manifest.seed,
        manifest.header.shard.label_suffix(),
        manifest.jobs,
        dir.path().display()
    );
    if completed > 0 {
        say!("soak: resuming after {}", counted(completed, "run"));
    }
}
