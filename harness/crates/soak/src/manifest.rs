//! The parameters of a soak, which are stored in `soak-plan.json`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use plimsoll_clusters::capabilities;
use plimsoll_engine::duration::Duration as TestDuration;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_systems::client_library::Library;
use serde::{Deserialize, Serialize};

use super::evidence::Identity as FindingIdentity;
use super::generate::varies_guarantees;
use super::record::Record;

use super::suite::Suite;
use plimsoll_driver::Shard;
use plimsoll_driver::{CampaignDir, Header, Identity, Manifest, Resumable, default_jobs, millis};

const TIME_LIMIT_MS_DEFAULT: u64 = 3_600_000;
/// The time limit of a soak that is bounded only by `--runs`: 136 years.
const UNLIMITED_MS: u64 = u32::MAX as u64 * 1000;
/// Has a subdirectory with the accepted findings of each library or system.
const ACCEPTED_ROOT: &str = "accepted-findings";
const MAX_DISK_BYTES_DEFAULT: u64 = 2_000_000_000;

pub(crate) type SoakDir = CampaignDir<SoakManifest>;

/// The parameters of a soak. `None` selects the default, or the stored value when resuming.
#[derive(Debug)]
pub struct SoakOptions {
    /// The name of a config file, and its suite.
    pub suite: Option<(String, Suite)>,
    /// The name of the soak in reports, unless it has a suite, which has a title of its own.
    pub title: Option<String>,
    /// The test options of the soak itself, and those that all of its runs have.
    pub test: Overrides,
    /// The total running time after which no run starts.
    pub time_budget: Option<Duration>,
    /// The maximum number of runs across all shards, excluding canaries.
    pub runs: Option<u64>,
    /// The number of parallel runs.
    pub jobs: Option<usize>,

    /// The directory of the findings that do not fail the soak.
    pub accepted: Option<PathBuf>,
    /// Whether the bugs of the track record fail the soak too.
    pub fails_on_known: bool,
    /// The directory size above which old runs are thinned.
    pub max_disk_bytes: Option<u64>,

    /// The subset of runs to execute.
    pub shard: Shard,

    /// A soak to continue, which keeps its suite, shard and test options.
    pub resume: Option<PathBuf>,
}

/// The options that describe faults. With any of them, a soak repeats that test.
pub const FAULT_OPTIONS: [Key; 7] = [
    Key::Scenario,
    Key::Faults,
    Key::FaultTarget,
    Key::FaultInterval,
    Key::FaultPlane,
    Key::TriggeredFaults,
    Key::TimeLimit,
];

/// Where the runs of a soak come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// The suite of a config file.
    Suite,
    /// The test that the options describe, with a new seed each time.
    Test,
    /// Generated scenarios.
    Generated,
}

/// The test options that describe the soak itself, rather than each of its runs.
pub const SOAK_OPTIONS: [Key; 5] = [
    Key::Seed,
    Key::Out,
    Key::Format,
    Key::StopOnViolation,
    Key::RunTimeout,
];

impl SoakOptions {
    pub(super) fn source(&self) -> Source {
        if self.suite.is_some() {
            Source::Suite
        } else if self.given().first_of(&FAULT_OPTIONS).is_some() {
            Source::Test
        } else {
            Source::Generated
        }
    }

    fn given(&self) -> Overrides {
        self.test.clone().without(&SOAK_OPTIONS)
    }

    /// Returns the options that every run gets.
    pub(super) fn run_options(&self) -> Overrides {
        if self.source() == Source::Test && self.test.options().simulate {
            with_search_defaults(&self.given())
        } else {
            self.given()
        }
    }

    /// Returns the default number of parallel runs. Generated scenarios run one at a time for an
    /// application, whose runs would share its sink, and for a compose cluster, which may be of any
    /// size.
    fn default_jobs(&self) -> usize {
        let source = self.source();
        let test = self.test.options();
        let is_shared = test.app.is_some() || capabilities(&test).is_discovered;
        match source {
            Source::Test | Source::Generated if test.simulate => default_jobs(true),
            Source::Generated if is_shared => 1,
            // The tiny runs of a library need the rest of the machine.
            Source::Generated if !test.client.is_library() => {
                default_jobs(false).max(default_jobs(true).min(2) * runs_per_core(&test))
            }
            _ => default_jobs(false),
        }
    }
}

