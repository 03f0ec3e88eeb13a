//! Finds out which settings and faults a system supports, and which ones the user has fixed.

use std::collections::BTreeMap;

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_clusters::{capabilities, resolve};
use plimsoll_console::text::and_list;
use plimsoll_nemesis::faults::{FaultKind, RequestAction};
use plimsoll_run::group_config;
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_systems::client_library::Library;
use plimsoll_systems::{
    DYNAMIC_QUORUM_FROM, Description, LOG_DIRS_FROM, TIERED_STORAGE_FROM, check_version,
};
use plimsoll_workloads::clients::library::Ready;
use plimsoll_workloads::group::Churn;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::builder::{Kinds, Stage};
use super::failure::Failure;
use super::profile::{self, Candidate, PROFILES, Profile, Weights};
use super::search_state::SearchState;

const SHAPE: &[Key] = &[
    Key::Nodes,
    Key::Controllers,
    Key::ReplicationFactor,
    Key::MinInsync,
    Key::Sites,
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
/// The oldest Java client that its adapter was tested with.
const JAVA_VERSION_MIN: (u32, u32) = (3, 2);
/// The probability that a run has each of its profile's kinds.
const KIND_SHARE: f64 = 0.6;

/// Returns whether generated runs may have weaker guarantees than the `given` options ask for.
pub(crate) fn varies_guarantees(given: &Overrides) -> bool {
    given.first_of(GUARANTEES).is_none() && !given.contains(Key::Mode)
}

/// Any other system counts as the default version.
pub(crate) fn kafka_is_at_least(options: &Options, minor: (u32, u32)) -> bool {
    check_version(options.system.kafka_version()).is_ok_and(|version| version >= minor)
}

/// The system under test, with the options that the user gave.
pub(crate) struct Subject {
    given: Overrides,
    pub options: Options,
    is_discovered: bool,
    has_leaders: bool,
    /// Whether the nodes are known to have files of other classes than their records.
    has_other_files: bool,
    /// What the user's library says that it supports, if it was asked.
    pub library: Option<Ready>,
    /// The result of adding settings to the given options, by their flags.
    resolved: BTreeMap<String, Option<Options>>,
}

impl Subject {
    pub(crate) fn new(given: &Overrides) -> anyhow::Result<Self> {
        let options = resolve(given)?.options().clone();
        let description =
            Description::load(&options.system).map_err(|error| anyhow::anyhow!("{error}"))?;
        Ok(Self {
            given: given.clone(),
            is_discovered: capabilities(&options).is_discovered,
            has_leaders: options.has_leaders(&description) && !given.iter().any(Setting::is_custom),
            has_other_files: !description.other_files.is_empty()
                || options.system.compose_file().is_some(),
            options,
            library: None,
            resolved: BTreeMap::new(),
        })
    }

    pub(crate) fn is_apache_kafka(&self) -> bool {
        self.options.system.properties.kafka.is_some()
    }

    pub(crate) fn is_bundled(&self) -> bool {
        !self.options.system.properties.is_user_defined
    }

    pub(crate) fn is_store(&self) -> bool {
        self.options.workload.data_type().is_some()
    }

    pub(crate) fn names_client(&self) -> bool {
        self.given.contains(Key::Client) && self.options.client.is_library()
    }

    pub(crate) fn is_slow_to_start(&self) -> bool {
        self.is_apache_kafka() || self.is_discovered
    }

    /// Returns the options of a run with `settings`, unless they are invalid.
    pub(crate) fn resolve(&mut self, settings: &Overrides) -> Option<&Options> {
        let resolved = self.resolved.entry(settings.flags()).or_insert_with(|| {
            let spec = resolve(&settings.clone().with_all(&self.given));
            spec.ok().map(|spec| spec.options().clone())
        });
        resolved.as_ref()
    }

    /// Returns whether `setting` may be one of the `settings` of a run.
    fn may_vary(&self, setting: &Setting, settings: &Overrides) -> bool {
        let key = setting.key();
        let moves_to_kafka = settings.contains(Key::System);
        let applies = match setting {
            // A run may move to another system only if the subject is a library, and the system is
            // the default built-in broker.
            Setting::System(_) => {
                self.names_client() && self.options.system.properties.can_be_simulated
            }
            Setting::BrokerConfig(_) => self.is_apache_kafka() || moves_to_kafka,
            Setting::TieredStorage(_) => kafka_is_at_least(&self.options, TIERED_STORAGE_FROM),
            Setting::LogDirs(_) => kafka_is_at_least(&self.options, LOG_DIRS_FROM),
            Setting::DynamicQuorum(_) => kafka_is_at_least(&self.options, DYNAMIC_QUORUM_FROM),
            // Larger records would only slow the simulator down.
            Setting::RecordSize(_) => !capabilities(&self.options).has_virtual_time,
            // Two cores do not carry five JVMs.
            Setting::Nodes(count) => *count < 5 || !(self.is_slow_to_start() || moves_to_kafka),
            Setting::ClientConfig(_) if setting.text().contains("cancel") => {
                self.options.client.bundled() == Some(Library::FranzGo)
            }
            // Brokers have had this codec since KIP-110.
            Setting::ClientConfig(_) if setting.text().contains("zstd") => {
                kafka_is_at_least(&self.options, (2, 1))
            }
            // A run with calls waits until its members have noticed every new topic, so it needs a short age.
            Setting::ClientConfig(_) if setting.text().contains("metadata.max.age.ms") => {
                !self.options.churn.makes_calls()
            }
            // The built-in broker would end an idempotent producer's run on a recreated topic, because it is
            // stricter about sequence numbers.
            Setting::Churn(Churn::Topics) => {
                let is_bundled = !self.names_client() || self.options.client.bundled().is_some();
                is_bundled && (self.is_apache_kafka() || moves_to_kafka)
            }
            Setting::Churn(churn) if churn.makes_calls() => self
                .options
                .client
                .bundled()
                .is_none_or(Library::has_consumer_calls),
            // Older brokers have KIP-848 at most as a preview, which is off by default.
            Setting::Rebalance(RebalanceProtocol::Consumer)
                if !kafka_is_at_least(&self.options, (4, 0)) =>
            {
                false
            }
            Setting::Commit(_) | Setting::Rebalance(_) | Setting::StaticMembership(_) => {
                self.library.as_ref().is_none_or(|library| {
                    let options = Options::from_iter([setting.clone()]);
                    library.require(&group_config(&options).features()).is_ok()
                })
            }
            _ => true,
        };
        applies && !self.is_fixed_by_user(key) && !self.is_fixed_by_cluster(key)
    }

    fn is_fixed_by_user(&self, key: Key) -> bool {
        self.fixed_by(key).is_some()
    }

    /// Returns an option that the user gave, and because of which `key` is not varied.
    fn fixed_by(&self, key: Key) -> Option<Key> {
        if self.given.contains(key) {
            return Some(key);
        }
        let mut related = RELATED.iter().filter(|(_, fixed)| fixed.contains(&key));
        related.find_map(|(given, _)| self.given.first_of(given))
    }

    fn is_fixed_by_cluster(&self, key: Key) -> bool {
        self.is_discovered && DISCOVERED.iter().any(|keys| keys.contains(&key))
    }

    /// Adds the `NAME=VALUE` pairs in `text` to `settings`, if all of them may be varied.
    pub(crate) fn vary(&mut self, settings: &Overrides, text: &str) -> Option<Overrides> {
        let added: Overrides = text.parse().ok()?;
        let varied = settings.clone().merged(&added);
        self.accepts(&varied).then_some(varied)
    }

    /// Like [`Self::vary`], unless the system has refused one of the pairs in an earlier run.
    pub(crate) fn vary_unless_refused(
        &mut self,
        settings: &Overrides,
        text: &str,
        state: &SearchState,
    ) -> Option<Overrides> {
        if profile::setting_parts(text)
            .iter()
            .any(|part| state.is_refused(part))
        {
            return None;
        }
        self.vary(settings, text)
    }

    /// Returns whether `settings` are valid, and all of them may be varied.
    pub(crate) fn accepts(&mut self, settings: &Overrides) -> bool {
        settings
            .iter()
            .all(|setting| self.may_vary(setting, settings))
            && self.resolve(settings).is_some()
    }

    /// Returns whether a run with `settings` has real Kafka clients that the harness configures.
    pub(crate) fn has_kafka_clients(&mut self, settings: &Overrides) -> bool {
        // Request faults need real Kafka clients too, so support for one serves as the test.
        !self.options.workload.properties().has_user_clients
            && self.supports(settings, FaultKind::Request(RequestAction::DropResponse))
    }

    fn has_fixed_workload(&self) -> bool {
        self.given.contains(Key::Workload) || !self.options.workload.is_log()
    }

    /// Returns whether the subject starts without a download, as the built-in broker does without a
    /// client library.
    fn needs_no_download(&self) -> bool {
        self.options.system.properties.is_fast && !self.options.client.is_library()
    }

    /// Returns the settings that select the workload of `profile`, if the system can run it.
    pub(crate) fn base(&mut self, profile: &Profile) -> Option<Overrides> {
        if profile.needs_other_files && !self.has_other_files {
            return None;
        }
        let mut settings = self.workload_settings(profile.workload)?;
        if !profile.requires.is_empty() {
            settings = self.vary(&settings, profile.requires)?;
        }
        let kinds = (profile.own_kinds)();
        (kinds.is_empty() || kinds.iter().any(|kind| self.supports(&settings, *kind)))
            .then_some(settings)
    }

    /// Returns the settings that select the workload `name`, unless the user's options rule it out.
    fn workload_settings(&mut self, name: &str) -> Option<Overrides> {
        let none = Overrides::default();
        // A profile without a workload has faults on nodes, which suit any.
        if name.is_empty() || name == self.options.workload.name() {
            return Some(none);
        }
        if self.has_fixed_workload() || self.needs_no_download() {
            return None;
        }
        self.vary(
            &none,
            &format!("workload={name} {}", profile::DEFAULT_CLIENT),
        )
        .or_else(|| self.vary(&none, &format!("workload={name}")))
        .or_else(|| self.vary(&none, &format!("workload={name} {}", profile::ON_KAFKA)))
    }

    /// Returns the one of `weights` that is for this kind of subject.
    pub(crate) fn share(&self, weights: &Weights) -> u32 {
        if self.options.workload.properties().has_user_clients || self.names_client() {
            weights.for_client
        } else {
            weights.for_system
        }
    }

    /// Returns the share of `profile`, unless it says nothing about this kind of subject.
    fn weight(&self, profile: &Profile) -> Option<u32> {
        Some(self.share(&profile.weights)).filter(|weight| *weight > 0)
    }

    /// Returns whether tiny runs of `workload` concern the subject. They need a library, and a broker that
    /// plimsoll starts as a process. Apache Kafka is tested with the Java client of its own version.
    pub(crate) fn has_tiny_runs(&self, workload: &str) -> bool {
        let cluster = capabilities(&self.options);
        let starts_processes =
            !cluster.has_virtual_time && !cluster.is_discovered && !cluster.is_shared;
        let has_java = self.is_apache_kafka()
            && !self.given.contains(Key::Client)
            && kafka_is_at_least(&self.options, JAVA_VERSION_MIN);
        let has_workload = !self.has_fixed_workload() || workload == self.options.workload.name();
        starts_processes
            && (self.names_client() || has_java)
            && has_workload
            && !self.given.iter().any(Setting::is_custom)
    }

    /// Returns the settings of every tiny run of `workload` that `requires` these, or else a clause that
    /// says why there can be none.
    pub(crate) fn tiny_base(
        &mut self,
        workload: &str,
        requires: &[&str],
    ) -> Result<Overrides, String> {
        let mut text = format!("workload={workload}");
        for (key, default) in [
            (Key::System, profile::ON_KAFKA),
            (Key::Client, profile::DEFAULT_CLIENT),
        ] {
            if !self.given.contains(key) {
                text = format!("{text} {default}");
            }
        }
        let mut base = self.without_given(&text);
        if !self.accepts(&base) {
            return Err(self.why_not_workload(workload));
        }
        for text in requires {
            let required = self.without_given(text);
            base = base.with_all(&required);
            if !self.accepts(&base) {
                return Err(self.why_not_settings(&required));
            }
        }
        Ok(base)
    }

    /// Parses the `NAME=VALUE` pairs in `text`, apart from those that the user has given too.
    fn without_given(&self, text: &str) -> Overrides {
        let settings: Overrides = text.parse().unwrap_or_default();
        let is_new = |setting: &&Setting| self.given.get(setting.key()) != Some(*setting);
        settings.iter().filter(is_new).cloned().collect()
    }

    /// Returns what the steps of a tiny run with `settings` can use. Its options are not resolved, which
    /// would take longer than generating the run.
    pub(crate) fn tiny_stage(&self, settings: &Overrides) -> Stage {
        Stage {
            options: settings.clone().with_all(&self.given).options(),
            is_discovered: false,
            has_leaders: true,
            has_dependencies: false,
            has_request_faults: true,
            can_partition: false,
            kinds: Kinds::default(),
        }
    }

    /// Returns the profiles that the options allow.
    pub(crate) fn candidates(&mut self) -> Vec<Candidate> {
        let candidate = |profile: &'static Profile| {
            let weight = self.weight(profile)?;
            let can_run = self.base(profile).is_some();
            can_run.then_some(Candidate { profile, weight })
        };
        PROFILES.iter().filter_map(candidate).collect()
    }

    /// Returns the names of the profiles that concern the subject but cannot run, each with the reason.
    pub(crate) fn unsupported_profiles(&mut self) -> BTreeMap<String, String> {
        let is_unsupported = |profile: &&Profile| {
            let has_workload = ["", self.options.workload.name()].contains(&profile.workload);
            // Only the user can supply an application.
            let may_get_workload = !self.has_fixed_workload() && profile.workload != "app";
            (has_workload || may_get_workload)
                && self.weight(profile).is_some()
                && self.base(profile).is_none()
        };
        let profiles = Vec::from_iter(PROFILES.iter().filter(is_unsupported));
        let explain = |profile: &Profile| (profile.name.to_owned(), self.why_unsupported(profile));
        profiles.into_iter().map(explain).collect()
    }

    /// Returns a clause that says why `profile` has no [base](Self::base).
    fn why_unsupported(&mut self, profile: &Profile) -> String {
        if profile.needs_other_files && !self.has_other_files {
            return "the system's description names no files other than its records".to_owned();
        }
        let Some(settings) = self.workload_settings(profile.workload) else {
            return self.why_not_workload(profile.workload);
        };
        let requires = profile.requires;
        if !requires.is_empty() && self.vary(&settings, requires).is_none() {
            return self.why_not_settings(&requires.parse().unwrap_or_default());
        }
        let kinds = (profile.own_kinds)();
        let names = Vec::from_iter(kinds.iter().map(|kind| kind.name()));
        let faults = if names.len() == 1 { "fault" } else { "faults" };
        let subject = if self.options.simulate {
            "the simulator"
        } else {
            "this system or workload"
        };
        format!(
            "{subject} does not support the {faults} {}",
            and_list(&names)
        )
    }

    /// Returns a clause that says why a profile cannot have the `required` settings.
    fn why_not_settings(&self, required: &Overrides) -> String {
        let keys = Vec::from_iter(required.iter().map(Setting::key));
        if let Some(given) = keys.iter().find_map(|key| self.fixed_by(*key)) {
            let fixed = keys
                .iter()
                .filter(|key| self.fixed_by(**key) == Some(given));
            return format!(
                "it must choose {} itself, which a soak does not do if your options include {}",
                and_list(&Vec::from_iter(fixed.map(|key| key.name()))),
                given.name()
            );
        }
        let requires = required.parts().join(" ");
        if keys.iter().any(|key| self.is_fixed_by_cluster(*key)) {
            format!("the soak does not change a Compose cluster to {requires}")
        } else {
            format!("the system or the client does not support {requires}")
        }
    }

    fn why_not_workload(&self, workload: &str) -> String {
        if self.options.simulate {
            "the simulator cannot run a client library".to_owned()
        } else if self.needs_no_download() {
            "no client library was given with --client".to_owned()
        } else if let Some(conflict) = self.conflict_with_options(workload) {
            format!("one of your options rules out the workload {workload} ({conflict})")
        } else {
            format!("the system or the client does not support the workload {workload}")
        }
    }

    /// Returns why the given options do not suit `workload`, if the system and the client alone would.
    fn conflict_with_options(&self, workload: &str) -> Option<anyhow::Error> {
        let (system, client) = (profile::ON_KAFKA, profile::DEFAULT_CLIENT);
        let base = format!("workload={workload} {system} {client}");
        let base: Overrides = base.parse().ok()?;
        let subject = [Key::System, Key::Client].map(|key| self.given.get(key).cloned());
        let subject = Overrides::from_iter(subject.into_iter().flatten());
        resolve(&base.clone().with_all(&subject)).ok()?;
        resolve(&base.with_all(&self.given)).err()
    }

    fn supports(&mut self, settings: &Overrides, kind: FaultKind) -> bool {
        // `--faults` does not take operations.
        if kind.is_operation() {
            return capabilities(&self.options).refusal(kind).is_none();
        }
        let chosen = [Key::Workload, Key::System].map(|key| settings.get(key).cloned());
        let workload = Overrides::from_iter(chosen.into_iter().flatten());
        let faults = Key::Faults.parse(kind.name());
        faults.is_ok_and(|faults| self.resolve(&workload.with(faults)).is_some())
    }

    /// Returns what the parts of a run with `settings` can use, unless the settings are invalid.
    pub(crate) fn stage(&mut self, settings: &Overrides, kinds: Kinds) -> Option<Stage> {
        let request_fault = FaultKind::Request(RequestAction::DropResponse);
        Some(Stage {
            options: self.resolve(settings)?.clone(),
            is_discovered: self.is_discovered,
            has_leaders: self.has_leaders,
            has_dependencies: self.supports(settings, FaultKind::DependencyRefuses),
            has_request_faults: self.supports(settings, request_fault),
            can_partition: self.supports(settings, FaultKind::Partition),
            kinds,
        })
    }

    /// Returns a random subset of the profile's own kinds of fault, and a random subset of the
    /// ordinary kinds. Each subset always includes the least tried kind.
    pub(crate) fn kinds(
        &mut self,
        profile: &Profile,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Kinds {
        let settings = self.base(profile).unwrap_or_default();
        let own = (profile.own_kinds)().into_iter().map(Failure::Of).collect();
        let mut draw = |mut kinds: Vec<Failure>| {
            kinds.retain(|failure| {
                self.supports(&settings, failure.kind()) && !state.is_refused(failure.need())
            });
            kinds.shuffle(rng);
            let certain = kinds
                .iter()
                .copied()
                .min_by_key(|failure| state.tries(profile.name, failure.need()));
            kinds.retain(|failure| Some(*failure) == certain || rng.random_bool(KIND_SHARE));
            kinds
        };
        Kinds {
            own: draw(own),
            ordinary: draw(profile::ordinary_kinds()),
        }
    }
}
