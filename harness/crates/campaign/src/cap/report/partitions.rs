//! The report on consistency and availability during network partitions.

use std::path::Path;

use plimsoll_report::document::{Block, Cell, Document, Fact, Headline, Section, Status, Table};
use plimsoll_report::numbers::{NOT_MEASURED, count, counted, duration_ms, measured, share};
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{ChangedTimers, row};

use super::bars;
use super::format::{read_write, wrappable};
use crate::cap::classification::CapClass;
use crate::cap::figures::Figures;
use crate::cap::run::RowResult;

const EXPLANATION: &str = "During a network partition, a node on the minority side must either \
    reject requests (CP) or risk stale reads and lost writes (AP).";
const AVAILABILITY_NOTE: &str = "Reads / writes: the percentage of the partition's duration in \
    which requests on that side succeeded within one second.";
const CONSISTENCY_NOTE: &str = "A stale read missed a write that was acknowledged before the read \
    began. A lost write was acknowledged, is on no replica at the end, and was not overwritten.";
const LEVEL_NOTE: &str = "Only a linearizable scheme is consistent in the sense of CAP. Each client \
    uses one node, so monotonic reads and read your writes can hold although reads are stale. \
    Latencies are medians before the first partition.";
const METHOD: &str = "Each client is next to one node and uses only that node. The first partition \
    isolates the leader. After it heals, the second isolates a follower. A leaderless scheme has \
    an arbitrary node isolated. Every scheme runs once, with the same clients, operations, \
    partitions and seed, so an anomaly that is absent here may still be possible. A side counts \
    as available at 80 % or more, and as unavailable at 60 % or less.";

/// Builds the report. Rows link to the run reports that exist in `dir`.
pub(crate) fn document(results: &[RowResult], dir: &Path) -> Document {
    let rows = Vec::from_iter(
        results
            .iter()
            .filter_map(|result| Some((name(result, dir), result.figures.as_ref().ok()?))),
    );
    let failed = results.len() - rows.len();
    let mut sentences = class_counts(&rows);
    let mut explanation = sentences.split_off(sentences.len().min(2));
    explanation.extend([EXPLANATION.to_owned(), worst_anomalies(&rows)]);
    let mut document = Document::new(Headline {
        text: sentences.join(" "),
        explanation: join(explanation, " "),
        context: format!("CAP, {}", counted(results.len() as u64, "scheme"))
            + &text_if(failed > 0, format!(", {failed} not run")),
        ..Headline::default()
    });
    document.stylesheet = include_str!("bars.css");
    if !rows.is_empty() {
        let method = Section::new("Method", vec![Block::Paragraph(METHOD.into())]);
        document.sections = vec![
            Section::new(
                "",
                vec![Block::Figure(bars::figure(&rows)), Block::Details(method)],
            ),
            availability(&rows),
            anomalies(&rows),
            consistency(results, dir),
        ];
    }
    let conclusion = |result: &RowResult| Fact::new(&result.row.label, result.describe());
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

/// Returns a sentence for each group of classes that has a scheme.
fn class_counts(rows: &[(Cell, &Figures)]) -> Vec<String> {
    use CapClass::{Available, Consistent, FreshReads, LossyWrites, Mixed, Neither, Unknown};
    if rows.is_empty() {
        return vec!["No scheme could be run.".to_owned()];
    }
    let groups: [(&[CapClass], &str); 6] = [
        (&[Consistent], "stayed consistent (CP)"),
        (&[Available], "stayed available (AP)"),
        (&[Mixed, LossyWrites], "stayed available only for reads"),
        (
            &[FreshReads],
            "served no stale reads, without being linearizable",
        ),
        (&[Neither], "stayed neither consistent nor available"),
        (&[Unknown], "could not be classified"),
    ];
    let schemes = counted(rows.len() as u64, "scheme");
    let mut sentences: Vec<String> = Vec::new();
    for (classes, behavior) in groups {
        let all = rows.iter().map(|(_, figures)| CapClass::classify(figures));
        let subject = match all.filter(|class| classes.contains(class)).count() as u64 {
            0 => continue,
            number if sentences.is_empty() => format!("{number} of {schemes}"),
            number => count(number),
        };
        sentences.push(format!("{subject} {behavior}."));
    }
    sentences
}

fn worst_anomalies(rows: &[(Cell, &Figures)]) -> String {
    let worst = |rate: fn(&Figures) -> f64| {
        let affected = rows
            .iter()
            .map(|(_, figures)| *figures)
            .filter(|figures| rate(figures) > 0.0);
        affected.max_by(|a, b| rate(a).total_cmp(&rate(b)))
    };
    let stale = worst(bars::stale_rate).map(|figures| {
        format!(
            "{} of reads were stale",
            share(figures.stale_reads, figures.reads)
        )
    });
    let lost = worst(bars::loss_rate).and_then(|figures| {
        Some(format!(
            "{} of writes were lost",
            share(figures.lost?, figures.acknowledged)
        ))
    });
    let rates = join(stale.iter().chain(&lost), " and ");
    text_if(!rates.is_empty(), format!("At worst, {rates}."))
}

fn availability(rows: &[(Cell, &Figures)]) -> Section {
    let header = [
        "scheme",
        "class",
        "isolated leader",
        "other nodes",
        "isolated follower",
        "other nodes",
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
    let timers = ChangedTimers::union(rows.iter().map(|(_, figures)| &figures.changed_timers));
    Section::new(
        "Availability",
        vec![
            table.into(),
            timers.note(),
            Block::Note(AVAILABILITY_NOTE.into()),
        ],
    )
}

fn anomalies(rows: &[(Cell, &Figures)]) -> Section {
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
            Cell::from(measured(figures.lost)).alert_if(figures.lost > Some(0)),
            count(figures.sibling_keys),
            converged,
        ]);
    }
    Section::new(
        "Anomalies",
        vec![table.into(), Block::Note(CONSISTENCY_NOTE.into())],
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
        let is_forbidden = result.result.status() == Status::Invalid;
        table.push(row![
            name(result, dir),
            figures.consistency(),
            Cell::from(result.result.to_string()).alert_if(is_forbidden),
            read_write([figures.read_ms, figures.write_ms], 1),
        ]);
    }
    let note = Block::Note(LEVEL_NOTE.into());
    Section::new("Consistency and latency", vec![table.into(), note])
}
