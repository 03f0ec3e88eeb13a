//! `needless-fatal-error`, `needless-failure` and `client-crash` of the members of the `group` and `txn`
//! workloads.
//!
//! The harness restarts a member that has exited or become unusable, so the other checks would not notice.
//! A restart after an error that is no finding gets a note.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{InstanceExit, Stopped};
use plimsoll_checkers_core::history::member::{CLOSE, Disconnected, EVENTS};
use plimsoll_checkers_core::history::{Moment, Observation, Op, OpType};
use plimsoll_checkers_core::timeline::{Incarnation, MemberReport, Recorded};
use plimsoll_checkers_log::anomalies::client_crash;

use super::justification::{Episode, Justification, Retried, examine};
use super::{close, report};
use crate::events::{POLL, at, cause_in_call, member, polled_count};
use crate::{Facts, PipelineVerdict};

const FATAL_ERROR: &str = "a member raised a fatal error, although every error was retriable and within the client's limits";
const FAILED_CLOSE: &str = "a member's close timed out, although it was not waiting for a broker";
const CRASH: &str = "a member's process exited by itself";

/// A member at the moment at which it ended.
struct Victim<'h> {
    name: &'h str,
    incarnation: &'h Incarnation,
    end: Moment,
    /// The events of all clients from its connection until `end`.
    ops: &'h [Op],
}

/// What the end of a member amounts to.
enum Ending {
    /// A finding, with the definition of its anomaly.
    Needless(Box<Finding>, &'static str),
    /// Why the error of the member is not a finding.
    Justified(String),
}

pub(crate) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let mut justified = Vec::new();
    for ending in endings(facts) {
        match ending {
            Ending::Needless(finding, definition) => report(verdict, *finding, definition),
            Ending::Justified(description) => justified.push(description),
        }
    }
    match &justified[..] {
        [] => {}
        [only] => verdict.note(only),
        [first, ..] => verdict.note(format!(
            "Members were restarted after {} errors. {first}",
            justified.len()
        )),
    }
}

/// Examines the crashes of the members and the errors that ended them, in order of time.
fn endings(facts: &Facts<'_>) -> impl Iterator<Item = Ending> {
    let stop = stopped_at(facts);
    let is_before_stop = |moment: Moment| stop.is_none_or(|stop| moment < stop);
    let crashes = facts.timeline.instances.crashes();
    let crashes = crashes
        .filter(|exit| is_before_stop(exit.at))
        .filter_map(|exit| Some((exit.at, crash(facts, exit)?)));
    let disconnections = facts.timeline.members.disconnections();
    let errors = disconnections
        .filter(|end| is_before_stop(end.at))
        .filter_map(|end| Some((end.at, disconnection(facts, end)?)));
    BTreeMap::from_iter(crashes.chain(errors)).into_values()
}

/// Returns when the harness began to stop the members. It does so after the drain, unless the run ends early.
fn stopped_at(facts: &Facts<'_>) -> Option<Moment> {
    let stopped = facts.history.ops().iter().find(|op| Stopped::is(op));
    let ends = facts.drain_event().into_iter().chain(stopped);
    ends.map(Op::moment).min()
}

impl<'h> Victim<'h> {
    /// Returns `None` if the instance `name` had not connected by `end`.
    fn new(facts: &'h Facts<'_>, name: &'h str, end: Moment) -> Option<Self> {
        let incarnation = facts.timeline.members.incarnation(name, end)?;
        let from = facts.history.position_of(incarnation.connect.index)?;
        let to = facts.history.position_of(end.index)?;
        Some(Self {
            name,
            incarnation,
            end,
            ops: &facts.history.ops()[from..to],
        })
    }

