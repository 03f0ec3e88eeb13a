//! States the verdict on a log in a sentence or two.

use std::collections::BTreeSet;

use plimsoll_checkers::guarantees::{Flush, Replication, Scope};
use plimsoll_checkers::other_topics::is_watched;
use plimsoll_checkers::{
    Anomaly, LogVerdict, LossCause, Measures, Permitted, Property, Reason, Validity, log_anomalies,
};

use super::{at_risk, changes, loss_cause, other_topics};
use crate::document::Headline;
use crate::figures::{DowntimeFigure, LossFigure};
use crate::outcome::{Effect, Outcome};
use crate::run::context::Context;
use crate::run::headline::{forbidden, main_anomaly, responsibility, what_happened};
use crate::run::inconclusive;
use plimsoll_console::numbers::{count, counted, duration_ms, outage_ms};
use plimsoll_console::text::{and_list, join, text_if, was_or_were};

const PROBE_NOT_CHECKED: &str = "The watch could not check whether the probe topic lost records.";

pub(super) fn headline(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    let measures = &verdict.measures;
    let mut headline = match verdict.valid() {
        Validity::Unknown => without_conclusion(context, verdict),
        Validity::Invalid => with_violation(context, verdict),
        Validity::Valid => without_violation(context, verdict),
    };
    if loss_cause::is_the_result(context, verdict) {
        headline.cause = loss_cause::describe(context, verdict);
    }
    other_topics::lead(&mut headline, context, verdict);
    // Without a loss, the narrative says what the run tested.
    let has_narrative = measures.lost.is_empty() && verdict.valid() != Validity::Unknown;
    let unread = counted(measures.removed.unread, "record");
    let caveat = format!("{unread} could not be verified because of retention or compaction.");
    let sentences = [
        std::mem::take(&mut headline.explanation),
        other_topics::summary(verdict),
        text_if(has_narrative, &context.losses.narrative),
        text_if(measures.removed.unread > 0, caveat),
        changes::unread_replicas(context),
        changes::deleted_topics(context),
    ];
    headline.explanation = join(sentences, " ");
    headline
}

fn without_conclusion(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    let headline = inconclusive::headline(context);
    let measures = &verdict.measures;
    if context.outcome == Outcome::HarnessFailed {
        return headline;
    }
    if verdict.anomaly_counts.contains_key(&Anomaly::FailedRestart) {
        let text = failed_restart(context, measures);
        return Headline { text, ..headline };
    }
    if measures.lost_acked == 0 && context.is_watch() {
        let text = inconclusive_watch(context, verdict);
        return Headline { text, ..headline };
    }
    if measures.lost_acked == 0 {
        return headline;
    }
    let comment = match verdict.totals.loss_permitted {
        None => "The run does not show whether the settings permit this.",
        Some(_) => "The run did not test everything.",
    };
    Headline {
        cause: headline.cause,
        fix: headline.fix,
        ..loss(context, verdict, comment)
    }
}

/// Says what a watch that found no loss did show, and what it lacks to be a pass.
fn inconclusive_watch(context: &Context<'_>, verdict: &LogVerdict) -> String {
    let measures = &verdict.measures;
    if measures.acked == 0 || measures.final_read_incomplete {
        return PROBE_NOT_CHECKED.to_owned();
    }
    // What has stopped is reason enough, and leads the headline.
    let mut impacts = verdict.affected_topics.iter();
    if impacts.any(|impact| impact.anomaly.has(Property::Stoppage)) {
        return no_loss(context, verdict);
    }
    let no_change = Reason::NoChangeUnderWatch.into();
    let caveat = if context.verdict.not_tested().contains(&no_change) {
        "However, no failure or restart affected that topic."
    } else {
        "However, the watch could not check everything."
    };
    format!("{} {caveat}", no_loss(context, verdict))
}

fn with_violation(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    if verdict.measures.lost_acked > 0 && verdict.main_violations().contains(&Anomaly::LostWrite) {
        let comment = join(
            [why_forbidden(context, verdict), custom_violations(context)],
            " ",
        );
        return loss(context, verdict, &comment);
    }
    if main_anomaly(context).is_some_and(is_watched) {
        return beside_other_topics(context, verdict);
    }
    let sentences = [describe_anomaly(context, verdict), responsibility(context)];
    forbidden(context, join(sentences, " "))
}

/// Says how the probe topic fared, in a watch whose violation is in another topic.
fn beside_other_topics(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    let measures = &verdict.measures;
    let strict = text_if(context.fails_only_strict(), "--strict forbids every loss.");
    if measures.lost_acked > 0 {
        return loss(context, verdict, &strict);
    }
    let probe = if measures.final_read_incomplete {
        PROBE_NOT_CHECKED.to_owned()
    } else {
        no_loss(context, verdict)
    };
    Headline::new(context.outcome, join([probe, strict], " "))
}

