//! `livelock`: a batch takes longer than the consumer may stay silent. It drops out of its group, cannot
//! commit, and gets the same batch again.
//!
//! It is reported only if it lasted until the end of the run, and after the last fault had ended.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Moment;
use plimsoll_checkers_core::history::pipeline::{Drain, GroupState, Offsets};
use plimsoll_checkers_core::statistics::seconds;

use super::expiries::{Expiries, Expiry};
use crate::affected::Affected;
use crate::app::log::Logs;
use crate::input_requests::InputRequests;
use crate::{Facts, Input};

const EVIDENCE: &str =
    "No fault was active, the process kept running, and the group committed nothing in between.";

pub(super) fn find(
    facts: &Facts<'_>,
    requests: Option<&InputRequests<'_>>,
    logs: &Logs<'_>,
) -> Option<(Affected, Finding)> {
    let drain = facts.failed_drain()?;
    let expiries = replay(facts, requests, drain.op.moment());
    let calm_ns = facts.faults().map(|fault| fault.end_ns()).max();
    let (first, second) = expiries.livelock(calm_ns.unwrap_or(0))?;
    let input = repeated_input(facts, requests, drain, first, second)?;
    let instance = second.member.instance.as_deref();
    let attempt = second.since_ns..=second.time_ns;
    let message = format!(
        "The application never got past offset {} of {}. Its consumer dropped out of the group at {}, started again at that offset, and dropped out again after {}.{}",
        input.offset?,
        input.partition,
        seconds(first.time_ns),
        seconds(second.time_ns.saturating_sub(second.since_ns)),
        logs.quote(instance, first.time_ns..=second.time_ns)
    );
    let states = facts.timeline.group.states().map(|state| state.at);
    let drops = states.filter(|at| [first.time_ns, second.time_ns].contains(&at.time_ns));
    let events = [input.op.moment()].into_iter().chain(drops);
    let finding = Finding::from_events(Anomaly::Livelock, message, events)
        .with_key(input.partition)
        .caused_by(Component::Application, EVIDENCE);
    let id = input.id;
    Some((Affected::Livelock { id, attempt }, finding))
}

