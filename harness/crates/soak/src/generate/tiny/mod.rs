//! Generates tiny runs: fresh clients of a library, a few records, and only request faults.
//!
//! They need one broker that never fails, so dozens can share it. Each profile first [sweeps](sweep) through
//! its combinations of API, error and phase, and then only draws random scenarios with several faults.
//!
//! A soak starts about ten of them a second, so each choice of a setting is validated only once.

mod profile;
mod ranges;
mod rounds;
mod sweep;
mod templates;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use plimsoll_nemesis::faults::RequestAction;
use plimsoll_spec::options::Overrides;
use plimsoll_workloads::group::Churn;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};

use self::profile::{Draw, TINY_PROFILES, TinyProfile};
use self::sweep::Sweep;
use super::builder::Builder;
use super::profile::{Choices, DEFAULT_CLIENT, ON_KAFKA, setting_parts};
use super::requests;
use super::search_state::SearchState;
use super::subject::Subject;
use crate::combination::{ApiFault, ClientPhase};
use crate::plan::Plan;

/// The cluster of every tiny run.
const ONE_BROKER: &str = "nodes=1 replication-factor=1 isolation=none";
/// The share of a profile's runs that its sweep gets until it has ended. The random runs begin at once,
/// because many bugs need a fault that outlasts a timeout, or a second fault.
const SWEEP_SHARE: f64 = 0.6;
/// The sweep's share if the subject is the broker. It is lower, because the broker never sees an
/// injected error.
const SWEEP_SHARE_FOR_SYSTEM: f64 = 0.25;
/// The share of the other runs that have an error after which a client may give up.
const FATAL_SHARE: f64 = 0.08;
/// The share of the random scenarios that end with a close. The others show what the same clients do later.
const CLOSE_SHARE: f64 = 0.7;

/// Returns the error that made the search give up the tiny profile `name`, if it has.
pub(super) fn refusal<'e>(name: &str, state: &'e SearchState) -> Option<&'e str> {
    let profile = TINY_PROFILES.iter().find(|profile| profile.name == name)?;
    let needs = needs(profile);
    needs.iter().find_map(|need| state.refusal(need))
}

/// Returns the features without which no run of `profile` can start.
fn needs(profile: &TinyProfile) -> Vec<String> {
    let TinyProfile {
        workload, requires, ..
    } = profile;
    let settings = format!("workload={workload} {requires} {DEFAULT_CLIENT} {ON_KAFKA}");
    let mut needs = setting_parts(&settings);
    needs.push(RequestAction::DropResponse.spec().name.to_owned());
    needs
}

/// Generates the tiny runs of one subject.
#[derive(Default)]
pub(super) struct TinyGenerator {
    profiles: Vec<ProfileState>,
    /// The profiles that concern the subject but cannot run, each with the reason.
    pub unsupported: BTreeMap<String, String>,
}

impl TinyGenerator {
    pub(super) fn new(subject: &mut Subject) -> Self {
        let mut generator = Self::default();
        for profile in &TINY_PROFILES {
            if !subject.has_tiny_runs(profile.workload) {
                continue;
            }
            match subject.tiny_base(profile.workload, &[ONE_BROKER, profile.requires]) {
                Ok(base) => {
                    let state = ProfileState::new(profile, base, subject);
                    generator.profiles.push(state);
                }
                Err(reason) => {
                    let name = profile.name.to_owned();
                    generator.unsupported.insert(name, reason);
                }
            }
        }
        generator
    }

    pub(super) fn profile_names(&self) -> impl Iterator<Item = &'static str> {
        self.profiles.iter().map(|state| state.profile.name)
    }

    /// Returns a plan of the profile that is furthest behind its share, and counts it as tried.
    pub(super) fn plan(
        &mut self,
        subject: &mut Subject,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Option<Plan> {
        let is_usable =
            |profile: &&mut ProfileState| !profile.needs.iter().any(|need| state.is_refused(need));
        let usable = self.profiles.iter_mut().filter(is_usable);
        let next = usable.min_by_key(|profile| 1000 * profile.runs / u64::from(profile.weight))?;
        next.runs += 1;
        next.plan(subject, state, rng)
    }
}

/// A choice of settings that the subject accepts.
struct Accepted {
    settings: Overrides,
    /// The names by which the search knows whether the system has refused it.
    parts: Vec<String>,
}

/// A profile that the subject can run, and how far it has come.
struct ProfileState {
    profile: &'static TinyProfile,
    weight: u32,
    /// The runs that were handed out.
    runs: u64,
    /// The settings of all its runs.
    base: Overrides,
    needs: Vec<String>,
    sweep: Sweep,
    /// The choices that have been validated. `None` if the subject does not accept one.
    choices: BTreeMap<&'static str, Option<Accepted>>,
}

