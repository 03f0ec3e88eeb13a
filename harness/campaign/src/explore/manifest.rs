//! The file `explore-SEED.json`, which holds the parameters and totals of a search.

use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::{Overrides, PER_RUN_OPTIONS};
use serde::{Deserialize, Serialize};

use super::result::SearchTotals;
use crate::engine::{Header, Identity, Manifest, run_limit_identity};
use crate::shard::Shard;

/// A stored search, or one shard of it.
#[derive(Clone, Serialize, Deserialize)]
pub struct SearchManifest {
    #[serde(flatten)]
    pub header: Header,
    /// The test options that all runs share.
    #[serde(rename = "options")]
    pub overrides: Overrides,
    pub first_seed: u64,
    /// The maximum number of runs across all shards.
    pub runs_max: Option<u64>,
    #[serde(flatten)]
    pub totals: SearchTotals,
    pub failing: Option<FailingRun>,
}

/// The first run that violated a guarantee.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FailingRun {
    pub seed: u64,
    pub command: String,
    /// The run directory, relative to the manifest's directory.
    pub run_dir: Option<PathBuf>,
}

impl SearchManifest {
    pub fn new(
        header: Header,
        overrides: &Overrides,
        first_seed: u64,
        runs_max: Option<u64>,
        totals: SearchTotals,
    ) -> Self {
        Self {
            header,
            overrides: overrides.clone().without(&PER_RUN_OPTIONS),
            first_seed,
            runs_max,
            totals,
            failing: None,
        }
    }

    /// Writes the manifest into `out`, under a name that is unique to the shard.
    pub fn save(&self, out: &Path) -> anyhow::Result<PathBuf> {
        std::fs::create_dir_all(out).with_context(|| format!("creating {}", out.display()))?;
        let seed = self.first_seed;
        let path = out.join(match self.header.shard {
            Shard::WHOLE => format!("explore-{seed}.json"),
            Shard { number, count } => format!("explore-{seed}-{number}-of-{count}.json"),
        });
        self.write(&path)?;
        Ok(path)
    }

    /// Saves the manifest without letting a write error hide the search's result.
    pub fn save_or_warn(&self, out: &Path) {
        if let Err(error) = self.save(out) {
            say!("explore: cannot save the result: {error:#}");
        }
    }

    /// Finds the failing seed's newest run directory. `latest` may belong to another shard.
    pub fn locate_failing_run(&mut self, out: &Path, workload: &str) {
        let Some(failing) = &mut self.failing else {
            return;
        };
        // Names have the form TIMESTAMP-WORKLOAD-SEED, with an optional -COUNTER.
        let prefix = format!("{workload}-{}-", failing.seed);
        let is_match = |name: &String| {
            name.split_once('-')
                .is_some_and(|(_, rest)| format!("{rest}-").starts_with(&prefix))
        };
        let entries = std::fs::read_dir(out).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        failing.run_dir = names.filter(is_match).max().map(PathBuf::from);
    }

    /// Returns the exit code. Passing requires a finished search with at least one VALID run.
    pub fn exit(&self) -> Exit {
        match (&self.failing, &self.totals.failed) {
            (Some(_), _) => Exit::Violation,
            (None, Some(_)) => Exit::HarnessFailure,
            (None, None) if self.totals.runs > self.totals.unknown => Exit::Valid
                .unless_incomplete(&self.header.incomplete_shards)
                .unless_interrupted(!self.header.finished),
            (None, None) => Exit::Unknown,
        }
    }
}

impl Manifest for SearchManifest {
    const COMMAND: &str = "explore";

    fn file(path: &Path) -> PathBuf {
        path.to_owned()
    }

    fn exists(path: &Path) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("explore-") && name.ends_with(".json") && path.is_file()
    }

    fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    fn identity(&self, _: &Path) -> anyhow::Result<Identity> {
        Ok(vec![
            ("seed", self.first_seed.to_string()),
            ("set of options", self.overrides.flags()),
            run_limit_identity(self.runs_max),
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> SearchManifest {
        let header = Header {
            finished: true,
            ..Header::new(Shard {
                number: 2,
                count: 3,
            })
        };
        let overrides = "acks=1 out=here seed=7".parse().unwrap();
        SearchManifest::new(
            header,
            &overrides,
            7,
            Some(9),
            SearchTotals {
                runs: 3,
                ..SearchTotals::default()
            },
        )
    }

    #[test]
    fn stores_the_shared_options_and_the_newest_failing_run() -> anyhow::Result<()> {
        let out = tempfile::tempdir()?;
        for run in [
            "20260101T000000Z-log-8",
            "20260102T000000Z-log-8",
            "20260103T000000Z-log-81",
        ] {
            std::fs::create_dir(out.path().join(run))?;
        }
        let mut manifest = manifest();
        manifest.failing.get_or_insert_default().seed = 8;
        manifest.locate_failing_run(out.path(), "log");
        let file = manifest.save(out.path())?;
        assert!(file.ends_with("explore-7-2-of-3.json") && SearchManifest::exists(&file));
        let stored = SearchManifest::read(&file)?;
        assert_eq!(stored.overrides.flags(), " --acks 1");
        assert_eq!(
            stored.failing.and_then(|run| run.run_dir),
            Some("20260102T000000Z-log-8".into())
        );
        Ok(())
    }

    #[test]
    fn an_incomplete_search_is_unknown_unless_it_found_a_violation() {
        assert_eq!(manifest().exit(), Exit::Valid);
        let (mut interrupted, mut partial) = (manifest(), manifest());
        interrupted.header.finished = false;
        partial.header.incomplete_shards = vec!["Shard 2/3 is missing".to_owned()];
        for mut manifest in [interrupted, partial] {
            assert_eq!(manifest.exit(), Exit::Unknown);
            manifest.failing = Some(FailingRun::default());
            assert_eq!(manifest.exit(), Exit::Violation);
        }
    }
}
