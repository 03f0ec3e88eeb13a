//! The key measurements of a log run.

use maud::html;
use plimsoll_checkers::{Anomaly, Downtime, LogVerdict, Measures};

use super::at_risk;
use crate::document::{Block, Fact};
use crate::figures::DowntimeFigure;
use crate::run::context::Context;
use crate::run::metrics::{downtimes, if_nonzero, latency, problem_count, write_outcomes};
use plimsoll_console::numbers::{count, counted, measured, share};
use plimsoll_console::text::{breakdown, join, text_if};

pub(super) fn metrics(context: &Context<'_>, verdict: &LogVerdict) -> Vec<Fact> {
    let measures = &verdict.measures;
    let totals = &verdict.totals;
    let status = |anomaly| {
        let is_permitted = verdict.permitted.contains(&anomaly);
        match (verdict.violations.contains(&anomaly), is_permitted) {
            (true, true) => "partly forbidden".to_owned(),
            (true, false) => "forbidden".to_owned(),
            (false, _) => text_if(is_permitted, "permitted"),
        }
    };
    let [attempted, acked, failed, mut indeterminate] = write_outcomes(totals);
    let present = measures.unacked_but_present;
    if measures.indeterminate > 0 && (present > 0 || !measures.final_read_incomplete) {
        indeterminate.note += &format!("; {} found in the log", count(present));
    }
    let loss_note = match measures.lost_acked {
        0 => text_if(measures.unverified > 0, "among the verified records"),
        lost => format!("{} of acknowledged", share(lost, measures.acked)),
    };
    let lost = problem_count("lost", totals.lost_acked)
        .note(join([loss_note, status(Anomaly::LostWrite)], "; "));
    let mut facts = vec![attempted, acked, failed, indeterminate, lost];
    facts.extend(at_risk::fact(context));
    facts.extend(unusual_counts(measures).into_iter().flatten());
    facts.push(problem_count("duplicated", totals.duplicates).note(status(Anomaly::Duplicate)));
    if measures.reordered.is_some() {
        facts.push(
            problem_count("reordered", measures.reordered).note(status(Anomaly::ProducerOrder)),
        );
    }
    // A proxy records no reads, and cannot tell an outage from a client that pauses.
    if !measures.is_from_proxy {
        let notes = [
            write_downtime_note(context, verdict),
            worst_partition(context.figures.read_downtime, &measures.unavailable.reads),
        ];
        for (fact, note) in downtimes(context.figures).into_iter().zip(notes) {
            let note = join([&fact.note, &note], "; ");
            facts.push(fact.note(note));
        }
    }
    let shrinks = format!(
        "replicas fell out of sync {}",
        counted(measures.isr_shrinks, "time")
    );
    let acks = counted(measures.acks_in_fault_windows, "write");
    let is_violation = verdict.violations.contains(&Anomaly::StaleRead);
    let reads = format!(
        "of {} missed a recent write{}",
        counted(measures.reads, "read"),
        text_if(!is_violation, "; consumers may lag behind")
    );
    facts.extend([
        latency(totals.latency_ms),
        Fact::new("leader changes", measured(totals.leader_changes))
            .note(text_if(totals.leader_changes.is_some(), shrinks)),
        Fact::new("faults", count(measures.faults))
            .note(format!("{acks} acknowledged during faults")),
    ]);
    if !measures.is_from_proxy {
        let stale_reads = Fact::new("stale reads", measured(totals.stale_reads));
        facts.push(stale_reads.note(reads));
    }
    facts
}

/// Returns the counts that are zero in most runs.
fn unusual_counts(measures: &Measures) -> [Option<Fact>; 4] {
    let removed = measures.removed;
    let causes = breakdown([
        (removed.by_retention, "by retention"),
        (removed.by_compaction, "by compaction"),
    ]);
    let why_unverified = match removed.unread {
        0 => "beyond the last offset read",
        unread if unread >= measures.unverified => "removed before any consumer read them",
        _ => "removed unread, or beyond the last offset read",
    };
    let missing = format!("{} missing", count(measures.missing_unacknowledged));
    [
        if_nonzero("sent with acks=0", measures.unacknowledged, &missing),
        if_nonzero("removed", removed.total(), &format!("{causes}; not loss")),
        if_nonzero("unverified", measures.unverified, why_unverified),
        if_nonzero("late", measures.late, "appeared after the barrier"),
    ]
}

fn write_downtime_note(context: &Context<'_>, verdict: &LogVerdict) -> String {
    let measures = &verdict.measures;
    if measures.unacknowledged > 0 {
        return "not measurable with acks=0".to_owned();
    }
    // A leader seems to work while it acknowledges records that are later lost.
    let hides_loss = measures.lost_acked > 0 && verdict.totals.unavailable_ms.is_some();
    let caveat = text_if(hides_loss, "writes that were later lost count as uptime");
    let figures = context.figures;
    let worst = worst_partition(figures.write_downtime, &measures.unavailable.writes);
    let lag = text_if(
        figures.waits_for_lag,
        "writes also waited while the followers lagged",
    );
    join([worst, lag, caveat], "; ")
}

/// Names the partition whose outages add up to the downtime, if any had one.
fn worst_partition(figure: Option<DowntimeFigure>, downtime: &Downtime) -> String {
    if figure.and_then(DowntimeFigure::ms) != Some(downtime.worst_ms) {
        return String::new();
    }
    let worst = downtime.worst.as_ref().map(|key| {
        let outages = downtime.outages_ms.get(key).map_or(1, Vec::len) as u64;
        format!(
            "{} of {key}, the partition hit hardest",
            counted(outages, "outage")
        )
    });
    worst.unwrap_or_default()
}

/// Draws the outcomes of all sends as one proportional bar.
pub(super) fn outcome_bar(measures: &Measures) -> Block {
    let kept = measures.acked.saturating_sub(measures.lost_acked);
    let kept_label = match measures.unverified {
        0 => "acknowledged and read back",
        _ => "acknowledged and not known to be lost",
    };
    let mut parts = vec![
        ("kept", kept, kept_label),
        ("lost", measures.lost_acked, "acknowledged and lost"),
        ("unacked", measures.unacknowledged, "sent with acks=0"),
        (
            "indeterminate",
            measures.indeterminate,
            "indeterminate (no clear response)",
        ),
        ("failed", measures.failed, "failed"),
    ];
    parts.retain(|(_, number, _)| *number > 0);
    Block::Figure(html! {
        div.outcomes aria-hidden="true" {
            @for (class, number, _) in &parts { i.(class) style={ "flex:" (number) " 0 0" } {} }
        }
        p.legend {
            @for (class, number, label) in parts {
                span { i.sw.(class) {} b { (count(number)) } " " (label) }
            }
        }
    })
}
