//! Small histories of one source partition, in which record N is at offset 100 + N.

use plimsoll_checkers_core::timeline::Timeline;
use std::num::NonZeroU32;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::coverage::add_run_coverage;
use plimsoll_checkers_core::finding::{Anomaly, Recommendation};
use plimsoll_checkers_core::guarantees::{Acks, FaultClasses, Guarantees, Settings};
use plimsoll_checkers_core::history::events::{InstanceExit, Phase, PhaseStart};
use plimsoll_checkers_core::history::mirror::{
    BackupRead, BackupRecords, BackupWrite, GroupMoved, GroupProcessed, GroupResumed, KeysChanged,
    MirrorFound, MirrorLog, MirrorWarning, Offsets, SourceRecreated, SourceTrimmed,
};
use plimsoll_checkers_core::history::{
    Header, History, Model, Observation, Op, OpType, Process, SendMop, Value,
};
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
use serde::Deserialize;
use serde_json::json;

use super::{Alarm, MirrorFigures};

const SOURCE: &str = "log-0";
const REMOTE: &str = "a.log-0";
const STEP_NS: u64 = 1_000_000_000;
/// A record from before the mirror's first start.
const EARLIER: i64 = 900;
const BARRIER_OFFSET: i64 = 999;

#[derive(Default)]
struct Run(Vec<Op>);

fn at_source(values: &[i64]) -> Vec<(i64, i64)> {
    values.iter().map(|value| (100 + value, *value)).collect()
}

impl Run {
    /// Starts a run in which records 1 to `count` were acknowledged.
    fn new(count: i64) -> Self {
        let mut run = Self::default();
        run.observe(MirrorFound {
            primary: vec!["n1".to_owned()],
            remote_topic: "a.log".to_owned(),
            group: "g".to_owned(),
            replicas: Vec::new(),
            unprocessed: vec![EARLIER],
            record_keys: NonZeroU32::new(2),
        });
        for value in 1..=count {
            run.send("send", value, 100 + value);
        }
        run
    }

    fn push(&mut self, mut op: Op) -> &mut Self {
        op.index = self.0.len() as u64;
        op.time = op.index * STEP_NS;
        self.0.push(op);
        self
    }

    fn observe(&mut self, observation: impl Observation) -> &mut Self {
        self.push(observation.to_op())
    }

    fn call(&mut self, f: &str, input: Value, output: Value) -> &mut Self {
        self.push(Op::new(Process::Client(0), OpType::Invoke, f, input))
            .push(Op::new(Process::Client(0), OpType::Ok, f, output))
    }

    fn send(&mut self, f: &str, value: i64, offset: i64) -> &mut Self {
        let mop = |offset| {
            let key = SOURCE.to_owned();
            Value::Send(vec![SendMop { key, offset, value }])
        };
        self.call(f, mop(None), mop(Some(offset)))
    }

    fn fault(&mut self, name: &str, target: &str) -> &mut Self {
        let event = json!({"id": 1, "phase": "installed", "targets": [target]});
        self.push(Op::new(Process::Nemesis, OpType::Info, name, event.into()))
    }

    fn heal(&mut self) -> &mut Self {
        self.observe(PhaseStart { name: Phase::Heal })
    }

    fn see(&mut self, values: &[i64], is_final: bool) -> &mut Self {
        self.observe(BackupRecords {
            key: REMOTE.to_owned(),
            records: (0..).zip(values.iter().copied()).collect(),
            is_final,
        })
    }

    fn read_backup(&mut self, values: &[i64]) -> &mut Self {
        self.see(values, true).observe(BackupRead {})
    }

    fn read_primary(&mut self, mut records: Vec<(i64, i64)>) -> &mut Self {
        records.push((BARRIER_OFFSET, -1));
        let polled = [(SOURCE.to_owned(), records)].into_iter().collect();
        self.send("barrier", -1, BARRIER_OFFSET).call(
            "poll",
            Value::Poll(None),
            Value::Poll(Some(polled)),
        )
    }

    /// Heals, reads both clusters and checks the history.
    fn end(&mut self, primary: &[i64], backup: &[i64]) -> ModelVerdict {
        self.heal().read_backup(backup);
        self.read_primary(at_source(primary)).check()
    }

