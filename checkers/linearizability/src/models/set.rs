//! `set`: the final read contains every acknowledged element and only attempted elements.
//!
//! This corresponds to `jepsen.checker/set`. The verdict is unknown if no read succeeded.

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, HistoryError, Model, OpType};
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::client_ops::{
    Multiset, add, intersect, list, minus, name, ops, require_known_ops, size, to_json_array, value,
};

pub(super) fn check(history: &History) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::Set)?;
    let (mut attempts, mut added) = (Multiset::new(), Multiset::new());
    let mut acked_at: BTreeMap<String, usize> = BTreeMap::new();
    let mut last_read = None;
    for (position, op) in ops(history) {
        match (op.f.as_str(), op.kind) {
            ("add", OpType::Invoke) => add(&mut attempts, &value(op)),
            ("add", OpType::Ok) => {
                acked_at.entry(name(&value(op))).or_insert(position);
                add(&mut added, &value(op));
            }
            ("read", OpType::Ok) => {
                // The final read is the one that was invoked last.
                let began = history.partner(position).unwrap_or(position);
                last_read = last_read.max(Some((began, position)));
            }
            _ => {}
        }
    }
    // Adding an element more than once has no further effect.
    let once = |set: Multiset| -> Multiset { set.into_keys().map(|name| (name, 1)).collect() };
    let (attempts, added) = (once(attempts), once(added));
    let mut verdict = ModelVerdict::of(Model::Set);
    verdict.counts.attempt_count = Some(size(&attempts));
    verdict.counts.acknowledged_count = Some(size(&added));
    let Some((began, read)) = last_read else {
        verdict.add_not_tested(Reason::SetNeverRead);
        return Ok(verdict);
    };
    let mut contents = Multiset::new();
    for element in list(history, read)? {
        add(&mut contents, &element);
    }
    let contents = once(contents);
    let ok = intersect(&contents, &attempts);
    let unexpected = minus(&contents, &attempts);
    let (lost, unread): (Multiset, Multiset) = minus(&added, &contents)
        .into_iter()
        .partition(|(name, _)| acked_at.get(name).is_some_and(|at| *at <= began));
    if let Some(name) = unread.keys().next() {
        verdict.add_not_tested(Reason::AddAfterLastRead {
            name: name.to_string(),
        });
    }
    for name in lost.keys() {
        let at = acked_at.get(name).copied();
        let message =
            format!("Element {name} was acknowledged, but is missing from the final read.");
        verdict.add(anomaly(history, Anomaly::LostWrite, at, read, message));
    }
    for name in unexpected.keys() {
        let message = format!("The final read contains {name}, which was never added.");
        verdict.add(anomaly(history, Anomaly::PhantomRead, None, read, message));
    }
    let recovered = minus(&ok, &added);
    verdict.counts.ok_count = Some(size(&ok));
    verdict.counts.lost_count = Some(size(&lost));
    verdict.counts.unexpected_count = Some(size(&unexpected));
    verdict.counts.recovered_count = Some(size(&recovered));
    for (name, set) in [
        ("ok", &ok),
        ("lost", &lost),
        ("unexpected", &unexpected),
        ("recovered", &recovered),
    ] {
        verdict.details.insert(name, to_json_array(set));
    }
    verdict.refutable_reads = 1;
    Ok(verdict)
}

fn anomaly(
    history: &History,
    kind: Anomaly,
    acked: Option<usize>,
    read: usize,
    message: String,
) -> Finding {
    let at = acked.into_iter().chain([read]);
    Finding {
        ops: at.map(|position| history.ops()[position].index).collect(),
        time_ns: history.ops()[read].time,
        message,
        ..Finding::of(kind)
    }
}
