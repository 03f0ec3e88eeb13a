//! Finds a group that was keeping up, and now commits but falls further and further behind.
//!
//! A lag by itself is normal: it follows every restart and every burst. That lag shrinks with each commit.
//! Some groups also stay a fixed time behind, as one that reads a retry topic does. Their lag follows the
//! traffic, so it counts only if they read much less than is written, for longer than their delay explains.

use std::ops::Range;

use plimsoll_checkers::history::events::Symptom;

use super::Round;
use super::rhythm::LONG_SILENCE_ROUNDS;
use super::stoppages::Stop;

/// The commits that must reach the end of the log before a group counts as having no delay.
const TIMELY_COMMITS_MIN: usize = 2;

/// How far one group has been behind in one partition.
#[derive(Debug, Default)]
pub(super) struct Lag {
    timely_commits: usize,
    /// The first late commit of the watch.
    initial: Option<Sample>,
    /// The rounds that the group needed to pass the records that were waiting then.
    delay: Option<usize>,
    /// The commits since the lag was last at its lowest.
    late: Option<LateCommits>,
}

#[derive(Debug)]
struct LateCommits {
    /// The least lag since the last timely commit.
    least: i64,
    /// The last commit whose lag was close to that.
    first: Sample,
    /// The one after it with the most records waiting.
    worst: Sample,
    last: Sample,
}

#[derive(Clone, Debug)]
struct Sample {
    waiting: Range<i64>,
    round: Round,
}

impl Sample {
    fn lag(&self) -> i64 {
        self.waiting.end - self.waiting.start
    }
}

impl LateCommits {
    fn new(sample: &Sample, least: i64) -> Self {
        Self {
            least,
            first: sample.clone(),
            worst: sample.clone(),
            last: sample.clone(),
        }
    }

    /// Returns whether the group has read less than half of what was written during these commits.
    fn are_slow(&self) -> bool {
        let (first, last) = (&self.first.waiting, &self.last.waiting);
        2 * (last.start - first.start) < last.end - first.end
    }
}

impl Lag {
    /// Adds a commit that has reached the end that the log had a moment before.
    pub fn add_timely_commit(&mut self) {
        self.timely_commits += 1;
        self.late = None;
    }

    /// Adds a commit that has left older records `waiting`.
    pub fn add_late_commit(&mut self, waiting: Range<i64>, round: Round) {
        let sample = Sample { waiting, round };
        let initial = self.initial.get_or_insert_with(|| sample.clone());
        if sample.waiting.start >= initial.waiting.end {
            self.delay
                .get_or_insert(round.number - initial.round.number);
        }
        let has_no_delay = self.has_no_delay();
        let late = self
            .late
            .get_or_insert_with(|| LateCommits::new(&sample, sample.lag()));
        // A steady lag varies a little from poll to poll.
        let noise = if has_no_delay { 0 } else { late.least / 4 };
        if sample.lag() <= late.least + noise {
            *late = LateCommits::new(&sample, sample.lag().min(late.least));
        } else if sample.lag() > late.worst.lag() {
            late.worst = sample.clone();
        }
        late.last = sample;
    }

    fn has_no_delay(&self) -> bool {
        self.timely_commits >= TIMELY_COMMITS_MIN
    }

    /// Returns a stop if the lag has grown much, for about 30 s, and has not been shrinking for as long.
    pub fn stop(&self) -> Option<Stop> {
        let late = self.late.as_ref()?;
        let LateCommits {
            first, worst, last, ..
        } = late;
        let has_doubled = last.lag() > 2 * first.lag();
        let rounds = worst.round.number - first.round.number;
        let has_grown = if self.has_no_delay() {
            (has_doubled || late.are_slow()) && rounds >= LONG_SILENCE_ROUNDS
        } else {
            has_doubled && late.are_slow() && rounds >= LONG_SILENCE_ROUNDS + 2 * self.delay?
        };
        let is_recovering = last.round.number >= worst.round.number + LONG_SILENCE_ROUNDS;
        if !has_grown || is_recovering {
            return None;
        }
        let symptom = Symptom::GrowingLag(last.waiting.clone());
        Some(Stop::new(symptom, first.round.end_ns))
    }
}
