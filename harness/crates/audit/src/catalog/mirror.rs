//! The incidents that an audit aims at a mirror between two clusters.

use plimsoll_clusters::capabilities;
use plimsoll_engine::usage::{not_applicable, unsupported};

use plimsoll_spec::options::{Key, Options, Overrides, Setting, is_consumer_only};

use super::cluster::BETWEEN_SITES;
use crate::setup::edit_pairs;

/// The incidents that only a mirror has, in execution order.
pub(crate) const OWN_INCIDENTS: [&str; 4] = [
    "mirror-crash",
    "retention-gap",
    "topic-recreated",
    "group-failover",
];
/// The typical duration of each of `OWN_INCIDENTS`, on the same scale as the incidents of a
/// cluster.
pub(crate) const WEIGHT: u32 = 6;

/// Returns the incidents that the mirror in `options` can be tested with, in execution order.
pub(super) fn default_incidents(options: &Options) -> Vec<&'static str> {
    let mut incidents = Vec::from(BETWEEN_SITES);
    if !capabilities(options).has_virtual_time {
        incidents.extend(OWN_INCIDENTS);
    }
    incidents
}

/// Returns the options of the test that runs `incident` against the mirror in `setup`.
///
/// # Errors
/// [`NotApplicable`](plimsoll_engine::usage::NotApplicable) unless `incident` is one of a mirror.
/// [`Unsupported`](plimsoll_engine::usage::Unsupported) if it cannot be simulated.
pub(super) fn for_incident(setup: &Overrides, incident: &str) -> anyhow::Result<Overrides> {
    if !BETWEEN_SITES.contains(&incident) && !OWN_INCIDENTS.contains(&incident) {
        return Err(not_applicable("it is not an incident of a mirror"));
    }
    if !default_incidents(&setup.options()).contains(&incident) {
        return Err(unsupported(
            "the simulated mirror stores no position and translates no offsets; use a Compose project with two clusters",
        ));
    }
    let mut test = setup.clone().with(Setting::Scenario(incident.into()));
    edit_pairs(&mut test, Key::ClientConfig, |pairs| {
        pairs.filter(|name| !is_consumer_only(name))
    });
    Ok(test)
}
