//! Lists the steps that a scenario completed, with the evidence for each fault and operation.

use plimsoll_checkers::FaultWindow;
use serde_json::Value as Json;

use super::context::{Context, Medium, omission_note, time_link};
use crate::document::{Block, NarrowLayout, Section, Table};
use crate::events::fault_label;
use crate::numbers::{duration_ms, elapsed, timestamp};
use crate::row;
use crate::text::{join, text_if};

const TERMINAL_STEPS_MAX: usize = 16;
const STEPS_MAX: usize = 400;

#[derive(Default)]
struct StepRow {
    number: String,
    time_ns: u64,
    action: String,
    result: String,
    /// Whether the step injected a fault or performed an operation.
    is_disruptive: bool,
}

/// Builds the section, which is empty unless the run had a scenario with steps. The terminal shows
/// only faults and operations.
pub(super) fn section(context: &Context<'_>) -> Section {
    let steps = context.events.named("step");
    let mut rows =
        Vec::from_iter(steps.filter_map(|(time_ns, step)| describe(context, time_ns, step)));
    let is_brief = context.medium == Medium::Terminal;
    rows.retain(|row| row.is_disruptive || !is_brief);
    let limit = if is_brief {
        TERMINAL_STEPS_MAX
    } else {
        STEPS_MAX
    };
    let note = omission_note(rows.len(), limit, "step", "the history");
    rows.truncate(limit);
    let body = match is_brief {
        true => Block::List(rows.iter().map(|row| line(row).into()).collect()),
        false => table(rows).into(),
    };
    Section::new("Scenario steps", vec![body, note])
}

fn line(row: &StepRow) -> String {
    let text = join([&row.action, &row.result], ": ");
    format!("At {}, {text}", timestamp(row.time_ns))
}

fn table(rows: Vec<StepRow>) -> Table {
    let mut table = Table::new(&["step", "start", "action", "result"]).align_right(1..2);
    table.narrow_layout = NarrowLayout::Inline;
    for step in rows {
        let start = time_link(step.time_ns);
        table.push(row![step.number, start, step.action, step.result]);
    }
    table
}

/// Describes the history line of a step, which is written when the step completes.
fn describe(context: &Context<'_>, end_ns: u64, step: &Json) -> Option<StepRow> {
    let window = |id: &Json| context.events.faults.iter().find(|fault| *id == fault.id);
    let mut row = StepRow {
        number: step["step"].as_str()?.to_owned(),
        time_ns: end_ns,
        ..StepRow::default()
    };
    if let Some(id) = step.get("fault").or(step["inject"].get("id")) {
        let fault = window(id)?;
        (row.time_ns, row.action, row.is_disruptive) = (fault.from_ns, fault_label(fault), true);
        row.result = fault_result(context, fault, step.get("operation").is_some());
    } else if let Some(reason) = step["skipped"].as_str() {
        step["operation"].as_str()?.clone_into(&mut row.action);
        (row.result, row.is_disruptive) = (format!("skipped, because {reason}"), true);
    } else if let Some(ids) = step["heal"].as_array() {
        let labels = ids.iter().filter_map(window).map(fault_label);
        row.action = format!("heal {}", join(labels, "; "));
    } else if let Some(roles) = step["assign"].as_object() {
        let each = roles
            .iter()
            .filter_map(|(name, node)| Some(format!("{name} = {}", node.as_str()?)));
        row.action = format!("assign {}", join(each, ", "));
    } else {
        let ms = step["waited_ms"].as_u64().or(step["slept_ms"].as_u64())?;
        row.time_ns = end_ns.saturating_sub(ms.saturating_mul(1_000_000));
        row.action = step["waited_for"]
            .as_str()
            .map_or("sleep".to_owned(), |goal| format!("wait for {goal}"));
        let took = duration_ms(ms as f64);
        row.result = match step["timed_out"].as_str() {
            Some(state) => format!("timed out after {took}: {state}"),
            None => format!("took {took}"),
        };
    }
    Some(row)
}

/// Returns what the nemesis observed when it verified `fault`.
pub(super) fn evidence<'c>(context: &'c Context<'_>, fault: &'c FaultWindow) -> &'c str {
    let mut lines = context.events.named(&fault.fault).map(|(_, value)| value);
    let installed = lines.find(|value| value["id"] == fault.id && value["phase"] == "installed");
    installed
        .and_then(|value| value["proof"].as_str())
        .unwrap_or_default()
}

fn fault_result(context: &Context<'_>, fault: &FaultWindow, is_operation: bool) -> String {
    let proof = evidence(context, fault);
    let duration = match fault.to_ns.map(|to_ns| elapsed(fault.from_ns, to_ns)) {
        None => String::new(),
        Some(time) if is_operation => format!("took {time}"),
        Some(time) if fault.description.stops_node() => format!("lasted {time} with the restart"),
        Some(time) => format!("lasted {time}"),
    };
    // The evidence for an ordinary fault would clutter the terminal.
    let proof = text_if(is_operation || context.medium != Medium::Terminal, proof);
    join([proof, duration], "; ")
}
