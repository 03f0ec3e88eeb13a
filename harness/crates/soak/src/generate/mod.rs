//! Generates a scenario for each run of a soak.
//!
//! A run is either [tiny], with only a client library and request faults, or long.
//!
//! A long run has a [profile](profile): a workload, a random subset of fault kinds, and settings. Its scenario
//! has a few parts. Each is built from a template of steps that makes something fail, and lets the system
//! recover. The parts share the cluster, because Kafka takes as long to start as a part lasts.
//!
//! The search prefers what it has tried least, and builds on the runs that reached new situations.
//! Sources: Groce et al., "Swarm Testing" (ISSTA 2012), and Meng et al., "Greybox Fuzzing of Distributed
//! Systems" (CCS 2023).

mod builder;
mod clients;
mod coordinators;
mod failure;
mod follower;
mod nodes;
mod profile;
mod quorum;
mod requests;
mod search_state;
mod storage;
mod subject;
#[cfg(test)]
mod tests;
mod tiny;
mod variations;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use plimsoll_run::consumer_features;
use plimsoll_spec::options::Overrides;
use plimsoll_workloads::clients::library::Ready;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};

use self::builder::Builder;
use self::profile::{Candidate, DATA_TYPES, ON_KAFKA, PROFILES, Profile, setting_parts};
pub(crate) use self::search_state::{CORPUS_FILE, SearchState, StoredCorpus};
use self::subject::Subject;
pub(crate) use self::subject::varies_guarantees;
use self::tiny::TinyGenerator;
use super::plan::{Plan, ScenarioPart};
use plimsoll_driver::Shard;

/// The number of random alternatives of which the least tried is chosen.
const ALTERNATIVES: usize = 5;
/// The share of runs that start from a scenario of the corpus.
const MUTATED_SHARE: f64 = 0.25;
/// The first runs of a profile are never mutations, because most of its templates are still untried.
const FRESH_RUNS: u64 = 3;

/// Returns whether some runs move to Apache Kafka, although the `given` options do not name it.
pub(crate) fn may_start_kafka(given: &Overrides) -> bool {
    Subject::new(given)
        .is_ok_and(|mut subject| subject.vary(&Overrides::default(), ON_KAFKA).is_some())
}

/// Returns the error that made the search give up the profile `name`, if it has.
pub(crate) fn profile_refusal<'e>(name: &str, state: &'e SearchState) -> Option<&'e str> {
    match PROFILES.iter().find(|profile| profile.name == name) {
        Some(profile) => profile.refusal(state),
        None => tiny::refusal(name, state),
    }
}

/// Generates scenarios for one system.
pub(crate) struct Generator {
    subject: Subject,
    tiny: TinyGenerator,
    /// The profiles of long runs.
    profiles: Vec<Candidate>,
    /// The profiles that this shard runs first, so that short shards together try them all.
    own_profiles: Vec<&'static str>,
}

impl Generator {
    /// Finds out what the system and the library that the `given` options select support. It may install
    /// the library.
    pub(crate) fn new(given: &Overrides, shard: Shard) -> anyhow::Result<Self> {
        let subject = Subject::new(given)?;
        // Any other client can change from run to run.
        let library = if subject.names_client() {
            consumer_features(&subject.options)
        } else {
            None
        };
        Ok(Self::for_library(subject, library, shard))
    }

    /// Leaves out the settings that need a feature which `library` lacks.
    fn for_library(mut subject: Subject, library: Option<Ready>, shard: Shard) -> Self {
        subject.library = library;
        let profiles = subject.candidates();
        let own = (0..).map_while(|nth| profiles.get(usize::try_from(shard.run(nth)).ok()?));
        let own_profiles = own.map(|candidate| candidate.profile.name).collect();
        Self {
            tiny: TinyGenerator::new(&mut subject),
            subject,
            profiles,
            own_profiles,
        }
    }

