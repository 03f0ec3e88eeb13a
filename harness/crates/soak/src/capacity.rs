//! Decides how many runs the machine carries at once.
//!
//! The cost of a run depends on the system, the library and what else the machine does, so it is not
//! predicted. The soak measures the load, and adapts to that.
//!
//! The machine is *overloaded* if its processors have almost no idle time, and many threads for each core
//! are ready to run. The number of tiny runs follows each measurement: it grows while there is idle time,
//! and falls during an overload. The number of clusters falls only after 30 seconds of overload, and grows
//! again after two minutes without. A lower limit never stops a run in progress.

use plimsoll_driver::load::Load;

/// With less idle time, a further run adds only delay.
const IDLE_SHARE_MIN: f64 = 0.05;
/// With no idle time and more runnable threads per core than this, requests are so late that timers
/// expire without a fault.
const THREADS_PER_CORE_MAX: f64 = 6.0;
/// The number of clusters changes only after this many consecutive two-second periods with, or
/// without, overload. That is longer than the load spike of a cluster's start.
const PERIODS_BEFORE_CHANGE: u32 = 15;

/// The two kinds of work in a soak, which have separate limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// Runs that have a cluster to themselves.
    Cluster,
    /// Tiny runs, which share a broker.
    Tiny,
}

/// The jobs of one lane.
#[derive(Clone, Copy, Debug)]
struct Slots {
    running: usize,
    limit: usize,
    min: usize,
    max: usize,
}

impl Slots {
    fn new(min: usize, limit: usize, max: usize) -> Self {
        Self {
            running: 0,
            limit: limit.min(max),
            min: min.min(max),
            max,
        }
    }

    fn is_full(&self) -> bool {
        self.running >= self.limit
    }

    fn set_limit(&mut self, limit: usize) {
        self.limit = limit.clamp(self.min, self.max);
    }
}

/// Returns the size of one change to a limit of `jobs`. It is proportional, so that a large machine
/// adapts as fast as a small one.
fn step(jobs: usize) -> usize {
    jobs.div_ceil(4)
}

/// The limits of a soak, and how much of them is in use.
#[derive(Debug)]
pub(crate) struct Capacity {
    clusters: Slots,
    tiny: Slots,
    is_overloaded: bool,
    /// The periods in a row in which `is_overloaded` has had its value.
    streak: u32,
}

impl Capacity {
    /// Starts with all `clusters`, and a quarter of the `tiny` runs.
    pub(crate) fn new(clusters: usize, tiny: usize) -> Self {
        Self {
            clusters: Slots::new(1, clusters, clusters.max(1)),
            // With at least three slots, one is left for the search while the other two repeat and
            // shrink findings.
            tiny: Slots::new(3, (tiny / 4).max(3), tiny),
            is_overloaded: false,
            streak: 0,
        }
    }

    fn slots(&self, lane: Lane) -> &Slots {
        match lane {
            Lane::Cluster => &self.clusters,
            Lane::Tiny => &self.tiny,
        }
    }

    fn slots_mut(&mut self, lane: Lane) -> &mut Slots {
        match lane {
            Lane::Cluster => &mut self.clusters,
            Lane::Tiny => &mut self.tiny,
        }
    }

    /// Returns the most jobs that can ever run at once.
    pub(crate) fn jobs_max(&self) -> usize {
        self.clusters.max + self.tiny.max
    }

    pub(crate) fn has_room(&self, lane: Lane) -> bool {
        !self.slots(lane).is_full()
    }

    pub(crate) fn limit(&self, lane: Lane) -> usize {
        self.slots(lane).limit
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.clusters.running + self.tiny.running == 0
    }

    pub(crate) fn start(&mut self, lane: Lane) {
        self.slots_mut(lane).running += 1;
    }

    pub(crate) fn end(&mut self, lane: Lane) {
        self.slots_mut(lane).running -= 1;
    }

    /// Adapts the limits to the `load` of a period. Returns a sentence if the user should know of it.
    pub(crate) fn adapt(&mut self, load: Load) -> Option<String> {
        let is_saturated = load.idle_share < IDLE_SHARE_MIN;
        let is_overloaded = is_saturated && load.threads_per_core > THREADS_PER_CORE_MAX;
        // The load is that of the runs in progress, which may be more or fewer than the limit.
        let running = self.tiny.running;
        if is_overloaded {
            self.tiny.set_limit(running - step(running));
        } else if is_saturated {
            self.tiny.set_limit(running);
        } else {
            self.tiny.set_limit(running + step(running));
        }
        self.adapt_clusters(is_overloaded, load)
    }

