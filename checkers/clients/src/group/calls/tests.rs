//! Each anomaly has a history that shows it, next to similar ones that a correct library can produce.

use std::collections::BTreeSet;
use std::ops::Range;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::calls::{Ability, BEGINNING, END, ProgramsEnded, TopicResize};
use plimsoll_checkers_core::history::events::NodeStart;
use plimsoll_checkers_core::history::member::{
    CommitMode, NO_OFFSET, RebalanceProtocol, commit_value,
};
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, Coordinator, GroupMember, GroupState,
};
use plimsoll_checkers_core::history::{Observation, Op, OpType, Process, Value};
use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
use serde_json::{Value as Json, json};
use strum::VariantNames;

use crate::test_run::TestRun;

const KEY: &str = "input-0";
const A: &str = "app-1";
const B: &str = "app-2";
const FAR: i64 = 1000;

struct Run {
    run: TestRun,
    /// The number of records. The id of each is one more than its offset.
    end: i64,
}

/// Starts a run in which `A` has subscribed to a partition with nine records.
fn subscribed(supports: &[&str]) -> Run {
    let settings = json!({
        "commit": "after", "rebalance": "eager", "static_membership": false,
        "max_poll_records": 3, "assignment_limit_ms": 5000, "calls": {"resets_to_end": false},
    });
    let mut run = TestRun::new("group", settings);
    run.header.topics.remove("output-0");
    run.header.pipeline.as_mut().unwrap().output = None;
    run.header.guarantees.strict = false;
    let connected = json!({"supports": supports, "incarnation": 1});
    for member in [A, B] {
        run.ok(member, "connect", Value::None, connected.clone().into());
    }
    let run = Run { run, end: 0 }.feed(9);
    run.call(json!({"op": "subscribe", "topics": ["input"]}))
}

/// Starts a run in which `A` owns that partition and has received three records.
fn start() -> Run {
    subscribed(Ability::VARIANTS).event("assigned").poll(0..3)
}

impl Run {
    fn feed(mut self, count: i64) -> Self {
        self.run
            .feed(&Vec::from_iter(self.end + 1..=self.end + count));
        self.end += count;
        self
    }

    fn ok(mut self, f: &str, input: Value, output: Value) -> Self {
        self.run.ok(A, f, input, output);
        self
    }

    fn push(mut self, op: Op) -> Self {
        self.run.push(op);
        self
    }

    /// Gives the last operation to `B`.
    fn by_other(mut self) -> Self {
        let ops = self.run.ops.iter_mut().rev().take(2);
        ops.for_each(|op| op.client = Some(B.to_owned()));
        self
    }

    fn failed(mut self) -> Self {
        self.run.ops.last_mut().unwrap().kind = OpType::Info;
        self
    }

    fn call(self, call: Json) -> Self {
        let f = call["op"].as_str().unwrap().to_owned();
        self.ok(&f, call.into(), Value::None)
    }

    fn on_partition(self, op: &str) -> Self {
        self.call(json!({"op": op, "partitions": [KEY]}))
    }

    fn ask(self, op: &str, answer: i64) -> Self {
        let call = json!({"op": op, "partitions": [KEY]});
        self.ok(op, call.into(), json!({KEY: answer}).into())
    }

    fn seek(self, offset: i64) -> Self {
        self.call(json!({"op": "seek", "offsets": {KEY: offset}}))
    }

    fn event(self, f: &str) -> Self {
        self.ok(f, Value::None, json!({"partitions": [KEY]}).into())
    }

    fn rebalance(self) -> Self {
        self.event("revoked").poll(0..0).event("assigned")
    }

    fn receive(self, records: Vec<(i64, i64)>) -> Self {
        let records = [(KEY.to_owned(), records)].into_iter().collect();
        self.ok("poll", Value::Poll(None), Value::Poll(Some(records)))
    }

    fn poll(self, offsets: Range<i64>) -> Self {
        self.receive(offsets.map(|at| (at, at + 1)).collect())
    }

