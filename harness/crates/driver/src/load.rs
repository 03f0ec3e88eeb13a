//! Measures how busy the machine is. The kernel's own load average spans a minute, which is too slow.

use std::time::{Duration, Instant};

use procfs_core::{ExplicitSystemInfo, FromReadSI, KernelStats};

/// The time of one measurement. It is about as long as a short run, so a further run has shown by then.
const PERIOD: Duration = Duration::from_secs(2);
/// Only ratios of clock ticks are used, so none of these values matters.
const ANY_SYSTEM: ExplicitSystemInfo = ExplicitSystemInfo {
    boot_time_secs: 0,
    ticks_per_second: 100,
    page_size: 4096,
    is_little_endian: cfg!(target_endian = "little"),
};

/// The state of the whole machine during one period.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    /// The share of the processors' time in which they had nothing to do, from 0 to 1.
    pub idle_share: f64,
    /// The mean number of threads that were ready to run. Linux also counts some that have just gone to
    /// sleep, so it can be well above 1 while there is idle time.
    pub threads_per_core: f64,
}

/// Turns frequent samples into one [`Load`] for each period.
#[derive(Default)]
pub struct LoadMeter {
    /// When the period began, and the kernel's counters at that time.
    start: Option<(Instant, KernelStats)>,
    runnable_threads: Vec<u32>,
}

impl LoadMeter {
    /// Takes a sample. Returns the load at the end of a period, unless the kernel does not report it.
    pub fn sample(&mut self) -> Option<Load> {
        let stats = KernelStats::from_file("/proc/stat", &ANY_SYSTEM).ok()?;
        self.add(stats, Instant::now())
    }

    fn add(&mut self, stats: KernelStats, now: Instant) -> Option<Load> {
        // Do not count the thread that takes the sample.
        self.runnable_threads
            .push(stats.procs_running?.saturating_sub(1));
        let (since, before) = self.start.get_or_insert_with(|| (now, stats.clone()));
        if now.duration_since(*since) < PERIOD {
            return None;
        }
        let idle = idle_ticks(&stats).saturating_sub(idle_ticks(before));
        let busy = busy_ticks(&stats).saturating_sub(busy_ticks(before));
        let samples = std::mem::take(&mut self.runnable_threads);
        let threads: u32 = samples.iter().sum();
        let cores = stats.cpu_time.len().max(1);
        self.start = Some((now, stats));
        Some(Load {
            idle_share: idle as f64 / (idle + busy).max(1) as f64,
            threads_per_core: f64::from(threads) / (samples.len() * cores) as f64,
        })
    }
}

fn idle_ticks(stats: &KernelStats) -> u64 {
    stats.total.idle + stats.total.iowait.unwrap_or(0)
}

fn busy_ticks(stats: &KernelStats) -> u64 {
    let time = &stats.total;
    let optional = [time.irq, time.softirq, time.steal];
    time.user + time.nice + time.system + optional.into_iter().flatten().sum::<u64>()
}

#[cfg(test)]
#[test]
fn a_period_has_the_idle_share_and_the_mean_of_its_runnable_threads() {
    let stats = |busy: u64, idle: u64, running: u32| {
        let ticks = format!("{busy} 0 0 {idle} 0 0 0 0 0 0");
        let text = format!(
            "cpu  {ticks}\ncpu0 {ticks}\ncpu1 {ticks}\nctxt 1\nbtime 1\nprocesses 1\nprocs_running {running}\n"
        );
        KernelStats::from_read(text.as_bytes(), &ANY_SYSTEM).unwrap()
    };
    let (mut meter, start) = (LoadMeter::default(), Instant::now());
    assert_eq!(meter.add(stats(1000, 1000, 3), start), None);
    let expected = Load {
        idle_share: 0.25,
        threads_per_core: 2.0,
    };
    assert_eq!(
        meter.add(stats(1300, 1100, 7), start + PERIOD),
        Some(expected)
    );
}
