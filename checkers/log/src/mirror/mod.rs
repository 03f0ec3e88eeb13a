//! Checks that a mirror copies the acknowledged records of a primary cluster to a backup, and that
//! a consumer group can continue there.
//!
//! A mirror is asynchronous and delivers at least once. It may therefore duplicate records, and lack
//! the tail of a primary that is destroyed. It may not skip a record or change their order.

mod copies;
mod facts;
mod failover;
mod figures;
mod gap;
mod keys;
mod losses;
mod primary;
#[cfg(test)]
mod tests;

pub use figures::{Alarm, FAILOVER_NOTE, GapFigures, GroupFigures, MirrorFigures};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::{ModelVerdict, Unit};

use self::facts::Facts;
use self::losses::Loss;

/// The key of the [`MirrorFigures`] in a verdict's JSON.
const FIGURES_KEY: &str = "mirror";

/// Checks the history of the `mirror` workload.
///
/// The caller adds the [rules for every recorded run](plimsoll_checkers_core::coverage::add_run_coverage).
///
/// # Errors
/// Returns an error if another workload recorded the history, or if an observation is malformed.
pub fn check(history: &History, timeline: &Timeline) -> Result<ModelVerdict, HistoryError> {
    let facts = Facts::new(history, timeline)?;
    let mut verdict = ModelVerdict::named(Model::Mirror, Model::Mirror.name());
    let figures = if facts.read.is_some() {
        check_backup(&facts, &mut verdict)
    } else {
        verdict.add_not_tested(Reason::BackupNotRead);
        MirrorFigures::default()
    };
    let mut verdict = verdict.finish();
    verdict.notes.extend(figures.sentences());
    let figures = serde_json::to_value(figures).unwrap_or_default();
    verdict.details.insert(FIGURES_KEY, figures);
    Ok(verdict)
}

/// Returns the figures in a verdict of [`check`], or `None` for the verdict of another checker.
pub fn figures_of(verdict: &ModelVerdict) -> Option<MirrorFigures> {
    serde::Deserialize::deserialize(verdict.details.get(FIGURES_KEY)?).ok()
}

fn check_backup(facts: &Facts<'_>, verdict: &mut ModelVerdict) -> MirrorFigures {
    let alarm = gap::alarm(facts);
    let missing = losses::check(facts, alarm.as_ref(), verdict);
    copies::check(facts, verdict);
    keys::check(facts, verdict);
    let figures = MirrorFigures {
        remote_topic: facts.found.as_ref().map(|found| found.remote_topic.clone()),
        tail: losses::count(&missing, Loss::Tail),
        has_slow_link: facts.has_slow_link(),
        lacks_earlier_records: facts.lacks_earlier_records(),
        writes_resumed_ms: failover::writes_resumed_ms(facts),
        group: failover::check_group(facts, verdict),
        gap: alarm.map(|alarm| gap::measure(facts, &missing, alarm)),
    };
    if let Some(found) = &figures.gap {
        gap::check(facts, found, verdict);
        gap::recommend_for_holes(found, &missing, &mut verdict.findings);
    }
    measure(&figures, verdict);
    verdict.summary = Some(summary(facts));
    figures
}

fn measure(figures: &MirrorFigures, verdict: &mut ModelVerdict) {
    if let Some(ms) = figures.writes_resumed_ms {
        verdict.totals.unavailable_ms = Some(ms);
        verdict.metric("recovery time", Some(ms), Unit::Milliseconds);
        verdict.note(FAILOVER_NOTE);
    }
    if let Some(group) = &figures.group {
        verdict.totals.reads_unavailable_ms = group.resumed_ms;
        verdict.metric("skipped", Some(group.skipped), Unit::Count);
        verdict.metric("repeated", Some(group.repeated), Unit::Count);
        verdict.metric("group resumes", group.resumed_ms, Unit::Milliseconds);
    }
}

fn summary(facts: &Facts<'_>) -> String {
    let acked = facts.records.values().filter(|record| record.ack.is_some());
    let acked = with_separators(acked.count() as u64);
    match facts.count_absent() {
        0 => format!("The backup has all {acked} acknowledged records."),
        absent => format!(
            "The backup lacks {} of {acked} acknowledged records.",
            with_separators(absent)
        ),
    }
}

/// Formats a number of records, as in "1 record" and "1,200 records".
fn records(count: u64) -> String {
    match count {
        1 => "1 record".to_owned(),
        _ => format!("{} records", with_separators(count)),
    }
}
