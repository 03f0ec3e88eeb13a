//! `counter`: a linearizable counter with `add` and `read`.
//!
//! An acknowledged add takes effect between its invocation and completion. An indeterminate add
//! takes effect at any later time or never. Reads are first checked against Jepsen's bounds, and
//! then an exact search looks for a linearization. If the search exceeds its budget, reads are
//! checked individually and in pairs. That can still prove a violation, but the verdict is otherwise
//! unknown.

mod bounds;
mod order;
mod pairs;
mod parse;
mod subsets;
mod sums;
mod window;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Details, Finding};
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::verdict::{Level, ModelVerdict, Validity};
use serde_json::{Value as Json, json};

use self::order::SearchOutcome;
use self::parse::Counter;
use super::ModelOptions;
use super::client_ops::require_known_ops;
use crate::search::register::NEVER;

/// The maximum number of ops listed in a finding.
const MAX_LISTED: usize = 12;

pub(super) fn check(
    history: &History,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::Counter)?;
    let mut verdict = ModelVerdict::of(Model::Counter);
    let initial = match &options.initial {
        None | Some(Json::Null) => 0,
        Some(initial) => initial.as_i64().ok_or_else(|| {
            let reason =
                format!("a counter's initial value must be a 64-bit integer, not {initial}");
            HistoryError::new(1, reason)
        })?,
    };
    let counter = parse::read(history, initial)?;
    bounds::check(history, &counter, &mut verdict);
    verdict.refutable_reads = counter.reads.len() as u64;
    if verdict.findings.is_empty() {
        check_order(history, &counter, options, &mut verdict);
    }
    verdict.level = match verdict.valid() {
        Validity::Valid if verdict.refutable_reads > 0 => Level::Linearizable,
        _ => Level::Unknown,
    };
    Ok(verdict)
}

/// Searches for a linearization. Without one, it adds a finding, or the reason why it has none.
fn check_order(
    history: &History,
    counter: &Counter,
    options: &ModelOptions,
    verdict: &mut ModelVerdict,
) {
    let mut steps = options.budget.steps;
    let at = match order::find(counter, NEVER, &mut steps, options.budget.bytes) {
        SearchOutcome::Linearizable => return,
        SearchOutcome::None { end } => Some(end),
        SearchOutcome::OutOfBudget => None,
    };
    // Prefer a violation that involves one or two reads, because it is easier to understand.
    let until = at.unwrap_or(NEVER);
    // The per-read check has a separate budget, because the search may have used all of its own.
    let mut read_check_steps = options.budget.steps / 4;
    let sums = sums::unreachable(counter, until, &mut read_check_steps, options.budget.bytes);
    let mut violations = sums.violations;
    if violations.is_empty() {
        violations.extend(pairs::contradiction(counter, until));
    }
    if let (Some(end), true) = (at, violations.is_empty()) {
        match order::witness(counter, end, &mut steps, options.budget.bytes) {
            Ok(violation) => violations.push(violation),
            Err(reason) => verdict.add_not_tested(reason),
        }
    }
    for violation in violations {
        verdict.add(violation.into_finding(history));
    }
    if at.is_none() && verdict.findings.is_empty() {
        let by_sums = match sums.unchecked {
            0 => "every read returned a reachable sum".to_owned(),
            left => format!(
                "{left} of {} reads were checked only against the lower and upper bounds",
                counter.reads.len()
            ),
        };
        verdict.add_not_tested(Reason::CounterOutOfBudget { by_sums });
        verdict.counts.unchecked_read_count = Some(sums.unchecked);
    }
}

/// A finding whose ops are identified by their positions in the history.
struct CounterViolation {
    kind: Anomaly,
    ops: Vec<u32>,
    /// The completion of the violating op.
    at: u32,
    message: String,
}

impl CounterViolation {
    fn into_finding(mut self, history: &History) -> Finding {
        self.ops.sort_unstable();
        self.ops.dedup();
        let op_at = |at: &u32| &history.ops()[*at as usize];
        let left_out = self.ops.len().saturating_sub(MAX_LISTED);
        let named = self.ops.iter().skip(left_out);
        Finding {
            ops: named.map(|at| op_at(at).index).collect(),
            time_ns: op_at(&self.at).time,
            message: self.message,
            details: Details::from([("op".to_owned(), json!(op_at(&self.at).index))]),
            ..Finding::of(self.kind)
        }
    }
}
