//! States what a comparison showed. It says nothing about a setting that its runs did not exercise.

use std::collections::BTreeSet;

use plimsoll_report::numbers::{count, counted, duration_ms, sum_measured};
use plimsoll_report::sites::SiteMap;
use plimsoll_report::text::{and_list, join, sentence, text_if};
use plimsoll_run::Situation;
use plimsoll_spec::options::Key;

use super::result::{ComparisonResult, ConfigurationResult};
use crate::audit::summary::Status;
use crate::audit::thresholds::FailureKind;

/// With more configurations, the matrix is easier to read than a sentence for each.
const SENTENCES_MAX: usize = 6;
const INCONCLUSIVE: &str = "The comparison is inconclusive";
const NO_IN_SYNC_REPLICA: &str = "no in-sync replica is left to replace a leader";
/// The situation that decides whether a setting prevents loss, and a clause that describes it.
struct Requirement {
    key: Key,
    situation: Situation,
    clause: &'static str,
}

const REQUIRED: [Requirement; 5] = [
    Requirement {
        key: Key::Acks,
        situation: Situation::Failover,
        clause: "a leader is replaced",
    },
    Requirement {
        key: Key::MinInsync,
        situation: Situation::LastReplicaLost,
        clause: "the ISR shrinks and its last members lose their data",
    },
    Requirement {
        key: Key::UncleanElections,
        situation: Situation::NoInSyncReplica,
        clause: NO_IN_SYNC_REPLICA,
    },
    Requirement {
        key: Key::Elr,
        situation: Situation::NoInSyncReplica,
        clause: NO_IN_SYNC_REPLICA,
    },
    Requirement {
        key: Key::Flush,
        situation: Situation::PowerLoss,
        clause: "a node loses power",
    },
];

