//! The opening and the results of the report on a mirror, all of whose incidents are in the table of sites.

use plimsoll_checkers::mirror::{FAILOVER_NOTE, MirrorFigures};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{join, sentence, text_if};
use plimsoll_report::document::{Block, Item};

use super::inputs::Report;
use crate::result::IncidentResult;
use plimsoll_driver::Medium;

impl Report<'_> {
    /// Returns the sentences about duplicates, the group and the gaps.
    pub(super) fn mirror_results(&self, medium: Medium) -> Vec<Block> {
        vec![
            self.result.changed_timers.note(),
            Block::List(self.result.incidents.iter().flat_map(sentences).collect()),
            Block::List(self.reason_items()),
            Block::Note(self.evidence_note(medium)),
        ]
    }

    /// Returns the layout and the table of all incidents.
    pub(super) fn mirror_sites(&self, medium: Medium) -> Vec<Block> {
        let is_unbounded = self.manifest.thresholds.max_lost == u64::MAX;
        let tail = "A lost tail fails an incident only with --max-lost.";
        let legend = join([sentence(FAILOVER_NOTE), text_if(is_unbounded, tail)], " ");
        let incidents: Vec<_> = self.result.incidents.iter().collect();
        self.site_table(&incidents, legend, medium)
    }
}

fn sentences(incident: &IncidentResult) -> Vec<Item> {
    let summary = &incident.summary;
    let duplicated = summary.totals.duplicates.filter(|count| *count > 0);
    let duplicates =
        duplicated.map(|count| format!("the mirror duplicated {}", counted(count, "record")));
    let figures = summary.mirror.iter().flat_map(MirrorFigures::sentences);
    let item = |text: String| Item::from(format!("{}: {text}.", incident.name));
    duplicates.into_iter().chain(figures).map(item).collect()
}
