//! The parts of a summary that say which workloads ran, and which errors met the requests of which API.

use std::collections::BTreeMap;

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::{and_list, join, text_if, was_or_were};
use plimsoll_nemesis::faults::Api;
use plimsoll_report::document::{Block, Cell, Section, Table};
use plimsoll_report::row;
use serde_json::{Value, json};

use crate::combination::{ApiFault, ClientPhase, Combination};
use crate::coverage::{Coverage, Reach};
use plimsoll_driver::Medium;

const PROTOCOLS: [(RebalanceProtocol, &str); 3] = [
    (RebalanceProtocol::Eager, "eager"),
    (RebalanceProtocol::Cooperative, "cooperative"),
    (RebalanceProtocol::Consumer, "KIP-848"),
];

fn all_faults() -> impl Iterator<Item = ApiFault> {
    Api::ALL.into_iter().flat_map(ApiFault::all)
}

fn per_minute(coverage: &Coverage, elapsed_ms: u64) -> Option<u64> {
    (coverage.request_faults_met * 60_000).checked_div(elapsed_ms)
}

/// Returns the workloads that ran, and the table of APIs and errors if any run had a request fault.
pub(super) fn blocks(coverage: &Coverage, elapsed_ms: u64, medium: Medium) -> Vec<Block> {
    let mut blocks = vec![Block::Paragraph(workloads(coverage))];
    if !coverage.has_request_faults() {
        return blocks;
    }
    blocks.push(Block::Paragraph(totals(coverage, elapsed_ms)));
    if matches!(medium, Medium::Html | Medium::Markdown) {
        let names = |faults: &[ApiFault]| join(faults.iter().map(|fault| fault.name()), ", ");
        blocks.push(by_api(coverage, names).into());
        let phases = vec![by_phase(coverage).into()];
        blocks.push(Block::Details(Section::new(
            "By phase of the client",
            phases,
        )));
    } else {
        let counts = by_api(coverage, |faults| count(faults.len() as u64));
        blocks.push(counts.align_right(1..).into());
    }
    blocks
}

/// Counts the runs of each workload. For groups, it names every rebalance protocol, also one without a run.
fn workloads(coverage: &Coverage) -> String {
    let named = coverage
        .workloads
        .iter()
        .filter(|(name, _)| !name.is_empty());
    let workloads = Vec::from_iter(named.map(|(name, runs)| format!("{name} {}", count(*runs))));
    let protocols = PROTOCOLS.map(|(protocol, name)| {
        let runs = coverage.protocol_runs(protocol);
        format!("{name} {}", count(runs))
    });
    let protocols = text_if(
        coverage.workloads.contains_key("group"),
        format!(" Groups by rebalance protocol: {}.", and_list(&protocols)),
    );
    text_if(
        !workloads.is_empty(),
        format!(
            "Conclusive runs by workload: {}.{protocols}",
            and_list(&workloads)
        ),
    )
}

fn totals(coverage: &Coverage, elapsed_ms: u64) -> String {
    let reached = |reach| {
        let faults = all_faults().filter(|fault| coverage.reach(*fault) == reach);
        faults.count() as u64
    };
    let with_verb = |number| format!("{} {}", count(number), was_or_were(number));
    let rate = per_minute(coverage, elapsed_ms);
    let rate = rate.map_or_else(String::new, |rate| format!(", or {} a minute", count(rate)));
    format!(
        "In those runs, {} met a request{rate}. Of {} combinations of API and error, {} met a request, {} tried but missed, and {} not tried.",
        counted(coverage.request_faults_met, "fault"),
        count(all_faults().count() as u64),
        count(reached(Reach::Met)),
        with_verb(reached(Reach::Missed)),
        with_verb(reached(Reach::NotTried)),
    )
}

/// Returns a row for each API, in which `describe` renders the faults that got equally far.
fn by_api(coverage: &Coverage, describe: impl Fn(&[ApiFault]) -> String) -> Table {
    let mut table = Table::new(&["API", "met", "missed", "not tried"]);
    for api in Api::ALL {
        let mut row = row![api.to_string()];
        for reach in [Reach::Met, Reach::Missed, Reach::NotTried] {
            let mut faults = ApiFault::all(api);
            faults.retain(|fault| coverage.reach(*fault) == reach);
            row.push(Cell::from(describe(&faults)));
        }
        table.push(row);
    }
    table
}

