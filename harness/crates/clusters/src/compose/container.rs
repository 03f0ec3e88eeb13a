//! A container as a fault target.
//!
//! Restart policies are never changed. Docker does not apply them to a container that was sent
//! SIGKILL or its stop signal through the API, so a killed node stays down until it is healed.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::Context;
use nix::sys::signal::Signal;
use plimsoll_engine::mutex::lock;
use plimsoll_engine::system::{AttachedNode, Reaction, Supervisor, exit_cause};
use plimsoll_nemesis::faults::{DataLoss, FileClass};
use plimsoll_nemesis::inject::{DataDestroyed, Erase, Storage, Target};
use plimsoll_nemesis::lab::{Attachment, Netns};

use super::docker::{self, Call, docker};
use super::guard::{Guard, Notice};
use super::helper::{Helper, Request};
use super::inspect::{ContainerInfo, inspect_one};
use super::project::DisposableProject;
use super::storage::{METADATA, NodeDir, NodeDirs};
use super::zookeeper;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// State shared by all containers of a cluster.
pub(crate) struct Supervision {
    pub helper: Helper,
    /// Present if the containers are the user's and must be restored.
    pub guard: Option<Arc<Guard>>,
    /// For this long after a restart, a node that exits is started again instead of failing the
    /// run.
    pub retry_starts_for: Duration,
    /// Present if this run started the containers, and so may replace them.
    pub project: Option<DisposableProject>,
    pub dirs: NodeDirs,
    /// Globs for each class of file in those directories.
    pub files: BTreeMap<FileClass, Vec<String>>,
}

#[derive(Default)]
struct Lifecycle {
    /// `docker kill` returns only after the exit. It runs in the background so that nodes die
    /// together.
    killing: Option<Call>,
}

struct State {
    attachment: Option<Attachment>,
    id: String,
    /// The time of the last start by the harness. A restart policy does not change it.
    started_at: String,
    /// The logs of the containers that this node had before.
    earlier_logs: Vec<String>,
    last_shutdown: Option<Shutdown>,
}

/// The times of the starts before and after a shutdown that the harness asked for.
#[derive(Clone)]
struct Shutdown {
    started_at: String,
    restarted_at: Option<String>,
}

/// One node's container. Clones share their state.
#[derive(Clone)]
pub(crate) struct Container {
    name: String,
    initial: Arc<ContainerInfo>,
    supervision: Arc<Supervision>,
    supervisor: Supervisor,
    /// Held across Docker calls, so that the watcher and the nemesis take turns.
    lifecycle: Arc<Mutex<Lifecycle>>,
    /// Never held across Docker calls, because client connections need it.
    state: Arc<Mutex<State>>,
}

impl Container {
    pub(super) fn new(
        name: &str,
        inspected: &ContainerInfo,
        supervision: &Arc<Supervision>,
    ) -> Container {
        let supervisor = Supervisor::default();
        supervisor.started();
        Container {
            supervisor,
            name: name.to_owned(),
            initial: Arc::new(inspected.clone()),
            supervision: Arc::clone(supervision),
            lifecycle: Arc::default(),
            state: Arc::new(Mutex::new(State {
                attachment: inspected.attachment(),
                id: inspected.id.clone(),
                started_at: inspected.started_at.clone(),
                earlier_logs: Vec::new(),
                last_shutdown: None,
            })),
        }
    }

    /// Returns the same container as the node `name`.
    pub(super) fn renamed(&self, name: &str) -> Container {
        Container {
            name: name.to_owned(),
            ..self.clone()
        }
    }

    /// Returns the project of a node, if this run started it.
    pub(super) fn project(&self) -> Option<&DisposableProject> {
        self.supervision.project.as_ref()
    }

    /// Returns the Docker container id.
    pub(crate) fn id(&self) -> String {
        lock(&self.state).id.clone()
    }

    /// Returns the logs of the containers that were replaced, oldest first.
    pub(super) fn earlier_logs(&self) -> Vec<String> {
        lock(&self.state).earlier_logs.clone()
    }

    fn recent_log(&self) -> String {
        let since = lock(&self.state).started_at.clone();
        docker::recent_log(&self.id(), &since)
    }

    /// Returns the output of the process that the harness last shut down, and all output since. Without
    /// such a restart, returns nothing and the output since the last start.
    pub(super) fn logs_around_shutdown(&self) -> anyhow::Result<(String, String)> {
        let log = |since: &str, until| docker::log_between(&self.id(), since, until, None);
        let shutdown = lock(&self.state).last_shutdown.clone();
        let Some(Shutdown {
            started_at,
            restarted_at: Some(restarted_at),
        }) = &shutdown
        else {
            let since = lock(&self.state).started_at.clone();
            return Ok((String::new(), log(&since, None)?));
        };
        Ok((
            log(started_at, Some(restarted_at))?,
            log(restarted_at, None)?,
        ))
    }

