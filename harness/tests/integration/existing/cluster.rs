//! A built-in cluster that shell commands can control, with broker ids that do not start at 1.

use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};

use plimsoll_kafka_client::messages::ClusterMetadata;
use plimsoll_kafka_client::{Bootstrap, ConnectionContext, RemoteCluster};
use tempfile::TempDir;

use super::run::Run;
use crate::binary::{PLIMSOLL, plimsoll_command};
use crate::fixtures::fixture_path;
use crate::wait::eventually;

pub const BROKERS: [u16; 3] = [0, 42, 1001];
/// A broker that a test may add.
pub const SPARE: u16 = 7;
const CONTROLLER: u16 = 900;

pub struct Cluster {
    dir: TempDir,
    subnet: String,
}

impl Cluster {
    pub fn start() -> Cluster {
        static NEXT_SUBNET: AtomicU8 = AtomicU8::new(0);
        let number = 200 + NEXT_SUBNET.fetch_add(1, Ordering::Relaxed);
        let cluster = Cluster {
            dir: TempDir::new().unwrap(),
            subnet: format!("127.{}.{number}", std::process::id() % 200 + 20),
        };
        std::os::unix::fs::symlink(PLIMSOLL, cluster.path().join("plimsoll")).unwrap();
        std::fs::write(
            cluster.path().join("controller"),
            format!("{}.9", cluster.subnet),
        )
        .unwrap();
        cluster.start_at(CONTROLLER, 9);
        BROKERS
            .into_iter()
            .zip(1..)
            .for_each(|(id, host)| cluster.start_at(id, host));
        cluster.wait_for_brokers(3);
        cluster
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the start of a shell command that controls a node.
    pub fn script(&self) -> String {
        node_script(self.path())
    }

    pub fn node(&self, id: u16, action: &str) {
        let command = format!("{} {id} {action}", self.script());
        assert!(
            Command::new("sh")
                .args(["-c", &command])
                .status()
                .unwrap()
                .success()
        );
    }

    /// Starts a node at the subnet's address number `host`.
    pub fn start_at(&self, id: u16, host: u8) {
        self.node(id, &format!("start {}.{host}", self.subnet));
    }

    /// The first address has no broker.
    fn bootstrap(&self) -> String {
        format!("{0}.99:9092,{0}.1:9092,{0}.2:9092,{0}.3:9092", self.subnet)
    }

    /// Returns the metadata, unless a listed broker is down.
    pub fn describe(&self) -> Option<ClusterMetadata> {
        let bootstrap = Bootstrap::parse(&self.bootstrap()).unwrap();
        let remote = RemoteCluster::connect(&bootstrap, ConnectionContext::default());
        remote.ok()?.describe().ok()
    }

    pub fn wait_for_brokers(&self, count: usize) {
        eventually("the brokers", || {
            self.describe()
                .is_some_and(|metadata| metadata.brokers.len() == count)
        });
    }

    pub fn wait_for_topics(&self, names: &[&str]) {
        eventually("the topics", || {
            self.describe()
                .is_some_and(|metadata| metadata.topics.keys().eq(names))
        });
    }

    /// Returns a `plimsoll` command with a private state directory.
    pub fn command(&self, line: &str) -> Command {
        let mut command = plimsoll_command(self.path(), line);
        command.env("XDG_STATE_HOME", self.path().join("state"));
        command
    }

    pub fn test(&self, options: &str) -> Command {
        self.command(&format!(
            "watch --bootstrap-server {} {options}",
            self.bootstrap()
        ))
    }

    pub fn spawn(&self, name: &str, options: &str) -> Run {
        Run::start(self.test(options), self.path().join(name))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for id in BROKERS.into_iter().chain([SPARE, CONTROLLER]) {
            self.node(id, "KILL");
        }
    }
}

pub fn node_script(dir: &Path) -> String {
    let script = fixture_path("scripts/existing_broker.sh");
    format!("sh {} {}", script.display(), dir.display())
}
