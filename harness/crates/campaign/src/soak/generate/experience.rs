//! What a search has learned from its runs. It is rebuilt from the run log and the corpus.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;

use anyhow::Context;
use plimsoll_engine::run_dir::replace;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_run::Situation;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::soak::plan::{FIRST, Plan};
use crate::soak::record::{Record, RunStatus};

/// The file in the results directory that carries the corpus from one soak to the next.
pub const CORPUS_FILE: &str = "corpus.json";
/// The blame at which a feature counts as unsupported. A refusal gives this much to each culprit that it
/// names, or else divides it among its suspects. A harness failure has half of it.
const BLAME_MAX: u32 = 840;

/// A scenario that reached a new situation, or a new pair of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    situations: BTreeSet<Situation>,
    plan: Plan,
}

/// The entries for each set of options, written as flags.
pub type StoredCorpus<E = Entry> = BTreeMap<String, Vec<E>>;

#[derive(Clone, Debug, Default)]
pub struct Experience {
    corpus: Vec<Entry>,
    /// How many entries of the corpus reached each pair. A situation also forms a pair with itself.
    pairs: BTreeMap<(Situation, Situation), u32>,
    runs: BTreeMap<String, u64>,
    /// By theme, the total duration in milliseconds of the runs that have ended, and their number.
    durations: BTreeMap<String, (u64, u64)>,
    /// The runs by theme, and then by episode label, setting or fault kind.
    tries: BTreeMap<String, BTreeMap<String, u64>>,
    /// The features that a run with a verdict had.
    proven: BTreeSet<String>,
    /// The blame of the others, and the last error.
    suspects: BTreeMap<String, (u32, String)>,
}

fn pairs(situations: &BTreeSet<Situation>) -> impl Iterator<Item = (Situation, Situation)> {
    situations
        .iter()
        .flat_map(|first| situations.range(first..).map(|second| (*first, *second)))
}

/// A soak has few first episodes, so they are counted by their mechanism alone.
fn counted_as(name: &str) -> &str {
    match name.split_once(' ') {
        Some((mechanism, _)) if name.ends_with(FIRST) => mechanism,
        _ => name,
    }
}

impl Experience {
    /// Returns how often this soak has run `theme`.
    pub fn runs(&self, theme: &str) -> u64 {
        self.runs.get(theme).copied().unwrap_or(0)
    }

    pub fn total_runs(&self) -> u64 {
        self.runs.values().sum()
    }

    /// Estimates the time that the runs of `theme` take, including those in progress.
    pub fn spent_ms(&self, theme: &str) -> u64 {
        let add = |sum: (u64, u64), it: &(u64, u64)| (sum.0 + it.0, sum.1 + it.1);
        let of_all = self.durations.values().fold((0, 0), add);
        let (ms, count) = self.durations.get(theme).copied().unwrap_or(of_all);
        self.runs(theme) * (ms / count.max(1)).max(1)
    }

    pub fn tries(&self, theme: &str, name: &str) -> u64 {
        let count = self
            .tries
            .get(theme)
            .and_then(|it| it.get(counted_as(name)));
        count.copied().unwrap_or(0)
    }

    /// Counts a run when it starts, so that a parallel run chooses something else.
    pub fn count_run(&mut self, theme: &str, names: impl IntoIterator<Item = String>) {
        *self.runs.entry(theme.to_owned()).or_default() += 1;
        self.count(theme, names);
    }

    fn count(&mut self, theme: &str, names: impl IntoIterator<Item = String>) {
        let tries = self.tries.entry(theme.to_owned()).or_default();
        for name in names {
            *tries.entry(counted_as(&name).to_owned()).or_default() += 1;
        }
    }

    /// Returns the error that `need` caused, if it is no longer tried.
    pub fn refusal(&self, need: &str) -> Option<&str> {
        let (blame, error) = self.suspects.get(need)?;
        (*blame >= BLAME_MAX).then_some(error.as_str())
    }

    pub fn is_refused(&self, need: &str) -> bool {
        self.refusal(need).is_some()
    }

    /// Iterates over the features that are no longer tried, and the errors that they caused.
    pub fn refusals(&self) -> impl Iterator<Item = (&str, &str)> {
        let refused = self
            .suspects
            .iter()
            .filter(|(need, _)| self.is_refused(need));
        refused.map(|(need, (_, error))| (need.as_str(), error.as_str()))
    }

    pub fn is_new(&self, situations: &BTreeSet<Situation>) -> bool {
        pairs(situations).any(|pair| !self.pairs.contains_key(&pair))
    }

    pub fn has_verdict(&self) -> bool {
        !self.proven.is_empty()
    }

    pub fn corpus_size(&self) -> usize {
        self.corpus.len()
    }

    /// Returns an entry of `theme`, preferably one that reached pairs that few others did.
    pub fn parent(&self, theme: &str, rng: &mut ChaCha8Rng) -> Option<&Plan> {
        let is_usable = |it: &&Entry| {
            it.plan.theme == theme && !it.plan.needs().iter().any(|need| self.is_refused(need))
        };
        let rarity = |entry: &&Entry| {
            let counts = pairs(&entry.situations).filter_map(|pair| self.pairs.get(&pair));
            counts.map(|count| 1.0 / f64::from(*count)).sum::<f64>()
        };
        let entries = Vec::from_iter(self.corpus.iter().filter(is_usable));
        entries.choose_weighted(rng, rarity).ok().map(|it| &it.plan)
    }

