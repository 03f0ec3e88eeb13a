//! Answers the common questions about Kafka's durability that a run has evidence for.

use std::collections::BTreeMap;

use plimsoll_checkers::guarantees::{Acks, Replication, Settings};
use plimsoll_checkers::{CauseKind, FaultEffect, FaultWindow, LogVerdict, Measures};
use serde::Serialize;

use super::ranges::by_cause;
use plimsoll_console::numbers::{count, counted, outage_ms, share};
use plimsoll_console::text::{and_list, text_if};

#[derive(Serialize)]
pub(crate) struct Answer {
    pub question: &'static str,
    pub answer: String,
}

pub(super) fn answers(
    verdict: &LogVerdict,
    smallest_isr: Option<usize>,
    causes: &BTreeMap<CauseKind, u64>,
) -> Vec<Answer> {
    let Some(settings) = &verdict.guarantees.settings else {
        return Vec::new();
    };
    let measures = &verdict.measures;
    let loss = loss_summary(measures);
    let mut answers = Vec::new();
    let mut add = |question, answer| answers.push(Answer { question, answer });
    // Raft commits with a majority, whatever the ISR is.
    if settings.acks == Acks::All && settings.mode != Replication::Raft && measures.acked > 0 {
        let answer = format!("{} {loss}", acks_all(settings, smallest_isr));
        add("Does acks=all mean all?", answer);
        if settings.min_insync == 1 && settings.replication_factor >= 3 {
            let answer = format!("{loss} {}", min_insync_one(settings, smallest_isr));
            add("Is min.insync.replicas=1 safe with three replicas?", answer);
        }
    }
    if settings.idempotent {
        let answer = format!(
            "The run had {} and {}.{}",
            counted(measures.duplicates, "duplicate"),
            counted(measures.leader_changes, "leader change"),
            text_if(
                settings.retries == 0,
                " Retries were off, so this was not tested."
            )
        );
        add("Does idempotence survive a failover?", answer);
    }
    if settings.unclean_elections {
        let answer = format!(
            "{loss} Write downtime: {}. To measure the availability gained, \
             run `plimsoll compare --scenario isr-shrink-kill-leader --unclean-elections=false,true`.",
            outage_ms(verdict.totals.unavailable_ms)
        );
        add("What is the tradeoff of unclean leader election?", answer);
    }
    if let Some(answer) = rolling_restart(measures) {
        add("Are rolling restarts safe?", answer);
    }
    if measures.acked + measures.unacknowledged > 0 {
        add("Were acknowledged records lost?", missing(verdict, causes));
    }
    answers
}

fn loss_summary(measures: &Measures) -> String {
    let unverified = format!(" ({} could not be verified)", count(measures.unverified));
    format!(
        "This run lost {} of {} acknowledged records under {}{}.",
        count(measures.lost_acked),
        count(measures.acked),
        counted(measures.faults, "fault"),
        text_if(measures.unverified > 0, unverified)
    )
}

fn acks_all(settings: &Settings, smallest_isr: Option<usize>) -> String {
    let replicas = usize::from(settings.replication_factor);
    match smallest_isr {
        Some(size) if size < replicas => format!(
            "It means all in-sync replicas. The ISR shrank to {size} of {replicas} replicas, and \
             min.insync.replicas={} sets the minimum for accepting a write.",
            settings.min_insync
        ),
        Some(_) => format!("All {replicas} replicas were in sync in every observation."),
        None => "The ISR was not monitored.".to_owned(),
    }
}

fn min_insync_one(settings: &Settings, smallest_isr: Option<usize>) -> String {
    let isr = match smallest_isr {
        Some(1) => "At times, the ISR had only one replica",
        Some(_) => "The ISR never shrank to one replica, so that case was not tested",
        None => "The ISR was not monitored",
    };
    let negation = text_if(!settings.unclean_elections, "not ");
    format!("{isr}. Unclean leader election was {negation}enabled.")
}

fn rolling_restart(measures: &Measures) -> Option<String> {
    let faults = measures.fault_windows.iter();
    let shutdowns = faults.filter(|fault| fault.window.description.effect == FaultEffect::Shutdown);
    if let Some(reason) = shutdowns
        .clone()
        .find_map(|fault| overlap(&fault.window, measures))
    {
        return Some(format!(
            "This run was not a rolling restart: {reason}. Use `plimsoll scenario rolling-restart`."
        ));
    }
    let outage = shutdowns.clone().map(|fault| fault.unavailable_ms).max()?;
    // With acks=0, no outage can be measured.
    let outage = if measures.unacknowledged == 0 {
        outage
    } else {
        None
    };
    Some(format!(
        "{} lost {}. Longest write downtime: {}.",
        counted(shutdowns.clone().count() as u64, "controlled shutdown"),
        counted(
            shutdowns.map(|fault| fault.lost).sum(),
            "acknowledged record"
        ),
        outage_ms(outage)
    ))
}

/// Explains why `shutdown` was not the restart of a single broker in a healthy cluster.
fn overlap(shutdown: &FaultWindow, measures: &Measures) -> Option<String> {
    let nodes = and_list(&shutdown.targets);
    if shutdown.targets.len() > 1 {
        return Some(format!("{nodes} were shut down together"));
    }
    let reaches = |a: &FaultWindow, b: &FaultWindow| a.to_ns.is_none_or(|end| end > b.from_ns);
    let mut faults = measures.fault_windows.iter().map(|fault| &fault.window);
    let other = faults.find(|other| {
        other.id != shutdown.id && reaches(other, shutdown) && reaches(shutdown, other)
    })?;
    let label = &other.description.label;
    let targets = and_list(&other.targets);
    Some(format!("{nodes} was down during the {label} of {targets}"))
}

fn missing(verdict: &LogVerdict, causes: &BTreeMap<CauseKind, u64>) -> String {
    let measures = &verdict.measures;
    if measures.unacknowledged > 0 {
        return format!(
            "With acks=0, success means only that the request was sent. {} of {} sends are missing.",
            count(measures.missing_unacknowledged),
            count(measures.unacknowledged)
        );
    }

    match verdict.totals.lost_acked {
        None => "Not measured: the final read did not finish.".to_owned(),
        Some(0) => loss_summary(measures),
        Some(lost) => format!(
            "Yes: {} of {} ({}). {} By cause: {}.",
            count(lost),
            count(measures.acked),
            share(lost, measures.acked),
            match verdict.totals.loss_permitted {
                Some(true) => "This is permitted.",
                Some(false) => "This is forbidden.",
                None => "It is not known whether this is permitted.",
            },
            by_cause(causes)
        ),
    }
}