    /// Returns the names of the profiles that apply to the subject.
    pub(crate) fn profile_names(&self) -> Vec<String> {
        let long = self.profiles.iter().map(|candidate| candidate.profile.name);
        let names = self.tiny.profile_names().chain(long);
        names.map(str::to_owned).collect()
    }

    /// Returns the names of the profiles that the system, the client or the user's options rule out, each
    /// with a clause that gives the reason.
    pub(crate) fn unsupported_profiles(&mut self) -> BTreeMap<String, String> {
        let mut profiles = self.subject.unsupported_profiles();
        profiles.extend(self.tiny.unsupported.clone());
        profiles
    }

    pub(crate) fn has_tiny_plans(&self) -> bool {
        self.tiny.profile_names().next().is_some()
    }

    /// Returns the next tiny scenario, unless the subject has none or has refused them all. Its faults count
    /// as tried at once, so that a parallel run gets others.
    pub(crate) fn tiny_plan(&mut self, state: &SearchState, rng: &mut ChaCha8Rng) -> Option<Plan> {
        self.tiny.plan(&mut self.subject, state, rng)
    }

    /// Returns whether every long profile that the system accepts has had a run.
    pub(crate) fn has_tried_all(&self, state: &SearchState) -> bool {
        let mut profiles = self.profiles.iter().map(|candidate| candidate.profile);
        profiles.all(|profile| state.runs(profile.name) > 0 || profile.refusal(state).is_some())
    }

