//! States the verdict on a log in a sentence or two.

use plimsoll_checkers::guarantees::{Flush, Replication, Scope};
use plimsoll_checkers::{
    Anomaly, CauseKind, Component, LogVerdict, Measures, Permitted, Validity, log_anomalies,
};

use super::{changes, loss_cause, other_topics};
use crate::document::Headline;
use crate::numbers::{count, counted, duration_ms};
use crate::outcome::{Effect, Outcome};
use crate::run::context::Context;
use crate::run::headline::{forbidden, permitted_list, responsible_component, violation_list};
use crate::run::inconclusive;
use crate::text::{and_list, capitalize, join, text_if, was_or_were};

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
    // Without a loss, the narrative says what the run tested.
    let has_narrative = measures.lost.is_empty() && verdict.valid() != Validity::Unknown;
    let unread = counted(measures.removed.unread, "record");
    let caveat = format!("{unread} could not be verified because of retention or compaction.");
    let sentences = [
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

fn with_violation(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    if verdict.measures.lost_acked > 0 && verdict.violations.contains(&Anomaly::LostWrite) {
        let comment = join([why_forbidden(verdict), custom_violations(context)], " ");
        return loss(context, verdict, &comment);
    }
    match other_topics::headline(verdict) {
        Some(text) => Headline::new(context.outcome, text),
        None => forbidden(context, &violated_guarantee(context)),
    }
}

fn without_violation(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    let measures = &verdict.measures;
    if measures.lost_acked > 0 {
        return loss(context, verdict, &why_permitted(context, verdict));
    }
    if measures.missing_unacknowledged > 0 {
        return Headline {
            cause: loss_cause::WITHOUT_ACKS.to_owned(),
            ..Headline::new(context.outcome, no_loss(verdict))
        };
    }
    let records = |number: u64, verb: &str| {
        let records = counted(number, "record");
        format!("{records} {} {verb}.", was_or_were(number))
    };
    let reordered = measures.reordered.unwrap_or(0);
    let found = match Effect::worst(&verdict.permitted) {
        None => String::new(),
        Some(Effect::Duplicates) if measures.duplicates > 0 => {
            records(measures.duplicates, "duplicated")
        }
        Some(Effect::Reordering) if reordered > 0 => records(reordered, "stored out of order"),
        Some(_) => format!("The run found {}.", permitted_list(context)),
    };
    Headline::new(context.outcome, join([found, no_loss(verdict)], " "))
}

fn loss(context: &Context<'_>, verdict: &LogVerdict, comment: &str) -> Headline {
    let measures = &verdict.measures;
    let lost = count(measures.lost_acked);
    let verb = was_or_were(measures.lost_acked);
    let highlight = format!("{lost} of {}", count(measures.acked));
    let span = span_ms(verdict).map(|ms| format!(" ({} of writes)", duration_ms(ms as f64)));
    let span = span.unwrap_or_default();
    let text = format!("{highlight} acknowledged records {verb} lost{span}. {comment}");
    Headline {
        highlight,
        ..Headline::new(context.outcome, text)
    }
}

/// Returns the length of the time in which the lost records were acknowledged, unless one of them waited
/// that long. A leader that resumes after a pause acknowledges its waiting requests at once, and that
/// moment says nothing about when they were written.
fn span_ms(verdict: &LogVerdict) -> Option<u64> {
    let lost = verdict.measures.lost.iter();
    let waits_ns = lost.map(|record| record.acked_ns.saturating_sub(record.missing.sent_ns));
    // The span is rounded up too.
    let longest_wait_ms = waits_ns.max()? / 1_000_000 + 1;
    verdict.totals.lost_ms.filter(|ms| *ms > longest_wait_ms)
}

/// Leads with the node that stayed down, and adds what the remaining replicas show.
fn failed_restart(context: &Context<'_>, measures: &Measures) -> String {
    let nodes = context.findings_of(Anomaly::FailedRestart);
    let nodes = Vec::from_iter(nodes.iter().map(|found| &found.key));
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
    format!(
        "{} did not restart, which costs availability. {records}",
        and_list(&nodes)
    )
}

fn no_loss(verdict: &LogVerdict) -> String {
    let measures = &verdict.measures;
    // A watch knows the acknowledgments of no other topic.
    let scope = text_if(verdict.other_topics.is_some(), " in the probe topic");
    let acked = count(measures.acked);
    let missing = counted(measures.missing_unacknowledged, "record");
    if measures.acked == 0 && measures.unacknowledged == 0 {
        "Nothing was acknowledged.".to_owned()
    } else if measures.acked == 0 {
        format!("With acks=0, nothing is acknowledged. {missing} went missing.")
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
    let list = violation_list(anomalies.filter(|kind| !built_in.contains(&kind.anomaly)));
    text_if(!list.is_empty(), format!("Also found: {list}."))
}

fn violated_guarantee(context: &Context<'_>) -> String {
    let subject = match context.verdict.violations() {
        [Anomaly::ProducerOrder] => "Producer order",
        [_] => "Guarantee",
        _ => "Guarantees",
    };
    match responsible_component(context) {
        Some(Component::Configuration) => {
            format!("{subject} violated because of the configuration")
        }
        Some(component) => format!("{subject} violated by the {}", component.name()),
        None => format!("{subject} violated"),
    }
}

/// Names the settings that permit the observed causes.
fn why_permitted(context: &Context<'_>, verdict: &LogVerdict) -> String {
    let guarantees = &verdict.guarantees;
    let Some(settings) = &guarantees.settings else {
        return "The guarantees permit this.".to_owned();
    };
    let name = |kind: &CauseKind| match kind {
        CauseKind::LeaderChange if settings.mode == Replication::PrimaryAsync => {
            "an asynchronous primary"
        }
        CauseKind::LeaderChange => "acks=1",
        CauseKind::UncleanElection if loss_cause::was_forced(guarantees, settings) => {
            "a forced election"
        }
        CauseKind::UncleanElection => "unclean leader election",
        CauseKind::PowerLoss => "power loss without fsync",
        CauseKind::DiskLoss => "a disk fault",
        _ => "the list of guarantees",
    };
    let names = Vec::from_iter(context.losses.causes.keys().map(name));
    let text = format!(
        "{} permit{} this.",
        and_list(&names),
        text_if(names.len() == 1, "s")
    );
    capitalize(&text)
}

fn why_forbidden(verdict: &LogVerdict) -> String {
    let guarantees = &verdict.guarantees;
    let reason = match (&guarantees.settings, guarantees.strict) {
        (Some(_), true) => "--strict forbids every loss.",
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