/// Returns `given` with the defaults of a simulated search: short and light runs, whose random faults
/// overlap and follow cluster events. A scenario keeps its own options.
pub fn with_search_defaults(given: &Overrides) -> Overrides {
    let defaults = [
        Setting::Rate(50.0),
        Setting::Concurrency(8),
        Setting::Partitions(2),
        Setting::TimeLimit(TestDuration { ms: 15_000 }),
        Setting::FaultInterval(TestDuration { ms: 2_000 }),
        Setting::TriggeredFaults(true),
    ];
    let mut options = given.clone();
    for default in defaults {
        if !given.contains(Key::Scenario) && !given.contains(default.key()) {
            options.set(default);
        }
    }
    options.with(Setting::Simulate(true))
}

/// Generated scenarios spend most of their time waiting, unless they start JVMs or unknown programs.
fn runs_per_core(test: &Options) -> usize {
    if test.system.properties.is_light {
        2
    } else {
        1
    }
}

/// The contents of `soak-plan.json`. See [`SoakOptions`] for the fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SoakManifest {
    #[serde(flatten)]
    pub(crate) header: Header,
    /// The name of the suite.
    pub(crate) suite: String,
    /// The suite's definition. Unless the source is a suite, it is empty except for a title.
    pub(crate) definition: Suite,
    pub(crate) source: Source,
    /// The profiles that apply to the system, if the scenarios are generated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) profiles: Vec<String>,
    /// The profiles that the system, the client or the options rule out, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) unsupported_profiles: BTreeMap<String, String>,
    /// The directory of the accepted findings, if it is not the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) accepted_dir: Option<PathBuf>,
    /// The accepted findings by name, as they were when the soak started.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) accepted: BTreeMap<String, FindingIdentity>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) fails_on_known: bool,
    /// The findings that comparable soaks had confirmed when this one started.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) confirmed: Vec<FindingIdentity>,
    pub(crate) options: Overrides,
    pub(crate) seed: u64,
    #[serde(rename = "time_budget_ms")]
    pub(crate) time_limit_ms: u64,
    pub(crate) runs: Option<u64>,
    pub(crate) jobs: usize,
    pub(crate) stop_on_violation: bool,
    pub(crate) max_disk_bytes: u64,
    #[serde(rename = "run_timeout_ms")]
    pub(crate) run_limit_ms: Option<u64>,
}

impl SoakManifest {
    /// Returns whether the soak chooses the settings that decide what may be lost. Its losses then say nothing
    /// about the user's.
    pub(crate) fn weakens_settings(&self) -> bool {
        self.source == Source::Generated && varies_guarantees(&self.options)
    }

    pub(crate) fn new(options: &SoakOptions, seed: u64) -> Self {
        let without_runs = Suite {
            title: options.title.clone().unwrap_or_default(),
            ..Suite::default()
        };
        let (suite, definition) = match (&options.suite, options.source()) {
            (Some(named), _) => named.clone(),
            (None, Source::Test) => ("of one test".to_owned(), without_runs),
            (None, _) => ("of generated scenarios".to_owned(), without_runs),
        };
        let mut manifest = Self {
            header: Header::new(options.shard),
            suite,
            definition,
            source: options.source(),
            profiles: Vec::new(),
            unsupported_profiles: BTreeMap::new(),
            accepted_dir: options.accepted.clone(),
            accepted: BTreeMap::new(),
            fails_on_known: options.fails_on_known,
            confirmed: Vec::new(),
            options: options.run_options(),
            seed,
            time_limit_ms: if options.runs.is_some() {
                UNLIMITED_MS
            } else {
                TIME_LIMIT_MS_DEFAULT
            },
            runs: None,
            jobs: options.default_jobs(),
            stop_on_violation: false,
            max_disk_bytes: MAX_DISK_BYTES_DEFAULT,
            run_limit_ms: None,
        };
        manifest.apply(options);
        manifest
    }

    /// Returns the tests of the soak, or an error if the manifest lacks them.
    pub(crate) fn to_suite(&self) -> Result<Suite, UsageError> {
        let options = self.options.clone();
        let title = self.definition.title.as_str();
        Ok(match self.source {
            Source::Suite if self.definition.configurations.is_empty() => {
                return Err(usage_error(
                    "soak-plan.json does not list the runs of its suite",
                ));
            }
            Source::Suite => self.definition.clone(),
            Source::Test => Suite::of_one_configuration(title, "test", options),
            Source::Generated if title.is_empty() => {
                Suite::of_one_configuration("Generated scenarios", "generated", options)
            }
            Source::Generated => Suite::of_one_configuration(title, "generated", options),
        })
    }

    /// Returns whether the runs are simulated in memory.
    pub(crate) fn is_simulated_search(&self) -> bool {
        self.source != Source::Suite
            && self.options.get(Key::Simulate) == Some(&Setting::Simulate(true))
    }

    /// Returns whether the subject is the brokers, so that the client libraries only drive them. A suite or a
    /// scenario can name any subject.
    pub(crate) fn tests_brokers(&self) -> bool {
        let subject =
            self.options
                .first_of(&[Key::Client, Key::App, Key::AppService, Key::Scenario]);
        self.source != Source::Suite && subject.is_none()
    }

