//! Finds a site whose loss a run leaves open, because the controller quorum needs that site.

use plimsoll_checkers::{SiteMeasures, SiteWrites};
use plimsoll_report::sites::SiteMap;
use plimsoll_run::FinishedRun;

use super::facts::most_replicas;

/// Why a run without a failure does not show that the layout survives the loss of a site.
#[derive(Clone, Debug, PartialEq)]
pub struct UntestedSite {
    /// A few words for a table.
    pub remark: String,
    /// What was observed and what to change, as a sentence without its final period.
    pub reason: String,
}

impl UntestedSite {
    /// Returns `None` if `run` tested the loss of a site in full, or lost none.
    pub(crate) fn of(run: &FinishedRun) -> Option<Self> {
        Self::spared(run).or_else(|| Self::lost_with_quorum(run))
    }

    /// Finds a site that can acknowledge records alone, in a run that destroyed another one.
    fn spared(run: &FinishedRun) -> Option<Self> {
        let map = run.site_map.as_ref()?;
        let spared = spared_sites(map, &run.sites);
        let sites = map.sites.iter().filter(|site| spared.contains(&site.name));
        let site = sites.max_by_key(|site| most_replicas(site))?;
        let replicas = most_replicas(site);
        let min_insync = run.facts.min_insync;
        (replicas >= min_insync.max(1)).then(|| Self {
            remark: format!("{}: not tested", site.name),
            reason: format!(
                "site {} can acknowledge records that no other site has (min.insync.replicas={min_insync}). It was not destroyed, because the others cannot elect leaders without its controllers; spread the controllers over three sites, or raise min.insync.replicas to {}",
                site.name,
                replicas + 1
            ),
        })
    }

    /// Finds a site that the quorum needs, and that was down or cut off without a failure.
    fn lost_with_quorum(run: &FinishedRun) -> Option<Self> {
        let quorum_sites = run.site_map.as_ref()?.quorum_sites();
        let sites = &run.sites;
        let down = sites
            .down_sites
            .iter()
            .map(|lost| (&lost.site, lost.writes));
        // During a cut, writes need to resume on only one side. The side of the other sites
        // therefore counts only if its writes resumed.
        let cut = sites
            .sides
            .iter()
            .filter(|side| !side.sites.contains(&side.cut_site) && have_resumed(side.writes))
            .map(|side| (&side.cut_site, side.writes));
        let (site, writes) = down
            .chain(cut)
            .find(|(site, _)| quorum_sites.contains(site))?;
        let observation = if have_resumed(writes) {
            "writes continued only because no partition needed a new leader or ISR"
        } else {
            "writes were not seen to resume on every partition"
        };
        Some(Self {
            remark: format!("no quorum without {site}"),
            reason: format!(
                "the controllers had no quorum without site {site}, and {observation}; spread the controllers over three sites"
            ),
        })
    }
}

fn have_resumed(writes: Option<SiteWrites>) -> bool {
    writes.is_some_and(|writes| writes.resumed_ms.is_some())
}

/// Returns the sites of `map` that the controller quorum needs, if a run destroyed another one.
pub(crate) fn spared_sites(map: &SiteMap, measures: &SiteMeasures) -> Vec<String> {
    let destroyed = &measures.destroyed_sites;
    if destroyed.is_empty() {
        return Vec::new();
    }
    let mut spared = map.quorum_sites();
    spared.retain(|name| destroyed.iter().all(|lost| lost.site != *name));
    spared
}
