//! Derives the configurations, incidents and seeds of a comparison from its options.

use std::fmt;

use plimsoll_clusters::{capabilities, declares_racks, has_compose_mirror, resolve, with_mirror};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::and_list;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Acks, Key, Matrix, Options, Overrides, Setting};

use super::labels;
use super::load::{self, LoadPlan};
use super::manifest::{CompareManifest, RunKey};
use plimsoll_audit::FAULT_OPTIONS;
use plimsoll_audit::catalog::{
    self, BETWEEN_SITES, BROKER_CRASH, Catalog, FORCED_ELECTION, LAGGING_FOLLOWERS, POWER_OUTAGE,
    SITE_INCIDENTS,
};
use plimsoll_audit::defaults::incident_defaults;
use plimsoll_driver::default_jobs;

const CONFIGURATIONS_MAX: usize = 200;
/// Random faults differ between seeds, so they need more runs than an incident.
const RANDOM_RUNS_DEFAULT: usize = 3;
/// The `acks` and `min.insync.replicas` that are compared if no option is repeated.
const PLAIN: [(Acks, Option<u16>); 5] = [
    (Acks::None, None),
    (Acks::Leader, None),
    (Acks::All, Some(1)),
    (Acks::All, Some(2)),
    (Acks::All, Some(3)),
];
/// A failover with and without an old leader that keeps running. Nearly every setting bears on these.
const ALWAYS: [&str; 2] = [BROKER_CRASH, "isolated-leader"];
/// The further incidents that a setting bears on.
const RELEVANT: [(Key, &[&str]); 9] = [
    (Key::Acks, &[FORCED_ELECTION]),
    (Key::MinInsync, &[FORCED_ELECTION]),
    (Key::ReplicationFactor, &[FORCED_ELECTION]),
    (Key::UncleanElections, &[LAGGING_FOLLOWERS]),
    (Key::Elr, &[LAGGING_FOLLOWERS]),
    (Key::ReplicaLagTimeMax, &[LAGGING_FOLLOWERS]),
    (Key::Flush, &[LAGGING_FOLLOWERS, POWER_OUTAGE]),
    (Key::BrokerSessionTimeout, &["long-pause"]),
    (Key::Controllers, &[catalog::CONTROLLER_LOSS]),
];

/// One combination of settings.
#[derive(Debug)]
pub(crate) struct Configuration {
    /// The settings in which it differs from the others, such as `acks=all min-insync=2`.
    pub label: String,
    /// The options of its runs, without an incident.
    pub setup: Overrides,
    /// One of its runs.
    pub spec: RunSpec,
    /// The options of its load runs, or the reason that it has none.
    pub load: anyhow::Result<Overrides>,
}

/// What a comparison runs.
#[derive(Debug)]
pub(crate) struct Comparison {
    pub configurations: Vec<Configuration>,
    /// The only element is `None` if the options choose the faults.
    pub incidents: Vec<Option<String>>,
    /// Shards divide the seeds, so the runs that are compared always use the same machine.
    pub seeds: Vec<u64>,
    pub load_plan: LoadPlan,
    /// The first seed of the whole comparison. Only the shard that has it measures speed.
    first_seed: u64,
    /// The option that chooses the faults.
    fault_option: Option<Key>,
    /// The varied options, if they include one that chooses a layout of sites.
    layout_axes: Vec<Key>,
}

impl Configuration {
    fn new(given: Overrides, varied: &Overrides, has_incidents: bool) -> anyhow::Result<Self> {
        let mut setup = given.with_all(varied);
        let spec = if has_incidents {
            // The brokers' default of one replica would leave nothing to compare.
            let defaults = Overrides::from_iter(incident_defaults(&setup.options()));
            setup = defaults.without(&[Key::ClusterDefaults]).with_all(&setup);
            catalog::resolve_any_incident(&setup)?
        } else {
            resolve(&setup)?
        };
        let label = match labels::full(varied) {
            label if label.is_empty() => format!("workload={}", spec.options().workload),
            label => label,
        };
        Ok(Self {
            label,
            setup,
            load: load::options(&spec),
            spec,
        })
    }

    pub(crate) fn catalog(&self) -> &'static Catalog {
        Catalog::of(self.spec.options())
    }

    /// Returns the value of an option, also if a Kafka setting implies it.
    pub(crate) fn get(&self, key: Key) -> Option<Setting> {
        self.spec.options().get(key)
    }
}

