//! Finds out which settings and faults a system supports, and which ones the user has fixed.

use std::collections::BTreeMap;

use plimsoll_clusters::{capabilities, resolve};
use plimsoll_nemesis::registry::registered;
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_systems::Description;
use plimsoll_systems::client_library::Library;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::Experience;
use super::theme::{self, Theme};

const SHAPE: &[Key] = &[
    Key::Nodes,
    Key::Controllers,
    Key::ReplicationFactor,
    Key::MinInsync,
    Key::Racks,
];
const GUARANTEES: &[Key] = &[
    Key::Acks,
    Key::MinInsync,
    Key::UncleanElections,
    Key::Strict,
];
const PRODUCER: &[Key] = &[Key::Acks, Key::Idempotent, Key::Retries];
const TIMERS: &[Key] = &[
    Key::DefaultTimers,
    Key::ReplicaLagTimeMax,
    Key::BrokerSessionTimeout,
];
/// If the user gives one of the first options, the second ones are not varied either.
const RELATED: [(&[Key], &[Key]); 6] = [
    (SHAPE, SHAPE),
    (GUARANTEES, GUARANTEES),
    (&[Key::Mode], GUARANTEES),
    (&[Key::ClientConfig], PRODUCER),
    (TIMERS, TIMERS),
    (&[Key::DefaultTimers], &[Key::ClientConfig]),
];
/// A compose file decides these, also where a topic could override them.
const DISCOVERED: [&[Key]; 3] = [SHAPE, TIMERS, &[Key::UncleanElections, Key::Flush]];
/// The probability that a run has each of its theme's kinds.
const KIND_SHARE: f64 = 0.6;

/// The system under test, with the options that the user gave.
pub struct Subject {
    given: Overrides,
    pub options: Options,
    pub is_discovered: bool,
    pub has_leaders: bool,
    /// The result of adding settings to the given options, by their flags.
    resolved: BTreeMap<String, Option<Options>>,
}

impl Subject {
    pub fn new(given: &Overrides) -> anyhow::Result<Self> {
        let options = resolve(given)?.options().clone();
        let description = Description::load(&options.system).map_err(|it| anyhow::anyhow!(it.0))?;
        Ok(Self {
            given: given.clone(),
            is_discovered: capabilities(&options).is_discovered,
            has_leaders: options.has_leaders(&description) && !given.iter().any(Setting::is_custom),
            options,
            resolved: BTreeMap::new(),
        })
    }

    fn is_apache_kafka(&self) -> bool {
        self.options.system.properties.kafka.is_some()
    }

    pub fn is_bundled(&self) -> bool {
        !self.options.system.properties.is_user_defined
    }

    pub fn names_client(&self) -> bool {
        self.given.contains(Key::Client) && self.options.client.is_library()
    }

    pub fn is_slow_to_start(&self) -> bool {
        self.is_apache_kafka() || self.is_discovered
    }

    /// Returns the options of a run with `settings`, unless they are invalid.
    pub fn resolve(&mut self, settings: &Overrides) -> Option<&Options> {
        let resolved = self.resolved.entry(settings.flags()).or_insert_with(|| {
            let spec = resolve(&settings.clone().with_all(&self.given));
            spec.ok().map(|it| it.options().clone())
        });
        resolved.as_ref()
    }

    fn may_vary(&self, setting: &Setting) -> bool {
        let key = setting.key();
        let is_fixed = |(given, fixed): &(&[Key], &[Key])| {
            fixed.contains(&key) && self.given.first_of(given).is_some()
        };
        let applies = match setting {
            Setting::BrokerConfig(_) => self.is_apache_kafka(),
            // They would only slow the simulator down.
            Setting::RecordSize(_) => !self.options.simulate,
            // Two cores do not carry five JVMs.
            Setting::Nodes(count) => *count < 5 || !self.is_slow_to_start(),
            Setting::ClientConfig(_) if setting.text().contains("cancel") => {
                self.options.client.bundled() == Some(Library::FranzGo)
            }
            _ => true,
        };
        let is_discovered = self.is_discovered && DISCOVERED.iter().any(|keys| keys.contains(&key));
        applies && !(self.given.contains(key) || RELATED.iter().any(is_fixed) || is_discovered)
    }

    /// Adds the `NAME=VALUE` pairs in `text` to `settings`, if all of them may be varied.
    pub fn vary(&mut self, settings: &Overrides, text: &str) -> Option<Overrides> {
        let added: Overrides = text.parse().ok()?;
        added.iter().all(|it| self.may_vary(it)).then_some(())?;
        let varied = settings.clone().with_all(&added);
        self.resolve(&varied).is_some().then_some(varied)
    }

    /// Returns whether the generator could have chosen `settings`. A corpus can be old, or edited.
    pub fn accepts(&mut self, settings: &Overrides) -> bool {
        let is_generated = |it: &Setting| theme::has_setting(it) && self.may_vary(it);
        settings.iter().all(is_generated) && self.resolve(settings).is_some()
    }

    /// Returns the settings that select the workload of `theme`, if the system can run it.
    pub fn base(&mut self, theme: &Theme) -> Option<Overrides> {
        let (none, workload) = (Overrides::default(), self.options.workload);
        let is_fixed = self.given.contains(Key::Workload) || !workload.is_log();
        let mut settings = match theme.workload {
            // Faults on nodes suit any workload.
            "" => Some(none),
            name if name == workload.name() => Some(none),
            _ if is_fixed => None,
            // The built-in broker needs no download, unless the user asks for a library.
            _ if self.options.system.properties.is_fast && !self.options.client.is_library() => {
                None
            }
            name => {
                let with_java =
                    self.vary(&none, &format!("workload={name} {}", theme::DEFAULT_CLIENT));
                with_java.or_else(|| self.vary(&none, &format!("workload={name}")))
            }
        }?;
        if !theme.requires.is_empty() {
            settings = self.vary(&settings, theme.requires)?;
        }
        let mut kinds = theme.own_kinds.iter();
        (theme.own_kinds.is_empty() || kinds.any(|it| self.supports(&settings, it)))
            .then_some(settings)
    }

    pub fn supports(&mut self, settings: &Overrides, kind: &str) -> bool {
        let faults = match kind {
            "shutdown" => "kill",
            "operation" => return self.options.system.properties.has_operations(),
            kind => kind,
        };
        let workload = Overrides::from_iter(settings.get(Key::Workload).cloned());
        let faults = Key::Faults.parse(faults);
        faults.is_ok_and(|it| self.resolve(&workload.with(it)).is_some())
    }

    /// Returns a random subset of the theme's own kinds, and one of the ordinary kinds. Each has its
    /// least tried kind.
    pub fn kinds(
        &mut self,
        theme: &Theme,
        experience: &Experience,
        rng: &mut ChaCha8Rng,
    ) -> [Vec<&'static str>; 2] {
        let settings = self.base(theme).unwrap_or_default();
        let custom = registered().into_iter().map(|it| it.name());
        let ordinary = Vec::from_iter(theme::ORDINARY_KINDS.into_iter().chain(custom));
        [theme.own_kinds.to_vec(), ordinary].map(|mut kinds| {
            kinds.retain(|it| self.supports(&settings, it) && !experience.is_refused(it));
            kinds.shuffle(rng);
            let certain = kinds
                .iter()
                .copied()
                .min_by_key(|it| experience.tries(theme.name, it));
            kinds.retain(|it| Some(*it) == certain || rng.random_bool(KIND_SHARE));
            kinds
        })
    }
}
