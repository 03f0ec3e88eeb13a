//! Says what to do about a mirror's failure. No setting of the primary fixes one.

use plimsoll_checkers::Recommendation;
use plimsoll_checkers::mirror::Alarm;
use plimsoll_console::text::join;

use crate::summary::IncidentSummary;
use crate::thresholds::FailureKind;

const DEFAULT_RECOMMENDATION: &str =
    "The incident's report has the affected records. Compare their times with the mirror's log.";

/// Returns the recommendation for a failed incident, unless its run had no mirror.
pub(crate) fn for_mirror(summary: &IncidentSummary) -> Option<String> {
    let figures = summary.mirror.as_ref()?;
    let mut needed = Vec::new();
    if summary.has(FailureKind::Loss) && figures.tail > 0 {
        needed.push(Recommendation::AlertOnMirrorLag);
    }
    if let Some(gap) = &figures.gap {
        needed.extend(gap.recommendation_for_skipped());
        if gap.deleted > 0 && gap.alarm == Alarm::Silent {
            needed.push(Recommendation::MirrorBeforeDeleting);
        }
    }
    if figures
        .group
        .as_ref()
        .is_some_and(|group| group.skipped > 0)
    {
        needed.push(Recommendation::AvoidTranslatedOffsets);
    }
    if needed.is_empty() {
        return Some(DEFAULT_RECOMMENDATION.to_owned());
    }
    Some(join(needed.iter().map(Recommendation::to_string), " "))
}
