//! Stops nodes with a signal, verifies that their processes exited, and restarts them to heal.
//! A power loss, a wipe or a recreation also destroys data while the node is down.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use super::data_loss;
use super::error::InjectError;
use super::nemesis::{HealReport, Injection, Nemesis, VerifiedFault, wrong_kind};
use super::process_tree::task_states;
use super::target::{Target, Targets, running};
use crate::faults::{ClusterView, Fault, FaultKind, Kill, KillMode};
use crate::schedule::PlannedFault;

/// SIGKILL takes effect in milliseconds, unless the machine is overloaded or the process must first
/// write its mapped pages to a slow disk.
pub(super) const REAP_KILLED_MAX: Duration = Duration::from_secs(30);
/// Allows time for a JVM broker to transfer leadership and exit.
pub(super) const REAP_SHUTDOWN_MAX: Duration = Duration::from_secs(60);

/// The nemesis for crashes and controlled shutdowns.
#[derive(Debug, Default)]
pub struct KillNemesis {
    down: BTreeMap<u64, Vec<String>>,
    /// When the nodes of each signaled but unverified fault must have exited.
    deadlines: BTreeMap<u64, Instant>,
}

impl KillNemesis {
    /// Signals all targets without waiting for any. The inner error says why the fault does not apply.
    fn signal(
        &mut self,
        id: u64,
        kill: &Kill,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Result<(), String>, InjectError> {
        let names = match self.choose(kill, view, targets) {
            Ok(names) => names,
            Err(reason) => return Ok(Err(reason)),
        };
        self.down.insert(id, names.clone());
        if kill.mode == KillMode::Power {
            data_loss::cut_power(&names, targets)?;
        }
        for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
            let signal = match kill.mode {
                KillMode::Term => target.stop_signal(),
                _ => libc::SIGKILL,
            };
            send(target.as_mut(), signal, name)?;
        }
        self.deadlines
            .insert(id, Instant::now() + exit_limit(kill.mode));
        Ok(Ok(()))
    }

    fn choose(
        &self,
        kill: &Kill,
        view: &ClusterView,
        targets: &Targets,
    ) -> Result<Vec<String>, String> {
        let selected = kill.selector.resolve(view)?;
        let mut names = running(&selected, targets);
        // A node that is still exiting belongs to the fault that signaled it.
        names.retain(|name| !self.down.values().any(|down| down.contains(name)));
        if names.is_empty() {
            return Err(format!("no target is running: {}", selected.join(", ")));
        }
        if let (KillMode::Term, Some(paused)) = (kill.mode, paused(&names, targets)) {
            return Err(format!("{paused} is paused and cannot shut down"));
        }
        Ok(names)
    }
}

impl Nemesis for KillNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![
            FaultKind::Kill,
            FaultKind::Power,
            FaultKind::Wipe,
            FaultKind::Recreate,
        ]
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        match &planned.fault {
            Fault::Kill(kill) => Ok(self.signal(planned.id, kill, view, targets)?.is_ok()),
            _ => Ok(false),
        }
    }

    fn is_pending(&mut self, id: u64, targets: &mut Targets) -> bool {
        let (Some(deadline), Some(names)) = (self.deadlines.get(&id), self.down.get(&id)) else {
            return false;
        };
        let now = Instant::now();
        now < *deadline && matches!(first_alive(names, now, targets), Ok(Some(_)))
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Kill(kill) = &planned.fault else {
            return Ok(Injection::Skipped(wrong_kind(&planned.fault)));
        };
        if !self.deadlines.contains_key(&planned.id)
            && let Err(reason) = self.signal(planned.id, kill, view, targets)?
        {
            return Ok(Injection::Skipped(reason));
        }
        let deadline = self
            .deadlines
            .remove(&planned.id)
            .unwrap_or_else(Instant::now);
        let running = self.down.get(&planned.id).cloned().unwrap_or_default();
        if let Some(name) = first_alive(&running, deadline, targets)? {
            let seconds = exit_limit(kill.mode).as_secs();
            let reason = format!("{name} is still running {seconds} s after the signal");
            return Err(InjectError::not_verified(planned, reason));
        }
        let mut verified = VerifiedFault {
            targets: running,
            proof: "all processes exited".to_owned(),
            ..VerifiedFault::default()
        };
        let partitions = kill.selector.partitions(view);
        data_loss::apply(kill.mode, &partitions, &mut verified, targets)?;
        Ok(Injection::Installed(verified))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        for name in self.down.remove(&id).unwrap_or_default() {
            if let Some(target) = targets.get_mut(&name)
                && target.pids().is_empty()
            {
                target
                    .restart()
                    .map_err(|e| InjectError::io(format!("restarting {name}"), e))?;
            }
        }
        Ok(HealReport::default())
    }
}

/// Kills a node and starts it again, so that it reads its disk anew.
pub(super) fn crash_and_restart(target: &mut dyn Target) -> io::Result<()> {
    // Another fault or the supervisor restarts a node that is down. A pause must last until its heal.
    if target.pids().is_empty() || is_paused(target) {
        return Ok(());
    }
    target.expect_down();
    target.signal(libc::SIGKILL)?;
    if !target.wait_for_exit(REAP_KILLED_MAX)? {
        return Err(io::Error::other("it is still running after SIGKILL"));
    }
    target.restart()
}

/// Returns whether the node has a stopped process.
fn is_paused(target: &dyn Target) -> bool {
    let stopped = |pid| task_states(pid).is_ok_and(|states| states.contains(&'T'));
    target.pids().into_iter().any(stopped)
}

/// Returns the first of the nodes that has a stopped process.
pub(super) fn paused(names: &[String], targets: &Targets) -> Option<String> {
    let is_stopped = |name: &&String| {
        targets
            .get(*name)
            .is_some_and(|target| is_paused(target.as_ref()))
    };
    names.iter().find(is_stopped).cloned()
}

fn exit_limit(mode: KillMode) -> Duration {
    match mode {
        KillMode::Term => REAP_SHUTDOWN_MAX,
        _ => REAP_KILLED_MAX,
    }
}

/// Waits for the nodes to exit. Returns the first that still runs at the deadline.
fn first_alive(
    names: &[String],
    deadline: Instant,
    targets: &mut Targets,
) -> Result<Option<String>, InjectError> {
    for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
        let exited = target
            .wait_for_exit(deadline.saturating_duration_since(Instant::now()))
            .map_err(|e| InjectError::io(format!("waiting for {name} to exit"), e))?;
        if !exited {
            return Ok(Some(name.clone()));
        }
    }
    Ok(None)
}

fn send(target: &mut dyn Target, signal: i32, name: &str) -> Result<(), InjectError> {
    target.expect_down();
    target
        .signal(signal)
        .map_err(|e| InjectError::io(format!("sending signal {signal} to {name}"), e))
}