    fn commit(self, offset: i64) -> Self {
        let value = commit_value([(KEY.to_owned(), offset)]);
        self.ok("commit", value, Value::None)
    }

    fn fault(mut self, name: &str) -> Self {
        self.run.fault(name, "n1");
        self
    }

    fn restart(self, node: &str) -> Self {
        let start = NodeStart {
            node: node.to_owned(),
            incarnation: 2,
        };
        self.push(start.to_op())
    }

    /// Polls in vain for 12 s, while records arrive.
    fn starve(self) -> Self {
        (0..30).fold(self, |run, _| run.feed(1).poll(0..0))
    }

    /// Each violation is an anomaly, followed by the kind of its cause if it has one.
    #[track_caller]
    fn expect(mut self, violations: &[&str]) -> ModelVerdict {
        let ids = Vec::from_iter(1..=self.end);
        let verdict = self.run.drain(true).read(KEY, &ids).check();
        let forbidden = verdict
            .findings
            .iter()
            .filter(|finding| finding.is_violation());
        let found =
            BTreeSet::from_iter(forbidden.map(|finding| match finding.cause.kind.known() {
                Some(kind) => format!("{} {}", finding.anomaly, kind.name()),
                None => finding.anomaly.to_string(),
            }));
        let found = Vec::from_iter(found.iter().map(String::as_str));
        assert_eq!(found, violations, "{:#?}", verdict.findings);
        verdict
    }
}

#[test]
fn a_correct_program_is_valid_and_lists_what_it_left_out() {
    let run = subscribed(&["pause"]).event("assigned").poll(0..3);
    let run = run.on_partition("pause").on_partition("resume");
    let verdict = run.poll(3..6).expect(&[]);
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.reason());
    let notes = verdict.notes.concat();
    assert!(notes.contains("assign, seek") && notes.contains("full_seek"));
    assert!(!notes.contains("pause"), "{notes}");
}

#[test]
fn a_run_without_calls_or_records_or_with_a_pending_partition_is_unknown() {
    let pending = vec![KEY.to_owned()];
    for run in [
        start().commit(3),
        subscribed(&[]).on_partition("pause"),
        start().seek(1).push(ProgramsEnded { pending }.to_op()),
    ] {
        assert_eq!(run.expect(&[]).valid(), Validity::Unknown);
    }
}

#[test]
fn a_jump_has_a_direction_and_names_the_last_call() {
    start().poll(4..5).expect(&["position-skip after-poll"]);
    let resumed = || start().on_partition("pause").on_partition("resume");
    resumed()
        .poll(0..2)
        .expect(&["position-rewind after-pause"]);
    resumed().poll(5..6).expect(&["position-skip after-pause"]);
    start()
        .seek(1)
        .poll(3..4)
        .expect(&["position-skip after-seek"]);
    start().seek(1).poll(1..4).expect(&[]);
    let replaced = start().seek(END).seek(1).poll(1..2).feed(1);
    replaced.poll(9..10).expect(&["position-skip stale-seek"]);
    start().seek(BEGINNING).poll(0..1).expect(&[]);
}

#[test]
fn a_seek_to_the_end_skips_what_was_acknowledged_unless_a_broker_failed() {
    start().seek(END).feed(1).feed(1).poll(10..11).expect(&[]);
    start()
        .seek(END)
        .poll(8..9)
        .expect(&["position-rewind after-seek"]);
    let failed = start().feed(1).fault("kill");
    failed.seek(END).poll(9..10).expect(&[]);
}

#[test]
fn a_seek_to_the_end_cannot_lead_into_a_batch() {
    let moved = || start().seek(END).feed(3).feed(2);
    moved().poll(9..11).expect(&[]);
    moved().poll(12..14).expect(&[]);
    moved().poll(10..12).expect(&["position-skip after-seek"]);
    let reported = moved().ask("position", 13);
    reported.expect(&["wrong-position after-seek"]);
}

