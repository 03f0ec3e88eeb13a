//! The rule that what was working at the start of a watch is working at its end.
//!
//! The polls cannot show whether an operator meant to stop something. A stoppage is therefore undecided,
//! and prevents a pass, unless the user has said that it may happen.

use std::collections::BTreeSet;
use std::ops::Range;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Permitted, Recommendation};
use plimsoll_checkers_core::history::events::{
    Activity, Stoppage, Symptom, WatchEvent, WatchedChange,
};
use plimsoll_checkers_core::statistics::{and_list, seconds};

use super::{Accuracy, Amount, Assessment, first_names, key};

pub(super) fn assess(event: &WatchEvent, stoppage: &Stoppage) -> Assessment {
    let (anomaly, recommendation) = classify(&stoppage.symptom);
    let waiting = waiting_offsets(&stoppage.symptom).filter(|offsets| !offsets.is_empty());
    let amount = waiting.map(Amount::of_lag);
    let mut clause = describe(event, stoppage);
    if let Some(amount) = amount {
        clause += &format!(", with {}", amount.lag());
    }
    let evidence = evidence(event, stoppage);
    let mut found = Assessment::permitted(anomaly, clause, evidence, recommendation);
    found.offset = waiting.map(|offsets| offsets.start);
    found.amount = amount.unwrap_or_default();
    if let Activity::Group(group) = &stoppage.activity {
        found.group = Some(group.clone());
    }
    found.cause.component = match stoppage.symptom {
        Symptom::OpenTransaction { .. } => Component::Application,
        _ => Component::Unknown,
    };
    found.permitted = Permitted::Undecided;
    // Its consumers may be reading without committing, or committing where the watch cannot see it.
    found.is_unconfirmed = matches!(
        stoppage.symptom,
        Symptom::NoCommits(_) | Symptom::UnreadableOffset
    );
    found
}

/// Makes the backlog of a group a lower bound if the log was truncated below its offset. The group may
/// not have read the new records below that offset either.
pub(super) fn allow_for_truncations(assessed: &mut [(&WatchEvent, Assessment)]) {
    let mut cut_off = BTreeSet::new();
    for (event, found) in assessed.iter() {
        if found.anomaly == Anomaly::OffsetOutOfLog {
            cut_off.insert((key(event), found.group.clone()));
        }
    }
    for (event, found) in assessed {
        if matches!(event.change, WatchedChange::Stopped(_))
            && cut_off.contains(&(key(event), found.group.clone()))
        {
            found.amount.accuracy = found.amount.accuracy.and(Accuracy::AtLeast);
        }
    }
}

fn classify(symptom: &Symptom) -> (Anomaly, Recommendation) {
    use Recommendation as Fix;
    match symptom {
        Symptom::NoRecords => (Anomaly::StoppedWrites, Fix::CheckProducers),
        Symptom::NoMembers(_) => (Anomaly::StoppedGroup, Fix::RestartConsumers),
        Symptom::NoCommits(_) | Symptom::UnreadableOffset => {
            (Anomaly::StalledGroup, Fix::CheckConsumers)
        }
        Symptom::OpenTransaction { .. } => (Anomaly::StalledGroup, Fix::AbortTransaction),
        Symptom::GrowingLag(_) => (Anomaly::LaggingGroup, Fix::CheckConsumers),
        Symptom::Unlisted => (Anomaly::StoppedBroker, Fix::RestartBroker),
        Symptom::Unreachable(_) => (Anomaly::StoppedBroker, Fix::CheckAdvertisedAddress),
        Symptom::OutOfSync {
            offline_dirs,
            is_throttled,
            ..
        } => {
            let fix = match (offline_dirs.is_empty(), is_throttled) {
                (false, _) => Fix::RepairLogDir,
                (true, true) => Fix::RemoveReplicationThrottle,
                (true, false) => Fix::RestoreReplicas,
            };
            (Anomaly::StoppedReplica, fix)
        }
        Symptom::StaleMetadata => (Anomaly::StoppedController, Fix::RestartControllers),
        Symptom::NoMajority(_) => (Anomaly::LostQuorum, Fix::RestartControllers),
    }
}

fn waiting_offsets(symptom: &Symptom) -> Option<&Range<i64>> {
    match symptom {
        Symptom::NoMembers(waiting)
        | Symptom::NoCommits(waiting)
        | Symptom::GrowingLag(waiting)
        | Symptom::OpenTransaction { waiting, .. } => Some(waiting),
        _ => None,
    }
}

