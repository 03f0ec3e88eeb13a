//! Checks the topics that a watch follows without writing to them or reading their records.
//!
//! Each event of the monitor is assessed by itself, so that a watch can print a finding at once, and
//! its report says the same later. The polls prove some things and miss others: a finding states only
//! what follows from them, and a partition that could not be checked at the end prevents a pass.
//!
//! What an operator or retention may do is permitted, but is still a finding if it costs records or
//! writes. Only a loss that no setting accounts for is a violation. If a correct client can cause the
//! same observations as a loss, the finding is undecided, and says that the loss may have happened. So is
//! anything that has stopped working (`stoppage.rs`).

mod amount;
mod availability;
mod current;
mod groups;
mod impact;
mod likely_cause;
mod messages;
mod removal;
mod stoppage;
mod truncation;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::{Cause, Component};
use plimsoll_checkers_core::coverage::{FaultCoverage, NotTested, Reason};
use plimsoll_checkers_core::finding::{
    Anomaly, Decision, Effect, Family, Finding, Permitted, Recommendation,
};
use plimsoll_checkers_core::guarantees::Guarantees;
use plimsoll_checkers_core::history::events::{
    Activity, ConsumerState, NameList, TopicsFollowed, UncheckedReason, WatchEvent, WatchedChange,
};
use plimsoll_checkers_core::history::{History, Requirement};
use plimsoll_checkers_core::statistics::{and_list, seconds, shell_quote};

pub use self::amount::{Accuracy, Amount};
use self::current::current_events;
pub use self::impact::{Impact, summarize};
pub use self::messages::{describe_change, describe_poll, restart_warnings};
pub(crate) use self::truncation::explain_disk_loss;

const NAMES_SHOWN: usize = 5;

/// Returns whether only this checker finds `anomaly`.
pub fn is_watched(anomaly: Anomaly) -> bool {
    severity(anomaly).is_some()
}

/// Returns the evidence of the first undecided finding, if all undecided findings are about watched
/// topics. Such a finding is undecided because the polls do not show what happened, so the usual
/// reason, that it may be permitted, would be wrong.
pub(crate) fn open_question(findings: &[Finding]) -> Option<Reason> {
    let all = findings.iter();
    let mut undecided = all.filter(|finding| finding.permitted == Permitted::Undecided);
    if !undecided.clone().all(|finding| is_watched(finding.anomaly)) {
        return None;
    }
    let evidence = &undecided.next()?.cause.evidence;
    Some(Reason::quoted(evidence.trim_end_matches('.')))
}

/// Returns the position of `anomaly` among those of watched topics, where 0 is the worst.
fn severity(anomaly: Anomaly) -> Option<usize> {
    Family::WatchedTopics
        .anomalies()
        .position(|other| other == anomaly)
}

/// The result of checking the other topics.
#[derive(Debug, Clone)]
pub(crate) struct OtherTopics {
    pub followed: TopicsFollowed,
    pub findings: Vec<Finding>,
    pub impacts: Vec<Impact>,
    /// What has stopped working, with one entry for each kind.
    pub stopped: Vec<NotTested>,
    /// The not-tested entry that says that nothing changed in the cluster. It is set only if the
    /// other topics or their groups show that something did, so that `amend` can remove it.
    refuted: Option<NotTested>,
}

impl OtherTopics {
    /// Returns `None` if the run followed no other topics.
    pub(crate) fn check(history: &History) -> Option<Self> {
        let (_, followed) = history.observations::<TopicsFollowed>().next_back()?;
        let events = current_events(history);
        let assessed = assess_all(&events);
        let goal = history.header().and_then(|header| header.fault_goal);
        let awaits_change = goal.is_some_and(|goal| goal.requires == Requirement::Change);
        let refuted = if awaits_change && (!assessed.is_empty() || followed.has_changes()) {
            FaultCoverage::default().missed_goal(history.header())
        } else {
            None
        };
        let findings = assessed.iter().map(|(event, found)| found.finding(event));
        Some(Self {
            followed,
            findings: findings.collect(),
            impacts: impact::add_up(&assessed),
            stopped: stopped(&assessed),
            refuted,
        })
    }

