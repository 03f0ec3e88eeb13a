//! Decides how many incidents run at once. They mostly wait.
//!
//! If clients have to wait until all nodes have restarted, their downtime depends on the CPU. So unless the
//! machine has cores to spare, an incident that stops all nodes runs alone, and so does every incident of a
//! cluster with fewer than three nodes. So does `broker-crash` in an audit with reruns, because it measures
//! the latency that a fix costs.

use std::time::{Duration, Instant};

use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_clusters::{CopyPlan, capabilities};
use plimsoll_spec::options::{Isolation, Options};
use procfs_core::{FromRead, Uptime};

use super::catalog::Catalog;
use plimsoll_driver::progress::Pace;
use plimsoll_driver::{default_jobs, millis};

/// The most incidents at once, however little CPU time they need.
const JOBS_MAX: usize = 6;
/// The most brokers and controllers for each core. With more, one that restarts slows the others.
const SERVERS_PER_CORE: usize = 3;
/// The cores that a JVM keeps busy while it starts: one runs it, and one compiles.
const CORES_PER_START: usize = 2;
/// The fewest servers of which a majority outlives a failure.
const FAILOVER_SERVERS_MIN: u64 = 3;
/// If the machine can start fewer clusters than this at full speed at once, it counts as crowded.
/// It is then faster to run more clusters than that, and to run the timing-sensitive incidents
/// alone.
const UNDISTURBED_JOBS_MIN: usize = 3;
/// The default heap of the published images, and what a JVM needs besides.
const SERVER_MEMORY_BYTES: u64 = 1400 << 20;
const SAMPLE_TIME: Duration = Duration::from_millis(300);

/// How the runs of an audit share the machine.
pub(crate) struct Sharing {
    pub pace: Pace,
    /// Whether the machine is too small for the nodes of two clusters to start at full speed. A latency, or a
    /// downtime that lasts until all nodes have restarted, must then be measured alone.
    pub is_crowded: bool,
}

impl Sharing {
    /// Decides for an audit with these `options`. `copy` is that of a compose project.
    pub(crate) fn new(
        options: &Options,
        copy: Option<&CopyPlan>,
        control_runs: Option<&ControlRuns>,
    ) -> Self {
        match kafka_servers(options, copy) {
            Some(servers) => Self::for_kafka(servers, default_jobs(true)),
            None => Self {
                pace: Pace::unlimited(for_application(options, control_runs)),
                is_crowded: false,
            },
        }
    }

    /// Decides for clusters of this many brokers and controllers.
    fn for_kafka(servers: u64, cores: usize) -> Self {
        let pace = |jobs: usize| Pace {
            cluster_memory_bytes: Some(servers * SERVER_MEMORY_BYTES),
            ..Pace::unlimited(jobs.clamp(1, JOBS_MAX))
        };
        let undisturbed = cores / (CORES_PER_START * servers as usize);
        // Without a failover, every downtime is that of a restart.
        let is_crowded = servers >= FAILOVER_SERVERS_MIN && undisturbed < UNDISTURBED_JOBS_MIN;
        let jobs = if is_crowded {
            cores * SERVERS_PER_CORE / servers as usize
        } else {
            undisturbed
        };
        Self {
            pace: pace(jobs),
            is_crowded,
        }
    }
}

/// Returns the number of brokers and controllers, if the subject is a Kafka cluster of which several can run
/// side by side.
fn kafka_servers(options: &Options, copy: Option<&CopyPlan>) -> Option<u64> {
    if !Catalog::of(options).tests_settings {
        return None;
    }
    if let Some(copy) = copy {
        return copy
            .allows_parallel_copies()
            .then_some(copy.kafka_count().max(1));
    }
    let is_separate =
        options.system.properties.kafka.is_some() && options.isolation == Isolation::Namespaces;
    is_separate.then_some(u64::from(options.nodes + options.controllers))
}

/// Returns the number of runs that fit into the idle CPU time, if the runs share no state.
fn for_application(options: &Options, control_runs: Option<&ControlRuns>) -> usize {
    let is_separate = options.is_self_contained() && !capabilities(options).is_discovered;
    let control_runs =
        control_runs.filter(|control_runs| is_separate && control_runs.has_namespaces);
    let run_percent = control_runs.and_then(|control_runs| control_runs.cpu_percent);
    let jobs = run_percent.and_then(|percent| Some(fitting(percent, idle_percent()?)));
    jobs.unwrap_or(1)
}

/// Both arguments are in percent of one core.
fn fitting(run_percent: u64, idle_percent: u64) -> usize {
    let jobs = usize::try_from(idle_percent / run_percent.max(1)).unwrap_or(JOBS_MAX);
    jobs.clamp(1, JOBS_MAX)
}

/// Measures the CPU time that nothing uses, in percent of one core.
fn idle_percent() -> Option<u64> {
    let start = Instant::now();
    let before_ms = idle_ms()?;
    std::thread::sleep(SAMPLE_TIME);
    let percent = 100 * idle_ms()?.saturating_sub(before_ms) / millis(start.elapsed());
    // A container sees the idle time of its host, but may be limited to fewer cores.
    Some(percent.min(100 * default_jobs(true) as u64))
}

/// Returns the sum of the idle time of all cores.
fn idle_ms() -> Option<u64> {
    let uptime = Uptime::from_file("/proc/uptime").ok()?;
    Some(millis(uptime.idle_duration()))
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::Overrides;

    use super::*;

    #[test]
    fn no_cluster_slows_a_restart_that_clients_wait_for() {
        for (servers, cores, jobs, is_crowded) in [
            (1, 2, 1, false),
            (1, 8, 4, false),
            (3, 2, 2, true),
            (3, 32, 5, false),
        ] {
            let sharing = Sharing::for_kafka(servers, cores);
            let found = (sharing.pace.jobs, sharing.is_crowded);
            assert_eq!(found, (jobs, is_crowded), "{servers} on {cores} cores");
        }
    }

    #[test]
    fn a_busy_machine_or_a_heavy_application_gets_one_run_at_a_time() {
        let jobs =
            [(40, 200), (40, 10), (150, 200), (1, 6400)].map(|(run, idle)| fitting(run, idle));
        assert_eq!(jobs, [5, 1, 1, JOBS_MAX]);
    }

    #[test]
    fn runs_that_may_share_state_never_overlap() {
        let control_runs = ControlRuns {
            cpu_percent: Some(0),
            has_namespaces: true,
            ..ControlRuns::default()
        };
        for shared in [
            "setup-command=y",
            "app-forward=5432",
            "input-command=y",
            "output-command=y",
        ] {
            let setup: Overrides = format!("app=x {shared}").parse().unwrap();
            assert!(!setup.options().is_self_contained(), "{shared}");
            assert_eq!(for_application(&setup.options(), Some(&control_runs)), 1);
        }
    }
}
