//! States what a comparison showed. It says nothing about a setting that its runs did not exercise.

use std::collections::BTreeSet;

use plimsoll_report::numbers::{count, counted, duration_ms, sum_measured};
use plimsoll_report::sites::SiteMap;
use plimsoll_report::text::{and_list, join, sentence, text_if};
use plimsoll_run::Situation;
use plimsoll_spec::options::Key;

use super::result::{Cell, ComparisonResult};
use crate::audit::gate::{FailureKind, Status};

/// With more configurations, the matrix is easier to read than a sentence for each.
const SENTENCES_MAX: usize = 6;
const INCONCLUSIVE: &str = "The comparison is inconclusive";
const NO_IN_SYNC_REPLICA: &str = "no in-sync replica is left to replace a leader";
/// The situation that decides whether a setting prevents loss, and a clause that describes it.
const REQUIRED: [(Key, Situation, &str); 5] = [
    (Key::Acks, Situation::Failover, "a leader is replaced"),
    (
        Key::MinInsync,
        Situation::LastReplicaLost,
        "the ISR shrinks and its last members lose their data",
    ),
    (
        Key::UncleanElections,
        Situation::NoInSyncReplica,
        NO_IN_SYNC_REPLICA,
    ),
    (Key::Elr, Situation::NoInSyncReplica, NO_IN_SYNC_REPLICA),
    (Key::Flush, Situation::PowerLoss, "a node loses power"),
];

impl ComparisonResult<'_> {
    /// Returns the varied settings of which some value never met the situation in which it matters.
    pub fn unexercised(&self) -> Vec<(&'static str, &'static str)> {
        let all = || self.comparison.configurations.iter().zip(&self.rows);
        let is_exercised = |key, situation| {
            let has_met = |row: &[Cell]| row.iter().any(|it| it.situations.contains(&situation));
            let met = Vec::from_iter(all().filter(|it| has_met(it.1)).map(|it| it.0.get(key)));
            all().all(|(it, _)| met.contains(&it.get(key)))
        };
        let varied = REQUIRED.iter().filter(|it| self.comparison.varies(it.0));
        let unmet = varied.filter(|it| !is_exercised(it.0, it.1));
        unmet
            .map(|(key, _, clause)| (key.name(), *clause))
            .collect()
    }

    /// Returns the main result in one sentence, which names the systems that ran.
    pub fn headline(&self) -> String {
        let systems = BTreeSet::from_iter(self.runs.iter().map(|it| &it.system));
        match join(systems, "; ").as_str() {
            "" => format!("{}.", self.main_result()),
            systems => format!("{} ({systems}).", self.main_result()),
        }
    }

    fn main_result(&self) -> String {
        let rows_with =
            |has: fn(&Cell) -> bool| self.rows.iter().filter(|row| row.iter().any(has)).count();
        let all = counted(self.rows.len() as u64, self.comparison.row_noun());
        let (invalid, lossy) = (
            rows_with(|it| it.invalid > 0),
            rows_with(|it| it.runs_with_loss > 0),
        );
        let is_inconclusive = rows_with(Cell::is_inconclusive) > 0 || self.runs.is_empty();
        let unexercised = Vec::from_iter(self.unexercised().iter().map(|it| it.0));
        let has_survived = |cell: &Cell| cell.summary.status == Status::Survived;
        let survivors = self.rows.iter().filter(|row| row.iter().all(has_survived));
        let survivors = Vec::from_iter(survivors.filter_map(|row| Some(&row.first()?.label)));
        let is_decided = self.comparison.has_incidents() && self.cells().all(Cell::applies);
        let incidents = counted(self.rows.first().map_or(0, Vec::len) as u64, "incident");
        let result = match &survivors[..] {
            _ if invalid > 0 => format!("{invalid} of {all} violated a guarantee"),
            _ if is_inconclusive => INCONCLUSIVE.to_owned(),
            _ if !unexercised.is_empty() => {
                format!("The runs did not exercise {}", and_list(&unexercised))
            }
            _ if self.comparison.compares_layouts() => self.layout_result(lossy, &all),
            _ if !is_decided => format!("{lossy} of {all} lost records"),
            [only] if self.rows.len() > 1 => {
                format!("Only {only} survived the {incidents} tested")
            }
            _ => format!(
                "{} of {all} survived the {incidents} tested",
                survivors.len()
            ),
        };
        let untested = rows_with(|it| it.untested_site.is_some());
        result
            + &text_if(
                untested > 0,
                format!("; {untested} could not be tested in full"),
            )
    }

    /// A layout can survive an incident by refusing writes, so its survival would say too little.
    fn layout_result(&self, lossy: usize, all: &str) -> String {
        if self.rows.iter().any(|row| !row.iter().any(Cell::applies)) {
            return INCONCLUSIVE.to_owned();
        }
        // No layout takes writes on both sides of a cut, so one side's outage does not count.
        let rows = self.rows.iter();
        let unavailable = rows
            .filter(|row| row.iter().any(Cell::has_stopped_writes))
            .count();
        let outages = format!(", and {unavailable} stopped taking writes");
        format!("{lossy} of {all} lost records") + &text_if(unavailable > 0, outages)
    }

    /// Returns a few sentences about what each configuration lost and how long it was down.
    pub fn tradeoffs(&self) -> Vec<String> {
        let unexercised = self.unexercised();
        let mut sentences = Vec::from_iter(self.gaps.iter().map(|it| sentence(it)));
        if self.rows.len() <= SENTENCES_MAX {
            let is_shown = |row: &&Vec<Cell>| {
                unexercised.is_empty() || row.iter().any(|it| it.runs_with_loss > 0)
            };
            sentences.extend(
                self.rows
                    .iter()
                    .filter(is_shown)
                    .filter_map(|row| describe(row, self.comparison.compares_layouts())),
            );
        }
        if self.runs.is_empty() {
            return sentences;
        }
        for (name, clause) in &unexercised {
            sentences.push(format!(
                "No conclusion follows about {name}: it decides what is lost when {clause}, and not every value was tested in that state."
            ));
        }
        let scope = match (self.comparison.has_incidents(), unexercised.is_empty()) {
            (true, _) => "Other incidents may give other results; an audit runs all of them.",
            (false, true) => "Other faults may give other results.",
            (false, false) => {
                "Without fault options, a comparison runs incidents that reach such states."
            }
        };
        sentences.push(scope.to_owned());
        sentences
    }
}

