//! The incidents of an audit. Each is a bundled scenario in `harness/scenarios/audit`.

use std::path::Path;

use plimsoll_clusters::capabilities;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_spec::options::Options;
use plimsoll_spec::scenario::{self, INCIDENT_PREFIX};

use super::{application, mirror};

/// The incident whose latency and downtime show what a change costs. It does not use FUSE, where
/// syncing is free, and it always runs on a new cluster.
pub const REFERENCE: &str = "broker-crash";
/// The incident that needs a controller.
pub const CONTROLLER_LOSS: &str = "controller-loss";
/// The incident that needs a consumer group.
pub const COORDINATOR_LOSS: &str = "coordinator-loss";
/// The incident in which the ISR shrinks to the leader, which is then lost for good.
pub const FORCED_ELECTION: &str = "forced-election";
/// The incident in which the ISR shrinks to the leader, which then loses power.
pub const LAGGING_FOLLOWERS: &str = "lagging-followers";
/// The incident that erases every page cache at once.
pub const POWER_OUTAGE: &str = "power-outage";
/// The incident that needs `broker.rack`.
pub const RACK_OUTAGE: &str = "rack-outage";
/// The incident that has clients on both sides of a cut between sites.
pub const LINK_CUT: &str = "link-cut";
/// The incident in which the ISR shrinks to one site, which is then lost for good.
pub const SITE_DESTROYED: &str = "site-destroyed";
/// The incidents that need a link between sites.
pub const BETWEEN_SITES: [&str; 2] = [LINK_CUT, SITE_DESTROYED];
/// The incidents that hit a whole site.
pub const SITE_INCIDENTS: [&str; 3] = [RACK_OUTAGE, LINK_CUT, SITE_DESTROYED];
/// The incident that needs a compose cluster.
pub const RECREATED_CONTAINERS: &str = "recreated-containers";

/// Each name with its typical duration relative to the others, in execution order. Incidents that
/// can share a cluster are adjacent, and those most likely to end a series come last in it.
const CATALOG: [(&str, u32); 16] = [
    (REFERENCE, 5),
    ("long-pause", 2),
    ("isolated-leader", 2),
    (CONTROLLER_LOSS, 3),
    ("rolling-restart", 5),
    (RACK_OUTAGE, 2),
    (LINK_CUT, 4),
    (COORDINATOR_LOSS, 5),
    ("disk-replacement", 5),
    (FORCED_ELECTION, 7),
    (SITE_DESTROYED, 7),
    ("full-disk", 3),
    ("power-loss", 3),
    (LAGGING_FOLLOWERS, 6),
    (POWER_OUTAGE, 3),
    (RECREATED_CONTAINERS, 3),
];

/// Returns the names of the incidents for clusters, in execution order.
pub fn incident_names() -> impl Iterator<Item = &'static str> {
    CATALOG.into_iter().map(|(name, _)| name)
}

/// Returns the names of all incidents, in execution order.
pub fn all_incident_names() -> impl Iterator<Item = &'static str> {
    incident_names()
        .chain(application::CATALOG.iter().map(|it| it.name))
        .chain(mirror::OWN_INCIDENTS)
}

/// Returns the incidents that run unless others are named: those of an application or a
/// mirror, if there is one.
pub fn defaults(options: &Options) -> Vec<&'static str> {
    if mirror::is_subject(options) {
        return mirror::incident_names(options);
    }
    let relevant = application::CATALOG
        .iter()
        .filter(|it| it.is_relevant(options));
    match application::is_subject(options) {
        true => relevant
            .map(|it| it.name)
            .filter(|it| !application::OPTIONAL.contains(it))
            .collect(),
        false => incident_names()
            .filter(|it| may_apply(it, options))
            .collect(),
    }
}

/// Returns `false` for an incident of a kind of cluster that `options` rule out.
fn may_apply(incident: &str, options: &Options) -> bool {
    let has_sites = options.sites.as_ref().is_some_and(|it| it.site_count() > 1);
    match incident {
        LINK_CUT | SITE_DESTROYED => {
            options.workload.is_log() && (capabilities(options).is_discovered || has_sites)
        }
        RECREATED_CONTAINERS => options.system.compose_file().is_some(),
        _ => true,
    }
}

/// Returns the incidents in `only`, or else the defaults, without those in `skip`.
pub fn select(
    only: &[String],
    skip: &[String],
    options: &Options,
) -> Result<Vec<String>, UsageError> {
    let defaults = defaults(options);
    let mut names = Vec::from_iter(all_incident_names().map(str::to_owned));
    names.retain(|name| {
        (only.contains(name) || only.is_empty() && defaults.contains(&name.as_str()))
            && !skip.contains(name)
    });
    match names.is_empty() {
        true => Err(usage_error("--skip leaves no incident to run")),
        false => Ok(names),
    }
}

/// Returns the value of `--scenario` that runs `incident`.
pub fn scenario_name(incident: &str) -> String {
    format!("{INCIDENT_PREFIX}{incident}")
}

/// Returns a one-line description of what `incident` does to the subject in `options`.
pub fn title(incident: &str, options: &Options) -> String {
    let name = mirror::scenario_name(incident, options).unwrap_or_else(|| scenario_name(incident));
    let scenario = scenario::find(Path::new(&name));
    scenario.map(|it| it.title).unwrap_or_default()
}

/// Returns the typical duration of `incident` relative to the others.
pub fn weight(incident: &str) -> u32 {
    if mirror::OWN_INCIDENTS.contains(&incident) {
        return mirror::WEIGHT;
    }
    let entry = CATALOG.iter().find(|(name, _)| *name == incident);
    entry.map_or(1, |(_, weight)| *weight)
}
