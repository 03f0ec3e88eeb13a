//! States which consistency, durability and convergence properties held in a run.

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::guarantees::GuaranteedLevel;
use plimsoll_checkers::key_value::{ReadConsistency, ReadLevel, StoreVerdict};
use plimsoll_checkers::models::{Level, Model};

use super::availability;
use crate::document::{Block, Item, Section, Status};
use plimsoll_console::numbers::{count, counted, duration_ms, share};
use plimsoll_console::text::{and_list, text_if, was_or_were};

pub(super) fn columns(verdict: &StoreVerdict) -> Block {
    let mut claims = Vec::new();
    for (level, consistency) in &verdict.levels {
        claims.extend(reads(verdict, *level, consistency));
    }
    claims.extend(durability(verdict));
    claims.extend(convergence(verdict));
    claims.extend(siblings(verdict));
    claims.extend(availability::claims(verdict));
    let mut column = |title, statuses: &[Status]| {
        let matches =
            |claim: &mut Item| claim.status.iter().any(|status| statuses.contains(status));
        let items = claims.extract_if(.., matches).collect();
        Section::new(title, vec![Block::List(items)])
    };
    Block::Columns(vec![
        column("Held", &[Status::Valid]),
        column("Did not hold", &[Status::Permitted, Status::Invalid]),
        column("Not tested", &[Status::Unknown]),
    ])
}

/// Describes a property that did not hold. It is a violation if any of `anomalies` is one.
fn failure(verdict: &StoreVerdict, anomalies: &[Anomaly], text: String) -> Item {
    let is_violation = |anomaly| verdict.violations.contains(anomaly);
    if anomalies.iter().any(is_violation) {
        Item::new(Status::Invalid, format!("Violation: {text}"))
    } else {
        Item::new(Status::Permitted, text)
    }
}

fn reads(verdict: &StoreVerdict, level: ReadLevel, consistency: &ReadConsistency) -> Vec<Item> {
    // A guarantee against stale reads never covers local reads.
    let (subject, stale_anomalies) = match level {
        ReadLevel::Newest => ("Reads of the newest value", &[Anomaly::StaleRead][..]),
        ReadLevel::Local => ("Local reads", &[][..]),
    };
    let mut claims = Vec::new();
    let mut held = |observed, property: &str| {
        let caveat = " in this run, although the store does not guarantee it";
        let caveat = text_if(verdict.guarantees.level < observed, caveat);
        let text = format!("{subject} {property}{caveat}.");
        claims.push(Item::new(Status::Valid, text));
    };
    match &consistency.level {
        Level::Linearizable => held(GuaranteedLevel::Linearizable, "were linearizable"),
        Level::Sequential => held(GuaranteedLevel::Sequential, "were sequentially consistent"),
        Level::Sessions(names) => held(
            GuaranteedLevel::Sessions,
            &format!("satisfied {}", and_list(names)),
        ),
        Level::Eventual | Level::None | Level::Unknown => {}
    }
    let sessions = consistency.session_guarantees.iter();
    let broken = sessions.filter(|(_, counts)| counts.broken > 0);
    let broken: Vec<&str> = broken.map(|(name, _)| *name).collect();
    if !broken.is_empty() {
        let text = format!("{subject} did not satisfy {}.", and_list(&broken));
        let anomalies = Vec::from_iter(broken.iter().copied().map(Anomaly::named));
        claims.push(failure(verdict, &anomalies, text));
    }
    if let Some(staleness) = verdict.staleness.get(&level)
        && let Some(age) = staleness.age_ms
    {
        let text = format!(
            "{subject}: {} of {} {} stale ({}), by a median of {} and at most {}.",
            count(staleness.stale),
            count(staleness.reads),
            was_or_were(staleness.stale),
            share(staleness.stale, staleness.reads),
            duration_ms(age.p50 as f64),
            duration_ms(age.max as f64),
        );
        claims.push(failure(verdict, stale_anomalies, text));
    }
    claims
}

fn durability(verdict: &StoreVerdict) -> Option<Item> {
    let (acked, lost) = (
        verdict.counts.acknowledged_count.unwrap_or(0),
        verdict.counts.gone_count.unwrap_or(0),
    );
    if verdict.convergence.agreed.is_none() || acked == 0 {
        return None;
    }
    let acked = counted(acked, "acknowledged write");
    if lost == 0 {
        let caveat = ": each is present or may have been overwritten";
        let caveat = text_if(verdict.model == Model::CasRegister, caveat);
        let text = format!("None of {acked} was lost{caveat}.");
        return Some(Item::new(Status::Valid, text));
    }
    let loss = format!("{} of {acked} {} lost", count(lost), was_or_were(lost));
    let text = match (
        verdict.model,
        lost.saturating_sub(verdict.counts.lost_count.unwrap_or(0)),
    ) {
        (Model::Counter, _) => format!("After {acked}, the counters are off by {}.", count(lost)),
        (_, 0) => format!("{loss}."),
        (_, older) => format!(
            "{loss}, including {} overwritten by other lost writes.",
            count(older)
        ),
    };
    Some(failure(
        verdict,
        &[Anomaly::LostWrite, Anomaly::LostUpdate],
        text,
    ))
}

fn convergence(verdict: &StoreVerdict) -> Option<Item> {
    let convergence = &verdict.convergence;
    if !convergence.agreed? {
        let keys = counted(convergence.diverged_keys, "key");
        let text = format!("Replicas still differ on {keys}.");
        return Some(failure(verdict, &[Anomaly::Diverged], text));
    }
    let first = text_if(convergence.agreed_immediately, "at the first check, ");
    let text = match convergence.took_ms.map(|ms| duration_ms(ms as f64)) {
        Some(delay) => format!("All replicas agreed {first}{delay} after the last fault."),
        None => "All replicas agreed at the end.".to_owned(),
    };
    Some(Item::new(Status::Valid, text))
}

fn siblings(verdict: &StoreVerdict) -> Option<Item> {
    let siblings = &verdict.siblings;
    let text = format!(
        "{} had siblings: up to {} concurrent values, for up to {}.",
        counted(siblings.keys, "key"),
        count(siblings.max_values),
        duration_ms(siblings.longest_ms as f64),
    );
    (siblings.reads > 0).then(|| failure(verdict, &[Anomaly::Siblings], text))
}
