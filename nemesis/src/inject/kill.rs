//! kill: SIGKILL or SIGTERM, proved by the process having been reaped; healed
//! by starting the node again.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::proc_state::task_states;
use super::{Healed, InjectError, Injection, Installed, Nemesis, Target, Targets, wrong_kind};
use crate::faults::{ClusterView, Fault, FaultKind, Kill, KillHow};
use crate::schedule::Planned;

/// SIGKILL takes effect in milliseconds; this is for machines under load.
const REAP_KILLED_MAX: Duration = Duration::from_secs(5);
/// A controlled shutdown hands leadership over first; a JVM takes its time.
const REAP_SHUTDOWN_MAX: Duration = Duration::from_secs(60);

/// Ends processes and starts them again.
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
        for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
            let signal = match kill.how {
                KillHow::Kill | KillHow::Power | KillHow::Wipe => libc::SIGKILL,
                KillHow::Term => target.stop_signal(),
            };
            send(target.as_mut(), signal, name)?;
        }
        self.deadlines
            .insert(id, Instant::now() + exit_limit(kill.how));
        Ok(Ok(()))
    }

    fn choose(
        &self,
        kill: &Kill,
        view: &ClusterView,
        targets: &Targets,
    ) -> Result<Vec<String>, String> {
        let aimed = kill.aim.resolve(view)?;
        let mut names = running(&aimed, targets);
        // A node that is still exiting belongs to the fault that signaled it.
        names.retain(|name| !self.down.values().any(|down| down.contains(name)));
        if names.is_empty() {
            return Err(format!("{} not running now", aimed.join(", ")));
        }
        if let (KillHow::Term, Some(paused)) = (kill.how, paused(&names, targets)) {
            return Err(format!(
                "{paused} is paused, so it cannot shut down by itself now"
            ));
        }
        Ok(names)
    }
}

impl Nemesis for KillNemesis {
    fn supports(&self, kind: FaultKind) -> bool {
        kind == FaultKind::Kill
    }

    fn start(
        &mut self,
        planned: &Planned,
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
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Kill(kill) = &planned.fault else {
            return Ok(wrong_kind(&planned.fault));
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
            let seconds = exit_limit(kill.how).as_secs();
            return Err(InjectError::NotHeld {
                id: planned.id,
                name: planned.fault.name(),
                why: format!("{name} still runs {seconds} s after the signal"),
            });
        }
        let proof = "every process was reaped".to_owned();
        Ok(Injection::Installed(Installed {
            targets: running,
            proof,
            ..Installed::default()
        }))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<Healed, InjectError> {
        for name in self.down.remove(&id).unwrap_or_default() {
            if let Some(target) = targets.get_mut(&name)
                && target.pids().is_empty()
            {
                target
                    .restart()
                    .map_err(|e| InjectError::io(format!("restarting {name}"), e))?;
            }
        }
        Ok(Healed::default())
    }
}

pub(super) fn running(aimed: &[String], targets: &Targets) -> Vec<String> {
    let runs = |name: &&String| targets.get(*name).is_some_and(|t| !t.pids().is_empty());
    aimed.iter().filter(runs).cloned().collect()
}

/// The first of these nodes that has a stopped process.
fn paused(names: &[String], targets: &Targets) -> Option<String> {
    let stopped = |pid| task_states(pid).is_ok_and(|states| states.contains(&'T'));
    let is_paused = |name: &&String| {
        let target = targets.get(*name);
        target.is_some_and(|target| target.pids().into_iter().any(stopped))
    };
    names.iter().find(is_paused).cloned()
}

fn exit_limit(how: KillHow) -> Duration {
    match how {
        KillHow::Kill | KillHow::Power | KillHow::Wipe => REAP_KILLED_MAX,
        KillHow::Term => REAP_SHUTDOWN_MAX,
    }
}

/// Waits for the nodes to exit. Returns the first that still runs at the deadline.
fn first_alive(
    names: &[String],
    deadline: Instant,
    targets: &mut Targets,
) -> Result<Option<String>, InjectError> {
    for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
        let reaped = target
            .reaped(deadline.saturating_duration_since(Instant::now()))
            .map_err(|e| InjectError::io(format!("waiting for {name} to end"), e))?;
        if !reaped {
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
