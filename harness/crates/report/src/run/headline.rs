//! The parts of the headline and summary that all workloads share.

use maud::html;
use plimsoll_checkers::models::Model;
use plimsoll_checkers::{Anomaly, AnyVerdict, Component, Validity, missing_features};

use super::context::{Context, Medium};
use super::environment::facts;
use super::{cause, findings, fix, outage, system};
use crate::document::{Block, Document, Fact, Headline, Section};
use crate::outcome::{Effect, Outcome};
use crate::scenario;
use plimsoll_console::numbers::{count, counted, duration_ms};
use plimsoll_console::text::{join, sentence, text_if};

/// Returns the anomaly that the result is about. It is the one that `Cause` has an example of.
pub(super) fn main_anomaly(context: &Context<'_>) -> Option<Anomaly> {
    if let Some(finding) = context.main_findings().first() {
        return Some(finding.anomaly);
    }
    let found = match context.verdict.violations() {
        [] => context.verdict.permitted(),
        violations => violations,
    };
    let found = found.iter().copied();
    found.min_by_key(|anomaly| Effect::of(*anomaly))
}

/// Says in words what the main anomaly is. It is empty if the run has none.
pub(super) fn what_happened(context: &Context<'_>) -> String {
    let Some(anomaly) = main_anomaly(context) else {
        return String::new();
    };
    let mut anomalies = context.anomalies.iter();
    let Some(kind) = anomalies.find(|kind| kind.anomaly == anomaly) else {
        return anomaly.description().unwrap_or_default().to_owned();
    };
    match anomaly.description() {
        // All that is known about a custom anomaly is its name.
        None => format!("A custom checker found {anomaly} ({}).", count(kind.found)),
        Some(description) if kind.definition.is_empty() => description.to_owned(),
        Some(_) => sentence(&kind.definition),
    }
}

/// Names the component that is responsible for every violation. It is empty if there is none.
pub(super) fn responsibility(context: &Context<'_>) -> String {
    let is_mirror =
        matches!(context.verdict, AnyVerdict::Model(verdict) if verdict.model == Model::Mirror);
    match responsible_component(context) {
        Some(Component::Application) if is_mirror => "The mirror is responsible.".to_owned(),
        Some(component) => format!("The {} is responsible.", component.name()),
        None => String::new(),
    }
}

/// Returns a headline whose `text` is about the main violation. Its explanation counts the others.
pub(super) fn forbidden(context: &Context<'_>, text: String) -> Headline {
    let others = context.verdict.violations().len().saturating_sub(1) as u64;
    let pointer = format!(
        "The section \"{}\" has {} of violation.",
        findings::TITLE,
        counted(others, "more kind")
    );
    Headline {
        explanation: text_if(others > 0, pointer),
        ..Headline::new(context.outcome, text)
    }
}

/// Returns the component that is responsible for every violation, if there is one. What only `--strict`
/// forbids does not count beside another violation.
pub(super) fn responsible_component(context: &Context<'_>) -> Option<Component> {
    let fails_only_strict = context.fails_only_strict();
    let mut components = context
        .findings
        .iter()
        .filter(|found| fails_only_strict || !found.is_due_to_strict)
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
        // Only a log with a violation needs the missing features here. An inconclusive run lists
        // them among its reasons, and a pipeline among its notes.
        (Validity::Invalid, AnyVerdict::Log(_)) => {
            sentence(&missing_features(context.history).unwrap_or_default())
        }
        _ => String::new(),
    }
}

/// Completes the `headline` that a workload made from its verdict.
fn conclude(mut headline: Headline, context: &Context<'_>) -> Headline {
    let stopped = sentence(context.verdict.stopped().unwrap_or_default());
    let stall = context.stalls.main();
    if context.outcome == Outcome::Incomplete {
        return interrupted(headline, context, stopped);
    }
    if let (Outcome::Permitted(Effect::Outage), Some(stall)) = (context.outcome, stall) {
        return Headline {
            explanation: join([&stopped, &headline.text, &headline.explanation], " "),
            ..outage::headline(context, stall)
        };
    }
    if context.outcome.effect().is_some() {
        if headline.cause.is_empty() {
            headline.cause = cause::of_findings(context);
        }
        fix::add(&mut headline, context);
    }
    let stall = stall.map(outage::describe).unwrap_or_default();
    headline.explanation = join([&stopped, &stall, &headline.explanation], " ");
    headline
}

/// Returns the headline of an interrupted run. Its text says when the run stopped, and the result
/// `so_far` moves to the explanation and the cause.
fn interrupted(so_far: Headline, context: &Context<'_>, stopped: String) -> Headline {
    let (shown, not_tested) = if context.verdict.valid() == Validity::Valid {
        (format!("Up to that point: {}", so_far.text), String::new())
    } else {
        (String::new(), so_far.cause)
    };
    let cause = "Ctrl-C, another signal or --stop-on-violation ended the run early.";
    Headline {
        explanation: join([shown, so_far.explanation], " "),
        cause: join([cause, not_tested.as_str()], " "),
        fix: "Repeat the run, and let it finish.".to_owned(),
        ..Headline::new(context.outcome, stopped)
    }
}

/// Adds what is the same for every workload: the cause, the fix, the system, the scenario, the settings
/// and the command that repeats the run.
pub(super) fn complete(document: &mut Document, context: &Context<'_>) {
    let Context { verdict, meta, .. } = context;
    document.headline = conclude(std::mem::take(&mut document.headline), context);
    let headline = &mut document.headline;
    // The reader needs to know which failure was tested before the cause makes sense.
    let scenario = meta.header.scenario.as_ref();
    let title = scenario.map(|scenario| sentence(&format!("Scenario: {}", scenario.title.trim())));
    let sentences = [
        title.unwrap_or_default(),
        std::mem::take(&mut headline.explanation),
        caveat(context),
    ];
    headline.explanation = join(sentences, " ");
    let system = system::tested(context);
    headline.system = system.to_string();
    let workload = match verdict {
        AnyVerdict::Log(_) => "workload log".to_owned(),
        AnyVerdict::KeyValue(store) => format!("workload {}", store.model.name()),
        AnyVerdict::Model(model) if context.is_pipeline() => {
            format!("workload {}", model.checker_name())
        }
        AnyVerdict::Model(model) => format!("checker {}", model.checker_name()),
    };
    let mut parts = vec![
        "plimsoll".to_owned(),
        text_if(system.has_built_in_broker(), "built-in broker (not Kafka)"),
        workload,
    ];
    parts.extend(meta.time_limit_ms.map(|ms| duration_ms(ms as f64)));
    parts.extend(meta.header.started_utc.clone());
    headline.context = join(parts, ", ");

    document.summary.splice(..0, scenario_notes(context));
    if context.medium != Medium::Terminal {
        let command = verdict.replay().unwrap_or("").to_owned();
        let repeat = Block::Command("Repeat".to_owned(), command);
        document.summary.extend([settings(context), repeat]);
    }
}

fn scenario_notes(context: &Context<'_>) -> Vec<Block> {
    let mut notes = Vec::new();
    if let Some(scenario) = &context.meta.header.scenario {
        let expected = scenario.expect.trim();
        let expected = text_if(!expected.is_empty(), format!("Expected: {expected}"));
        notes.push(Block::Note(expected));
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