/// Describes one configuration, unless none of its runs has a verdict.
fn describe(row: &[Cell], is_layout: bool) -> Option<String> {
    let label = &row.iter().find(|it| it.summary.trials > 0)?.label;
    let sum =
        |get: fn(&Cell) -> Option<u64>| sum_measured(row.iter().map(get)).filter(|it| *it > 0);
    let lossy = during(row, |it| it.runs_with_loss > 0).unwrap_or_default();
    let inconclusive = during(row, Cell::is_inconclusive);
    let share = |lost: u64, noun: &str| {
        let cells = row.iter().filter(|it| it.runs_with_loss > 0);
        let all = sum_measured(cells.map(|it| Some(it.checked))).unwrap_or(lost);
        format!("lost {} of {}{lossy}", count(lost), counted(all, noun))
    };
    let loss = match (
        sum(|it| it.summary.missing),
        sum(|it| it.summary.lost),
        inconclusive,
    ) {
        (Some(missing), ..) => share(missing, "unacknowledged record"),
        (_, Some(lost), _) => share(lost, "acknowledged record"),
        (_, _, Some(incidents)) => format!("was inconclusive{incidents}"),
        _ if row.iter().any(has_undelayed_mirror) => {
            "lost nothing, but its link had no latency".to_owned()
        }
        _ => "lost nothing".to_owned(),
    };
    let longest_ms = row
        .iter()
        .filter_map(|it| match is_layout {
            true => it.resumed_ms(),
            false => it.summary.producer_downtime_ms,
        })
        .max();
    let has_failover = row.iter().any(|it| it.summary.failover().is_some());
    let outages = Vec::from_iter(row.iter().flat_map(Cell::site_outages));
    let downtime = match (
        during(row, |it| it.summary.has(FailureKind::WritesStopped)),
        longest_ms,
    ) {
        _ if !outages.is_empty() => format!("writes failed {}", and_list(&outages)),
        (Some(incidents), _) => format!("writes stopped until the fault was healed{incidents}"),
        (_, Some(0)) if row.iter().any(Cell::is_inconclusive) => String::new(),
        (_, Some(0)) if !has_failover => "writes were never down".to_owned(),
        (_, Some(ms)) if is_layout => format!(
            "writes resumed within {}{}",
            duration_ms(ms.max(1) as f64),
            text_if(has_failover, ", assuming an immediate failover")
        ),
        (_, Some(ms)) => format!("writes were down for up to {}", duration_ms(ms as f64)),
        (_, None) => text_if(
            row.iter().any(|it| it.summary.missing.is_some()),
            "its downtime is not measurable",
        ),
    };
    let untested = row.iter().find_map(|it| it.untested_site.as_ref());
    let caveat = untested
        .map(|it| format!(" But {}.", it.reason))
        .unwrap_or_default();
    Some(format!("{label} {}.{caveat}", join([loss, downtime], "; ")))
}

fn has_undelayed_mirror(cell: &Cell) -> bool {
    let map = cell.first_run.as_ref().and_then(|it| it.site_map.as_ref());
    map.is_some_and(SiteMap::has_undelayed_mirror)
}

/// Returns " in a and b" for the incidents whose cell matches, or `None` if none does.
fn during(row: &[Cell], matches: fn(&Cell) -> bool) -> Option<String> {
    let cells = Vec::from_iter(row.iter().filter(|it| matches(it)));
    let names = Vec::from_iter(cells.iter().filter_map(|it| it.incident.as_ref()));
    (!cells.is_empty()).then(|| match names.len() {
        0 => String::new(),
        count @ 2.. if count == row.len() => format!(" in all {count} incidents"),
        _ => format!(" in {}", and_list(&names)),
    })
}
