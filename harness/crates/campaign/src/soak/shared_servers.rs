//! The servers that the tiny runs of a soak share, because they take longer to start than such a run lasts.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use anyhow::anyhow;
use plimsoll_clusters::WarmBroker;
use plimsoll_engine::mutex::lock;
use plimsoll_run::Job;
use plimsoll_spec::RunSpec;

use crate::driver::{ChildRun, run_child_job};

/// Starts each server when a run first needs it, and again if it has failed. Dropping this stops them all.
pub(crate) struct SharedServers {
    dir: PathBuf,
    /// There is more than one only if a finding is repeated on another version.
    brokers: Mutex<Vec<Arc<WarmBroker>>>,
    starts: AtomicU64,
}

impl SharedServers {
    /// Returns servers that will keep their files in `dir`.
    pub(crate) fn new(dir: &Path) -> Self {
        Self {
            dir: dir.to_owned(),
            brokers: Mutex::default(),
            starts: AtomicU64::new(0),
        }
    }

    /// Runs `spec` in a child process, on the shared servers if it can share them.
    pub(crate) fn run(&self, spec: RunSpec, interrupted: &AtomicBool) -> ChildRun {
        if !WarmBroker::can_serve(&spec) {
            return run_child_job(Job::new(vec![spec]), interrupted);
        }
        let broker = match self.broker(&spec) {
            Ok(broker) => broker,
            Err(error) => return ChildRun::failed(&error),
        };
        let child = broker.lend(|loan| {
            let mut job = Job::new(vec![spec]);
            job.loan = Some(loan);
            run_child_job(job, interrupted)
        });
        // The run cannot see that, and would blame its clients.
        match broker.failure() {
            Some(reason) => ChildRun::failed(&anyhow!("the shared broker failed: {reason}")),
            None => child,
        }
    }

    /// Returns a healthy broker for `spec`. Other runs wait while it starts.
    fn broker(&self, spec: &RunSpec) -> anyhow::Result<Arc<WarmBroker>> {
        let mut brokers = lock(&self.brokers);
        brokers.retain(|broker| broker.failure().is_none());
        if let Some(broker) = brokers.iter().find(|broker| broker.matches(spec)) {
            return Ok(Arc::clone(broker));
        }
        let number = self.starts.fetch_add(1, Ordering::Relaxed) + 1;
        let dir = self.dir.join(format!("broker-{number}"));
        let broker = Arc::new(WarmBroker::start(spec, &dir)?);
        brokers.push(Arc::clone(&broker));
        Ok(broker)
    }
}
