//! The report for a built-in model, a pipeline workload or a custom checker.

use std::collections::BTreeMap;

use plimsoll_checkers::history::pipeline::{FEEDER, FINAL_READER};
use plimsoll_checkers::history::{Operation, Outcome, member};
use plimsoll_checkers::models::{Level, Model, ModelVerdict, Unit};
use plimsoll_checkers::{Anomaly, Family, Property, Recommendation, Validity, quantile};

use super::context::{Context, omission_note, time_link};
use super::metrics::{if_nonzero, problem_count};
use super::{findings, fix, headline, inconclusive};
use crate::document::{Block, Document, Fact, Headline, Section, Table};
use crate::events::{fault_label, summarize_faults};
use crate::{input_cause, row};
use plimsoll_console::numbers::{NOT_MEASURED, count, duration_ms, elapsed, measured, outage_ms};
use plimsoll_console::text::{join, text_if};

pub(super) fn document(context: &Context<'_>, verdict: &ModelVerdict) -> Document {
    let mut document = Document::new(headline(context, verdict));
    let notes = verdict.notes.iter().map(|note| format!("Note: {note}."));
    document.summary.extend(notes.map(Block::Note));
    let in_headline = fix::recommendation(context);
    let causes = verdict.input_causes.iter().flat_map(|cause| {
        let needs_fix = Recommendation::for_application(cause.kind, cause.practices) != in_headline;
        input_cause::of_run(cause, needs_fix, context.is_page())
    });
    document.sections = vec![
        Section::new("", vec![Block::Metrics(metrics(context, verdict))]),
        Section::new("Causes", causes.collect()),
        context.timeline(String::new()),
        operations(context),
        faults(context),
        findings::section(context),
    ];
    document
}

fn headline(context: &Context<'_>, verdict: &ModelVerdict) -> Headline {
    use Model::{
        CasRegister, Counter, Kv, MultiRegister, Mutex, Queue, Register, VersionedRegister,
    };
    match verdict.valid() {
        Validity::Invalid => {
            let (text, figures) = what_happened(context, verdict);
            let text = join([text, headline::responsibility(context)], " ");
            let mut headline = headline::forbidden(context, text);
            headline.explanation = join([&figures, &headline.explanation], " ");
            return headline;
        }
        Validity::Unknown => return inconclusive::headline(context),
        Validity::Valid => {}
    }
    let needs_reads = matches!(
        verdict.model,
        Register | CasRegister | VersionedRegister | MultiRegister | Counter | Queue | Kv | Mutex
    );
    let caveat = text_if(
        needs_reads && verdict.refutable_reads == 0,
        "However, no read could have revealed one.",
    );
    // A mirror's failover is to another cluster, so it can be tested without a leader change.
    let is_mirror = verdict.model == Model::Mirror;
    // An incident of an application needs no failover, and one that sends a bad input needs no fault.
    let is_application_scenario =
        context.meta.header.scenario.is_some() && verdict.tests_application;
    let leader_changes = verdict
        .totals
        .leader_changes
        .filter(|count| *count > 0 || !(is_mirror || is_application_scenario));
    let coverage = summarize_faults(&context.events.faults, leader_changes);
    let needs_no_fault = is_application_scenario && context.events.faults.is_empty();
    let coverage = text_if(verdict.totals.faults.is_some() && !needs_no_fault, coverage);
    let (text, figures) = what_happened(context, verdict);
    let mut headline = Headline::new(context.outcome, text);
    headline.explanation = join([figures, caveat, coverage], " ");
    headline
}

/// Returns the text of the headline, and the checker's summary if that is not the text.
fn what_happened(context: &Context<'_>, verdict: &ModelVerdict) -> (String, String) {
    match (headline::main_anomaly(context), verdict.summary.clone()) {
        (None, None) => {
            let text = format!("The {} checker found no violation.", verdict.checker_name());
            (text, String::new())
        }
        (None, Some(summary)) => (summary, String::new()),
        (Some(anomaly), Some(summary)) if is_in_summary(anomaly, verdict.model) => {
            (summary, String::new())
        }
        (Some(_), summary) => (
            headline::what_happened(context),
            summary.unwrap_or_default(),
        ),
    }
}

/// Returns whether the checker's summary counts the records that `anomaly` affected.
fn is_in_summary(anomaly: Anomaly, model: Model) -> bool {
    // A mirror can have the anomalies of an application too, but its summary counts only its own.
    let is_foreign = model == Model::Mirror && anomaly.family() != Some(Family::Mirrors);
    anomaly.has(Property::CountedInSummary) && !is_foreign
}

fn pipeline_metrics(verdict: &ModelVerdict) -> Vec<Fact> {
    let totals = &verdict.totals;
    let noun = match verdict.model {
        Model::Mirror => "records",
        _ => "inputs",
    };
    let mut metrics = vec![
        Fact::new(noun, measured(totals.acked)).note("acknowledged"),
        problem_count("lost", totals.lost_acked),
        problem_count("duplicated", totals.duplicates),
    ];
    let indeterminate = totals.indeterminate.unwrap_or(0);
    metrics.extend(if_nonzero(
        &format!("indeterminate {noun}"),
        indeterminate,
        "checked if stored",
    ));
    for metric in &verdict.metrics {
        let value = match (metric.value, metric.unit) {
            (Some(ms), Unit::Milliseconds) => duration_ms(ms as f64),
            (value, _) => measured(value),
        };
        metrics.push(Fact::new(metric.label, value));
    }
    metrics
}