#[test]
fn a_seek_that_failed_or_came_early_may_have_no_effect() {
    for next in [1, 3] {
        start().seek(1).failed().poll(next..4).expect(&[]);
    }
    let early = |supports| subscribed(supports).event("assigned").seek(5).poll(0..1);
    early(&[]).expect(&[]);
    early(Ability::VARIANTS).expect(&["position-rewind after-seek"]);
}

#[test]
fn an_offset_out_of_range_follows_the_reset_policy() {
    let reset = |supports, resets_to_end| {
        let mut run = subscribed(supports).event("assigned").poll(0..3);
        let group = run.run.header.group.as_mut().unwrap();
        group.calls.as_mut().unwrap().resets_to_end = resets_to_end;
        run.seek(FAR).feed(1)
    };
    reset(Ability::VARIANTS, false).poll(0..1).expect(&[]);
    reset(&[], false).poll(9..10).expect(&[]);
    let ignored = reset(Ability::VARIANTS, false).poll(9..10);
    ignored.expect(&["position-skip after-reset"]);
    let ignored = reset(Ability::VARIANTS, true).poll(0..1);
    // The first poll also ignored the policy.
    ignored.expect(&[
        "position-rewind after-assignment",
        "position-rewind after-reset",
    ]);
}

#[test]
fn a_missing_offset_is_stale_only_if_the_member_had_a_position() {
    let assigned = || subscribed(Ability::VARIANTS).event("assigned");
    assigned().event(NO_OFFSET).poll(0..1).expect(&[]);
    let stale = || assigned().seek(5).event(NO_OFFSET);
    stale()
        .poll(0..1)
        .expect(&["position-rewind stale-no-offset"]);
    stale()
        .ask("position", 0)
        .expect(&["wrong-position stale-no-offset"]);
    stale().poll(1..2).expect(&["position-rewind after-seek"]);
    stale()
        .seek(6)
        .poll(0..1)
        .expect(&["position-rewind after-seek"]);
    let ignored = start().commit(3).rebalance().event(NO_OFFSET).poll(0..1);
    ignored.expect(&["position-rewind after-assignment"]);
}

#[test]
fn a_pause_holds_until_a_resume_and_may_end_with_a_rebalance() {
    let paused = || start().commit(3).on_partition("pause");
    paused().poll(3..4).expect(&["paused-delivery after-pause"]);
    paused().failed().poll(3..4).expect(&[]);
    paused().starve().expect(&[]);
    paused().rebalance().poll(3..4).expect(&[]);
    paused().rebalance().starve().expect(&[]);
}

#[test]
fn a_new_owner_starts_at_the_last_commit() {
    let finish = |run: Run, from| run.rebalance().poll(from..from + 1);
    finish(start(), 0).expect(&[]);
    finish(start(), 3).expect(&["position-skip after-assignment"]);
    finish(start().commit(3).commit(1), 1).expect(&[]);
    finish(start().commit(3), 0).expect(&["position-rewind after-assignment"]);
    for from in [1, 3] {
        finish(start().commit(1).commit(3).failed(), from).expect(&[]);
    }
}

#[test]
fn auto_commit_cannot_pass_every_position_that_was_reached() {
    let automatic = |mut run: Run, from| {
        run.run.header.group.as_mut().unwrap().commit = CommitMode::Auto;
        run.rebalance().poll(from..from + 1)
    };
    automatic(start(), 2).expect(&[]);
    automatic(start().seek(6), 6).expect(&[]);
    automatic(start(), 6).expect(&["position-skip after-assignment"]);
}

#[test]
fn auto_commit_cannot_return_to_a_position_before_an_observed_commit() {
    let observed = |resets_to_end| {
        let mut run = subscribed(Ability::VARIANTS).event("assigned");
        let group = run.run.header.group.as_mut().unwrap();
        group.commit = CommitMode::Auto;
        group.calls.as_mut().unwrap().resets_to_end = resets_to_end;
        let mut run = run.poll(0..2).poll(2..4).poll(4..6);
        run.run.commit(6);
        run.poll(6..7)
    };
    let finish = |run: Run, from| run.rebalance().poll(from..from + 1);
    for resets_to_end in [false, true] {
        let run = || observed(resets_to_end);
        finish(run(), 6).expect(&[]);
        finish(run(), 7).expect(&[]);
        finish(run(), 0).expect(&["position-rewind after-assignment"]);
        finish(run(), 8).expect(&["position-skip after-assignment"]);
        finish(run().seek(1), 1).expect(&[]);
        finish(run().seek(FAR), 0).expect(&[]);
        finish(run().fault("hold-request"), 2).expect(&[]);
    }
}

