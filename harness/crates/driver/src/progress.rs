//! Describes the progress of a campaign, while it runs and for `plimsoll status`.
//!
//! A campaign prints a line for each run that ends. Between those, its [`Activity`] says how far it has
//! come, and each worker has another that says what it is running.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use plimsoll_console::numbers::counted;
use plimsoll_console::progress::{self, Activity};
use plimsoll_console::text::text_if;

use super::directory::read_log;
use super::manifest::Resumable;
use super::record::RunRecord;

/// How fast, and for how long, a campaign executes its runs.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// The number of runs at once.
    pub jobs: usize,
    /// The time after which no run starts.
    pub deadline: Option<Instant>,
    /// If set, `jobs` is only a limit. A further cluster then starts when the machine has idle CPU time, and
    /// this much memory in bytes.
    pub cluster_memory_bytes: Option<u64>,
}

impl Pace {
    /// Returns the pace of a campaign that has no deadline.
    pub fn unlimited(jobs: usize) -> Self {
        Self {
            jobs,
            deadline: None,
            cluster_memory_bytes: None,
        }
    }

    pub(super) fn is_out_of_time(self) -> bool {
        self.deadline
            .is_some_and(|deadline| Instant::now() >= deadline)
    }
}

/// What a progress line needs to know about a plan whose runs have keys of type `K`.
pub trait PlanProgress<K> {
    /// Returns the number of runs that were planned from the start.
    fn planned_count(&self) -> usize;

    /// Names a run in a few words.
    fn name(&self, key: &K) -> String;

    /// Describes a run and its outcome.
    fn describe(&self, record: &RunRecord<K>) -> String;

    /// Returns the typical duration of a planned run relative to the others, or `None` for a rerun.
    fn weight(&self, _key: &K) -> Option<u32> {
        Some(1)
    }

    /// Returns whether the outcome of a planned run can add reruns to the plan.
    fn may_cause_reruns(&self, _key: &K) -> bool {
        false
    }
}

/// Shows that the run `name` is in progress.
pub fn running(name: &str) -> Activity {
    Activity::start(&format!("running {name}"))
}

/// Formats the state of a campaign, as in `audit: 2 of 16 runs done`.
fn runs_done(command: &str, done: usize, total: usize) -> String {
    format!("{command}: {done} of {} done", counted(total as u64, "run"))
}

/// Extrapolates from the `elapsed` time of the runs that are `done` to those that are `left`.
pub fn extrapolate(elapsed: Duration, done: u64, left: u64) -> Option<Duration> {
    Duration::try_from_secs_f64(elapsed.as_secs_f64() * left as f64 / done as f64).ok()
}

/// The progress of a fixed list of runs that take about equally long.
pub struct ListProgress {
    command: &'static str,
    total: usize,
    done: AtomicUsize,
    start: Instant,
    activity: Activity,
}

impl ListProgress {
    /// Starts to show the progress of `command`, which has `total` runs.
    pub fn new(command: &'static str, total: usize) -> Self {
        Self {
            command,
            total,
            done: AtomicUsize::new(0),
            start: Instant::now(),
            activity: Activity::start(&runs_done(command, 0, total)),
        }
    }

    /// Calls `run`, and shows it under `name` meanwhile.
    pub fn track<T>(&self, name: &str, run: impl FnOnce() -> T) -> T {
        let _running = running(name);
        let result = run();
        let done = self.done.fetch_add(1, Ordering::Relaxed) + 1;
        let left = self.total.saturating_sub(done);
        self.activity.update(
            &runs_done(self.command, done, self.total),
            extrapolate(self.start.elapsed(), done as u64, left as u64),
        );
        result
    }
}

/// Returns the text and the time left for the [`Activity`] of a `command` that lacks the `missing` runs.
pub(super) fn status<K>(
    command: &str,
    plan: &dyn PlanProgress<K>,
    records: &[RunRecord<K>],
    missing: &[K],
    pace: Pace,
) -> (String, Option<Duration>) {
    let weights_left: Vec<u32> = missing.iter().filter_map(|key| plan.weight(key)).collect();
    let total = plan.planned_count();
    let planned = runs_done(command, total.saturating_sub(weights_left.len()), total);
    let reruns = rerun_count(plan, records) as u64;
    let reruns = text_if(reruns > 0, format!(", and {}", counted(reruns, "rerun")));
    let time = time_left(plan, records, &weights_left, pace);
    (planned + &reruns, time)
}

