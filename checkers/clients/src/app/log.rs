//! Quotes what an instance logged at some time.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use plimsoll_checkers_core::cause::LogExcerpt;
use plimsoll_checkers_core::history::pipeline::InstanceLog;
use plimsoll_checkers_core::history::{History, HistoryError};

use crate::Observed;

/// The most errors in an excerpt, and the most other lines.
const LINES_MAX: usize = 4;

pub(super) struct Logs<'h>(Vec<Observed<'h, InstanceLog>>);

impl<'h> Logs<'h> {
    pub fn read(history: &'h History) -> Result<Self, HistoryError> {
        Ok(Self(Observed::all(history)?))
    }

    /// Returns what `instance` logged in `period`, which is in nanoseconds. Without a name, it is the
    /// first instance that logged an error then, or else anything.
    pub fn excerpt(
        &self,
        instance: Option<&str>,
        period: RangeInclusive<u64>,
    ) -> Option<LogExcerpt> {
        let is_near = |entry: &&Observed<'_, InstanceLog>| {
            entry.op.time >= *period.start() && entry.since_ns <= *period.end()
        };
        let near = Vec::from_iter(self.0.iter().filter(is_near));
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
        (!lines.is_empty()).then(|| LogExcerpt {
            instance: instance.to_owned(),
            lines,
        })
    }

    /// Quotes the first line of an excerpt, as a sentence that starts with a space.
    pub fn quote(&self, instance: Option<&str>, period: RangeInclusive<u64>) -> String {
        let excerpt = self.excerpt(instance, period);
        let quote = |excerpt: LogExcerpt| {
            Some(format!(
                " {} logged: {}",
                excerpt.instance,
                excerpt.lines.first()?
            ))
        };
        excerpt.and_then(quote).unwrap_or_default()
    }
}
