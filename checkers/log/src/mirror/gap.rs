//! Checks that a mirror says so when records vanish from its source before it has copied them.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::history::events::InstanceExit;
use plimsoll_checkers_core::history::mirror::{MirrorLog, MirrorWarning};
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::facts::{Facts, Position};
use super::figures::{Alarm, GapFigures};
use super::losses::{self, Loss, Missing};
use super::records;

/// Returns how the mirror reacted to the deletion of source records, if there was one.
pub(super) fn alarm(facts: &Facts<'_>) -> Option<Alarm> {
    let deletion = facts.first_deletion()?;
    let mut exits = facts.history.observations::<InstanceExit>();
    let exit = exits.rfind(|(op, exit)| op.index > deletion.index && !exit.expected);
    let log = facts.history.observations::<MirrorLog>().next_back();
    let log = log.map(|(_, log)| log).unwrap_or_default();
    let offsets = gap_offsets(facts);
    let cites_gap = |warning: &MirrorWarning| {
        warning
            .numbers
            .iter()
            .any(|number| offsets.contains(number))
    };
    let warnings = || log.warnings.iter();
    if let Some(report) = warnings().find(|warning| !warning.is_routine && cites_gap(warning)) {
        return Some(Alarm::Logged(report.line.clone()));
    }
    if let Some((exit, _)) = exit {
        let mut arrivals = facts.records.values().filter_map(|record| record.arrival);
        return Some(if arrivals.any(|arrival| arrival.index > exit.index) {
            Alarm::Restarted
        } else {
            Alarm::Exited
        });
    }
    Some(match warnings().min_by_key(|warning| warning.is_routine) {
        Some(warning) => Alarm::Unclear(warning.line.clone()),
        None if log.lines > 0 => Alarm::Silent,
        None => Alarm::Unknown,
    })
}

/// Returns the offsets on both sides of each end of a gap. A warning that contains one of these
/// numbers is taken to be about the gap, whatever its format. The source topic is padded, so the
/// offsets are too large to be mistaken for a date or a partition number. The size of the gap is
/// not used, because it could be mistaken for either.
fn gap_offsets(facts: &Facts<'_>) -> Vec<i64> {
    let last_copied = facts.copied.iter().filter_map(|(key, copied)| {
        let (_, offset) = copied
            .iter()
            .rfind(|offset| facts.was_deleted(key, **offset))?;
        Some(*offset)
    });
    let trims = facts.trims.iter().map(|(_, trim)| trim);
    let last_deleted = trims
        .filter(|trim| facts.copied.contains_key(trim.key.as_str()))
        .map(|trim| trim.offset.saturating_sub(1));
    last_copied
        .chain(last_deleted)
        .flat_map(|offset| [offset, offset.saturating_add(1)])
        .collect()
}

/// Counts what the gap cost. A hole after the mirror has resumed has another cause, and does not count.
pub(super) fn measure(facts: &Facts<'_>, missing: &[Missing<'_>], alarm: Alarm) -> GapFigures {
    let mut gap = GapFigures {
        deleted: losses::count(missing, Loss::Deleted),
        skipped: 0,
        has_stale_position: false,
        alarm,
    };
    for (&key, copied) in &facts.copied {
        let Some(&resumed) = copied
            .iter()
            .find(|offset| !facts.was_deleted(key, **offset))
        else {
            continue;
        };
        let holes = missing
            .iter()
            .filter(|record| record.key == key && record.loss == Loss::Hole);
        let skipped = holes.filter(|record| record.position < resumed).count() as u64;
        let stopped = copied.range(..resumed).next_back();
        gap.skipped += skipped;
        gap.has_stale_position |=
            skipped > 0 && stopped.is_some_and(|position| is_stale(*position, resumed));
    }
    gap
}

/// Returns whether the mirror resumed a recreated topic at a position that it had stored for the
/// old one. A stored position is at most one past the last copied offset, and is lower if the
/// mirror stores it rarely.
fn is_stale((old_topic, last_copied): Position, (topic, resumed): Position) -> bool {
    topic > old_topic && resumed <= last_copied.saturating_add(1)
}

/// Gives the findings about holes a recommendation, if the gap explains every one of them.
pub(super) fn recommend_for_holes(
    gap: &GapFigures,
    missing: &[Missing<'_>],
    findings: &mut [Finding],
) {
    if gap.skipped != losses::count(missing, Loss::Hole) {
        return;
    }
    for finding in findings {
        if finding.anomaly == Anomaly::MirrorHole {
            finding.recommendation = gap.recommendation_for_skipped();
        }
    }
}

pub(super) fn check(facts: &Facts<'_>, gap: &GapFigures, verdict: &mut ModelVerdict) {
    verdict.checked(
        Anomaly::SilentGap,
        "the mirror continued after a gap in its source, without a warning",
    );
    if gap.size() == 0 {
        verdict.add_not_tested(Reason::NoGap);
        return;
    }
    match gap.alarm {
        Alarm::Exited | Alarm::Logged(_) => {}
        Alarm::Restarted | Alarm::Unclear(_) => verdict.add_not_tested(Reason::UnclearGapWarning),
        Alarm::Unknown => verdict.add_not_tested(Reason::NoMirrorLog),
        Alarm::Silent => {
            let message = format!(
                "The mirror missed {}, and continued without a warning.",
                records(gap.size())
            );
            let evidence = "It did not exit, and no warning or error in its log names the topic.";
            let finding = Finding::from_events(Anomaly::SilentGap, message, facts.first_deletion());
            let recommendation = if gap.deleted > 0 {
                Some(Recommendation::MirrorBeforeDeleting)
            } else {
                gap.recommendation_for_skipped()
            };
            let finding = finding.caused_by(Component::Application, evidence);
            verdict.add(finding.with_recommendation(recommendation));
        }
    }
}
