//! Starts, monitors and restarts a node's process. An exit that no fault caused is a harness
//! failure, reported with the end of the node's log.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{fs, io};

use plimsoll_nemesis::clock::Clock;
use plimsoll_nemesis::faults::{DataLoss, FileClass};
use plimsoll_nemesis::inject::{DataDestroyed, Erase, Storage, Target, erase_disk_with_replica};
use plimsoll_nemesis::lab::{Lab, Netns};

use super::bounded_log::{self, BoundedLog};
use super::log_tail::{exit_cause, log_tail, tail};
use super::machine::{Machine, MachineSetup, require_inside};
use super::process_group::ProcessGroup;
use super::{Layout, NodeSpec, Reaction, Supervisor, System};
use crate::mutex::lock;

const REAP_POLL_INTERVAL: Duration = Duration::from_millis(1);

struct Inner {
    group: Option<ProcessGroup>,
    machine: Machine,
    /// The spec for the next start, which reflects upgrades and storage faults.
    spec: NodeSpec,
    /// The length of the log when the process started.
    log_offset: u64,
}

/// A node that runs as a child process. Clones share their state.
#[derive(Clone)]
pub struct Node {
    spec: NodeSpec,
    layout: Layout,
    netns: Option<Netns>,
    log: PathBuf,
    system: Arc<dyn System>,
    supervisor: Supervisor,
    inner: Arc<Mutex<Inner>>,
}

impl Node {
    /// Creates the node's directory without starting its process.
    pub(super) fn new(
        system: &Arc<dyn System>,
        spec: &NodeSpec,
        layout: &Layout,
        lab: Option<&Lab>,
        dir: &Path,
    ) -> anyhow::Result<Node> {
        let own = dir.join(&spec.name);
        fs::create_dir_all(&own)?;
        let netns = lab.map(|lab| lab.netns(&spec.name).cloned()).transpose()?;
        let inner = Inner {
            group: None,
            machine: Machine::default(),
            spec: spec.clone(),
            log_offset: 0,
        };
        Ok(Node {
            spec: spec.clone(),
            layout: layout.clone(),
            netns,
            log: own.join("broker.log"),
            system: Arc::clone(system),
            supervisor: Supervisor::default(),
            inner: Arc::new(Mutex::new(inner)),
        })
    }

    /// Returns the node's identity and location.
    pub fn spec(&self) -> &NodeSpec {
        &self.spec
    }

    pub(super) fn name(&self) -> &str {
        &self.spec.name
    }

    pub(super) fn system(&self) -> &dyn System {
        self.system.as_ref()
    }

    pub(super) fn supervisor(&self) -> &Supervisor {
        &self.supervisor
    }

    /// Prepares the node's files, and then its file system and clock.
    pub(super) fn prepare(&self, setup: &MachineSetup) -> anyhow::Result<()> {
        self.system.prepare(&self.spec, &self.layout)?;
        if setup.disk.is_some() || setup.has_clock {
            let command = self.system.command(&self.spec, &self.layout)?;
            let dir = std::path::absolute(self.dir().unwrap_or(&self.spec.dir))?;
            let data = self.system.data_dir(&self.spec);
            lock(&self.inner).machine = setup.build(self.spec.id, &dir, data.as_ref(), &command)?;
        }
        Ok(())
    }

    /// Describes an exit that must end the run. Other exits are left to the [`Supervisor`].
    pub(super) fn unexpected_exit(&self) -> Option<String> {
        let mut inner = lock(&self.inner);
        if !self.supervisor.is_expected_up() {
            return None;
        }
        let group = inner.group.as_mut()?;
        let status = group.leader_status().ok().flatten()?;
        tracing::info!(node = self.name(), %status, "node exited unexpectedly");
        group.output.drain();
        let output = tail(&self.log, inner.log_offset).unwrap_or_default();
        // Relative paths leave room for the rest of the message.
        let dir = self.spec.dir.join("").display().to_string();
        let cause = exit_cause(&String::from_utf8_lossy(&output).replace(&dir, ""));
        let name = self.name();
        let reaction = self
            .supervisor
            .on_exit(name, self.system.start_retry_window(), cause);
        if reaction == Reaction::Fail {
            return Some(format!(
                "node {name} exited unexpectedly ({status}); {}",
                self.log_tails()
            ));
        }
        inner.group.take()?.end();
        if reaction == Reaction::Restart
            && let Err(error) = self.spawn(&mut inner)
        {
            return Some(format!("cannot restart node {name}: {error}"));
        }
        None
    }