impl ProfileState {
    fn new(profile: &'static TinyProfile, base: Overrides, subject: &Subject) -> Self {
        Self {
            profile,
            weight: subject.share(&profile.weights),
            runs: 0,
            needs: needs(profile),
            sweep: Sweep::new(profile.name, &subject.tiny_stage(&base).options),
            choices: BTreeMap::new(),
            base,
        }
    }

    fn plan(
        &mut self,
        subject: &mut Subject,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Option<Plan> {
        if let Some(plan) = self.sweep_plan(subject, state, rng) {
            return Some(plan);
        }
        let draws = self.profile.draws;
        let draw = draws.choose_weighted(rng, |draw| draw.weight).ok()?;
        let settings = self.settings(draw.settings, subject, state, rng);
        let stage = subject.tiny_stage(&settings);
        let mut builder = Builder::new(&stage, state, rng);
        add_random_scenario(&mut builder, draw);
        Some(self.finish(draw.label, settings, builder))
    }

    /// Returns a plan that the sweep has chosen, if it is its turn and it has one.
    fn sweep_plan(
        &mut self,
        subject: &mut Subject,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Option<Plan> {
        let lists = self.profile.sweep?;
        let share = if subject.names_client() {
            SWEEP_SHARE
        } else {
            SWEEP_SHARE_FOR_SYSTEM
        };
        let (sweeps, is_fatal) = (rng.random_bool(share), rng.random_bool(FATAL_SHARE));
        if !sweeps && !is_fatal {
            return None;
        }
        let settings = self.settings(lists, subject, state, rng);
        let stage = subject.tiny_stage(&settings);
        let mut builder = Builder::new(&stage, state, rng);
        if sweeps && self.sweep.add_scenario(&mut builder) {
            return Some(self.finish("sweep", settings, builder));
        }
        if is_fatal && self.sweep.add_fatal_scenario(&mut builder) {
            return Some(self.finish("fatal error", settings, builder));
        }
        None
    }

    fn finish(&self, label: &str, settings: Overrides, builder: Builder<'_>) -> Plan {
        Plan {
            profile: self.profile.name.to_owned(),
            is_tiny: true,
            settings,
            parts: vec![builder.into_part(label)],
        }
    }

    /// Returns the base with a random choice from each list of the profile, and from each of `lists`.
    fn settings(
        &mut self,
        lists: &[Choices],
        subject: &mut Subject,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Overrides {
        let mut settings = self.base.clone();
        for list in self.profile.settings.iter().chain(lists) {
            let mut texts = list.to_vec();
            texts.shuffle(rng);
            for text in texts {
                if let Some(choice) = self.accepted(text, subject)
                    && !choice.parts.iter().any(|part| state.is_refused(part))
                {
                    settings = settings.merged(&choice.settings);
                    break;
                }
            }
        }
        settings
    }

    fn accepted(&mut self, text: &'static str, subject: &mut Subject) -> Option<&Accepted> {
        let validate = || {
            subject.vary(&self.base, text)?;
            let settings: Overrides = text.parse().ok()?;
            let parts = settings.parts();
            Some(Accepted { settings, parts })
        };
        self.choices.entry(text).or_insert_with(validate).as_ref()
    }
}

/// Starts the clients, and adds the rounds of `draw`. Most scenarios also close the clients.
fn add_random_scenario(b: &mut Builder<'_>, draw: &Draw) {
    let faults = end_faults(b, draw, ClientPhase::Start);
    rounds::start(b, &faults);
    rounds::heal(b);
    for _ in 0..draw.rounds {
        (draw.template)(b);
        rounds::heal(b);
    }
    // The producer of changing topics is needed until the run ends.
    if b.stage.options.churn != Churn::Topics && b.chance(CLOSE_SHARE) {
        add_close(b, draw);
    }
}

fn add_close(b: &mut Builder<'_>, draw: &Draw) {
    if draw.disturbs_ends && b.chance(0.5) {
        return rounds::close_during_recovery(b);
    }
    let mut faults = end_faults(b, draw, ClientPhase::Close);
    if !faults.is_empty() && b.chance(0.5) {
        faults.push(requests::choose_in_phase(b, ClientPhase::Recovery));
    }
    rounds::close(b, &faults);
}

/// Chooses the faults of the start or of the close.
fn end_faults(b: &mut Builder<'_>, draw: &Draw, phase: ClientPhase) -> Vec<ApiFault> {
    if !draw.disturbs_ends {
        return Vec::new();
    }
    let count = b.pick(&[0, 0, 1, 2, 3]);
    (0..count)
        .map(|_| requests::choose_in_phase(b, phase))
        .collect()
}
