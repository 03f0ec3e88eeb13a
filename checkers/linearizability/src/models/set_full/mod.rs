//! `set-full`: classifies each element using all reads, like `jepsen.checker/set-full`.
//!
//! An element is:
//! - stable if every read from some point on contains it;
//! - stale if it is stable, but a read omitted it after it was known to be present;
//! - lost if it was known to be present and every read from some point on omits it;
//! - never read otherwise. If such an element was acknowledged, the verdict is unknown.
//!
//! Elements that appear twice in a read, or that were never added, are also violations.

mod element;

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, HistoryError, Model, OpType};
use plimsoll_checkers_core::verdict::{Level, ModelVerdict};
use serde_json::{Value as Json, json};

use self::element::{Element, Outcome};
use super::client_ops::{list, name, ops, require_known_ops, value};

/// The number of stale elements that are reported in detail.
const WORST_STALE: usize = 8;

pub(super) fn check(history: &History) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::SetFull)?;
    let mut tracker = SetTracker::default();
    for (position, op) in ops(history) {
        match (op.f.as_str(), op.kind) {
            ("add", OpType::Invoke) => tracker.add(value(op)),
            ("add", OpType::Ok) => tracker.acknowledge(&value(op), position),
            ("read", OpType::Ok) => tracker.read(history, position)?,
            _ => {}
        }
    }
    Ok(tracker.verdict(history))
}

#[derive(Default)]
struct SetTracker {
    elements: Vec<Element>,
    by_name: BTreeMap<String, usize>,
    duplicated: BTreeMap<String, (u64, usize)>,
    unexpected: BTreeMap<String, usize>,
    reads: u64,
}

impl SetTracker {
    fn add(&mut self, element: Json) {
        let next = self.elements.len();
        let at = *self.by_name.entry(name(&element)).or_insert(next);
        if at == next {
            self.elements.push(Element::new(element));
        }
    }

    fn acknowledge(&mut self, element: &Json, position: usize) {
        if let Some(&at) = self.by_name.get(&name(element)) {
            self.elements[at].acknowledge(position);
        }
    }

    fn read(&mut self, history: &History, position: usize) -> Result<(), HistoryError> {
        let invoke = history.partner(position).unwrap_or(position);
        let mut contents: BTreeMap<String, u64> = BTreeMap::new();
        for element in list(history, position)? {
            *contents.entry(name(&element)).or_insert(0) += 1;
        }
        for (element, &count) in &contents {
            if count > 1 {
                let (most, _) = self
                    .duplicated
                    .entry(element.clone())
                    .or_insert((count, position));
                *most = count.max(*most);
            }
            if !self.by_name.contains_key(element) {
                self.unexpected.entry(element.clone()).or_insert(position);
            }
        }
        for (element, &at) in &self.by_name {
            if contents.contains_key(element) {
                self.elements[at].present(invoke, position)
            } else {
                self.elements[at].absent(invoke, position)
            }
        }
        self.reads += 1;
        Ok(())
    }

