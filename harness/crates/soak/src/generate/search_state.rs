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

use crate::combination::{ApiFault, Combination};
use crate::plan::{FIRST, Plan};
use crate::soak_run::SoakRun;

/// The file in the results directory that carries the corpus from one soak to the next.
pub(crate) const CORPUS_FILE: &str = "corpus.json";
/// The blame at which a feature counts as unsupported. A refusal gives this much to each culprit that it
/// names, or else divides it among its suspects. A harness failure has half of it.
const BLAME_MAX: u32 = 840;

/// A scenario that reached a new situation, or a new pair of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    situations: BTreeSet<Situation>,
    plan: Plan,
}

/// The entries for each set of options, written as flags.
pub(crate) type StoredCorpus<E = Entry> = BTreeMap<String, Vec<E>>;

/// The runs that have ended, and their total duration.
#[derive(Clone, Copy, Debug, Default)]
struct TimeSpent {
    runs: u64,
    total_ms: u64,
}

/// The evidence that the system does not support a feature.
#[derive(Clone, Debug, Default)]
struct Suspicion {
    blame: u32,
    last_error: String,
}

/// The situations that a search has reached, what it has tried, and what the system has refused.
#[derive(Clone, Debug, Default)]
pub(crate) struct SearchState {
    corpus: Vec<Entry>,
    /// How many entries of the corpus reached each pair. A situation also forms a pair with itself.
    pairs: BTreeMap<(Situation, Situation), u32>,
    runs: BTreeMap<String, u64>,
    /// By profile.
    durations: BTreeMap<String, TimeSpent>,
    /// The runs by profile, and then by part label, setting or fault kind.
    tries: BTreeMap<String, BTreeMap<String, u64>>,
    /// The combinations that met a request in a conclusive run, by profile.
    met: BTreeMap<String, BTreeSet<Combination>>,
    /// The faults of the combinations in `met`, regardless of profile and phase.
    met_faults: BTreeSet<ApiFault>,
    /// The features that a run with a verdict had.
    proven: BTreeSet<String>,
    /// The other features that a refused or failed run had.
    suspects: BTreeMap<String, Suspicion>,
}

fn pairs(situations: &BTreeSet<Situation>) -> impl Iterator<Item = (Situation, Situation)> {
    situations
        .iter()
        .flat_map(|first| situations.range(first..).map(|second| (*first, *second)))
}

/// Returns the name under which tries of `name` are counted. A soak has few first parts, so those
/// are counted by their template alone.
fn counted_as(name: &str) -> &str {
    match name.split_once(' ') {
        Some((template, _)) if name.ends_with(FIRST) => template,
        _ => name,
    }
}

impl SearchState {
    /// Returns how often this soak has run `profile`.
    pub(crate) fn runs(&self, profile: &str) -> u64 {
        self.runs.get(profile).copied().unwrap_or(0)
    }

    pub(crate) fn total_runs(&self) -> u64 {
        self.runs.values().sum()
    }

    /// Estimates the time that the runs of `profile` take, including those in progress.
    pub(crate) fn spent_ms(&self, profile: &str) -> u64 {
        let of_all = || TimeSpent {
            runs: self.durations.values().map(|spent| spent.runs).sum(),
            total_ms: self.durations.values().map(|spent| spent.total_ms).sum(),
        };
        let spent = self.durations.get(profile).copied().unwrap_or_else(of_all);
        let mean_ms = spent.total_ms / spent.runs.max(1);
        self.runs(profile) * mean_ms.max(1)
    }

    pub(crate) fn tries(&self, profile: &str, name: &str) -> u64 {
        let count = self
            .tries
            .get(profile)
            .and_then(|tries| tries.get(counted_as(name)));
        count.copied().unwrap_or(0)
    }

    /// Counts a run when it starts, so that a parallel run chooses something else.
    pub(crate) fn count_run(&mut self, profile: &str, names: impl IntoIterator<Item = String>) {
        *self.runs.entry(profile.to_owned()).or_default() += 1;
        self.count(profile, names);
    }

    /// Counts a run of `plan`, with its parts and features.
    pub(crate) fn count_plan(&mut self, plan: &Plan) {
        let labels = plan.parts.iter().map(|part| part.label.clone());
        self.count_run(&plan.profile, labels.chain(plan.needs()));
    }