/// Returns how often each fault met a request in each phase.
fn by_phase(coverage: &Coverage) -> Table {
    let mut header = vec!["API", "error"];
    header.extend(ClientPhase::ALL.map(ClientPhase::name));
    let mut table = Table::new(&header).align_right(2..);
    for fault in all_faults().filter(|fault| coverage.reach(*fault) != Reach::NotTried) {
        let mut row = row![fault.api.to_string(), fault.name()];
        for phase in ClientPhase::ALL {
            let hits = coverage.hits(Combination { fault, phase });
            row.push(Cell::from(match hits {
                None => String::new(),
                Some(0) => "missed".to_owned(),
                Some(hits) => count(hits),
            }));
        }
        table.push(row);
    }
    table
}

pub(super) fn protocols_json(coverage: &Coverage) -> Value {
    let runs =
        PROTOCOLS.map(|(protocol, _)| (protocol.to_string(), coverage.protocol_runs(protocol)));
    json!(BTreeMap::from(runs))
}

/// Returns `null` if no run had a request fault.
pub(super) fn json(coverage: &Coverage, elapsed_ms: u64) -> Value {
    if !coverage.has_request_faults() {
        return Value::Null;
    }
    let describe = |fault: ApiFault| {
        let phases = ClientPhase::ALL.into_iter().filter_map(|phase| {
            let hits = coverage.hits(Combination { fault, phase })?;
            Some((phase.name(), hits))
        });
        json!({
            "api": fault.api,
            "action": fault.action,
            "error": fault.error,
            "status": coverage.reach(fault),
            "phases": BTreeMap::from_iter(phases),
        })
    };
    json!({
        "met": coverage.request_faults_met,
        "met_per_minute": per_minute(coverage, elapsed_ms),
        "combinations": Vec::from_iter(all_faults().map(describe)),
    })
}

#[cfg(test)]
mod tests {
    use plimsoll_report::document::{Document, Headline};
    use plimsoll_report::{Outcome, render};

    use super::*;
    use crate::combination::RequestFaults;
    use crate::soak_run::SoakRun;
    use crate::soak_run::tests::Ending;
    use crate::soak_run::tests::ended;

    /// Returns the coverage of one eager group whose Metadata met one error, and missed another.
    fn coverage(ending: Ending) -> Coverage {
        let faults = ApiFault::all(Api::Metadata);
        let at_start = |fault| Combination {
            fault,
            phase: ClientPhase::Start,
        };
        let mut coverage = Coverage::default();
        coverage.add(&SoakRun {
            workload: "group".to_owned(),
            rebalance: Some(RebalanceProtocol::Eager),
            request_faults: RequestFaults {
                met_count: 2,
                met: vec![at_start(faults[0])],
                missed: vec![at_start(faults[0]), at_start(faults[1])],
            },
            ..ended(ending, 0, "a")
        });
        coverage
    }

    fn text(coverage: &Coverage, medium: Medium) -> String {
        let mut document = Document::new(Headline::new(Outcome::Passed, String::new()));
        document.sections = vec![Section::new("", blocks(coverage, 30_000, medium))];
        render::markdown(&document).replace('\\', "")
    }

    #[test]
    fn the_table_tells_met_from_missed_and_not_tried() {
        let coverage = coverage(Ending::Valid);
        let page = text(&coverage, Medium::Markdown);
        for expected in [
            "| Metadata | LEADER_NOT_AVAILABLE | UNKNOWN_TOPIC_OR_PARTITION | TOPIC_AUTHORIZATION_FAILED, ",
            "2 faults met a request, or 4 a minute",
            "eager 1, cooperative 0 and KIP-848 0",
        ] {
            assert!(page.contains(expected), "{page}");
        }
        let terminal = text(&coverage, Medium::Terminal);
        assert!(terminal.contains("| Metadata | 1 | 1 | 4 |"), "{terminal}");
        let json = json(&coverage, 30_000);
        let mut combinations = json["combinations"].as_array().unwrap().iter();
        let met = combinations.find(|entry| entry["status"] == "met").unwrap();
        assert_eq!(met["error"], "LEADER_NOT_AVAILABLE");
        assert_eq!(met["phases"], json!({"start": 1}));
    }

    #[test]
    fn an_inconclusive_run_covers_nothing() {
        let coverage = coverage(Ending::Unknown);
        assert!(!text(&coverage, Medium::Markdown).contains("Metadata"));
        assert_eq!(json(&coverage, 30_000), Value::Null);
    }
}
