//! Finds values that should not exist, in reads and in the final replica contents.
//!
//! `phantom-read` means that no write of the value had been invoked. `G1a` (aborted read; Adya,
//! 1999) means that its write failed. Neither is ever permitted.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::{Op, OpType};

use super::table::{NONE, Register, Versions};
use super::verification;
use crate::findings::{Description, FindingCollector, Subject};
use crate::indexed::HistoryIndex;

pub(super) fn find(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    findings: &mut FindingCollector,
) {
    for read in &register.reads {
        let op = indexed.op(read.ret);
        for version in unwritten_values(register, &read.observed, read.ret) {
            let name = register.name(version);
            report_value(
                indexed,
                register,
                version,
                op,
                verification::observes(op, name),
                findings,
            );
        }
    }
    let Some(round) = indexed.replicas.last() else {
        return;
    };
    for (report, final_values) in round.reports.values().zip(&register.final_values) {
        for version in unwritten_values(register, final_values, report.position) {
            let texts = report.texts(indexed.keys.name(register.key));
            let name = register.name(version);
            let is_stored = texts.iter().any(|text| name.is_text(text));
            let op = indexed.op(report.position);
            report_value(indexed, register, version, op, is_stored, findings);
        }
    }
}

/// Returns the observed versions that no write could have produced by `moment`.
fn unwritten_values(register: &Register, observed: &Versions, moment: u32) -> Vec<u32> {
    let unwritten = |version: &u32| {
        let write = register.write_of(*version);
        *version != 0 && write.is_none_or(|write| write.inv > moment)
    };
    observed.all().iter().copied().filter(unwritten).collect()
}

fn report_value(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    version: u32,
    op: &Op,
    is_observed: bool,
    findings: &mut FindingCollector,
) {
    let name = register.name(version);
    let key = indexed.key_name(register.key);
    let failed = register
        .failed
        .get(&version)
        .map(|&at| indexed.accesses[at as usize]);
    let by = match op.node.as_deref() {
        Some(node) => format!("Node {node}"),
        None if op.f == "replica" => "A replica".to_owned(),
        None => "A read".to_owned(),
    };
    let describe = |ops: Vec<u64>, reason: &str| Description {
        key: key.to_owned(),
        values: name.number().into_iter().collect(),
        ops,
        time_ns: op.time,
        message: format!("{by} returned {name} for {key}, {reason}."),
    };
    match failed {
        Some(access) => {
            let end = indexed.op(access.end);
            let verified = is_observed && end.kind == OpType::Fail;
            let reason = "but the write of that value failed";
            findings.add(Anomaly::G1a, Subject::Store, verified, || {
                describe(vec![end.index, op.index], reason)
            });
        }
        None => {
            let late = register.writer[version as usize] != NONE;
            let reason = if late {
                "before the write of that value began"
            } else {
                "but that value was never written"
            };
            findings.add(Anomaly::PhantomRead, Subject::Store, is_observed, || {
                describe(vec![op.index], reason)
            });
        }
    }
}
