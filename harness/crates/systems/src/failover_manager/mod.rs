//! Automatic failover for PostgreSQL, which does not provide it.
//!
//! The manager polls every server from the harness's network namespace, which is never partitioned.
//! It writes the elected primary's address to a file in each node directory. The script in
//! `systems/postgresql.toml` watches that file and promotes or reconfigures its server.

mod leader_election;
mod status_poller;

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plimsoll_engine::system::Node;
use plimsoll_nemesis::inject::Target;

use self::leader_election::{ElectionRules, LeaderElection, StatusSample};
use self::status_poller::StatusPoller;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Exceeds the time between a node's script reading the `leader` file and starting a server.
const FENCE_DURATION: Duration = Duration::from_millis(200);
const FENCE_INTERVAL: Duration = Duration::from_millis(20);

/// The configuration of the failover manager.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FailoverConfig {
    /// The servers in node order. The first is the initial primary.
    pub servers: Vec<ManagedServer>,
    /// How long the primary may be unresponsive before it is replaced.
    pub timeout: Duration,
    /// Whether the old primary is killed before a standby is promoted. Without fencing, it keeps
    /// running until its script notices the new primary.
    pub fencing: bool,
    /// Number of standbys that must respond before the most up-to-date one is promoted.
    pub standbys: usize,
}

/// A server that the failover manager monitors.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ManagedServer {
    /// The address for client connections.
    pub addr: SocketAddr,
    /// The node directory.
    pub dir: PathBuf,
}

/// A running failover manager. Dropping it stops its threads.
pub(crate) struct FailoverManager {
    /// Dropping these senders stops the threads.
    stop_senders: Vec<Sender<()>>,
    threads: Vec<JoinHandle<()>>,
}

type LatestSample = Arc<Mutex<Option<StatusSample>>>;

impl FailoverManager {
    /// Starts an election thread and one polling thread per server, so that a hung server does not
    /// delay the others.
    ///
    /// # Errors
    /// If a thread cannot be spawned.
    pub(crate) fn start(config: &FailoverConfig, nodes: Vec<Node>) -> io::Result<FailoverManager> {
        let started = Instant::now();
        let mut manager = FailoverManager {
            stop_senders: Vec::new(),
            threads: Vec::new(),
        };
        let mut all = Vec::new();
        for server in &config.servers {
            let sample = LatestSample::default();
            all.push(Arc::clone(&sample));
            let status_poller = StatusPoller::new(server.addr, config.timeout);
            manager.spawn(move |stop| watch(status_poller, &sample, started, stop))?;
        }
        let rules = ElectionRules {
            timeout_ms: milliseconds(config.timeout),
            standbys: config.standbys,
        };
        let failover = FailoverLoop {
            leader_election: LeaderElection::new(rules, config.servers.len()),
            config: config.clone(),
            nodes,
        };
        manager.spawn(move |stop| failover.run(&all, started, stop))?;
        Ok(manager)
    }

    fn spawn(&mut self, work: impl FnOnce(&Receiver<()>) + Send + 'static) -> io::Result<()> {
        let (sender, stop) = channel();
        let thread = thread::Builder::new().name("keeper".to_owned());
        self.threads.push(thread.spawn(move || work(&stop))?);
        self.stop_senders.push(sender);
        Ok(())
    }
}

impl Drop for FailoverManager {
    fn drop(&mut self) {
        self.stop_senders.clear();
        for thread in self.threads.drain(..) {
            // A thread that panicked has also stopped.
            let _ = thread.join();
        }
    }
}

fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Sleeps for one poll interval. Returns `false` on shutdown.
fn wait_for_next_poll(stop: &Receiver<()>) -> bool {
    stop.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout)
}

fn watch(
    mut status_poller: StatusPoller,
    sample: &LatestSample,
    started: Instant,
    stop: &Receiver<()>,
) {
    while wait_for_next_poll(stop) {
        // Take the timestamp first, so that a slow response counts as stale.
        let at_ms = milliseconds(started.elapsed());
        if let Ok(status) = status_poller.poll() {
            let now = StatusSample { at_ms, status };
            *sample.lock().unwrap_or_else(PoisonError::into_inner) = Some(now);
        }
    }
}

/// Runs elections and applies their results.
struct FailoverLoop {
    leader_election: LeaderElection,
    config: FailoverConfig,
    nodes: Vec<Node>,
}

impl FailoverLoop {
    fn run(mut self, all: &[LatestSample], started: Instant, stop: &Receiver<()>) {
        while wait_for_next_poll(stop) {
            let last =
                |sample: &LatestSample| *sample.lock().unwrap_or_else(PoisonError::into_inner);
            let samples: Vec<Option<StatusSample>> = all.iter().map(last).collect();
            let now_ms = milliseconds(started.elapsed());
            let old = self.leader_election.leader();
            if let Some(next) = self.leader_election.elect(now_ms, &samples) {
                self.log(&format!(
                    "{} is unresponsive; promoting {}",
                    self.name(old),
                    self.name(next)
                ));
                self.fail_over(old, next);
            }
            for stuck in self.leader_election.stuck(now_ms, &samples) {
                self.log(&format!(
                    "{} is not replicating; reinitializing it from the primary",
                    self.name(stuck)
                ));
                self.write(stuck, "again", "");
            }
        }
    }

    /// Notifies the new primary last, so that with fencing there are never two primaries.
    fn fail_over(&self, old: usize, next: usize) {
        let Some(leader) = self.config.servers.get(next) else {
            return;
        };
        let leader = leader.addr.ip().to_string();
        let others = (0..self.config.servers.len()).filter(|server| *server != next);
        others.for_each(|server| self.write(server, "leader", &leader));
        if self.config.fencing
            && let Some(node) = self.nodes.get(old)
        {
            fence(node);
        }
        self.write(next, "leader", &leader);
    }

    fn name(&self, server: usize) -> &str {
        self.nodes
            .get(server)
            .map_or("unknown node", |node| &node.spec().name)
    }

    /// Atomically replaces a file in a node directory.
    fn write(&self, server: usize, file: &str, text: &str) {
        let Some(server) = self.config.servers.get(server) else {
            return;
        };
        let path = server.dir.join(file);
        let new = server.dir.join(format!(".{file}"));
        let written = fs::write(&new, format!("{text}\n")).and_then(|()| fs::rename(&new, &path));
        if let Err(error) = written {
            self.log(&format!("cannot write {}: {error}", path.display()));
        }
    }

    /// Appends a line to `keeper.log`, next to the node directories.
    fn log(&self, message: &str) {
        tracing::info!("{message}");
        let dir = self
            .config
            .servers
            .first()
            .and_then(|server| server.dir.parent());
        let path = dir.unwrap_or(Path::new(".")).join("keeper.log");
        let file = OpenOptions::new().create(true).append(true).open(path);
        let now = humantime::format_rfc3339_millis(SystemTime::now());
        // The log is informational, so write errors are ignored.
        let _ = file.and_then(|mut file| writeln!(file, "{now} {message}"));
    }
}

/// Kills a node's PostgreSQL processes, even if paused, and leaves their script running.
fn fence(node: &Node) {
    let started = Instant::now();
    while started.elapsed() < FENCE_DURATION {
        for pid in node.pids().into_iter().filter(|pid| is_server(*pid)) {
            // The process may already have exited.
            let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
        }
        thread::sleep(FENCE_INTERVAL);
    }
}

fn is_server(pid: i32) -> bool {
    let name = fs::read_to_string(format!("/proc/{pid}/comm"));
    name.is_ok_and(|name| name.trim_end() == "postgres")
}
