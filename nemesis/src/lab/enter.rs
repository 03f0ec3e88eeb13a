//! Runs a closure in a new lab, from `main` or from a `#[test]`.

use std::ffi::OsString;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::exit;
use std::sync::{Mutex, PoisonError};

use super::init::run_init;
use super::launcher::launch;
use super::signals::EXIT_HARNESS_FAILURE;
use super::stage::{Stage, stage};
use super::steps::LabError;

/// The exit code of a Rust program that panicked.
const EXIT_PANIC: i32 = 101;

/// The arguments of the labs that this process has run.
static USED_ARGS: Mutex<Vec<Vec<OsString>>> = Mutex::new(Vec::new());

/// Runs `work` in a new lab and returns its exit code (0 to 255), or 101 if it panics.
///
/// The current executable is run twice more with `args`, as init and as the runner. Both must reach
/// this call, from which they never return. Code before the call therefore runs three times, and
/// `work` shares no memory with the caller. Several threads may enter separate labs concurrently.
///
/// ```no_run
/// use plimsoll_nemesis::lab::{self, Fabric, Lab, LabPlan};
///
/// // In a #[test] function:
/// let code = lab::enter(&lab::current_test_args().unwrap(), || {
///     let plan = LabPlan::with_clients(vec!["n1".to_owned()]);
///     let _lab = Lab::build(&plan, Fabric::Switch).unwrap();
///     0
/// });
/// assert_eq!(code.unwrap(), 0);
/// ```
///
/// # Errors
/// Fails if the lab cannot be created, or if `args` do not lead to this call. Also fails if the
/// same `args` were used before, because they would run the earlier call's closure again.
pub fn enter(args: &[OsString], work: impl FnOnce() -> i32) -> Result<i32, LabError> {
    match stage() {
        Stage::Launcher => launch_once(args),
        Stage::Init => exit(run_init().unwrap_or_else(|error| {
            eprintln!("plimsoll: {error}");
            EXIT_HARNESS_FAILURE
        })),
        Stage::Runner => exit(catch_unwind(AssertUnwindSafe(work)).unwrap_or(EXIT_PANIC)),
    }
}

/// Returns the arguments that make a test binary run only the calling test.
///
/// Call this on the test's own thread, which libtest names after the test. Returns `None` on the
/// main thread and on unnamed threads.
pub fn current_test_args() -> Option<Vec<OsString>> {
    let thread = std::thread::current();
    let name = thread.name().filter(|name| *name != "main")?;
    let args = [
        name,
        "--exact",
        "--include-ignored",
        "--nocapture",
        "--quiet",
    ];
    Some(args.map(OsString::from).into())
}

fn launch_once(args: &[OsString]) -> Result<i32, LabError> {
    let used_args = || USED_ARGS.lock().unwrap_or_else(PoisonError::into_inner);
    if used_args().iter().any(|used| used == args) {
        return Err(LabError::Environment(
            "a test can enter a lab only once; split it into separate tests".to_owned(),
        ));
    }
    launch(args, &[]).inspect(|_| used_args().push(args.to_vec()))
}