#[test]
fn auto_commit_must_neither_vanish_nor_cover_records_before_their_poll() {
    let observe = |mut run: Run, offset: i64| {
        run.run.header.group.as_mut().unwrap().commit = CommitMode::Auto;
        let reading = CommittedOffsets {
            start_ns: run.run.ops.last().unwrap().time + 1,
            offsets: [(KEY.to_owned(), offset)].into(),
            ..CommittedOffsets::default()
        };
        run.push(reading.to_op())
    };
    let committed = || observe(observe(start(), -1), 3);
    observe(committed().seek(1), 1).expect(&[]);
    observe(committed().seek(6), 6).expect(&[]);
    observe(committed(), -1).expect(&["wrong-committed-offset"]);
    let ahead = observe(committed(), 6).rebalance().poll(6..7);
    ahead.expect(&["wrong-committed-offset never-delivered"]);
    let mut polling = committed().poll(3..6);
    let result = polling.run.ops.pop().unwrap();
    observe(polling, 6).push(result).expect(&[]);
}

#[test]
fn a_member_is_told_neither_that_auto_commit_vanished_nor_that_it_is_ahead() {
    let automatic = || {
        let mut run = start();
        run.run.header.group.as_mut().unwrap().commit = CommitMode::Auto;
        run
    };
    let committed = || {
        let mut run = automatic();
        run.run.commit(3);
        run
    };
    let ask_in_vain = |run: Run| {
        let call = json!({"op": "committed", "partitions": [KEY]});
        run.ok("committed", call.into(), json!({}).into())
    };
    ask_in_vain(automatic()).expect(&[]);
    ask_in_vain(committed()).expect(&["wrong-committed-offset"]);
    committed().ask("committed", 3).expect(&[]);
    committed().seek(1).ask("committed", 1).expect(&[]);
    let ahead = committed().ask("committed", 6);
    ahead.expect(&["wrong-committed-offset never-delivered"]);
    let mut polling = committed().poll(3..6);
    let result = polling.run.ops.pop().unwrap();
    let asked = polling.ask("committed", 6).by_other();
    asked.push(result).expect(&[]);
}

#[test]
fn only_assigned_partitions_deliver_and_only_what_was_written() {
    let revoked = start().event("revoked");
    revoked
        .poll(3..4)
        .expect(&["unassigned-delivery after-revocation"]);
    subscribed(&[]).poll(0..1).expect(&["unassigned-delivery"]);
    start().receive(vec![(3, 7)]).expect(&["wrong-record"]);
}

#[test]
fn a_manual_assignment_keeps_the_positions_of_the_previous_one() {
    let assign =
        |run: Run, offset: i64| run.call(json!({"op": "assign", "offsets": {KEY: offset}}));
    let again = || assign(assign(start(), 5).poll(5..6), 1);
    again().poll(6..7).expect(&[]);
    again().poll(1..2).expect(&["position-rewind after-poll"]);
    let left = again().call(json!({"op": "unsubscribe"}));
    left.poll(6..7)
        .expect(&["unassigned-delivery after-revocation"]);
}

#[test]
fn a_manual_assignment_must_deliver_even_if_the_library_revokes_it() {
    let assigned = || start().call(json!({"op": "assign", "offsets": {KEY: 5}}));
    let revoked = || assigned().poll(5..6).event("revoked");
    revoked().poll(6..7).expect(&[]);
    revoked()
        .starve()
        .expect(&["stuck-partition after-revocation"]);
}

