//! Lists the steps that a scenario completed, with the evidence for each fault and operation.

use plimsoll_checkers::FaultWindow;
use plimsoll_checkers::history::events::{FaultPlan, StepDone, StepOutcome};

use super::context::{Context, Medium, omission_note, time_link};
use crate::document::{Block, NarrowLayout, Section, Table};
use crate::events::fault_label;
use crate::row;
use plimsoll_console::numbers::{duration_ms, elapsed, timestamp};
use plimsoll_console::text::{join, text_if};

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
    let steps = context.events.all::<StepDone>();
    let mut rows =
        Vec::from_iter(steps.filter_map(|(time_ns, step)| describe(context, time_ns, step)));
    // A step is recorded when it ends, and an operation can outlast the steps that follow it.
    rows.sort_by_key(|row| row.time_ns);
    let is_brief = context.medium == Medium::Terminal;
    rows.retain(|row| row.is_disruptive || !is_brief);
    let limit = if is_brief {
        TERMINAL_STEPS_MAX
    } else {
        STEPS_MAX
    };
    let note = omission_note(rows.len(), limit, "step", "the history");
    rows.truncate(limit);
    let body = if is_brief {
        Block::List(rows.iter().map(|row| line(row).into()).collect())
    } else {
        table(rows).into()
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
fn describe(context: &Context<'_>, end_ns: u64, step: StepDone) -> Option<StepRow> {
    let window = |id: u64| context.events.faults.iter().find(|fault| fault.id == id);
    let began_ns = |ms: u64| end_ns.saturating_sub(ms.saturating_mul(1_000_000));
    let is_operation = matches!(step.outcome, StepOutcome::Operated { .. });
    let mut row = StepRow {
        number: step.step,
        time_ns: end_ns,
        ..StepRow::default()
    };
    match step.outcome {
        StepOutcome::Injected {
            inject: FaultPlan { id, .. },
        }
        | StepOutcome::Operated { fault: id, .. } => {
            let fault = window(id)?;
            (row.time_ns, row.action, row.is_disruptive) =
                (fault.from_ns, fault_label(fault), true);
            row.result = fault_result(context, fault, is_operation);
        }
        StepOutcome::Skipped { operation, skipped } => {
            (row.action, row.is_disruptive) = (operation, true);
            row.result = format!("skipped, because {skipped}");
        }
        StepOutcome::Healed { heal } => {
            let labels = heal.into_iter().filter_map(window).map(fault_label);
            row.action = format!("heal {}", join(labels, "; "));
        }
        StepOutcome::Assigned { assign } => {
            let each = assign.iter().map(|(name, node)| format!("{name} = {node}"));
            row.action = format!("assign {}", join(each, ", "));
        }
        StepOutcome::Waited {
            waited_for,
            waited_ms,
            timed_out,
            is_ruled_out,
            ..
        } => {
            (row.time_ns, row.action) = (began_ns(waited_ms), format!("wait for {waited_for}"));
            row.result = match timed_out {
                Some(state) if is_ruled_out => format!("skipped, because {state}"),
                timed_out => wait_result(waited_ms, timed_out),
            };
        }
        StepOutcome::Slept { slept_ms } => {
            (row.time_ns, row.action) = (began_ns(slept_ms), "sleep".to_owned());
            row.result = wait_result(slept_ms, None);
        }
        StepOutcome::Other(_) => return None,
    }
    Some(row)
}

fn wait_result(ms: u64, timed_out: Option<String>) -> String {
    let took = duration_ms(ms as f64);
    match timed_out {
        Some(state) => format!("timed out after {took}: {state}"),
        None => format!("took {took}"),
    }
}

fn fault_result(context: &Context<'_>, fault: &FaultWindow, is_operation: bool) -> String {
    let proof = fault.injection.proof.as_str();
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
