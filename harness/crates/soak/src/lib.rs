//! Runs generated scenarios, one test or a suite for hours, with a new seed for each run.
//!
//! A passing run leaves only a line in `runs.jsonl`. Other runs keep their directories, within a
//! disk limit. At intervals the soak runs a *canary*: a broker with a known bug. If the bug is not
//! detected, the soak fails, because its lack of findings cannot be trusted.
//!
//! Two files in the results directory outlive a soak: the corpus, from which later soaks generate their
//! scenarios, and the trend, with which they compare their findings and their coverage.

#[macro_use]
extern crate plimsoll_console;

mod accept;
mod batch;
mod budget;
mod capacity;
mod client_log;
mod combination;
mod conclusion;
mod coverage;
mod evidence;
mod findings;
#[doc(hidden)]
pub mod fuzzing;
mod generate;
mod index;
mod install;
mod job;
mod junit;
mod ledger;
mod losses;
mod manifest;
mod memory;
mod merge;
mod plan;
mod record;
mod retention;
mod run_order;
mod runner;
mod scheduler;
mod search;
mod series;
mod shared_cluster;
mod shared_servers;
mod strategy;
mod suite;
mod summary;
mod trend;

use plimsoll_clusters::random_seed;
use plimsoll_console::numbers::counted;
use plimsoll_console::progress::Activity;
use plimsoll_console::text::{join, text_if};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::usage_error;

pub use self::accept::accept;
use self::capacity::Capacity;
use self::conclusion::Phase;
pub(crate) use self::generate::StoredCorpus;
pub use self::index::index_entry;
pub use self::manifest::SoakManifest;
pub use self::manifest::{FAULT_OPTIONS, SOAK_OPTIONS, SoakOptions, with_search_defaults};
use self::manifest::{SoakDir, Source};
pub use self::merge::merge;
pub(crate) use self::record::Record;
use self::runner::Runner;
use self::search::Search;
use self::strategy::SoakStrategy;
pub use self::summary::summarize_log;

pub use self::suite::{SUITE_KEYS, Suite};
use plimsoll_driver::{Campaign, Manifest};

/// Starts or resumes a soak, and writes its summaries.
///
/// # Errors
/// If the suite is invalid, or the directory is in use or not writable.
pub fn run(options: &SoakOptions) -> anyhow::Result<Exit> {
    let mut campaign = Campaign::start(open(options)?)?;
    let activity = Activity::start("soak: preparing");
    let dir = &campaign.dir;
    let interrupted = &campaign.interrupted;
    let suite = dir.manifest.to_suite()?;
    let configurations = suite.configurations.iter();
    plimsoll_clusters::warn_about_host(configurations.map(|each| each.overrides.options()));
    retention::reset(dir.path())?;
    // It may install a library, so it precedes the start of the strategy's clock.
    let given;
    let mut search = None;
    if dir.manifest.source == Source::Generated {
        given = search::run_options(dir, interrupted)?;
        search = Some(Search::new(dir, &given)?);
    }
    let mut strategy = SoakStrategy::load(&suite, dir)?;
    let tiny_runs_max = search.as_ref().map_or(0, Search::tiny_runs_max);
    strategy.search = search;
    strategy.activity = Some(activity);
    print_banner(dir, &suite, &strategy.ledger, tiny_runs_max);
    strategy.save(Phase::Running)?;

    let runner = Runner::new(dir, interrupted, strategy.budget_end.clone());
    let capacity = Capacity::new(dir.manifest.jobs, tiny_runs_max);
    scheduler::run(&mut strategy, capacity, &runner)?;
    // The shared servers have their files among those of the runs in progress.
    drop(runner);

    retention::reset(dir.path())?;
    let phase = if campaign.is_interrupted() {
        Phase::Interrupted
    } else {
        Phase::Finished
    };
    strategy.save(phase)?;
    strategy.activity = None;
    let exit = strategy
        .summary(phase)
        .print(options.test.options().format)?;
    campaign.finish(phase == Phase::Finished)?;
    Ok(exit)
}

