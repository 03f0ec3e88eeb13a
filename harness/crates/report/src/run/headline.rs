//! The parts of the headline and summary that all workloads share.

use maud::html;
use plimsoll_checkers::{AnomalySummary, AnyVerdict, Component, Validity, missing_features};

use super::context::{Context, Medium};
use super::environment::facts;
use crate::document::{Block, Document, Fact, Headline, Section};
use crate::numbers::{count, duration_ms};
use crate::scenario;
use crate::text::{join, sentence, text_if};

/// The number of characters to keep at each end of a cause, which may quote a long command.
const CAUSE_HEAD_CHARS: usize = 100;
const CAUSE_TAIL_CHARS: usize = 180;

/// Returns the headline of a run in which the harness failed before any client operation.
pub(super) fn failed_start(context: &Context<'_>) -> Option<Headline> {
    let cause = context.verdict.harness_failure()?;
    // A history that was checked as a stream has totals but no client operations.
    let attempted = context.verdict.totals().attempted;
    if attempted > Some(0) || context.history.operations().next().is_some() {
        return None;
    }
    let (text, cause) = match &context.meta.start_failure {
        Some(cause) => ("The cluster did not start.", cause.as_str()),
        None => ("The run did not start.", cause),
    };
    let mut cause: Vec<char> = cause.chars().collect();
    let middle = CAUSE_HEAD_CHARS..cause.len().saturating_sub(CAUSE_TAIL_CHARS);
    if !middle.is_empty() {
        cause.splice(middle, " ... ".chars());
    }
    Some(Headline {
        explanation: sentence(&format!("Cause: {}", String::from_iter(cause))),
        ..Headline::new(context.outcome, text)
    })
}

pub(super) fn unknown(context: &Context<'_>) -> Headline {
    let reason = context.verdict.reason().unwrap_or("unknown");
    Headline {
        explanation: sentence(&format!("Reason: {reason}")),
        ..Headline::new(context.outcome, "The run is inconclusive.")
    }
}

/// Returns a headline that lists the violations after `prefix`, and quotes the first one.
pub(super) fn invalid(context: &Context<'_>, prefix: &str) -> Headline {
    let violations = violation_list(context.anomalies.iter());
    let first = context.findings.iter().find(|found| !found.is_permitted());
    Headline {
        explanation: first.map(|found| found.message.clone()).unwrap_or_default(),
        ..Headline::new(context.outcome, format!("{prefix}: {violations}."))
    }
}

/// Formats the violated anomalies as "lost-write (3), duplicate (1)".
pub(super) fn violation_list<'a>(anomalies: impl Iterator<Item = &'a AnomalySummary>) -> String {
    let violated = anomalies.filter(|kind| kind.violations > 0);
    let entries = violated.map(|kind| format!("{} ({})", kind.anomaly, count(kind.violations)));
    join(entries, ", ")
}

/// Returns the component that is responsible for every violation, if there is one.
pub(super) fn responsible_component(context: &Context<'_>) -> Option<Component> {
    let mut components = context
        .findings
        .iter()
        .filter(|found| {
            !found.is_permitted() && context.verdict.violations().contains(&found.anomaly)
        })
        .map(|found| found.cause.component);
    let first = components.next()?;
    (first != Component::Unknown && components.all(|other| other == first)).then_some(first)
}

/// Returns a sentence that limits what the verdict shows, or an empty one.
fn caveat(context: &Context<'_>) -> String {
    let has_random_faults = context
        .history
        .header()
        .is_some_and(|header| header.fault_goal.is_some());
    match (context.verdict.valid(), context.verdict) {
        (Validity::Valid, _) if has_random_faults => {
            let kinds = join(
                context
                    .uninjected()
                    .iter()
                    .map(|uninjected| &uninjected.fault),
                ", ",
            );
            text_if(
                !kinds.is_empty(),
                format!("These faults did not run: {kinds}."),
            )
        }
        // An unknown verdict has this among its reasons, and a pipeline's among its notes.
        (Validity::Invalid, AnyVerdict::Log(_)) => {
            sentence(&missing_features(context.history).unwrap_or_default())
        }
        _ => String::new(),
    }
}

/// Adds an early stop, a caveat, an enabled bug, the scenario, the settings and the replay command.
pub(super) fn add_run_details(document: &mut Document, context: &Context<'_>) {
    let Context { verdict, meta, .. } = context;
    let headline = &mut document.headline;
    if let Some(stopped) = verdict.stopped() {
        if !verdict.reason().unwrap_or("").contains(stopped) {
            headline.explanation = join([&sentence(stopped), &headline.explanation], " ");
        }
    }
    headline.explanation = join([&headline.explanation, &caveat(context)], " ");
    let workload = match verdict {
        AnyVerdict::Log(_) => "workload log".to_owned(),
        AnyVerdict::KeyValue(store) => format!("workload {}", store.model.name()),
        AnyVerdict::Model(model) if context.is_pipeline() => {
            format!("workload {}", model.checker_name())
        }
        AnyVerdict::Model(model) => format!("checker {}", model.checker_name()),
    };
    let mut parts = vec!["plimsoll".to_owned(), workload, meta.header.system.clone()];
    parts.extend(meta.time_limit_ms.map(|ms| duration_ms(ms as f64)));
    parts.extend(meta.header.started_utc.clone());
    headline.context = join(parts, ", ");

    document.summary.splice(..0, setup_notes(context));
    if context.medium != Medium::Terminal {
        let replay = verdict.replay().unwrap_or("").to_owned();
        let replay = Block::Command("Repeat".to_owned(), replay);
        document.summary.extend([settings(context), replay]);
    }
}

fn setup_notes(context: &Context<'_>) -> Vec<Block> {
    let mut notes = Vec::new();
    if let Some(bug) = context.meta.setup().bug {
        let text = format!("A known bug was enabled with --bug {bug}.");
        notes.push(Block::Paragraph(text));
    }
    if let Some(scenario) = &context.meta.header.scenario {
        let title = sentence(&format!("Scenario: {}", scenario.title.trim()));
        let expected = scenario.expect.trim();
        let expected = text_if(!expected.is_empty(), format!("Expected: {expected}"));
        notes.extend([Block::Heading(title.into()), Block::Note(expected)]);
        if let AnyVerdict::Log(verdict) = context.verdict {
            notes.push(Block::List(Vec::from_iter(scenario::result(
                scenario, verdict,
            ))));
        }
    }
    notes
}

/// Lists the settings. A page collapses those that have their default value.
fn settings(context: &Context<'_>) -> Block {
    let meta = context.meta;
    let all = Block::Settings(facts(&meta.header.settings));
    if !context.is_page() {
        return all;
    }
    let mut changed = facts(&meta.header.settings);
    changed.retain(|setting| meta.header.settings_changed.contains(&setting.name));
    if matches!(context.verdict, AnyVerdict::Log(log) if log.guarantees.strict) {
        changed.push(Fact::new("strict", "every loss is a violation"));
    }
    let all = Section::new(
        &format!("All {} settings", meta.header.settings.len()),
        vec![all],
    );
    Block::Figure(html! { div.settings { (Block::Settings(changed)) (Block::Details(all)) } })
}