    fn check(&mut self) -> ModelVerdict {
        self.check_against(Guarantees::unspecified())
    }

    fn check_against(&mut self, guarantees: Guarantees) -> ModelVerdict {
        self.observe(PhaseStart { name: Phase::Done });
        let header = Header {
            guarantees,
            model: Some(Model::Mirror),
            instances: vec!["app-1".to_owned()],
            ..Header::new("test", 1)
        };
        let history = History::new(Some(header), self.0.clone()).unwrap();
        let timeline = Timeline::new(&history);
        let mut verdict = super::check(&history, &timeline).unwrap();
        add_run_coverage(&mut verdict, &history, &timeline);
        verdict
    }
}

fn figures(verdict: &ModelVerdict) -> MirrorFigures {
    MirrorFigures::deserialize(&verdict.details["mirror"]).unwrap()
}

#[track_caller]
fn assert_unknown(verdict: &ModelVerdict, reason: &str) {
    assert_eq!(verdict.valid(), Validity::Unknown, "{verdict:#?}");
    let found = verdict.reason().unwrap();
    assert!(found.contains(reason), "{found}");
}

#[test]
fn duplicates_are_counted_and_permitted() {
    let verdict = Run::new(3).end(&[1, 2, 3], &[1, 2, 1, 2, 3]);
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    let totals = verdict.totals;
    assert_eq!((totals.acked, totals.duplicates), (Some(3), Some(2)));
    assert_eq!((totals.lost_acked, totals.lost_ms), (Some(0), Some(0)));
}

#[test]
fn a_producers_retry_is_neither_a_duplicate_nor_a_reordering() {
    let mut run = Run::new(2);
    run.heal().read_backup(&[2, 1, 2]);
    let verdict = run.read_primary(vec![(100, 2), (101, 1), (102, 2)]).check();
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.totals.duplicates, Some(0));
}

#[test]
fn first_copies_must_keep_their_order() {
    let verdict = Run::new(3).end(&[1, 2, 3], &[1, 3, 2]);
    assert_eq!(verdict.violations, [Anomaly::ReorderedOutput]);
}

fn destroyed(backup: &[i64]) -> ModelVerdict {
    let mut run = Run::new(4);
    run.fault("kill", "n1").observe(BackupWrite {
        key: REMOTE.to_owned(),
        offset: 9,
    });
    run.read_backup(backup).heal();
    // A library's buffered record is acknowledged when the primary returns.
    run.send("send", 5, 105);
    run.read_primary(at_source(&[1, 2, 3, 4, 5])).check()
}

#[test]
fn the_tail_of_a_destroyed_primary_may_be_lost() {
    let verdict = destroyed(&[1, 2]);
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.permitted, [Anomaly::LostTail]);
    let totals = verdict.totals;
    assert_eq!((totals.lost_acked, totals.lost_ms), (Some(2), Some(2000)));
    assert_eq!(totals.unavailable_ms, Some(2000));
}

#[test]
fn a_hole_before_the_tail_is_a_violation() {
    let verdict = destroyed(&[1, 3]);
    assert_eq!(verdict.violations, [Anomaly::MirrorHole]);
    assert_eq!(figures(&verdict).tail, 1);
}

#[test]
fn a_missing_tail_is_a_stall_only_if_the_primary_has_recovered() {
    let verdict = Run::new(3).end(&[1, 2, 3], &[1]);
    assert_eq!(verdict.violations, [Anomaly::MirrorStalled]);
    let verdict = Run::new(3).heal().read_backup(&[1]).check();
    assert_unknown(&verdict, "unable to read");
    let totals = verdict.totals;
    assert_eq!((totals.lost_acked, totals.lost_ms), (None, None));
}

#[test]
fn the_losses_of_a_cluster_are_not_the_mirrors() {
    let verdict = Run::new(3).end(&[1, 3], &[1, 3]);
    assert_eq!(verdict.violations, [Anomaly::LostInPrimary]);
    let verdict = Run::new(3).see(&[1, 2], false).end(&[1, 2, 3], &[1, 3]);
    assert_eq!(verdict.violations, [Anomaly::LostInBackup]);
}

