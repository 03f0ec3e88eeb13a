//! The report on consistency and availability during network partitions.

use std::path::Path;

use plimsoll_console::numbers::{NOT_MEASURED, count, counted, duration_ms, measured};
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Cell, Document, Fact, Headline, Section, Status, Table};
use plimsoll_report::{ChangedTimers, row};

use super::format::read_write;
use super::{bars, terms};
use crate::classification::CapClass;
use crate::figures::Behavior;
use crate::rows::wrappable;
use crate::run::RowResult;

const EXPLANATION: &str = "A node that a network partition has isolated must either reject \
    requests (CP), or risk stale reads and lost writes (AP).";
const METHOD: &str = "The leader is isolated with its clients, and later a follower is. In a scheme \
    without a leader, both are ordinary nodes. Each cell has the percentage of that time in which \
    reads / writes succeeded within one second.";
const AVAILABILITY_NOTE: &str = "A node counts as available if it served requests at least 80 % of \
    the time, and as unavailable at 60 % or less. An isolated leader keeps responding until it notices \
    the partition. Timers decide how soon it does, and how soon another node takes over, so the \
    percentages do not rank the schemes.";
const ANOMALIES_NOTE: &str = "A stale read missed a write that was acknowledged before the read \
    began. Its age counts from when the value that it returned was overwritten. \
    A lost write was acknowledged, is on no replica at the end, and was not overwritten. \
    Siblings are concurrent values of one key, which a read returns together. The replicas have \
    converged when they agree again after the last partition. Each scheme runs once, so an anomaly \
    that is absent here may still be possible.";
const LEVEL_NOTE: &str = "Each client uses only one node, so a guarantee about one client can hold \
    although reads are stale. Latencies are medians before the first partition.";

/// Builds the report. Rows link to the run reports that exist in `dir`.
pub(crate) fn document(results: &[RowResult], dir: &Path) -> Document {
    let rows = Vec::from_iter(
        results
            .iter()
            .filter_map(|result| Some((name(result, dir), result.figures.as_ref().ok()?))),
    );
    let failed = results.len() - rows.len();
    let (text, other_classes) = class_counts(&rows);
    let mut document = Document::new(Headline {
        text,
        explanation: join([other_classes.as_str(), EXPLANATION], " "),
        context: format!("CAP, {}", counted(results.len() as u64, "scheme"))
            + &text_if(failed > 0, format!(", {failed} not run")),
        ..Headline::default()
    });
    document.stylesheet = include_str!("bars.css");
    if !rows.is_empty() {
        document.sections = vec![
            Section::new("", vec![Block::Figure(bars::figure(&rows))]),
            terms::schemes(results.iter().map(|result| &result.row)),
            availability(&rows),
            anomalies(&rows),
            consistency(results, dir),
        ];
    }
    let conclusion =
        |result: &RowResult| Fact::new(&wrappable(&result.row.label), result.describe());
    let conclusions = Block::Facts(results.iter().map(conclusion).collect());
    document
        .sections
        .push(Section::new("Results", vec![conclusions]));
    document
}

fn name(result: &RowResult, dir: &Path) -> Cell {
    let name = Cell::from(wrappable(&result.row.label));
    match result
        .run
        .as_ref()
        .map(|run| format!("runs/{run}/report.html"))
    {
        Some(report) if dir.join(&report).is_file() => name.link(report),
        _ => name,
    }
}

