//! States the verdict on a log in a sentence or two.

use plimsoll_checkers::guarantees::{Flush, Replication, SaferSetting, Scope};
use plimsoll_checkers::{
    Anomaly, CauseKind, Component, LogVerdict, Measures, Permitted, Validity, log_anomalies,
};

use crate::document::Headline;
use crate::numbers::{count, counted};
use crate::run::context::Context;
use crate::run::headline::{invalid, responsible_component, unknown, violation_list};
use crate::text::{and_list, capitalize, join, text_if, was_or_were};

pub(super) fn headline(context: &Context<'_>, verdict: &LogVerdict) -> Headline {
    let measures = &verdict.measures;
    let has_loss = measures.lost_acked > 0;
    let mut headline = match verdict.valid() {
        Validity::Unknown if verdict.anomaly_counts.contains_key(&Anomaly::FailedRestart) => {
            failed_restart(context, measures)
        }
        Validity::Unknown => unknown(context),
        Validity::Invalid if has_loss && verdict.violations.contains(&Anomaly::LostWrite) => {
            let comment = join([why_forbidden(verdict), custom_violations(context)], " ");
            loss(context, measures, &comment)
        }
        Validity::Invalid => super::other_topics::headline(verdict)
            .map(|text| Headline::new(context.outcome, text))
            .unwrap_or_else(|| invalid(context, &violated_guarantee(context))),
        Validity::Valid if verdict.permitted.is_empty() => {
            Headline::new(context.outcome, no_loss(verdict))
        }
        Validity::Valid if has_loss => loss(context, measures, &why_permitted(context, verdict)),
        Validity::Valid => {
            let text = format!("The settings permit: {}.", join(&verdict.permitted, ", "));
            let first = verdict.findings.first().map(|found| found.message.clone());
            Headline {
                explanation: first.unwrap_or_default(),
                ..Headline::new(context.outcome, text)
            }
        }
    };
    let other_topics = super::other_topics::summary(verdict);
    let needs_narrative = headline.explanation.is_empty() || verdict.valid() == Validity::Valid;
    let narrative = text_if(needs_narrative, &context.losses.narrative);
    let unread = counted(measures.removed.unread, "record");
    let caveat = format!("{unread} could not be verified because of retention or compaction.");
    let caveat = text_if(measures.removed.unread > 0, caveat);
    let replicas = super::changes::unread_replicas(context);
    let deleted = super::changes::deleted_topics(context);
    let sentences = [
        headline.explanation,
        other_topics,
        narrative,
        caveat,
        replicas,
        deleted,
    ];
    headline.explanation = join(sentences, " ");
    headline
}

fn loss(context: &Context<'_>, measures: &Measures, comment: &str) -> Headline {
    let lost = count(measures.lost_acked);
    let verb = was_or_were(measures.lost_acked);
    let highlight = format!("{lost} of {}", count(measures.acked));
    let text = format!("{highlight} acknowledged records {verb} lost. {comment}");
    Headline {
        highlight,
        ..Headline::new(context.outcome, text)
    }
}

/// Leads with the node that stayed down, and adds what the remaining replicas show.
fn failed_restart(context: &Context<'_>, measures: &Measures) -> Headline {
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
    Headline {
        text: format!(
            "{} did not restart, which costs availability. {records}",
            and_list(&nodes)
        ),
        ..unknown(context)
    }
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
        CauseKind::UncleanElection
            if guarantees.classes.forced_election && !settings.unclean_elections =>
        {
            "a forced election"
        }
        CauseKind::UncleanElection => "unclean leader election",
        CauseKind::PowerLoss => "power loss without fsync",
        CauseKind::DiskLoss => "a disk fault",
        _ => "the list of guarantees",
    };
    let names = Vec::from_iter(context.losses.causes.keys().map(name));
    let only_needs_fsync = verdict.loss_prevented_by == Some(vec![SaferSetting::Flush].into());
    let recommendation = if !only_needs_fsync {
        ""
    } else if settings.mode == Replication::Isr {
        "; flush.messages=1 prevents it"
    } else {
        "; syncing every write prevents it"
    };
    let text = format!(
        "{} permit{} this{recommendation}.",
        and_list(&names),
        text_if(names.len() == 1, "s")
    );
    capitalize(&text)
}

fn why_forbidden(verdict: &LogVerdict) -> String {
    let guarantees = &verdict.guarantees;
    let reason = match (&guarantees.settings, guarantees.strict) {
        (Some(_), true) => "With --strict, every loss is a violation.",
        (None, true) => "With unknown settings, every loss is a violation.",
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