    fn adapt_clusters(&mut self, is_overloaded: bool, load: Load) -> Option<String> {
        if is_overloaded != self.is_overloaded {
            (self.is_overloaded, self.streak) = (is_overloaded, 0);
        }
        self.streak += 1;
        if !self.streak.is_multiple_of(PERIODS_BEFORE_CHANGE) {
            return None;
        }
        let before = self.clusters.limit;
        if is_overloaded {
            self.clusters.set_limit(before - step(before));
        } else if self.streak >= 4 * PERIODS_BEFORE_CHANGE {
            // Growing is slower, because the smaller limit may be why the overload has ended.
            self.clusters.set_limit(before + step(before));
        }
        self.describe(before, load.threads_per_core)
    }

    fn describe(&self, limit_before: usize, threads_per_core: f64) -> Option<String> {
        let (limit, max) = (self.clusters.limit, self.clusters.max);
        let overload = format!(
            "the machine is overloaded, with {threads_per_core:.0} threads competing for each core"
        );
        if limit < limit_before {
            Some(format!("{overload}; running {limit} of {max} jobs"))
        } else if limit > limit_before {
            Some(format!(
                "the overload has ended; running {limit} of {max} jobs"
            ))
        } else if self.is_overloaded && self.streak == PERIODS_BEFORE_CHANGE {
            Some(format!(
                "{overload}, although the soak runs as little as it can"
            ))
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Many threads that sleep at once still count as runnable.
    const IDLE: Load = Load {
        idle_share: 0.4,
        threads_per_core: 7.0,
    };
    const BUSY: Load = Load {
        idle_share: 0.0,
        threads_per_core: 4.0,
    };
    const OVERLOADED: Load = Load {
        idle_share: 0.0,
        threads_per_core: 9.0,
    };

    /// Starts as many jobs as there is room for, and returns the numbers of clusters and of tiny runs.
    fn room(capacity: &mut Capacity) -> [usize; 2] {
        [Lane::Cluster, Lane::Tiny].map(|lane| {
            capacity.slots_mut(lane).running = 0;
            while capacity.has_room(lane) {
                capacity.start(lane);
            }
            capacity.slots(lane).running
        })
    }

    /// Keeps the lanes full for `periods` with this `load`, and returns the messages.
    fn pass(capacity: &mut Capacity, periods: u32, load: Load) -> Vec<String> {
        let period = |_| {
            room(capacity);
            capacity.adapt(load)
        };
        (0..periods).filter_map(period).collect()
    }

    #[test]
    fn tiny_runs_fill_an_idle_machine_and_yield_on_an_overloaded_one() {
        let mut capacity = Capacity::new(2, 48);
        assert_eq!(room(&mut capacity), [2, 12]);
        assert!(pass(&mut capacity, 100, IDLE).is_empty());
        assert_eq!(room(&mut capacity), [2, 48]);
        assert!(pass(&mut capacity, 100, BUSY).is_empty());
        assert_eq!(room(&mut capacity), [2, 48]);
        assert!(pass(&mut capacity, PERIODS_BEFORE_CHANGE - 1, OVERLOADED).is_empty());
        assert_eq!(room(&mut capacity), [2, 3]);
    }

    #[test]
    fn an_overload_does_not_lower_the_limit_again_before_runs_have_ended() {
        let mut capacity = Capacity::new(1, 48);
        assert_eq!(room(&mut capacity), [1, 12]);
        for _ in 0..10 {
            capacity.adapt(OVERLOADED);
        }
        assert_eq!(room(&mut capacity), [1, 9]);
    }

    #[test]
    fn a_lasting_overload_reduces_the_clusters_until_it_is_long_over() {
        let mut capacity = Capacity::new(2, 0);
        assert_eq!(
            pass(&mut capacity, 100, OVERLOADED),
            [
                "the machine is overloaded, with 9 threads competing for each core; running 1 of 2 jobs"
            ]
        );
        assert!(pass(&mut capacity, PERIODS_BEFORE_CHANGE, IDLE).is_empty());
        assert_eq!(room(&mut capacity), [1, 0]);
        assert_eq!(pass(&mut capacity, 100, IDLE).len(), 1);
        assert_eq!(room(&mut capacity), [2, 0]);
    }

    #[test]
    fn the_start_of_a_cluster_is_no_overload() {
        let mut capacity = Capacity::new(2, 0);
        for _ in 0..10 {
            assert!(pass(&mut capacity, PERIODS_BEFORE_CHANGE - 1, OVERLOADED).is_empty());
            assert!(pass(&mut capacity, 1, BUSY).is_empty());
        }
    }

    #[test]
    fn an_overload_that_the_soak_cannot_reduce_is_mentioned_once() {
        let messages = pass(&mut Capacity::new(1, 8), 100, OVERLOADED);
        assert_eq!(messages.len(), 1);
        assert!(messages[0].ends_with("as little as it can"), "{messages:?}");
    }
}
