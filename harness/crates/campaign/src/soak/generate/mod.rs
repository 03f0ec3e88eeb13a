//! Generates a scenario for each run of a soak.
//!
//! A run has a [theme](theme): a workload, a random subset of fault kinds, and settings. Its scenario is
//! a few *episodes*, each of which applies one failure mechanism and lets the system recover. They share
//! the cluster, because Kafka takes as long to start as an episode lasts.
//!
//! The search prefers what it has tried least, and builds on the runs that reached new situations.
//! Sources: Groce et al., "Swarm Testing" (ISSTA 2012), and Meng et al., "Greybox Fuzzing of Distributed
//! Systems" (CCS 2023).

mod clients;
mod coordinators;
mod dimensions;
mod episode;
mod experience;
mod failure;
mod nodes;
mod requests;
mod subject;
#[cfg(test)]
mod tests;
mod theme;

use std::cmp::Reverse;

use plimsoll_spec::options::{Options, Overrides};
use plimsoll_workloads::clients::library::Ready;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};

use self::episode::Builder;
pub use self::experience::{CORPUS_FILE, Experience, StoredCorpus};
use self::subject::Subject;
use self::theme::{Candidate, DATA_TYPES, ON_KAFKA, THEMES, Theme, parts};
use super::plan::{Episode, Plan};
use crate::shard::Shard;

/// The number of random alternatives of which the least tried is chosen.
const ALTERNATIVES: usize = 5;
/// The share of runs that start from a scenario of the corpus.
const MUTATED_SHARE: f64 = 0.25;
/// The first runs of a theme are never mutations, because most of its mechanisms are still untried.
const FRESH_RUNS: u64 = 3;

/// Returns the names of the themes that apply to the system that the `given` options select.
pub fn theme_names(given: &Overrides) -> anyhow::Result<Vec<String>> {
    let themes = Subject::new(given)?.candidates();
    Ok(themes.iter().map(|it| it.theme.name.to_owned()).collect())
}

/// Returns the names of the themes that the system, the client or the `given` options rule out.
pub fn unsupported_themes(given: &Overrides) -> anyhow::Result<Vec<String>> {
    Ok(Subject::new(given)?.unsupported_themes())
}

/// Returns whether some runs move to Apache Kafka, although the `given` options do not name it.
pub fn may_start_kafka(given: &Overrides) -> bool {
    Subject::new(given).is_ok_and(|mut it| it.vary(&Overrides::default(), ON_KAFKA).is_some())
}

/// Returns the error because of which the theme with this name is no longer tried, if it is not.
pub fn theme_refusal<'e>(name: &str, experience: &'e Experience) -> Option<&'e str> {
    THEMES
        .iter()
        .find(|it| it.name == name)?
        .refusal(experience)
}

/// Generates scenarios for one system.
pub struct Generator {
    planner: Planner,
    /// The same, but it keeps a library on the built-in broker.
    light_planner: Planner,
}

/// Draws the scenarios of one [`Subject`].
#[derive(Clone)]
struct Planner {
    subject: Subject,
    themes: Vec<Candidate>,
    /// The themes that this shard runs first, so that short shards together try them all.
    own_themes: Vec<&'static str>,
}

impl Generator {
    /// Finds out what the system that the `given` options select supports.
    pub fn new(given: &Overrides, shard: Shard) -> anyhow::Result<Self> {
        let mut subject = Subject::new(given)?;
        let themes = subject.candidates();
        let own = (0..).map_while(|nth| themes.get(usize::try_from(shard.run(nth)).ok()?));
        let own_themes = own.map(|it| it.theme.name).collect();
        let planner = Planner {
            subject,
            themes,
            own_themes,
        };
        let light_planner = Planner {
            subject: planner.subject.clone().without_moves_to_kafka(),
            ..planner.clone()
        };
        Ok(Self {
            planner,
            light_planner,
        })
    }

    /// Returns the resolved options if the user named a library. Any other client can change from run to run.
    pub fn library_options(&self) -> Option<&Options> {
        let subject = &self.planner.subject;
        subject.names_client().then_some(&subject.options)
    }

    /// Leaves out the settings that need a feature which `library` lacks.
    pub fn for_library(mut self, library: Option<Ready>) -> Self {
        self.light_planner.subject.library.clone_from(&library);
        self.planner.subject.library = library;
        self
    }

    /// Returns whether every theme that the system accepts has had a run.
    pub fn has_tried_all(&self, experience: &Experience) -> bool {
        let mut themes = self.planner.themes.iter().map(|it| it.theme);
        themes.all(|it| experience.runs(it.name) > 0 || it.refusal(experience).is_some())
    }

    /// Returns the next scenario, unless the system has refused every theme.
    pub fn plan(&mut self, experience: &Experience, rng: &mut ChaCha8Rng) -> Option<Plan> {
        self.planner.plan(experience, rng)
    }

    /// Like [`Self::plan`], but a library stays on the built-in broker unless every other theme was refused.
    pub fn light_plan(&mut self, experience: &Experience, rng: &mut ChaCha8Rng) -> Option<Plan> {
        let plan = self.light_planner.plan(experience, rng);
        plan.or_else(|| self.plan(experience, rng))
    }
}

