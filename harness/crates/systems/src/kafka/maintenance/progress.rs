//! Advances one operation through its tasks without blocking, so that faults can happen meanwhile.

use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use plimsoll_nemesis::faults::DataLoss;
use plimsoll_nemesis::inject::{Erase, Target, Targets, VerifiedFault};

use super::tool::{AdminCall, MaintenanceTool};

/// One part of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Task {
    /// Runs the admin program with these arguments.
    Admin(Vec<String>),
    /// Starts the node, which is new or has been shut down.
    Start,
    /// Requests a controlled shutdown, and waits for the node to exit.
    ShutDown,
    /// Selects the new version for the node's next start.
    Upgrade,
    /// Erases and formats the node's disk with one of these partitions, or else all its disks.
    ReplaceDisk(Vec<String>),
}

/// The settings that all operations share.
pub(super) struct Environment {
    pub tool: MaintenanceTool,
    pub bootstrap: String,
    /// The directory for the admin program's output.
    pub logs: PathBuf,
    pub timeout: Duration,
}

/// An operation that has started.
pub(super) struct Progress {
    id: u64,
    tasks: VecDeque<Task>,
    started: Instant,
    call: Option<AdminCall>,
    /// Whether the operation has signaled its node, and not started it again.
    pub has_stopped_node: bool,
    /// The node that the operation acts on, if any, and the evidence so far.
    pub verified: VerifiedFault,
    /// The reason that the cluster did not complete the operation.
    refusal: Option<String>,
}

impl Progress {
    pub(crate) fn new(id: u64, node: Option<String>, tasks: Vec<Task>) -> Self {
        Self {
            id,
            tasks: tasks.into(),
            started: Instant::now(),
            call: None,
            has_stopped_node: false,
            verified: VerifiedFault {
                targets: Vec::from_iter(node),
                ..VerifiedFault::default()
            },
            refusal: None,
        }
    }

    /// Runs tasks until one has to wait. Returns whether the operation is still in progress.
    pub(crate) fn advance(
        &mut self,
        environment: &Environment,
        targets: &mut Targets,
    ) -> io::Result<bool> {
        while self.refusal.is_none()
            && let Some(task) = self.tasks.front().cloned()
        {
            let node = self
                .verified
                .targets
                .first()
                .and_then(|name| targets.get_mut(name));
            let evidence = match (task, node) {
                (Task::Admin(args), _) => self.call_admin(&args, environment)?,
                (task, Some(node)) => self.act_on(node.as_mut(), &task)?,
                (_, None) => return Err(io::Error::other("the operation has no node")),
            };
            let Some(evidence) = evidence else {
                return Ok(self.refusal.is_none() && self.started.elapsed() < environment.timeout);
            };
            let proof = &mut self.verified.proof;
            *proof += if proof.is_empty() { "" } else { "; " };
            *proof += &evidence;
            self.tasks.pop_front();
        }
        Ok(false)
    }

    /// Ends the operation, and returns its evidence or the reason that it is incomplete.
    pub(crate) fn finish(&mut self) -> Result<VerifiedFault, String> {
        let state = match (self.call.take(), self.tasks.front()) {
            (_, None) => return Ok(self.verified.clone()),
            (Some(call), _) => call.last_line(),
            (None, Some(_)) => "the node has not shut down".to_owned(),
        };
        let seconds = self.started.elapsed().as_secs();
        Err(self
            .refusal
            .take()
            .unwrap_or_else(|| format!("unfinished after {seconds} s: {state}")))
    }

    fn call_admin(
        &mut self,
        args: &[String],
        environment: &Environment,
    ) -> io::Result<Option<String>> {
        let mut call = match self.call.take() {
            Some(call) => call,
            None => {
                let command = args.first().map_or("", String::as_str);
                let log = environment.logs.join(format!("{}-{command}.log", self.id));
                environment.tool.start(&environment.bootstrap, args, &log)?
            }
        };
        match call.poll() {
            Some(Ok(evidence)) => return Ok(Some(evidence)),
            Some(Err(reason)) => self.refusal = Some(reason),
            None => self.call = Some(call),
        }
        Ok(None)
    }

    fn act_on(&mut self, node: &mut dyn Target, task: &Task) -> io::Result<Option<String>> {
        let evidence = match task {
            Task::Start => {
                node.restart()?;
                self.has_stopped_node = false;
                self.verified.has_started_targets = true;
                "started"
            }
            Task::ShutDown => {
                if !std::mem::replace(&mut self.has_stopped_node, true) {
                    node.expect_down();
                    node.signal(node.stop_signal())?;
                }
                return Ok(node
                    .wait_for_exit(Duration::ZERO)?
                    .then(|| "shut down".to_owned()));
            }
            Task::Upgrade => node.upgrade().map(|()| "switched to the new version")?,
            Task::ReplaceDisk(partitions) => {
                let destroyed = node.erase(Erase::Disk(partitions))?;
                node.mark_damaged(DataLoss::Any);
                if let Some(name) = self.verified.targets.first().cloned() {
                    self.verified.add_loss(&name, destroyed);
                }
                "formatted an empty disk"
            }
            Task::Admin(_) => return Ok(None),
        };
        Ok(Some(evidence.to_owned()))
    }
}