#[test]
fn a_seek_must_not_outlive_its_assignment() {
    let reassigned = || start().commit(3).seek(BEGINNING).rebalance().poll(3..4);
    reassigned().poll(4..5).expect(&[]);
    reassigned()
        .poll(0..1)
        .expect(&["position-rewind stale-seek"]);
    reassigned()
        .poll(1..2)
        .expect(&["position-rewind after-poll"]);
}

#[test]
fn a_seek_that_took_effect_does_not_explain_a_later_jump() {
    let finished = start().seek(END).feed(3).poll(9..10);
    let ignored = finished.seek(1).poll(10..11);
    ignored.expect(&["position-skip after-seek"]);
}

#[test]
fn a_topic_may_deliver_for_a_while_after_it_left_the_subscription() {
    let left = || start().call(json!({"op": "subscribe", "topics": ["other"]}));
    left().poll(3..4).expect(&[]);
    let late = left().starve().poll(3..4);
    late.expect(&["unsubscribed-delivery after-poll"]);
}

#[test]
fn a_topic_that_returns_to_the_subscription_continues_or_starts_at_the_last_commit() {
    let subscribe = |run: Run, topic: &str| run.call(json!({"op": "subscribe", "topics": [topic]}));
    let returned = || subscribe(subscribe(start().commit(1), "other"), "input");
    returned().poll(3..5).expect(&[]);
    returned().poll(3..5).poll(1..3).expect(&[]);
    returned().poll(5..6).expect(&["position-skip after-poll"]);
    returned()
        .poll(0..1)
        .expect(&["position-rewind after-poll"]);
}

#[test]
fn reported_offsets_must_be_possible() {
    start().ask("position", 3).expect(&[]);
    start()
        .seek(1)
        .ask("position", 3)
        .expect(&["wrong-position after-seek"]);
    let committed = || start().commit(1).commit(3);
    committed().ask("committed", 3).expect(&[]);
    let stale = committed().ask("committed", 1);
    stale.expect(&["wrong-committed-offset"]);
}

#[test]
fn the_last_of_overlapping_commits_prevails_unless_a_request_was_delayed() {
    let overlap = |run: Run| {
        let mut run = run.commit(2);
        let ack = run.run.ops.pop().unwrap();
        run.commit(3).push(ack)
    };
    overlap(start()).ask("committed", 3).expect(&[]);
    for run in [start(), start().fault("reject-request")] {
        let reordered = overlap(run).ask("committed", 2);
        reordered.expect(&["wrong-committed-offset reordered-commits"]);
    }
    let delayed = overlap(start().fault("hold-request"));
    delayed.ask("committed", 2).expect(&[]);
}

#[test]
fn a_stall_needs_polls_and_records_long_after_the_last_fault() {
    start().starve().expect(&["stuck-partition after-poll"]);
    let resumed = start().on_partition("pause").on_partition("resume");
    resumed.starve().expect(&["stuck-partition after-pause"]);
    let feed = |run: Run| (0..40).fold(run, |run, _| run.feed(1));
    feed(start().poll(0..0)).poll(0..0).expect(&[]);
    (0..40).fold(start(), |run, _| run.poll(0..0)).expect(&[]);
    let mut faulty = start().fault("pause");
    faulty.run.ops.pop();
    faulty.starve().expect(&[]);
}

#[test]
fn a_fenced_partition_whose_epochs_are_not_observed_must_deliver_once_every_node_has_restarted() {
    let fenced = || {
        let mut run = start().seek(3);
        run.run.header.nodes = vec!["n1".to_owned(), "n2".to_owned()];
        run.run.reject(Some(A), "FENCED_LEADER_EPOCH", 0);
        run.restart("n1")
    };
    assert_eq!(fenced().poll(3..4).expect(&[]).valid(), Validity::Valid);
    assert_eq!(fenced().starve().expect(&[]).valid(), Validity::Unknown);
    let released = fenced().restart("n2").starve();
    released.expect(&["stuck-partition after-seek"]);
}