/// Something that [`Expiries`] must be told, in the order in which it happened.
enum GroupEvent<'f> {
    Commits(&'f Offsets),
    State(&'f GroupState),
    Exit,
}

/// Follows the group until the event at `end`.
fn replay(facts: &Facts<'_>, requests: Option<&InputRequests<'_>>, end: Moment) -> Expiries {
    let mut expiries = Expiries::default();
    for request in requests.iter().flat_map(|requests| requests.all.iter()) {
        expiries.observe_request(request);
    }
    for (at, event) in group_events(facts).range(..end) {
        match event {
            GroupEvent::Commits(offsets) => expiries.observe_commits(offsets, at.time_ns),
            GroupEvent::State(state) => expiries.observe_group(state, at.time_ns),
            GroupEvent::Exit => expiries.observe_exit(),
        }
    }
    expiries
}

fn group_events<'f>(facts: &'f Facts<'_>) -> BTreeMap<Moment, GroupEvent<'f>> {
    let mut events = BTreeMap::new();
    for commit in &facts.commits {
        events.insert(commit.op.moment(), GroupEvent::Commits(&commit.offsets));
    }
    for state in facts.timeline.group.states() {
        events.insert(state.at, GroupEvent::State(state));
    }
    for exit in facts.timeline.instances.exits() {
        events.insert(exit.at, GroupEvent::Exit);
    }
    events
}

/// Returns the first uncommitted input of a partition, if the application started with it again after the
/// `first` expiry. One that keeps its offsets elsewhere moves on although it commits nothing.
fn repeated_input<'f, 'h>(
    facts: &'f Facts<'h>,
    requests: Option<&InputRequests<'_>>,
    drain: &Drain,
    first: &Expiry,
    second: &Expiry,
) -> Option<&'f Input<'h>> {
    second.member.partitions.iter().find_map(|partition| {
        let committed = drain.committed.get(partition).copied().unwrap_or(-1);
        let mut inputs = facts.inputs.iter();
        let input = inputs.find(|input| {
            input.partition == partition.as_str() && input.offset == Some(committed.max(0))
        })?;
        let is_repeated = match requests {
            Some(requests) => {
                let fetches = requests.fetches(input.id);
                fetches.len() > 1 && fetches.last()?.ended_ns > first.time_ns
            }
            None => committed > 0,
        };
        is_repeated.then_some(input)
    })
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::cause::{CauseKind, Step};
    use plimsoll_checkers_core::history::History;
    use plimsoll_checkers_core::history::Observation;
    use plimsoll_checkers_core::history::pipeline::{FullBacklog, GroupMember, Offsets};
    use plimsoll_checkers_core::verdict::Validity;
    use serde_json::json;

    use super::*;
    use crate::learn_control_runs;
    use crate::test_run::TestRun;

    const INPUTS: [i64; 4] = [1, 2, 3, 4];

    /// Returns a run in which the first input is committed.
    fn run() -> TestRun {
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
        run.feed(&INPUTS).play("start").commit(1);
        run
    }

    /// Records a member that does `fetch`, works for two seconds, and is gone.
    fn attempt(run: &mut TestRun, fetch: &str, has_heartbeats: bool) {
        let member = GroupMember {
            id: run.ops.len().to_string(),
            instance: Some("app-1".to_owned()),
            partitions: vec!["input-0".to_owned()],
        };
        let stable = GroupState {
            members: vec![member],
            ..GroupState::default()
        };
        run.play("join").push(stable.to_op()).play(fetch);
        for _ in 0..20 {
            if has_heartbeats {
                run.play("heartbeat");
            } else {
                run.commit(1);
            }
        }
        run.play(if has_heartbeats { "leave" } else { "" })
            .push(GroupState::default().to_op());
    }

    fn give_up(run: &mut TestRun) -> &mut TestRun {
        let drain = Drain {
            committed: Offsets::from([("input-0".to_owned(), 1)]),
            ..Drain::default()
        };
        run.push(drain.to_op())
            .read("input-0", &INPUTS)
            .read("output-0", &[1])
    }

    #[test]
    fn the_heartbeats_show_which_timeout_a_batch_outlasts() {
        for (has_heartbeats, expected, step) in [
            (false, CauseKind::MissedHeartbeats, Step::DroppedOut),
            (true, CauseKind::PollIntervalExceeded, Step::Left),
        ] {
            let mut run = run();
            attempt(&mut run, "fetch 2 4", has_heartbeats);
            attempt(run.play("commit-refused 4"), "fetch 2 4", has_heartbeats);
            let verdict = give_up(&mut run).check();
            assert_eq!(verdict.violations, [Anomaly::Livelock]);
            let cause = &verdict.input_causes[0];
            assert_eq!(cause.kind, expected);
            let events = &cause.life.as_ref().unwrap().events;
            let count = |step: &Step| events.iter().filter(|event| event.step == *step).count();
            assert_eq!((count(&step), count(&Step::TriedToCommit(4))), (2, 1));

            let history = History::new(Some(run.header), run.ops).unwrap();
            let control_runs = learn_control_runs(&history, None).unwrap();
            assert_eq!(control_runs.input_causes[0].kind, expected);
        }
    }

    #[test]
    fn a_fault_or_progress_between_two_timeouts_is_no_livelock() {
        for (between, fetch) in [("failover", "fetch 2 4"), ("", "fetch 4")] {
            let mut run = run();
            attempt(&mut run, "fetch 2 3", false);
            attempt(run.play(between), fetch, false);
            assert_eq!(give_up(&mut run).check().valid(), Validity::Unknown);
        }
    }

    #[test]
    fn a_full_backlog_needs_no_outputs_once_it_is_survived() {
        for (is_survived, attempts, expected) in [
            (true, 0, Validity::Valid),
            (false, 1, Validity::Unknown),
            (false, 2, Validity::Invalid),
        ] {
            let mut run = run();
            let backlog = FullBacklog {
                inputs: 3,
                is_awaited: false,
                is_survived,
            };
            run.push(backlog.to_op());
            for _ in 0..attempts {
                attempt(&mut run, "fetch 2 4", false);
            }
            let verdict = give_up(&mut run).check();
            assert_eq!(verdict.valid(), expected);
            assert_eq!(verdict.totals.lost_acked, None);
        }
    }

    #[test]
    fn a_full_backlog_that_is_awaited_is_checked_like_any_other_input() {
        for (outputs, lost) in [(&INPUTS[..], 0), (&[1, 2, 4][..], 1)] {
            let backlog = FullBacklog {
                inputs: 3,
                is_awaited: true,
                is_survived: false,
            };
            let mut run = run();
            run.play("fetch 1; send 1; commit 1; kill")
                .push(backlog.to_op())
                .play("start; fetch 2 4; send 2 3 4; commit 4");
            let verdict = run.finish(&INPUTS, outputs).check();
            assert_eq!(verdict.totals.lost_acked, Some(lost));
            assert_eq!(verdict.valid() == Validity::Valid, lost == 0);
            assert!(verdict.counts.missed_count.is_none());
            assert!(verdict.counts.backlog_count.is_none());
        }
    }
}
