//! Finds a topic that has stopped getting records.
//!
//! Its producers may simply have finished. That is therefore a finding only if it coincides with a
//! change of settings that refuses records.

use plimsoll_checkers::history::events::{TopicConfig, WatchedChange};

use super::Round;
use super::rhythm::Rhythm;

/// How the end of a topic has advanced.
#[derive(Debug, Default)]
pub(super) struct Writes {
    /// The sum of the high watermarks, once all of them have been read.
    end: Option<i64>,
    rhythm: Rhythm,
    /// The settings before the topic was changed to accept less, and the round that showed the change.
    /// It is dropped if the writes go on.
    restriction: Option<(TopicConfig, usize)>,
}

impl Writes {
    pub fn observe(&mut self, end: i64, round: Round) {
        let Some(earlier) = self.end.replace(end) else {
            return;
        };
        if end > earlier {
            self.rhythm.advance();
            // Writes have continued, so forget the restriction. The round right after the change
            // does not count, because it can still show records that were written before it.
            self.restriction
                .take_if(|(_, seen)| round.number > *seen + 1);
        } else if !round.is_final {
            self.rhythm.silent_rounds += 1;
        }
    }

    /// Notes that the topic accepts less than with the `earlier` settings.
    pub fn restrict(&mut self, earlier: &TopicConfig, round: Round) {
        if !self.rhythm.is_long_silent() {
            self.restriction = Some((earlier.clone(), round.number));
        }
    }

    pub fn have_stopped(&self) -> bool {
        self.rhythm.is_broken() && self.rhythm.is_long_silent()
    }

    /// Returns an event if the writes ended with a change that is still in force in `config`.
    pub fn finish(&mut self, config: &TopicConfig) -> Option<WatchedChange> {
        let (earlier, _) = self.restriction.take()?;
        let is_refused = self.rhythm.is_broken() && config.accepts_less_than(&earlier);
        is_refused.then_some(WatchedChange::WritesStopped { earlier })
    }
}
