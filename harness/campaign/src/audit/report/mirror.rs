//! The results of a mirror's audit: what each incident lost, and how long a failover took.

use plimsoll_checkers::mirror::{FAILOVER_NOTE, MirrorFigures};
use plimsoll_report::document::{Block, Cell, Item, Table};
use plimsoll_report::numbers::count;
use plimsoll_report::text::{join, sentence, text_if};

use super::{Medium, NOT_MEASURED, Report, downtime, evidence};
use crate::audit::gate::Status;
use crate::audit::result::IncidentResult;

const COLUMNS: [&str; 7] = [
    "incident",
    "result",
    "records lost",
    "data lost",
    "duplicates",
    "writes resume",
    "evidence",
];
const NARROW_COLUMNS: [&str; 6] = [
    "incident",
    "result",
    "lost",
    "data lost",
    "dup",
    "writes resume",
];

impl Report<'_> {
    /// Returns the table of incidents, and the sentences about the group and the gaps.
    pub(super) fn mirror_results(&self, medium: Medium) -> Vec<Block> {
        let incidents = &self.result.incidents;
        vec![
            Block::Settings(self.settings()),
            table(incidents, medium).into(),
            self.result.changed_timers.note(),
            Block::Note(self.legend(medium)),
            Block::List(incidents.iter().flat_map(sentences).collect()),
            Block::List(self.explanations()),
        ]
    }

    /// Explains the columns of that table.
    pub(super) fn mirror_columns(&self) -> String {
        let is_unbounded = self.manifest.thresholds.max_lost == u64::MAX;
        let sentences = [
            "Data lost is the time in which the lost records were acknowledged (RPO).".to_owned(),
            text_if(
                is_unbounded,
                "A lost tail fails an incident only with --max-lost.",
            ),
            sentence(FAILOVER_NOTE),
        ];
        join(sentences, " ")
    }
}

fn table(incidents: &[IncidentResult], medium: Medium) -> Table {
    let columns: &[&str] = match medium {
        Medium::NarrowTerminal => &NARROW_COLUMNS,
        Medium::Terminal => &COLUMNS[..COLUMNS.len() - 1],
        Medium::Markdown | Medium::Html => &COLUMNS,
    };
    let mut table = Table::new(columns).align_right(2..6);
    let number = |value: Option<u64>| value.map_or(NOT_MEASURED.to_owned(), count);
    for IncidentResult { name, summary, .. } in incidents {
        let resumed_ms = summary.mirror.as_ref().and_then(|it| it.writes_resumed_ms);
        table.push(row![
            name,
            Cell::from(summary.status.label()).alert_if(summary.status == Status::Failed),
            Cell::from(number(summary.lost)).alert_if(summary.lost > Some(0)),
            downtime(summary.lost_ms),
            number(summary.duplicated),
            downtime(resumed_ms),
            evidence(summary, medium),
        ]);
    }
    table
}

fn sentences(incident: &IncidentResult) -> Vec<Item> {
    let figures = incident.summary.mirror.iter();
    figures
        .flat_map(MirrorFigures::sentences)
        .map(|text| Item::from(format!("{}: {text}.", incident.name)))
        .collect()
}
