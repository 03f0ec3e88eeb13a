//! `log-truncation`: a leader epoch ends below a high watermark that was read in that epoch.
//!
//! Comparing two high watermarks would be wrong: that of a new leader lags (KIP-207), and new
//! records soon hide a truncation. The end of an earlier epoch has neither problem (KIP-320), and
//! retention and compaction never lower it.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Permitted, Recommendation};
use plimsoll_checkers_core::history::events::ShortLog;

use super::Assessment;

pub(super) fn assess(key: &str, log: &ShortLog) -> Option<Assessment> {
    if !log.earlier.is_missing_from(log.last_epoch, log.epoch_end) {
        return None;
    }
    let (component, evidence, recommendation) = cause(log);
    Some(Assessment {
        anomaly: Anomaly::LogTruncation,
        offset: Some(
            log.epoch_end
                .min(log.earlier.high_watermark.saturating_sub(1)),
        ),
        clause: format!("{key} was found truncated {}", extent(log)),
        evidence,
        permitted: Permitted::No,
        component,
        recommendation,
    })
}

fn extent(log: &ShortLog) -> String {
    let (end, committed) = (log.epoch_end, log.earlier.high_watermark);
    let last = committed.saturating_sub(1);
    if end >= committed {
        return format!(
            "to an older leader epoch: an unknown number of committed records up to offset {last} are lost"
        );
    }
    let first = end.max(log.earlier.log_start.unwrap_or(end));
    let loss = match committed.saturating_sub(first) {
        ..=0 => "its records had already expired, but its offsets are used again".to_owned(),
        1 => format!("the record at offset {first} is lost"),
        count => format!("the records at {count} offsets are lost ({first} to {last})"),
    };
    format!("from {committed} to {end}: {loss}")
}

/// A leader lacks committed records only if it never had them, its disk lost them, or it followed
/// another leader that lacked them.
fn cause(log: &ShortLog) -> (Component, String, Option<Recommendation>) {
    let leader = log.leader;
    let epochs = &log.epochs;
    let disk = match log.epoch_end {
        0 => "an empty log, so its disk lost the partition",
        _ => "a shorter log, so its disk lost data",
    };
    if !epochs.is_empty() && epochs.iter().all(|epoch| epoch.replicas == [leader]) {
        let text = format!("n{leader}, the only replica, returned with {disk}.");
        return (
            Component::Configuration,
            text,
            Some(Recommendation::AddReplicas),
        );
    }
    let pairs = || epochs.iter().zip(epochs.iter().skip(1));
    let was_in_sync = epochs
        .first()
        .is_some_and(|epoch| epoch.isr.contains(&leader));
    let saw_no_other = pairs().all(|(_, next)| next.leader.is_none_or(|id| id == leader));
    let saw_all = pairs().all(|(one, next)| one.epoch.checked_add(1) == Some(next.epoch));
    let unclean = pairs().find(|(one, next)| one.was_eligible(next) == Some(false));
    let mut recommendation = None;
    let text = if was_in_sync && saw_no_other && saw_all {
        format!("n{leader} was in the ISR and returned with {disk}.")
    } else if let Some(winner) = unclean.and_then(|(_, next)| next.leader) {
        recommendation = Some(Recommendation::AvoidUncleanElections);
        format!("n{winner} was elected from outside the ISR.")
    } else if !was_in_sync && saw_no_other {
        format!("n{leader} was last seen outside the ISR, and became leader without these records.")
    } else {
        format!(
            "n{leader} leads without these records. The polls do not show whether a disk lost them or an election was unclean."
        )
    };
    (Component::Unknown, text, recommendation)
}