/// With acks=1, n1 acknowledges record 2, and `successor` then acknowledges record 3 at its offset.
fn overwritten_by(successor: &str) -> ModelVerdict {
    let mut run = Run::new(1);
    for (value, node) in [(2, "n1"), (3, successor)] {
        let ack = run.send("send", value, 102).0.last_mut().unwrap();
        ack.node = Some(node.to_owned());
        ack.acks = Some(1);
    }
    let settings = Settings {
        acks: Acks::Leader,
        ..Settings::assumed()
    };
    let classes = FaultClasses {
        process: true,
        ..FaultClasses::default()
    };
    run.heal().read_backup(&[1, 3]);
    run.read_primary(vec![(101, 1), (102, 3)])
        .check_against(Guarantees::resolve(&settings, classes, false))
}

#[test]
fn a_loss_in_the_primary_is_permitted_only_with_an_observed_cause() {
    let after_failover = overwritten_by("n2");
    assert_eq!(after_failover.permitted, [Anomaly::LostInPrimary]);
    let cause = &after_failover.findings[0].cause;
    assert_eq!(cause.kind, CauseKind::LeaderChange);
    assert_eq!(cause.component, Component::Configuration);

    let unexplained = overwritten_by("n1");
    assert_unknown(&unexplained, "were not observed");
    assert_eq!(unexplained.findings[0].cause.component, Component::Unknown);
}

#[test]
fn a_run_that_shows_nothing_is_unknown() {
    assert_unknown(&destroyed(&[]), "copied no record");
    assert_unknown(&Run::new(2).see(&[1], true).check(), "was not read");
}

#[test]
fn a_cut_that_the_mirror_bypasses_tests_nothing() {
    let mut run = Run::new(1);
    run.fault("partition", "app-1").send("send", 2, 102);
    let verdict = run.send("send", 3, 103).end(&[1, 2, 3], &[1, 2, 3]);
    assert_unknown(&verdict, "cut off");
}

/// The group has processed records 1 to 3 of 5, and the backup has all from offset 0 on.
fn moved(synced: Option<i64>, checkpoint: Option<i64>) -> ModelVerdict {
    let offsets =
        |given: Option<i64>| Offsets::from_iter(given.map(|offset| (REMOTE.to_owned(), offset)));
    let mut run = Run::new(5);
    run.observe(GroupProcessed {
        key: SOURCE.to_owned(),
        records: at_source(&[1, 2, 3]),
    });
    run.fault("kill", "n1").observe(BackupWrite {
        key: REMOTE.to_owned(),
        offset: 5,
    });
    run.observe(GroupMoved {
        synced: offsets(synced),
        checkpoints: offsets(checkpoint),
        ..GroupMoved::default()
    });
    run.observe(GroupResumed {}).read_backup(&[1, 2, 3, 4, 5]);
    run.check()
}

#[test]
fn a_group_may_repeat_records_but_not_skip_them() {
    for (synced, checkpoint, skipped, repeated) in [
        (Some(1), Some(4), 0, 2),
        (None, Some(3), 0, 0),
        (Some(4), None, 1, 0),
        // An offset that was not translated also skips the write after the failover.
        (Some(104), None, 3, 0),
    ] {
        let verdict = moved(synced, checkpoint);
        let group = figures(&verdict).group.unwrap();
        assert_eq!((group.skipped, group.repeated), (skipped, repeated));
        assert_eq!(group.resumed_ms, Some(5000));
        assert_eq!(verdict.valid() == Validity::Valid, skipped == 0);
        assert_eq!(verdict.valid() == Validity::Invalid, skipped > 0);
    }
    assert_unknown(&moved(None, None), "neither synced");
}

