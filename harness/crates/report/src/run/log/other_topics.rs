//! What a watch found in the topics that it does not write to, and which of them it could not see.

use plimsoll_checkers::history::events::{NameList, TopicsFollowed, topic_of};
use plimsoll_checkers::other_topics::first_names;
use plimsoll_checkers::{Anomaly, Finding, LogVerdict, Permitted};

use crate::document::{Block, Section};
use crate::numbers::{count, counted};
use crate::text::{join, text_if};

fn truncations(verdict: &LogVerdict) -> impl Iterator<Item = &Finding> {
    let findings = verdict.findings.iter();
    findings.filter(|finding| {
        finding.anomaly == Anomaly::LogTruncation && finding.permitted == Permitted::No
    })
}

/// Returns the headline of a run in which a log was truncated.
pub(super) fn headline(verdict: &LogVerdict) -> Option<String> {
    let topics = truncations(verdict).map(|found| topic_of(&found.key));
    let topics = NameList::from_iter(std::collections::BTreeSet::from_iter(topics));
    let noun = if topics.count == 1 { "topic" } else { "topics" };
    let text = format!(
        "The {noun} {} lost committed records.",
        first_names(&topics)
    );
    (topics.count > 0).then_some(text)
}

/// Returns the sentences that qualify any headline. Empty if the run followed no other topics.
pub(super) fn summary(verdict: &LogVerdict) -> String {
    let Some(followed) = &verdict.other_topics else {
        return String::new();
    };
    let result = match (truncations(verdict).next(), followed.topics) {
        // Unless the probe topic lost records too, the headline's cause describes the truncation.
        (Some(first), _) => text_if(
            verdict.violations.contains(&Anomaly::LostWrite),
            format!("{} {}", first.message, first.cause.evidence),
        ),
        (None, None) => String::new(),
        (None, Some(0)) => "No other topic was visible.".to_owned(),
        (None, Some(_)) if verdict.anomaly_counts.contains_key(&Anomaly::LogTruncation) => {
            String::new()
        }
        (None, Some(topics)) => format!(
            "In {}, no log was truncated below a high watermark that was polled. A loss above it, as with acks=1, cannot be seen.",
            counted(topics, "other topic")
        ),
    };
    let hidden = followed.hidden.clone().unwrap_or_default();
    let hidden = listed("Not checked, for lack of the Describe ACL", &hidden);
    let deleted = listed("Deleted during the watch", &followed.deleted);
    let groups = listed("Groups that could not be read", &followed.unread_groups);
    join([result, hidden, groups, deleted], " ")
}

pub(super) fn section(verdict: &LogVerdict) -> Section {
    let Some(followed) = &verdict.other_topics else {
        return Section::default();
    };
    let maybe_hidden = "Topics that the client may not describe are invisible. Grant Describe on the cluster to have them named.";
    let notes = [
        elections(followed),
        text_if(followed.hidden.is_none(), maybe_hidden),
        listed(
            "Groups whose offsets were already outside the log",
            &followed.stale_groups,
        ),
    ];
    let scope = followed.topics.map(|topics| {
        format!(
            "Followed {} with {}, and the offsets of {}.",
            counted(topics, "topic"),
            counted(followed.partitions, "partition"),
            counted(followed.groups.unwrap_or(0), "group")
        )
    });
    let text = join(scope.into_iter().chain(notes), " ");
    Section::new("Other topics", vec![Block::Paragraph(text)])
}

fn elections(followed: &TopicsFollowed) -> String {
    let seen = format!("Observed {}.", counted(followed.elections, "leader change"));
    let unconfirmed = format!(
        "For {} of them, the polls do not show whether the new leader had joined the ISR.",
        count(followed.unconfirmed_elections)
    );
    let unconfirmed = text_if(followed.unconfirmed_elections > 0, unconfirmed);
    text_if(followed.elections > 0, join([seen, unconfirmed], " "))
}

fn listed(label: &str, names: &NameList) -> String {
    text_if(names.count > 0, format!("{label}: {}.", first_names(names)))
}
