//! Writes and prints the reports of a comparison.

use plimsoll_report::escape::printable_json;
use plimsoll_report::{Screen, render};
use plimsoll_spec::options::Format;
use serde_json::{Value, json};

use super::manifest::CompareDir;
use super::result::ComparisonResult;
use super::{advice, report};
use crate::engine::print_json;

/// Writes the report files and prints the summary.
pub fn publish(dir: &CompareDir, result: &ComparisonResult, format: Format) -> anyhow::Result<()> {
    let json = format!("{:#}", to_json(result));
    dir.write("compare.json", &(printable_json(&json) + "\n"))?;
    let document = report::document(result);
    dir.write("compare.md", &render::markdown(&document))?;
    dir.write("compare.csv", &render::csv(&report::csv::table(result))?)?;
    dir.write("compare.html", &render::html(&document))?;
    say!(
        "{}",
        render::terminal(&report::summary(result), Screen::stderr())
    );
    say!("Report:  {}/compare.html", dir.path().display());
    print_json(format, &json)
}

fn to_json(result: &ComparisonResult) -> Value {
    json!({
        "plimsoll": result.manifest.header.version,
        "started_utc": result.manifest.header.started_utc,
        "axes": result.axes,
        "cells": result.cells,
        "recommendation": result.recommendation,
        "pairs": result.pairs.iter().map(advice::Pair::json).collect::<Vec<_>>(),
        "questions": result.questions.iter()
            .map(|(question, answer)| json!({"question": question, "answer": answer}))
            .collect::<Vec<_>>(),
        "failures": result.failures,
        "replay": result.replay,
    })
}