/// The mirror's link is slow, and the group has processed records 1 to 4 of 5.
fn moved_behind_slow_link(backup: &[i64], translated: i64) -> ModelVerdict {
    let mut run = Run::new(5);
    run.fault("bandwidth", "app-1").observe(GroupProcessed {
        key: SOURCE.to_owned(),
        records: at_source(&[1, 2, 3, 4]),
    });
    let killed = json!({"id": 2, "phase": "installed", "targets": ["n1"]});
    run.push(Op::new(
        Process::Nemesis,
        OpType::Info,
        "kill",
        killed.into(),
    ));
    run.observe(BackupWrite {
        key: REMOTE.to_owned(),
        offset: backup.len() as i64,
    });
    run.observe(GroupMoved {
        synced: Offsets::from([(REMOTE.to_owned(), translated)]),
        ..GroupMoved::default()
    });
    run.observe(GroupResumed {}).read_backup(backup).check()
}

#[test]
fn records_that_never_reached_the_backup_are_lost_and_not_skipped() {
    let verdict = moved_behind_slow_link(&[1, 2], 2);
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.permitted, [Anomaly::LostTail]);
    let figures = figures(&verdict);
    assert_eq!(figures.deliberate_loss(), 3);
    let group = figures.group.unwrap();
    assert_eq!((group.ahead, group.skipped), (2, 0));
}

#[test]
fn an_offset_beyond_the_end_is_explained_by_the_groups_lead_only_if_that_is_as_large() {
    for (translated, is_explained) in [(4, true), (105, false)] {
        let verdict = moved_behind_slow_link(&[1, 2], translated);
        assert_eq!(verdict.violations, [Anomaly::SkippedRecord]);
        let findings = format!("{:?}", verdict.findings);
        assert_eq!(findings.contains("KAFKA-12468"), is_explained, "{findings}");
    }
}

#[test]
fn a_slow_link_with_which_the_mirror_keeps_up_tests_nothing() {
    let verdict = moved_behind_slow_link(&[1, 2, 3, 4], 4);
    assert_unknown(&verdict, "did not fall behind");
}

fn trimmed() -> Run {
    let mut run = Run::new(4);
    run.observe(SourceTrimmed {
        key: SOURCE.to_owned(),
        offset: 104,
    });
    run
}

/// Returns a log with a warning that has `number`, if there is one.
fn log(lines: u64, number: Option<i64>) -> MirrorLog {
    let warnings = Vec::from_iter(number.map(|number| MirrorWarning {
        numbers: vec![0, number],
        ..MirrorWarning::default()
    }));
    MirrorLog { lines, warnings }
}

#[test]
fn a_gap_must_not_be_silent() {
    let verdict = |log: MirrorLog| trimmed().observe(log).end(&[4], &[1, 4]);
    let reported = verdict(log(9, Some(102)));
    assert_eq!(reported.valid(), Validity::Valid, "{reported:#?}");
    assert_eq!(figures(&reported).gap.unwrap().deleted, 2);
    assert_eq!(verdict(log(9, None)).violations, [Anomaly::SilentGap]);
    assert_unknown(&verdict(log(0, None)), "printed no log");
    for number in [None, Some(104)] {
        let untested = trimmed().observe(log(9, number)).end(&[4], &[1, 2, 3, 4]);
        assert_unknown(&untested, "no gap was tested");
    }
}

#[test]
fn a_silent_gap_and_a_skipping_group_have_their_own_recommendations() {
    let silent = trimmed().observe(log(9, None)).end(&[4], &[1, 4]);
    assert_eq!(
        silent.findings[0].recommendation,
        Some(Recommendation::MirrorBeforeDeleting)
    );
    let reported = trimmed().observe(log(9, Some(102))).end(&[4], &[1, 4]);
    assert_eq!(reported.findings[0].recommendation, None);
    assert_eq!(
        moved(Some(4), None).findings[0].recommendation,
        Some(Recommendation::AvoidTranslatedOffsets)
    );
}

fn exit() -> InstanceExit {
    InstanceExit::deserialize(json!({"instance": "app-1", "expected": false})).unwrap()
}

#[test]
fn an_exit_with_another_cause_does_not_report_a_gap() {
    let verdict = trimmed().observe(exit()).end(&[4], &[1, 4]);
    assert_unknown(&verdict, "another reason");
}

