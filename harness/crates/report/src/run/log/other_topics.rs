//! What a watch found in the topics that it does not write to, and which of them it could not see.

use plimsoll_checkers::history::events::{NameList, TopicsFollowed, WatchEvent};
use plimsoll_checkers::other_topics::{
    describe_change, first_names, is_watched, restart_warnings, summarize,
};
use plimsoll_checkers::{Finding, LogVerdict, Property};

use crate::document::{Block, Headline, Item, Section};
use crate::outcome::Outcome;
use crate::run::context::{Context, omission_note};
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::{join, text_if};

const TERMINAL_ROWS_MAX: usize = 15;

fn findings(verdict: &LogVerdict) -> impl Iterator<Item = &Finding> {
    let findings = verdict.findings.iter();
    findings.filter(|finding| is_watched(finding.anomaly))
}

/// Starts `headline` with the worst finding in the user's topics and with all that has stopped, and puts
/// the other findings into its explanation. The original text, which is about the probe topic, also
/// moves to the explanation unless the probe topic lost records.
pub(super) fn lead(headline: &mut Headline, context: &Context<'_>, verdict: &LogVerdict) {
    let Some(worst) = verdict.affected_topics.first() else {
        return;
    };
    let impacts = verdict.affected_topics.iter().cloned();
    let (main, others): (Vec<_>, Vec<_>) = impacts.partition(|impact| {
        let is_worst =
            (impact.anomaly, impact.is_unconfirmed) == (worst.anomaly, worst.is_unconfirmed);
        is_worst || impact.anomaly.has(Property::Stoppage)
    });
    let main = join(summarize(&main), " ");
    let mut probe = std::mem::replace(&mut headline.text, main.clone());
    if verdict.measures.lost_acked > 0 {
        headline.text = format!("{main} {}", std::mem::take(&mut probe));
    }
    let others = summarize(&others);
    headline.explanation = join(others.iter().chain([&probe, &headline.explanation]), " ");
    headline.highlight.clear();
    if context.outcome == Outcome::Inconclusive {
        add_fixes(headline, verdict);
    }
}

/// Takes the fix of an inconclusive result from the worst finding, and from each kind of stoppage.
fn add_fixes(headline: &mut Headline, verdict: &LogVerdict) {
    let stoppages = findings(verdict).filter(|found| found.anomaly.has(Property::Stoppage));
    let mut stoppages = Vec::from_iter(stoppages);
    stoppages.dedup_by_key(|found| found.anomaly);
    let worst = findings(verdict).find_map(|found| found.recommendation);
    let mut fixes = Vec::from_iter(worst);
    for fix in stoppages.iter().filter_map(|found| found.recommendation) {
        if !fixes.contains(&fix) {
            fixes.push(fix);
        }
    }
    if fixes.is_empty() {
        return;
    }
    let mut untested = verdict.not_tested.iter();
    let is_specific = untested.any(|untested| untested.recommendation.is_some());
    let to_conclude = text_if(is_specific, &headline.fix);
    let fixes = fixes.iter().map(ToString::to_string);
    headline.fix = join(fixes.chain([to_conclude]), " ");
}

