//! Validates a history and pairs invocations with completions.
//!
//! See [`History::new`](super::History::new) for the rules.

use std::collections::BTreeMap;

use super::error::OpError;
use super::{Header, NONE, Op, OpType, Process, SendMop, Value, events, pipeline, words};

/// The position of an invalid event, and the reason.
pub(super) type InvalidOp = (usize, OpError);

/// Returns the position of each event's matching invocation or completion.
pub(super) fn pair(header: Option<&Header>, ops: &[Op]) -> Result<Vec<u32>, InvalidOp> {
    let mut pairing = Pairing {
        is_native: header.is_some(),
        is_custom: header.is_some_and(Header::is_custom),
        open: BTreeMap::new(),
        partner: vec![NONE; ops.len()],
    };
    if u32::try_from(ops.len()).is_err() {
        return Err((0, OpError::TooMany));
    }
    let mut sent = SentValues::default();
    for (position, op) in ops.iter().enumerate() {
        let step = check_index(position.checked_sub(1).map(|before| &ops[before]), op)
            .and_then(|()| pairing.step(ops, position));
        step.map_err(|reason| (position, reason))?;
        sent.record(position, op);
    }
    match sent.repeated() {
        Some(repeated) => Err(repeated),
        None => Ok(pairing.partner),
    }
}

fn check_index(before: Option<&Op>, op: &Op) -> Result<(), OpError> {
    match before {
        Some(before) if op.index <= before.index => Err(OpError::IndexOutOfOrder {
            index: op.index,
            before: before.index,
        }),
        _ => Ok(()),
    }
}

struct Pairing {
    is_native: bool,
    is_custom: bool,
    /// The state of each process.
    open: BTreeMap<u64, ProcessState>,
    partner: Vec<u32>,
}

#[derive(Clone, Copy, PartialEq)]
enum ProcessState {
    Invoked(u32),
    Idle,
    Crashed,
}

impl Pairing {
    fn step(&mut self, ops: &[Op], position: usize) -> Result<(), OpError> {
        let op = &ops[position];
        let Process::Client(process) = op.process else {
            return events::validate(op).and_then(|()| pipeline::validate(op));
        };
        if !self.is_custom {
            check_value(op)?;
        }
        let state = self.open.entry(process).or_insert(ProcessState::Idle);
        if op.kind == OpType::Invoke {
            check_invocation(self.is_native, process, *state)?;
            *state = ProcessState::Invoked(position as u32);
            return Ok(());
        }
        let ProcessState::Invoked(invoke) = *state else {
            return Err(OpError::NotInvoked { process });
        };
        check_completion(self.is_native, process, &ops[invoke as usize], op)?;
        *state = match op.kind {
            OpType::Info => ProcessState::Crashed,
            _ => ProcessState::Idle,
        };
        self.partner[invoke as usize] = position as u32;
        self.partner[position] = invoke;
        Ok(())
    }
}

/// Rejects malformed sends and polls. Ignoring an acknowledged send would hide the loss of its
/// record.
fn check_value(op: &Op) -> Result<(), OpError> {
    let known = match (op.f.as_str(), &op.value) {
        ("send" | "barrier", Value::Send(_)) | ("poll", Value::Poll(_) | Value::None) => true,
        ("send" | "barrier", Value::None) => op.kind != OpType::Ok,
        ("txn", Value::Send(_) | Value::Poll(_) | Value::Txn(_)) => true,
        ("txn", Value::None) => op.kind != OpType::Ok,
        // Register transactions belong to another model.
        ("txn", Value::Other(value)) => !has_log_mops(value),
        ("send" | "barrier" | "poll", _) => false,
        _ => true,
    };
    if known {
        return Ok(());
    }
    Err(OpError::UnreadableValue { f: op.f.clone() })
}

/// Returns whether an unparsed transaction is empty or contains a send or a poll.
fn has_log_mops(value: &serde_json::Value) -> bool {
    let Some(list) = value.as_array() else {
        return false;
    };
    let is_log_mop = |mop: &serde_json::Value| {
        mop.get(0)
            .is_some_and(|name| name == "send" || name == "poll")
    };
    list.is_empty() || list.iter().any(is_log_mop)
}

fn check_invocation(is_native: bool, process: u64, state: ProcessState) -> Result<(), OpError> {
    match state {
        ProcessState::Invoked(_) => Err(OpError::StillOpen { process }),
        ProcessState::Crashed if is_native => Err(OpError::AfterIndeterminate { process }),
        _ => Ok(()),
    }
}

fn check_completion(
    is_native: bool,
    process: u64,
    invoke: &Op,
    completion: &Op,
) -> Result<(), OpError> {
    if invoke.f != completion.f {
        return Err(OpError::OtherFunction {
            process,
            completed: completion.f.clone(),
            open: invoke.f.clone(),
        });
    }
    let (invoked, completed) = (invoke.value.sends(), completion.value.sends());
    if is_native && !completed.is_empty() && !same_sends(invoked, completed) {
        Err(OpError::OtherRecords)
    } else {
        Ok(())
    }
}

fn same_sends(invoked: &[SendMop], completed: &[SendMop]) -> bool {
    invoked.len() == completed.len()
        && invoked.iter().zip(completed).all(|(invoked, completed)| {
            invoked.key == completed.key && invoked.value == completed.value
        })
}

/// The values sent to each partition. Barriers are excluded because they can be resent.
#[derive(Default)]
struct SentValues<'h> {
    values: BTreeMap<&'h str, Vec<(i64, usize)>>,
}

impl<'h> SentValues<'h> {
    fn record(&mut self, position: usize, op: &'h Op) {
        if op.kind != OpType::Invoke || op.f == "barrier" {
            return;
        }
        for mop in op.value.sends() {
            let values = self.values.entry(&mop.key).or_default();
            values.push((mop.value, position));
        }
    }

    /// Returns the first operation that repeats a value. Sorting once is much faster than
    /// maintaining a set.
    fn repeated(self) -> Option<(usize, OpError)> {
        let mut first: Option<(usize, OpError)> = None;
        for (key, mut values) in self.values {
            values.sort_unstable();
            for pair in values.windows(2) {
                let (previous, _) = pair[0];
                let (value, position) = pair[1];
                let is_earlier = first.as_ref().is_none_or(|(found, _)| position < *found);
                if previous == value && is_earlier {
                    let reason = OpError::RepeatedValue {
                        value: words::display(value).to_string(),
                        key: key.to_owned(),
                    };
                    first = Some((position, reason));
                }
            }
        }
        first
    }
}
