//! Recommends the lossless configuration with the shortest write outage.

use plimsoll_report::document::Status;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{join, text_if};

use super::pairs::{Metric, differs_significantly};
use crate::compare::format::{self, status};
use crate::compare::statistics::{CellSummary, LossGuarantee};

/// Summarizes the comparison: first any violations, then the best lossless configuration.
pub fn recommendation(cells: &[CellSummary]) -> String {
    let invalid: Vec<&CellSummary> = cells
        .iter()
        .filter(|cell| status(cell) == Status::Invalid)
        .collect();
    let mut sentences = Vec::new();
    if let Some(first) = invalid.first() {
        let which = if invalid.len() == 1 {
            ":"
        } else {
            ", including"
        };
        sentences.push(format!(
            "{} of {} violated a guarantee{which} {}. See the run reports for the cause.",
            invalid.len(),
            counted(cells.len() as u64, "configuration"),
            first.label
        ));
    }
    let safe: Vec<&CellSummary> = cells
        .iter()
        .filter(|cell| status(cell) == Status::Valid && cell.writes_measurable)
        .collect();
    sentences.push(match safe.len() {
        0 => explain_no_recommendation(cells),
        _ => recommend_best(cells.len(), &safe),
    });
    sentences.extend(inconclusive_runs(cells));
    sentences.join(" ")
}

/// Returns a sentence that counts the UNKNOWN and failed runs, if there are any.
fn inconclusive_runs(cells: &[CellSummary]) -> Option<String> {
    let sum = |runs: fn(&CellSummary) -> u64| cells.iter().map(runs).sum::<u64>();
    let all = counted(sum(|cell| cell.runs + cell.failed_runs), "run");
    match (sum(|cell| cell.unknown), sum(|cell| cell.failed_runs)) {
        (0, 0) => None,
        (unknown, 0) => Some(format!("{unknown} of {all} ended UNKNOWN.")),
        (0, failed) => Some(format!("{failed} of {all} failed without a verdict.")),
        (unknown, failed) => Some(format!(
            "{unknown} of {all} ended UNKNOWN and {failed} failed without a verdict."
        )),
    }
}

/// Returns one line per cell with UNKNOWN runs. It gives the reason of the first.
pub fn unknown_reasons(cells: &[CellSummary]) -> impl Iterator<Item = String> {
    cells.iter().filter_map(|cell| {
        let reason = cell.unknown_reason.as_ref()?;
        let runs = counted(cell.unknown, "UNKNOWN run");
        let first = if cell.unknown > 1 { "; the first" } else { "" };
        Some(format!("{} has {runs}{first}: {reason}", cell.label))
    })
}

/// Explains why no cell can be recommended.
fn explain_no_recommendation(cells: &[CellSummary]) -> String {
    let with = |keep: &dyn Fn(&CellSummary) -> bool| cells.iter().filter(|cell| keep(cell)).count();
    let lost = with(&|cell| cell.runs_with_loss > 0);
    match (lost == cells.len(), cells.len()) {
        (true, 1) => return "The configuration lost records.".to_owned(),
        (true, all) => return format!("Each of the {all} configurations lost records."),
        _ => {}
    }
    let reasons = [
        (lost, "lost records"),
        (
            with(&|cell| status(cell) == Status::Unknown && cell.runs_with_loss == 0),
            "had inconclusive results",
        ),
        (
            with(&|cell| cell.invalid > 0 && cell.runs_with_loss == 0),
            "violated another guarantee",
        ),
        (with(&|cell| !cell.writes_measurable), "used acks=0"),
    ];
    let reasons = reasons.iter().filter(|(number, _)| *number > 0);
    let reasons = reasons.map(|(number, description)| format!("{number} {description}"));
    format!(
        "Of the {}, none is known to have preserved every acknowledged write: {}.",
        counted(cells.len() as u64, "configuration"),
        join(reasons, ", ")
    )
}

/// Returns the cells that also guarantee no loss, or all of `safe` if none does.
fn candidates<'c>(safe: &[&'c CellSummary]) -> Vec<&'c CellSummary> {
    let guaranteed = |cell: &&&CellSummary| cell.guarantee == LossGuarantee::NoLoss;
    let guaranteed: Vec<&CellSummary> = safe.iter().filter(guaranteed).copied().collect();
    match guaranteed.is_empty() {
        true => safe.to_vec(),
        false => guaranteed,
    }
}

/// Describes how many cells lost nothing, and how many of those guarantee it.
fn describe_lossless(all: usize, lossless: usize, candidates: &[&CellSummary]) -> String {
    let lost_nothing = match (all, lossless) {
        (1, _) => "The configuration lost nothing".to_owned(),
        (all, lossless) if all == lossless => {
            format!("None of the {all} configurations lost anything")
        }
        (_, 1) if candidates.len() == 1 => format!("Only {} lost nothing", candidates[0].label),
        (all, lossless) => format!("{lossless} of {all} configurations lost nothing"),
    };
    let guaranteed = candidates
        .iter()
        .all(|cell| cell.guarantee == LossGuarantee::NoLoss);
    let permits = match (guaranteed, candidates.len()) {
        (false, _)
            if candidates
                .iter()
                .any(|cell| cell.guarantee == LossGuarantee::Unknown) =>
        {
            return format!("{lost_nothing}.");
        }
        (false, _) => "the settings permit loss".to_owned(),
        (true, 1) if lossless == 1 => "its settings permit no loss".to_owned(),
        (true, all) if all == lossless => "their settings permit no loss".to_owned(),
        (true, 1) => "only 1 of them has settings that permit no loss".to_owned(),
        (true, some) => format!("only {some} of them have settings that permit no loss"),
    };
    format!("{lost_nothing}; {permits}.")
}

fn recommend_best(all: usize, lossless: &[&CellSummary]) -> String {
    let mut ordered = candidates(lossless);
    let mean = |cell: &CellSummary| cell.unavailable_ms_mean.unwrap_or(f64::INFINITY);
    ordered.sort_by(|a, b| mean(a).total_cmp(&mean(b)));
    let Some(best) = ordered.first() else {
        return String::new();
    };
    let lost = format!(
        "{} {}",
        describe_lossless(all, lossless.len(), &ordered),
        format::loss_bound_sentence(best)
    );
    let similar: Vec<String> = ordered
        .iter()
        .skip(1)
        .filter(|other| !differs_significantly(best, other, Metric::Outage))
        .map(|other| other.label.clone())
        .collect();
    let scope = text_if(best.settings.is_log, " on its worst partition");
    let outage = match best.unavailable_ms_mean {
        // The outage of the input topic does not rank its consumers.
        _ if best.settings.is_pipeline => return lost,
        None => return lost,
        Some(0.0) => "had no write outage".to_owned(),
        Some(_) => format!("had a write outage of {}{scope}", format::outage(best)),
    };
    let choice = format!("{} {outage}", best.label);
    match (ordered.len(), similar.len()) {
        (1, _) => format!("{lost} {choice}."),
        (_, 0) => format!("{lost} Among them, {choice}, the shortest."),
        _ => format!(
            "{lost} Among them, {choice}; its outage is not significantly different from that of {}.",
            abbreviated_list(&similar)
        ),
    }
}

fn abbreviated_list(names: &[String]) -> String {
    const MAX_NAMES: usize = 3;
    match names.len() {
        0..=MAX_NAMES => names.join("; "),
        more => format!(
            "{}; and {} more",
            names[..MAX_NAMES].join("; "),
            more - MAX_NAMES
        ),
    }
}
