//! Quotes what an instance logged at some time.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::LogExcerpt;
use plimsoll_checkers_core::history::pipeline::InstanceLog;
use plimsoll_checkers_core::history::{History, HistoryError};

use crate::Observed;
use crate::time::Period;

/// The most errors in an excerpt, and the most other lines.
const LINES_MAX: usize = 4;

pub(super) struct Logs<'h> {
    entries: Vec<Observed<'h, InstanceLog>>,
}

impl<'h> Logs<'h> {
    pub fn read(history: &'h History) -> Result<Self, HistoryError> {
        Ok(Self {
            entries: Observed::all(history)?,
        })
    }

    /// Returns what `instance` logged in `period`. Without a name, it takes the first instance that
    /// logged an error then, or else the first that logged anything.
    pub fn excerpt(&self, instance: Option<&str>, period: Period) -> Option<LogExcerpt> {
        let is_near = |entry: &&Observed<'_, InstanceLog>| {
            entry.op.time >= *period.start() && entry.since_ns <= *period.end()
        };
        let near = Vec::from_iter(self.entries.iter().filter(is_near));
        let notable = near
            .iter()
            .find(|entry| !entry.errors.is_empty())
            .or(near.first());
        let instance = instance.or(notable.map(|entry| entry.instance.as_str()))?;
        let entries = Vec::from_iter(near.iter().filter(|entry| entry.instance == instance));
        // An error that is repeated differs only in its times and addresses.
        let mut seen = BTreeSet::new();
        let is_new = |line: &&String| seen.insert(line.replace(|c: char| !c.is_alphabetic(), ""));
        let errors = entries.iter().flat_map(|entry| &entry.errors);
        let errors = errors.filter(is_new).take(LINES_MAX);
        let others = Vec::from_iter(entries.iter().flat_map(|entry| &entry.lines));
        let last = &others[others.len().saturating_sub(LINES_MAX)..];
        let lines = Vec::from_iter(errors.chain(last.iter().copied()).cloned());
        if lines.is_empty() {
            return None;
        }
        Some(LogExcerpt {
            instance: instance.to_owned(),
            lines,
        })
    }

    /// Quotes the first line of an excerpt, as a sentence that starts with a space.
    pub fn quote(&self, instance: Option<&str>, period: Period) -> String {
        if let Some(excerpt) = self.excerpt(instance, period)
            && let Some(line) = excerpt.lines.first()
        {
            format!(" {} logged: {line}", excerpt.instance)
        } else {
            String::new()
        }
    }
}
