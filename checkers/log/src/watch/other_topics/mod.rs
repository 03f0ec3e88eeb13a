//! Checks the topics that a watch follows without writing to them or reading their records.
//!
//! Every offset below a high watermark is committed, so its loss is a violation whatever the
//! producers asked for. The polls prove some things and miss others: a finding states only what
//! follows from them, and a partition that could not be checked at the end prevents a pass.

mod truncation;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::NotTested;
use plimsoll_checkers_core::finding::{Anomaly, Decision, Finding, Permitted, Recommendation};
use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::history::events::{
    Leadership, LogBound, NameList, PartitionChange, PartitionEvent, TopicsFollowed,
    UncheckedReason,
};
use plimsoll_checkers_core::statistics::{and_list, seconds};

/// The name and definition of each anomaly.
pub(crate) const ANOMALIES: [(Anomaly, &str); 3] = [
    (
        Anomaly::LogTruncation,
        "the log of another topic was truncated below its earlier high watermark",
    ),
    (
        Anomaly::UncleanElection,
        "a partition of another topic elected a leader from outside the ISR",
    ),
    (
        Anomaly::OffsetOutOfLog,
        "the committed offset of a group is no longer in the log",
    ),
];

const NAMES_SHOWN: usize = 5;

/// The result of checking the other topics.
#[derive(Debug, Clone)]
pub(crate) struct OtherTopics {
    pub followed: TopicsFollowed,
    pub findings: Vec<Finding>,
}

impl OtherTopics {
    /// Returns `None` if the run followed no other topics.
    pub(crate) fn check(history: &History) -> Option<Self> {
        let (_, followed) = history.observations::<TopicsFollowed>().next_back()?;
        let events = history.observations::<PartitionEvent>();
        let findings = events.filter_map(|(_, event)| evaluate_event(&event));
        Some(Self {
            followed,
            findings: findings.collect(),
        })
    }

    /// Returns what the watch should have checked, and could not.
    pub(crate) fn not_tested(&self) -> Vec<NotTested> {
        let followed = &self.followed;
        if followed.is_initial {
            return vec![NotTested::new(
                "the watch ended before its final check of the other topics",
                "End it with one Ctrl-C, and wait for the report",
            )];
        }
        let unlisted = match (followed.topics, followed.groups) {
            (None, _) => Some("no broker listed the other topics in time"),
            (_, None) => Some("no broker listed its groups in time"),
            _ => None,
        };
        let recommendation = "Watch from a machine that is closer to the cluster";
        let unlisted = unlisted.map(|missing| NotTested::new(missing, recommendation));
        let unchecked = followed.unchecked.iter();
        let unchecked = unchecked.map(|(why, topics)| untested(*why, topics));
        unlisted.into_iter().chain(unchecked).collect()
    }
}

fn untested(reason: UncheckedReason, topics: &NameList) -> NotTested {
    let (reason, recommendation) = match reason {
        UncheckedReason::NoLeader => (
            "a partition had no leader at the end",
            "Watch until every partition has one",
        ),
        UncheckedReason::NoOffsets => (
            "a leader did not report its offsets at the end",
            "Watch until the brokers have recovered",
        ),
        UncheckedReason::NoBaseline => (
            "a partition was offline at the start",
            "Start the watch while every partition has a leader",
        ),
        UncheckedReason::NoEpochs => (
            "the brokers report no leader epochs",
            "Upgrade them to Kafka 2.1 or later",
        ),
    };
    let topics = first_names(topics);
    let missing = format!("could not check {topics}, because {reason}");
    NotTested::new(missing, recommendation)
}

/// Formats the first names, as in "a, b, c, d, e and 7 more".
pub fn first_names(list: &NameList) -> String {
    let mut shown = Vec::from_iter(list.names.iter().take(NAMES_SHOWN).cloned());
    let omitted = list.count.saturating_sub(shown.len() as u64);
    if omitted > 0 {
        shown.push(format!("{omitted} more"));
    }
    and_list(&shown)
}