    fn count(&mut self, profile: &str, names: impl IntoIterator<Item = String>) {
        let tries = self.tries.entry(profile.to_owned()).or_default();
        for name in names {
            *tries.entry(counted_as(&name).to_owned()).or_default() += 1;
        }
    }

    /// Returns the error that `need` caused, if it is no longer tried.
    pub(crate) fn refusal(&self, need: &str) -> Option<&str> {
        let suspicion = self.suspects.get(need)?;
        (suspicion.blame >= BLAME_MAX).then_some(suspicion.last_error.as_str())
    }

    pub(crate) fn is_refused(&self, need: &str) -> bool {
        self.refusal(need).is_some()
    }

    /// Iterates over the features that are no longer tried, and the errors that they caused.
    pub(crate) fn refusals(&self) -> impl Iterator<Item = (&str, &str)> {
        let needs = self.suspects.keys();
        needs.filter_map(|need| Some((need.as_str(), self.refusal(need)?)))
    }

    pub(crate) fn has_met(&self, profile: &str, combination: Combination) -> bool {
        let met = self.met.get(profile);
        met.is_some_and(|met| met.contains(&combination))
    }

    pub(crate) fn has_met_anywhere(&self, fault: ApiFault) -> bool {
        self.met_faults.contains(&fault)
    }

    /// Returns whether the plan of `record` belongs in the corpus. A tiny one is never mutated.
    pub(crate) fn extends_corpus(&self, record: &SoakRun) -> bool {
        let is_long = record.plan.as_ref().is_some_and(|plan| !plan.is_tiny);
        is_long && record.is_conclusive() && self.is_new(&record.situations)
    }

    fn is_new(&self, situations: &BTreeSet<Situation>) -> bool {
        pairs(situations).any(|pair| !self.pairs.contains_key(&pair))
    }

    pub(crate) fn has_verdict(&self) -> bool {
        !self.proven.is_empty()
    }

    pub(crate) fn corpus_size(&self) -> usize {
        self.corpus.len()
    }

    /// Returns an entry of `profile`, preferably one that reached pairs that few others did.
    pub(crate) fn parent(&self, profile: &str, rng: &mut ChaCha8Rng) -> Option<&Plan> {
        let is_usable = |entry: &&Entry| {
            entry.plan.profile == profile
                && !entry.plan.needs().iter().any(|need| self.is_refused(need))
        };
        let rarity = |entry: &&Entry| {
            let counts = pairs(&entry.situations).filter_map(|pair| self.pairs.get(&pair));
            counts.map(|count| 1.0 / f64::from(*count)).sum::<f64>()
        };
        let entries = Vec::from_iter(self.corpus.iter().filter(is_usable));
        entries
            .choose_weighted(rng, rarity)
            .ok()
            .map(|entry| &entry.plan)
    }

    pub(crate) fn learn(&mut self, record: &SoakRun) {
        if record.is_refused() {
            self.return_turn(&record.configuration);
            return self.blame(record, BLAME_MAX);
        }
        if record.is_cut_short() {
            return self.return_turn(&record.configuration);
        }
        if record.is_harness_failure() {
            return self.blame(record, BLAME_MAX / 2);
        }
        let spent = self
            .durations
            .entry(record.configuration.clone())
            .or_default();
        spent.runs += 1;
        spent.total_ms += record.wall_ms;
        for need in record
            .needs
            .iter()
            .filter(|need| !record.culprits.contains(need))
        {
            self.suspects.remove(need);
            self.proven.insert(need.clone());
        }
        // The run has a verdict, but these faults ended it and would end the next run too, so stop
        // trying them.
        for kind in &record.culprits {
            self.add_blame(kind, BLAME_MAX, record);
        }
        if record.is_conclusive() {
            let met = &record.request_faults.met;
            let of_profile = self.met.entry(record.configuration.clone()).or_default();
            of_profile.extend(met);
            self.met_faults
                .extend(met.iter().map(|combination| combination.fault));
        }
        if let Some(plan) = &record.plan
            && self.extends_corpus(record)
        {
            self.admit(Entry {
                situations: record.situations.clone(),
                plan: plan.clone(),
            });
        }
    }

    /// Takes back a run of `profile` that was counted when it started.
    fn return_turn(&mut self, profile: &str) {
        if let Some(runs) = self.runs.get_mut(profile) {
            *runs = runs.saturating_sub(1);
        }
    }