    fn dirs(&self) -> &[NodeDir] {
        self.supervision
            .dirs
            .get(self.initial.service())
            .map_or(&[], Vec::as_slice)
    }

    /// Replaces the stopped container by a new one, as `compose down` and `up` would.
    fn recreate(&self) -> anyhow::Result<DataDestroyed> {
        let project = self
            .supervision
            .project
            .as_ref()
            .context("this run did not start the container")?;
        let log = self.recent_log();
        self.docker(&["rm", "--force", "--volumes"])?;
        let id = project.create_again(self.initial.service())?;
        let volatile = Vec::from_iter(self.dirs().iter().filter(|dir| !dir.is_persistent));
        // With storage faults, the data is on plimsoll's own volume. Wipe what the compose file
        // would not have kept.
        for disk in volatile.iter().filter_map(|dir| dir.disk.as_ref()) {
            disk.wipe(&[])?;
        }
        let lost = Vec::from_iter(volatile.iter().map(|dir| dir.path.as_str())).join(", ");
        let evidence = match lost.as_str() {
            "" => "kept its data on a volume".to_owned(),
            _ => format!("lost {lost}, which is not on a named volume or a bind mount"),
        };
        let mut state = lock(&self.state);
        state.id = id;
        state.earlier_logs.push(log);
        Ok(DataDestroyed {
            bytes: volatile.is_empty().then_some(0),
            spared: Vec::new(),
            evidence,
        })
    }

    /// Returns the current process and addresses, or `None` while the node is down.
    pub(crate) fn attachment(&self) -> Option<Attachment> {
        lock(&self.state).attachment.clone()
    }

    fn supervise(&self) -> io::Result<()> {
        let _lifecycle = lock(&self.lifecycle);
        if !self.supervisor.is_expected_up() || self.is_running()? {
            return Ok(());
        }
        // Retry only a node that the harness has restarted. Any other exit is not a failed start.
        let is_restart = self.supervisor.incarnation() > 1;
        let log = self.recent_log();
        let window = if is_restart && !zookeeper::is_hopeless(&log) {
            self.supervision.retry_starts_for
        } else {
            Duration::ZERO
        };
        let cause = exit_cause(&log);
        match self.supervisor.on_exit(&self.name, window, cause) {
            Reaction::Restart => self.start(),
            Reaction::StayDown => {
                lock(&self.state).attachment = None;
                // Stop the container, or else its restart policy would start it again.
                self.docker(&["stop", "-t", "0"])
            }
            Reaction::Fail => Err(io::Error::other(format!(
                "container {} (node {}) exited unexpectedly; {}",
                self.initial.name,
                self.name,
                docker::exit_reason(&self.id())
            ))),
        }
    }

    pub(super) fn is_running(&self) -> io::Result<bool> {
        let query = |at: Attachment| self.supervision.helper.call(Request::IsRunning(at.pid));
        self.attachment().map_or(Ok(false), query)
    }

    fn start(&self) -> io::Result<()> {
        self.docker(&["start"])?;
        let inspected = self.inspect()?;
        let attachment = inspected.attachment();
        if let Some(shutdown) = &mut lock(&self.state).last_shutdown {
            shutdown
                .restarted_at
                .get_or_insert(inspected.started_at.clone());
        }
        lock(&self.state).started_at = inspected.started_at;
        lock(&self.state).attachment.clone_from(&attachment);
        // If the container has already exited again, the watcher handles that.
        let Some(attachment) = attachment else {
            return Ok(());
        };
        let reattach = Request::Reattach(self.name.clone(), attachment);
        self.unless_exited(self.supervision.helper.call(reattach))
    }

    fn terminate(&self) -> io::Result<()> {
        let started_at = lock(&self.state).started_at.clone();
        lock(&self.state).last_shutdown = Some(Shutdown {
            started_at,
            restarted_at: None,
        });
        let signal = self.initial.stop_signal.as_deref().unwrap_or("TERM");
        self.unless_exited(self.docker(&["kill", "--signal", signal]))?;
        let forward = |at: Attachment| {
            self.supervision
                .helper
                .call(Request::ForwardTermination(at.pid))
        };
        self.attachment().map_or(Ok(()), forward)
    }

    /// Ignores an error if the container has exited in the meantime.
    fn unless_exited(&self, result: io::Result<()>) -> io::Result<()> {
        match result {
            Err(_) if !self.is_running()? => Ok(()),
            result => result,
        }
    }

    fn restore_later(&self, stopping: bool) -> io::Result<()> {
        let id = self.id();
        let guard = self.supervision.guard.as_ref();
        guard.map_or(Ok(()), |guard| {
            guard.notify(&Notice::Restore { id, stopping })
        })
    }

    pub(super) fn inspect(&self) -> io::Result<ContainerInfo> {
        inspect_one(&self.id()).map_err(io_error)
    }