fn metrics(context: &Context<'_>, verdict: &ModelVerdict) -> Vec<Fact> {
    if context.is_pipeline() {
        return pipeline_metrics(verdict);
    }
    let operations = context.history.operations().count() as u64;
    let mut metrics = vec![
        Fact::new("checker", verdict.checker_name()),
        Fact::new("operations", count(operations)),
    ];
    if verdict.level != Level::Unknown
        && let Ok(serde_json::Value::String(level)) = serde_json::to_value(&verdict.level)
    {
        metrics.push(Fact::new("strongest level not refuted", level));
        let reads = count(verdict.refutable_reads);
        metrics.push(Fact::new("reads that could refute it", reads));
    }
    for (name, number) in verdict.counts.named() {
        let label = count_label(verdict.model, name.trim_end_matches("_count"));
        metrics.extend(label.map(|label| Fact::new(&label.replace('_', " "), count(number))));
    }
    let downtime = verdict.totals.unavailable_ms;
    metrics.extend(downtime.map(|ms| Fact::new("downtime", outage_ms(ms))));
    metrics
}

/// Labels one of Jepsen's counts. Returns `None` if the table of operations already shows it.
fn count_label(model: Model, name: &str) -> Option<&str> {
    Some(match (model, name) {
        (Model::Queue | Model::TotalQueue, "attempt") => "enqueues attempted",
        (Model::Queue | Model::TotalQueue, "acknowledged") => "enqueues acknowledged",
        (Model::TotalQueue, "ok") => "elements dequeued",
        (Model::Set | Model::SetFull, "attempt") => "adds attempted",
        (Model::Set | Model::SetFull, "acknowledged") => "adds acknowledged",
        (Model::Set, "ok") => "elements in the final read",
        (_, "examined") => "operations checked",
        (_, "ok" | "fail" | "info") => return None,
        _ => name,
    })
}

/// The outcomes of the operations that have one name.
#[derive(Default)]
struct OperationStats {
    /// One entry per successful operation.
    latencies_ns: Vec<u64>,
    failed: u64,
    indeterminate: u64,
}

impl OperationStats {
    fn add(&mut self, operation: Operation<'_>) {
        match operation.outcome() {
            Outcome::Ok => self.latencies_ns.extend(operation.latency_ns()),
            Outcome::Fail => self.failed += 1,
            Outcome::Info => self.indeterminate += 1,
        }
    }
}

fn operations(context: &Context<'_>) -> Section {
    let mut by_name: BTreeMap<&str, OperationStats> = BTreeMap::new();
    // In a pipeline, only the operations of the subject are of interest.
    let is_harness = |op: &Operation<'_>| {
        let client = op.invocation.client.as_deref();
        context.is_pipeline() && matches!(client, Some(FEEDER | FINAL_READER))
    };
    for operation in context.history.operations().filter(|op| !is_harness(op)) {
        by_name.entry(operation.f()).or_default().add(operation);
    }
    let header = ["name", "ok", "failed", "indeterminate", "p50", "p99", "max"];
    let columns = if context.has_times() { 7 } else { 4 };
    let mut table = Table::new(&header[..columns]).align_right(1..);
    for (name, stats) in by_name.iter_mut().take(context.max_rows(20)) {
        stats.latencies_ns.sort_unstable();
        let is_event = context.is_pipeline() && member::EVENTS.contains(name);
        let latency = |q| match quantile(&stats.latencies_ns, q) {
            Some(ns) => duration_ms(ns as f64 / 1e6),
            None => NOT_MEASURED.to_owned(),
        };
        // An event takes no time.
        let [p50, p99, max] = [0.5, 0.99, 1.0].map(|q| text_if(!is_event, latency(q)));
        let ok = count(stats.latencies_ns.len() as u64);
        let (failed, indeterminate) = (count(stats.failed), count(stats.indeterminate));
        table.push(row![*name, ok, failed, indeterminate, p50, p99, max]);
    }
    let note = omission_note(by_name.len(), table.rows.len(), "name", "the history");
    Section::new("Operations", vec![table.into(), note])
}

fn faults(context: &Context<'_>) -> Section {
    let faults = &context.events.faults;
    let columns = if context.has_times() { 3 } else { 1 };
    let mut table = Table::new(&["fault", "start", "duration"][..columns]).align_right(1..);
    for fault in faults.iter().take(context.max_rows(10)) {
        let duration = match fault.to_ns {
            Some(to_ns) => elapsed(fault.from_ns, to_ns),
            None => "not healed".to_owned(),
        };
        table.push(row![fault_label(fault), time_link(fault.from_ns), duration]);
    }
    let note = omission_note(faults.len(), table.rows.len(), "fault", "the timeline");
    let blocks = vec![table.into(), note, context.uninjected_faults()];
    Section::new("Faults", blocks)
}