/// Names who has stopped, as in "group billing" or "broker n2".
pub(super) fn subject(event: &WatchEvent, activity: &Activity) -> String {
    match activity {
        Activity::Writes => event.topic.clone(),
        Activity::Group(group) => format!("group {group}"),
        Activity::Broker(id) | Activity::Replication(id) => format!("broker n{id}"),
        Activity::Controller(id) => format!("controller n{id}"),
        Activity::Quorum => "the controllers".to_owned(),
    }
}

/// Returns a clause that says what has stopped, and since when.
pub(super) fn describe(event: &WatchEvent, stoppage: &Stoppage) -> String {
    let what = match (&stoppage.activity, &stoppage.symptom) {
        (Activity::Writes, _) => "had got no records".to_owned(),
        (Activity::Group(_), Symptom::GrowingLag(_)) => {
            format!("had been falling behind in {}", key(event))
        }
        (Activity::Group(_), Symptom::UnreadableOffset) => {
            format!("had shown no offset in {}", key(event))
        }
        (Activity::Group(_), _) => format!("had committed nothing in {}", key(event)),
        (Activity::Broker(_), _) => "had not responded".to_owned(),
        (Activity::Replication(_), _) => "had been behind its leaders".to_owned(),
        (Activity::Controller(_), _) => "had been out of sync".to_owned(),
        (Activity::Quorum, _) => "had been without a majority".to_owned(),
    };
    let subject = subject(event, &stoppage.activity);
    format!("{subject} {what} since {}", seconds(stoppage.since_ns))
}

/// Returns the clause that takes a warning back.
pub(super) fn describe_resumption(event: &WatchEvent, activity: &Activity) -> String {
    let what = match activity {
        Activity::Writes => "was getting records again".to_owned(),
        Activity::Group(_) => format!("was no longer held up in {}", key(event)),
        Activity::Broker(_) => "was responding again".to_owned(),
        Activity::Replication(_) => "was no longer behind its leaders".to_owned(),
        Activity::Controller(_) => "was no longer out of sync".to_owned(),
        Activity::Quorum => "had a majority again".to_owned(),
    };
    format!("{} {what}", subject(event, activity))
}

/// Says what was seen. It names its subject, because a report quotes it without the finding.
fn evidence(event: &WatchEvent, stoppage: &Stoppage) -> String {
    let subject = subject(event, &stoppage.activity);
    match &stoppage.symptom {
        Symptom::NoRecords => {
            let since = seconds(stoppage.since_ns);
            format!("The topic {subject} was getting records regularly until {since}.")
        }
        Symptom::NoMembers(_) => format!("The {subject} was reading, and now has no members."),
        Symptom::NoCommits(waiting) => format!(
            "The {subject} stands at offset {} of {}, and was not that far behind before. Its consumers are stuck or throttled, or they read without committing.",
            waiting.start,
            key(event)
        ),
        Symptom::UnreadableOffset => format!(
            "The {subject} was reading, and the brokers no longer report its offsets. An ACL hides it, it has no coordinator, or a transaction that commits its offsets is still open."
        ),
        Symptom::OpenTransaction { offset, .. } => format!(
            "A transaction has been open since offset {offset} of {}, and a consumer with isolation.level=read_committed cannot read past it.",
            key(event)
        ),
        Symptom::GrowingLag(_) => {
            format!("The {subject} was keeping up, and now reads less than is written.")
        }
        Symptom::Unlisted => format!("The other brokers no longer list {subject}."),
        Symptom::Unreachable(address) => format!(
            "The cluster sends the clients of {subject} to {address}, where it does not respond to the watch."
        ),
        Symptom::OutOfSync {
            topics,
            is_throttled,
            offline_dirs,
        } => {
            let topics = first_names(topics);
            let obstacle = replication_obstacle(offline_dirs, *is_throttled);
            format!(
                "The {subject} is running, but its replicas of {topics} have left the ISR.{obstacle}"
            )
        }
        Symptom::StaleMetadata => {
            format!("The active controller reports that {subject} no longer copies its log.")
        }
        Symptom::NoMajority(voters) => without_majority(voters),
    }
}

fn replication_obstacle(offline_dirs: &[String], is_throttled: bool) -> String {
    if !offline_dirs.is_empty() {
        return format!(" It has taken {} offline.", and_list(offline_dirs));
    }
    if is_throttled {
        return " Each such topic has a list of throttled replicas, and a throttle applies while a replica is out of sync.".to_owned();
    }
    String::new()
}

fn without_majority(voters: &[i32]) -> String {
    let names = Vec::from_iter(voters.iter().map(|id| format!("n{id}")));
    let observation = match names.as_slice() {
        [] => "The brokers reach no active controller.".to_owned(),
        [only] => format!("The brokers do not reach {only}, the only controller."),
        _ => format!("None of the controllers {} is active.", and_list(&names)),
    };
    format!("{observation} Until one is active, no leader is elected and no ISR changes.")
}
