//! One Apache Kafka broker that many short runs use at the same time.
//!
//! A broker takes longer to start than such a run lasts. Each run has its own proxy, and names of its own
//! for its topics, groups and transactional ids, so the runs cannot see each other.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use anyhow::Context;
use plimsoll_engine::exit::error_chain;
use plimsoll_engine::system::{Layout, NodeSet, RunningNodes};
use plimsoll_kafka_client::Admin;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Isolation, KAFKA_SESSION_MS, Key, Options};
use plimsoll_systems::ClusterSettings;

use super::settings::cluster_settings;
use super::temporary_dir::TemporaryDir;
use crate::info::ClusterInfo;
use crate::loan::BrokerLoan;
use crate::system::ResolvedSystem;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A running broker. Dropping it stops the broker and removes its files.
pub struct WarmBroker {
    /// The options that it was started for.
    options: Options,
    layout: Layout,
    nodes: NodeSet,
    dir: TemporaryDir,
    loans: AtomicU64,
    /// The first reason for which it is no longer usable.
    failure: Arc<OnceLock<String>>,
    /// Takes the numbers of the loans that have ended. The thread ends when this is dropped.
    ended: Option<Sender<u64>>,
    thread: Option<JoinHandle<()>>,
}

impl WarmBroker {
    /// Returns whether the run of `spec` leaves its broker as it found it, and so can share it.
    pub fn can_serve(spec: &RunSpec) -> bool {
        let options = spec.options();
        options.system.properties.kafka.is_some()
            && options.isolation == Isolation::None
            && options.nodes == 1
            && !options.workload.properties().has_user_clients
            && !spec.is_set(Key::Topic)
            && !spec.is_set(Key::Output)
            && spec.faults().affect_only_requests()
    }

    /// Starts the broker that `spec` would start, and waits until it serves. Its files are in `dir`,
    /// unless `PLIMSOLL_DATA` is set.
    ///
    /// # Errors
    /// If Kafka cannot be installed or does not start.
    pub fn start(spec: &RunSpec, dir: &Path) -> anyhow::Result<Self> {
        let dir = match TemporaryDir::outside_results()? {
            Some(outside) => outside,
            None => TemporaryDir::at(dir)?,
        };
        let (report_start, started) = channel();
        let (ended, ended_loans) = channel();
        let failure = Arc::new(OnceLock::new());
        let owner = Owner {
            spec: spec.clone(),
            dir: dir.path().to_owned(),
            ended_loans,
            failure: Arc::clone(&failure),
        };
        let thread = Builder::new()
            .name("warm broker".to_owned())
            .spawn(move || owner.run(&report_start))?;
        let Ok((layout, nodes)) = started.recv() else {
            let reason = failure.get().map_or("its thread panicked", String::as_str);
            anyhow::bail!("the warm broker did not start: {reason}");
        };
        Ok(Self {
            options: spec.options().clone(),
            layout,
            nodes,
            dir,
            loans: AtomicU64::new(0),
            failure,
            ended: Some(ended),
            thread: Some(thread),
        })
    }

    /// Returns whether the run of `spec` would start a broker with the same settings.
    pub fn matches(&self, spec: &RunSpec) -> bool {
        let (own, other) = (&self.options, spec.options());
        own.system == other.system
            && own.kafka_home == other.kafka_home
            && own.controllers == other.controllers
            && own.elr == other.elr
            && cluster_settings(own, false) == cluster_settings(other, false)
    }

    /// Calls `run` with a new loan, and deletes the topics of that loan soon afterward.
    pub fn lend<T>(&self, run: impl FnOnce(BrokerLoan) -> T) -> T {
        let number = self.loans.fetch_add(1, Ordering::Relaxed) + 1;
        let result = run(BrokerLoan::new(number, &self.layout, self.dir.path()));
        if let Some(ended) = &self.ended {
            // The receiver is gone only if the broker has failed.
            let _ = ended.send(number);
        }
        result
    }

    /// Says why the broker is no longer usable, if it is not. The runs that used it then have no verdict.
    pub fn failure(&self) -> Option<String> {
        // Store the exit now, because `unexpected_exit` no longer reports it once the owner thread
        // has stopped the nodes.
        if let Some(exit) = self.nodes.unexpected_exit() {
            self.failure.get_or_init(|| exit);
        }
        self.failure.get().cloned()
    }
}

impl Drop for WarmBroker {
    fn drop(&mut self) {
        self.ended = None;
        if let Some(thread) = self.thread.take() {
            // A panic has been printed already.
            let _ = thread.join();
        }
    }
}