/// Returns the sentences that qualify any headline. Empty if the run followed no other topics.
pub(super) fn summary(verdict: &LogVerdict) -> String {
    let Some(followed) = &verdict.other_topics else {
        return String::new();
    };
    let is_clean = verdict.affected_topics.is_empty()
        && verdict.harness_failure.is_none()
        && followed.unchecked.is_empty()
        && !followed.is_initial;
    let result = match followed.topics {
        Some(0) => "No other topic was visible.".to_owned(),
        Some(topics) if is_clean => format!(
            "In {}, the polls found no lost or skipped records, no outage beyond a failover, and nothing that stopped unexpectedly. They cannot see refused writes among others that succeed, or a loss above the high watermark, as with acks=1.",
            counted(topics, "other topic")
        ),
        _ => String::new(),
    };
    let hidden = followed.hidden.clone().unwrap_or_default();
    let lists = [
        ("Deleted during the watch", &followed.deleted),
        ("Topics whose settings changed", &followed.reconfigured),
        ("Topics that were reassigned", &followed.reassigned),
        ("Groups that were restarted", &followed.restarted_groups),
        (
            "Topics that went quiet, but may only be written now and then",
            &followed.silent_topics,
        ),
        (
            "Groups that have left records waiting for over 30 s",
            &followed.silent_groups,
        ),
        (
            "Groups that moved ahead without members, through a reset or a consumer that assigns its own partitions",
            &followed.moved_groups,
        ),
        ("Not checked, for lack of the Describe ACL", &hidden),
        (
            "Checked without their settings, such as min.insync.replicas, for lack of the DescribeConfigs ACL",
            &followed.unread_settings,
        ),
        ("Groups that could not be read", &followed.unread_groups),
    ];
    let lists = lists.map(|(label, names)| listed(label, names));
    join([result].into_iter().chain(lists), " ")
}

pub(super) fn section(context: &Context<'_>, verdict: &LogVerdict) -> Section {
    let Some(followed) = &verdict.other_topics else {
        return Section::default();
    };
    let mut blocks = vec![Block::Paragraph(watched_topics(verdict))];
    blocks.extend(events(context, verdict));
    blocks.push(Block::Paragraph(join(restart_warnings(followed), " ")));
    Section::new("Your topics", blocks)
}

/// Says which topics and groups a watch has followed. Empty if it followed none.
pub(in crate::run) fn watched_topics(verdict: &LogVerdict) -> String {
    let Some(followed) = &verdict.other_topics else {
        return String::new();
    };
    let maybe_hidden = "Topics that the client may not describe are invisible. Grant Describe on the cluster to have them named.";
    let notes = [
        elections(followed),
        controllers(followed).to_owned(),
        text_if(
            followed.hidden.is_none() && !followed.is_cut_off,
            maybe_hidden,
        ),
        listed(
            "Groups whose offsets were already outside the log",
            &followed.stale_groups,
        ),
    ];
    let scope = followed.topics.map(|topics| {
        format!(
            "Followed {} with {}, including any internal ones, and the offsets of {}.",
            counted(topics, "topic"),
            counted(followed.partitions, "partition"),
            counted(followed.groups.unwrap_or(0), "group")
        )
    });
    join(scope.into_iter().chain(notes), " ")
}

/// Lists the findings and the changes in the order in which they were seen.
fn events(context: &Context<'_>, verdict: &LogVerdict) -> [Block; 2] {
    let changes = context.history.observations::<WatchEvent>();
    let changes = changes.filter_map(|(_, event)| Some((event.seen_ns, describe_change(&event)?)));
    let found = findings(verdict).map(|found| (found.time_ns, found.message.clone()));
    // The findings are in order of severity, so the limit leaves out the least important.
    let mut events = Vec::from_iter(found.chain(changes));
    let (total, limit) = (events.len(), context.max_rows(TERMINAL_ROWS_MAX));
    events.truncate(limit);
    events.sort_by_key(|(time_ns, _)| *time_ns);
    let items = events.into_iter().map(|(_, text)| Item::from(text));
    [
        Block::List(items.collect()),
        omission_note(total, limit, "event", "verdict.json and the history"),
    ]
}

fn controllers(followed: &TopicsFollowed) -> &'static str {
    match followed.has_quorum {
        Some(true) => "The controllers had a majority at the end.",
        Some(false) => "The controllers had no majority at the end.",
        None if followed.is_cut_off => "No broker responded at the end.",
        None => "The controllers were not followed, because the brokers describe no KRaft quorum.",
    }
}

fn elections(followed: &TopicsFollowed) -> String {
    let seen = format!(
        "Observed {} in these topics.",
        counted(followed.elections, "leader change")
    );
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
