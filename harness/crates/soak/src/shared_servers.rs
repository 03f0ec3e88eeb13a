//! The servers that the tiny runs of a soak share, because they take longer to start than such a run lasts.
//!
//! They are the warm broker, and the JVM of Java clients. The repeats and the shrinking of a tiny run's finding
//! use them too. So does a run of a suite or of a repeated test, if it has one Kafka node, `--isolation none` and
//! only request faults. A run with another version or other broker settings gets a further warm broker.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use anyhow::{anyhow, ensure};
use plimsoll_clusters::WarmBroker;
use plimsoll_engine::mutex::lock;
use plimsoll_run::{Deadline, Job};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Options;
use plimsoll_systems::client_library::{AdapterProgram, SharedAdapter, SharedAddress};

use plimsoll_driver::{ChildRun, run_child_job};

/// Starts each server when a run first needs it, and again if it has failed. Dropping this stops them all.
pub(crate) struct SharedServers {
    dir: PathBuf,
    /// There is more than one if runs need different versions or settings, as a replay or a suite can.
    brokers: Mutex<Vec<Arc<WarmBroker>>>,
    starts: AtomicU64,
    /// By system and client. It is `None` for a library whose clients start quickly by themselves.
    adapters: Mutex<BTreeMap<String, Option<SharedAdapter>>>,
}

impl SharedServers {
    /// Returns servers that will keep their files in `dir`.
    pub(crate) fn new(dir: &Path) -> Self {
        Self {
            dir: dir.to_owned(),
            brokers: Mutex::default(),
            starts: AtomicU64::new(0),
            adapters: Mutex::default(),
        }
    }

    /// Runs the only test of `job` in a child process, on the shared servers if it can share them.
    pub(crate) fn run(&self, mut job: Job, interrupted: &AtomicBool) -> ChildRun {
        let is_interrupted = || interrupted.load(Ordering::Relaxed);
        let Some(spec) = job.tests.first().filter(|spec| WarmBroker::can_serve(spec)) else {
            return run_child_job(job, &is_interrupted);
        };
        job.shared_adapter = self.adapter(spec.options());
        let is_too_late =
            || is_interrupted() || job.deadline.is_some_and(Deadline::has_stopped_tests);
        let broker = match self.broker(spec, &is_too_late) {
            Ok(broker) => broker,
            Err(error) => return ChildRun::failed(&error),
        };
        let child = broker.lend(|loan| {
            job.loan = Some(loan);
            run_child_job(job, &|| is_interrupted() || broker.failure().is_some())
        });
        // The run cannot see that the broker has exited, and would blame its clients.
        match broker.failure() {
            Some(reason) => ChildRun::failed(&anyhow!("the warm broker failed: {reason}")),
            None => child,
        }
    }

    /// Returns the process that runs the clients of `options`, if their library has one. After an error, the run
    /// starts its own clients, and reports what is wrong with them.
    fn adapter(&self, options: &Options) -> Option<SharedAddress> {
        // The version of the Java client can follow that of the brokers.
        let key = format!("{} {}", options.system, options.client);
        let mut adapters = lock(&self.adapters);
        adapters.retain(|_, adapter| adapter.as_mut().is_none_or(SharedAdapter::is_running));
        let adapter = adapters.entry(key).or_insert_with(|| {
            let (home, version) = (
                options.kafka_home.as_deref(),
                options.system.kafka_version(),
            );
            let program = AdapterProgram::find(&options.client, home, version).ok()??;
            SharedAdapter::start(&program).ok()?
        });
        adapter.as_ref().map(SharedAdapter::address)
    }

    /// Returns a healthy broker for `spec`. Other runs wait while it starts.
    fn broker(
        &self,
        spec: &RunSpec,
        is_too_late: &dyn Fn() -> bool,
    ) -> anyhow::Result<Arc<WarmBroker>> {
        let mut brokers = lock(&self.brokers);
        brokers.retain(|broker| broker.failure().is_none());
        if let Some(broker) = brokers.iter().find(|broker| broker.matches(spec)) {
            return Ok(Arc::clone(broker));
        }
        // Otherwise each run that has waited for a failed start would try another.
        ensure!(
            !is_too_late(),
            "the soak ended before its broker had started"
        );
        drop_unused(&mut brokers);
        let number = self.starts.fetch_add(1, Ordering::Relaxed) + 1;
        let dir = self.dir.join(format!("broker-{number}"));
        let broker = Arc::new(WarmBroker::start(spec, &dir)?);
        brokers.push(Arc::clone(&broker));
        Ok(broker)
    }
}

/// Drops the servers that no run is using, because each would otherwise keep its memory until the soak
/// ends. The first stays, since most runs of a search need that one.
fn drop_unused<T>(servers: &mut Vec<Arc<T>>) {
    let mut others = servers.split_off(servers.len().min(1));
    others.retain(|server| Arc::strong_count(server) > 1);
    servers.append(&mut others);
}

#[cfg(test)]
#[test]
fn only_the_first_server_and_those_in_use_are_kept() {
    let in_use = Arc::new(3);
    let mut servers = vec![Arc::new(1), Arc::new(2), Arc::clone(&in_use)];
    drop_unused(&mut servers);
    assert_eq!(servers, [Arc::new(1), in_use]);
}
