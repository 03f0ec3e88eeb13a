//! What the report on a mirror says besides its table of site incidents.

use plimsoll_checkers::mirror::{FAILOVER_NOTE, MirrorFigures};
use plimsoll_report::document::{Block, Item};
use plimsoll_report::numbers::{after_ms, counted};
use plimsoll_report::text::{join, sentence, text_if};

use super::{Medium, Report};
use crate::audit::gate::{Status, Summary};
use crate::audit::result::IncidentResult;

impl Summary {
    /// Returns for how long a mirror's primary took no writes, in an incident without a failover.
    pub fn primary_downtime_ms(&self) -> Option<u64> {
        let has_failover = self.mirror.as_ref()?.writes_resumed_ms.is_some();
        // An inconclusive scenario may have ended between the loss of the primary and the failover.
        let is_known = !has_failover && self.status != Status::Inconclusive;
        self.producer_downtime_ms.filter(|_| is_known)
    }

    /// Says when writes resumed after a mirror's failover, as in "in the backup: 12 ms".
    pub fn failover(&self) -> Option<String> {
        let ms = self.mirror.as_ref()?.writes_resumed_ms?;
        Some(format!("in the backup: {}", after_ms(ms)))
    }
}

impl Report<'_> {
    /// Returns the settings, and the sentences about duplicates, the group and the gaps.
    pub(super) fn mirror_results(&self, medium: Medium) -> Vec<Block> {
        vec![
            Block::Settings(self.settings()),
            self.result.changed_timers.note(),
            Block::List(self.result.incidents.iter().flat_map(sentences).collect()),
            Block::List(self.explanations()),
            Block::Note(self.evidence_note(medium)),
        ]
    }

    /// Returns what the legend of the table adds for a mirror.
    pub(super) fn mirror_legend(&self) -> String {
        let is_unbounded = self.manifest.thresholds.max_lost == u64::MAX;
        let tail = "A lost tail fails an incident only with --max-lost.";
        join([sentence(FAILOVER_NOTE), text_if(is_unbounded, tail)], " ")
    }
}

fn sentences(incident: &IncidentResult) -> Vec<Item> {
    let summary = &incident.summary;
    let duplicated = summary.duplicated.filter(|it| *it > 0);
    let duplicates =
        duplicated.map(|it| format!("the mirror duplicated {}", counted(it, "record")));
    let figures = summary.mirror.iter().flat_map(MirrorFigures::sentences);
    let item = |text: String| Item::from(format!("{}: {text}.", incident.name));
    duplicates.into_iter().chain(figures).map(item).collect()
}