fn without_violation(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    let measures = &verdict.measures;
    if measures.lost_acked > 0 {
        return loss(
            context,
            verdict,
            "That is a known risk of these settings, not a bug.",
        );
    }
    if let Some(refusal) = context.findings_of(Anomaly::FailedRestart).first() {
        return Headline {
            cause: refusal.message.clone(),
            ..Headline::new(context.outcome, failed_restart(context, measures))
        };
    }
    if measures.missing_unacknowledged > 0 {
        return Headline {
            explanation: loss_cause::extent(context),
            cause: loss_cause::WITHOUT_ACKS.to_owned(),
            ..Headline::new(context.outcome, no_loss(context, verdict))
        };
    }
    let sentences = [
        describe_anomaly(context, verdict),
        no_loss(context, verdict),
        text_if(context.records_at_risk.is_some(), at_risk::NOT_PROTECTED),
        downtime_of_pass(context),
    ];
    Headline {
        explanation: at_risk::describe(context),
        ..Headline::new(context.outcome, join(sentences, " "))
    }
}

/// States the write downtime of a run that passed. A cluster can avoid a loss by refusing writes.
fn downtime_of_pass(context: &Context<'_>) -> String {
    if context.outcome != Outcome::Passed || !context.losses.writes_measurable {
        return String::new();
    }
    match context.figures.write_downtime {
        Some(DowntimeFigure::Measured { ms: ms @ 1.. }) => {
            format!("Write downtime{} was {}.", scope(context), outage_ms(ms))
        }
        Some(DowntimeFigure::Staged { ms: ms @ 1.. }) => {
            format!(
                "These random faults stopped writes for {} in all.",
                outage_ms(ms)
            )
        }
        Some(open @ DowntimeFigure::Open(_)) => format!("Writes stopped {open}."),
        _ => String::new(),
    }
}

/// Describes the main anomaly, with the number of records if that was measured.
fn describe_anomaly(context: &Context<'_>, verdict: &LogVerdict) -> String {
    // The headline describes an anomaly in a watched topic in more detail elsewhere, in
    // `other_topics.rs`.
    if main_anomaly(context).is_some_and(is_watched) {
        return String::new();
    }
    let measures = &verdict.measures;
    let records = |number: u64, verb: &str| {
        let records = counted(number, "record");
        format!("{records} {} {verb}.", was_or_were(number))
    };
    let reordered = measures.reordered.unwrap_or(0);
    match main_anomaly(context).map(Effect::of) {
        Some(Effect::Duplicates) if measures.duplicates > 0 => {
            records(measures.duplicates, "duplicated")
        }
        Some(Effect::Reordering) if reordered > 0 => records(reordered, "stored out of order"),
        _ => what_happened(context),
    }
}

fn loss(context: &Context<'_>, verdict: &LogVerdict, comment: &str) -> Headline {
    let measures = &verdict.measures;
    let lost = count(measures.lost_acked);
    let verb = was_or_were(measures.lost_acked);
    let scope = scope(context);
    let (highlight, lost) = match &context.figures.loss {
        // Show the rate instead of the count. The count depends only on how long the fault lasted,
        // so it would mislead a reader who quotes it.
        Some(LossFigure::Open {
            records_per_s,
            limit,
        }) => {
            let rate = format!("{}/s", counted(*records_per_s, "record"));
            let which = text_if(limit.is_some(), ": every write to the old leader");
            let text = format!(
                "{rate} {} lost{scope} until the fault was healed{which}.",
                was_or_were(*records_per_s)
            );
            (rate, text)
        }
        figure => {
            let share = format!("{lost} of {}", count(measures.acked));
            let size = figure.as_ref().map(size).unwrap_or_default();
            let text = format!("{share} acknowledged records {verb} lost{scope}{size}.");
            (share, text)
        }
    };
    let text = join([lost.as_str(), comment], " ");
    Headline {
        highlight,
        explanation: loss_cause::extent(context),
        ..Headline::new(context.outcome, text)
    }
}

/// Returns the end of a sentence that counts lost records, which says what that number stands for.
fn size(loss: &LossFigure) -> String {
    match loss {
        LossFigure::Measured { ms: None, .. } => String::new(),
        LossFigure::Measured { ms: Some(ms), .. } => {
            format!(" ({} of writes)", duration_ms(*ms as f64))
        }
        LossFigure::Staged { exposure } => {
            let clause = exposure.clause();
            text_if(!clause.is_empty(), format!(": {clause}"))
        }
        LossFigure::Open { records_per_s, .. } => format!(
            ": {}/s until the fault was healed",
            counted(*records_per_s, "record")
        ),
    }
}

/// Leads with the node that refused its files, and adds what the remaining replicas show.
fn failed_restart(context: &Context<'_>, measures: &Measures) -> String {
    let acked = count(measures.acked);
    let records = match (measures.lost_acked, measures.unverified) {
        (0, 0) if measures.final_read_incomplete => {
            "Loss was not measured, because the final read did not finish.".to_owned()
        }
        (0, 0) => format!("No loss was found among {acked} acknowledged records."),
        (0, unread) => format!(
            "{} of {acked} acknowledged records could not be read.",
            count(unread)
        ),
        (lost, _) => format!(
            "{} of {acked} acknowledged records {} lost.",
            count(lost),
            was_or_were(lost)
        ),
    };
    format!("{}, which costs availability. {records}", refusals(context))
}

