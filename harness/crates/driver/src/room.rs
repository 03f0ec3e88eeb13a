//! Decides when a further cluster may start beside those that are running.
//!
//! A cluster needs much CPU time while its JVMs start, and little while a run waits for Kafka's timers. So one
//! starts only when the machine has just been idle, which also keeps two from starting at the same time.

use std::time::{Duration, Instant};

use procfs_core::{FromRead, Meminfo};

use super::load::LoadMeter;
use super::pool::default_jobs;

/// The idle CPU time that a further cluster needs, in cores.
const IDLE_CORES_MIN: f64 = 0.6;
/// The time after which the start of a cluster shows in the load.
const START_DELAY: Duration = Duration::from_secs(6);

/// Tracks whether the machine has enough idle CPU time and memory for another cluster.
pub(super) struct Room {
    cluster_memory_bytes: u64,
    meter: LoadMeter,
    last_start: Instant,
}

impl Room {
    /// Creates the room for clusters that each take this much memory.
    pub(super) fn new(cluster_memory_bytes: u64) -> Self {
        Self {
            cluster_memory_bytes,
            meter: LoadMeter::default(),
            last_start: Instant::now(),
        }
    }

    /// Notes that a cluster starts now.
    pub(super) fn take(&mut self) {
        *self = Self::new(self.cluster_memory_bytes);
    }

    /// Returns whether another cluster fits. The load is sampled on each call, so the caller must
    /// poll.
    pub(super) fn is_free(&mut self) -> bool {
        if self.last_start.elapsed() < START_DELAY {
            return false;
        }
        let Some(load) = self.meter.sample() else {
            return false;
        };
        let memory = Meminfo::from_file("/proc/meminfo").ok();
        let available_bytes = memory.and_then(|memory| memory.mem_available);
        load.idle_share * default_jobs(true) as f64 >= IDLE_CORES_MIN
            && available_bytes >= Some(self.cluster_memory_bytes)
    }
}