    /// Returns the last of its own events that `is_wanted`.
    fn last(&self, is_wanted: impl Fn(&Op) -> bool) -> Option<&'h Op> {
        let mut ops = self.ops.iter();
        ops.rfind(|op| member(op) == self.name && is_wanted(op))
    }

    /// Returns the invocation or the completion of its last call, or else its connection.
    fn last_call(&self) -> Option<&'h Op> {
        let call = self.last(|op| !EVENTS.contains(&op.f.as_str()));
        call.or(self.ops.first())
    }

    /// Returns when it connected or last polled. Any call that fails began after that.
    fn polled_ns(&self) -> u64 {
        let poll = self.last(|op| op.f == POLL && op.kind == OpType::Ok);
        poll.map_or(self.incarnation.connect.time_ns, |poll| poll.time)
    }

    /// Returns when a poll last returned records, or 0 if none did.
    fn received_ns(&self) -> u64 {
        let poll = self.last(|op| polled_count(op) > 0);
        poll.map_or(0, |poll| poll.time)
    }
}

/// Examines the error of its library with which a member ended, if it had one.
fn disconnection(facts: &Facts<'_>, end: &MemberReport<Option<Disconnected>>) -> Option<Ending> {
    let Disconnected { error, is_fatal } = end.value.as_ref()?;
    let error = error.trim_end_matches('.');
    let victim = Victim::new(facts, &end.instance, end.at)?;
    if let Some(finding) = failed_close(facts, &victim, error) {
        return Some(Ending::Needless(Box::new(finding), FAILED_CLOSE));
    }
    let reason = if *is_fatal {
        match fatal_error(facts, &victim, error) {
            Ok(finding) => return Some(Ending::Needless(Box::new(finding), FATAL_ERROR)),
            Err(justification) => justification.to_string(),
        }
    } else if victim.incarnation.close.is_some() {
        "a broker or a fault may have held up its close".to_owned()
    } else {
        "the library did not call the error fatal".to_owned()
    };
    let (name, time) = (victim.name, at(victim.end));
    Some(Ending::Justified(format!(
        "Member {name} was restarted at {time} after the error \"{error}\". That is not a finding, because {reason}"
    )))
}

/// Returns the finding if the close of `victim` has failed without a reason.
fn failed_close(facts: &Facts<'_>, victim: &Victim<'_>, error: &str) -> Option<Finding> {
    let invocation = victim.incarnation.close?;
    let created_ns = victim.incarnation.created_ns;
    close::check(facts, created_ns, invocation, victim.last_call()?, error)
}

/// Returns the finding for the fatal `error` of `victim`, or else why there is none.
fn fatal_error(
    facts: &Facts<'_>,
    victim: &Victim<'_>,
    error: &str,
) -> Result<Finding, Justification> {
    let episode = Episode {
        client: Some(victim.name),
        created_ns: victim.incarnation.created_ns,
        waiting_ns: victim.polled_ns(),
        end_ns: victim.end.time_ns,
        retried: Retried::Unresolved {
            received_ns: victim.received_ns(),
        },
        error,
    };
    let proof = examine(facts.history, facts.timeline, &episode)?;
    let (name, time) = (victim.name, at(victim.end));
    let message = format!("{name} raised a fatal error at {time}: {error}.");
    let finding = Finding::from_events(Anomaly::NeedlessFatalError, message, [victim.end]);
    Ok(proof.explain(finding))
}

/// Reports an exit that neither the harness nor the member asked for. No response justifies one, because an
/// adapter reports the errors of its library.
fn crash(facts: &Facts<'_>, exit: &Recorded<InstanceExit>) -> Option<Ending> {
    let victim = Victim::new(facts, &exit.instance, exit.at)?;
    // No process sends itself SIGKILL, but a machine that is out of memory does.
    if exit.is_killed() || exit.incarnation != victim.incarnation.number {
        return None;
    }
    let last_call = victim.last_call()?;
    if last_call.f == CLOSE && exit.code == Some(0) {
        return None;
    }
    let message = format!(
        "{} exited by itself at {} ({}), and its last call was {}.",
        exit.instance,
        at(exit.at),
        exit.status,
        last_call.f
    );
    let (component, evidence) = if exit.is_crash() {
        (Component::Client, client_crash::EVIDENCE)
    } else {
        (
            Component::Unknown,
            "The instance's log shows whether the library or its adapter failed.",
        )
    };
    let finding =
        Finding::from_events(Anomaly::ClientCrash, message, [last_call.moment(), exit.at])
            .caused_by(component, evidence)
            .through(cause_in_call(last_call));
    Some(Ending::Needless(Box::new(finding), CRASH))
}
