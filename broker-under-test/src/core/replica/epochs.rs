//! The leader epoch cache, which maps each epoch to its start offset (KIP-101).

/// A list of `(epoch, start offset)` pairs, increasing in both fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EpochCache(Vec<(i32, i64)>);

impl EpochCache {
    /// Creates a cache from `entries`, oldest first.
    #[must_use]
    pub(crate) fn new(entries: Vec<(i32, i64)>) -> Self {
        let mut cache = Self::default();
        for (epoch, start) in entries {
            cache.assign(epoch, start);
        }
        cache
    }

    /// Returns the latest epoch, which may have no records yet.
    #[must_use]
    pub(crate) fn latest(&self) -> Option<i32> {
        self.0.last().map(|(epoch, _)| *epoch)
    }

    /// Returns the entries, oldest first.
    #[must_use]
    pub(crate) fn entries(&self) -> &[(i32, i64)] {
        &self.0
    }

    /// Records that `epoch` starts at `start`, replacing earlier epochs that have no records. Does
    /// nothing unless `epoch` is newer than all cached epochs.
    pub(crate) fn assign(&mut self, epoch: i32, start: i64) {
        if self.latest().is_some_and(|latest| latest >= epoch) {
            return;
        }
        while self.0.last().is_some_and(|(_, begun)| *begun >= start) {
            self.0.pop();
        }
        self.0.push((epoch, start));
    }

    /// Returns the largest epoch at or below `epoch` and its exclusive end offset (KIP-279).
    ///
    /// Returns `None` if `epoch` is newer than all cached epochs.
    #[must_use]
    pub(crate) fn end_for(&self, epoch: i32, log_end: i64) -> Option<(i32, i64)> {
        if self.latest() == Some(epoch) {
            return Some((epoch, log_end));
        }
        let above = self.0.iter().position(|(known, _)| *known > epoch)?;
        let end = self.0[above].1;
        let floor = above.checked_sub(1).map_or(epoch, |below| self.0[below].0);
        Some((floor, end))
    }

    /// Returns the epoch of the record before offset `end`, if any.
    #[must_use]
    pub(crate) fn epoch_before(&self, end: i64) -> Option<i32> {
        self.0
            .iter()
            .rev()
            .find(|(_, start)| *start < end)
            .map(|(epoch, _)| *epoch)
    }

    /// Removes the epochs that end at or before `start`.
    pub(crate) fn remove_before(&mut self, start: i64) {
        let ended = self.0.iter().skip(1).take_while(|(_, next)| *next <= start);
        let ended = ended.count();
        self.0.drain(..ended);
    }

    /// Removes the epochs that start at or after `end`.
    pub(crate) fn truncate(&mut self, end: i64) {
        self.0.retain(|(_, start)| *start < end);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache() -> EpochCache {
        EpochCache::new(vec![(1, 0), (3, 10), (6, 20)])
    }

    #[test]
    fn epoch_ends_at_next_epoch_or_log_end() {
        assert_eq!(cache().end_for(1, 25), Some((1, 10)));
        assert_eq!(cache().end_for(6, 25), Some((6, 25)));
    }

    #[test]
    fn missing_epoch_resolves_to_next_lower_epoch() {
        assert_eq!(cache().end_for(4, 25), Some((3, 20)));
        assert_eq!(cache().end_for(0, 25), Some((0, 0)));
        assert_eq!(cache().end_for(7, 25), None);
    }

    #[test]
    fn empty_epoch_is_replaced() {
        let mut cache = cache();
        cache.assign(7, 20);
        assert_eq!(cache.entries(), &[(1, 0), (3, 10), (7, 20)]);
    }

    #[test]
    fn truncation_removes_later_epochs() {
        let mut cache = cache();
        cache.truncate(10);
        assert_eq!(cache.entries(), &[(1, 0)]);
        assert_eq!(cache.epoch_before(10), Some(1));
        assert_eq!(cache.epoch_before(0), None);
    }

    #[test]
    fn advancing_log_start_removes_only_finished_epochs() {
        for (start, first) in [(9, 1), (10, 3), (19, 3), (20, 6), (99, 6)] {
            let mut cache = cache();
            cache.remove_before(start);
            assert_eq!(cache.entries()[0].0, first, "{start}");
        }
    }
}
