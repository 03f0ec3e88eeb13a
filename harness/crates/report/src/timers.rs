//! The non-default timers of a run. Downtime depends on them, so every report of it names them.

use std::collections::BTreeSet;

use plimsoll_checkers::history::ChangedTimer;
use plimsoll_engine::{RAW_CLIENT_TIMER, RAW_CONSUMER_TIMER, RAW_PRODUCER_TIMER};
use serde::{Deserialize, Serialize};

use crate::document::Block;
use plimsoll_console::numbers::duration_ms;
use plimsoll_console::text::{group, join, text_if};

/// The number of timers that a summary names.
const SUMMARY_MAX: usize = 4;
/// Parts of the names of Kafka's settings that decide most of a failover's duration.
const DECISIVE_SETTINGS: [&str; 3] = ["session.timeout", "lag.time", "request.timeout"];

/// The non-default timers of one or more runs, without duplicates and with the decisive ones first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedTimers(pub Vec<ChangedTimer>);

impl ChangedTimers {
    /// Returns whether every timer has its default.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the timers that any of several runs had.
    pub fn union<'a>(runs: impl IntoIterator<Item = &'a Self>) -> Self {
        let timers = runs.into_iter().flat_map(|run| &run.0);
        timers
            .map(|timer| (timer.name.as_str(), timer.ms))
            .collect()
    }

    /// Returns a note to show next to a downtime. It is empty if no timer was changed.
    pub fn note(&self) -> Block {
        self.note_with(SUMMARY_MAX)
    }

    /// Like [`Self::note`], but names up to `max` settings.
    pub(crate) fn note_with(&self, max: usize) -> Block {
        let sentences = [self.settings_sentence(max), self.raw_clients_sentence()];
        let details = join(sentences, " ");
        let note = format!("Downtime depends on timers. {details}");
        Block::Note(text_if(!self.is_empty(), note))
    }

    /// Names each setting once, with all the values that it had.
    fn settings_sentence(&self, max: usize) -> String {
        let timers = self.0.iter().filter(|timer| !is_raw(&timer.name));
        let settings = group(timers.map(|timer| (timer.name.as_str(), timer.ms.to_string())));
        let named = settings.iter().take(max).map(|(name, values)| {
            let unit = text_if(!name.ends_with("ms"), " ms");
            format!("{name}={}{unit}", values.join(" or "))
        });
        let rest = settings.len().saturating_sub(max);
        let rest = text_if(rest > 0, format!(" and {rest} more (listed in the JSON)"));
        let sentence = format!(
            "These differ from their defaults: {}{rest}.",
            join(named, ", ")
        );
        text_if(!settings.is_empty(), sentence)
    }

    /// Describes the timeouts of plimsoll's own clients, which are not settings that the reader knows.
    fn raw_clients_sentence(&self) -> String {
        let raw = self.0.iter().filter(|timer| is_raw(&timer.name));
        let times = BTreeSet::from_iter(raw.map(|timer| timer.ms));
        let times = join(times.iter().map(|ms| duration_ms(*ms as f64)), " or ");
        let sentence = format!(
            "plimsoll's own test clients give up on a request after {times}, so your clients may see a different downtime."
        );
        text_if(!times.is_empty(), sentence)
    }
}

impl<S: Into<String>> FromIterator<(S, u64)> for ChangedTimers {
    fn from_iter<I: IntoIterator<Item = (S, u64)>>(pairs: I) -> Self {
        let mut timers = Vec::new();
        for (name, ms) in pairs {
            let timer = ChangedTimer {
                name: name.into(),
                ms,
            };
            if !timers.contains(&timer) {
                timers.push(timer);
            }
        }
        timers.sort_by_key(|timer| !is_decisive(&timer.name));
        Self(timers)
    }
}

fn is_raw(name: &str) -> bool {
    [RAW_PRODUCER_TIMER, RAW_CONSUMER_TIMER, RAW_CLIENT_TIMER].contains(&name)
}

fn is_decisive(name: &str) -> bool {
    is_raw(name) || DECISIVE_SETTINGS.iter().any(|part| name.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_of_a_raw_client_is_decisive() {
        let timers = ChangedTimers::from_iter([("linger.ms", 0), (RAW_CONSUMER_TIMER, 1500)]);
        assert_eq!(timers.0[0].name, RAW_CONSUMER_TIMER);
    }

    #[test]
    fn the_note_has_every_value_of_a_timer_with_its_unit() {
        let timers = ChangedTimers::from_iter([
            (RAW_PRODUCER_TIMER, 3000),
            (RAW_PRODUCER_TIMER, 1500),
            (RAW_CONSUMER_TIMER, 1500),
            ("tickTime", 200),
            ("tickTime", 500),
        ]);
        let Block::Note(note) = timers.note() else {
            panic!("not a note");
        };
        assert_eq!(
            note,
            "Downtime depends on timers. These differ from their defaults: tickTime=200 or 500 ms. \
             plimsoll's own test clients give up on a request after 1.5 s or 3.0 s, so your \
             clients may see a different downtime."
        );
    }

    #[test]
    fn the_note_names_each_timer_once_and_the_decisive_ones_first() {
        let first = ChangedTimers::from_iter([("linger.ms", 0), ("request.timeout.ms", 1500)]);
        let second = ChangedTimers::from_iter([("linger.ms", 0), ("session.timeout.ms", 6000)]);
        let Block::Note(note) = ChangedTimers::union([&first, &second]).note_with(2) else {
            panic!("not a note");
        };
        assert_eq!(
            note,
            "Downtime depends on timers. These differ from their defaults: request.timeout.ms=1500, \
             session.timeout.ms=6000 and 1 more (listed in the JSON)."
        );
        assert!(matches!(ChangedTimers::default().note(), Block::Note(text) if text.is_empty()));
    }
}
