//! Chooses the finding to repeat or shrink next, and for how long.
//!
//! A tiny scenario takes seconds, so its finding is repeated at once and then shrunk. Any other takes a
//! cluster for a minute, so it has to keep to a share of the soak's time, unless the result depends on it.
//!
//! A known bug is neither repeated nor shrunk. With `--fail-on-known`, a bug of the track record is, but
//! only if its run was tiny. Outside simulation, a permitted loss on several nodes is left alone too,
//! because replication without fsync is expected to lose records then.

use std::time::Duration;

use plimsoll_run::Deadline;
use plimsoll_spec::options::Overrides;

use super::triage::{TriageJob, TriageStage};
use super::{FindingGroup, FindingGroups, Standing};
use crate::manifest::SoakManifest;
use crate::signature::Signature;
use plimsoll_driver::millis;

/// Triage gets one part in this many of the soak's time. A run spends about 75% of its time in its
/// scenario, so this leaves 70% for the scenarios of the search.
const TRIAGE_SHARE: u64 = 16;
const SHRINK_MAX: Duration = Duration::from_secs(900);
/// The time limit for shrinking in a simulated search, whose runs are hundreds of times faster. It
/// does not apply to a violation after the soak's last run, when no search competes for the time.
/// The shrunk scenario and its hit rate then do not depend on the machine's speed.
const SIMULATED_SHRINK: Duration = Duration::from_secs(20);
/// Each stage of triage may use one in this many slots for tiny runs, so that the search continues
/// meanwhile. For findings that are not tiny, each stage has one job at a time.
const TINY_SHARE: usize = 4;
/// No further scenario of a finding is repeated after this many repeats have missed.
const MISSED_RUNS_MAX: u64 = 30;

/// How far a soak has come.
#[derive(Clone, Copy)]
pub struct Progress {
    pub elapsed_ms: u64,
    /// The time of the triages so far, apart from the tiny ones.
    pub triage_ms: u64,
    pub has_runs_left: bool,
    /// Whether some profile of long runs has not had its first run, which is the most likely to
    /// find something.
    pub is_early: bool,
    pub has_failed: bool,
    /// The number of jobs that the machine has room for in the lane.
    pub jobs: usize,
}

#[derive(PartialEq)]
struct RunningJob {
    stage: TriageStage,
    is_tiny: bool,
    signature: Signature,
}

impl RunningJob {
    fn of(job: &TriageJob<'_>) -> Self {
        Self {
            stage: job.stage,
            is_tiny: job.is_tiny(),
            signature: *job.signature(),
        }
    }
}

/// Hands out the jobs that repeat and shrink findings.
pub struct TriageQueue<'a> {
    manifest: &'a SoakManifest,
    /// The options of every run.
    given: &'a Overrides,
    running: Vec<RunningJob>,
}

impl<'a> TriageQueue<'a> {
    pub fn new(manifest: &'a SoakManifest, given: &'a Overrides) -> Self {
        Self {
            manifest,
            given,
            running: Vec::new(),
        }
    }

