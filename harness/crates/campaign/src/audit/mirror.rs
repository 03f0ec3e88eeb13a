//! The incidents that an audit aims at a mirror between two clusters, and what to do about a failure.

use plimsoll_checkers::mirror::{Alarm, GapFigures};
use plimsoll_clusters::capabilities;
use plimsoll_engine::usage::{not_applicable, unsupported};
use plimsoll_report::text::join;
use plimsoll_spec::options::{Key, Options, Overrides, Setting, is_consumer_only};

use super::catalog::BETWEEN_SITES;
use super::gate::{FailureKind, Summary};
use super::subject::edit_pairs;

/// The incidents that only a mirror has, in execution order.
pub const OWN_INCIDENTS: [&str; 4] = [
    "mirror-crash",
    "retention-gap",
    "topic-recreated",
    "group-failover",
];
/// Their typical duration, relative to those that a mirror shares with a stretch cluster.
pub const WEIGHT: u32 = 6;
const SCENARIO_PREFIX: &str = "mirror-";

const TAIL_ADVICE: &str = "The primary acknowledges a record before the mirror has copied it. Alert on the mirror's lag. Only a cluster whose acks=all spans two sites avoids the loss.";
const SILENT_GAP_ADVICE: &str = "The mirror does not report records that are deleted before it has copied them. Alert on its lag, and let it catch up before retention or an operator deletes any.";
const OLD_POSITION_ADVICE: &str = "The mirror applied its old position to the new topic. Reset that position whenever you recreate a topic, or use a new name.";
const RESET_ADVICE: &str = "The mirror also skipped records that the primary still has. Check that it continues at the start of the log after a gap, as with auto.offset.reset=earliest.";
const SKIPPED_ADVICE: &str = "Do not fail over with these offsets, and reset groups to a time before the outage instead. MirrorMaker before 3.5 has known bugs in offset translation.";
const DEFAULT_ADVICE: &str =
    "The incident's report has the affected records. Compare their times with the mirror's log.";

/// Returns whether `options` name a mirror.
pub fn is_subject(options: &Options) -> bool {
    options.workload.is_mirror()
}

/// Returns the incidents that the mirror in `options` can be tested with, in execution order.
pub fn incident_names(options: &Options) -> Vec<&'static str> {
    match capabilities(options).has_virtual_time {
        true => BETWEEN_SITES.into(),
        false => BETWEEN_SITES.into_iter().chain(OWN_INCIDENTS).collect(),
    }
}

/// Returns the value of `--scenario` that runs `incident`, unless that is a cluster's or an
/// application's with these `options`.
pub fn scenario_name(incident: &str, options: &Options) -> Option<String> {
    let is_shared = is_subject(options) && BETWEEN_SITES.contains(&incident);
    let name = incident.trim_start_matches(SCENARIO_PREFIX);
    (is_shared || OWN_INCIDENTS.contains(&incident)).then(|| format!("{SCENARIO_PREFIX}{name}"))
}

/// Returns the options of the test that runs `incident` against the mirror in `setup`.
///
/// # Errors
/// [`NotApplicable`](plimsoll_engine::usage::NotApplicable) unless `setup` is a mirror and `incident`
/// is one of a mirror. [`Unsupported`](plimsoll_engine::usage::Unsupported) if it cannot be simulated.
pub fn for_incident(setup: &Overrides, incident: &str) -> anyhow::Result<Overrides> {
    let options = setup.options();
    if !is_subject(&options) {
        return Err(not_applicable("it requires two clusters and a mirror"));
    }
    let Some(name) = scenario_name(incident, &options) else {
        return Err(not_applicable("it is not an incident of a mirror"));
    };
    if !incident_names(&options).contains(&incident) {
        return Err(unsupported(
            "the simulated mirror stores no position and translates no offsets; use --system compose:FILE with two clusters",
        ));
    }
    let mut test = setup.clone().with(Setting::Scenario(name.into()));
    edit_pairs(&mut test, Key::ClientConfig, |it| {
        it.filter(|name| !is_consumer_only(name))
    });
    Ok(test)
}

/// Says what to do about a failed incident. No setting of the primary fixes one.
pub fn advice(summary: &Summary) -> String {
    let figures = summary.mirror.clone().unwrap_or_default();
    let has_gap = |test: fn(&GapFigures) -> bool| figures.gap.as_ref().is_some_and(test);
    let has_skipped = figures.group.as_ref().is_some_and(|it| it.skipped > 0);
    let hole_advice = match has_gap(|it| it.has_stale_position) {
        true => OLD_POSITION_ADVICE,
        false => RESET_ADVICE,
    };
    let advice = [
        (
            summary.has(FailureKind::Loss) && figures.tail > 0,
            TAIL_ADVICE,
        ),
        (has_gap(|it| it.skipped > 0), hole_advice),
        (
            has_gap(|it| it.deleted > 0 && it.alarm == Alarm::Silent),
            SILENT_GAP_ADVICE,
        ),
        (has_skipped, SKIPPED_ADVICE),
    ];
    let advice = advice.into_iter().filter(|(applies, _)| *applies);
    let advice = join(advice.map(|(_, text)| text), " ");
    match advice.is_empty() {
        true => DEFAULT_ADVICE.to_owned(),
        false => advice,
    }
}
