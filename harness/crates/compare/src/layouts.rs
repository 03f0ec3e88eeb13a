//! What the report adds when its configurations are layouts of sites.

use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Fact, Item, Section};
use plimsoll_report::sites::SiteMap;
use plimsoll_run::{FinishedRun, setting_label};
use plimsoll_spec::options::Key;

use super::result::ComparisonResult;
use plimsoll_audit::catalog::{LINK_CUT, RACK_OUTAGE, SITE_DESTROYED};
use plimsoll_driver::Medium;

/// What each incident does, for a reader who has not seen an audit.
const MEANINGS: [(&str, &str); 3] = [
    (RACK_OUTAGE, "a site goes down, and returns with its data."),
    (
        LINK_CUT,
        "a site is cut off, with clients on both sides. A side without a majority of the controllers is not expected to recover.",
    ),
    (
        SITE_DESTROYED,
        "a site is lost with its data. A cluster that spans sites meets its worst case: replication stalls for some seconds first, and an operator then forces an election at once. Refusing writes during that stall counts as an outage. A mirror's link stays healthy.",
    ),
];
/// The settings that decide how many sites have a record when it is acknowledged.
const REPLICATION: [Key; 2] = [Key::ReplicationFactor, Key::MinInsync];

impl ComparisonResult<'_> {
    /// Says what the incidents do, and what they leave out.
    pub(super) fn layout_notes(&self) -> [Block; 2] {
        let incidents = Vec::from_iter(self.comparison.incidents.iter().flatten());
        let meanings = MEANINGS
            .into_iter()
            .filter(|(name, _)| incidents.iter().any(|incident| incident == name))
            .map(|(name, meaning)| Fact::new(name, meaning));
        [
            Block::Facts(meanings.collect()),
            Block::Note(self.destruction_caveats()),
        ]
    }

    fn destruction_caveats(&self) -> String {
        let destructions = self
            .results()
            .filter(|result| result.incident.as_deref() == Some(SITE_DESTROYED));
        let destructions = Vec::from_iter(destructions);
        let maps: Vec<&SiteMap> = destructions
            .iter()
            .filter_map(|result| result.runs().next()?.site_map.as_ref())
            .collect();
        let mirror = maps
            .iter()
            .map(|map| map.mirror_caveat())
            .find(|caveat| !caveat.is_empty());
        // Omit the note about spared sites if the list of problems already explains an untested
        // site.
        let is_explained = destructions
            .iter()
            .any(|result| result.summary.untested_site.is_some());
        let spares_site = !is_explained && maps.iter().any(|map| !map.quorum_sites().is_empty());
        let spared = format!(
            "{SITE_DESTROYED} never destroys a site with half or more of the controllers, because the other sites cannot elect leaders without it."
        );
        join(
            [mirror.unwrap_or_default(), text_if(spares_site, spared)],
            " ",
        )
    }

    /// Shows the sites, nodes and replicas of each layout that has a run.
    pub(super) fn layout_maps(&self, medium: Medium) -> Section {
        let mut blocks = Vec::new();
        for layout in self.tradeoffs() {
            if let Some(map) = layout.runs().find_map(|run| run.site_map.as_ref()) {
                blocks.push(Block::Heading(Item::from(layout.label().to_owned())));
                blocks.extend(medium.site_map(map));
            }
        }
        Section::new("Layouts", blocks)
    }
}

/// Returns a line for each setting of the replication in `run`, which may depend on its layout.
pub(super) fn replication(run: &FinishedRun) -> Vec<String> {
    let names = REPLICATION.into_iter().map(setting_label);
    let lines = names.filter_map(|name| Some(format!("{name} {}", run.settings.get(name)?)));
    lines.collect()
}
