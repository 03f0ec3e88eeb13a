//! `not-linearizable`: the writes and the reads of one level have no linearization.
//!
//! Each key is checked as a separate register. If the replicas converged, their value counts as one
//! more read. Reads that returned siblings are excluded, because they are reported separately.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::{Model, Process};
use plimsoll_linearizability::models::{
    ModelOptions, OutcomeCounts, Subhistory, ValueSemantics, check_subhistories,
};
use plimsoll_linearizability::search::register as search;
use plimsoll_linearizability::search::register::{RegisterOp, ZoneResult};

use super::table::{NONE, Register, Versions};
use crate::findings::{Description, FindingCollector, Subject};
use crate::indexed::{HistoryIndex, ReadLevel};

/// Returns the writes of one key and its reads at `level`.
pub(super) fn subhistory(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    level: ReadLevel,
) -> Subhistory {
    let mut subhistory = Subhistory {
        key: Some(indexed.key_name(register.key).to_owned()),
        ..Subhistory::default()
    };
    let mut push = |invoked: u32, op: RegisterOp| {
        subhistory.ops.push(op);
        subhistory.invoked.push(invoked);
    };
    for write in &register.writes {
        let op = RegisterOp {
            inv: write.inv,
            ret: write.ret,
            from: write.from,
            to: write.to,
        };
        push(write.inv, op);
    }
    let read = |inv, ret, from| RegisterOp {
        inv,
        ret,
        from,
        to: NONE,
    };
    for entry in register.reads.iter().filter(|read| read.level == level) {
        if let Versions::One(version) = entry.observed {
            push(entry.inv, read(entry.inv, entry.ret, version));
        }
    }
    if let (Some(round), Some(version)) = (indexed.replicas.last(), register.agreed()) {
        let (first, last) = round.span();
        push(last, read(first, last, version));
    }
    subhistory
}

/// Returns whether the key is linearizable.
pub(super) fn is_linearizable(subhistory: &Subhistory) -> bool {
    matches!(
        search::unique(&subhistory.ops, subhistory.initial),
        ZoneResult::Linearizable(_)
    )
}

/// Reports a finding for each non-linearizable key. Returns whether all were verified.
pub(super) fn explain(
    indexed: &HistoryIndex<'_>,
    registers: &[&Register],
    subhistories: &[Subhistory],
    level: ReadLevel,
    findings: &mut FindingCollector,
) -> bool {
    let values = RegisterValues { indexed, registers };
    let options = ModelOptions::default();
    let model = Model::CasRegister;
    let verdict = check_subhistories(
        indexed.history,
        model,
        subhistories,
        &values,
        OutcomeCounts::default(),
        &options,
    );
    for anomaly in &verdict.findings {
        findings.add(
            Anomaly::NotLinearizable,
            Subject::Reads(level),
            true,
            || Description {
                key: anomaly.key.clone(),
                values: Vec::new(),
                ops: anomaly.ops.clone(),
                time_ns: anomaly.time_ns,
                message: format!("{}.", anomaly.message),
            },
        );
    }
    verdict.findings.len() == subhistories.len()
}

struct RegisterValues<'a, 'h> {
    indexed: &'a HistoryIndex<'h>,
    registers: &'a [&'a Register],
}

impl ValueSemantics for RegisterValues<'_, '_> {
    fn format_value(&self, subhistory: usize, value: u32) -> String {
        let name = self.registers[subhistory].names.get(value as usize);
        name.map_or_else(|| "nothing".to_owned(), |name| name.to_string())
    }

    fn describe_op(&self, subhistory: usize, op: &RegisterOp, position: usize) -> String {
        let event = &self.indexed.history.ops()[position];
        let value = |value| self.format_value(subhistory, value);
        if event.process == Process::Nemesis {
            format!("final read of {} from every replica", value(op.from))
        } else if op.is_blind() {
            format!("write of {}", value(op.to))
        } else if event.f == "cas" {
            format!("cas from {} to {}", value(op.from), value(op.to))
        } else {
            format!("read of {}", value(op.from))
        }
    }
}