    /// Kills and reaps the node's processes, and unmounts its file system.
    pub(super) fn end(&self) {
        let mut inner = lock(&self.inner);
        self.supervisor.expect_down();
        if let Some(group) = inner.group.take() {
            group.end();
        }
        inner.machine = Machine::default();
        self.trim_log_files();
    }

    /// Limits the size of the log files that the node writes itself.
    pub(super) fn trim_log_files(&self) {
        for path in self.system.logs(&self.spec) {
            // The node may not have created the file yet.
            let _ = bounded_log::trim(&path);
        }
    }

    pub(super) fn start(&self) -> io::Result<()> {
        let mut inner = lock(&self.inner);
        self.spawn(&mut inner)?;
        self.supervisor.started();
        Ok(())
    }

    fn spawn(&self, inner: &mut Inner) -> io::Result<()> {
        let command = self.system.command(&inner.spec, &self.layout);
        let mut command = command.map_err(io_error)?;
        if let Some(clock) = &inner.machine.clock {
            clock.apply_to(&mut command);
        }
        inner.log_offset = fs::metadata(&self.log).map_or(0, |log| log.len());
        let output = BoundedLog::capture(&mut command, &self.log)?;
        command.stdin(Stdio::null());
        let group = ProcessGroup::spawn(self.name(), command, self.netns.as_ref(), output)?;
        inner.group = Some(group);
        Ok(())
    }

    /// Returns the last lines of the node's output and of its log files.
    pub(super) fn log_tails(&self) -> String {
        let own = self.system.logs(&self.spec);
        let tails = std::iter::once(&self.log)
            .chain(&own)
            .map(|log| format!("the end of {}:\n{}", log.display(), log_tail(log)));
        tails.collect::<Vec<_>>().join("\n")
    }
}

fn io_error(error: anyhow::Error) -> io::Error {
    io::Error::other(format!("{error:#}"))
}

impl Target for Node {
    fn pids(&self) -> Vec<i32> {
        lock(&self.inner)
            .group
            .iter()
            .flat_map(ProcessGroup::pids)
            .collect()
    }

    fn addr(&self) -> Ipv4Addr {
        self.spec.addr
    }

    fn netns(&self) -> Option<Netns> {
        self.netns.clone()
    }

    fn dir(&self) -> Option<&Path> {
        self.log.parent()
    }

    fn expect_down(&mut self) {
        // Hold the lock so that this cannot run between the detection of an exit and the restart
        // that follows it.
        let _inner = lock(&self.inner);
        self.supervisor.expect_down();
    }

    fn wait_for_exit(&mut self, within: Duration) -> io::Result<bool> {
        let until = Instant::now() + within;
        loop {
            let mut inner = lock(&self.inner);
            let Some(group) = &mut inner.group else {
                return Ok(true);
            };
            if let Some(status) = group.exit_status()? {
                tracing::info!(node = self.name(), %status, "node exited");
                inner.group = None;
                return Ok(true);
            }
            drop(inner);
            if Instant::now() > until {
                return Ok(false);
            }
            std::thread::sleep(REAP_POLL_INTERVAL);
        }
    }

    fn restart(&mut self) -> io::Result<()> {
        self.start()
    }

    fn stop_signal(&self) -> i32 {
        self.system.stop_signal() as i32
    }

    fn storage(&self) -> Option<Storage> {
        let disks = Vec::from_iter(lock(&self.inner).machine.disks.values().cloned());
        let data = self.system.data_dir(&self.spec)?;
        let mut files = data.other_files;
        files.insert(FileClass::Records, data.record_files);
        (!disks.is_empty()).then_some(Storage { disks, files })
    }

