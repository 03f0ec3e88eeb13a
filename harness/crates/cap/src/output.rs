//! Writes and prints the reports of a CAP comparison.

use std::path::Path;

use plimsoll_report::document::{Block, Brief, Document, Section};
use serde_json::{Value, json};

use super::classification::CapClass;
use super::conclusion::CapConclusion;
use super::description::describe;
use super::latency::Curve;
use super::options::CapOptions;
use super::report;
use super::rows::{Row, wrappable};
use super::run::{RowResult, command};
use plimsoll_driver::publish;

/// Reports how each row behaved during the network partitions.
pub(crate) fn publish_partitions(
    options: &CapOptions,
    dir: &Path,
    results: &[RowResult],
    conclusion: &CapConclusion,
) -> anyhow::Result<()> {
    let rows = Vec::from_iter(results.iter().map(|result| result.row.clone()));
    let mut document = report::partitions::document(results, dir);
    document
        .sections
        .push(commands(options, &rows, "cuts.toml"));
    let json = json!({ "rows": Vec::from_iter(results.iter().map(row_json)) });
    publish_with_result(options, dir, conclusion, document, json)
}

/// Reports each row's latency by round-trip time.
pub(crate) fn publish_latency(
    options: &CapOptions,
    dir: &Path,
    rows: &[Row],
    curves: &[Curve],
    conclusion: &CapConclusion,
) -> anyhow::Result<()> {
    let scenario = format!("rtt-{}ms.toml", options.rtt_ms.iter().max().unwrap_or(&0));
    let mut document = report::latency::document(curves);
    document.sections.push(report::terms::schemes(rows));
    document.sections.push(commands(options, rows, &scenario));
    let json = json!({ "curves": curves });
    publish_with_result(options, dir, conclusion, document, json)
}

fn publish_with_result(
    options: &CapOptions,
    dir: &Path,
    conclusion: &CapConclusion,
    mut document: Document,
    mut json: Value,
) -> anyhow::Result<()> {
    conclusion.add_to(&mut document.headline);
    json["result"] = json!(conclusion.outcome);
    json["headline"] = json!(document.headline.text);
    let blocks = document.sections.iter().flat_map(|section| &section.blocks);
    let mut blocks = document.summary.iter().chain(blocks);
    let main_table = blocks.find(|block| matches!(block, Block::Table(_)));
    let brief = Brief {
        overview: Vec::from_iter(main_table.cloned()),
        headline: document.headline.clone(),
        next_steps: Vec::new(),
    };
    publish(
        dir,
        "cap",
        &|_| document.clone(),
        brief,
        &json,
        options.test.format,
    )
}

fn commands(options: &CapOptions, rows: &[Row], scenario: &str) -> Section {
    let block = |row: &Row| Block::Command(wrappable(&row.label), command(options, row, scenario));
    let commands = Section::new(
        "Commands to run in this report's directory",
        rows.iter().map(block).collect(),
    );
    Section::new("Repeat a run", vec![Block::Details(commands)])
}

fn row_json(result: &RowResult) -> Value {
    match &result.figures {
        Ok(figures) => json!({
            "scheme": result.row.label,
            "result": result.summary().result,
            "choice": CapClass::classify(figures).name(),
            "description": describe(figures),
            "figures": figures,
        }),
        Err(reason) => json!({
            "scheme": result.row.label,
            "result": result.summary().result,
            "error": reason,
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::{Scheme, rows};

    #[test]
    fn repeat_command_includes_the_scheme_and_seed() {
        let shared: plimsoll_spec::options::Overrides = "simulate seed=7".parse().unwrap();
        let options = CapOptions {
            schemes: vec![Scheme::parse("raft/local").unwrap()],
            systems: Vec::new(),
            rtt_ms: Vec::new(),
            jobs: 1,
            test: shared.options(),
            shared,
        };
        assert_eq!(
            command(&options, &rows(&options.schemes, &[])[0], "cuts.toml"),
            "plimsoll scenario cuts.toml --seed 7 --mode raft --set reads=local --simulate"
        );
    }
}
