//! Tests that write a data directory through the storage threads, damage it and recover it.

use std::fs;
use std::sync::mpsc::channel;

use bytes::Bytes;

use super::logs::LEDGER;
use super::*;
use crate::core::ids::{IoId, TopicId};
use crate::core::io::{IoResult, LogId, Op, ReaderKind};
use crate::core::metadata::SegmentLimits;
use crate::record::batch::{BatchBuilder, stamp};
use crate::storage::bounded_read::ReadBudget;
use crate::storage::threads::{CompletionSink, Storage};

const LIMITS: SegmentLimits = SegmentLimits {
    bytes: 300,
    ms: 1_000,
};

fn tp(topic: &str) -> TopicPartition {
    TopicPartition::new(topic, 0)
}

/// A read budget without a limit.
struct Unlimited;

impl ReadBudget for Unlimited {
    fn available(&self, _: ReaderKind) -> usize {
        usize::MAX
    }

    fn track(&self, _: ReaderKind, read: Bytes) -> Bytes {
        read
    }
}

/// Opens the data directory and executes `ops` one at a time.
fn run(path: &Path, ops: impl IntoIterator<Item = Op>) {
    let (data_dir, _, _) = open(path, AcceptedLoss::default()).unwrap();
    let (completed, completions) = channel();
    let completed = || {
        let completed = completed.clone();
        Box::new(move |all: Vec<(IoId, IoResult)>| {
            let each = all.into_iter().map(|(_, done)| done);
            each.for_each(|done| completed.send(done).unwrap());
        }) as CompletionSink
    };
    let storage = Storage::start(data_dir, completed, Box::new(Unlimited)).unwrap();
    for op in ops {
        storage.submit(1, op);
        let done = completions.recv().unwrap();
        assert!(
            !matches!(done, IoResult::Failed(_) | IoResult::Stale),
            "{done:?}"
        );
    }
    storage.finish();
}

fn create(topic: &str, topic_id: TopicId) -> Op {
    let log = tp(topic);
    Op::Create { log, topic_id }
}

fn append(topic: &str, at: i64, sync: bool) -> Op {
    append_in(0, topic, at, sync)
}

fn append_in(epoch: i32, topic: &str, at: i64, sync: bool) -> Op {
    let value = format!("{topic} {at}");
    let batch = BatchBuilder::plain(0).build(&[value.as_bytes()]);
    Op::Append {
        log: LogId::Partition(tp(topic)),
        at,
        bytes: stamp(&batch, at, epoch),
        sync,
        segments: LIMITS,
    }
}

/// Creates two topics with ten records each, in several segments. The first seven are synced.
fn filled() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let created = ["a", "b"].map(|topic| create(topic, 7));
    let records = ["a", "b"]
        .into_iter()
        .flat_map(|topic| (0..10).map(move |at| append(topic, at, at == 6)));
    run(dir.path(), created.into_iter().chain(records));
    dir
}

/// A function that damages a log directory.
type DamageFn = fn(&Path);

/// Recovers `dir` and returns the end offset and first missing offset of topic `a`.
fn recover(dir: &Path) -> (i64, Option<i64>) {
    let (_, recovered, notes) = open(dir, AcceptedLoss::default()).unwrap();
    let log = &recovered.logs[&tp("a")];
    assert_eq!(log.topic_id, 7, "{notes:?}");
    let other = &recovered.logs[&tp("b")];
    assert_eq!((other.end, &other.damage), (10, &None), "{notes:?}");
    (log.end, log.damage.as_ref().map(|damage| damage.offset))
}

fn log_dir(dir: &Path, topic: &str) -> PathBuf {
    partition_dir(dir, &tp(topic))
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(log_dir(dir, "a")).unwrap().flatten();
    let files = files.map(|entry| entry.path());
    let is_segment = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "log");
    let mut segments: Vec<PathBuf> = files.filter(is_segment).collect();
    segments.sort();
    segments
}

/// Simulates a reboot by removing the boot ID from the ledger.
fn reboot(dir: &Path) {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
    let (mut ledger, _) = Ledger::open(dir, LEDGER).unwrap();
    assert!(ledger.is_current_boot());
    ledger.remove(&format!("boot {}", boot.trim())).unwrap();
    assert!(!ledger.is_current_boot());
}

