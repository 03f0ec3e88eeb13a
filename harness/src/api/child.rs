//! Runs a test from `cargo test`.
//!
//! A run takes over signals and namespaces, so it needs a process of its own. The test binary is
//! started again with a filter for the calling test. In that process, earlier runs of the same test
//! return their stored results, and the requested run executes and exits.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, ensure};
use plimsoll_checkers::{Totals, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::system::die_with_parent;
use plimsoll_nemesis::lab;
use plimsoll_plan::run::{self, Extensions};
use plimsoll_plan::test_config::TestConfig;
use serde::{Deserialize, Serialize};

use crate::cli::index::indexed;

pub const SEED_VARIABLE: &str = "PLIMSOLL_SEED";
const JOB_VARIABLE: &str = "PLIMSOLL_TEST_JOB";

thread_local! {
    /// The results of the current test's runs so far.
    static RESULTS: RefCell<Vec<Result<TestResult, String>>> = const { RefCell::new(Vec::new()) };
}

/// The summary of a run. The full verdict is in `verdict.json` in [`TestResult::dir`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[must_use = "a run that found a violation is `Ok`; call `assert_valid`"]
pub struct TestResult {
    /// Whether the history is valid, invalid or inconclusive.
    pub valid: Validity,
    /// The reason for an inconclusive result.
    pub reason: Option<String>,
    /// The number of findings of each anomaly, including permitted ones.
    pub anomaly_counts: BTreeMap<String, u64>,
    /// Operation counts, availability and latency.
    #[serde(flatten)]
    pub totals: Totals,
    /// The run directory, with the history, reports and node logs.
    #[serde(default)]
    pub dir: PathBuf,
}

impl TestResult {
    /// Asserts that the history is valid.
    ///
    /// # Panics
    /// If it is invalid or inconclusive.
    #[track_caller]
    pub fn assert_valid(&self) {
        let detail = self
            .reason
            .clone()
            .unwrap_or_else(|| format!("{:?}", self.anomaly_counts));
        assert!(
            self.valid == Validity::Valid,
            "{:?}: {detail}; see {}/report.html",
            self.valid,
            self.dir.display()
        );
    }
}

/// The run that a child process must execute.
#[derive(Serialize, Deserialize)]
struct Job {
    earlier: Vec<Result<TestResult, String>>,
    seed: u64,
    dir: (RunDir, String),
}

pub fn run(config: TestConfig, extensions: Extensions) -> anyhow::Result<TestResult> {
    let result = match std::env::var(JOB_VARIABLE) {
        Ok(job) => {
            let job: Job = serde_json::from_str(&job).context(JOB_VARIABLE)?;
            match job.earlier.get(RESULTS.with_borrow(Vec::len)) {
                Some(result) => result.clone(),
                None => execute(job, config, extensions),
            }
        }
        Err(_) => indexed(&config.options.out, || spawn(&config, extensions.name))
            .map_err(|error| format!("{error:#}")),
    };
    RESULTS.with_borrow_mut(|results| results.push(result.clone()));
    result.map_err(|message| anyhow!(message))
}

fn spawn(config: &TestConfig, name: &str) -> anyhow::Result<TestResult> {
    ensure!(
        !config.options.system.is_attached(),
        "a compose cluster or an existing one cannot be tested with `Test::run`; use `Test::main`"
    );
    let args = lab::current_test_args()
        .context("call `Test::run` on the thread of a #[test]; in a program, use `Test::main`")?;
    let (seed, out) = (
        config.options.seed.unwrap_or_else(run::random_seed),
        &config.options.out,
    );
    let dir = RunDir::create(out, name, seed)
        .with_context(|| format!("creating the run directory in {}", out.display()))?;
    let job = Job {
        earlier: RESULTS.with_borrow(Clone::clone),
        seed,
        dir,
    };
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(args)
        .env(JOB_VARIABLE, serde_json::to_string(&job)?)
        .stdout(Stdio::null());
    die_with_parent(&mut command);
    let output = command.output().context("starting the test binary")?;
    let report = String::from_utf8_lossy(&output.stderr);
    let exit = output.status.code().and_then(Exit::from_code);
    ensure!(
        matches!(exit, Some(Exit::Valid | Exit::Violation | Exit::Unknown)),
        "the run failed ({}):\n{report}",
        output.status
    );
    // The test harness captures this, and shows it if the test fails.
    eprint!("{report}");
    let dir = job.dir.0.path().to_owned();
    let verdict = std::fs::read(dir.join("verdict.json")).context("the run left no verdict; it was interrupted, or the test did not reach this call when it was started again")?;
    Ok(TestResult {
        dir,
        ..serde_json::from_slice(&verdict)?
    })
}

fn execute(job: Job, mut config: TestConfig, mut extensions: Extensions) -> ! {
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    config.options.seed = Some(job.seed);
    extensions.dir = Some(job.dir);
    extensions.replay = Some(format!(
        "{SEED_VARIABLE}={} cargo test -- --include-ignored --exact {test}",
        job.seed
    ));
    crate::cli::logging::init(0);
    plimsoll_engine::enter::use_installed_exe();
    let exit = crate::run_program(|| run::test_with(&config, extensions));
    std::process::exit(exit.code().into())
}