#[test]
fn a_warning_reports_a_gap_if_it_is_new_and_has_an_offset_of_the_gap() {
    for (number, is_routine, expected) in [
        (102, false, Validity::Valid),
        (104, false, Validity::Valid),
        (2, false, Validity::Unknown),
        (9092, false, Validity::Unknown),
        (102, true, Validity::Unknown),
        (9092, true, Validity::Unknown),
    ] {
        let mut log = log(9, Some(number));
        log.warnings[0].is_routine = is_routine;
        let verdict = trimmed().observe(log).end(&[4], &[1, 4]);
        assert_eq!(verdict.valid(), expected, "{number}, {is_routine}");
    }
}

#[test]
fn a_mirror_that_stops_with_an_unclear_warning_does_not_fail() {
    let verdict = trimmed().observe(log(9, Some(9092))).end(&[4], &[1]);
    assert_unknown(&verdict, "another reason");
}

#[test]
fn a_mirror_may_stop_at_a_gap() {
    let verdict = trimmed().see(&[1], false).observe(exit()).end(&[4], &[1]);
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(figures(&verdict).gap.unwrap().alarm, Alarm::Exited);
    // Records 2 and 3 were deleted, but record 4 waits in the primary.
    let totals = verdict.totals;
    assert_eq!((totals.lost_acked, totals.lost_ms), (Some(2), Some(2000)));
}

#[test]
fn a_mirror_must_copy_a_recreated_topic_from_its_start() {
    for (backup, violations) in [
        (&[1, 2, 3, 4][..], &[][..]),
        (&[1, 2, 4][..], &[Anomaly::MirrorHole][..]),
    ] {
        let mut run = Run::new(2);
        run.observe(SourceRecreated {}).observe(log(9, Some(103)));
        run.send("send", 3, 101).send("send", 4, 102);
        run.heal().read_backup(backup);
        let verdict = run.read_primary(vec![(101, 3), (102, 4)]).check();
        assert_eq!(verdict.violations, violations);
    }
}

#[test]
fn the_place_where_a_mirror_resumes_shows_why_it_skipped_records() {
    // The new topic has records 3 to 7, from the offset that record 1 had in the old one.
    let new_topic = Vec::from_iter((101..).zip(3..=7));
    for (backup, skipped, has_stale_position) in [
        (&[1, 2, 5, 6, 7][..], 2, true),
        (&[1, 2, 7][..], 4, false),
        (&[1, 2, 3, 5, 6, 7][..], 0, false),
    ] {
        let mut run = Run::new(2);
        run.observe(SourceRecreated {}).observe(log(9, Some(103)));
        for &(offset, value) in &new_topic {
            run.send("send", value, offset);
        }
        run.heal().read_backup(backup);
        let verdict = run.read_primary(new_topic.clone()).check();
        assert_eq!(verdict.violations, [Anomaly::MirrorHole]);
        let gap = figures(&verdict).gap.unwrap();
        assert_eq!(
            (gap.skipped, gap.has_stale_position),
            (skipped, has_stale_position)
        );
    }
}

#[test]
fn a_copy_must_keep_its_key() {
    let changed = KeysChanged { values: vec![2] };
    let verdict = Run::new(2).observe(changed).end(&[1, 2], &[1, 2]);
    assert_eq!(verdict.violations, [Anomaly::ChangedKey]);
}

#[test]
fn a_mirror_may_repartition_only_by_key() {
    for (moved, kept, violations) in [(2, [1, 3], &[][..]), (3, [1, 2], &[Anomaly::SplitKey][..])] {
        let other_partition = BackupRecords {
            key: "a.log-1".to_owned(),
            records: vec![(0, moved)],
            is_final: true,
        };
        let verdict = Run::new(3).observe(other_partition).end(&[1, 2, 3], &kept);
        assert_eq!(verdict.violations, violations);
    }
}

#[test]
fn a_mirror_that_starts_at_the_end_of_the_log_gets_a_note() {
    for (backup, has_note) in [(&[EARLIER, 1][..], false), (&[1][..], true)] {
        let notes = figures(&Run::new(1).end(&[1], backup)).sentences();
        assert_eq!(notes.concat().contains("first start"), has_note);
    }
}