    fn clock(&self) -> Option<Arc<Clock>> {
        lock(&self.inner).machine.clock.clone()
    }

    fn erase(&mut self, scope: Erase<'_>) -> io::Result<DataDestroyed> {
        let data = self
            .system
            .data_dir(&self.spec)
            .ok_or(io::ErrorKind::Unsupported)?;
        let (partitions, keep) = match scope {
            Erase::Records(partitions) => (partitions, data.metadata.clone()),
            Erase::Disk(partitions) => (partitions, Vec::new()),
            Erase::Container => return Err(io::ErrorKind::Unsupported.into()),
        };
        let contains = |disk: &PathBuf, name: &str| disk.join(name).try_exists();
        let erase = |disk: &PathBuf| {
            require_inside(disk, self.dir().unwrap_or(&self.spec.dir))?;
            lock(&self.inner).machine.erase(disk, &keep)
        };
        let destroyed = erase_disk_with_replica(&data.disk_paths(), partitions, contains, erase)?;
        if keep.is_empty() {
            let spec = NodeSpec {
                has_lost_data: true,
                ..lock(&self.inner).spec.clone()
            };
            self.system.prepare(&spec, &self.layout).map_err(io_error)?;
        }
        Ok(destroyed)
    }

    fn mark_damaged(&mut self, loss: DataLoss) {
        let mut inner = lock(&self.inner);
        inner.spec.has_lost_data |= loss != DataLoss::None;
        inner.spec.reboots += u32::from(loss == DataLoss::Unsynced);
        self.supervisor.mark_damaged();
    }

    fn hold_restarts(&mut self) {
        self.supervisor.hold();
    }

    fn release_restarts(&mut self) -> io::Result<()> {
        if self.supervisor.release() {
            self.start()
        } else {
            Ok(())
        }
    }