impl Planner {
    /// Returns the theme that is furthest behind its share, so that each comes once before any comes twice.
    ///
    /// The themes of a library share the time, and others the runs. A library's runs differ tenfold in
    /// length, and one that stalls in every run of a theme would leave no time for the rest.
    fn theme(&mut self, experience: &Experience, rng: &mut ChaCha8Rng) -> Option<&'static Theme> {
        let mut themes = Vec::from_iter(&self.themes);
        themes.retain(|it| it.theme.refusal(experience).is_none());
        if !self.subject.may_move_to_kafka() {
            themes.retain(|it| self.subject.base(it.theme).is_some());
        }
        // Until an unknown system has run the plainest theme, a failure says nothing about the others.
        if !self.subject.is_bundled() && !experience.has_verdict() {
            themes.truncate(1);
        }
        themes.shuffle(rng);
        let lag = |it: &&Candidate| {
            let spent = match self.subject.names_client() {
                true => experience.spent_ms(it.theme.name),
                false => experience.runs(it.theme.name),
            };
            let is_own = self.own_themes.contains(&it.theme.name);
            (
                1000 * spent / u64::from(it.weight),
                !is_own,
                Reverse(it.weight),
            )
        };
        themes.into_iter().min_by_key(lag).map(|it| it.theme)
    }

    fn plan(&mut self, experience: &Experience, rng: &mut ChaCha8Rng) -> Option<Plan> {
        let theme = self.theme(experience, rng)?;
        let is_mutation =
            experience.runs(theme.name) >= FRESH_RUNS && rng.random_bool(MUTATED_SHARE);
        let parent = experience.parent(theme.name, rng);
        let parent =
            parent.filter(|it| is_mutation && can_be_drawn(&mut self.subject, &it.settings));
        let settings = match parent {
            Some(parent) => parent.settings.clone(),
            None => self.settings(theme, experience, rng),
        };
        let kinds = self.subject.kinds(theme, experience, rng);
        let stage = self.subject.stage(&settings, kinds)?;
        let mut plan = Plan {
            theme: theme.name.to_owned(),
            settings,
            episodes: Vec::new(),
        };
        if let Some(episode) = parent.and_then(|it| it.episodes.choose(rng)) {
            plan.episodes
                .push(Builder::new(&stage, experience, rng).mutate(episode));
        }
        let mut count =
            theme.episodes(self.subject.is_slow_to_start(), experience.runs(theme.name));
        let mut needed = dimensions::mechanisms(
            &mut Builder::new(&stage, experience, rng),
            theme,
            &plan.settings,
        );
        while plan.episodes.len() < count {
            let episode = next_episode(theme, &plan, Builder::new(&stage, experience, rng));
            plan.episodes.push(episode?);
            // The theme keeps its opening, and has an episode after these.
            for mechanism in needed.drain(..) {
                let episode = Builder::new(&stage, experience, rng).build(mechanism, false);
                plan.episodes.push(episode);
                count = count.max(plan.episodes.len() + 1);
            }
        }
        // This takes only seconds, so every run of a library's producer ends with it.
        let mut builder = Builder::new(&stage, experience, rng);
        if dimensions::sends_with_library(&stage.options) && requests::has_requests(&builder) {
            plan.episodes
                .push(builder.build(clients::last_sends, false));
        }
        Some(plan)
    }

    fn settings(
        &mut self,
        theme: &Theme,
        experience: &Experience,
        rng: &mut ChaCha8Rng,
    ) -> Overrides {
        let mut settings = self.subject.base(theme).unwrap_or_default();
        let data_types = self.subject.is_store().then_some(&DATA_TYPES);
        for choices in data_types.into_iter().chain(theme.settings) {
            let mut usable = Vec::from_iter(choices.iter().filter_map(|text| {
                let is_refused = parts(text).iter().any(|it| experience.is_refused(it));
                Some((
                    *text,
                    self.subject.vary(&settings, text).filter(|_| !is_refused)?,
                ))
            }));
            // Choosing twice keeps the order of the runs unpredictable.
            let tries = |text: &str| {
                parts(text)
                    .iter()
                    .map(|it| experience.tries(theme.name, it))
                    .min()
            };
            let drawn = [(); 2].map(|()| rng.random_range(0..usable.len().max(1)));
            let cost = |index: &usize| usable.get(*index).and_then(|(text, _)| tries(text));
            let index = match drawn.map(|it| cost(&it)) {
                // A store has few runs of each theme, so its workloads take turns across the themes.
                _ if *choices == DATA_TYPES => {
                    experience.total_runs() as usize % usable.len().max(1)
                }
                // The first alternative is the plainest, so a short soak must not miss it.
                _ if experience.runs(theme.name) == 0 => 0,
                [Some(first), Some(second)] if second < first => drawn[1],
                _ => drawn[0],
            };
            if index < usable.len() {
                settings = usable.swap_remove(index).1;
            }
        }
        match experience.runs(theme.name) > 0 && self.subject.has_kafka_clients(&settings) {
            true => dimensions::draw(&mut self.subject, theme, experience, settings, rng),
            false => settings,
        }
    }
}

/// Returns whether the generator could have chosen `settings`. A corpus can be old, or edited.
fn can_be_drawn(subject: &mut Subject, settings: &Overrides) -> bool {
    let mut known = theme::all_parts();
    known.extend(dimensions::texts().flat_map(parts));
    settings.parts().iter().all(|it| known.contains(it)) && subject.accepts(settings)
}

/// Returns the least tried of a few random episodes.
fn next_episode(theme: &Theme, plan: &Plan, mut builder: Builder<'_>) -> Option<Episode> {
    let (experience, mut episodes) = (builder.experience, Vec::new());
    while episodes.len() < ALTERNATIVES {
        let opening = theme.opening.as_ref().filter(|_| plan.episodes.is_empty());
        let mechanism = opening.or(theme.mechanisms.choose(builder.rng))?;
        episodes.push(builder.build(*mechanism, plan.episodes.is_empty()));
    }
    episodes.into_iter().min_by_key(|episode| {
        let repeats = plan.episodes.iter().filter(|it| it.label == episode.label);
        experience.tries(theme.name, &episode.label) + repeats.count() as u64
    })
}
