//! Answers common questions about Kafka's durability settings from the measurements.

use plimsoll_report::numbers::{count, counted, duration_ms, sum_measured};
use plimsoll_spec::options::Acks;

use crate::compare::statistics::CellSummary;

/// Returns each question that applies to at least one cell, with its answer.
pub fn questions(cells: &[CellSummary]) -> Vec<(&'static str, String)> {
    // The questions are about Kafka's replication protocol, which storage faults would be blamed on.
    let ran =
        |cell: &&CellSummary| cell.runs > 0 && cell.settings.is_isr_log && !cell.settings.uses_fuse;
    let pick = |keep: &dyn Fn(&CellSummary) -> bool| -> Vec<&CellSummary> {
        cells.iter().filter(ran).filter(|cell| keep(cell)).collect()
    };
    let unclean = |cell: &CellSummary| cell.settings.unclean_elections;
    let all = |cell: &CellSummary| cell.settings.acks == Acks::All;
    let questions: [(&'static str, Vec<&CellSummary>, ShortAnswer); 5] = [
        (
            "Does acks=all mean all replicas (clean elections)?",
            pick(&|cell| all(cell) && !unclean(cell)),
            |_| "It means all in-sync replicas. ",
        ),
        (
            "Is min.insync.replicas=1 safe with three replicas (acks=all, clean elections)?",
            pick(&|cell| {
                all(cell)
                    && !unclean(cell)
                    && cell.settings.min_insync == 1
                    && cell.settings.replication_factor >= 3
            }),
            min_insync_one,
        ),
        (
            "What does unclean election cost (acks=all)?",
            pick(&|cell| all(cell) && unclean(cell)),
            |_| "",
        ),
        (
            "Does idempotence survive a failover?",
            pick(&|cell| cell.settings.idempotent),
            idempotence,
        ),
        (
            "Were acknowledged records lost (acks=1)?",
            pick(&|cell| cell.settings.acks == Acks::Leader),
            |cells| match total(cells, |cell| cell.sums.lost_acked) {
                None => INCONCLUSIVE,
                Some(0) => "Not in these runs. ",
                Some(_) => "Yes. ",
            },
        ),
    ];
    let answered = questions
        .into_iter()
        .filter(|(_, cells, _)| !cells.is_empty());
    answered
        .map(|(question, cells, short_answer)| {
            let answer = format!("{}{}", short_answer(&cells), evidence(&cells));
            (question, answer)
        })
        .collect()
}

/// Returns the conclusion that precedes the evidence.
type ShortAnswer = fn(&[&CellSummary]) -> &'static str;

const INCONCLUSIVE: &str = "Inconclusive. ";

fn min_insync_one(cells: &[&CellSummary]) -> &'static str {
    match (
        total(cells, |cell| cell.sums.lost_acked),
        smallest_isr(cells),
    ) {
        (None, _) => INCONCLUSIVE,
        (Some(1..), _) => "No. ",
        (Some(0), Some(1)) => {
            "These runs lost nothing, but the ISR shrank to one replica. Losing its disk would \
             have lost acknowledged records. "
        }
        (Some(0), _) => "Not tested: the ISR was never observed at one replica. ",
    }
}

fn idempotence(cells: &[&CellSummary]) -> &'static str {
    match (
        total(cells, |cell| cell.sums.duplicates),
        total(cells, |cell| cell.sums.leader_changes),
    ) {
        (None, _) => INCONCLUSIVE,
        (Some(1..), _) => "No. ",
        (Some(0), None | Some(0)) => "Not tested: no leader changed. ",
        (Some(0), _) => "Yes, in these runs. ",
    }
}

/// Sums a count over `cells`. Zero is a result only if some run was conclusive.
fn total(cells: &[&CellSummary], count: fn(&CellSummary) -> Option<u64>) -> Option<u64> {
    let is_conclusive = cells.iter().any(|cell| cell.conclusive() > 0);
    sum_measured(cells.iter().copied().map(count)).filter(|sum| *sum > 0 || is_conclusive)
}

fn smallest_isr(cells: &[&CellSummary]) -> Option<u64> {
    let sizes = cells.iter().filter_map(|cell| cell.breakdown.smallest_isr);
    sizes.min()
}

fn evidence(cells: &[&CellSummary]) -> String {
    let isr =
        smallest_isr(cells).map_or(String::new(), |size| format!(", minimum ISR size {size}"));
    let outages: Vec<f64> = cells
        .iter()
        .filter_map(|cell| cell.unavailable_ms_mean)
        .collect();
    let outage =
        duration_range(&outages).map_or(String::new(), |span| format!("; write outage {span}"));
    let runs_of = |runs: fn(&CellSummary) -> u64| cells.iter().copied().map(runs).sum::<u64>();
    let mut runs = counted(runs_of(|cell| cell.runs), "run");
    if let unknown @ 1.. = runs_of(|cell| cell.unknown) {
        runs = format!("{runs} ({unknown} UNKNOWN)");
    }
    let lost = total(cells, |cell| cell.sums.lost_acked);
    let Some((lost, acked)) = lost.zip(total(cells, |cell| cell.sums.acked)) else {
        return format!("Loss was neither shown nor ruled out in {runs}.");
    };
    let acked = counted(acked, "acknowledged record");
    let lost = match runs_of(|cell| cell.runs_with_loss) {
        0 => format!("Lost none of {acked} in {runs}"),
        with_loss => format!("Lost {} of {acked} in {with_loss} of {runs}", count(lost)),
    };
    let duplicates = match total(cells, |cell| cell.sums.duplicates) {
        None => "duplicates not measured".to_owned(),
        Some(0) => "no duplicates".to_owned(),
        Some(some) => counted(some, "duplicate"),
    };
    format!("{lost}, {duplicates}{isr}{outage}.")
}

/// Formats a range such as "1.2 s to 8.7 s", or one duration if both ends are equal.
fn duration_range(times_ms: &[f64]) -> Option<String> {
    let longest = duration_ms(times_ms.iter().copied().reduce(f64::max)?);
    let shortest = duration_ms(times_ms.iter().copied().reduce(f64::min)?);
    Some(match shortest == longest {
        true => longest,
        false => format!("{shortest} to {longest}"),
    })
}