fn open(options: &SoakOptions) -> anyhow::Result<SoakDir> {
    if let Some(path) = &options.resume {
        // The runs of a soak get absolute paths.
        let path = path.canonicalize().unwrap_or_else(|_| path.clone());
        // The other shards have spent the time budget, so the missing runs would never start.
        let is_incomplete_merge = SoakManifest::read(&path)
            .is_ok_and(|manifest| !manifest.header.incomplete_shards.is_empty());
        anyhow::ensure!(
            !is_incomplete_merge,
            usage_error(
                "--resume: this merge is incomplete; run or resume its shards, and merge them again"
            )
        );
        let dir = SoakDir::resume(&path, |manifest| manifest.apply(options))?;
        dir.manifest.to_suite()?.check()?;
        return Ok(dir);
    }
    let test = options.test.options();
    options.shard.check_seed(test.seed)?;
    let mut manifest = SoakManifest::new(options, test.seed.unwrap_or_else(random_seed));
    manifest.to_suite()?.check()?;
    if manifest.source == Source::Generated {
        let mut generator = generate::Generator::new(&manifest.options, options.shard)?;
        manifest.profiles = generator.profile_names();
        manifest.unsupported_profiles = generator.unsupported_profiles();
    }
    manifest.accepted = findings::read_accepted(&manifest.accepted_dir())?;
    manifest.confirmed = trend::confirmed(&test.out, &manifest);
    manifest.create_dir(&test.out)
}

fn print_banner(dir: &SoakDir, suite: &Suite, ledger: &ledger::Ledger, tiny_runs_max: usize) {
    let manifest = &dir.manifest;
    let completed = ledger.total.outcomes.runs;
    let title = text_if(!suite.title.is_empty(), format!(" ({})", suite.title));
    // The defaults of a simulated search come after the options that the user gave.
    let mut keys = manifest.options.iter().map(|setting| setting.key());
    match (
        manifest.source,
        keys.find(|key| FAULT_OPTIONS.contains(key)),
    ) {
        (Source::Generated, _) => match ledger.search_state.corpus_size() {
            0 => say!("soak: generating scenarios"),
            saved => say!("soak: generating scenarios, and building on {saved} from earlier runs"),
        },
        (Source::Test, Some(key)) => say!(
            "soak: repeating one test; without {key} and other fault options, a soak generates scenarios"
        ),
        _ => say!("soak: suite {}{title}", manifest.suite),
    }
    if manifest.options.iter().any(|setting| !setting.is_custom()) {
        let except = text_if(!suite.canaries.is_empty(), " except the canaries");
        say!("soak: every run{except} has{}", manifest.options.flags());
    }
    if manifest.source == Source::Generated && generate::may_start_kafka(&manifest.options) {
        say!(
            "soak: most runs use Apache Kafka, which is downloaded and needs Java and Maven; with --system builtin, Kafka is used only to repeat findings"
        );
    }
    let canaries = match suite.canaries.len() {
        1 => "1 canary".to_owned(),
        number => format!("{number} canaries"),
    };
    let configurations = format!(
        "{}, {canaries}, ",
        counted(suite.configurations.len() as u64, "configuration")
    );
    say!(
        "soak: {}seed {}, {} at a time{}",
        text_if(manifest.source == Source::Suite, configurations),
        manifest.seed,
        manifest.jobs,
        text_if(
            tiny_runs_max > 0,
            format!(", and up to {tiny_runs_max} tiny runs on one broker")
        ),
    );
    if !manifest.unsupported_profiles.is_empty() {
        let names = join(manifest.unsupported_profiles.keys(), ", ");
        say!("soak: these profiles cannot run, and the summary will say why: {names}");
    }
    // A directory that the user named may be misspelled.
    if !manifest.accepted.is_empty() || manifest.accepted_dir.is_some() {
        let findings = counted(manifest.accepted.len() as u64, "accepted finding");
        say!("soak: {findings} in {}", manifest.accepted_dir().display());
    }
    if ledger.numbered > 0 {
        say!("soak: resuming after {}", counted(completed, "run"));
    }
}