    fn admit(&mut self, entry: Entry) -> bool {
        let is_new = self.is_new(&entry.situations);
        if is_new {
            for pair in pairs(&entry.situations) {
                *self.pairs.entry(pair).or_default() += 1;
            }
            self.corpus.push(entry);
        }
        is_new
    }

    /// Blames the features that caused the error, or else divides `blame` among all that never worked.
    fn blame(&mut self, record: &SoakRun, blame: u32) {
        let unproven = record
            .needs
            .iter()
            .filter(|need| !self.proven.contains(*need));
        let unproven = Vec::from_iter(unproven.map(String::as_str));
        let named = record
            .culprits
            .iter()
            .map(|culprit| self.needs_named_by(culprit, &unproven));
        let mut groups = Vec::from_iter(named.filter(|group| !group.is_empty()));
        if groups.is_empty() {
            groups.push(unproven);
        }
        for suspects in groups {
            for need in &suspects {
                self.add_blame(need, blame.div_ceil(suspects.len() as u32), record);
            }
        }
    }

    /// Returns the `unproven` needs that match the `culprit` which an error names. A culprit is a
    /// kind of fault, or an option, which matches with any value.
    fn needs_named_by<'r>(&self, culprit: &'r str, unproven: &[&'r str]) -> Vec<&'r str> {
        let is_named = |need: &&str| {
            let rest = need.strip_prefix(culprit);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
        };
        let needs: Vec<&str> = unproven.iter().copied().filter(is_named).collect();
        // An error can also name kinds of fault that the run did not have.
        let is_untried_fault =
            !self.proven.contains(culprit) && culprit.parse::<FaultKind>().is_ok();
        if needs.is_empty() && is_untried_fault {
            vec![culprit]
        } else {
            needs
        }
    }

    fn add_blame(&mut self, need: &str, blame: u32, record: &SoakRun) {
        let suspicion = self.suspects.entry(need.to_owned()).or_default();
        suspicion.blame += blame;
        record.problem().clone_into(&mut suspicion.last_error);
    }

    /// Adds the entries that earlier soaks of `subject` left in `file`.
    pub(crate) fn load(&mut self, file: &Path, subject: &str) -> anyhow::Result<()> {
        for entry in read(file)?.remove(subject).unwrap_or_default() {
            match Entry::deserialize(entry) {
                Err(error) => say!("soak: dropping a scenario of {}: {error}", file.display()),
                Ok(entry) if self.admit(entry.clone()) => {
                    let Plan { profile, parts, .. } = entry.plan;
                    self.count(&profile, parts.into_iter().map(|part| part.label));
                }
                Ok(_) => {}
            }
        }
        Ok(())
    }

    /// Adds the entries to those of `subject` in `file`, which several shards can share.
    pub(crate) fn save(&self, file: &Path, subject: &str) -> anyhow::Result<()> {
        let lock =
            File::create(file.with_file_name(".corpus.lock")).context("locking the corpus")?;
        lock.lock().context("locking the corpus")?;
        let mut stored = read(file)?;
        let mut all = Self::default();
        let entries = stored
            .remove(subject)
            .into_iter()
            .flatten()
            .flat_map(Entry::deserialize);
        for entry in entries.chain(self.corpus.clone()) {
            all.admit(entry);
        }
        let entries = all.corpus.iter().map(|entry| json!(entry));
        stored.insert(subject.to_owned(), entries.collect());
        replace(file, &serde_json::to_vec(&stored)?)
            .with_context(|| format!("writing {}", file.display()))
    }
}

/// Leaves the entries unparsed, because some may have a fault that only another program knows.
fn read(file: &Path) -> anyhow::Result<StoredCorpus<Value>> {
    let context = || format!("reading the corpus {}", file.display());
    match std::fs::read(file) {
        // A CI job restores the same file every night, so an error would stop every later soak.
        Ok(bytes) => Ok(serde_json::from_slice(&bytes).unwrap_or_else(|error| {
            say!(
                "soak: warning: ignoring the damaged corpus {}: {error}",
                file.display()
            );
            StoredCorpus::new()
        })),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(StoredCorpus::new()),
        Err(error) => Err(error).with_context(context),
    }
}