impl ComparisonResult<'_> {
    /// Returns the varied settings of which some value never met the situation in which it matters.
    fn unexercised(&self) -> Vec<&'static Requirement> {
        let is_unmet =
            |required: &&Requirement| self.comparison.varies(required.key) && !self.meets(required);
        REQUIRED.iter().filter(is_unmet).collect()
    }

    /// Returns the names of the settings about which the runs show nothing.
    pub(crate) fn unexercised_names(&self) -> Vec<&'static str> {
        let unexercised = self.unexercised().into_iter();
        unexercised.map(|required| required.key.name()).collect()
    }

    /// Returns whether every value of the setting has a run that reached the situation.
    fn meets(&self, required: &Requirement) -> bool {
        let configurations = &self.comparison.configurations;
        let mut values = Vec::new();
        for (configuration, row) in configurations.iter().zip(&self.rows) {
            if row
                .iter()
                .any(|result| result.situations.contains(&required.situation))
            {
                values.push(configuration.get(required.key));
            }
        }
        configurations
            .iter()
            .all(|configuration| values.contains(&configuration.get(required.key)))
    }

    /// Returns the main result in one sentence, which names the systems that ran.
    pub(crate) fn headline(&self) -> String {
        let systems = BTreeSet::from_iter(self.runs.iter().map(|run| &run.system));
        match join(systems, "; ").as_str() {
            "" => format!("{}.", self.main_result()),
            systems => format!("{} ({systems}).", self.main_result()),
        }
    }

    fn main_result(&self) -> String {
        let untested = self.rows_with(|result| result.summary.untested_site.is_some());
        let caveat = text_if(
            untested > 0,
            format!("; {untested} could not be tested in full"),
        );
        self.most_important_result() + &caveat
    }

    /// Returns the number of configurations that have such a result.
    fn rows_with(&self, has: fn(&ConfigurationResult) -> bool) -> usize {
        self.rows.iter().filter(|row| row.iter().any(has)).count()
    }

    fn most_important_result(&self) -> String {
        let all = counted(self.rows.len() as u64, self.comparison.row_noun());
        let invalid = self.rows_with(|result| result.invalid > 0);
        if invalid > 0 {
            return format!("{invalid} of {all} violated a guarantee");
        }
        if self.runs.is_empty() || self.results().any(ConfigurationResult::is_inconclusive) {
            return INCONCLUSIVE.to_owned();
        }
        let unexercised = self.unexercised_names();
        if !unexercised.is_empty() {
            return format!("The runs did not exercise {}", and_list(&unexercised));
        }
        let lossy = self.rows_with(|result| result.runs_with_loss > 0);
        if self.comparison.compares_layouts() {
            self.layout_result(lossy, &all)
        } else if self.comparison.has_incidents()
            && self.results().all(ConfigurationResult::applies)
        {
            self.survivors(&all)
        } else {
            format!("{lossy} of {all} lost records")
        }
    }

    /// Says which of `all` configurations survived every incident.
    fn survivors(&self, all: &str) -> String {
        let has_survived = |result: &ConfigurationResult| result.summary.status == Status::Survived;
        let survivors = self.rows.iter().filter(|row| row.iter().all(has_survived));
        let labels = Vec::from_iter(survivors.filter_map(|row| Some(&row.first()?.label)));
        let incidents = counted(self.rows.first().map_or(0, Vec::len) as u64, "incident");
        match labels[..] {
            [only] if self.rows.len() > 1 => format!("Only {only} survived the {incidents} tested"),
            _ => format!("{} of {all} survived the {incidents} tested", labels.len()),
        }
    }

    /// A layout can survive an incident by refusing writes, so its survival would say too little.
    fn layout_result(&self, lossy: usize, all: &str) -> String {
        if self
            .rows
            .iter()
            .any(|row| !row.iter().any(ConfigurationResult::applies))
        {
            return INCONCLUSIVE.to_owned();
        }
        // No layout takes writes on both sides of a cut, so one side's outage does not count.
        let unavailable = self.rows_with(ConfigurationResult::has_stopped_writes);
        let outages = format!(", and {unavailable} stopped taking writes");
        format!("{lossy} of {all} lost records") + &text_if(unavailable > 0, outages)
    }

    /// Returns a few sentences about what each configuration lost and how long it was down.
    pub(crate) fn tradeoffs(&self) -> Vec<String> {
        let unexercised = self.unexercised();
        let mut sentences = Vec::from_iter(self.not_tested.iter().map(|reason| sentence(reason)));
        if self.rows.len() <= SENTENCES_MAX {
            let is_shown = |row: &&Vec<ConfigurationResult>| {
                unexercised.is_empty() || row.iter().any(|result| result.runs_with_loss > 0)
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
        for Requirement { key, clause, .. } in &unexercised {
            let name = key.name();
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
fn describe(row: &[ConfigurationResult], is_layout: bool) -> Option<String> {
    let label = &row.iter().find(|result| result.summary.runs > 0)?.label;
    let untested = row
        .iter()
        .find_map(|result| result.summary.untested_site.as_ref());
    let caveat = untested
        .map(|site| format!(" But {}.", site.reason))
        .unwrap_or_default();
    let outcome = join(
        [describe_loss(row), describe_downtime(row, is_layout)],
        "; ",
    );
    Some(format!("{label} {outcome}.{caveat}"))
}

fn describe_loss(row: &[ConfigurationResult]) -> String {
    let sum = |get: fn(&ConfigurationResult) -> Option<u64>| {
        sum_measured(row.iter().map(get)).filter(|sum| *sum > 0)
    };
    let lossy = during(row, |result| result.runs_with_loss > 0).unwrap_or_default();
    let share = |lost: u64, noun: &str| {
        let results = row.iter().filter(|result| result.runs_with_loss > 0);
        let all = sum_measured(results.map(|result| Some(result.checked))).unwrap_or(lost);
        format!("lost {} of {}{lossy}", count(lost), counted(all, noun))
    };
    if let Some(missing) = sum(|result| result.summary.missing) {
        share(missing, "unacknowledged record")
    } else if let Some(lost) = sum(|result| result.summary.lost) {
        share(lost, "acknowledged record")
    } else if let Some(incidents) = during(row, ConfigurationResult::is_inconclusive) {
        format!("was inconclusive{incidents}")
    } else if row.iter().any(has_undelayed_mirror) {
        "lost nothing, but its link had no latency".to_owned()
    } else {
        "lost nothing".to_owned()
    }
}

/// Returns nothing if the runs do not show how long writes were down.
fn describe_downtime(row: &[ConfigurationResult], is_layout: bool) -> String {
    let outages = Vec::from_iter(row.iter().flat_map(ConfigurationResult::site_outages));
    if !outages.is_empty() {
        return format!("writes failed {}", and_list(&outages));
    }
    if let Some(incidents) = during(row, |result| result.summary.has(FailureKind::WritesStopped)) {
        return format!("writes stopped until the fault was healed{incidents}");
    }
    let downtime_ms = |result: &ConfigurationResult| {
        if is_layout {
            result.resumed_ms()
        } else {
            result.summary.producer_downtime_ms
        }
    };
    let has_failover = row.iter().any(|result| result.summary.failover().is_some());
    match row.iter().filter_map(downtime_ms).max() {
        Some(0) if row.iter().any(ConfigurationResult::is_inconclusive) => String::new(),
        Some(0) if !has_failover => "writes were never down".to_owned(),
        Some(ms) if is_layout => format!(
            "writes resumed within {}{}",
            duration_ms(ms.max(1) as f64),
            text_if(has_failover, ", assuming an immediate failover")
        ),
        Some(ms) => format!("writes were down for up to {}", duration_ms(ms as f64)),
        None => text_if(
            row.iter().any(|result| result.summary.missing.is_some()),
            "its downtime is not measurable",
        ),
    }
}

fn has_undelayed_mirror(result: &ConfigurationResult) -> bool {
    let map = result
        .first_run
        .as_ref()
        .and_then(|run| run.site_map.as_ref());
    map.is_some_and(SiteMap::has_undelayed_mirror)
}

/// Returns " in a and b" for the incidents whose result matches, or `None` if none does.
fn during(
    row: &[ConfigurationResult],
    matches: fn(&ConfigurationResult) -> bool,
) -> Option<String> {
    let results = Vec::from_iter(row.iter().filter(|result| matches(result)));
    let names = Vec::from_iter(results.iter().filter_map(|result| result.incident.as_ref()));
    (!results.is_empty()).then(|| match names.len() {
        0 => String::new(),
        count @ 2.. if count == row.len() => format!(" in all {count} incidents"),
        _ => format!(" in {}", and_list(&names)),
    })
}
