//! The report on consistency and availability during network partitions.

use std::path::Path;

use plimsoll_checkers::Validity;
use plimsoll_report::document::{Block, Cell, Document, Fact, Headline, Section, Table};
use plimsoll_report::numbers::{NOT_MEASURED, count, counted, duration_ms, measured, share};
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{ChangedTimers, row};

use super::bars;
use super::format::{read_write, wrappable};
use crate::cap::classification::{CapClass, describe};
use crate::cap::figures::Figures;
use crate::cap::run::RowResult;

const EXPLANATION: &str = "During a network partition, a node on the minority side must either \
    reject requests (CP) or risk stale reads and lost writes (AP).";
const AVAILABILITY_NOTE: &str = "Reads / writes: the percentage of the partition's duration in \
    which requests on that side succeeded within one second.";
const CONSISTENCY_NOTE: &str = "A stale read missed a write that was acknowledged before the read \
    began. A lost write was acknowledged, is on no replica at the end, and was not overwritten.";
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
    let mut document = Document::new(Headline {
        text: headline(&rows),
        explanation: join([EXPLANATION, &worst_anomalies(&rows)], " "),
        context: counted(results.len() as u64, "scheme")
            + &text_if(failed > 0, format!(", {failed} failed")),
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
            consistency(&rows),
        ];
    }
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

fn headline(rows: &[(Cell, &Figures)]) -> String {
    use CapClass::{Available, Consistent, LossyWrites, Mixed, Neither, Unknown};
    let groups: [(&[CapClass], &str); 5] = [
        (&[Consistent], "stayed consistent"),
        (&[Available], "stayed available"),
        (&[Mixed, LossyWrites], "stayed available only for reads"),
        (&[Neither], "stayed neither consistent nor available"),
        (&[Unknown], "could not be classified"),
    ];
    let mut sentences = Vec::new();
    for (classes, behavior) in groups {
        let all = rows.iter().map(|(_, figures)| CapClass::classify(figures));
        let subject = match all.filter(|class| classes.contains(class)).count() as u64 {
            0 => continue,
            number if sentences.is_empty() => counted(number, "scheme"),
            number => count(number),
        };
        sentences.push(format!("{subject} {behavior}."));
    }
    sentences.join(" ") + &text_if(rows.is_empty(), "No scheme could be run.")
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

fn consistency(rows: &[(Cell, &Figures)]) -> Section {
    let header = [
        "scheme",
        "strongest level that held",
        "guarantees",
        "read / write (ms)",
    ];
    let mut table = Table::new(&header).align_right(3..);
    for (name, figures) in rows {
        let guarantees = match figures.valid {
            Validity::Valid => Cell::from("held"),
            Validity::Invalid => Cell::from("violated").alert_if(true),
            Validity::Unknown => Cell::from("unknown"),
        };
        let level = figures.level.replace('+', ", ").replace('-', " ");
        let latency = read_write([figures.read_ms, figures.write_ms], 1);
        table.push(row![name.clone(), level, guarantees, latency]);
    }
    let note = Block::Note("Latencies are medians before the first partition.".into());
    Section::new("Consistency and latency", vec![table.into(), note])
}

fn conclusion(result: &RowResult) -> Fact {
    let text = match &result.figures {
        Ok(figures) => match &figures.reason {
            Some(reason) if CapClass::classify(figures) != CapClass::Unknown => {
                format!("{} The run is UNKNOWN: {reason}.", describe(figures))
            }
            _ => describe(figures),
        },
        Err(reason) => format!("The run failed: {reason}"),
    };
    Fact::new(&result.row.label, text)
}