    fn upgrade(&mut self) -> io::Result<()> {
        lock(&self.inner).spec.is_upgraded = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use nix::sys::signal::Signal;
    use plimsoll_nemesis::faults::{ClusterView, Fault, Pause, TargetRole, TargetSelector};
    use plimsoll_nemesis::inject::{Injection, Nemesis, PauseNemesis};
    use plimsoll_nemesis::schedule::PlannedFault;
    use procfs_core::FromRead;
    use procfs_core::process::Stat;

    use super::*;
    use crate::system::{Layout, NodeSet};

    struct Echo;

    impl System for Echo {
        fn ports(&self) -> crate::system::Ports {
            crate::system::Ports::new(1)
        }

        fn describe(&self) -> String {
            "echo".to_owned()
        }
        fn prepare(&self, _node: &NodeSpec, _: &Layout) -> anyhow::Result<()> {
            Ok(())
        }
        fn command(&self, _node: &NodeSpec, _: &Layout) -> anyhow::Result<std::process::Command> {
            let mut command = std::process::Command::new("sh");
            command.args(["-c", "echo last words; exit 7"]);
            Ok(command)
        }
        fn partition_dir(&self, _: &NodeSpec, _: &str, _: i32) -> Option<PathBuf> {
            None
        }
    }

    struct WrapperScript;

    impl System for WrapperScript {
        fn ports(&self) -> crate::system::Ports {
            crate::system::Ports::new(1)
        }

        fn describe(&self) -> String {
            "a broker behind a script".to_owned()
        }
        fn prepare(&self, _node: &NodeSpec, _: &Layout) -> anyhow::Result<()> {
            Ok(())
        }
        fn command(&self, _node: &NodeSpec, _: &Layout) -> anyhow::Result<std::process::Command> {
            let mut command = std::process::Command::new("sh");
            command.args(["-c", "sleep 600; exit $?"]);
            Ok(command)
        }
        fn partition_dir(&self, _: &NodeSpec, _: &str, _: i32) -> Option<PathBuf> {
            None
        }
    }

    #[test]
    fn faults_and_cleanup_reach_the_child_of_a_wrapper_script() {
        let dir = tempfile::tempdir().expect("create a directory");
        let system: Arc<dyn System> = Arc::new(WrapperScript);
        let layout = Layout::new(1, 0);
        let nodes =
            NodeSet::new(&system, &layout, None, dir.path()).expect("create node directories");
        let running = nodes.start_all().expect("sh starts");
        let mut targets = nodes.targets();
        let node = targets.get_mut("n1").expect("a node");
        let deadline = Instant::now() + Duration::from_secs(20);
        while node.pids().len() < 2 {
            assert!(
                Instant::now() < deadline,
                "the script did not start its child"
            );
            std::thread::sleep(Duration::from_millis(2));
        }
        let all = node.pids();
        let states = || -> Vec<char> {
            let stat = |pid: &i32| Stat::from_file(format!("/proc/{pid}/stat"));
            all.iter()
                .map(|pid| stat(pid).expect("a live process").state)
                .collect()
        };
        let mut nemesis = PauseNemesis::default();
        let selector = TargetSelector::new(TargetRole::Node("n1".to_owned()), 0);
        let planned = PlannedFault {
            id: 1,
            at_ms: 0,
            lasts_ms: 0,
            fault: Fault::Pause(Pause { selector }),
        };
        let view = ClusterView {
            nodes: vec!["n1".to_owned()],
            brokers: vec!["n1".to_owned()],
            ..ClusterView::default()
        };
        let injected = nemesis.inject(&planned, &view, &mut targets).expect("held");
        assert!(matches!(injected, Injection::Installed(_)), "{injected:?}");
        assert!(states().iter().all(|state| *state == 'T'), "{:?}", states());
        nemesis.heal(1, &mut targets).expect("healed");
        assert!(!states().contains(&'T'), "{:?}", states());
        let node = targets.get_mut("n1").expect("a node");
        node.expect_down();
        node.signal(Signal::SIGKILL as i32).expect("a signal");
        assert!(node.wait_for_exit(Duration::from_secs(20)).expect("reaped"));
        let lives = |pid: &i32| Path::new(&format!("/proc/{pid}")).exists();
        // The orphaned child is reaped asynchronously by init.
        while all.iter().any(lives) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(2));
        }
        assert!(node.pids().is_empty());
        node.restart().expect("sh starts again");
        drop(running);
        assert!(node.pids().is_empty());
    }

    #[test]
    fn the_exit_of_an_intact_node_is_a_result_once_another_is_damaged() {
        let (dir, system) = (
            tempfile::tempdir().unwrap(),
            Arc::new(Echo) as Arc<dyn System>,
        );
        let nodes = NodeSet::new(&system, &Layout::new(2, 0), None, dir.path()).unwrap();
        nodes.supervisors().next().unwrap().1.mark_damaged();
        let _running = nodes.start_all().unwrap();
        let deadline = Instant::now() + Duration::from_secs(20);
        while !nodes
            .take_exits()
            .iter()
            .any(|exit| exit.node == "n2" && exit.cause.contains("only other nodes"))
        {
            assert_eq!(nodes.unexpected_exit(), None);
            assert!(Instant::now() < deadline, "the exit was not detected");
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    #[test]
    fn unexpected_exit_is_reported_with_the_log_tail() {
        let dir = tempfile::tempdir().expect("create a directory");
        let system: Arc<dyn System> = Arc::new(Echo);
        let layout = Layout::new(1, 0);
        let nodes =
            NodeSet::new(&system, &layout, None, dir.path()).expect("create node directories");
        let _running = nodes.start_all().expect("sh starts");
        let deadline = Instant::now() + Duration::from_secs(20);
        let report = loop {
            if let Some(report) = nodes.unexpected_exit() {
                break report;
            }
            assert!(Instant::now() < deadline, "the exit was not detected");
            std::thread::sleep(Duration::from_millis(2));
        };
        assert!(
            report.contains("n1") && report.contains("last words"),
            "{report}"
        );
        assert!(dir.path().join("n1/broker.log").exists());
    }
}
