//! Combines the totals of a search's shards.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::text_if;
use plimsoll_spec::options::Format;
use serde_json::json;

use super::manifest::SearchManifest;
use super::result::SearchTotals;
use crate::engine::{Shards, print_json, relative_path};

/// Merges the manifests at `paths` into a new one in `out`.
pub fn merge(paths: &[PathBuf], out: &Path, format: Format) -> anyhow::Result<Exit> {
    let Shards { parts, mut merged } = Shards::<SearchManifest>::load(paths)?;
    std::fs::create_dir_all(out).with_context(|| format!("creating {}", out.display()))?;
    let base = out.canonicalize()?;
    merged.totals = SearchTotals::default();
    let mut failing = Vec::new();
    for part in parts {
        merged.totals.merge(part.manifest.totals);
        if let Some(mut run) = part.manifest.failing {
            let file = part.path.canonicalize()?;
            run.run_dir = run
                .run_dir
                .map(|name| relative_path(&base, &file.with_file_name(name)));
            failing.push(run);
        }
    }
    merged.failing = failing.into_iter().min();
    let file = merged.save(out)?;
    print_summary(&merged, out);
    say!("Result:  {}", file.display());
    let mut summary = serde_json::to_value(&merged)?;
    summary["valid"] = json!(merged.exit().validity());
    print_json(format, &summary.to_string())?;
    Ok(merged.exit())
}

fn print_summary(merged: &SearchManifest, out: &Path) {
    let totals = &merged.totals;
    let time = |ms: u64| humantime::format_duration(Duration::from_secs(ms.div_ceil(1000)));
    say!(
        "merge: {} (first seed {}), {} simulated in {} of CPU time, {}",
        counted(totals.runs, "run"),
        merged.first_seed,
        time(totals.simulated_ms),
        time(totals.cpu_ms),
        totals.describe_writes()
    );
    for message in &merged.header.incomplete_shards {
        say!("merge: {message}");
    }
    if let Some(failing) = &merged.failing {
        say!("merge: seed {} fails", failing.seed);
        if let Some(run_dir) = &failing.run_dir {
            say!("Run:     {}", out.join(run_dir).display());
        }
        say!("Repeat:  {}", failing.command);
        return;
    }
    if let Some(reason) = &totals.failed {
        say!("merge: cannot simulate {reason}");
    }
    if let Some(seed) = totals.first_unknown {
        say!(
            "merge: {} ended UNKNOWN; the first is seed {seed}",
            counted(totals.unknown, "run")
        );
    }
    let is_partial = !merged.header.finished && totals.unknown == 0;
    let scope = text_if(is_partial, " in these runs");
    say!("merge: {}{scope}", totals.conclusion());
}