    /// Extends `not_tested`, which covers only the probe topic, to the whole watch. Removes the
    /// entry that the other topics refute, and adds their own entries.
    pub(crate) fn amend(&self, not_tested: &mut Vec<NotTested>) {
        not_tested.retain(|untested| Some(untested) != self.refuted.as_ref());
        not_tested.extend(self.not_tested());
    }

    /// Returns what the watch should have checked, and could not.
    fn not_tested(&self) -> Vec<NotTested> {
        let followed = &self.followed;
        if followed.is_initial {
            return vec![Reason::WatchEndedEarly.into()];
        }
        let unlisted = match (followed.topics, followed.groups) {
            (None, _) => Some(Reason::TopicsNotListed),
            (_, None) => Some(Reason::GroupsNotListed),
            _ => None,
        };
        let unchecked = followed.unchecked.iter();
        let unchecked = unchecked.map(|(why, topics)| untested(*why, topics));
        unlisted
            .into_iter()
            .chain(unchecked)
            .map(NotTested::from)
            .collect()
    }
}

/// Gives the evidence of the worst stoppage of each kind. The first entry says how to exclude them all.
fn stopped(assessed: &[(&WatchEvent, Assessment)]) -> Vec<NotTested> {
    let mut names = BTreeSet::new();
    let mut worst = Vec::new();
    for (event, found) in assessed {
        let activity = match &event.change {
            WatchedChange::Stopped(stoppage) => &stoppage.activity,
            WatchedChange::Outage(outage) if outage.is_unresolved => &Activity::Writes,
            _ => continue,
        };
        names.insert(activity.name(&event.topic));
        worst.push(found);
    }
    worst.dedup_by_key(|found| found.anomaly);
    let names = Vec::from_iter(names.into_iter().take(NAMES_SHOWN)).join(",");
    let mut names = Some(shell_quote(&names));
    let reasons = worst.into_iter().map(|found| {
        let evidence = found.cause.evidence.trim_end_matches('.').to_owned();
        match names.take() {
            Some(names) => Reason::StoppedDuringWatch { evidence, names },
            None => Reason::quoted(evidence),
        }
    });
    reasons.map(NotTested::from).collect()
}

fn untested(reason: UncheckedReason, topics: &NameList) -> Reason {
    let topics = first_names(topics);
    match reason {
        UncheckedReason::Hidden => Reason::HiddenTopics { topics },
        UncheckedReason::NoLeader => Reason::TopicsWithoutLeader { topics },
        UncheckedReason::NoOffsets => Reason::TopicsWithoutOffsets { topics },
        UncheckedReason::NoBaseline => Reason::TopicsWithoutBaseline { topics },
        UncheckedReason::NoEpochs => Reason::TopicsWithoutEpochs { topics },
    }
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
    group: Option<String>,
    amount: Amount,
    /// What happened, without the time and the final period.
    clause: String,
    permitted: Permitted,
    /// Whether it may have cost no records and no writes at all.
    is_unconfirmed: bool,
    /// Its evidence says why it happened or what follows from it.
    cause: Cause,
    recommendation: Option<Recommendation>,
}

impl Assessment {
    /// Returns something that Kafka is meant to do, given its settings and the operator's commands.
    fn permitted(
        anomaly: Anomaly,
        clause: String,
        evidence: impl Into<String>,
        recommendation: Recommendation,
    ) -> Self {
        Self {
            anomaly,
            offset: None,
            group: None,
            amount: Amount::default(),
            clause,
            permitted: Permitted::Yes,
            is_unconfirmed: false,
            cause: Component::Configuration.because(evidence),
            recommendation: Some(recommendation),
        }
    }

    /// Makes it a loss that the polls can neither prove nor rule out.
    fn unconfirmed(self) -> Self {
        Self {
            permitted: Permitted::Undecided,
            is_unconfirmed: true,
            ..self
        }
    }

    /// Adds what the state of a group's `consumers` says about removed records that it had not committed.
    fn given(mut self, consumers: ConsumerState) -> Self {
        match consumers {
            ConsumerState::Stopped => self,
            ConsumerState::Behind => {
                self.cause.evidence += " The group's consumers may have fetched some of them.";
                self
            }
            ConsumerState::Unknown => {
                self.cause.evidence += " The group's consumers may have read the records without committing them. If they did not, their logs show an offset that was out of range, or an unknown topic.";
                self.unconfirmed()
            }
        }
    }

