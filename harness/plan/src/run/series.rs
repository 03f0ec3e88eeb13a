//! Runs several tests on one cluster, to start it only once.
//!
//! Each test has its own topic, run directory and verdict. The series ends after a test that does
//! not prove the cluster healthy, and the caller starts a new cluster for the remaining tests.

use std::borrow::Cow;
use std::time::Instant;

use plimsoll_engine::exit::Exit;
use plimsoll_engine::system::NodeSet;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_systems::{Description, Protocol};
use plimsoll_workloads::WorkloadChoice;

use super::effective::EffectiveConfig;
use super::extensions::Extensions;
use super::plan::Plan;
use super::{RunResources, conclude, failure, run_session, start_nodes};
use crate::settings::Overrides;
use crate::test_config::TestConfig;

/// The options that may differ between the tests of a series.
const PER_TEST: [&str; 2] = ["scenario", "seed"];

/// The parts of a test that depend on how its cluster was started.
pub(super) trait SharedCluster {
    /// Checks the options of a later test against the cluster, and fills in what it determines.
    fn adapt(&self, config: TestConfig) -> anyhow::Result<TestConfig>;

    /// Returns the nodes.
    fn nodes(&self) -> &NodeSet;

    /// Returns the nodes, and a new nemesis for the test's faults.
    fn resources(&self, plan: &Plan<'_>) -> anyhow::Result<RunResources<'_>>;

    /// Copies logs and other evidence from the running nodes to the test's directory.
    fn save_evidence(&self, plan: &Plan<'_>) -> anyhow::Result<()>;
}

/// Returns whether `next` can run on the cluster that was started for `first`.
pub fn can_share_cluster(first: &TestConfig, next: &TestConfig) -> bool {
    let options = &first.options;
    let shared = |config: &TestConfig| -> Overrides { config.overrides.clone().without(&PER_TEST) };
    let changes_cluster = |config: &TestConfig| {
        config.disturbs_clocks()
            || config.impairs_links()
            || config.has_fault(FaultKind::is_operation)
            || config.has_fault(FaultKind::affects_requests)
    };
    // Only this workload can start again under a new name, and needs no client instances.
    options.workload == WorkloadChoice::Log
        && !options.simulate
        && Description::load(&options.system).is_ok_and(|it| it.speaks == Protocol::Kafka)
        && shared(first) == shared(next)
        && first.uses_fuse() == next.uses_fuse()
        && !changes_cluster(first)
        && !changes_cluster(next)
}

/// Runs tests in order, for as long as the cluster recovers, and returns the exit code of the last
/// one that ran. Each must be able to [share the cluster](can_share_cluster) of the first.
///
/// # Errors
/// The same as [`test`](super::test). The tests before the one that failed have their verdicts.
pub fn test_series(first: &TestConfig, later: Vec<TestConfig>) -> anyhow::Result<Exit> {
    anyhow::ensure!(
        later.iter().all(|next| can_share_cluster(first, next)),
        "these tests cannot share a cluster"
    );
    let extensions = Extensions {
        later_tests: later,
        ..Extensions::default()
    };
    super::test_with(first, extensions)
}

/// Starts the nodes, and runs the test in `plan` followed by its later tests.
pub(super) fn run(plan: &mut Plan<'_>, cluster: &dyn SharedCluster) -> anyhow::Result<Exit> {
    let later = std::mem::take(&mut plan.extensions.later_tests);
    let topic = plan.options().topic.clone();
    let start = Instant::now();
    let _running =
        start_nodes(cluster.nodes()).map_err(|error| failure::report_failure(plan, error))?;
    let mut exit = run_one(plan, cluster, start)?;
    for (config, number) in later.iter().zip(2..) {
        // A valid verdict requires that every replica has recovered.
        if exit != Exit::Valid {
            break;
        }
        let overrides = config.overrides.clone();
        let renamed = overrides.with("topic", format!("{topic}{number}"));
        let mut next = cluster.adapt(TestConfig::resolve(&renamed)?)?;
        // The replay command starts a new cluster, so it needs no new topic.
        next.overrides.clone_from(&config.overrides);
        plan.begin_next(&next)?;
        exit = run_one(plan, cluster, Instant::now())?;
    }
    Ok(exit)
}

fn run_one(
    plan: &mut Plan<'_>,
    cluster: &dyn SharedCluster,
    start: Instant,
) -> anyhow::Result<Exit> {
    let mut run = || {
        plan.dir.write_json("test.json", &plan.test_json())?;
        let result = run_session(plan, cluster.resources(plan)?, start);
        let saved = cluster.save_evidence(plan);
        // The cause of a failed run matters more than its missing evidence.
        let result = result?;
        if result.failure.is_none() {
            saved?;
        }
        conclude::conclude(plan, result)
    };
    run().map_err(|error| failure::report_failure(plan, error))
}

impl Plan<'_> {
    /// Replaces the parts that belong to one test, and keeps those of the cluster.
    fn begin_next(&mut self, config: &TestConfig) -> anyhow::Result<()> {
        let config = super::library::prepare(config, &mut self.system)?;
        (self.seed, self.dir, self.started_utc) = self.extensions.begin_run(&config.options)?;
        self.config = Cow::Owned(config);
        self.effective = EffectiveConfig::default();
        Ok(())
    }
}