    pub fn learn(&mut self, record: &Record) {
        match record.status {
            RunStatus::Refused => {
                // The theme keeps its turn.
                self.runs
                    .entry(record.cell.clone())
                    .and_modify(|it| *it = it.saturating_sub(1));
                return self.blame(record, BLAME_MAX);
            }
            RunStatus::HarnessFailure => return self.blame(record, BLAME_MAX / 2),
            _ => {}
        }
        let (ms, count) = self.durations.entry(record.cell.clone()).or_default();
        (*ms, *count) = (*ms + record.wall_ms, *count + 1);
        for need in record
            .needs
            .iter()
            .filter(|it| !record.culprits.contains(it))
        {
            self.suspects.remove(need);
            self.proven.insert(need.clone());
        }
        // These runs have a verdict, but a fault ended them, and would end the next one too.
        for kind in &record.culprits {
            self.add_blame(kind, BLAME_MAX, record);
        }
        if let Some(plan) = record
            .plan
            .as_ref()
            .filter(|_| record.status != RunStatus::Unknown)
        {
            self.admit(Entry {
                situations: record.situations.clone(),
                plan: plan.clone(),
            });
        }
    }

    fn admit(&mut self, entry: Entry) -> bool {
        let is_new = self.is_new(&entry.situations);
        if is_new {
            pairs(&entry.situations).for_each(|pair| *self.pairs.entry(pair).or_default() += 1);
            self.corpus.push(entry);
        }
        is_new
    }

    /// Blames the features that caused the error, or else divides `blame` among all that never worked.
    fn blame(&mut self, record: &Record, blame: u32) {
        let unproven = record.needs.iter().filter(|it| !self.proven.contains(*it));
        let unproven = Vec::from_iter(unproven.map(String::as_str));
        let named = record.culprits.iter().map(|culprit| {
            let is_named = |need: &&str| {
                let rest = need.strip_prefix(culprit.as_str());
                rest.is_some_and(|it| it.is_empty() || it.starts_with('='))
            };
            let values = Vec::from_iter(unproven.iter().copied().filter(is_named));
            // An error can also name kinds of fault that the run did not have.
            let is_untried = !self.proven.contains(culprit) && culprit.parse::<FaultKind>().is_ok();
            match values.is_empty() && is_untried {
                true => vec![culprit.as_str()],
                false => values,
            }
        });
        let mut groups = Vec::from_iter(named.filter(|it| !it.is_empty()));
        if groups.is_empty() {
            groups.push(unproven);
        }
        for suspects in groups {
            for need in &suspects {
                self.add_blame(need, blame.div_ceil(suspects.len() as u32), record);
            }
        }
    }

    fn add_blame(&mut self, need: &str, blame: u32, record: &Record) {
        let (total, error) = self.suspects.entry(need.to_owned()).or_default();
        *total += blame;
        error.clone_from(&record.finding);
    }

    /// Adds the entries that earlier soaks of `subject` left in `file`.
    pub fn load(&mut self, file: &Path, subject: &str) -> anyhow::Result<()> {
        for entry in read(file)?.remove(subject).unwrap_or_default() {
            match Entry::deserialize(entry) {
                Err(error) => say!("soak: dropping a scenario of {}: {error}", file.display()),
                Ok(entry) if self.admit(entry.clone()) => {
                    let Plan {
                        theme, episodes, ..
                    } = entry.plan;
                    self.count(&theme, episodes.into_iter().map(|it| it.label));
                }
                Ok(_) => {}
            }
        }
        Ok(())
    }

    /// Adds the entries to those of `subject` in `file`, which several shards can share.
    pub fn save(&self, file: &Path, subject: &str) -> anyhow::Result<()> {
        let lock = File::create(file.with_file_name(".corpus.lock"));
        let _lock = lock
            .and_then(|it| it.lock().map(|()| it))
            .context("locking the corpus")?;
        let (mut stored, mut all) = (read(file)?, Self::default());
        let entries = stored
            .remove(subject)
            .into_iter()
            .flatten()
            .flat_map(Entry::deserialize);
        entries
            .chain(self.corpus.clone())
            .for_each(|it| _ = all.admit(it));
        let entries = all.corpus.iter().map(|it| json!(it));
        stored.insert(subject.to_owned(), entries.collect());
        replace(file, &serde_json::to_vec(&stored)?)
            .with_context(|| format!("writing {}", file.display()))
    }
}

/// Leaves the entries unparsed, because another version of plimsoll may have written some of them.
fn read(file: &Path) -> anyhow::Result<StoredCorpus<Value>> {
    let parsed = match std::fs::read(file) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            return Ok(StoredCorpus::new());
        }
        bytes => bytes
            .map_err(anyhow::Error::from)
            .and_then(|it| Ok(serde_json::from_slice(&it)?)),
    };
    parsed.with_context(|| {
        format!(
            "reading the corpus {}; delete it to start a new one",
            file.display()
        )
    })
}