/// Counts the schemes in each class. Returns a sentence about the first two classes that have any, and
/// sentences about the others.
fn class_counts(rows: &[(Cell, &Behavior)]) -> (String, String) {
    if rows.is_empty() {
        return ("No scheme could be run.".to_owned(), String::new());
    }
    let behaviors = [
        (CapClass::Consistent, "stayed consistent (CP)"),
        (CapClass::Available, "stayed available (AP)"),
        (
            CapClass::AvailableForReads,
            "stayed available only for reads",
        ),
        (
            CapClass::AvailableForWrites,
            "stayed available only for writes",
        ),
        (
            CapClass::FreshReads,
            "had no stale reads, but did not behave like a single copy",
        ),
        (CapClass::Neither, "stayed neither consistent nor available"),
        (CapClass::Unknown, "could not be classified"),
    ];
    let schemes = counted(rows.len() as u64, "scheme");
    let mut clauses: Vec<String> = Vec::new();
    for (class, behavior) in behaviors {
        let all = rows.iter().map(|(_, figures)| CapClass::classify(figures));
        let subject = match all.filter(|own| *own == class).count() as u64 {
            0 => continue,
            number if clauses.is_empty() => format!("{number} of {schemes}"),
            number if clauses.len() == 1 => count(number),
            number => counted(number, "scheme"),
        };
        clauses.push(format!("{subject} {behavior}"));
    }
    let (first, others) = clauses.split_at(clauses.len().min(2));
    let others = others.iter().map(|clause| format!("{clause}."));
    (first.join(", and ") + ".", join(others, " "))
}

fn availability(rows: &[(Cell, &Behavior)]) -> Section {
    let header = [
        "scheme",
        "class",
        "isolated\nleader",
        "the other\nnodes",
        "isolated\nfollower",
        "the other\nnodes",
    ];
    let mut table = Table::new(&header).align_right(2..);
    for (name, figures) in rows {
        let leader = figures.leader_alone;
        let follower = figures.follower_alone;
        let mut row = row![name.clone(), CapClass::classify(figures).name()];
        for side in [
            leader.minority,
            leader.majority,
            follower.minority,
            follower.majority,
        ] {
            let percentages = [side.reads, side.writes].map(|share| Some(share? * 100.0));
            row.push(read_write(percentages, 0).into());
        }
        table.push(row);
    }
    let runs = Vec::from_iter(rows.iter().map(|(_, figures)| *figures));
    let timers = ChangedTimers::union(runs.iter().map(|run| &run.changed_timers));
    Section::new(
        "Availability",
        vec![
            Block::Paragraph(METHOD.into()),
            table.into(),
            terms::classes(&runs),
            Block::Note(AVAILABILITY_NOTE.into()),
            timers.note(),
        ],
    )
}

fn anomalies(rows: &[(Cell, &Behavior)]) -> Section {
    let header = [
        "scheme",
        "stale reads",
        "lost writes",
        "keys with siblings",
        "converged after",
    ];
    let mut table = Table::new(&header).align_right(1..);
    for (name, figures) in rows {
        let converged = match (figures.agreed_after_ms, figures.agreed) {
            (Some(ms), _) => duration_ms(ms as f64),
            (None, Some(false)) => "never".into(),
            (None, _) => NOT_MEASURED.into(),
        };
        table.push(row![
            name.clone(),
            count(figures.stale_reads),
            Cell::from(measured(figures.run.totals.lost_acked))
                .alert_if(figures.run.totals.lost_acked > Some(0)),
            count(figures.sibling_keys),
            converged,
        ]);
    }
    Section::new(
        "Anomalies",
        vec![table.into(), Block::Note(ANOMALIES_NOTE.into())],
    )
}

fn consistency(results: &[RowResult], dir: &Path) -> Section {
    let header = [
        "scheme",
        "consistency that held",
        "result",
        "read / write (ms)",
    ];
    let mut table = Table::new(&header).align_right(3..);
    for result in results {
        let Ok(figures) = &result.figures else {
            continue;
        };
        let is_forbidden = result.summary().result.status() == Status::Invalid;
        table.push(row![
            name(result, dir),
            figures.consistency(),
            Cell::from(result.summary().result.to_string()).alert_if(is_forbidden),
            read_write([figures.read_ms, figures.write_ms], 1),
        ]);
    }
    let note = Block::Note(LEVEL_NOTE.into());
    let runs = Vec::from_iter(
        results
            .iter()
            .filter_map(|result| result.figures.as_ref().ok()),
    );
    let blocks = vec![table.into(), terms::guarantees(&runs), note];
    Section::new("Consistency and latency", blocks)
}