#[test]
fn a_subscription_needs_an_owner_for_each_partition() {
    let revoked = || start().event("revoked");
    revoked().starve().expect(&["unowned-partition"]);
    let pattern = json!({"op": "subscribe", "topics": ["input"], "pattern": "^input$"});
    let unmatched = revoked().call(pattern.clone()).starve();
    unmatched.expect(&["unowned-partition pattern-subscription"]);
    let mixed = revoked().call(json!({"op": "subscribe", "topics": ["other"]}));
    let mixed = mixed.by_other().starve();
    mixed.expect(&["unowned-partition mixed-subscriptions"]);
    let other = revoked().call(pattern).by_other();
    other.event("assigned").by_other().starve().expect(&[]);
}

#[test]
fn time_with_an_owner_and_time_without_one_do_not_add_up() {
    let idle = |run: Run| (0..25).fold(run, |run, _| run.poll(0..0));
    let feed = |run: Run| (0..40).fold(run, |run, _| run.feed(1));
    let owned = || feed(idle(start())).event("revoked");
    owned().poll(0..0).expect(&[]);
    owned().starve().expect(&["unowned-partition"]);
    let unowned = || feed(idle(start().event("revoked")));
    unowned().poll(0..0).expect(&["unowned-partition"]);
    unowned().event("assigned").poll(0..0).expect(&[]);
    let subscribe = json!({"op": "subscribe", "topics": ["input"]});
    let other = unowned().call(subscribe).by_other();
    let other = other.event("assigned").by_other();
    other.event("revoked").by_other().poll(0..0).expect(&[]);
}

#[test]
fn the_description_of_the_group_explains_an_unowned_partition() {
    for (state, owners, cause_kind) in [
        ("Stable", &[(A, None)][..], "omitted-from-assignment"),
        ("PreparingRebalance", &[(A, None)], "unstable-group"),
        (
            "Stable",
            &[(A, Some(KEY)), (B, None)],
            "unclaimed-assignment",
        ),
        ("Reconciling", &[(A, Some(KEY)), (A, None)], "stale-member"),
    ] {
        let members = owners.iter().enumerate();
        let members = members.map(|(id, &(instance, key))| GroupMember {
            id: id.to_string(),
            instance: Some(instance.to_owned()),
            partitions: Vec::from_iter(key.map(str::to_owned)),
        });
        let description = GroupState {
            state: state.to_owned(),
            members: members.collect(),
            ..GroupState::default()
        };
        let run = start().event("revoked").push(description.to_op());
        let expected = format!("unowned-partition {cause_kind}");
        run.starve().expect(&[expected.as_str()]);
    }
}

#[test]
fn a_stale_member_was_reloaded_only_if_it_joined_before_its_coordinator_began() {
    let coordinator = |node: &str| {
        let coordinator = Coordinator {
            node: node.to_owned(),
            ..Coordinator::default()
        };
        coordinator.to_op()
    };
    let described = |run: Run, epoch| {
        let member = |id: &str, partitions| GroupMember {
            id: id.to_owned(),
            instance: Some(A.to_owned()),
            partitions,
        };
        let description = GroupState {
            epoch,
            members: vec![member("old", vec![KEY.to_owned()]), member("new", vec![])],
            ..GroupState::default()
        };
        run.push(description.to_op())
    };
    let revoked = || start().push(coordinator("n1")).event("revoked");
    let joined = || described(revoked(), Some(7));
    for (run, cause_kind) in [
        (joined().restart("n1"), "reloaded-member"),
        (joined().push(coordinator("n2")), "reloaded-member"),
        (joined().restart("n2"), "stale-member"),
        (described(revoked().restart("n1"), Some(7)), "stale-member"),
        (described(revoked(), None).restart("n1"), "stale-member"),
    ] {
        let expected = format!("unowned-partition {cause_kind}");
        run.starve().expect(&[expected.as_str()]);
    }
}

