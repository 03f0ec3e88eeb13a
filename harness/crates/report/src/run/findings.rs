//! Presents the findings of any checker, with their causes and evidence.

use std::collections::BTreeMap;

use maud::html;
use plimsoll_checkers::guarantees::Scope;
use plimsoll_checkers::{
    AnomalySummary, AnyVerdict, Component, Finding, Permitted, Recommendation, Validity,
};

use super::context::{Context, omission_note};
use super::fix;
use crate::document::{Block, Item, Section, Status, Table};
use crate::{row, witness};
use plimsoll_console::numbers::{count, counted, seconds};
use plimsoll_console::text::{join, sentence, text_if};

pub(super) const TITLE: &str = "Findings";

/// The maximum number of examples per anomaly in a text report.
const MAX_EXAMPLES: usize = 5;
const MAX_FIGURES: usize = 50;
const MAX_FIGURES_PER_ANOMALY: usize = 10;
/// The number of violations whose figures are initially expanded.
const EXPANDED_FIGURES: usize = 3;
/// The maximum number of findings per anomaly that a page lists without a figure.
const MAX_LISTED: usize = 100;
const MAX_OP_INDICES: usize = 12;
const FULL_LIST: &str = "--format json";

pub(super) fn section(context: &Context<'_>) -> Section {
    let (mut found, absent): (Vec<_>, Vec<_>) =
        context.anomalies.iter().partition(|kind| kind.found > 0);
    found.sort_by_key(|kind| kind.violations == 0);
    let mut blocks = if context.is_page() {
        with_figures(context, &found)
    } else {
        as_text(context, &found)
    };
    if !absent.is_empty() {
        blocks.push(absent_anomalies(context, &absent));
    }
    Section::new(TITLE, blocks)
}

fn absent_anomalies(context: &Context<'_>, absent: &[&AnomalySummary]) -> Block {
    let (status, caveat) = match context.verdict.valid() {
        Validity::Unknown => (Status::Unknown, ", but the run is inconclusive"),
        _ => (Status::Valid, ""),
    };
    let noun = if absent.len() < context.anomalies.len() {
        "other check"
    } else {
        "check"
    };
    let checks = counted(absent.len() as u64, noun);
    let title = format!("{checks} found no anomaly{caveat}.");
    if !context.is_page() {
        return Block::Paragraph(title);
    }
    let entries = absent
        .iter()
        .map(|kind| [kind.anomaly.name(), &kind.definition]);
    let items = entries.map(|entry| Item::new(status, entry.join(": ")));
    Block::Details(Section::new(&title, vec![Block::List(items.collect())]))
}

fn heading(context: &Context<'_>, kind: &AnomalySummary) -> Block {
    let is_permitted = context.verdict.permitted().contains(&kind.anomaly);
    let (status, label, number) = match kind.violations {
        0 if is_permitted => {
            let (status, label) = not_a_violation(context, &context.findings_of(kind.anomaly));
            (status, label, kind.found)
        }
        0 => (Some(Status::Unknown), "Inconclusive", kind.found),
        violations => (Some(Status::Invalid), "Violation", violations),
    };
    let text = format!("{label}: {} ({})", kind.anomaly, count(number));
    Block::Heading(Item { status, text })
}

/// Returns the icon and the label of `findings` that the verdict does not count as violations. That
/// does not always mean that the settings permit them.
fn not_a_violation(context: &Context<'_>, findings: &[&Finding]) -> (Option<Status>, &'static str) {
    if context.verdict.harness_failure().is_some() {
        (Some(Status::Unknown), "Unreliable")
    } else if are_consequences(findings) {
        (None, "Consequence")
    } else {
        (Some(Status::Permitted), "Permitted")
    }
}

/// Returns whether all `findings` only follow from a loss, which is permitted or forbidden by itself.
pub(super) fn are_consequences(findings: &[&Finding]) -> bool {
    !findings.is_empty() && findings.iter().all(|found| found.scope == Scope::Lost)
}