    /// Returns a job that is due, and whose runs are tiny or not, as `is_tiny` says. Every finding is
    /// repeated before any is shrunk, the most serious first. It must also be asked after the time budget.
    pub fn next(
        &mut self,
        findings: &FindingGroups,
        is_tiny: bool,
        progress: Progress,
    ) -> Option<TriageJob<'a>> {
        let (stage, finding) = findings
            .iter()
            .filter(|finding| finding.is_tiny() == is_tiny && self.is_waiting(finding))
            .filter_map(|finding| Some((finding.next_stage()?, finding)))
            .min_by_key(|(stage, finding)| {
                (
                    *stage,
                    finding.standing() != Standing::Undecided,
                    finding.standing(),
                )
            })?;
        let in_stage = self
            .running
            .iter()
            .filter(|job| job.stage == stage && job.is_tiny == is_tiny);
        let jobs_max = if is_tiny {
            (progress.jobs / TINY_SHARE).max(1)
        } else {
            1
        };
        if in_stage.count() >= jobs_max {
            return None;
        }
        let budget = self
            .budget(finding, stage, progress)
            .filter(|time| !time.is_zero())?;
        let job = TriageJob::new(finding, self.given, budget, progress.has_failed)?;
        self.running.push(RunningJob::of(&job));
        Some(job)
    }

    /// Notes that `job` has ended.
    pub fn finish(&mut self, job: &TriageJob<'_>) {
        self.running
            .retain(|running| *running != RunningJob::of(job));
    }

    /// Returns whether `finding` is worth a job, and has none.
    fn is_waiting(&self, finding: &FindingGroup) -> bool {
        let is_by_design = finding.is_by_design() && !self.manifest.is_simulated_search();
        let is_explained = !finding.is_tiny() && (finding.is_recognized() || is_by_design);
        let is_given_up = finding.hits() == 0 && finding.missed_runs >= MISSED_RUNS_MAX;
        // The run that stands for a finding can change while a job repeats another.
        let is_running = self.running.iter().any(|job| {
            job.is_tiny == finding.is_tiny() && finding.identity.signatures.contains(&job.signature)
        });
        !(finding.is_known() || is_explained || is_given_up || is_running)
    }

    /// Returns for how long a job may start runs, or `None` if it must wait.
    fn budget(
        &self,
        finding: &FindingGroup,
        stage: TriageStage,
        progress: Progress,
    ) -> Option<Duration> {
        let limit_ms = self.manifest.time_limit_ms;
        let until = |end_ms: u64| Duration::from_millis(end_ms.saturating_sub(progress.elapsed_ms));
        if finding.is_tiny() {
            // A finding of the last seconds is still repeated, for as long as a run can inject faults.
            let end_ms = limit_ms.saturating_add(millis(Deadline::STOP_DELAY));
            return Some(until(end_ms).min(SHRINK_MAX));
        }
        if finding.standing() == Standing::Undecided {
            return Some(until(limit_ms));
        }
        if progress.has_runs_left && progress.is_early {
            return None;
        }
        let clock = Clock {
            elapsed_ms: progress.elapsed_ms,
            limit_ms,
            triage_ms: progress.triage_ms,
            jobs: self.manifest.jobs as u64,
        };
        let budget = clock.budget(stage, progress.has_runs_left)?;
        let may_finish = !progress.has_runs_left && finding.is_violation();
        if stage == TriageStage::Shrink && self.manifest.is_simulated_search() && !may_finish {
            return Some(budget.min(SIMULATED_SHRINK));
        }
        Some(budget)
    }
}

/// How a soak has spent its time.
struct Clock {
    elapsed_ms: u64,
    limit_ms: u64,
    triage_ms: u64,
    jobs: u64,
}

impl Clock {
    /// Returns for how long a job of `stage` may start runs, or `None` if it must wait.
    ///
    /// An examination may start as long as triage has not used up its share of the whole soak, and
    /// is then limited only by the end of the soak. Shrinking also waits until triage is within its
    /// share of the time elapsed so far, and gets only what is left of the whole share.
    fn budget(&self, stage: TriageStage, has_runs_left: bool) -> Option<Duration> {
        let remaining = Duration::from_millis(self.limit_ms.saturating_sub(self.elapsed_ms));
        let left = if has_runs_left {
            self.unspent(self.limit_ms)?
        } else {
            Duration::MAX
        };
        if stage == TriageStage::Examine {
            return Some(remaining);
        }
        if has_runs_left && self.unspent(self.elapsed_ms).is_none() {
            return None;
        }
        Some(left.min(remaining).min(SHRINK_MAX))
    }

    /// Returns what is left of triage's share of the soak's first `period_ms`, or `None` if it has used more.
    fn unspent(&self, period_ms: u64) -> Option<Duration> {
        let share_ms = period_ms.saturating_mul(self.jobs) / TRIAGE_SHARE;
        share_ms
            .checked_sub(self.triage_ms)
            .map(Duration::from_millis)
    }
}

#[cfg(test)]
#[test]
fn triage_keeps_to_its_share_while_runs_are_left() {
    // The share is 300 s, of which 150 s have been earned.
    for (triage_s, has_runs_left, expected_s) in [
        (100, true, [Some(600), Some(200)]),
        (200, true, [Some(600), None]),
        (400, true, [None, None]),
        (400, false, [Some(600), Some(600)]),
    ] {
        let clock = Clock {
            elapsed_ms: 600_000,
            limit_ms: 1_200_000,
            triage_ms: triage_s * 1000,
            jobs: 4,
        };
        let budget = |stage| {
            clock
                .budget(stage, has_runs_left)
                .map(|time| time.as_secs())
        };
        let stages = [TriageStage::Examine, TriageStage::Shrink];
        assert_eq!(stages.map(budget), expected_s, "{triage_s}");
    }
}
