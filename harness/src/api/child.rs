//! Runs a test from `cargo test`.
//!
//! A run takes over signals and namespaces, so it needs a process of its own. The test binary is
//! started again with a filter for the calling test. In that process, earlier runs of the same test
//! return their stored results, and the requested run executes and exits.

use std::cell::RefCell;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, anyhow, ensure};
use plimsoll_checkers::Validity;
use plimsoll_clusters::{capabilities, random_seed, resolve};
use plimsoll_nemesis::lab;
use plimsoll_report::RunSummary;
use plimsoll_run::{Child, Job};
use plimsoll_spec::options::{Overrides, Setting};
use serde::{Deserialize, Serialize};

use crate::cli::index::indexed;
use crate::cli::{self, Program};

pub const SEED_VARIABLE: &str = "PLIMSOLL_SEED";
const JOB_VARIABLE: &str = "PLIMSOLL_TEST_JOB";

thread_local! {
    /// The results of the current test's runs so far.
    static RESULTS: RefCell<Vec<Result<TestResult, String>>> = const { RefCell::new(Vec::new()) };
}

/// A run that has ended. The full verdict is in `verdict.json` in [`TestResult::dir`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[must_use = "a run that found a violation is `Ok`; call `assert_valid`"]
pub struct TestResult {
    /// What the run found and what it cost, as its report shows.
    pub summary: RunSummary,
    /// The run directory, with the history, reports and node logs.
    pub dir: PathBuf,
}

impl TestResult {
    /// Asserts that the history is valid.
    ///
    /// # Panics
    /// If it is invalid or inconclusive.
    #[track_caller]
    pub fn assert_valid(&self) {
        let summary = &self.summary;
        let detail = summary.finding.as_ref().or(summary.reason.as_ref());
        assert!(
            summary.valid == Some(Validity::Valid),
            "{}: {}; see {}/report.html",
            summary.result.label(),
            detail.map_or("", String::as_str),
            self.dir.display()
        );
    }
}

/// What a restarted test binary needs to reach the requested run.
#[derive(Serialize, Deserialize)]
struct Restart {
    earlier: Vec<Result<TestResult, String>>,
    job: PathBuf,
}

pub fn run(program: Program) -> anyhow::Result<TestResult> {
    let result = match std::env::var(JOB_VARIABLE) {
        Ok(restart) => {
            let restart: Restart = serde_json::from_str(&restart).context(JOB_VARIABLE)?;
            let Some(result) = restart.earlier.get(RESULTS.with_borrow(Vec::len)) else {
                plimsoll_engine::enter::use_installed_exe();
                let exit = cli::run_program(|| cli::run_job(&restart.job, program.components));
                std::process::exit(exit.code().into())
            };
            result.clone()
        }
        Err(_) => indexed(&program.defaults.options().out, || {
            spawn(program.defaults.clone())
        })
        .map_err(|error| plimsoll_engine::exit::error_chain(&error)),
    };
    RESULTS.with_borrow_mut(|results| results.push(result.clone()));
    result.map_err(|message| anyhow!(message))
}

fn spawn(given: Overrides) -> anyhow::Result<TestResult> {
    let seed = given.options().seed.unwrap_or_else(random_seed);
    let spec = resolve(&given.with(Setting::Seed(seed)))?;
    ensure!(
        !capabilities(spec.options()).is_discovered,
        "a compose cluster or an existing one cannot be tested with `Test::run`; use `Test::main`"
    );
    let args = lab::current_test_args()
        .context("call `Test::run` on the thread of a #[test]; in a program, use `Test::main`")?;
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    let out = spec.options().out.clone();
    let mut job = Job::new(vec![spec]);
    job.replay = Some(format!(
        "{SEED_VARIABLE}={seed} cargo test -- --include-ignored --exact {test}"
    ));
    let child = Child::new(job)?;
    plimsoll_report::index::create_if_missing(&out);
    let restart = Restart {
        earlier: RESULTS.with_borrow(Clone::clone),
        job: child.job_file().to_owned(),
    };
    let mut command = Command::new(lab::running_exe());
    command
        .args(args)
        .env(JOB_VARIABLE, serde_json::to_string(&restart)?)
        .stdout(Stdio::null())
        .stderr(File::create(child.log_file())?);
    let result = child.run_one(command, &AtomicBool::new(false))?;
    // The test harness captures this, and shows it if the test fails.
    eprint!("{}", String::from_utf8_lossy(&fs::read(child.log_file())?));
    let run = result
        .finished()
        .map_err(|reason| anyhow!("the run failed: {reason}"))?;
    Ok(TestResult {
        dir: run.dir,
        summary: run.summary,
    })
}
