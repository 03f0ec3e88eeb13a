//! Builds the documents of a comparison.

pub mod csv;
mod matrix;
mod tables;
#[cfg(test)]
mod tests;

use plimsoll_report::document::{Block, Document, Fact, Headline, Item, Section, Status};
use plimsoll_report::numbers::{counted, duration_ms};
use plimsoll_report::text::{and_list, text_if};

use super::advice::{self, MAX_PAIRS_SHOWN, Pair};
use super::cells::CellSettings;
use super::format::status;
use super::result::ComparisonResult;
use super::statistics::CellSummary;

/// Builds the full report.
pub fn document(result: &ComparisonResult) -> Document {
    let answers = result
        .questions
        .iter()
        .map(|(question, answer)| Fact::new(question, answer));
    Document {
        headline: headline(result),
        summary: vec![
            problems(result),
            shared_settings(&result.cells),
            Block::Command("Repeat".into(), result.replay.clone()),
        ],
        sections: vec![
            Section::new(
                "Loss by configuration",
                vec![Block::Figure(matrix::figure(result))],
            ),
            tables::overview(result),
            tables::metrics(&result.cells),
            tables::details(&result.cells),
            tables::faults(&result.cells),
            pairs(&result.pairs),
            Section::new("Questions", vec![Block::Facts(answers.collect())]),
        ],
        stylesheet: include_str!("matrix.css"),
    }
}

/// Builds the short report for the terminal.
pub fn summary(result: &ComparisonResult) -> Document {
    let significant = result
        .pairs
        .iter()
        .filter(|pair| pair.is_significant)
        .take(MAX_PAIRS_SHOWN);
    let notes = significant
        .map(|pair| pair.sentence.clone())
        .chain(advice::summarize_insignificant(&result.pairs));
    let notes = vec![
        Block::List(notes.map(Item::from).collect()),
        problems(result),
    ];
    Document {
        sections: vec![
            tables::overview(result),
            match result.cells.iter().all(|cell| cell.settings.is_pipeline) {
                true => tables::metrics(&result.cells),
                false => tables::latency(&result.cells),
            },
            Section::new("", notes),
        ],
        ..Document::new(headline(result))
    }
}

fn headline(result: &ComparisonResult) -> Headline {
    let (cells, header) = (&result.cells, &result.manifest.header);
    let count = |wanted| cells.iter().filter(|cell| status(cell) == wanted).count();
    let groups = [
        (Status::Valid, "lost nothing"),
        (Status::Permitted, "had permitted loss"),
        (Status::Invalid, "violated a guarantee"),
        (Status::Unknown, "had inconclusive results"),
    ];
    let groups = groups
        .map(|(status, text)| text_if(count(status) > 0, format!("{} {text}", count(status))));
    let groups = Vec::from_iter(groups.iter().filter(|group| !group.is_empty()));
    let runs = counted(cells.iter().map(|cell| cell.runs).sum(), "run");
    Headline {
        // Permitted loss is expected in a comparison, so only a violation sets the status.
        status: (count(Status::Invalid) > 0).then_some(Status::Invalid),
        label: "Comparison",
        text: format!(
            "Of {}, {}.",
            counted(cells.len() as u64, "configuration"),
            and_list(&groups)
        ),
        explanation: result.recommendation.clone(),
        context: format!(
            "plimsoll {}, {}, {runs}",
            header.version, header.started_utc
        ),
        ..Headline::default()
    }
}

fn problems(result: &ComparisonResult) -> Block {
    let failures = result
        .failures
        .iter()
        .map(|reason| format!("A run failed: {reason}"));
    Block::List(
        failures
            .chain(advice::unknown_reasons(&result.cells))
            .map(Item::from)
            .collect(),
    )
}

fn shared_settings(cells: &[CellSummary]) -> Block {
    let all = Vec::from_iter(cells.iter().map(|cell| named_settings(&cell.settings)));
    let first = all.first().into_iter().flatten();
    let shared = first.filter(|setting| all.iter().all(|other| other.contains(setting)));
    Block::Settings(shared.map(|(name, value)| Fact::new(name, value)).collect())
}

fn named_settings(settings: &CellSettings) -> Vec<(&'static str, String)> {
    let mut named = if settings.is_log {
        vec![
            ("acks", settings.acks.name().to_owned()),
            ("min.insync.replicas", settings.min_insync.to_string()),
            ("unclean elections", settings.unclean_elections.to_string()),
            ("client", settings.client.clone()),
            ("idempotent", settings.idempotent.to_string()),
        ]
    } else {
        vec![("workload", settings.workload.to_owned())]
    };
    named.extend([
        (
            "replication factor",
            settings.replication_factor.to_string(),
        ),
        ("clients", settings.clients.clone()),
        ("faults", settings.fault_schedule.clone()),
        ("time limit", duration_ms(settings.time_limit_ms as f64)),
    ]);
    named.retain(|(name, _)| !(settings.is_pipeline && *name == "clients"));
    named
}

fn pairs(pairs: &[Pair]) -> Section {
    let items = pairs.iter().take(MAX_PAIRS_SHOWN).map(|pair| {
        let (first, second) = (pair.cells.0 + 1, pair.cells.1 + 1);
        Item::from(format!(
            "Configurations {first} and {second}, {}",
            pair.sentence
        ))
    });
    let omitted = pairs.len().saturating_sub(MAX_PAIRS_SHOWN);
    let note = Block::Note(text_if(
        omitted > 0,
        format!("compare.json has {omitted} more."),
    ));
    Section::new(
        "Pairs that differ in one setting",
        vec![Block::List(items.collect()), note],
    )
}
