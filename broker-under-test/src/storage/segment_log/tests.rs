//! Tests of partition logs, including recovery from crashes during maintenance.

use super::*;
use crate::core::metadata::Retention;
use crate::core::replica::RecoveredLog;
use crate::record::batch::{BatchBuilder, stamp};
use crate::storage::compaction;

const LIMITS: SegmentLimits = SegmentLimits {
    bytes: 1 << 20,
    ms: 1_000,
};

fn batch(offset: i64, epoch: i32) -> Bytes {
    stamp(
        &BatchBuilder::plain(0).build(&[b"a value", b"another"]),
        offset,
        epoch,
    )
}

fn filled(dir: &Path, batches: i64) -> SegmentLog {
    let (mut log, _) = SegmentLog::open(dir).unwrap();
    for n in 0..batches {
        log.append(2 * n, &batch(2 * n, i32::try_from(n / 10).unwrap()), LIMITS)
            .unwrap();
    }
    log
}

fn bases(bytes: &Bytes) -> Vec<i64> {
    batch::batches(bytes)
        .flatten()
        .map(|(header, _)| header.base_offset)
        .collect()
}

#[test]
fn read_returns_complete_batches_in_the_offset_range() {
    let dir = tempfile::tempdir().unwrap();
    let log = filled(dir.path(), 2_000);
    assert_eq!(
        bases(&log.read(3_001, 3_006, 1 << 20, true).unwrap()),
        vec![3_000, 3_002, 3_004]
    );
    assert_eq!(bases(&log.read(0, 4_000, 1, true).unwrap()), vec![0]);
    assert_eq!(
        bases(&log.read(4_000, 4_000, 1 << 20, true).unwrap()),
        Vec::<i64>::new()
    );
}

#[test]
fn appends_continue_at_the_truncation_offset() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), 2_000);
    log.truncate(3_000).unwrap();
    assert!(log.append(4_000, &batch(4_000, 500), LIMITS).is_err());
    log.append(3_000, &batch(3_000, 500), LIMITS).unwrap();
    let (log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((log.end(), recovery.notes), (3_002, vec![]));
    assert_eq!(recovery.log.epochs.last(), Some(&(500, 3_000)));
}