    /// Returns the profile that is furthest behind its share, so that each comes once before any
    /// comes twice.
    ///
    /// If the subject is a client library, shares are measured in time, and otherwise in runs. A
    /// library's runs differ tenfold in length, so a profile in which it always stalls would
    /// otherwise leave no time for the rest.
    fn profile(&mut self, state: &SearchState, rng: &mut ChaCha8Rng) -> Option<&'static Profile> {
        let mut profiles = Vec::from_iter(&self.profiles);
        profiles.retain(|candidate| candidate.profile.refusal(state).is_none());
        // Until an unknown system has run the plainest profile, a failure says nothing about the others.
        if !self.subject.is_bundled() && !state.has_verdict() {
            profiles.truncate(1);
        }
        profiles.shuffle(rng);
        let progress = |candidate: &&Candidate| {
            let spent = if self.subject.names_client() {
                state.spent_ms(candidate.profile.name)
            } else {
                state.runs(candidate.profile.name)
            };
            let is_own = self.own_profiles.contains(&candidate.profile.name);
            (
                1000 * spent / u64::from(candidate.weight),
                !is_own,
                Reverse(candidate.weight),
            )
        };
        profiles
            .into_iter()
            .min_by_key(progress)
            .map(|candidate| candidate.profile)
    }

    /// Returns the next long scenario, unless the system has refused every profile.
    pub(crate) fn long_plan(&mut self, state: &SearchState, rng: &mut ChaCha8Rng) -> Option<Plan> {
        let profile = self.profile(state, rng)?;
        let is_mutation = state.runs(profile.name) >= FRESH_RUNS && rng.random_bool(MUTATED_SHARE);
        let parent = state.parent(profile.name, rng);
        let parent = parent
            .filter(|parent| is_mutation && can_be_drawn(&mut self.subject, &parent.settings));
        let settings = match parent {
            Some(parent) => parent.settings.clone(),
            None => self.settings(profile, state, rng),
        };
        self.compose(profile, settings, parent, state, rng)
    }

    /// Returns a scenario of `profile` with `settings`. It begins with a mutated part of `parent`, if there is one.
    fn compose(
        &mut self,
        profile: &Profile,
        settings: Overrides,
        parent: Option<&Plan>,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Option<Plan> {
        let kinds = self.subject.kinds(profile, state, rng);
        let stage = self.subject.stage(&settings, kinds)?;
        let mut plan = Plan {
            profile: profile.name.to_owned(),
            is_tiny: false,
            settings,
            parts: Vec::new(),
        };
        if let Some(part) = parent.and_then(|parent| parent.parts.choose(rng)) {
            plan.parts
                .push(Builder::new(&stage, state, rng).mutate(part));
        }
        let mut count =
            profile.part_count(self.subject.is_slow_to_start(), state.runs(profile.name));
        let mut needed = variations::templates(
            &mut Builder::new(&stage, state, rng),
            profile,
            &plan.settings,
        );
        while plan.parts.len() < count {
            let part = next_part(profile, &plan, Builder::new(&stage, state, rng));
            plan.parts.push(part?);
            // Add the parts that the variations need after the profile's opening part, and make
            // sure that one more part follows them.
            for template in needed.drain(..) {
                let part = Builder::new(&stage, state, rng).build(template, false);
                plan.parts.push(part);
                count = count.max(plan.parts.len() + 1);
            }
        }
        Some(plan)
    }

    fn settings(
        &mut self,
        profile: &Profile,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Overrides {
        let mut settings = self.subject.base(profile).unwrap_or_default();
        let data_types = self.subject.is_store().then_some(&DATA_TYPES);
        for choices in data_types.into_iter().chain(profile.settings) {
            let mut texts = Vec::new();
            let mut usable = Vec::new();
            for text in *choices {
                if let Some(varied) = self.subject.vary_unless_refused(&settings, text, state) {
                    texts.push(*text);
                    usable.push(varied);
                }
            }
            let index = choose_alternative(profile, *choices == DATA_TYPES, &texts, state, rng);
            if let Some(chosen) = usable.into_iter().nth(index) {
                settings = chosen;
            }
        }
        if state.runs(profile.name) > 0 && self.subject.has_kafka_clients(&settings) {
            settings = variations::draw(&mut self.subject, profile, state, settings, rng);
        }
        settings
    }
}

/// Returns the index of one of the alternative settings in `texts`, preferably a less tried one.
fn choose_alternative(
    profile: &Profile,
    is_data_type: bool,
    texts: &[&str],
    state: &SearchState,
    rng: &mut ChaCha8Rng,
) -> usize {
    let count = texts.len().max(1);
    // Taking the less tried of only two keeps the order of the runs unpredictable.
    let first = rng.random_range(0..count);
    let second = rng.random_range(0..count);
    // A store has few runs of each profile, so its workloads take turns across the profiles.
    if is_data_type {
        return state.total_runs() as usize % count;
    }
    // The first alternative is the plainest, so a short soak must not miss it.
    if state.runs(profile.name) == 0 {
        return 0;
    }
    let tries = |index: usize| {
        let parts = setting_parts(texts.get(index)?);
        parts
            .iter()
            .map(|part| state.tries(profile.name, part))
            .min()
    };
    match (tries(first), tries(second)) {
        (Some(first_tries), Some(second_tries)) if second_tries < first_tries => second,
        _ => first,
    }
}

/// Returns whether the generator could have chosen `settings`. A corpus can be old, or edited.
fn can_be_drawn(subject: &mut Subject, settings: &Overrides) -> bool {
    let mut known = profile::all_setting_parts();
    known.extend(variations::texts().flat_map(setting_parts));
    settings.parts().iter().all(|part| known.contains(part)) && subject.accepts(settings)
}

/// Returns the least tried of a few random parts.
fn next_part(profile: &Profile, plan: &Plan, mut builder: Builder<'_>) -> Option<ScenarioPart> {
    let state = builder.state;
    let mut parts = Vec::new();
    while parts.len() < ALTERNATIVES {
        let opening = profile.opening.get(plan.parts.len());
        let template = opening.or(profile.templates.choose(builder.rng))?;
        parts.push(builder.build(*template, plan.parts.is_empty()));
    }
    parts.into_iter().min_by_key(|part| {
        let repeats = plan.parts.iter().filter(|other| other.label == part.label);
        state.tries(profile.name, &part.label) + repeats.count() as u64
    })
}