/// Describes the last of `records`, and estimates the time for the `missing` runs.
pub fn line<K>(
    plan: &dyn PlanProgress<K>,
    records: &[RunRecord<K>],
    missing: &[K],
    pace: Pace,
) -> String {
    let Some(last) = records.last() else {
        return String::new();
    };
    let outcome = plan.describe(last);
    // Each rerun decides whether another one follows, so they have no total.
    if plan.weight(&last.key).is_none() {
        return format!("[rerun {}] {outcome}", rerun_count(plan, records));
    }
    let weights_left: Vec<u32> = missing.iter().filter_map(|key| plan.weight(key)).collect();
    let total = plan.planned_count();
    let done = total.saturating_sub(weights_left.len());
    let line = format!("[{done}/{total}] {outcome}");
    let Some(time) = time_left(plan, records, &weights_left, pace) else {
        return line;
    };
    let qualifier = text_if(plan.may_cause_reruns(&last.key), " before reruns");
    format!("{line}; {}{qualifier}", progress::time_left(time))
}

/// Returns the number of `records` that were not planned from the start.
pub fn rerun_count<K>(plan: &dyn PlanProgress<K>, records: &[RunRecord<K>]) -> usize {
    let reruns = records
        .iter()
        .filter(|record| plan.weight(&record.key).is_none());
    reruns.count()
}

/// Scales the time that the planned runs have taken so far by the weights of those that are left.
fn time_left<K>(
    plan: &dyn PlanProgress<K>,
    records: &[RunRecord<K>],
    weights_left: &[u32],
    pace: Pace,
) -> Option<Duration> {
    let mut weight_done = 0;
    let mut wall_ms = 0;
    for record in records {
        if let Some(weight) = plan.weight(&record.key)
            && record.finished().is_some()
        {
            weight_done += u64::from(weight);
            wall_ms += record.wall_ms;
        }
    }
    let weight_left: u64 = weights_left.iter().copied().map(u64::from).sum();
    let jobs = pace.jobs.min(weights_left.len()).max(1) as u64;
    let serial_ms = (wall_ms * weight_left).checked_div(weight_done)?;
    let mut time = Duration::from_millis(serial_ms / jobs);
    if let Some(deadline) = pace.deadline {
        time = time.min(deadline.saturating_duration_since(Instant::now()));
    }
    (!time.is_zero()).then_some(time)
}

/// What a command says about its run log.
pub struct LogSummary {
    /// What the campaign is, such as "audit".
    pub name: String,
    /// How far it has come.
    pub totals: String,
    /// One line per completed run.
    pub runs: Vec<String>,
}

/// Describes each of `records` in a numbered line.
pub fn numbered_lines<K>(plan: &dyn PlanProgress<K>, records: &[RunRecord<K>]) -> Vec<String> {
    let numbered = records.iter().zip(1..);
    numbered
        .map(|(record, nth)| format!("{nth:5}  {}", plan.describe(record)))
        .collect()
}

/// The state of a campaign that another process may be running.
pub struct Snapshot {
    /// One line that says how far the campaign is.
    pub headline: String,
    /// One line per completed run.
    pub runs: Vec<String>,
    /// Whether a process holds its lock.
    pub is_running: bool,
}

impl Snapshot {
    /// Reads the campaign in `dir` without locking it.
    ///
    /// # Errors
    /// If its manifest or its run log cannot be read.
    pub fn read<M: Resumable>(
        dir: &Path,
        summarize: impl FnOnce(&M, &[M::Record]) -> anyhow::Result<LogSummary>,
    ) -> anyhow::Result<Self> {
        let manifest = M::read(dir)?;
        let LogSummary { name, totals, runs } = summarize(&manifest, &read_log::<M>(dir)?)?;
        let header = manifest.header();
        let is_running = M::is_running(dir);
        let state = if is_running {
            "running"
        } else if header.finished {
            "finished"
        } else {
            "not running"
        };
        Ok(Self {
            headline: format!("{name}{}, {state}: {totals}", header.shard.label_suffix()),
            runs,
            is_running,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_is_no_estimate_before_the_first_run_has_ended() {
        let minute = Duration::from_secs(60);
        assert_eq!(extrapolate(minute, 2, 6), Some(3 * minute));
        assert_eq!(extrapolate(minute, 0, 6), None);
        assert_eq!(extrapolate(Duration::ZERO, 0, 6), None);
    }
}