/// The thread that owns the broker's processes, and removes what the runs leave on it.
struct Owner {
    spec: RunSpec,
    dir: PathBuf,
    ended_loans: Receiver<u64>,
    failure: Arc<OnceLock<String>>,
}

impl Owner {
    /// Starts the broker, and serves its loans until it fails or is no longer needed.
    ///
    /// A failure is recorded while the nodes and `report_start` still exist. Otherwise another thread could
    /// see the broker stop, find no failure, and take it for healthy.
    fn run(&self, report_start: &Sender<(Layout, NodeSet)>) {
        let fail = |error: anyhow::Error| {
            self.failure.get_or_init(|| error_chain(&error));
        };
        match self.start_nodes() {
            Ok((info, running)) => self
                .serve(&info, running.nodes(), report_start)
                .unwrap_or_else(fail),
            Err(error) => fail(error),
        }
    }

    fn serve(
        &self,
        info: &ClusterInfo,
        nodes: &NodeSet,
        report_start: &Sender<(Layout, NodeSet)>,
    ) -> anyhow::Result<()> {
        let start_limit = Duration::from_millis(info.system.description.start_limit.ms);
        let (addresses, names) = (info.admin_addresses(), info.layout.names());
        let topic = &self.spec.options().topic;
        let mut admin = Admin::new(nodes, addresses, names, topic, start_limit)?;
        let broker = info.layout.nodes.first().context("there is no broker")?;
        admin.await_broker(0, broker.id)?;
        // The caller waits for this message.
        let _ = report_start.send((info.layout.clone(), nodes.clone()));
        loop {
            nodes.trim_log_files();
            let mut ended = match self.ended_loans.recv_timeout(CHECK_INTERVAL) {
                Ok(number) => BTreeSet::from([number]),
                Err(RecvTimeoutError::Timeout) => continue,
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            };
            ended.extend(self.ended_loans.try_iter());
            // Some libraries ask for the metadata of all topics, and would get slower with every run.
            admin.delete_topics(|topic| {
                BrokerLoan::number_of(topic).is_some_and(|number| ended.contains(&number))
            })?;
        }
    }

    fn start_nodes(&self) -> anyhow::Result<(ClusterInfo, RunningNodes)> {
        let options = self.spec.options();
        let resolved = ResolvedSystem::find(options, None)?;
        let layout = self.spec.faults().layout(options).in_dir(&self.dir);
        let layout = layout.on_loopback(&resolved.description.ports)?;
        let settings = ClusterSettings {
            elr: resolved.elr,
            version: resolved.version.clone(),
            ..warm_settings(&self.spec)
        };
        let system = resolved.instantiate(&layout, &settings, self.dir.clone());
        let running = NodeSet::new(&system, &layout, None, &self.dir)?.start_all()?;
        let capabilities = super::capabilities(options);
        let info = ClusterInfo::new(resolved, layout, super::LOOPBACK, capabilities);
        Ok((info, running))
    }
}

/// Returns the settings of the broker for runs like that of `spec`.
///
/// plimsoll shortens the session for quick failovers, which a sole broker never has. After a hiccup of the
/// machine, a short session would only take the leaders away from dozens of runs.
fn warm_settings(spec: &RunSpec) -> ClusterSettings {
    let mut settings = cluster_settings(spec.options(), false);
    // A run refuses a broker that contradicts its options.
    if !spec.is_set(Key::BrokerSessionTimeout) {
        settings.session_timeout_ms = KAFKA_SESSION_MS;
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tiny_spec(options: &str) -> RunSpec {
        let tiny = "system=kafka nodes=1 replication-factor=1 isolation=none faults=drop-response";
        let given: plimsoll_spec::options::Overrides = tiny.parse().unwrap();
        crate::resolve(&given.with_all(&options.parse().unwrap())).unwrap()
    }

    fn can_serve(options: &str) -> bool {
        WarmBroker::can_serve(&tiny_spec(options))
    }

    #[test]
    fn its_session_is_the_default_of_kafka_unless_an_option_sets_it() {
        for (given, expected_ms) in [
            ("", 9000),
            ("broker-session-timeout=3s", 3000),
            ("broker-session-timeout=20s", 20_000),
        ] {
            let settings = warm_settings(&tiny_spec(given));
            assert_eq!(settings.session_timeout_ms, expected_ms);
        }
    }

    #[test]
    fn only_a_run_that_leaves_its_broker_alone_can_share_it() {
        for options in ["", "workload=txn client=franz-go", "partitions=9"] {
            assert!(can_serve(options), "{options}");
        }
        for options in [
            "faults=kill",
            "nodes=3",
            "isolation=namespaces",
            "system=builtin",
            "topic=orders",
        ] {
            assert!(!can_serve(options), "{options}");
        }
    }
}