#[test]
fn recovery_truncates_at_a_torn_tail_or_corrupt_batch() {
    let dir = tempfile::tempdir().unwrap();
    drop(filled(dir.path(), 10));
    let path = dir.path().join("00000000000000000000.log");
    let whole = fs::read(&path).unwrap();
    let size = whole.len() / 10;
    fs::write(&path, &whole[..whole.len() - 5]).unwrap();
    let (log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!(log.end(), 18);
    assert!(recovery.notes[0].contains("offset 18"));
    assert_eq!(recovery.log.damage, None);
    let mut flipped = whole.clone();
    flipped[4 * size + 70] ^= 1;
    fs::write(&path, &flipped).unwrap();
    let (log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!(log.end(), 8);
    let damage = recovery.log.damage.unwrap();
    assert!(damage.offset == 8 && damage.reason.contains("CRC32C"));
    // The truncated bytes are kept for manual recovery.
    let rest = fs::read(dir.path().join("00000000000000000000.log.damaged-1")).unwrap();
    assert_eq!(rest, flipped[4 * size..]);
}

#[test]
fn recreated_log_has_no_records_of_the_previous_topic() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("log-0");
    let mut log = SegmentLog::create(&path, 7).unwrap();
    log.append(0, &batch(0, 0), LIMITS).unwrap();
    assert!(log.bytes() > 0);
    let (_, recovery) = SegmentLog::open(&path).unwrap();
    assert_eq!((recovery.log.topic_id, recovery.log.end), (7, 2));
    drop(SegmentLog::create(&path, 8).unwrap());
    let (log, recovery) = SegmentLog::open(&path).unwrap();
    assert_eq!((recovery.log.topic_id, recovery.log.end), (8, 0));
    assert_eq!(log.bytes(), 0);
    SegmentLog::remove(&path).unwrap();
    SegmentLog::remove(&path).unwrap();
    assert!(!path.exists());
}

/// Creates ten segments of ten batches, with two records per batch.
fn in_segments(dir: &Path) -> SegmentLog {
    let (mut log, _) = SegmentLog::open(dir).unwrap();
    let limits = SegmentLimits {
        bytes: 10 * u32::try_from(batch(0, 0).len()).unwrap(),
        ms: 1_000,
    };
    // Append many batches at once, as a follower does.
    for n in 0..4 {
        let entry = |m: i64| batch(50 * n + 2 * m, i32::try_from(n).unwrap());
        let batches: Vec<Bytes> = (0..25).map(entry).collect();
        log.append(50 * n, &Bytes::from(batches.concat()), limits)
            .unwrap();
    }
    log
}

fn files(dir: &Path) -> Vec<i64> {
    segment_files(dir).unwrap().into_keys().collect()
}

fn plan(start: i64, bytes: Option<u64>, committed: i64) -> CleaningPlan {
    CleaningPlan {
        start,
        retention: Retention { ms: None, bytes },
        committed,
        compaction_lag_ms: None,
        now_ms: 0,
    }
}

#[test]
fn rolls_segments_by_size_and_time_even_within_one_append() {
    let dir = tempfile::tempdir().unwrap();
    let log = in_segments(dir.path());
    let bases: Vec<i64> = (0..10).map(|n| 20 * n).collect();
    assert_eq!(files(dir.path()), bases);
    let all = log.read(0, 200, 1 << 20, true).unwrap();
    assert_eq!(all.len() as u64, log.bytes());
    let (mut log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((log.end(), recovery.notes), (200, vec![]));
    // This record is more than `segment.ms` newer than the first record of the segment.
    let late = stamp(&BatchBuilder::plain(1_001).build(&[b"late"]), 200, 4);
    log.append(200, &late, LIMITS).unwrap();
    assert_eq!(files(dir.path()).last(), Some(&200));
}

#[test]
fn retention_advances_the_log_start_offset_durably() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = in_segments(dir.path());
    let limit = log.bytes() / 2;
    log.clean(&plan(0, Some(limit), 60)).unwrap();
    assert_eq!((log.start(), files(dir.path())[0]), (60, 60));
    log.clean(&plan(0, Some(limit), 200)).unwrap();
    assert_eq!((log.start(), log.bytes()), (100, limit));
    let (mut log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((recovery.log.start, recovery.log.end), (100, 200));
    assert_eq!(recovery.log.epochs, vec![(2, 100), (3, 150)]);
    // Retention can also delete the active segment.
    log.clean(&plan(0, Some(0), 200)).unwrap();
    assert_eq!((log.start(), log.end(), log.bytes()), (200, 200, 0));
    log.append(200, &batch(200, 4), LIMITS).unwrap();
    let (_, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((recovery.log.start, recovery.log.end), (200, 202));
}

#[test]
fn log_start_offset_can_lie_within_a_segment() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = in_segments(dir.path());
    log.clean(&plan(50, None, 200)).unwrap();
    assert_eq!((log.start(), files(dir.path())[0]), (50, 40));
    let (_, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((recovery.log.start, recovery.log.end), (50, 200));
}

/// Simulates a crash after each segment deletion in `change`, and passes each recovered log to
/// `check`.
fn crash_during(change: impl Fn(&mut SegmentLog), mut check: impl FnMut(RecoveredLog)) {
    // Checksums cover the directory name, so all copies must use the same name.
    let roots: Vec<_> = (0..2).map(|_| tempfile::tempdir().unwrap()).collect();
    let [before, after] = [0, 1].map(|n: usize| roots[n].path().join("log-0"));
    drop(in_segments(&before));
    change(&mut in_segments(&after));
    let deleted: Vec<i64> = files(&before)
        .into_iter()
        .filter(|base| !files(&after).contains(base))
        .collect();
    for removed in 0..=deleted.len() {
        // Try both deletion orders: oldest first and newest first.
        for left in [&deleted[removed..], &deleted[..deleted.len() - removed]] {
            let root = tempfile::tempdir().unwrap();
            let dir = root.path().join("log-0");
            fs::create_dir(&dir).unwrap();
            for entry in fs::read_dir(&after).unwrap().flatten() {
                fs::copy(entry.path(), dir.join(entry.file_name())).unwrap();
            }
            for base in left {
                let name = format!("{base:020}.log");
                fs::copy(before.join(&name), dir.join(&name)).unwrap();
            }
            let (_, recovery) = SegmentLog::open(&dir).unwrap();
            assert_eq!(recovery.log.damage, None);
            check(recovery.log);
        }
    }
}

#[test]
fn crash_during_retention_recovers_the_new_start_offset() {
    let change = |log: &mut SegmentLog| log.clean(&plan(0, Some(log.bytes() / 2), 200)).unwrap();
    crash_during(change, |log| assert_eq!((log.start, log.end), (100, 200)));
    let all = |log: &mut SegmentLog| log.clean(&plan(0, Some(0), 200)).unwrap();
    crash_during(all, |log| assert_eq!((log.start, log.end), (200, 200)));
}

#[test]
fn crash_during_reset_leaves_no_old_records() {
    for at in [0, 70, 500] {
        let change = |log: &mut SegmentLog| {
            // Restore the flag, as if the crash came before the reset finished.
            log.restart(at).unwrap();
            let emptied = LogStart {
                is_resetting: true,
                ..log.start
            };
            log_start::write(&log.dir, &log.owner, emptied).unwrap();
        };
        crash_during(change, |log| assert_eq!((log.start, log.end), (at, at)));
    }
    let dir = tempfile::tempdir().unwrap();
    let mut log = in_segments(dir.path());
    log.restart(500).unwrap();
    log.append(500, &batch(500, 4), LIMITS).unwrap();
    let (_, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((recovery.log.start, recovery.log.end), (500, 502));
}

/// Creates ten segments of ten batches that cycle through three keys.
fn with_keys(dir: &Path) -> SegmentLog {
    let (mut log, _) = SegmentLog::open(dir).unwrap();
    let keyed = |n: i64| {
        let field = |n: i64| Some(n.to_string().into_bytes());
        let records = [(field(n % 3), field(100 + n))];
        stamp(&BatchBuilder::plain(0).build_with_keys(&records), n, 0)
    };
    let limits = SegmentLimits {
        bytes: 10 * u32::try_from(keyed(0).len()).unwrap(),
        ms: 1_000,
    };
    (0..100).for_each(|n| log.append(n, &keyed(n), limits).unwrap());
    log
}

fn offsets(log: &SegmentLog) -> Vec<i64> {
    let all = log.read(0, 1_000, 1 << 30, true).unwrap();
    let batches = batch::batches(&all).flatten();
    batches
        .flat_map(|(header, batch)| batch::records(&header, &batch))
        .map(|record| record.offset)
        .collect()
}

fn compaction(log: &SegmentLog, committed: i64) -> Option<compaction::Compaction> {
    let plan = CleaningPlan {
        compaction_lag_ms: Some(0),
        ..plan(0, None, committed)
    };
    let tp = crate::core::ids::TopicPartition::new("log", 0);
    compaction::Compaction::new(&tp, log, &plan)
}

#[test]
fn compaction_keeps_latest_records_and_stops_at_the_high_watermark() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = with_keys(dir.path());
    let mut first_pass = compaction(&log, 59).unwrap();
    while !first_pass.step(&mut log).unwrap() {}
    assert_eq!(offsets(&log), (47..100).collect::<Vec<i64>>());
    let mut second_pass = compaction(&log, 100).unwrap();
    while !second_pass.step(&mut log).unwrap() {}
    assert_eq!(offsets(&log), (87..100).collect::<Vec<i64>>());
    assert!(compaction(&log, 100).is_none());
    let (log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!((log.end(), recovery.notes), (100, vec![]));
    assert!(!recovery.log.lacks_records);
}

#[test]
fn compaction_stops_where_its_key_map_is_full() {
    let dir = tempfile::tempdir().unwrap();
    let (mut log, _) = SegmentLog::open(dir.path()).unwrap();
    let limits = SegmentLimits {
        bytes: 4 << 20,
        ms: 1_000,
    };
    // The large keys fill the map before it gets to the last copy of the small one.
    for offset in 0..80_u8 {
        let is_small = [0, 1, 70].contains(&offset);
        let key = if is_small {
            vec![0]
        } else {
            vec![offset; 1 << 20]
        };
        let batch = BatchBuilder::plain(0).build_with_keys(&[(Some(key), Some(vec![offset]))]);
        let offset = i64::from(offset);
        log.append(offset, &stamp(&batch, offset, 0), limits)
            .unwrap();
    }
    let mut pass = compaction(&log, 80).unwrap();
    while !pass.step(&mut log).unwrap() {}
    assert_eq!(offsets(&log), (1..80).collect::<Vec<i64>>());
}

#[test]
fn crash_during_compaction_keeps_the_latest_records() {
    let steps = |dir: &Path, most: usize| {
        let mut log = with_keys(dir);
        let mut compaction = compaction(&log, 100).unwrap();
        (0..most).find(|_| compaction.step(&mut log).unwrap())
    };
    let dir = tempfile::tempdir().unwrap();
    let all = steps(dir.path(), usize::MAX).unwrap();
    assert!(all > 20, "{all}");
    for killed_after in 0..all {
        let dir = tempfile::tempdir().unwrap();
        steps(dir.path(), killed_after);
        let (mut log, recovery) = SegmentLog::open(dir.path()).unwrap();
        assert_eq!((log.end(), recovery.notes), (100, vec![]));
        let left = offsets(&log);
        assert!((87..100).all(|newest| left.contains(&newest)), "{left:?}");
        let unfinished = fs::read_dir(dir.path()).unwrap().flatten();
        assert!(!unfinished.into_iter().any(|file| {
            let name = file.file_name().into_string().unwrap();
            name.ends_with("compacting")
        }));
        // Truncating into the compacted range leaves the log incomplete.
        let is_complete = log.truncate(50).unwrap();
        assert_eq!(is_complete, left.len() == 100 && log.start.compacted == 0);
    }
}

#[test]
fn quarantines_segment_that_contains_garbage() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("00000000000000000000.log"), [0xff; 300]).unwrap();
    let (log, recovery) = SegmentLog::open(dir.path()).unwrap();
    assert_eq!(log.end(), 0);
    assert!(
        recovery.notes[0].contains("damaged-1"),
        "{:?}",
        recovery.notes
    );
}