/// Formats the failed restarts as in "n1 did not restart and n2 took a log directory offline".
fn refusals(context: &Context<'_>) -> String {
    let found = context.findings_of(Anomaly::FailedRestart);
    let nodes = BTreeSet::from_iter(found.iter().map(|found| &found.key));
    let is_down = |node: &&String| {
        let ops = context.events.ops.iter().copied();
        ops.filter_map(plimsoll_checkers::failed_restart)
            .any(|failed| {
                failed.node == **node && matches!(failed.reason, Reason::FailedRestart { .. })
            })
    };
    let (down, running): (Vec<_>, Vec<_>) = nodes.into_iter().partition(is_down);
    let groups = [
        (down, "did not restart"),
        (running, "took a log directory offline"),
    ];
    let clauses = groups.iter().filter(|(nodes, _)| !nodes.is_empty());
    and_list(&Vec::from_iter(
        clauses.map(|(nodes, what)| format!("{} {what}", and_list(nodes))),
    ))
}

/// Returns " in the probe topic" for a watch, and otherwise an empty string. A watch sees
/// acknowledgments only in its probe topic, so its counts cover no other.
fn scope(context: &Context<'_>) -> String {
    text_if(context.is_watch(), " in the probe topic")
}

fn no_loss(context: &Context<'_>, verdict: &LogVerdict) -> String {
    let measures = &verdict.measures;
    let scope = scope(context);
    let acked = count(measures.acked);
    let missing = counted(measures.missing_unacknowledged, "record");
    let size = context.figures.loss.as_ref().map(size).unwrap_or_default();
    if measures.acked == 0 && measures.unacknowledged == 0 {
        "Nothing was acknowledged.".to_owned()
    } else if measures.acked == 0 {
        format!("With acks=0, nothing is acknowledged. {missing} went missing{size}.")
    } else if measures.missing_unacknowledged > 0 {
        format!(
            "{missing} sent with acks=0 went missing. None of the {acked} acknowledged was found to be lost."
        )
    } else if measures.unverified > 0 {
        format!("No loss was found{scope} ({acked} acknowledged).")
    } else {
        format!("No acknowledged record was lost{scope} ({acked} acknowledged).")
    }
}

/// Names the violations from custom checkers, which a headline about loss would otherwise hide.
fn custom_violations(context: &Context<'_>) -> String {
    let built_in = log_anomalies();
    let anomalies = context.anomalies.iter();
    let is_custom = |anomaly: Anomaly| !built_in.contains(&anomaly) && !is_watched(anomaly);
    let custom = anomalies.filter(|kind| kind.violations > 0 && is_custom(kind.anomaly));
    let names = custom.map(|kind| format!("{} ({})", kind.anomaly, count(kind.violations)));
    let list = join(names, ", ");
    text_if(!list.is_empty(), format!("Also found: {list}."))
}

fn why_forbidden(context: &Context<'_>, verdict: &LogVerdict) -> String {
    let guarantees = if context.fails_only_strict() {
        verdict.guarantees.clone()
    } else {
        verdict.guarantees.without_strict()
    };
    let mut causes = verdict.measures.causes.iter();
    let has_lost_disk = causes.any(LossCause::is_disk_loss_without_fault);
    let reason = match (&guarantees.settings, guarantees.strict) {
        (Some(_), true) => "--strict forbids every loss.",
        (_, false) if has_lost_disk => "A broker must keep its committed records when it restarts.",
        (None, true) => "With unknown settings, every loss is forbidden.",
        (None, false) => "The guarantees forbid this.",
        (Some(_), false) if guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some() => {
            &no_event_permits(&verdict.measures)
        }
        (Some(settings), false) => match settings.mode {
            Replication::Isr if settings.flush == Flush::Batch => {
                &format!("acks={} with fsync forbids this.", settings.acks)
            }
            Replication::Isr => &format!("acks={} forbids this.", settings.acks),
            Replication::PrimarySync => "A synchronous primary forbids this.",
            Replication::Raft => "Raft replication forbids this.",
            Replication::PrimaryAsync => "The replication mode forbids this.",
        },
    };
    reason.to_owned()
}

/// Says how many of the losses have no cause that the settings permit.
fn no_event_permits(measures: &Measures) -> String {
    let causes = measures
        .lost
        .iter()
        .map(|record| &measures.causes[record.cause]);
    let forbidden = causes
        .filter(|cause| cause.permitted == Permitted::No)
        .count() as u64;
    if forbidden < measures.lost_acked {
        format!("No observed event permits {} of them.", count(forbidden))
    } else {
        "No observed event permits this.".to_owned()
    }
}
