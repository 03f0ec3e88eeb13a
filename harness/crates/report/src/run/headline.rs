//! The parts of the headline and summary that all workloads share.

use maud::html;
use plimsoll_checkers::{AnomalySummary, AnyVerdict, Component, Validity, missing_features};

use super::context::{Context, Medium};
use super::environment::facts;
use super::{cause, fix, outage, system};
use crate::document::{Block, Document, Fact, Headline, Section};
use crate::numbers::{count, duration_ms};
use crate::outcome::{Effect, Outcome};
use crate::scenario;
use crate::text::{join, sentence, text_if};

/// The number of anomalies that a headline names.
const MAX_NAMED_ANOMALIES: usize = 2;

/// Returns a headline that names the violations after `prefix`.
pub(super) fn forbidden(context: &Context<'_>, prefix: &str) -> Headline {
    let violations = violation_list(context.anomalies.iter());
    Headline::new(context.outcome, format!("{prefix}: {violations}."))
}

/// Formats the violated anomalies as "lost-write (3), duplicate (1)".
pub(super) fn violation_list<'a>(anomalies: impl Iterator<Item = &'a AnomalySummary>) -> String {
    short_list(anomalies.map(|kind| (kind, kind.violations)))
}

/// Formats the permitted anomalies in the same way.
pub(super) fn permitted_list(context: &Context<'_>) -> String {
    let permitted = context.verdict.permitted();
    let anomalies = context.anomalies.iter();
    let anomalies = anomalies.filter(|kind| permitted.contains(&kind.anomaly));
    short_list(anomalies.map(|kind| (kind, kind.found)))
}

/// Names the first anomalies that have any findings, and counts the others.
fn short_list<'a>(counts: impl Iterator<Item = (&'a AnomalySummary, u64)>) -> String {
    let found = counts.filter(|(_, number)| *number > 0);
    let entries = found.map(|(kind, number)| format!("{} ({})", kind.anomaly, count(number)));
    let entries = Vec::from_iter(entries);
    let others = entries.len().saturating_sub(MAX_NAMED_ANOMALIES);
    let named = join(entries.iter().take(MAX_NAMED_ANOMALIES), ", ");
    named + &text_if(others > 0, format!(" and {others} more"))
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
        // An inconclusive run has this among its reasons, and a pipeline's among its notes.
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

/// Leads with how far the run got. What it showed until then only qualifies that.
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
    headline.explanation = join([&headline.explanation, &caveat(context)], " ");
    headline.system = system::tested(context).to_string();
    let workload = match verdict {
        AnyVerdict::Log(_) => "workload log".to_owned(),
        AnyVerdict::KeyValue(store) => format!("workload {}", store.model.name()),
        AnyVerdict::Model(model) if context.is_pipeline() => {
            format!("workload {}", model.checker_name())
        }
        AnyVerdict::Model(model) => format!("checker {}", model.checker_name()),
    };
    let mut parts = vec!["plimsoll".to_owned(), workload];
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
