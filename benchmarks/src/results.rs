//! Prints the results of a benchmark, and appends them to its data file.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;
use tabled::builder::Builder;
use tabled::settings::Style;

const CRATE_DIR: &str = env!("CARGO_MANIFEST_DIR");

/// The results of one benchmark. An empty cell was not measured.
pub struct Results<const N: usize> {
    /// The name of the data file, without its extension.
    pub name: &'static str,
    pub columns: [&'static str; N],
    pub rows: Vec<[String; N]>,
}

impl<const N: usize> Results<N> {
    /// Prints the rows as a Markdown table.
    pub fn print(&self) {
        let mut table = Builder::from_iter(self.rows.clone());
        table.insert_record(0, self.columns);
        println!("{}", table.build().with(Style::markdown()));
    }

    /// Prints the rows, and appends them to a CSV file in `benchmarks/data` or `$PLIMSOLL_BENCH_DATA`.
    pub fn publish(&self) -> anyhow::Result<()> {
        self.print();
        let dir = std::env::var_os("PLIMSOLL_BENCH_DATA")
            .map_or_else(|| Path::new(CRATE_DIR).join("data"), PathBuf::from);
        self.append(&dir)
            .with_context(|| format!("writing {}.csv in {}", self.name, dir.display()))
    }

    /// Each row begins with the commit, and ends with an empty column for notes by hand.
    fn append(&self, dir: &Path) -> anyhow::Result<()> {
        fs::create_dir_all(dir)?;
        let path = dir.join(self.name).with_extension("csv");
        let is_new = !path.exists();
        let file = File::options().append(true).create(true).open(path)?;
        let mut csv = csv::Writer::from_writer(file);
        if is_new {
            csv.write_record([&["commit"][..], &self.columns, &["note"]].concat())?;
        }
        let commit = [commit().unwrap_or_default()];
        for row in &self.rows {
            csv.write_record([&commit[..], row, &[String::new()]].concat())?;
        }
        Ok(csv.flush()?)
    }
}

fn commit() -> Option<String> {
    let arguments = ["-C", CRATE_DIR, "rev-parse", "--short=8", "HEAD"];
    let output = Command::new("git").args(arguments).output().ok()?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
