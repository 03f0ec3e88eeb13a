//! Builds `lost.csv`, with a row for each lost record, each other finding, and each indeterminate
//! send that is in the final log.

use std::collections::BTreeSet;

use plimsoll_checkers::history::{History, OpType};
use plimsoll_checkers::{Permission, Verdict};

use crate::document::{Cell, Table};

use crate::losses::{fault_labels, indeterminate_sends};
use crate::numbers::seconds;
use crate::row;
use crate::run::context::Context;
use crate::text::join;

const HEADER: &str = "fate,partition,offset,value,at_s,acked_by,cause,fault,evidence,\
                      last_seen_on,now_at_that_offset,permitted,op,message";
const PERMITTED_COLUMN: usize = 11;

pub(in crate::run) fn csv_table(context: &Context<'_>, verdict: &Verdict) -> Table {
    let mut table = Table::new(&Vec::from_iter(HEADER.split(',')));
    for index in 0..verdict.measures.lost.len() {
        table.push(lost_row(context, verdict, index));
    }
    let findings = verdict.anomalies.iter();
    for found in findings
        .filter(|found| !["lost-write", "not-recovered", "failed-restart"].contains(&found.kind))
    {
        let finding = &found.finding;
        let values = join(finding.values.iter().map(i64::to_string), " ");
        let (offset, time) = (optional(finding.offset), seconds(finding.time_ns));
        let mut row = row![found.kind, &finding.key, offset, values, time];
        row.resize_with(PERMITTED_COLUMN, Cell::default);
        let op = optional(finding.ops.first());
        row.extend(row![found.permitted.to_string(), op, &found.message]);
        table.push(row);
    }
    for (key, offset, value) in unacknowledged_but_present(context.history) {
        let (offset, value) = (offset.to_string(), value.to_string());
        table.push(row!["unacked-but-present", key, offset, value]);
    }
    table
}

fn lost_row(context: &Context<'_>, verdict: &Verdict, index: usize) -> Vec<Cell> {
    let record = &verdict.measures.lost[index];
    let cause = &verdict.measures.causes[record.cause];
    let replacement = if record.replaced_by_barrier {
        "barrier".to_owned()
    } else {
        optional(record.replaced_by)
    };
    let is_permitted = verdict.permitted.contains(&"lost-write")
        && (cause.permission == Permission::Permitted
            || verdict.totals.loss_permitted == Some(true));
    row![
        "lost",
        &record.key,
        optional(record.offset),
        record.value.to_string(),
        seconds(record.acked_ns),
        optional(record.node.as_ref()),
        cause.kind.label(),
        fault_labels(cause, &context.events.faults),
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

/// Returns the partition, offset and value of each indeterminate send that a final read returned.
fn unacknowledged_but_present(history: &History) -> BTreeSet<(&str, i64, i64)> {
    let indeterminate = indeterminate_sends(history);
    let mut present = BTreeSet::new();
    for op in history.ops().iter().filter(|op| op.kind == OpType::Ok) {
        for (key, records) in op.value.polled().into_iter().flatten() {
            if op.reads.get(key).is_some_and(|read| read.is_final) {
                let key = key.as_str();
                let rows = records.iter().map(|&(offset, value)| (key, offset, value));
                present.extend(rows.filter(|&(.., value)| indeterminate.contains(&(key, value))));
            }
        }
    }
    present
}
