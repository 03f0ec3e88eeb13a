//! A client of a watched cluster that shares no code with plimsoll, and so shows what really happened.

use std::fs;
use std::process::{Child, Command};
use std::time::Duration;

use nix::sys::signal::Signal;
use tempfile::NamedTempFile;

use super::kafka::Kafka;
use crate::binary::send_signal;
use crate::fixtures::fixture_path;
use crate::prerequisites::require_python;
use crate::wait::poll;

const TIMEOUT: Duration = Duration::from_secs(240);

/// A process of `steady_client.py`.
pub struct Client {
    child: Child,
    output: NamedTempFile,
}

impl Client {
    /// Starts it with `arguments` as the user `nobody`, and waits for its first record.
    pub fn start(kafka: &Kafka, arguments: &str) -> Client {
        let output = NamedTempFile::new().unwrap();
        let certificate = fixture_path("certificates/ca.pem");
        let child = Command::new(require_python("confluent_kafka"))
            .arg(fixture_path("scripts/steady_client.py"))
            .args(arguments.split(' '))
            .arg(format!("bootstrap.servers={}", kafka.address("bootstrap")))
            .arg(format!("ssl.ca.location={}", certificate.display()))
            .args(["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512"])
            .args(["sasl.username=nobody", "sasl.password=nobody-secret-43"])
            .args(["broker.address.family=v4", "log_level=0"])
            .stdout(output.reopen().unwrap())
            .spawn()
            .unwrap();
        let client = Client { child, output };
        let is_producer = arguments.starts_with("produce");
        client.wait_for(1, if is_producer { "acked" } else { "read" });
        client
    }

    /// Returns the rest of each line that starts with the word `event`.
    pub fn events(&self, event: &str) -> Vec<String> {
        let output = fs::read_to_string(self.output.path()).unwrap();
        let lines = output.lines().filter_map(|line| line.strip_prefix(event));
        lines.map(|rest| rest.trim().to_owned()).collect()
    }

    /// Returns the offsets that it has read, or that were acknowledged to it.
    pub fn offsets(&self) -> Vec<u64> {
        let offsets = [self.events("read"), self.events("acked")].concat();
        offsets
            .iter()
            .map(|offset| offset.parse().unwrap())
            .collect()
    }

    /// Waits for `count` more lines of an `event`.
    #[track_caller]
    pub fn wait_for(&self, count: usize, event: &str) {
        let goal = self.events(event).len() + count;
        let is_met = poll(TIMEOUT, Duration::from_millis(100), || {
            self.events(event).len() >= goal
        });
        assert!(is_met, "timed out waiting for {count} lines of `{event}`");
    }

    /// Lets it commit, leave its group and exit.
    pub fn stop(&mut self) {
        send_signal(&self.child, Signal::SIGTERM);
        assert!(self.child.wait().unwrap().success());
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
