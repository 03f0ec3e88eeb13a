//! Enters the lab by starting the executable again inside its namespaces.

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context;
use plimsoll_nemesis::lab::{self, Stage, stage};

use crate::exit::Exit;
use crate::forward::Forwards;

static USE_INSTALLED_EXE: AtomicBool = AtomicBool::new(false);

/// Makes [`own_exe`] return the `plimsoll` on the `PATH`, for a test binary, which has no subcommands.
pub fn use_installed_exe() {
    USE_INSTALLED_EXE.store(true, Ordering::Relaxed);
}

/// Returns the executable that provides plimsoll's subcommands, normally the running one.
///
/// # Errors
/// If `/proc` is not mounted.
pub fn own_exe() -> anyhow::Result<PathBuf> {
    if USE_INSTALLED_EXE.load(Ordering::Relaxed) {
        return Ok("plimsoll".into());
    }
    lab::running_exe_for_others().context("locating the running executable")
}

/// Runs `work` if this process is inside the lab. Otherwise, re-executes the process in a new lab
/// and returns its outcome.
///
/// # Errors
/// If `work` fails, the lab cannot be created, or the child's exit code is unknown.
pub fn in_lab(work: impl FnOnce() -> anyhow::Result<Exit>) -> anyhow::Result<Exit> {
    match stage() {
        Stage::Runner => work(),
        _ => launch(
            &Vec::from_iter(std::env::args_os().skip(1)),
            &Forwards::default(),
            None,
        ),
    }
}

/// Runs the executable with `args` and further environment `variables` in a new lab,
/// and relays the connections that [`Forwards::listen_in`] accepts to the host.
///
/// # Errors
/// If the lab cannot be created, a destination is unreachable, or the child's exit code is unknown.
pub fn launch(
    args: &[OsString],
    forwards: &Forwards,
    variables: impl IntoIterator<Item = (OsString, OsString)>,
) -> anyhow::Result<Exit> {
    let relay = forwards.relay_to_host()?;
    let variables = relay.iter().map(|relay| relay.variable()).chain(variables);
    let code = lab::launch(args, &Vec::from_iter(variables))?;
    Exit::from_code(code)
        .with_context(|| format!("the lab process exited with unknown code {code}"))
}
