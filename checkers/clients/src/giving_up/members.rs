//! `needless-fatal-error`, `needless-failure` and `client-crash` of the members of the `group` and `txn`
//! workloads.
//!
//! The harness restarts a member that has exited or become unusable, so the other checks would not notice.
//! A restart after an error that is no finding gets a note.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{InstanceExit, Stopped};
use plimsoll_checkers_core::history::member::{
    CLOSE, CONNECT, Connected, DISCONNECT, Disconnected, EVENTS,
};
use plimsoll_checkers_core::history::{Observation, Op, OpType};
use plimsoll_checkers_log::anomalies::client_crash;

use super::justification::{Episode, Retried, examine};
use super::{close, report};
use crate::events::{POLL, at, cause_in_call, member, parse_value, polled_count};
use crate::{Facts, PipelineVerdict};

const FATAL_ERROR: &str = "a member raised a fatal error, although every error was retriable and within the client's limits";
const FAILED_CLOSE: &str = "a member's close timed out, although it was not waiting for a broker";
const CRASH: &str = "a member's process exited by itself";

/// The latest incarnation of an instance.
struct Member<'h> {
    incarnation: u64,
    /// When the previous incarnation ended. A library can send requests before its adapter is ready.
    created_ns: u64,
    /// When it connected or last polled. Any call that fails began after that.
    polled_ns: u64,
    /// When a poll last returned records.
    received_ns: u64,
    /// The invocation or the completion of its last call.
    last_call: &'h Op,
    /// The invocation of its close.
    close: Option<&'h Op>,
    disconnected_ns: Option<u64>,
}

pub(crate) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let mut members = BTreeMap::<&str, Member<'_>>::new();
    let mut justified = Vec::new();
    // After the drain, the harness stops the members.
    let drain = facts.drain_event().map(|drain| drain.index);
    let ops = facts.history.ops().iter();
    for op in ops.take_while(|op| Some(op.index) != drain && !Stopped::is(op)) {
        if let Some(exit) = InstanceExit::from_op(op) {
            let victim = members.get(exit.instance.as_str());
            if let Some(finding) = victim.and_then(|victim| crash(victim, &exit, op)) {
                report(verdict, finding, CRASH);
            }
        } else if (op.f.as_str(), op.kind) == (CONNECT, OpType::Ok) {
            let successor = Member::new(op, members.get(member(op)));
            members.insert(member(op), successor);
        } else if let Some(current) = members.get_mut(member(op)) {
            current.apply(op);
            if let Some(finding) = failed_close(facts, current, op) {
                report(verdict, finding, FAILED_CLOSE);
                continue;
            }
            match failure(facts, current, op) {
                Some(Ok(finding)) => report(verdict, finding, FATAL_ERROR),
                Some(Err(description)) => justified.push(description),
                None => {}
            }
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

impl<'h> Member<'h> {
    fn new(connect: &'h Op, predecessor: Option<&Self>) -> Self {
        let connected = parse_value::<Connected>(connect).ok();
        let created_ns = predecessor.and_then(|predecessor| predecessor.disconnected_ns);
        Self {
            incarnation: connected.map_or(0, |connected| connected.incarnation),
            created_ns: created_ns.unwrap_or(0),
            polled_ns: connect.time,
            received_ns: 0,
            last_call: connect,
            close: None,
            disconnected_ns: None,
        }
    }

    fn apply(&mut self, op: &'h Op) {
        match (op.f.as_str(), op.kind) {
            (POLL, OpType::Ok) => self.polled_ns = op.time,
            (CLOSE, OpType::Invoke) => self.close = Some(op),
            (DISCONNECT, OpType::Ok) => self.disconnected_ns = Some(op.time),
            _ => {}
        }
        if polled_count(op) > 0 {
            self.received_ns = op.time;
        }
        if !EVENTS.contains(&op.f.as_str()) {
            self.last_call = op;
        }
    }
}

/// Returns the error of its library with which `op` ends a member, if it does.
fn last_error(op: &Op) -> Option<Disconnected> {
    if (op.f.as_str(), op.kind) != (DISCONNECT, OpType::Ok) {
        return None;
    }
    parse_value(op).ok()
}

/// Returns the finding if `op` ends a member whose close has failed without a reason.
fn failed_close(facts: &Facts<'_>, victim: &Member<'_>, op: &Op) -> Option<Finding> {
    let invocation = victim.close?;
    let Disconnected { error, .. } = last_error(op)?;
    let error = error.trim_end_matches('.');
    close::check(
        facts,
        victim.created_ns,
        invocation,
        victim.last_call,
        error,
    )
}

/// If `op` ends a member after an error, returns the finding, or else describes why there is none.
fn failure(facts: &Facts<'_>, victim: &Member<'_>, op: &Op) -> Option<Result<Finding, String>> {
    let Disconnected { error, is_fatal } = last_error(op)?;
    let (name, time, error) = (member(op), at(op), error.trim_end_matches('.'));
    let describe = |reason| {
        format!(
            "Member {name} was restarted at {time} after the error \"{error}\". That is not a finding, because {reason}"
        )
    };
    if !is_fatal {
        let reason = if victim.close.is_some() {
            "a broker or a fault may have held up its close"
        } else {
            "the library did not call the error fatal"
        };
        return Some(Err(describe(reason.to_owned())));
    }
    let episode = Episode {
        client: Some(name),
        created_ns: victim.created_ns,
        waiting_ns: victim.polled_ns,
        end_ns: op.time,
        retried: Retried::Unresolved {
            received_ns: victim.received_ns,
        },
        error,
    };
    Some(match examine(facts.history, facts.timeline, &episode) {
        Ok(proof) => {
            let message = format!("{name} raised a fatal error at {time}: {error}.");
            Ok(proof.explain(Finding::from_events(
                Anomaly::NeedlessFatalError,
                message,
                [op],
            )))
        }
        Err(justification) => Err(describe(justification.to_string())),
    })
}

/// Reports an exit that neither the harness nor the member asked for. No response justifies one, because an
/// adapter reports the errors of its library.
fn crash(victim: &Member<'_>, exit: &InstanceExit, op: &Op) -> Option<Finding> {
    // No process sends itself SIGKILL, but a machine that is out of memory does.
    let is_external = exit.expected || exit.is_killed();
    let is_own = exit.incarnation == victim.incarnation;
    let has_closed = victim.last_call.f == CLOSE && exit.code == Some(0);
    if is_external || !is_own || has_closed {
        return None;
    }
    let message = format!(
        "{} exited by itself at {} ({}), and its last call was {}.",
        exit.instance,
        at(op),
        exit.status,
        victim.last_call.f
    );
    let (component, evidence) = if exit.is_crash() {
        (Component::Client, client_crash::EVIDENCE)
    } else {
        (
            Component::Unknown,
            "The instance's log shows whether the library or its adapter failed.",
        )
    };
    let finding = Finding::from_events(Anomaly::ClientCrash, message, [victim.last_call, op])
        .caused_by(component, evidence);
    Some(finding.through(cause_in_call(victim.last_call)))
}