#[test]
fn detects_missing_data_without_the_ledger() {
    let dir = filled();
    let marks = vec![(tp("a"), 7_u128, 10_i64), (tp("b"), 7, 0)];
    let state = Op::SaveMeta {
        key: MetaKey::HighWatermarks,
        bytes: postcard::to_allocvec(&marks).unwrap().into(),
    };
    run(dir.path(), [state]);
    fs::remove_file(dir.path().join(LEDGER)).unwrap();
    fs::remove_dir_all(log_dir(dir.path(), "a")).unwrap();
    assert_eq!(recover(dir.path()), (0, Some(0)));

    // A checkpoint that predates a deletion must not bring the log back.
    let dir = filled();
    let state = Op::SaveMeta {
        key: MetaKey::HighWatermarks,
        bytes: postcard::to_allocvec(&marks).unwrap().into(),
    };
    run(dir.path(), [state, Op::Delete { log: tp("a") }]);
    let (_, recovered, notes) = open(dir.path(), AcceptedLoss::default()).unwrap();
    assert!(!recovered.logs.contains_key(&tp("a")), "{notes:?}");

    let dir = filled();
    fs::remove_file(dir.path().join(LEDGER)).unwrap();
    fs::remove_file(segments(dir.path()).last().unwrap()).unwrap();
    let (end, missing) = recover(dir.path());
    assert!(end < 10 && missing == Some(end), "{end}, {missing:?}");
}

#[test]
fn parses_only_canonical_partition_names() {
    assert_eq!(parse_name("t-0"), Some(tp("t")));
    assert_eq!(parse_name("a-b.c-0"), Some(tp("a-b.c")));
    for other in ["t-00", "t-+0", "-0", "t", "t-0.damaged-x", "t-99999999999"] {
        assert_eq!(parse_name(other), None, "{other}");
    }
}

#[test]
fn recovers_intact_directory_without_warnings() {
    let dir = filled();
    for _ in 0..2 {
        let (_, recovered, notes) = open(dir.path(), AcceptedLoss::default()).unwrap();
        assert_eq!((recovered.logs.len(), notes), (2, vec![]));
        assert_eq!(recover(dir.path()), (10, None));
    }
}

#[test]
fn reports_loss_that_a_crash_cannot_explain() {
    let last = |dir: &Path| segments(dir).pop().unwrap();
    let damages: [(DamageFn, i64); 6] = [
        (|log_dir| fs::remove_dir_all(log_dir).unwrap(), 0),
        (
            |log_dir| fs::remove_file(log_dir.join("0".repeat(20) + ".log")).unwrap(),
            0,
        ),
        (|_| {}, -1),
        (
            |log_dir| fs::write(log_dir.join("topic-id"), "7").unwrap(),
            -1,
        ),
        (
            |log_dir| fs::write(log_dir.join("segments"), "7").unwrap(),
            -1,
        ),
        (
            |log_dir| fs::remove_file(log_dir.join("segments")).unwrap(),
            -1,
        ),
    ];
    for (n, (damage, missing)) in damages.into_iter().enumerate() {
        let dir = filled();
        damage(&log_dir(dir.path(), "a"));
        let missing = Some(missing).filter(|offset| *offset >= 0);
        assert_eq!(recover(dir.path()).1, missing, "{n}");
        // The damage persists across restarts until it is cleared.
        assert_eq!(recover(dir.path()).1, missing, "{n}");
    }
    for length in [0, 1, 100] {
        let dir = filled();
        let bytes = fs::read(last(dir.path())).unwrap();
        fs::write(last(dir.path()), &bytes[..length.min(bytes.len() - 1)]).unwrap();
        let (end, missing) = recover(dir.path());
        assert!(end < 10 && missing == Some(end), "{length}");
        let repaired = Op::SaveDamage {
            log: tp("a"),
            damage: None,
        };
        run(dir.path(), [repaired]);
        assert_eq!(recover(dir.path()), (end, None));
    }
}

#[test]
fn reports_only_synced_or_committed_records_after_power_loss() {
    for (committed, left, is_damaged) in [(0, 7, false), (0, 6, true), (8, 7, true)] {
        let dir = filled();
        let marks = vec![(tp("a"), 7_u128, i64::from(committed))];
        let bytes = Bytes::from(postcard::to_stdvec(&marks).unwrap());
        let key = MetaKey::HighWatermarks;
        run(dir.path(), [Op::SaveMeta { key, bytes }]);
        // Remove the tail of the log, as if it never reached the disk.
        let mut remaining = left;
        for segment in segments(dir.path()) {
            let bytes = fs::read(&segment).unwrap();
            let batches: Vec<_> = crate::record::batch::batches(&bytes.into())
                .flatten()
                .collect();
            let kept = batches.iter().take(remaining).map(|(_, batch)| &batch[..]);
            let kept: Vec<&[u8]> = kept.collect();
            remaining -= kept.len();
            if kept.is_empty() {
                fs::remove_file(&segment).unwrap()
            } else {
                fs::write(&segment, kept.concat()).unwrap()
            }
        }
        reboot(dir.path());
        let missing = is_damaged.then_some(i64::try_from(left).unwrap());
        assert_eq!(recover(dir.path()).1, missing, "{committed} {left}");
    }
}

