//! Finds a topic that was being written, and has stopped getting records.

use plimsoll_checkers::history::events::Symptom;

use super::rhythm::{Rhythm, is_reportable};
use super::stoppages::Stop;
use super::{INTERVAL_NS, Round};

/// How the end of a topic has advanced. A topic that is created again continues it.
#[derive(Debug, Default)]
pub(super) struct Writes {
    /// The sum of the high watermarks, once all of them have been read.
    end: Option<i64>,
    rhythm: Rhythm,
    /// The time of the first round of the present silence.
    silent_since_ns: u64,
}

impl Writes {
    /// Adds a round in which the topic could take writes, and had this `end`.
    pub fn observe(&mut self, end: i64, round: Round) {
        match self.end.replace(end) {
            Some(earlier) if end > earlier => self.rhythm.advance(),
            Some(_) => self.observe_silence(round),
            None => {}
        }
    }

    /// Adds a round in which the topic got no records.
    pub fn observe_silence(&mut self, round: Round) {
        if round.is_final {
            self.rhythm.note_end();
            return;
        }
        if self.rhythm.silent_rounds == 0 {
            self.silent_since_ns = round.end_ns;
        }
        self.rhythm.miss();
    }

    /// Returns whether the silence is unusual, even if it may be chance.
    pub fn is_silent(&self) -> bool {
        self.rhythm.is_broken() && self.rhythm.is_long_silent()
    }

    /// Returns how the writes have stopped as of `round`, if they have or may have.
    pub fn stop(&self, round: Round) -> Option<Stop> {
        let rhythm = &self.rhythm;
        if !is_reportable(rhythm.silent_rounds, round.is_final) || !rhythm.may_have_stopped() {
            return None;
        }
        Some(Stop {
            // The next record need not have been due when the silence began.
            due_ns: self.silent_since_ns + rhythm.longest_pause() as u64 * INTERVAL_NS,
            needs_cause: !rhythm.has_stopped(),
            ..Stop::new(Symptom::NoRecords, self.silent_since_ns)
        })
    }
}
