//! `unique-ids`: no two `generate` ops return the same ID.

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, HistoryError, Model, OpType};
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::{Value as Json, json};

use super::client_ops::{name, ops, require_known_ops, value};

pub(super) fn check(history: &History) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::UniqueIds)?;
    let mut verdict = ModelVerdict::of(Model::UniqueIds);
    let mut positions_by_id: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    let mut order: Vec<Json> = Vec::new();
    let mut attempted = 0;
    for (position, op) in ops(history) {
        attempted += u64::from(op.kind == OpType::Invoke);
        if op.f == "generate" && op.kind == OpType::Ok {
            let id = value(op);
            positions_by_id.entry(name(&id)).or_default().push(position);
            order.push(id);
        }
    }
    let mut duplicated = serde_json::Map::new();
    for (id, positions) in &positions_by_id {
        if positions.len() > 1 {
            // Strip the quotes of string IDs for use as JSON keys.
            let key = id.trim_matches('"').to_owned();
            duplicated.insert(key, json!(positions.len()));
            verdict.add(duplicate(history, id, positions));
        }
    }
    verdict.counts.attempt_count = Some(attempted);
    verdict.counts.acknowledged_count = Some(order.len() as u64);
    verdict.counts.duplicated_count = Some(duplicated.len() as u64);
    verdict
        .details
        .insert("duplicated", Json::Object(duplicated));
    verdict.details.insert("range", range(order));
    if attempted == 0 {
        verdict.add_not_tested(Reason::NoGenerate);
    }
    Ok(verdict)
}

fn duplicate(history: &History, id: &str, positions: &[usize]) -> Finding {
    let ops: Vec<u64> = positions
        .iter()
        .take(2)
        .map(|&at| history.ops()[at].index)
        .collect();
    Finding {
        ops,
        time_ns: history.ops()[positions[1]].time,
        message: format!("The ID {id} was generated {} times.", positions.len()),
        count: Some(positions.len() as u64),
        ..Finding::of(Anomaly::Duplicate)
    }
}

/// Returns the smallest and largest ID. Numbers compare numerically and other values as text.
fn range(ids: Vec<Json>) -> Json {
    let less = |first: &Json, other: &Json| match (first.as_f64(), other.as_f64()) {
        (Some(first), Some(other)) => first < other,
        _ => name(first) < name(other),
    };
    let mut bounds: Option<(Json, Json)> = None;
    for id in ids {
        bounds = Some(match bounds {
            None => (id.clone(), id),
            Some((low, high)) if less(&id, &low) => (id, high),
            Some((low, high)) if less(&high, &id) => (low, id),
            Some(bounds) => bounds,
        });
    }
    bounds.map_or(Json::Array(Vec::new()), |(low, high)| json!([low, high]))
}