#[test]
fn rejects_records_from_another_partition() {
    let foreign_segment = filled();
    let first_segment =
        |topic: &str| log_dir(foreign_segment.path(), topic).join("0".repeat(20) + ".log");
    fs::copy(first_segment("b"), first_segment("a")).unwrap();
    assert_eq!(recover(foreign_segment.path()), (0, Some(0)));

    let foreign_dir = filled();
    let dir = foreign_dir.path();
    fs::remove_dir_all(log_dir(dir, "a")).unwrap();
    fs::create_dir(log_dir(dir, "a")).unwrap();
    for entry in fs::read_dir(log_dir(dir, "b")).unwrap().flatten() {
        fs::copy(entry.path(), log_dir(dir, "a").join(entry.file_name())).unwrap();
    }
    assert_eq!(recover(dir), (0, Some(0)));
    assert!(dir.join("set-aside/a-0.damaged-1").exists());
}

#[test]
fn quarantines_log_with_unknown_topic_id() {
    let dir = filled();
    fs::remove_file(dir.path().join(LEDGER)).unwrap();
    fs::remove_file(log_dir(dir.path(), "a").join("topic-id")).unwrap();
    fs::remove_file(log_dir(dir.path(), "a").join("segments")).unwrap();
    let (_, recovered, _) = open(dir.path(), AcceptedLoss::default()).unwrap();
    let log = &recovered.logs[&tp("a")];
    assert!(log.topic_id == 0 && log.damage.is_some());
    assert_eq!(recovered.logs[&tp("b")].end, 10);
    assert!(dir.path().join("set-aside/a-0.damaged-1").exists());
}

#[test]
fn truncation_reset_and_deletion_are_not_damage() {
    let dir = filled();
    let truncate = Op::Truncate {
        log: LogId::Partition(tp("a")),
        to: 4,
        rebuild_producers: false,
    };
    run(dir.path(), [truncate]);
    assert_eq!(recover(dir.path()), (4, None));
    run(dir.path(), [append("a", 4, false), append("a", 5, false)]);
    assert_eq!(recover(dir.path()), (6, None));
    let log = tp("a");
    run(
        dir.path(),
        [Op::Restart { log, at: 3 }, append("a", 3, false)],
    );
    assert_eq!(recover(dir.path()), (4, None));
    run(dir.path(), [Op::Delete { log: tp("a") }]);
    let (_, recovered, notes) = open(dir.path(), AcceptedLoss::default()).unwrap();
    assert_eq!((recovered.logs.len(), notes), (1, vec![]));
}

#[test]
fn detects_corrupt_leader_epoch() {
    // Seven records in epoch 0 and seven in epoch 3, all but the last two of them synced.
    let dir = || {
        let dir = filled();
        let log = LogId::Partition(tp("a"));
        let truncate = Op::Truncate {
            log,
            to: 7,
            rebuild_producers: false,
        };
        let records = (7..14).map(|at| append_in(3, "a", at, at == 11));
        run(dir.path(), std::iter::once(truncate).chain(records));
        dir
    };
    assert_eq!(recover(dir().path()), (14, None));
    for nth in 0..14 {
        for (byte, bit) in [(15, 1), (12, 0x80)] {
            for is_rebooted in [false, true] {
                let dir = dir();
                let mut before = 0;
                for segment in segments(dir.path()) {
                    let mut bytes = fs::read(&segment).unwrap();
                    let size = bytes.len() / count(&bytes);
                    let here = nth - before;
                    before += count(&bytes);
                    if let Some(at) = (here < count(&bytes)).then_some(here * size) {
                        bytes[at + byte] ^= bit;
                        fs::write(&segment, bytes).unwrap();
                        break;
                    }
                }
                if is_rebooted {
                    reboot(dir.path());
                }
                let damaged = i64::try_from(nth).unwrap();
                let (end, missing) = recover(dir.path());
                // After a reboot, losing unsynced records is not damage.
                assert!(end == damaged || is_rebooted && damaged > 11, "{nth} {end}");
                assert!(missing == Some(damaged) || is_rebooted && damaged > 11);
            }
        }
    }
}

fn count(segment: &[u8]) -> usize {
    crate::record::batch::batches(&Bytes::copy_from_slice(segment)).count()
}

#[test]
fn directory_in_place_of_a_file_fails_with_a_hint() {
    for name in [
        "quorum.log",
        "hard-state",
        "high-watermarks",
        "replicas",
        "votes",
    ] {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join(name)).unwrap();
        let result = open(dir.path(), AcceptedLoss::default());
        let error = result
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default();
        assert!(
            error.contains(name) && error.contains("move it away"),
            "{name}: {error}"
        );
    }
}