impl Comparison {
    pub(crate) fn new(manifest: &CompareManifest) -> anyhow::Result<Self> {
        let given = manifest.matrix.last();
        // The incidents assume a bundled system and workload.
        let custom = given
            .iter()
            .find(|setting| setting.is_custom())
            .map(Setting::key);
        let fault_option = given.first_of(&FAULT_OPTIONS).or(custom);
        if let Some(key) = fault_option
            && !manifest.incidents.is_empty()
        {
            let message = format!("--incident cannot be used with {key}; remove one of them");
            return Err(UsageError(message).into());
        }
        let has_incidents = fault_option.is_none();
        let is_plain =
            manifest.matrix.axes().is_empty() && custom.is_none() && !given.contains(Key::Scenario);
        let configurations = match is_plain.then(|| plain(&with_mirror(given), has_incidents)) {
            Some(plain) if plain.len() > 1 => plain,
            _ => combinations(manifest, has_incidents)?,
        };
        let runs = manifest.runs.unwrap_or(if has_incidents {
            1
        } else {
            RANDOM_RUNS_DEFAULT
        });
        let first = configurations
            .first()
            .and_then(|configuration| configuration.spec.options().seed)
            .unwrap_or(1);
        let seeds = first..first.saturating_add(runs as u64);
        let loaded = configurations
            .iter()
            .filter(|configuration| configuration.load.is_ok())
            .map(|configuration| configuration.spec.options());
        let load_plan = LoadPlan::new(&Vec::from_iter(loaded));
        let mut comparison = Self {
            configurations,
            load_plan,
            first_seed: first,
            incidents: vec![None],
            seeds: seeds
                .filter(|seed| manifest.header.shard.contains_seed(*seed))
                .collect(),
            fault_option,
            layout_axes: if varies_layout(manifest) {
                manifest.matrix.axes()
            } else {
                Vec::new()
            },
        };
        if has_incidents {
            let names = if manifest.incidents.is_empty() {
                &comparison.relevant_incidents(&manifest.matrix)
            } else {
                &manifest.incidents
            };
            comparison.incidents = catalog::select(names, &[], &Options::default())?
                .into_iter()
                .map(Some)
                .collect();
        }
        Ok(comparison)
    }

    fn relevant_incidents(&self, matrix: &Matrix) -> Vec<String> {
        if self.has_only_site_incidents() {
            return BETWEEN_SITES.map(str::to_owned).into();
        }
        // A layout of sites implies its controllers and replicas, which the site incidents already
        // test. Add the incidents for such a setting only if another option varies it.
        let is_chosen = |key: Key| {
            let axes = self.layout_axes.iter().filter(|axis| **axis != Key::Sites);
            let mut settings = axes.flat_map(|axis| matrix.values(*axis));
            !self.compares_layouts() || settings.any(|setting| setting.sets(key))
        };
        let always: &[&str] = if self.compares_layouts() {
            &SITE_INCIDENTS
        } else {
            &ALWAYS
        };
        let varied = RELEVANT
            .iter()
            .filter(|(key, _)| self.varies(*key) && is_chosen(*key));
        let has_sites = matrix.last().contains(Key::Sites);
        let of_sites: &[&str] = if has_sites { &SITE_INCIDENTS } else { &[] };
        let names = varied
            .flat_map(|(_, names)| *names)
            .chain(always)
            .chain(of_sites);
        names.map(|name| (*name).to_owned()).collect()
    }

    /// Returns whether the configurations are layouts of sites that meet incidents.
    pub(crate) fn compares_layouts(&self) -> bool {
        self.has_incidents() && (!self.layout_axes.is_empty() || self.has_only_site_incidents())
    }

    fn has_only_site_incidents(&self) -> bool {
        let mut catalogs = self.configurations.iter().map(Configuration::catalog);
        catalogs.all(|catalog| catalog.has_only_site_incidents)
    }

