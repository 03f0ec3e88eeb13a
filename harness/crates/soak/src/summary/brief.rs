//! The summary that fits one screen of a terminal: a line for each finding, and then the result.

use plimsoll_console::numbers::counted;
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Item};
use plimsoll_report::{Effect, Outcome};
use plimsoll_track_record::Bug;

use super::search;
use crate::evidence::Known;
use crate::findings::{FindingGroup, Standing};
use crate::ledger::Ledger;
use crate::manifest::SoakManifest;
use crate::soak_run::SoakRun;

/// The most findings that have a line.
const LISTED_MAX: usize = 6;

/// Lists the findings, the most serious first, and then the reason of the last inconclusive run.
pub(super) fn findings(ledger: &Ledger) -> Block {
    let findings = ledger.findings.by_severity();
    let others = findings.len().saturating_sub(LISTED_MAX) as u64;
    let lines = findings.into_iter().take(LISTED_MAX).map(finding_line);
    let more = text_if(others > 0, counted(others, "more finding"));
    let inconclusive = ledger.inconclusive.back().map(run_line);
    let lines = lines.chain([more]).chain(inconclusive);
    let items = lines.filter(|line| !line.is_empty()).map(Item::from);
    Block::List(items.collect())
}

/// Returns a clause for each feature that was refused, and one for all profiles that cannot run.
pub(super) fn not_tried(ledger: &Ledger, manifest: &SoakManifest) -> Vec<String> {
    let mut clauses = search::given_up(ledger);
    let unsupported = join(manifest.unsupported_profiles.keys(), ", ");
    if !unsupported.is_empty() {
        clauses.push(format!("these profiles cannot run here: {unsupported}"));
    }
    clauses
}

fn finding_line(finding: &FindingGroup) -> String {
    let runs = counted(finding.runs, "run");
    let title = finding.title();
    let label = match (finding.known(), finding.standing()) {
        (Some(Known::TrackRecord(name)), _) => {
            let link = finding.known_bug().and_then(Bug::link).unwrap_or_default();
            return join([&format!("Known, in {runs}: {name}."), link], " ");
        }
        (Some(Known::Accepted(_)), _) => "Accepted".to_owned(),
        (Some(Known::ClientLibrary), _) => "In the client library".to_owned(),
        (None, Standing::Confirmed) => "Confirmed".to_owned(),
        (None, Standing::Undecided | Standing::Unconfirmed) => "Unconfirmed".to_owned(),
        // A permitted loss becomes a finding only under durable settings.
        (None, _) if finding.outcome() == Outcome::Permitted(Effect::Loss) => {
            "Loss, permitted even with durable settings".to_owned()
        }
        (None, _) => finding.outcome().label(),
    };
    format!("{label}, in {runs}: {title}.")
}

fn run_line(run: &SoakRun) -> String {
    let reason = join([&run.result.to_string(), run.main_reason()], ": ");
    format!("Run {}, {reason}", run.nth)
}
