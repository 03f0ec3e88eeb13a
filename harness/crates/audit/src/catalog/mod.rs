//! The incidents of an audit. Each is a bundled scenario in `harness/scenarios/audit`.
//!
//! A cluster, an application and a mirror each have a [`Catalog`]. Other code asks it for what it needs
//! to know, and never which of the three is under audit.

pub(super) mod application;
mod cluster;
pub(super) mod mirror;

use std::path::Path;

use plimsoll_clusters::resolve;
use plimsoll_engine::usage::{UsageError, not_applicable, usage_error};
use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::{Options, Overrides};
use plimsoll_spec::{RunSpec, scenario};

pub use self::cluster::incident_names;
pub use self::cluster::{
    BETWEEN_SITES, BROKER_CRASH, CONTROLLER_LOSS, COORDINATOR_LOSS, FORCED_ELECTION,
    LAGGING_FOLLOWERS, LINK_CUT, ONE_BROKER, POWER_OUTAGE, RACK_OUTAGE, RECREATED_CONTAINERS,
    SITE_DESTROYED, SITE_INCIDENTS, holds_replication,
};

/// What an audit does with one kind of subject.
pub struct Catalog {
    /// Returns the incidents that run unless others are named, in execution order.
    default_incidents: fn(&Options) -> Vec<&'static str>,
    /// Does the work of [`for_incident`].
    test_options: fn(&Overrides, &str, Option<&ClusterFacts>) -> anyhow::Result<Overrides>,
    /// An incident that applies to every subject of this kind.
    any_incident: &'static str,
    /// The number of records that a run may lose, unless the user sets a limit.
    max_lost: u64,
    /// Whether the subject is the cluster's own settings, so that weak ones are reported.
    pub tests_settings: bool,
    /// Whether the subject is the user's application, which first needs runs without faults.
    pub tests_application: bool,
    /// Whether every incident hits a site or the link between two, so that reports show only layouts.
    pub has_only_site_incidents: bool,
    /// Whether clients move to another cluster when theirs is lost. No setting of theirs fixes a failure.
    pub has_backup_cluster: bool,
}

const CLUSTER: Catalog = Catalog {
    default_incidents: cluster::default_incidents,
    test_options: test_on_one_cluster,
    any_incident: BROKER_CRASH,
    max_lost: 0,
    tests_settings: true,
    tests_application: false,
    has_only_site_incidents: false,
    has_backup_cluster: false,
};

const APPLICATION: Catalog = Catalog {
    default_incidents: application::default_incidents,
    tests_settings: false,
    tests_application: true,
    ..CLUSTER
};

const MIRROR: Catalog = Catalog {
    default_incidents: mirror::default_incidents,
    test_options: |setup, incident, _| mirror::for_incident(setup, incident),
    any_incident: LINK_CUT,
    // Every mirror loses the records that it has not copied yet when its primary is destroyed, so
    // there is no default limit.
    max_lost: u64::MAX,
    tests_settings: false,
    tests_application: false,
    has_only_site_incidents: true,
    has_backup_cluster: true,
};

impl Catalog {
    /// Returns the catalog for the subject that `options` name.
    pub fn of(options: &Options) -> &'static Self {
        if options.workload.is_mirror() {
            &MIRROR
        } else if options.names_application() {
            &APPLICATION
        } else {
            &CLUSTER
        }
    }

    /// Returns whether a change to the cluster's settings can fix a failure of `incident`.
    pub(crate) fn is_fixed_by_settings(&self, incident: &str) -> bool {
        !self.has_backup_cluster && application::find(incident).is_none()
    }
}

/// Returns the names of all incidents, in execution order.
pub fn all_incident_names() -> impl Iterator<Item = &'static str> {
    incident_names()
        .chain(application::CATALOG.iter().map(|incident| incident.name))
        .chain(mirror::OWN_INCIDENTS)
}

/// Returns the incidents that run unless others are named.
pub(crate) fn default_incidents(options: &Options) -> Vec<&'static str> {
    (Catalog::of(options).default_incidents)(options)
}

/// Returns the number of acknowledged records that a run may lose, unless the user sets a limit.
pub fn default_max_lost(options: &Options) -> u64 {
    Catalog::of(options).max_lost
}

/// Returns the incidents in `only`, or else the defaults, without those in `skip`.
///
/// # Errors
/// If a name is not in the catalog.
pub fn select(
    only: &[String],
    skip: &[String],
    options: &Options,
) -> Result<Vec<String>, UsageError> {
    let defaults = default_incidents(options);
    let mut names = Vec::from_iter(all_incident_names().map(str::to_owned));
    names.retain(|name| {
        (only.contains(name) || only.is_empty() && defaults.contains(&name.as_str()))
            && !skip.contains(name)
    });
    if names.is_empty() {
        Err(usage_error("--skip leaves no incident to run"))
    } else {
        Ok(names)
    }
}

/// Returns the options of the test that runs `incident`. `facts` are those of an earlier run.
///
/// # Errors
/// [`Unsupported`](plimsoll_engine::usage::Unsupported) if the incident cannot be tested, and also
/// [`NotApplicable`](plimsoll_engine::usage::NotApplicable) if it cannot happen to this setup.
pub fn for_incident(
    setup: &Overrides,
    incident: &str,
    facts: Option<&ClusterFacts>,
) -> anyhow::Result<Overrides> {
    (Catalog::of(&setup.options()).test_options)(setup, incident, facts)
}

fn test_on_one_cluster(
    setup: &Overrides,
    incident: &str,
    facts: Option<&ClusterFacts>,
) -> anyhow::Result<Overrides> {
    if mirror::OWN_INCIDENTS.contains(&incident) {
        return Err(not_applicable(
            "it requires two clusters and a mirror; if the compose file has one, name it with --app-service",
        ));
    }
    cluster::for_incident(setup, incident, facts)
}

/// Resolves the test of an incident that applies to every setup of this kind.
///
/// # Errors
/// If the options are invalid.
pub fn resolve_any_incident(setup: &Overrides) -> anyhow::Result<RunSpec> {
    let incident = Catalog::of(&setup.options()).any_incident;
    resolve(&for_incident(setup, incident, None)?)
}

/// Returns a one-line description of what `incident` does to the subject in `options`.
pub fn title(incident: &str, options: &Options) -> String {
    let scenario = scenario::find(Path::new(incident), options);
    scenario.map(|scenario| scenario.title).unwrap_or_default()
}

/// Returns the typical duration of `incident` relative to the others.
pub(crate) fn weight(incident: &str) -> u32 {
    if mirror::OWN_INCIDENTS.contains(&incident) {
        return mirror::WEIGHT;
    }
    cluster::weight(incident).unwrap_or(1)
}
