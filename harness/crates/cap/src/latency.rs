//! Measures each scheme's latency as the round-trip time between nodes grows. This is the tradeoff
//! between latency and consistency in PACELC (Abadi 2012).

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::Context;
use plimsoll_console::text::{join, sentence};
use plimsoll_engine::run_dir::replace;
use serde::Serialize;

use super::conclusion::NamedRun;
use super::figures::RowRun;
use super::options::CapOptions;
use super::rows::{Row, wrappable};
use super::run::run_row;
use plimsoll_driver::Pool;
use plimsoll_driver::progress::ListProgress;

/// The duration of each run.
const SECONDS: u64 = 4;

/// The median latencies at one round-trip time.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Latency {
    pub rtt_ms: u64,
    pub read_ms: Option<f64>,
    pub write_ms: Option<f64>,
}

/// One scheme at every round-trip time.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Curve {
    pub scheme: String,
    pub points: Vec<Latency>,
}

/// Returns a scenario that delays the links between nodes. Client links are unaffected.
fn delay_scenario(rtt_ms: u64) -> String {
    let steps = match rtt_ms {
        0 => String::new(),
        _ => format!(
            "steps = [{{ at = 0 }}, {{ inject = \"delay\", target = \"all\", strength = \"{}ms\", \
             shape = \"isolate-each\", plane = \"replication\", lasts = \"{SECONDS}s\" }}]\n",
            rtt_ms.div_ceil(2)
        ),
    };
    format!(
        "title = \"Every node {rtt_ms} ms from the others\"\n{steps}[test]\nworkload = \"register\"\n\
         client-placement = \"everywhere\"\nconcurrency = 12\nrate = 300\ntime-limit = \"{SECONDS}s\"\n"
    )
}

/// Runs every row at every round-trip time, sequentially to avoid interference.
/// Returns the complete curves and the result of every run.
pub(crate) fn measure(
    options: &CapOptions,
    rows: &[Row],
    dir: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<(Vec<Curve>, Vec<NamedRun>)> {
    let jobs = Vec::from_iter(
        rows.iter()
            .flat_map(|row| std::iter::repeat(row).zip(&options.rtt_ms)),
    );
    let progress = ListProgress::new("cap", jobs.len());
    let results = Pool::new(1, interrupted).map(&jobs, &|&(row, &rtt_ms)| {
        let scenario = dir.join(format!("rtt-{rtt_ms}ms.toml"));
        replace(&scenario, delay_scenario(rtt_ms).as_bytes())?;
        let measured = progress
            .track(&row.label, || run_row(options, row, &scenario, interrupted))
            .with_context(|| format!("{} at {rtt_ms} ms", row.label))?;
        let run = named(
            format!("{} at {rtt_ms} ms", wrappable(&row.label)),
            &measured,
        );
        if !run.summary.is_valid() {
            say!(
                "cap: {}: {}. {}",
                run.name,
                run.summary.result,
                run.description
            );
        }
        Ok((point(rtt_ms, &measured), run))
    })?;
    let (points, runs): (Vec<_>, Vec<_>) = results.into_iter().unzip();
    let curves = points
        .chunks_exact(options.rtt_ms.len())
        .zip(rows)
        .map(|(points, row)| Curve {
            scheme: row.label.clone(),
            points: points.to_vec(),
        });
    Ok((curves.collect(), runs))
}

fn named(name: String, run: &RowRun) -> NamedRun {
    let verdict = &run.verdict;
    let anomalies = if verdict.violations.is_empty() {
        &verdict.permitted
    } else {
        &verdict.violations
    };
    let description = match verdict.reason() {
        Some(reason) => sentence(reason),
        None if anomalies.is_empty() => String::new(),
        None => format!("It had these anomalies: {}.", join(anomalies, ", ")),
    };
    NamedRun {
        name,
        summary: run.summary.clone(),
        description,
        system: run.system.clone(),
    }
}

/// Returns the latencies in the run's longest window.
fn point(rtt_ms: u64, run: &RowRun) -> Latency {
    let windows = run.verdict.detail.windows.iter();
    let longest = windows.max_by_key(|window| window.to_ns.saturating_sub(window.from_ns));
    let side = longest.and_then(|window| window.sides.first());
    Latency {
        rtt_ms,
        read_ms: side.and_then(|side| side.reads.p50_ms),
        write_ms: side.and_then(|side| side.writes.p50_ms),
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::scenario::Scenario;

    use super::*;

    #[test]
    fn every_round_trip_time_gives_a_valid_scenario() {
        for (rtt_ms, faults) in [(0, 0), (1, 1), (100, 1)] {
            let scenario = Scenario::parse("rtt", &delay_scenario(rtt_ms)).expect("it parses");
            assert_eq!(scenario.fault_kinds().len(), faults, "{rtt_ms}");
        }
    }
}