    /// Returns the running time after which no run starts, unless only `--runs` ends the soak.
    pub(crate) fn time_budget(&self) -> Option<Duration> {
        (self.time_limit_ms != UNLIMITED_MS).then_some(Duration::from_millis(self.time_limit_ms))
    }

    /// Returns this shard's part of `--runs`.
    pub(crate) fn own_runs(&self) -> Option<u64> {
        let Shard { number, count } = self.header.shard;
        Some(self.runs?.saturating_sub(number - 1).div_ceil(count))
    }

    /// Returns the name of the system in the corpus.
    pub(crate) fn subject(&self) -> String {
        self.options.flags()
    }

    /// Returns the directory of the accepted findings. By default it is named after what is tested, without
    /// its version, so that a bug of one system is not accepted for another.
    pub(crate) fn accepted_dir(&self) -> PathBuf {
        let options = self.options.options();
        let subject = if self.source == Source::Suite {
            "suite"
        } else if options.app.is_some() {
            "app"
        } else if options.client.is_library() {
            options.client.bundled().map_or("exec", Library::name)
        } else {
            options.system.properties.name
        };
        let default = || Path::new(ACCEPTED_ROOT).join(subject);
        self.accepted_dir.clone().unwrap_or_else(default)
    }

    /// Overrides the limits that are set in `options`.
    pub(crate) fn apply(&mut self, options: &SoakOptions) {
        let test = options.test.options();
        self.time_limit_ms = options.time_budget.map_or(self.time_limit_ms, millis);
        self.runs = options.runs.or(self.runs);
        self.jobs = options.jobs.unwrap_or(self.jobs);
        self.stop_on_violation |= test.stop_on_violation;
        self.max_disk_bytes = options.max_disk_bytes.unwrap_or(self.max_disk_bytes);
        self.run_limit_ms = test
            .run_timeout
            .map(|timeout| timeout.ms)
            .or(self.run_limit_ms);
    }

    /// Creates the soak's directory in `out`.
    pub(crate) fn create_dir(self, out: &Path) -> anyhow::Result<SoakDir> {
        let (dir, _) = RunDir::create(out, "soak", self.seed)
            .with_context(|| format!("creating a directory in {}", out.display()))?;
        SoakDir::create(&dir.path().canonicalize()?, self)
    }
}

impl Manifest for SoakManifest {
    const COMMAND: &str = "soak";

    fn header(&self) -> &Header {
        &self.header
    }

    fn systems(&self) -> Vec<Option<String>> {
        let configurations = self.to_suite().unwrap_or_default().configurations;
        let systems = configurations
            .iter()
            .map(|each| each.overrides.get(Key::System));
        systems.map(|system| system.map(Setting::text)).collect()
    }

    fn settings(&self) -> String {
        format!(
            "suite {}, seed {}{}{}",
            self.suite,
            self.seed,
            self.header.shard.label_suffix(),
            self.options.clone().without(&[Key::System]).flags()
        )
    }
}

impl Resumable for SoakManifest {
    type Record = Record;

    fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    fn run_dir(record: &mut Record) -> Option<&mut String> {
        record.run_mut()?.dir.as_mut()
    }

    fn identity(&self) -> Identity {
        vec![
            ("suite", format!("{:#}", serde_json::json!(self.definition))),
            ("set of options", self.options.flags()),
            ("seed", self.seed.to_string()),
            (
                "set of accepted findings",
                format!("{:#}", serde_json::json!(self.accepted)),
            ),
            ("value of --fail-on-known", self.fails_on_known.to_string()),
            (
                "value of --runs",
                self.runs
                    .map_or("unlimited".to_owned(), |runs| runs.to_string()),
            ),
        ]
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;

    use super::*;

    /// The manifest of a soak that runs a suite.
    pub(crate) fn manifest() -> SoakManifest {
        serde_json::from_value(json!({ "plimsoll": "0", "suite": "mine.toml", "seed": 7,
            "started_utc": "2026-01-01T00:00:00Z", "time_budget_ms": 1000, "runs": null, "jobs": 1,
            "stop_on_violation": false, "max_disk_bytes": 2_000_000_000, "run_timeout_ms": null,
            "finished": false, "options": [], "source": "suite", "definition": Suite::default() }))
        .expect("manifest")
    }

    #[test]
    fn only_runs_without_a_jvm_share_a_core() {
        let runs = |options: &str| runs_per_core(&options.parse::<Overrides>().unwrap().options());
        assert_eq!(["system=nats", "system=kafka"].map(runs), [2, 1]);
    }
}