#[test]
fn mixed_subscriptions_do_not_explain_a_rebalance_that_never_ends() {
    for (state, expected) in [
        ("Stable", "unowned-partition mixed-subscriptions"),
        ("PreparingRebalance", "unowned-partition unstable-group"),
    ] {
        let description = GroupState {
            state: state.to_owned(),
            ..GroupState::default()
        };
        let run = start().event("revoked").push(description.to_op());
        let mixed = run.call(json!({"op": "subscribe", "topics": ["other"]}));
        mixed.by_other().starve().expect(&[expected]);
    }
}

#[test]
fn mixed_subscriptions_do_not_explain_an_assignment_by_the_coordinator() {
    let description = GroupState {
        state: "Stable".to_owned(),
        ..GroupState::default()
    };
    let mut run = start().event("revoked").push(description.to_op());
    run.run.header.group.as_mut().unwrap().rebalance = RebalanceProtocol::Consumer;
    let mixed = run.call(json!({"op": "subscribe", "topics": ["other"]}));
    let mixed = mixed.by_other().starve();
    mixed.expect(&["unowned-partition omitted-from-assignment"]);
}

#[test]
fn a_recreated_topic_has_any_position_but_must_deliver() {
    let deletion = TopicResize {
        topic: "input".to_owned(),
        partitions: 0,
    };
    let recreated = || start().push(deletion.to_op());
    recreated().poll(0..1).expect(&[]);
    recreated()
        .starve()
        .expect(&["stuck-partition after-recreation"]);
}

#[test]
fn a_call_is_blocked_only_if_it_outlasts_the_limit() {
    for (sends, violations) in [(5, &[][..]), (40, &["blocked-call in-partition-call"])] {
        let mut run = start().seek(1);
        run.run.ops.pop();
        let run = (0..sends).fold(run, |run, _| run.feed(1));
        run.push(ProgramsEnded::default().to_op())
            .expect(violations);
    }
}

#[test]
fn an_exit_is_a_crash_unless_someone_asked_for_it() {
    let exit = |run: Run, (field, number): (&str, i32), expected: bool| {
        let exit = json!({"instance": A, "incarnation": 1, (field): number, "expected": expected});
        run.push(Op::new(
            Process::Nemesis,
            OpType::Info,
            "instance-exit",
            exit.into(),
        ))
    };
    for (status, component) in [
        (("signal", 11), Component::Client),
        (("code", 1), Component::Unknown),
    ] {
        let verdict = exit(start(), status, false).expect(&["client-crash in-poll"]);
        let crash = verdict
            .findings
            .iter()
            .find(|finding| !finding.is_permitted());
        assert_eq!(crash.unwrap().cause.component, component);
    }
    exit(start(), ("signal", 9), false).expect(&[]);
    exit(start(), ("code", 0), true).expect(&[]);
    let closed = || start().ok("close", Value::None, Value::None);
    exit(closed(), ("code", 0), false).expect(&[]);
    exit(closed(), ("signal", 6), false).expect(&["client-crash in-close"]);
    exit(closed(), ("signal", 9), false).expect(&[]);
    exit(closed(), ("code", 9), false).expect(&["client-crash in-close"]);
}

#[test]
fn a_loss_by_the_brokers_permits_a_jump_but_not_a_paused_delivery() {
    let mut run = start();
    run.run.permit_broker_loss();
    let run = run.poll(0..1).on_partition("pause").poll(1..2);
    let verdict = run.expect(&["paused-delivery after-pause"]);
    assert_eq!(verdict.permitted, [Anomaly::PositionRewind]);
}

#[test]
fn the_time_in_which_a_partition_accepts_nothing_is_no_stall() {
    let absent = (0..40).fold(start().feed(1), |run, _| run.poll(0..0));
    absent.feed(30).poll(0..0).expect(&[]);
}

#[test]
fn seeks_to_the_end_can_share_a_lookup_until_a_record_arrives() {
    let first = || start().seek(END).feed(3);
    first().seek(END).poll(9..10).expect(&[]);
    let ignored = first().poll(9..10).seek(END).poll(10..11);
    ignored.expect(&["position-rewind after-seek"]);
}