    fn verdict(self, history: &History) -> ModelVerdict {
        let mut verdict = ModelVerdict::of(Model::SetFull);
        let all: Vec<(&Element, Outcome)> = self
            .elements
            .iter()
            .map(|element| (element, element.outcome(history)))
            .collect();
        let select = |wanted: fn(&Outcome) -> bool| -> Vec<&(&Element, Outcome)> {
            all.iter().filter(|(_, outcome)| wanted(outcome)).collect()
        };
        let stable = select(|outcome| matches!(outcome, Outcome::Stable { .. }));
        let lost = select(|outcome| matches!(outcome, Outcome::Lost { .. }));
        let never_read = select(|outcome| matches!(outcome, Outcome::NeverRead));
        let mut stale = select(|outcome| matches!(outcome, Outcome::Stable { latency_ms: 1.. }));
        for (element, _) in &lost {
            verdict.add(element.lost(history));
        }
        self.report_invalid_reads(history, &mut verdict);
        let unread = never_read
            .iter()
            .filter(|(element, _)| element.is_acknowledged())
            .count();
        if unread > 0 {
            verdict.add_not_tested(Reason::UnreadElements { unread });
        } else if stable.is_empty() {
            verdict.add_not_tested(Reason::NoStableElement);
        }
        verdict.counts.attempt_count = Some(all.len() as u64);
        verdict.counts.acknowledged_count = Some(acknowledged(&all) as u64);
        verdict.counts.stable_count = Some(stable.len() as u64);
        verdict.counts.lost_count = Some(lost.len() as u64);
        verdict.counts.never_read_count = Some(never_read.len() as u64);
        verdict.counts.stale_count = Some(stale.len() as u64);
        verdict.counts.duplicated_count = Some(self.duplicated.len() as u64);
        verdict.counts.unexpected_count = Some(self.unexpected.len() as u64);
        verdict.details.insert("lost", values(&lost));
        verdict.details.insert("never_read", values(&never_read));
        verdict.details.insert("stale", values(&stale));
        stale.sort_by_key(|(_, outcome)| std::cmp::Reverse(outcome.latency_ms()));
        let worst = stale.iter().take(WORST_STALE);
        let worst = worst.map(|(element, outcome)| element.to_json(outcome, history));
        verdict
            .details
            .insert("worst_stale", Json::Array(worst.collect()));
        let times = |list: &[&(&Element, Outcome)]| {
            let times = list.iter().filter_map(|(_, outcome)| outcome.latency_ms());
            quantiles(times.collect())
        };
        if let Some(times) = times(&stable) {
            verdict.details.insert("stable_latencies", times);
        }
        if let Some(times) = times(&lost) {
            verdict.details.insert("lost_latencies", times);
        }
        let duplicated = self.duplicated.iter();
        let duplicated =
            duplicated.map(|(name, (count, _))| (name.trim_matches('"').to_owned(), json!(count)));
        verdict
            .details
            .insert("duplicated", Json::Object(duplicated.collect()));
        verdict.refutable_reads = self.reads;
        verdict.level = Level::Unknown;
        verdict
    }

    fn report_invalid_reads(&self, history: &History, verdict: &mut ModelVerdict) {
        let read_anomaly = |kind, position: usize, message| Finding {
            ops: vec![history.ops()[position].index],
            time_ns: history.ops()[position].time,
            message,
            ..Finding::of(kind)
        };
        for (name, (count, position)) in &self.duplicated {
            let message = format!("A read contains {name} {count} times.");
            verdict.add(read_anomaly(Anomaly::Duplicate, *position, message));
        }
        for (name, position) in &self.unexpected {
            let message = format!("A read contains {name}, but no add of it had been invoked.");
            verdict.add(read_anomaly(Anomaly::PhantomRead, *position, message));
        }
    }
}

fn acknowledged(all: &[(&Element, Outcome)]) -> usize {
    all.iter()
        .filter(|(element, _)| element.is_acknowledged())
        .count()
}

fn values(list: &[&(&Element, Outcome)]) -> Json {
    let mut values: Vec<Json> = list
        .iter()
        .map(|(element, _)| element.value.clone())
        .collect();
    values.sort_by(|first, other| match (first.as_f64(), other.as_f64()) {
        (Some(first), Some(other)) => first.total_cmp(&other),
        _ => first.to_string().cmp(&other.to_string()),
    });
    Json::Array(values)
}

/// Returns the quantiles 0, 0.5, 0.95, 0.99 and 1, using Jepsen's rank rule so that the results
/// match.
fn quantiles(mut times: Vec<u64>) -> Option<Json> {
    times.sort_unstable();
    let last = times.len().checked_sub(1)?;
    let at = |points: [(&str, f64); 5]| -> serde_json::Map<String, Json> {
        let each = points.map(|(name, share)| {
            let rank = ((times.len() as f64 * share) as usize).min(last);
            (name.to_owned(), json!(times[rank]))
        });
        each.into_iter().collect()
    };
    let points = [
        ("0", 0.0),
        ("0.5", 0.5),
        ("0.95", 0.95),
        ("0.99", 0.99),
        ("1", 1.0),
    ];
    Some(Json::Object(at(points)))
}
