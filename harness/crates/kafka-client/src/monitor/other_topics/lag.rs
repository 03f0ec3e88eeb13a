//! Finds a group that was keeping up, and now commits but falls further and further behind.
//!
//! A lag by itself is normal: it follows every restart and every burst. That lag shrinks with each commit.

use std::ops::Range;

use plimsoll_checkers::history::events::Symptom;

use super::Round;
use super::rhythm::LONG_SILENCE_ROUNDS;
use super::stoppages::Stop;

/// The commits that must reach the end of the log before a group counts as keeping up.
const TIMELY_COMMITS_MIN: usize = 2;

/// How far one group has been behind in one partition.
#[derive(Debug, Default)]
pub(super) struct Lag {
    timely_commits: usize,
    /// The commits since the last timely one.
    late: Option<LateCommits>,
}

#[derive(Debug)]
struct LateCommits {
    first: Sample,
    /// The one with the most records waiting.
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

impl Lag {
    /// Adds a commit that has reached the end that the log had a moment before.
    pub fn add_timely_commit(&mut self) {
        self.timely_commits += 1;
        self.late = None;
    }

    /// Adds a commit that has left older records `waiting`.
    pub fn add_late_commit(&mut self, waiting: Range<i64>, round: Round) {
        let sample = Sample { waiting, round };
        let late = self.late.get_or_insert_with(|| LateCommits {
            first: sample.clone(),
            worst: sample.clone(),
            last: sample.clone(),
        });
        if sample.lag() > late.worst.lag() {
            late.worst = sample.clone();
        }
        late.last = sample;
    }

    /// Returns a stop if the lag has doubled, has grown for about 30 s, and has not been shrinking for as long.
    pub fn stop(&self) -> Option<Stop> {
        let LateCommits { first, worst, last } = self.late.as_ref()?;
        let has_grown = last.lag() > 2 * first.lag()
            && worst.round.number >= first.round.number + LONG_SILENCE_ROUNDS;
        let is_recovering = last.round.number >= worst.round.number + LONG_SILENCE_ROUNDS;
        if self.timely_commits < TIMELY_COMMITS_MIN || !has_grown || is_recovering {
            return None;
        }
        let symptom = Symptom::GrowingLag(last.waiting.clone());
        Some(Stop::new(symptom, first.round.end_ns))
    }
}