/// What an event means.
struct Assessment {
    anomaly: Anomaly,
    offset: Option<i64>,
    /// What happened, without the time and the final period.
    clause: String,
    /// Why it happened or what follows from it, in complete sentences.
    evidence: String,
    permitted: Permitted,
    component: Component,
    recommendation: Option<Recommendation>,
}

/// Returns the finding that `event` proves, if any.
pub fn evaluate_event(event: &PartitionEvent) -> Option<Finding> {
    let key = format!("{}-{}", event.topic, event.partition);
    let mut assessment = match &event.change {
        PartitionChange::ShortLog(log) => truncation::assess(&key, log)?,
        PartitionChange::Election { before, after } => election(&key, before, after)?,
        PartitionChange::Commit {
            group,
            offset,
            bound,
        } => commit(&key, group, *offset, *bound)?,
    };
    if event.topic_id.is_none() && assessment.permitted == Permitted::No {
        assessment.permitted = Permitted::Undecided;
        assessment.component = Component::Unknown;
        assessment.recommendation = None;
        assessment.evidence =
            "The brokers report no topic ids, so the topic may have been recreated.".to_owned();
    }
    let finding = Finding {
        key,
        offset: assessment.offset,
        time_ns: event.seen_ns,
        recommendation: assessment.recommendation,
        message: format!("At {}, {}.", seconds(event.seen_ns), assessment.clause),
        ..Finding::of(assessment.anomaly)
    };
    let cause = assessment.component.because(&assessment.evidence);
    let decision = Decision::new(assessment.permitted, assessment.evidence);
    Some(finding.with_cause(cause).decided(decision))
}

fn election(key: &str, before: &Leadership, after: &Leadership) -> Option<Assessment> {
    let leader = after.leader?;
    (before.was_eligible(after) == Some(false)).then(|| Assessment {
        anomaly: Anomaly::UncleanElection,
        offset: None,
        clause: format!("n{leader} had become leader of {key} from outside the ISR"),
        evidence: "An election from outside the ISR can lose records that were committed after the last poll.".to_owned(),
        permitted: Permitted::Undecided,
        component: Component::Unknown,
        recommendation: Some(Recommendation::AvoidUncleanElections),
    })
}

fn commit(key: &str, group: &str, offset: i64, bound: LogBound) -> Option<Assessment> {
    let (place, evidence, permitted, component, recommendation) = match bound {
        LogBound::Start(start) if offset < start => (
            format!("the log starts at {start}"),
            "Retention or DeleteRecords removed records that the group had not committed.",
            Permitted::Yes,
            Component::Configuration,
            Some(Recommendation::KeepUnconsumedRecords),
        ),
        LogBound::End(end) if offset > end => (
            format!("the log ends at {end}"),
            "Either the log was truncated, or a client committed an offset that it had not read.",
            Permitted::Undecided,
            Component::Unknown,
            None,
        ),
        LogBound::Truncation(end) if offset > end => (
            format!("the log was truncated at {end}"),
            "This follows from the truncation. Reset the group's offsets, or it can skip new records.",
            Permitted::No,
            Component::Unknown,
            Some(Recommendation::ResetGroupOffsets),
        ),
        _ => return None,
    };
    Some(Assessment {
        anomaly: Anomaly::OffsetOutOfLog,
        offset: Some(offset),
        clause: format!("group {group} had committed offset {offset} of {key}, but {place}"),
        evidence: evidence.to_owned(),
        permitted,
        component,
        recommendation,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_offset_whose_cause_is_known_has_a_recommendation() {
        for (bound, expected) in [
            (
                LogBound::Start(9),
                Some(Recommendation::KeepUnconsumedRecords),
            ),
            (
                LogBound::Truncation(3),
                Some(Recommendation::ResetGroupOffsets),
            ),
            (LogBound::End(3), None),
        ] {
            let assessment = commit("orders-0", "billing", 5, bound).unwrap();
            assert_eq!(assessment.recommendation, expected);
        }
    }
}
