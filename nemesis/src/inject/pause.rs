//! Pauses nodes with SIGSTOP and resumes them with SIGCONT. Both are verified by reading the state
//! of every thread from /proc.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::error::InjectError;
use super::nemesis::{HealReport, Injection, Nemesis, wrong_kind};
use super::process_tree::{has_exited, task_states};
use super::target::{Targets, running, signal};
use crate::faults::{ClusterView, Fault, FaultKind};
use crate::schedule::PlannedFault;

/// A stop takes effect within a millisecond; this is for machines under load.
const STATE_CHANGE_MAX: Duration = Duration::from_secs(20);
const STATE_POLL_EVERY: Duration = Duration::from_micros(500);
const ROUNDS_MAX: usize = 10;

/// The nemesis for process pauses.
#[derive(Debug, Default)]
pub struct PauseNemesis {
    stopped: BTreeMap<u64, Vec<i32>>,
    /// Nodes paused by `Target::freeze` instead of a signal.
    frozen: BTreeMap<u64, Vec<String>>,
    /// Evidence for the freezes that `start` performed.
    freeze_proofs: BTreeMap<u64, String>,
}

impl Nemesis for PauseNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::Pause]
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let names = running(
            &planned.fault.selector().resolve(view).unwrap_or_default(),
            targets,
        );
        if let Some(proof) = self.freeze(planned.id, &names, targets)? {
            self.freeze_proofs.insert(planned.id, proof);
            return Ok(true);
        }
        for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
            let stopping = |e| InjectError::io(format!("SIGSTOP to {name}"), e);
            target.signal(libc::SIGSTOP).map_err(stopping)?;
        }
        Ok(!names.is_empty())
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Pause(pause) = &planned.fault else {
            return Ok(Injection::Skipped(wrong_kind(&planned.fault)));
        };
        let selected = match pause.selector.resolve(view) {
            Ok(selected) => selected,
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        let names = running(&selected, targets);
        if names.is_empty() {
            return Ok(Injection::Skipped("no target is running".to_owned()));
        }
        if let Some(proof) = self.freeze(planned.id, &names, targets)? {
            return Ok(Injection::installed(names, proof));
        }
        let tasks = self.stop(planned, &names, targets)?;
        if tasks == 0 {
            self.stopped.remove(&planned.id);
            return Ok(Injection::Skipped(format!(
                "{} exited before the pause",
                names.join(", ")
            )));
        }
        let proof = format!("all {tasks} tasks in state T");
        Ok(Injection::installed(names, proof))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        for name in self.frozen.remove(&id).unwrap_or_default() {
            if let Some(target) = targets.get_mut(&name) {
                let thawing = |e| InjectError::io(format!("resuming {name}"), e);
                target.thaw().map_err(thawing)?;
            }
        }
        for pid in self.stopped.remove(&id).unwrap_or_default() {
            match signal(pid, libc::SIGCONT) {
                // The process was killed while paused.
                Err(e) if e.raw_os_error() == Some(libc::ESRCH) => continue,
                other => other.map_err(|e| InjectError::io(format!("SIGCONT to {pid}"), e))?,
            }
            let is_resumed = |states: &[char]| !states.contains(&'T');
            if await_states(pid, is_resumed).is_none() {
                let reason = format!("process {pid} is still stopped");
                return Err(InjectError::NotHealed {
                    id,
                    name: "pause",
                    reason,
                });
            }
        }
        Ok(HealReport::default())
    }
}

impl PauseNemesis {
    /// Freezes the nodes if they support it. Either all targets of a fault do or none does.
    fn freeze(
        &mut self,
        id: u64,
        names: &[String],
        targets: &mut Targets,
    ) -> Result<Option<String>, InjectError> {
        if let Some(proof) = self.freeze_proofs.remove(&id) {
            return Ok(Some(proof));
        }
        let mut proofs = Vec::new();
        for name in names {
            let Some(target) = targets.get_mut(name) else {
                continue;
            };
            let pausing = |e| InjectError::io(format!("pausing {name}"), e);
            if let Some(proof) = target.freeze().map_err(pausing)? {
                self.frozen.entry(id).or_default().push(name.clone());
                proofs.push(proof);
            }
        }
        Ok((!proofs.is_empty()).then(|| proofs.join("; ")))
    }

    /// Stops all processes of the nodes and returns their total thread count.
    fn stop(
        &mut self,
        planned: &PlannedFault,
        names: &[String],
        targets: &Targets,
    ) -> Result<usize, InjectError> {
        let mut tasks = 0;
        // Repeat, because a process can fork just before it is stopped.
        for _ in 0..ROUNDS_MAX {
            let stopped = self.stopped.entry(planned.id).or_default();
            let nodes = names.iter().filter_map(|name| targets.get(name));
            let mut pids: Vec<i32> = nodes.flat_map(|target| target.pids()).collect();
            pids.retain(|pid| !stopped.contains(pid));
            if pids.is_empty() {
                return Ok(tasks);
            }
            stopped.extend(&pids);
            tasks += stop_all(planned, &pids)?;
        }
        let reason = format!("new processes keep appearing on {}", names.join(", "));
        Err(InjectError::not_verified(planned, reason))
    }
}

fn stop_all(planned: &PlannedFault, pids: &[i32]) -> Result<usize, InjectError> {
    let mut stopping = Vec::new();
    for pid in pids {
        match signal(*pid, libc::SIGSTOP) {
            // The process has already exited.
            Err(e) if e.raw_os_error() == Some(libc::ESRCH) => {}
            Err(e) => return Err(InjectError::io(format!("SIGSTOP to {pid}"), e)),
            Ok(()) => stopping.push(*pid),
        }
    }
    let mut tasks = 0;
    for pid in stopping {
        // An empty list means that the process exited before the signal arrived.
        let all_stopped = |states: &[char]| states.iter().all(|s| matches!(s, 'T' | 'Z' | 'X'));
        match await_states(pid, all_stopped) {
            Some(count) => tasks += count,
            None => {
                let reason = format!("process {pid} has tasks that are not in state T");
                return Err(InjectError::not_verified(planned, reason));
            }
        }
    }
    Ok(tasks)
}

/// Waits until the thread states satisfy `wanted`. Returns the thread count, or `None` on timeout.
fn await_states(pid: i32, wanted: impl Fn(&[char]) -> bool) -> Option<usize> {
    let deadline = Instant::now() + STATE_CHANGE_MAX;
    loop {
        let states = match task_states(pid) {
            Err(error) if has_exited(&error) => Some(Vec::new()),
            // A read error is not evidence, so retry.
            result => result.ok(),
        };
        if let Some(states) = states.filter(|states| wanted(states)) {
            return Some(states.len());
        }
        if Instant::now() >= deadline {
            return None;
        }
        std::thread::sleep(STATE_POLL_EVERY);
    }
}
