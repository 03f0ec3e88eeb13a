//! The streaming `hw-regression` and `read-above-hw` checks.
//!
//! Within one replica, incarnation and leader epoch, the high watermark never decreases and exceeds
//! every offset that an earlier response returned.

/// The responses of one replica in one incarnation and leader epoch.
#[derive(Debug, Clone, Copy)]
struct EpochState {
    replica: i32,
    incarnation: u64,
    leader_epoch: i32,
    /// The highest high watermark in any completed response.
    hw: i64,
    max_offset: i64,
    /// Recent values of (completion stamp, `hw`, `max_offset`), for checking concurrent reads.
    steps: [(u64, i64, i64); STEPS],
    used: usize,
}

/// The number of recent changes retained per epoch.
const STEPS: usize = 64;

/// The tracked epochs of a partition, newest last.
#[derive(Debug, Default)]
pub(super) struct WatermarkTracker {
    watermarks: Vec<EpochState>,
}

/// The maximum number of tracked epochs. The oldest is evicted first.
const MAX_EPOCHS: usize = 64;

/// The fields of a fetch response that these checks use.
#[derive(Debug, Clone, Copy)]
pub(super) struct WatermarkSample {
    pub replica: i32,
    pub incarnation: u64,
    pub leader_epoch: i32,
    pub hw: i64,
    /// The last returned offset, or -1.
    pub last: i64,
    /// The stream's event counts at the invocation and the completion.
    pub invoked: u64,
    pub completed: u64,
}

/// A conflict between a response and an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Contradiction {
    /// An earlier response had this higher high watermark.
    HwRegression(i64),
    /// An earlier response returned this offset, which is not below the new high watermark.
    ReadAboveHw(i64),
}

impl WatermarkTracker {
    /// Records a response and compares it with those that completed before its request was invoked.
    pub(super) fn check(&mut self, sample: WatermarkSample) -> Option<Contradiction> {
        if sample.replica < 0 || sample.leader_epoch < 0 || sample.hw < 0 {
            return None;
        }
        let same = |epoch: &EpochState| {
            (epoch.replica, epoch.incarnation, epoch.leader_epoch)
                == (sample.replica, sample.incarnation, sample.leader_epoch)
        };
        let Some(at) = self.watermarks.iter().rposition(same) else {
            if self.watermarks.len() == MAX_EPOCHS {
                self.watermarks.remove(0);
            }
            self.watermarks.push(EpochState::new(sample));
            return None;
        };
        let epoch = &mut self.watermarks[at];
        let (hw, max_offset) = epoch.before(sample.invoked);
        epoch.record(sample);
        if hw > sample.hw {
            return Some(Contradiction::HwRegression(hw));
        }
        (max_offset >= sample.hw).then_some(Contradiction::ReadAboveHw(max_offset))
    }
}

impl EpochState {
    fn new(sample: WatermarkSample) -> Self {
        let mut epoch = Self {
            replica: sample.replica,
            incarnation: sample.incarnation,
            leader_epoch: sample.leader_epoch,
            hw: -1,
            max_offset: -1,
            steps: [(0, -1, -1); STEPS],
            used: 0,
        };
        epoch.record(sample);
        epoch
    }

    /// Returns the highest high watermark and offset of the responses completed before `invoked`.
    ///
    /// Returns -1 for both if that state has been evicted, which cannot cause a false positive.
    fn before(&self, invoked: u64) -> (i64, i64) {
        let steps = &self.steps[..self.used];
        match steps.iter().rev().find(|&&(stamp, ..)| stamp < invoked) {
            Some(&(_, hw, max_offset)) => (hw, max_offset),
            None => (-1, -1),
        }
    }

    fn record(&mut self, sample: WatermarkSample) {
        if sample.hw <= self.hw && sample.last <= self.max_offset && self.used > 0 {
            return;
        }
        self.hw = self.hw.max(sample.hw);
        self.max_offset = self.max_offset.max(sample.last);
        if self.used == STEPS {
            self.steps.copy_within(STEPS / 2.., 0);
            self.used = STEPS / 2;
        }
        self.steps[self.used] = (sample.completed, self.hw, self.max_offset);
        self.used += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(hw: i64, last: i64, invoked: u64, completed: u64) -> WatermarkSample {
        WatermarkSample {
            replica: 1,
            incarnation: 1,
            leader_epoch: 0,
            hw,
            last,
            invoked,
            completed,
        }
    }

    #[test]
    fn compares_only_with_responses_completed_before_the_request() {
        let mut watermarks = WatermarkTracker::default();
        assert_eq!(watermarks.check(sample(10, 9, 1, 5)), None);
        assert_eq!(
            watermarks.check(sample(8, 7, 2, 6)),
            None,
            "the reads are concurrent"
        );
        assert_eq!(
            watermarks.check(sample(9, 8, 7, 8)),
            Some(Contradiction::HwRegression(10))
        );
        assert_eq!(
            watermarks.check(sample(10, 14, 9, 10)),
            None,
            "the high watermark can be sampled before the records are read"
        );
        assert_eq!(
            watermarks.check(sample(12, 11, 11, 12)),
            Some(Contradiction::ReadAboveHw(14))
        );
    }
}
