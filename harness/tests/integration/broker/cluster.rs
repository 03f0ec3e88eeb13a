//! Starts, stops and inspects broker processes. Each cluster has its own loopback subnet.

use std::fmt::Display;
use std::fs;
use std::net::TcpStream;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use nix::sys::signal::Signal;
use procfs_core::FromRead;
use procfs_core::process::{Stat, Status};
use serde_json::Value;
use tempfile::TempDir;

use super::wire::Producer;
use crate::binary::{PLIMSOLL, send_signal};
use crate::wait::{POLL_INTERVAL, poll};

/// Long enough for a slow, shared machine.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// A broker's listeners.
#[derive(Clone, Copy, Debug)]
pub enum Port {
    Client = 9092,
    Replication,
    Controller,
    Admin,
}

impl Port {
    pub const ALL: [Self; 4] = [
        Self::Client,
        Self::Replication,
        Self::Controller,
        Self::Admin,
    ];
}

/// Brokers with IDs from 1, which are killed on drop. Methods that take a topic use partition 0.
pub struct Cluster {
    dir: TempDir,
    subnet: String,
    brokers: Vec<Option<Child>>,
    /// Logs of processes that have since been restarted.
    earlier_logs: String,
}

impl Cluster {
    /// Starts three brokers and waits until they are up.
    pub fn start() -> Self {
        Self::with_nodes(3, &[])
    }

    /// Starts `count` brokers with extra arguments and waits until they are up.
    pub fn with_nodes(count: usize, args: &[&str]) -> Self {
        let mut cluster = Self::stopped(count);
        cluster.ids().for_each(|node| cluster.spawn(node, args));
        cluster.ids().for_each(|node| cluster.wait_until_up(node));
        cluster
    }

    /// Creates a cluster without starting its brokers.
    pub fn stopped(count: usize) -> Self {
        static NEXT_SUBNET: AtomicU8 = AtomicU8::new(1);
        let process = std::process::id() % 200 + 20;
        Self {
            dir: TempDir::new().unwrap(),
            subnet: format!(
                "127.{process}.{}",
                NEXT_SUBNET.fetch_add(1, Ordering::Relaxed)
            ),
            brokers: (0..count).map(|_| None).collect(),
            earlier_logs: String::new(),
        }
    }

    pub fn ids(&self) -> RangeInclusive<usize> {
        1..=self.brokers.len()
    }

    fn addr(&self, node: usize, port: Port) -> String {
        format!("{}.{node}:{}", self.subnet, port as u16)
    }

    fn process(&self, node: usize) -> &Child {
        self.brokers[node - 1].as_ref().unwrap()
    }

