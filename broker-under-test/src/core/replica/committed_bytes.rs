//! Counts committed bytes so that a fetch with `min_bytes` is retried only when it can succeed.

use std::collections::VecDeque;

/// The maximum number of uncommitted batches tracked individually. Further batches are merged into
/// the last entry, which can only delay a fetch.
const TRACKED_BATCHES_MAX: usize = 1_024;

/// The total size of the batches committed since the replica started.
#[derive(Clone, Debug, Default)]
pub(super) struct CommittedBytes {
    committed: u64,
    /// The uncommitted batches as `(end offset, size)`, in log order.
    waiting: VecDeque<(i64, u64)>,
}

impl CommittedBytes {
    pub(crate) fn total(&self) -> u64 {
        self.committed
    }

    /// Records an appended batch with the exclusive end offset `end`.
    pub(crate) fn append(&mut self, end: i64, bytes: u64) {
        if self.waiting.len() >= TRACKED_BATCHES_MAX
            && let Some(last) = self.waiting.back_mut()
        {
            *last = (end, last.1 + bytes);
        } else {
            self.waiting.push_back((end, bytes));
        }
    }

    /// Adds the batches below the high watermark `hw` to the total.
    pub(crate) fn commit(&mut self, hw: i64) {
        while let Some((end, bytes)) = self.waiting.front()
            && *end <= hw
        {
            self.committed += bytes;
            self.waiting.pop_front();
        }
    }

    /// Drops the batches that extend beyond `end`.
    pub(crate) fn truncate(&mut self, end: i64) {
        while self.waiting.back().is_some_and(|(last, _)| *last > end) {
            self.waiting.pop_back();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_committed_batches_but_not_truncated_ones() {
        let mut bytes = CommittedBytes::default();
        (1..=3).for_each(|n| bytes.append(10 * n, 100));
        bytes.commit(19);
        assert_eq!(bytes.total(), 100);
        bytes.truncate(20);
        bytes.commit(50);
        assert_eq!(bytes.total(), 200);
    }

    #[test]
    fn uncommitted_batches_use_bounded_memory() {
        let mut bytes = CommittedBytes::default();
        (1..=100_000).for_each(|n| bytes.append(n, 1));
        assert_eq!(bytes.waiting.len(), TRACKED_BATCHES_MAX);
        bytes.commit(100_000);
        assert_eq!(bytes.total(), 100_000);
    }
}