    fn finding(&self, event: &WatchEvent) -> Finding {
        let finding = Finding {
            key: key(event),
            offset: self.offset,
            time_ns: event.seen_ns,
            recommendation: self.recommendation,
            message: timed(event, &self.clause),
            cause: self.cause.clone(),
            ..Finding::of(self.anomaly)
        };
        finding.decided(Decision::new(self.permitted, &self.cause.evidence))
    }
}

/// Returns the name of the event's partition, or else its [`subject`].
fn key(event: &WatchEvent) -> String {
    match event.partition {
        Some(partition) => format!("{}-{partition}", event.topic),
        None => subject(event),
    }
}

/// Returns the name of the event's topic, or else of the node that has stopped.
fn subject(event: &WatchEvent) -> String {
    match &event.change {
        WatchedChange::Stopped(stoppage) if event.topic.is_empty() => {
            stoppage::subject(event, &stoppage.activity)
        }
        _ => event.topic.clone(),
    }
}

/// Makes a sentence of a `clause` about `event`.
fn timed(event: &WatchEvent, clause: &str) -> String {
    format!("At {}, {clause}.", seconds(event.seen_ns))
}

fn assess(event: &WatchEvent) -> Vec<Assessment> {
    let mut assessments = assess_change(event);
    if let Some(cause) = &event.likely_cause {
        for found in &mut assessments {
            likely_cause::add(found, cause);
        }
    }
    assessments
}

fn assess_change(event: &WatchEvent) -> Vec<Assessment> {
    match &event.change {
        WatchedChange::ShortLog(log) => truncation::assess(event, log),
        WatchedChange::Election { before, after } => {
            Vec::from_iter(truncation::election(event, before, after))
        }
        WatchedChange::Outage(outage) => vec![availability::outage(event, outage)],
        WatchedChange::Reconfigured { before, after } => {
            Vec::from_iter(availability::fragile(event, before, after))
        }
        WatchedChange::Expired {
            offsets,
            earlier,
            has_groups,
        } => Vec::from_iter(removal::expired(event, offsets, earlier, *has_groups)),
        WatchedChange::Compacted { records } => vec![removal::compacted(event, *records)],
        WatchedChange::Stopped(stoppage) if stoppage.is_expected => Vec::new(),
        WatchedChange::Stopped(stoppage) => vec![stoppage::assess(event, stoppage)],
        WatchedChange::Gone(topic) => removal::gone(event, topic),
        WatchedChange::Group { group, change } => {
            Vec::from_iter(groups::assess(event, group, change))
        }
        WatchedChange::Hidden
        | WatchedChange::Returned
        | WatchedChange::Resumed(_)
        | WatchedChange::Acl(_)
        | WatchedChange::Quota(_) => Vec::new(),
    }
}

/// Assesses `events`. The worst anomalies are first, and among them the largest.
fn assess_all(events: &[WatchEvent]) -> Vec<(&WatchEvent, Assessment)> {
    let mut assessed = Vec::new();
    for event in events {
        assessed.extend(assess(event).into_iter().map(|found| (event, found)));
    }
    stoppage::allow_for_truncations(&mut assessed);
    assessed.sort_by_key(|(_, found)| (severity(found.anomaly), Reverse(found.amount.value)));
    assessed
}

/// Returns the findings that `event` proves.
pub fn evaluate_event(event: &WatchEvent, guarantees: &Guarantees) -> Vec<Finding> {
    let findings = assess(event).into_iter().map(|found| found.finding(event));
    findings
        .map(|finding| apply_strict(finding, guarantees))
        .collect()
}

/// With `--strict`, every loss is forbidden, but not one that may not have happened.
pub(crate) fn apply_strict(finding: Finding, guarantees: &Guarantees) -> Finding {
    let is_loss = match finding.permitted {
        // An undecided truncation is still a certain loss, because only its cause is unknown. Any
        // other undecided finding may not be a loss at all.
        Permitted::Undecided => finding.anomaly == Anomaly::LogTruncation,
        Permitted::Yes | Permitted::No => {
            is_watched(finding.anomaly) && Effect::of(finding.anomaly) == Effect::Loss
        }
    };
    if !guarantees.strict || !is_loss || finding.is_violation() {
        return finding;
    }
    let forbidden = Decision::new(Permitted::No, "");
    finding.decided(forbidden).due_to_strict_if(true)
}
