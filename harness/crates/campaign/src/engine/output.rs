//! Output to stdout and to the `--out` directory.

use std::io::Write;
use std::path::Path;

use anyhow::Context;
use plimsoll_report::escape::printable_json;
use plimsoll_spec::options::Format;

/// Prints `json` to stdout if `format` selects it. Human-readable output goes to stderr.
pub fn print_json(format: Format, json: &str) -> anyhow::Result<()> {
    if format == Format::Json {
        writeln!(std::io::stdout(), "{}", printable_json(json)).context("writing to stdout")?;
    }
    Ok(())
}

/// Checks that `out` is writable without creating it, so that a long search cannot lose its result.
pub fn check_writable(out: &Path) -> anyhow::Result<()> {
    let nearest = out.ancestors().find(|dir| dir.exists());
    let probe = nearest
        .unwrap_or(Path::new("."))
        .join(format!(".plimsoll-{}", std::process::id()));
    std::fs::write(&probe, "")
        .with_context(|| format!("--out {} is not writable", out.display()))?;
    // Shards in containers share a volume and have the same process ID, so one may be first.
    let _ = std::fs::remove_file(&probe);
    Ok(())
}