fn as_text(context: &Context<'_>, found: &[&AnomalySummary]) -> Vec<Block> {
    let mut blocks = Vec::new();
    // The anomalies that are not violations, grouped by their label and reason.
    let mut permitted: Vec<((&str, String), Vec<String>)> = Vec::new();
    for kind in found {
        let findings = context.findings_of(kind.anomaly).into_iter();
        let (allowed, violations): (Vec<_>, Vec<_>) =
            findings.partition(|found| found.is_permitted());
        if kind.violations > 0 || !violations.is_empty() {
            blocks.extend(examples(context, kind, &violations));
        }
        if context.verdict.permitted().contains(&kind.anomaly) {
            let undecided = violations
                .iter()
                .filter(|finding| finding.permitted == Permitted::Undecided)
                .count() as u64;
            let name = format!(
                "{} ({})",
                kind.anomaly,
                count(kind.found - kind.violations - undecided)
            );
            let (_, label) = not_a_violation(context, &allowed);
            let reason = [why_permitted(context, &allowed), fixes(context, &allowed)];
            let group = (label, join(reason, " "));
            match permitted.iter_mut().find(|(other, _)| *other == group) {
                Some((_, names)) => names.push(name),
                None => permitted.push((group, vec![name])),
            }
        }
    }
    for ((label, reason), names) in permitted {
        let text = format!("{label}: {}. {reason}", names.join(", "));
        blocks.push(Block::Paragraph(text));
    }
    blocks
}

fn examples(context: &Context<'_>, kind: &AnomalySummary, violations: &[&Finding]) -> Vec<Block> {
    let mut blocks = vec![
        heading(context, kind),
        Block::Paragraph(sentence(&kind.definition)),
    ];
    blocks.extend(component_lines(violations).into_iter().map(Block::Note));
    blocks.push(Block::Paragraph(fixes(context, violations)));
    let shown = &violations[..violations.len().min(MAX_EXAMPLES)];
    for found in shown {
        // The messages of models and custom checkers need their key and operations as context.
        if matches!(context.verdict, AnyVerdict::Model(_)) && !context.is_pipeline() {
            blocks.push(Block::List(vec![message(found).into()]));
            blocks.extend(witness::blocks(context.history, &[], found, false));
        } else {
            blocks.push(Block::List(vec![message_with_ops(found).into()]));
        }
    }
    let total = kind.violations as usize;
    blocks.push(omission_note(total, shown.len(), "finding", FULL_LIST));
    blocks
}

fn with_figures(context: &Context<'_>, found: &[&AnomalySummary]) -> Vec<Block> {
    let mut blocks = Vec::new();
    if !found.is_empty() {
        let is_log = matches!(context.verdict, AnyVerdict::Log(_));
        blocks.push(witness::legend(is_log || context.is_pipeline()));
    }
    let mut figures = 0;
    for kind in found {
        let findings = context.findings_of(kind.anomaly);
        let budget = MAX_FIGURES_PER_ANOMALY.min(MAX_FIGURES - figures);
        let (drawn, rest) = findings.split_at(budget.min(findings.len()));
        let mut evidence = Vec::new();
        for finding in drawn {
            figures += 1;
            evidence.push(figure(context, finding, figures));
        }
        let listed = &rest[..rest.len().min(MAX_LISTED)];
        let items = listed.iter().map(|found| message_with_ops(found).into());
        let title = format!("{} more without a figure", listed.len());
        let shown = drawn.len() + listed.len();
        evidence.extend([
            Block::Details(Section::new(&title, vec![Block::List(items.collect())])),
            omission_note(kind.found as usize, shown, "finding", FULL_LIST),
        ]);
        blocks.push(heading(context, kind));
        blocks.push(Block::Paragraph(sentence(&kind.definition)));
        blocks.push(Block::Paragraph(fixes(context, &findings)));
        if kind.violations > 0 {
            blocks.extend(evidence);
        } else {
            blocks.push(Block::Note(why_permitted(context, &findings)));
            blocks.push(Block::Details(Section::new("Evidence", evidence)));
        }
    }
    blocks
}

fn figure(context: &Context<'_>, found: &Finding, number: usize) -> Block {
    let evidence = witness::blocks(context.history, &context.events.faults, found, true);
    let (_, label) = not_a_violation(context, &[found]);
    Block::Figure(html! {
        details.finding id={ "finding-" (number) } open[number <= EXPANDED_FIGURES] {
            summary { (message(found)) }
            p.cap { @if found.is_permitted() { (label) ". " } (component_lines(&[found]).concat()) }
            @for block in evidence { (block) }
        }
    })
}

