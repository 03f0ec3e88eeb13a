//! Finds a site whose destruction could lose records, but which the controller quorum protected.

use super::facts::most_replicas;
use crate::audit::trial::Measurements;

/// A site that was not destroyed, although it can acknowledge records alone.
pub struct SparedSite {
    pub name: String,
    /// The most replicas of one partition that it has.
    replicas: u16,
    min_insync: u16,
}

impl SparedSite {
    /// Returns `None` unless `run` destroyed another site.
    pub fn of(run: &Measurements) -> Option<Self> {
        let destroyed = &run.detail.sites.destroyed_sites;
        let map = run.site_map.as_ref().filter(|_| !destroyed.is_empty())?;
        let mut spared = map.quorum_sites();
        spared.retain(|name| destroyed.iter().all(|it| it.site != *name));
        let sites = map.sites.iter().filter(|it| spared.contains(&it.name));
        let site = sites.max_by_key(|it| most_replicas(it))?;
        let (replicas, min_insync) = (most_replicas(site), run.facts.min_insync);
        (replicas >= min_insync.max(1)).then(|| Self {
            name: site.name.clone(),
            replicas,
            min_insync,
        })
    }

    /// Says why the incident was not tested, and what to change.
    pub fn reason(&self) -> String {
        format!(
            "site {} can acknowledge records alone with min.insync.replicas={}, but was not destroyed, because the controller quorum needs it; spread the controllers over three sites, or raise min.insync.replicas to {}",
            self.name,
            self.min_insync,
            self.replicas + 1
        )
    }
}