    fn docker(&self, args: &[&str]) -> io::Result<()> {
        docker(&[args, &[self.id().as_str()]].concat())
            .map(drop)
            .map_err(io_error)
    }
}

fn io_error(error: anyhow::Error) -> io::Error {
    io::Error::other(format!("{error:#}"))
}

impl AttachedNode for Container {
    /// Returns the node's name.
    fn name(&self) -> &str {
        &self.name
    }

    fn supervisor(&self) -> &Supervisor {
        &self.supervisor
    }

    /// Describes an exit that no fault caused, even if a restart policy has hidden it since.
    fn unexpected_exit(&self) -> Option<String> {
        self.supervise().err().map(|error| error.to_string())
    }

    /// Returns the end of the container's log.
    fn log_tail(&self) -> Option<String> {
        Some(docker::log_tail(&self.id()))
    }

    fn target(&self) -> Box<dyn Target> {
        Box::new(self.clone())
    }
}

impl Target for Container {
    fn pids(&self) -> Vec<i32> {
        self.attachment().map(|at| at.pid).into_iter().collect()
    }

    fn addr(&self) -> Ipv4Addr {
        let current = self
            .attachment()
            .and_then(|at| at.addresses.into_values().next());
        current.unwrap_or(Ipv4Addr::UNSPECIFIED)
    }

    /// Returns `None`, because only the helper container can enter the container's network
    /// namespace.
    fn netns(&self) -> Option<Netns> {
        None
    }

    fn expect_down(&mut self) {
        let _lifecycle = lock(&self.lifecycle);
        self.supervisor.expect_down();
    }

    fn wait_for_exit(&mut self, within: Duration) -> io::Result<bool> {
        let killing = lock(&self.lifecycle).killing.take();
        if let Some(call) = killing {
            self.unless_exited(call.finish().map(drop).map_err(io_error))?;
        }
        let deadline = Instant::now() + within;
        while self.is_running()? {
            if Instant::now() > deadline {
                return Ok(false);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        let was_up = lock(&self.state).attachment.take().is_some();
        if was_up {
            // Until the engine has noticed the exit, `docker start` would do nothing.
            self.docker(&["stop", "-t", "0"])?;
        }
        Ok(true)
    }

    fn restart(&mut self) -> io::Result<()> {
        let mut lifecycle = lock(&self.lifecycle);
        self.start()?;
        lifecycle.killing = None;
        self.supervisor.started();
        self.restore_later(false)
    }

    fn signal(&mut self, signal: i32) -> io::Result<()> {
        self.restore_later(true)?;
        if signal == Signal::SIGTERM as i32 {
            return self.terminate();
        }
        let call = docker::start(&["kill", "--signal", &signal.to_string(), &self.id()]);
        lock(&self.lifecycle).killing = Some(call.map_err(io_error)?);
        Ok(())
    }

    fn storage(&self) -> Option<Storage> {
        let disks = self.dirs().iter().map(|dir| dir.disk.clone());
        let disks: Vec<_> = disks.collect::<Option<_>>()?;
        let files = self.supervision.files.clone();
        (!disks.is_empty()).then_some(Storage { disks, files })
    }

    fn erase(&mut self, scope: Erase<'_>) -> io::Result<DataDestroyed> {
        let (partitions, keep) = match scope {
            Erase::Container => return self.recreate().map_err(io_error),
            Erase::Records(partitions) => (partitions, METADATA.map(str::to_owned).into()),
            Erase::Disk(partitions) => (partitions, Vec::new()),
        };
        let storage = self.storage().ok_or(io::ErrorKind::Unsupported)?;
        storage.erase(partitions, &keep)
    }

    fn mark_damaged(&mut self, _: DataLoss) {
        self.supervisor.mark_damaged();
    }

    fn hold_restarts(&mut self) {
        self.supervisor.hold();
    }

    fn release_restarts(&mut self) -> io::Result<()> {
        if self.supervisor.release() {
            self.restart()
        } else {
            Ok(())
        }
    }

    fn freeze(&mut self) -> io::Result<Option<String>> {
        self.restore_later(!self.supervisor.is_expected_up())?;
        // The node may be between two attempts to start.
        self.supervise()?;
        // This fails if an overlapping fault has paused it already.
        let paused = self.docker(&["pause"]);
        let name = &self.initial.name;
        if self.inspect()?.status == "paused" {
            return Ok(Some(format!("Docker shows {name} as paused")));
        }
        paused.and(Err(io::Error::other(format!(
            "Docker does not show {name} as paused"
        ))))
    }

    fn thaw(&mut self) -> io::Result<()> {
        match self.docker(&["unpause"]) {
            // It was killed while it was paused.
            Err(_) if self.inspect()?.status != "paused" => Ok(()),
            result => result,
        }
    }
}
