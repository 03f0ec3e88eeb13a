//! Turns a linearizability violation into a finding with a message and op indices.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, OpType};
use serde_json::Value as Json;

use super::supporting_ops::{self, SupportingOps};
use super::{Subhistory, ValueSemantics};
use crate::search::register::{Conflict, NONE, Refutation, RegisterOp};

/// Builds findings from the results of the search.
pub(super) struct Explainer<'a, V> {
    pub history: &'a History,
    pub values: &'a V,
}

impl<V: ValueSemantics> Explainer<'_, V> {
    /// Returns the index of the op's completion if the outcome is known, or else of its invocation.
    fn index(&self, subhistory: &Subhistory, at: u32) -> u64 {
        self.history.ops()[self.reported_position(subhistory, at)].index
    }

    fn reported_position(&self, subhistory: &Subhistory, at: u32) -> usize {
        let invoked = subhistory.invoked[at as usize] as usize;
        let ends = self.history.partner(invoked);
        let is_definite = |&end: &usize| {
            let is_ok = self.history.ops()[end].kind == OpType::Ok;
            is_ok || subhistory.ops[at as usize].is_failed_cas()
        };
        ends.filter(is_definite).unwrap_or(invoked)
    }

    /// Returns the finding for the subhistory with index `at`.
    pub fn finding(&self, at: usize, subhistory: &Subhistory, refutation: &Refutation) -> Finding {
        let reported_position = self.reported_position(subhistory, refutation.op);
        let order = refutation.order.as_deref();
        let rejection_reason = self.values.rejection_reason(at, refutation.op, order);
        let supporting_ops = match rejection_reason {
            Some(_) => None,
            None => self.supporting_ops(subhistory, refutation),
        };
        let mut ops: Vec<u64> = refutation
            .witness
            .iter()
            .copied()
            .chain(supporting_ops.and_then(|supporting_ops| supporting_ops.last_write))
            .chain(supporting_ops.map(|supporting_ops| supporting_ops.overwrite))
            .map(|op| self.index(subhistory, op))
            .collect();
        ops.sort_unstable();
        ops.dedup();
        let rejection_reason =
            rejection_reason.unwrap_or_else(|| self.rejection_reason(at, subhistory, refutation));
        let (cause, message) = match supporting_ops {
            Some(supporting_ops) => {
                self.describe_overwrite(at, subhistory, refutation.op, supporting_ops)
            }
            None => self.describe(at, subhistory, refutation),
        };
        let prefix = refutation.order.as_ref().map_or(Json::Null, |order| {
            let order = order.iter().map(|&op| self.index(subhistory, op));
            Json::from(order.collect::<Vec<u64>>())
        });
        Finding {
            key: subhistory.key.clone().unwrap_or_default(),
            ops,
            time_ns: self.history.ops()[reported_position].time,
            message,
            ..Finding::of(Anomaly::NotLinearizable)
        }
        .through(cause)
        .with_detail("op", self.index(subhistory, refutation.op))
        .with_detail("prefix", prefix)
        .with_detail("refused", rejection_reason)
    }

    /// Returns the overwriting ops if the witness consists of the violating op alone.
    fn supporting_ops(&self, subhistory: &Subhistory, found: &Refutation) -> Option<SupportingOps> {
        let alone = found.conflict.is_none() && found.witness == [found.op];
        alone
            .then(|| supporting_ops::find(&subhistory.ops, subhistory.initial, found.op))
            .flatten()
    }

    fn describe_overwrite(
        &self,
        at: usize,
        subhistory: &Subhistory,
        violating: u32,
        supporting_ops: SupportingOps,
    ) -> (CauseKind, String) {
        let name = |op: u32| self.op(at, subhistory, op);
        let stale_value = self
            .values
            .format_value(at, subhistory.ops[violating as usize].from);
        let overwrite = name(supporting_ops.overwrite);
        let message = match supporting_ops.last_write {
            Some(last) => format!(
                "{} began after {overwrite} completed, which overwrote {stale_value}, last written by {}",
                name(violating),
                name(last)
            ),
            None => format!(
                "{} began after {overwrite} completed, and {stale_value} was not written again",
                name(violating)
            ),
        };
        (CauseKind::StaleRead, message)
    }

    fn op(&self, at: usize, subhistory: &Subhistory, op: u32) -> String {
        let position = subhistory.invoked[op as usize] as usize;
        let action = self
            .values
            .describe_op(at, &subhistory.ops[op as usize], position);
        let process = self.history.ops()[position].process;
        format!(
            "{action} by process {process} (op {})",
            self.index(subhistory, op)
        )
    }

    /// Explains why the op cannot follow the longest linearizable prefix.
    fn rejection_reason(
        &self,
        at: usize,
        subhistory: &Subhistory,
        refutation: &Refutation,
    ) -> String {
        let op = &subhistory.ops[refutation.op as usize];
        let mut state = subhistory.initial;
        for &step in refutation.order.iter().flatten() {
            let to = subhistory.ops[step as usize].to;
            state = if to == NONE { state } else { to };
        }
        let actual = self.values.format_value(at, state);
        let expected = if op.is_failed_cas() {
            format!(
                "a value other than {}",
                self.values.format_value(at, op.from)
            )
        } else {
            self.values.format_value(at, op.from)
        };
        match (op.is_blind(), &refutation.order) {
            (true, _) => {
                "ops that follow this write in real time observed values that precede it".to_owned()
            }
            (false, None) => format!("no order of the preceding ops produces {expected}"),
            (false, Some(_)) if op.fits(state) => format!(
                "the preceding ops can produce {expected}, but the effect of this op conflicts with pending ops"
            ),
            (false, Some(_)) => format!(
                "it requires {expected}; the preceding ops in the order shown produce {actual}, and no other order produces {expected}"
            ),
        }
    }

    fn describe(
        &self,
        at: usize,
        subhistory: &Subhistory,
        found: &Refutation,
    ) -> (CauseKind, String) {
        let name = |op: u32| self.op(at, subhistory, op);
        let op = &subhistory.ops[found.op as usize];
        let is_read = |op: u32| subhistory.ops[op as usize].is_read();
        let value_read = |op: u32| {
            self.values
                .format_value(at, subhistory.ops[op as usize].from)
        };
        match &found.conflict {
            None if op.is_failed_cas() => (
                CauseKind::SpuriousFailure,
                format!(
                    "{} implies a value other than {}, but no linearization of these {} ops produces one",
                    name(found.op),
                    value_read(found.op),
                    found.witness.len()
                ),
            ),
            None => (
                CauseKind::NoOrder,
                format!(
                    "no linearization of these {} ops explains the {}",
                    found.witness.len(),
                    name(found.op)
                ),
            ),
            Some(Conflict::Unwritten { read }) => {
                let wrote = |(_, other): &(u32, &RegisterOp)| {
                    !other.is_read() && other.to == subhistory.ops[*read as usize].from
                };
                match (0..).zip(&subhistory.ops).find(wrote) {
                    Some((writer, _)) => (
                        CauseKind::FutureRead,
                        format!("{} ended before {} began", name(*read), name(writer)),
                    ),
                    None => {
                        let (cause, why) = self.values.unwritten(at, *read, &value_read(*read));
                        (cause, format!("{}: {why}", name(*read)))
                    }
                }
            }
            Some(Conflict::TwoSuccessors { first, second }) => (
                CauseKind::LostUpdate,
                format!(
                    "{} and {} both replaced the same write of {}",
                    name(*first),
                    name(*second),
                    value_read(*first)
                ),
            ),
            Some(Conflict::Cycle { ops }) => (
                CauseKind::CircularUpdates,
                format!(
                    "these ops depend on each other's values in a cycle: {}",
                    ops.iter()
                        .map(|&op| name(op))
                        .collect::<Vec<_>>()
                        .join(", ")
                ),
            ),
            Some(Conflict::Order { early, late }) if is_read(*early) && !is_read(*late) => (
                CauseKind::StaleRead,
                format!(
                    "{} missed {}, which completed before it began",
                    name(*early),
                    name(*late)
                ),
            ),
            Some(Conflict::Order { early, late }) => (
                cause_of(is_read(*late)),
                format!(
                    "{} depends on the value of {}, but completed before that op began",
                    name(*late),
                    name(*early)
                ),
            ),
            Some(Conflict::InitialReturned { read, before }) => (
                cause_of(is_read(*read)),
                format!(
                    "{} returned an overwritten value: it began after {} completed",
                    name(*read),
                    name(*before)
                ),
            ),
            Some(Conflict::Zones { first, other }) => (
                cause_of(op.is_read()),
                format!(
                    "an overwritten value reappeared: {} ended before {} began, and {} ended before {} began",
                    name(first.first_to_end),
                    name(other.last_to_begin),
                    name(other.first_to_end),
                    name(first.last_to_begin)
                ),
            ),
        }
    }
}

fn cause_of(is_read: bool) -> CauseKind {
    if is_read {
        CauseKind::StaleRead
    } else {
        CauseKind::RealtimeOrder
    }
}
