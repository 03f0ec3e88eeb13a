//! Says what to do about a mirror's failure. No setting of the primary fixes one.

use plimsoll_checkers::mirror::Alarm;

use crate::audit::summary::Summary;
use crate::audit::thresholds::FailureKind;

const TAIL_RECOMMENDATION: &str = "The primary acknowledges a record before the mirror has copied it. Alert on the mirror's lag. Only a cluster whose acks=all spans two sites avoids the loss.";
const SILENT_GAP_RECOMMENDATION: &str = "The mirror does not report records that are deleted before it has copied them. Alert on its lag, and let it catch up before retention or an operator deletes any.";
const OLD_POSITION_RECOMMENDATION: &str = "The mirror applied its old position to the new topic. Reset that position whenever you recreate a topic, or use a new name.";
const RESET_RECOMMENDATION: &str = "The mirror also skipped records that the primary still has. Check that it continues at the start of the log after a gap, as with auto.offset.reset=earliest.";
const SKIPPED_RECOMMENDATION: &str = "Do not fail over with these offsets, and reset groups to a time before the outage instead. MirrorMaker before 3.5 has known bugs in offset translation.";
const DEFAULT_RECOMMENDATION: &str =
    "The incident's report has the affected records. Compare their times with the mirror's log.";

/// Returns the recommendation for a failed incident, unless its run had no mirror.
pub(crate) fn for_mirror(summary: &Summary) -> Option<String> {
    let figures = summary.mirror.as_ref()?;
    let mut sentences = Vec::new();
    if summary.has(FailureKind::Loss) && figures.tail > 0 {
        sentences.push(TAIL_RECOMMENDATION);
    }
    if let Some(gap) = &figures.gap {
        if gap.skipped > 0 && gap.has_stale_position {
            sentences.push(OLD_POSITION_RECOMMENDATION);
        } else if gap.skipped > 0 {
            sentences.push(RESET_RECOMMENDATION);
        }
        if gap.deleted > 0 && gap.alarm == Alarm::Silent {
            sentences.push(SILENT_GAP_RECOMMENDATION);
        }
    }
    if figures
        .group
        .as_ref()
        .is_some_and(|group| group.skipped > 0)
    {
        sentences.push(SKIPPED_RECOMMENDATION);
    }
    if sentences.is_empty() {
        sentences.push(DEFAULT_RECOMMENDATION);
    }
    Some(sentences.join(" "))
}
