//! Limits the number of open segment files.
//!
//! A node can have more logs than file descriptors. Active segments are closed in FIFO order and
//! reopened on their next append.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::segment_log::SegmentLog;
use crate::core::ids::TopicPartition;

/// Maximum number of open active segments.
const FILES_MAX: usize = 1_024;

/// The logs whose active segment is open, oldest first.
#[derive(Debug, Default)]
pub(super) struct OpenFiles {
    order: VecDeque<TopicPartition>,
    known: BTreeSet<TopicPartition>,
}

impl OpenFiles {
    /// Records that a log's file is open, and closes the oldest files beyond the limit.
    pub(crate) fn record_write(
        &mut self,
        tp: &TopicPartition,
        logs: &mut BTreeMap<TopicPartition, SegmentLog>,
    ) {
        if !self.known.contains(tp) {
            self.known.insert(tp.clone());
            self.order.push_back(tp.clone());
        }
        while self.order.len() > FILES_MAX
            && let Some(first) = self.order.pop_front()
        {
            self.known.remove(&first);
            if let Some(log) = logs.get_mut(&first) {
                log.close_file();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::metadata::SegmentLimits;
    use crate::record::batch::BatchBuilder;

    #[test]
    fn open_file_count_stays_within_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        let (mut files, mut logs) = (OpenFiles::default(), BTreeMap::new());
        let names = (0..).take(FILES_MAX + 20);
        for tp in names.map(|partition| TopicPartition::new("log", partition)) {
            let mut log = SegmentLog::create(&dir.path().join(tp.to_string()), 7).unwrap();
            let batch = BatchBuilder::plain(0).build(&[b"record"]);
            log.append(0, &batch, SegmentLimits::default()).unwrap();
            logs.insert(tp.clone(), log);
            files.record_write(&tp, &mut logs);
        }
        let open = logs.values().filter(|log| log.is_file_open());
        assert_eq!(open.count(), FILES_MAX);
    }
}