/// Returns the message of `found`, with its key if the message does not name that.
pub(super) fn message(found: &Finding) -> String {
    let key = &found.key;
    // A key that is only a number could be mistaken for a value in the message.
    let needs_key = !found.message.contains(key) || key.parse::<i64>().is_ok();
    text_if(needs_key, format!("Key {key}: ")) + &found.message
}

fn message_with_ops(found: &Finding) -> String {
    let ops = &found.ops;
    let indices = join(ops.iter().take(MAX_OP_INDICES).map(u64::to_string), ", ");
    let omitted = ops.len().saturating_sub(MAX_OP_INDICES);
    let more = text_if(omitted > 0, format!(" and {omitted} more"));
    message(found) + &text_if(!ops.is_empty(), format!(" (ops {indices}{more})"))
}

/// Returns the distinct recommendations of `findings`, except for the one in the headline.
fn fixes(context: &Context<'_>, findings: &[&Finding]) -> String {
    let in_headline = fix::recommendation(context);
    let mut distinct = Vec::new();
    for finding in findings {
        // The consequence of a loss has the fix of that loss.
        if finding.scope == Scope::Lost || fix::is_covered(finding, in_headline) {
            continue;
        }
        match finding.recommendation {
            // The bugs of an application have a section of their own.
            None | Some(Recommendation::FixApplication { .. }) => {}
            Some(recommendation) if distinct.contains(&recommendation) => {}
            Some(recommendation) => distinct.push(recommendation),
        }
    }
    let sentences = join(distinct.iter().map(Recommendation::to_string), " ");
    text_if(!distinct.is_empty(), format!("Fix: {sentences}"))
}

/// Explains why `findings` are permitted.
fn why_permitted(context: &Context<'_>, findings: &[&Finding]) -> String {
    let Some(reason) = findings.first().and_then(|found| found.reason.as_ref()) else {
        return String::new();
    };
    if !context.losses.ranges.is_empty() && are_consequences(findings) {
        return "This follows from the lost records.".to_owned();
    }
    let is_shared = findings
        .iter()
        .all(|finding| finding.reason.as_ref() == Some(reason));
    let reason = if is_shared {
        reason_sentence(reason)
    } else {
        format!("For example: {}.", reason.trim_end_matches('.'))
    };
    let components = by_component(findings).into_keys().map(Component::name);
    let components = join(components, ", ");
    format!("{reason} Component: {components}.")
}

/// Formats the reason for which a finding is permitted.
pub(super) fn reason_sentence(reason: &str) -> String {
    // An observed cause is in complete sentences, and may begin with the name of a node.
    if reason.ends_with('.') {
        reason.to_owned()
    } else {
        sentence(reason)
    }
}

/// Returns the first evidence and the number of findings for each responsible component.
fn by_component<'a>(findings: &[&'a Finding]) -> BTreeMap<Component, (&'a str, usize)> {
    let mut groups = BTreeMap::new();
    for Finding { cause, .. } in findings {
        let (_, count) = groups
            .entry(cause.component)
            .or_insert((cause.evidence.as_str(), 0));
        *count += 1;
    }
    groups
}

/// Returns a line for each component that is responsible for some of `findings`.
pub(super) fn component_lines(findings: &[&Finding]) -> Vec<String> {
    let total = findings.len();
    let line = |(component, (evidence, number)): (Component, (&str, usize))| {
        let share = text_if(number < total, format!(" ({number} of {total})"));
        format!("Component: {}{share}. {evidence}", component.name())
    };
    by_component(findings).into_iter().map(line).collect()
}

/// Returns the contents of `findings.csv`.
pub(super) fn csv_table(context: &Context<'_>) -> Table {
    let header = "anomaly,key,at_s,permitted,component,ops,message";
    let mut table = Table::new(&Vec::from_iter(header.split(',')));
    for found in context.findings.iter() {
        table.push(row![
            found.anomaly.name(),
            &found.key,
            text_if(context.has_times(), seconds(found.time_ns)),
            found.is_permitted().to_string(),
            found.cause.component.name(),
            join(found.ops.iter().map(u64::to_string), " "),
            &found.message,
        ]);
    }
    table
}
