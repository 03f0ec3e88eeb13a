//! Builds `lost.csv`, with a row for each lost record, each other finding, and each indeterminate
//! send that is in the final log.

use std::fs::File;
use std::io::{self, BufWriter};
use std::path::Path;

use plimsoll_checkers::guarantees::Scope;
use plimsoll_checkers::{Anomaly, Finding, LogVerdict, Permitted, Property};

use crate::document::Cell;
use crate::losses::fault_labels;
use crate::render::write_csv;
use crate::row;
use crate::run::context::Context;
use plimsoll_console::numbers::seconds;
use plimsoll_console::text::join;

const HEADER: &str = "finding,partition,offset,value,at_s,acked_by,cause,fault,evidence,\
                      last_seen_on,now_at_that_offset,permitted,op,message";
const PERMITTED_COLUMN: usize = 11;

/// Writes the file row by row, because a long run can lose millions of records.
pub(in crate::run) fn write_lost_csv(
    context: &Context<'_>,
    verdict: &LogVerdict,
    path: &Path,
) -> io::Result<()> {
    let measures = &verdict.measures;
    let causes = measures.causes.iter();
    let faults = Vec::from_iter(causes.map(|cause| fault_labels(cause, &context.events.faults)));
    let lost = (0..measures.lost.len()).map(|index| lost_row(context, verdict, &faults, index));
    // The row of a lost record already shows what took its offset.
    let findings = verdict.findings.iter().filter(|found| {
        found.anomaly != Anomaly::LostWrite
            && !found.anomaly.has(Property::WithoutRecord)
            && found.scope != Scope::Lost
    });
    let recovered = measures.recovered.iter().map(|(key, offset, value)| {
        row![
            "unacked-but-present",
            key,
            offset.to_string(),
            value.to_string()
        ]
    });
    let rows = lost.chain(findings.map(finding_row)).chain(recovered);
    let file = BufWriter::new(File::create(path)?);
    write_csv(file, &Vec::from_iter(HEADER.split(',')), rows)
}

fn finding_row(finding: &Finding) -> Vec<Cell> {
    let values = join(finding.values.iter().map(i64::to_string), " ");
    let offset = optional(finding.offset);
    let time = seconds(finding.time_ns);
    let mut row = row![finding.anomaly.name(), &finding.key, offset, values, time];
    row.extend(row![
        "",
        finding.cause.kind.name(),
        "",
        &finding.cause.evidence
    ]);
    row.resize_with(PERMITTED_COLUMN, Cell::default);
    let op = optional(finding.ops.first());
    row.extend(row![
        finding.is_permitted().to_string(),
        op,
        &finding.message
    ]);
    row
}

fn lost_row(
    context: &Context<'_>,
    verdict: &LogVerdict,
    faults: &[String],
    index: usize,
) -> Vec<Cell> {
    let record = &verdict.measures.lost[index];
    let cause = &verdict.measures.causes[record.cause];
    let replacement = if record.replaced_by_barrier {
        "barrier".to_owned()
    } else {
        optional(record.replaced_by)
    };
    let is_permitted = verdict.permitted.contains(&Anomaly::LostWrite)
        && (cause.permitted == Permitted::Yes || verdict.totals.loss_permitted == Some(true));
    row![
        "lost",
        &record.key,
        optional(record.offset),
        record.value.to_string(),
        seconds(record.acked_ns),
        optional(record.node.as_ref()),
        cause.kind.name(),
        &faults[record.cause],
        &cause.evidence,
        optional(context.losses.disk_location(index)),
        replacement,
        is_permitted.to_string(),
        record.op.to_string(),
    ]
}

fn optional(value: Option<impl ToString>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}