    /// Returns what a report calls one configuration.
    pub(crate) fn row_noun(&self) -> &'static str {
        match self.layout_axes.len() {
            1 => "layout",
            _ => "configuration",
        }
    }

    /// Returns whether the configurations differ in an option.
    pub(crate) fn varies(&self, key: Key) -> bool {
        let mut pairs = self.configurations.windows(2);
        // A producer's idempotence follows its acks, which is then the option that is varied.
        let is_implied = key == Key::Idempotent
            && self
                .configurations
                .iter()
                .all(|own| !own.spec.is_set(key) && !own.spec.is_set(Key::ClientConfig));
        !is_implied && pairs.any(|pair| pair[0].get(key) != pair[1].get(key))
    }

    pub(crate) fn has_incidents(&self) -> bool {
        self.fault_option.is_none()
    }

    /// Returns the number of runs, if none is left out.
    pub(crate) fn run_count(&self) -> usize {
        self.configurations.len() * self.incidents.len() * self.seeds.len() + self.load_runs().len()
    }

    /// Returns the load runs in order. Each pass reverses the one before, because a cluster that keeps
    /// getting faster favors the configurations that come late.
    pub(crate) fn load_runs(&self) -> Vec<RunKey> {
        let mut runs = Vec::new();
        if !self.seeds.contains(&self.first_seed) {
            return runs;
        }
        let mut order = Vec::from_iter(0..self.configurations.len());
        order.retain(|index| self.configurations[*index].load.is_ok());
        for pass in 1..=self.load_plan.passes {
            runs.extend(order.iter().map(|&configuration| RunKey {
                configuration,
                incident: None,
                seed: self.first_seed,
                load_pass: Some(pass),
            }));
            order.reverse();
        }
        runs
    }

    /// The built-in broker spends an incident waiting for its timers, so one core is enough for it.
    pub(crate) fn default_jobs(&self) -> usize {
        let is_light = |options: &Options| {
            let is_fast = options.system.properties.is_fast && options.workload.is_log();
            capabilities(options).has_virtual_time
                || self.has_incidents() && is_fast && !options.client.is_library()
        };
        default_jobs(
            self.configurations
                .iter()
                .all(|configuration| is_light(configuration.spec.options())),
        )
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = counted(self.configurations.len() as u64, self.row_noun());
        let incidents = and_list(&Vec::from_iter(self.incidents.iter().flatten()));
        match self.fault_option {
            None => write!(f, "{count} under {incidents}"),
            Some(Key::Scenario) => write!(f, "{count} under a scenario"),
            Some(key) => write!(f, "{count} under random faults, because {key} is set"),
        }
    }
}

/// Returns whether `matrix` has several systems, each of which is a compose file with racks or a mirror.
pub(crate) fn varies_compose_sites(matrix: &Matrix) -> bool {
    let has_racks = |setting: &Setting| match setting {
        Setting::System(system) => system.compose_file().is_some_and(declares_racks),
        _ => false,
    };
    let has_mirror = |system: &Setting| has_compose_mirror(&matrix.last().with(system.clone()));
    let mut systems = matrix.values(Key::System);
    matrix.axes().contains(&Key::System)
        && systems.all(|system| has_racks(system) || has_mirror(system))
}

fn varies_layout(manifest: &CompareManifest) -> bool {
    let axes = manifest.matrix.axes();
    manifest.varies_compose_sites || axes.contains(&Key::Sites) || axes.contains(&Key::SiteLatency)
}

/// Returns the configurations of [`PLAIN`] that the system and the `given` options allow.
fn plain(given: &Overrides, has_incidents: bool) -> Vec<Configuration> {
    let mut variations = Vec::from_iter(PLAIN.map(|(acks, min_insync)| {
        let settings = [
            Some(Setting::Acks(acks)),
            min_insync.map(Setting::MinInsync),
        ];
        let is_free = |setting: &Setting| !given.iter().any(|other| other.sets(setting.key()));
        Overrides::from_iter(settings.into_iter().flatten().filter(is_free))
    }));
    variations.retain(|variation| *variation != Overrides::default());
    variations.dedup();
    let allowed = |varied| Configuration::new(given.clone(), varied, has_incidents).ok();
    let allowed = variations.iter().filter_map(allowed);
    allowed
        .filter(|configuration| configuration.spec.options().workload.is_log())
        .collect()
}

fn combinations(
    manifest: &CompareManifest,
    has_incidents: bool,
) -> anyhow::Result<Vec<Configuration>> {
    let all = manifest
        .matrix
        .combinations(CONFIGURATIONS_MAX)
        .ok_or_else(|| {
            UsageError(format!(
                "more than {CONFIGURATIONS_MAX} configurations; repeat fewer options"
            ))
        })?;
    let axes = manifest.matrix.axes();
    let configuration = |given: Overrides| -> anyhow::Result<Configuration> {
        let varied: Overrides = axes
            .iter()
            .filter_map(|axis| given.get(*axis))
            .cloned()
            .collect();
        let mut configuration = Configuration::new(with_mirror(given), &varied, has_incidents)?;
        if varies_layout(manifest) {
            configuration.label = labels::of_layout(&varied, &manifest.matrix);
        }
        Ok(configuration)
    };
    all.into_iter().map(configuration).collect()
}
