//! Checks the linearizability of several keys under one search budget.
//!
//! Linearizability is local: a history is linearizable if and only if the subhistory of each object
//! is (Herlihy and Wing, "Linearizability: A Correctness Condition for Concurrent Objects", 1990).

mod explainer;
mod general_search;
mod supporting_ops;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::{History, Model, Process};
use plimsoll_checkers_core::verdict::{Counts, Level, ModelVerdict, Validity};

use super::ModelOptions;
use crate::search::register::{CheckResult, Meter, Refutation, RegisterOp, check, sequential};
use explainer::Explainer;

pub(super) use general_search::{Reducible, check as check_by_search};

/// Search steps per key in the first round. Keys that need more are retried in the next round.
const FIRST_ROUND: u64 = 1 << 18;

/// The maximum length of a value in a message, in characters.
const MAX_VALUE_CHARS: usize = 60;

/// The operations on one key, encoded as register operations.
#[derive(Debug, Clone, Default)]
pub struct Subhistory {
    /// The key, if the history has keys.
    pub key: Option<String>,
    /// The operations, encoded for the search.
    pub ops: Vec<RegisterOp>,
    /// Position of each op's invocation in the history.
    pub invoked: Vec<u32>,
    /// The interned initial value.
    pub initial: u32,
}

/// Model-specific hooks for describing and checking subhistories.
pub trait ValueSemantics {
    /// Formats an interned value for a message.
    fn format_value(&self, subhistory: usize, value: u32) -> String;
    /// Describes an op, for example "write of 3".
    fn describe_op(&self, subhistory: usize, op: &RegisterOp, position: usize) -> String;
    /// Returns the cause and the description of a read of a value that no op produced.
    fn unwritten(&self, _cell: usize, _read: u32, value: &str) -> (CauseKind, String) {
        (CauseKind::PhantomRead, format!("{value} was never written"))
    }
    /// Explains why `op` cannot follow `order`, if the register ops are only placeholders.
    fn rejection_reason(&self, _cell: usize, _op: u32, _order: Option<&[u32]>) -> Option<String> {
        None
    }
    /// Checks one subhistory. The default treats it as a register.
    fn check(
        &self,
        _at: usize,
        subhistory: &Subhistory,
        meter: &mut Meter,
        explain_meter: &mut Meter,
    ) -> CheckResult {
        check(&subhistory.ops, subhistory.initial, meter, explain_meter)
    }
}

/// The number of operations with each outcome.
#[derive(Debug, Default, Clone, Copy)]
pub struct OutcomeCounts {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that definitely failed.
    pub fail: u64,
    /// Operations whose outcome is unknown.
    pub info: u64,
    /// Reads whose result constrains nothing.
    pub unchecked_reads: u64,
}

/// Checks all subhistories in rounds of doubling budgets, so that one hard key cannot starve the
/// rest.
pub fn check_subhistories(
    history: &History,
    model: Model,
    subhistories: &[Subhistory],
    values: &impl ValueSemantics,
    outcomes: OutcomeCounts,
    options: &ModelOptions,
) -> ModelVerdict {
    let mut verdict = ModelVerdict::of(model);
    let mut left = options.budget.steps;
    let mut steps = 0;
    let mut too_large = 0;
    let mut waiting: Vec<usize> = (0..subhistories.len()).collect();
    let mut round = FIRST_ROUND;
    let mut found: Vec<(usize, Refutation)> = Vec::new();
    while !waiting.is_empty() && left > 0 {
        waiting.retain(|&at| {
            let subhistory = &subhistories[at];
            let mut meter = Meter::new(round.min(left), options.budget.bytes);
            let mut explain_meter = Meter::new(left, options.budget.bytes);
            let result = values.check(at, subhistory, &mut meter, &mut explain_meter);
            let spent = meter.steps + explain_meter.steps;
            steps += spent;
            left = left.saturating_sub(spent.max(1));
            match result {
                CheckResult::Linearizable => false,
                CheckResult::Violation(refutation) => {
                    found.push((at, refutation));
                    false
                }
                // The search hit the memory limit, so more steps would not help.
                CheckResult::OutOfBudget if meter.steps_left > 0 => {
                    too_large += 1;
                    false
                }
                CheckResult::OutOfBudget => true,
            }
        });
        round = round.saturating_mul(2);
    }
    let undecided = waiting.len() + too_large;
    found.sort_by_key(|(at, _)| *at);
    let explainer = Explainer { history, values };
    for (at, refutation) in &found {
        let subhistory = &subhistories[*at];
        match (refutation.verification.unknown_reason(), &subhistory.key) {
            (None, _) => {
                verdict.add(explainer.finding(*at, subhistory, refutation));
            }
            (Some(reason), Some(key)) => verdict.add_not_tested(Reason::OnKey {
                key: key.to_string(),
                missing: reason.to_string(),
            }),
            (Some(reason), None) => verdict.add_not_tested(reason),
        }
    }
    if undecided > 0 {
        verdict.add_not_tested(Reason::KeysOutOfBudget {
            steps,
            undecided,
            keys: subhistories.len(),
        });
    }
    count(&mut verdict, subhistories, outcomes, steps);
    let are_placeholders = found.iter().any(|(at, found)| {
        let order = found.order.as_deref();
        values.rejection_reason(*at, found.op, order).is_some()
    });
    verdict.level = if are_placeholders {
        Level::Unknown
    } else {
        level(&verdict, history, subhistories)
    };
    verdict
}

fn count(
    verdict: &mut ModelVerdict,
    subhistories: &[Subhistory],
    outcomes: OutcomeCounts,
    steps: u64,
) {
    let count_ops = |wanted: fn(&RegisterOp) -> bool| {
        let ops = subhistories.iter().flat_map(|subhistory| &subhistory.ops);
        ops.filter(|op| !op.is_info() && wanted(op)).count() as u64
    };
    verdict.refutable_reads = count_ops(|op| !op.is_blind());
    verdict.counts = Counts {
        ok_count: Some(outcomes.ok),
        fail_count: Some(outcomes.fail),
        info_count: Some(outcomes.info),
        unchecked_read_count: Some(outcomes.unchecked_reads),
        keys_count: Some(subhistories.len() as u64),
        reads_count: Some(count_ops(RegisterOp::is_read)),
        steps_count: Some(steps),
        ..Counts::default()
    };
}

/// Returns the strongest consistency level that was established.
///
/// Sequential consistency is not local, so it is reported only for a history with a single key.
fn level(verdict: &ModelVerdict, history: &History, subhistories: &[Subhistory]) -> Level {
    if verdict.refutable_reads == 0 || verdict.valid() == Validity::Unknown {
        return Level::Unknown;
    }
    if verdict.valid() == Validity::Valid {
        return Level::Linearizable;
    }
    let [subhistory] = subhistories else {
        return Level::Unknown;
    };
    let process_of = |&position: &u32| match history.ops()[position as usize].process {
        Process::Client(number) => number,
        Process::Nemesis => u64::MAX,
    };
    let process: Vec<u64> = subhistory.invoked.iter().map(process_of).collect();
    match sequential(&subhistory.ops, &process, subhistory.initial) {
        Some(true) => Level::Sequential,
        _ => Level::Unknown,
    }
}

/// Truncates a long value for a message. Keeps the end, because that is where appends appear.
pub(super) fn shorten(text: &str) -> String {
    let count = text.chars().count();
    if count <= MAX_VALUE_CHARS {
        return text.to_owned();
    }
    let tail: String = text.chars().skip(count - MAX_VALUE_CHARS).collect();
    format!("…{tail} ({count} characters)")
}