    /// Returns the value for `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        let addrs: Vec<_> = self
            .ids()
            .map(|node| self.addr(node, Port::Client))
            .collect();
        addrs.join(",")
    }

    /// Starts a broker on its existing data, without waiting for it.
    pub fn spawn(&mut self, node: usize, args: &[&str]) {
        let log = self.log(node);
        self.earlier_logs.push_str(&log);
        let voter = |id| format!("{id}@{}", self.addr(id, Port::Controller));
        let controllers: Vec<_> = self.ids().map(voter).collect();
        let child = Command::new(PLIMSOLL)
            .args(["broker", "--node-id", &node.to_string()])
            .args(["--listen", &self.addr(node, Port::Client)])
            .args(["--controllers", &controllers.join(",")])
            .arg("--data-dir")
            .arg(self.data_dir(node))
            .args(args)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(self.log_path(node)).unwrap())
            .spawn();
        self.brokers[node - 1] = Some(child.unwrap());
    }

    /// Sends SIGKILL and waits for the broker to exit.
    pub fn kill(&mut self, node: usize) {
        if let Some(mut child) = self.brokers[node - 1].take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    /// Performs a controlled shutdown.
    pub fn stop(&mut self, node: usize) {
        self.signal(node, Signal::SIGTERM);
        self.brokers[node - 1].take().unwrap().wait().unwrap();
    }

    /// Sends a signal. For SIGSTOP, which is asynchronous, waits until every thread has stopped.
    pub fn signal(&self, node: usize, signal: Signal) {
        send_signal(self.process(node), signal);
        if signal == Signal::SIGSTOP {
            self.wait_for("the broker to pause", || {
                is_stopped(self.process(node).id())
            });
        }
    }

    fn is_up(&self, node: usize) -> bool {
        let health = self.admin(node, "/health");
        health["registered"] == true && health["fenced"] == false
    }

    /// Waits until the broker is registered and unfenced.
    pub fn wait_until_up(&self, node: usize) {
        self.wait_for(&format!("broker {node} to start"), || self.is_up(node));
    }

    /// Waits until the broker is up or has exited, and returns whether it is up.
    pub fn starts_successfully(&mut self, node: usize) -> bool {
        let mut is_up = false;
        let is_decided = poll(TIMEOUT, POLL_INTERVAL, || {
            let status = self.brokers[node - 1].as_mut().unwrap().try_wait().unwrap();
            is_up = self.is_up(node);
            is_up || status.is_some()
        });
        assert!(
            is_decided,
            "broker {node} hangs during startup\n{}",
            self.logs()
        );
        is_up
    }

    /// Waits for a condition, and panics with the broker logs on timeout.
    #[track_caller]
    pub fn wait_for(&self, description: &str, condition: impl FnMut() -> bool) {
        let is_met = poll(TIMEOUT, POLL_INTERVAL, condition);
        assert!(
            is_met,
            "timed out waiting for {description}\n{}",
            self.logs()
        );
    }

    /// Waits until a node reports being the leader, and returns its ID.
    pub fn wait_for_leader(&self, topic: &str) -> usize {
        let mut leader = None;
        self.wait_for(&format!("a leader of {topic}"), || {
            leader = self
                .ids()
                .find(|node| self.replica(*node, topic)["role"] == "leader");
            leader.is_some()
        });
        leader.unwrap()
    }

    /// Returns the leader according to node 1's metadata.
    pub fn leader(&self, topic: &str) -> Option<usize> {
        let leader = self.replica(1, topic)["leader"].as_u64()?;
        usize::try_from(leader).ok().filter(|leader| *leader > 0)
    }

    /// Returns the state of a replica, or null if the node does not have it.
    pub fn replica(&self, node: usize, topic: &str) -> Value {
        let state = self.admin(node, "/replicas");
        let mut replicas = state["partitions"].as_array().into_iter().flatten();
        let found = replicas.find(|replica| replica["topic"] == topic && replica["partition"] == 0);
        found.cloned().unwrap_or_default()
    }

    pub fn log_end(&self, node: usize, topic: &str) -> Option<i64> {
        self.replica(node, topic)["leo"].as_i64()
    }

    /// Returns a replica's offsets and values, including uncommitted ones.
    pub fn records(&self, node: usize, topic: &str) -> Vec<(i64, String)> {
        let response = self.admin(node, &format!("/replicas/{topic}/0/records"));
        let records = response["records"].as_array().into_iter().flatten();
        let parse = |record: &Value| {
            Some((
                record["offset"].as_i64()?,
                record["value"].as_str()?.to_owned(),
            ))
        };
        records.filter_map(parse).collect()
    }

    pub fn values(&self, node: usize, topic: &str) -> Vec<String> {
        let records = self.records(node, topic).into_iter();
        records.map(|(_, value)| value).collect()
    }

    pub fn data_dir(&self, node: usize) -> PathBuf {
        self.dir.path().join(format!("n{node}"))
    }

    pub fn replica_dir(&self, node: usize, partition: &str) -> PathBuf {
        self.data_dir(node).join("partitions").join(partition)
    }

    pub fn has_replica_dir(&self, node: usize, partition: &str) -> bool {
        self.replica_dir(node, partition).exists()
    }

    fn log_path(&self, node: usize) -> PathBuf {
        self.data_dir(node).with_extension("log")
    }

    /// Returns a broker's stderr since its last start.
    pub fn log(&self, node: usize) -> String {
        fs::read_to_string(self.log_path(node)).unwrap_or_default()
    }

    /// Returns the tail of each broker's log.
    pub fn logs(&self) -> String {
        let tail = |node| {
            let log = self.log(node);
            let lines: Vec<&str> = log.lines().collect();
            let start = lines.len().saturating_sub(40);
            format!("--- n{node}\n{}\n", lines[start..].join("\n"))
        };
        self.ids().map(tail).collect()
    }

    pub fn has_panicked(&self) -> bool {
        self.earlier_logs.contains("panicked")
            || self.ids().any(|node| self.log(node).contains("panicked"))
    }

    /// Returns a memory field of `/proc/PID/status` in bytes.
    pub fn memory_bytes(&self, node: usize, field_kib: fn(&Status) -> Option<u64>) -> u64 {
        let status = Status::from_file(format!("/proc/{}/status", self.process(node).id()));
        field_kib(&status.unwrap()).unwrap() * 1024
    }

    fn try_connect(&self, node: usize, port: Port) -> std::io::Result<TcpStream> {
        let stream = TcpStream::connect(self.addr(node, port))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    pub fn connect(&self, node: usize, port: Port) -> TcpStream {
        self.try_connect(node, port).unwrap()
    }

    /// Connects a producer, waiting for the client port to open.
    pub fn producer(&self, node: usize) -> Producer {
        let mut stream = None;
        self.wait_for("the client port", || {
            stream = self.try_connect(node, Port::Client).ok();
            stream.is_some()
        });
        Producer(stream.unwrap())
    }

    /// Sends a GET to the admin port. Returns the body, or null without a response.
    pub fn admin(&self, node: usize, path: &str) -> Value {
        let response = http_request(self.addr(node, Port::Admin), "GET", path, &Value::Null);
        response.unwrap_or_default().1
    }

    /// Sends an HTTP request to the client port, and returns the status and body.
    pub fn http(
        &self,
        node: usize,
        method: &str,
        path: &str,
        body: &Value,
    ) -> Option<(u16, Value)> {
        http_request(self.addr(node, Port::Client), method, path, body)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.ids().for_each(|node| self.kill(node));
    }
}

/// Returns the segment files in a replica directory, in offset order.
pub fn segment_files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().flatten();
    let mut segments: Vec<PathBuf> = entries
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
        .collect();
    segments.sort();
    segments
}

/// Sends a request on a new connection, and returns the status and body.
fn http_request(
    addr: impl Display,
    method: &str,
    path: &str,
    body: &Value,
) -> Option<(u16, Value)> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let client = reqwest::Client::builder()
            .no_proxy()
            .timeout(TIMEOUT)
            .build()
            .unwrap();
        let mut request = client.request(method.parse().unwrap(), format!("http://{addr}{path}"));
        if !body.is_null() {
            request = request.json(body);
        }
        let response = request.send().await.ok()?;
        Some((response.status().as_u16(), response.json().await.ok()?))
    })
}

/// Returns whether every thread of a process is stopped.
fn is_stopped(pid: u32) -> bool {
    let tasks = fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    tasks
        .flatten()
        .all(|task| Stat::from_file(task.path().join("stat")).is_ok_and(|stat| stat.state == 'T'))
}
