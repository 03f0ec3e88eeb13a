//! Finds a site whose loss a run leaves open, because the controller quorum needs that site.

use plimsoll_report::sites::SiteMap;

use super::facts::most_replicas;
use crate::audit::trial::Measurements;

/// Why a run without a failure does not show that the layout survives the loss of a site.
#[derive(Debug)]
pub struct UntestedSite {
    /// A few words for a table.
    pub remark: String,
    /// What was observed and what to change, as a sentence without its final period.
    pub reason: String,
}

impl UntestedSite {
    /// Returns `None` if `run` leaves no doubt, or lost no site.
    pub fn of(run: &Measurements) -> Option<Self> {
        Self::spared(run).or_else(|| Self::lost_with_quorum(run))
    }

    /// Finds a site that can acknowledge records alone, in a run that destroyed another one.
    fn spared(run: &Measurements) -> Option<Self> {
        let spared = spared_sites(run);
        let sites = run
            .site_map
            .as_ref()?
            .sites
            .iter()
            .filter(|it| spared.contains(&it.name));
        let site = sites.max_by_key(|it| most_replicas(it))?;
        let (replicas, min_insync) = (most_replicas(site), run.facts.min_insync);
        (replicas >= min_insync.max(1)).then(|| Self {
            remark: format!("{}: not tested", site.name),
            reason: format!(
                "site {} can acknowledge records alone with min.insync.replicas={min_insync}, but was not destroyed, because the controller quorum needs it; spread the controllers over three sites, or raise min.insync.replicas to {}",
                site.name,
                replicas + 1
            ),
        })
    }

    /// Finds a site that the quorum needs, and without which the other sites still took writes.
    fn lost_with_quorum(run: &Measurements) -> Option<Self> {
        let quorum_sites = run.site_map.as_ref()?.quorum_sites();
        let sites = &run.detail.sites;
        let down = sites.down_sites.iter().map(|it| &it.site);
        let cut = sites
            .sides
            .iter()
            .filter(|it| !it.sites.contains(&it.cut_site))
            .filter(|it| it.writes.is_some_and(|writes| writes.resumed_ms.is_some()))
            .map(|it| &it.cut_site);
        let site = down.chain(cut).find(|it| quorum_sites.contains(it))?;
        Some(Self {
            remark: format!("no quorum without {site}"),
            reason: format!(
                "the controllers had no quorum without site {site}, and writes continued only because no partition needed a new leader or ISR; spread the controllers over three sites"
            ),
        })
    }
}

/// Returns the sites that the controller quorum needs, if `run` destroyed another one.
pub fn spared_sites(run: &Measurements) -> Vec<String> {
    let destroyed = &run.detail.sites.destroyed_sites;
    let map = run.site_map.as_ref().filter(|_| !destroyed.is_empty());
    let mut spared = map.map(SiteMap::quorum_sites).unwrap_or_default();
    spared.retain(|name| destroyed.iter().all(|it| it.site != *name));
    spared
}
