//! `plimsoll soak` searches for bugs for hours, and reports each bug once.
//!
//! One run rarely hits a bug, and ten thousand runs hit the same few bugs hundreds of times. So a soak has two
//! problems. It must choose runs that are likely to show something new, and it must turn their violations
//! into a short list that says which bugs are new and how to repeat them.
//!
//! # An example
//!
//! Suppose that a soak tests the client library Sarama, and that three of its runs lose an acknowledged record.
//!
//! 1. Run 17 injected an error into Produce requests and one into Fetch requests. The checkers cannot tell why the
//!    record was lost, so the violation gets the *signature* `lost-write.log.unclassified.sarama`: the anomaly,
//!    the workload, the cause, and the library that may be at fault. No earlier run had it, so it starts a
//!    *finding*.
//! 2. Run 40 has the same signature, after a Produce error and a lost Metadata connection. Run 52 has it
//!    after that lost connection alone. For now, both count as the same finding.
//! 3. The soak then runs a *triage* of the finding. It repeats the scenario of run 17, and removes steps for as long
//!    as the loss recurs. Only the Produce error remains. The loss has recurred, so the finding is *confirmed*, and
//!    fails the soak.
//! 4. The finding now has a sharper *identity*: this signature, in a run with a Produce error. Run 40 fits that.
//!    Run 52 does not, so it becomes a second finding and gets a triage of its own.
//!
//! Had the checkers named a specific cause, such as `reused-sequence`, the faults would not matter: all violations
//! with that cause in that library are one finding. A finding is *known*, and does not fail the soak, if it matches
//! a bug of the [track record](plimsoll_track_record) or a file that [`accept()`] wrote after an earlier soak.
//!
//! # The types that carry it
//!
//! | Type | Meaning | File |
//! |---|---|---|
//! | `SoakStrategy` | Chooses the next task, and records each result | `strategy.rs` |
//! | `Plan` | A generated scenario with its settings | `plan.rs` |
//! | `SoakRun` | What the soak keeps of one run | `soak_run.rs` |
//! | `Record` | A line of `runs.jsonl`: a run, a canary, a batch of simulated runs, or a triage | `record.rs` |
//! | `Ledger` | The totals, the coverage and the findings so far | `ledger.rs` |
//! | `Signature` | The name of a violation | `signature.rs` |
//! | `FindingGroup` | The runs that show one bug | `findings/mod.rs` |
//!
//! Read `strategy.rs` first. Then read `findings/identity.rs`, which says when two violations are one bug. The
//! grouping of runs, the comparison with earlier soaks and the accepted findings all use that rule.
//!
//! # Choosing the runs
//!
//! A soak can repeat one test or the tests of a [`Suite`], with a new seed for each run. By default it generates
//! its scenarios, which are of two kinds:
//!
//! - A *tiny* run tests a client library with a few records and only request faults. Dozens of them share one broker
//!   that never fails, and one JVM (`shared_servers.rs`). `generate/tiny` first sweeps through the combinations of
//!   API, error and phase, and then draws them at random.
//! - A *long* run has a cluster whose nodes fail. Its workload, faults and settings come from a profile in
//!   `generate/profile.rs`. Kafka starts slowly, so a scenario has several parts, and long runs on Kafka follow each
//!   other on one cluster (`shared_cluster.rs`).
//!
//! `scheduler.rs` has one lane for each kind, and `capacity.rs` adapts their limits to the load of the machine. When a
//! lane has room, the strategy first asks `findings/queue.rs` whether a triage is due.
//!
//! Each tiny run is a process, and so is each client that is not Java. Running many in one process would save little,
//! because they start in milliseconds. It would also let the crash of one library end runs that had nothing to do with it.
//!
//! A suite can also have *canaries*, which are runs of the built-in broker with a deliberate bug. If that bug is not
//! detected, the soak fails, because its lack of findings cannot be trusted.
//!
//! # What is stored
//!
//! The ledger is computed from the records alone. `--resume`, `plimsoll status` and the merging of shards therefore
//! only replay `runs.jsonl`. A run that passes leaves only its line there. A run with a new violation, or one that was
//! not conclusive, also keeps its directory, within a disk limit (`retention.rs`).
//!
//! Two files in the results directory outlive a soak. The *corpus* has the scenarios that reached new
//! [situations](plimsoll_run::Situation), and later soaks mutate them (`generate/search_state.rs`). The *trend* has the
//! findings and the coverage of earlier soaks (`trend.rs`). A summary compares itself with it, and a finding that an
//! earlier soak has confirmed need not recur.

#[macro_use]
extern crate plimsoll_console;

mod accept;
mod batch;
mod broker_log;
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
mod signature;
mod soak_run;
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
/// If the suite or the track record is invalid, or the directory is in use or not writable.
pub fn run(options: &SoakOptions) -> anyhow::Result<Exit> {
    // Without the track record, the soak would report every known bug as new.
    plimsoll_track_record::bugs()?;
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
