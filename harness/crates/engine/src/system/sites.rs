//! Which node is in which site. A site is a rack, as in Kafka's `broker.rack`.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use plimsoll_nemesis::faults::{ClusterView, TargetRole};

use super::layout::{Layout, NodeSpec};

const SITES_MAX: u16 = 50;
const BROKERS_MAX: u16 = 50;
const CONTROLLERS_MAX: u16 = 9;
/// Stands in place of the nodes of a site that has a backup cluster and a mirror.
const MIRROR: &str = "mirror";
const BROKER: Role = Role {
    prefix: 'n',
    count_max: BROKERS_MAX,
};
const CONTROLLER: Role = Role {
    prefix: 'c',
    count_max: CONTROLLERS_MAX,
};

/// How the nodes of one role are named.
struct Role {
    prefix: char,
    count_max: u16,
}

/// The value of the `sites` option.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sites {
    /// The sites `r1` to `rN`, over which the brokers, and separately the dedicated controllers, are
    /// spread evenly.
    Count(u16),
    /// Sites that name all nodes of the cluster, as in `east=n1+n2+c1,west=n3+n4+c2,third=c3`.
    List(Vec<Site>),
}

/// Text that is not a valid value of [`Sites`].
#[derive(Debug, thiserror::Error)]
pub enum SitesError {
    /// It is neither a list nor a number in range.
    #[error("expected a number from 1 to {SITES_MAX}, or a list such as east=n1+n2,west=n3+n4")]
    Malformed,
    /// This item of the list has no `=`.
    #[error("`{0}` has no nodes; write a site as in east=n1+n2+c1")]
    NoNodes(String),
    /// This name of a site has an illegal character.
    #[error("`{0}` cannot name a site; use letters, digits, '.', '_' or '-'")]
    IllegalName(String),
    /// This name of a site has a meaning in scenarios.
    #[error("rack:{0} is a reserved fault target; choose another name")]
    ReservedName(String),
    /// No node can have this name.
    #[error(
        "`{0}` is not a node; brokers are n1 to n{BROKERS_MAX}, and dedicated controllers c1 to c{CONTROLLERS_MAX}"
    )]
    UnknownNode(String),
    /// Two sites have this name.
    #[error("the site {0} is named twice; join its nodes with +")]
    RepeatedSite(String),
    /// This node is listed twice.
    #[error("{0} is named twice; a node is in one site")]
    RepeatedNode(String),
    /// This node is not listed, although one with a higher number is.
    #[error("{0} is in no site; number the nodes from 1 without a gap")]
    MissingNode(String),
    /// Only controllers are listed.
    #[error("no site has a broker; add n1")]
    NoBroker,
}

/// A site and its nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Site {
    /// The name, which is also the rack of its nodes.
    pub name: String,
    /// The names of its brokers and dedicated controllers, or only `mirror`.
    pub nodes: Vec<String>,
}

impl Layout {
    /// Gives each node its site as its rack.
    pub fn in_sites(mut self, sites: Option<&Sites>) -> Layout {
        for is_broker in [true, false] {
            let nodes = self
                .nodes
                .iter_mut()
                .filter(|node| node.is_broker == is_broker);
            for (index, node) in nodes.enumerate() {
                node.rack = sites.and_then(|sites| sites.site_of(node, index));
            }
        }
        self
    }
}

impl Sites {
    /// Lists the sites of `layout` without its spares, or returns `None` if it has none.
    ///
    /// The nodes keep their names, so the list of a discovered cluster may not be a valid option.
    pub fn of(layout: &Layout) -> Option<Sites> {
        let mut sites: Vec<Site> = Vec::new();
        for node in layout.nodes.iter().filter(|node| !node.is_spare) {
            let Some(rack) = &node.rack else { continue };
            match sites.iter_mut().find(|site| site.name == *rack) {
                Some(site) => site.nodes.push(node.name.clone()),
                None => sites.push(Site {
                    name: rack.clone(),
                    nodes: vec![node.name.clone()],
                }),
            }
        }
        (!sites.is_empty()).then_some(Sites::List(sites))
    }

    /// Returns the number of sites.
    pub fn site_count(&self) -> usize {
        match self {
            Sites::Count(count) => usize::from(*count),
            Sites::List(sites) => sites.len(),
        }
    }

    /// Returns the numbers of brokers and of dedicated controllers that a list names.
    pub fn node_counts(&self) -> Option<(u16, u16)> {
        match self {
            Sites::Count(_) => None,
            Sites::List(sites) => Some((BROKER.count(sites), CONTROLLER.count(sites))),
        }
    }

    /// Returns the replication factor that a list implies, if it implies one.
    ///
    /// Two sites usually have two replicas each. With three in all, one site would have a single one.
    pub fn replication_factor(&self) -> Option<u16> {
        let Sites::List(sites) = self else {
            return None;
        };
        let counts = sites.iter().map(Site::broker_count);
        let counts = Vec::from_iter(counts.filter(|count| *count > 0));
        (counts.len() == 2 && counts.iter().all(|count| *count >= 2)).then_some(4)
    }

    /// Returns the name of the site that has a backup cluster and a mirror, as in `west=mirror`.
    pub fn mirror_site(&self) -> Option<&str> {
        let Sites::List(sites) = self else {
            return None;
        };
        let site = sites.iter().find(|site| site.nodes == [MIRROR])?;
        Some(&site.name)
    }

    /// Names a list without its nodes, as in `east + west`.
    pub fn short_name(&self) -> Option<String> {
        let Sites::List(sites) = self else {
            return None;
        };
        let name = |site: &Site| {
            if site.nodes == [MIRROR] {
                format!("{MIRROR} in {}", site.name)
            } else {
                site.name.clone()
            }
        };
        Some(Vec::from_iter(sites.iter().map(name)).join(" + "))
    }

    /// Returns the site of `node`, which has this `index` among the nodes of its role.
    fn site_of(&self, node: &NodeSpec, index: usize) -> Option<String> {
        match self {
            Sites::Count(count) => {
                let number = index.checked_rem(usize::from(*count))? + 1;
                Some(format!("r{number}"))
            }
            Sites::List(sites) => {
                let named = sites.iter().find(|site| site.nodes.contains(&node.name));
                // A list does not name spares. They go to the sites that have brokers, in turn.
                let with_brokers = sites.iter().filter(|site| site.broker_count() > 0);
                let site = named.or_else(|| with_brokers.cycle().nth(index))?;
                Some(site.name.clone())
            }
        }
    }
}

impl Site {
    fn broker_count(&self) -> usize {
        let nodes = self.nodes.iter();
        nodes.filter_map(|node| BROKER.number(node)).count()
    }

    fn parse(text: &str) -> Result<Site, SitesError> {
        let (name, nodes) = text
            .split_once('=')
            .ok_or_else(|| SitesError::NoNodes(text.to_owned()))?;
        let name = name.trim();
        let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if name.is_empty() || !name.chars().all(is_legal) {
            return Err(SitesError::IllegalName(name.to_owned()));
        }
        if [TargetRole::LEADER_RACK, ClusterView::MINORITY_RACK].contains(&name) {
            return Err(SitesError::ReservedName(name.to_owned()));
        }
        let nodes = Vec::from_iter(nodes.split('+').map(|node| node.trim().to_owned()));
        let is_node = |node: &str| BROKER.number(node).or(CONTROLLER.number(node)).is_some();
        if let Some(unknown) = nodes.iter().find(|node| !is_node(node.as_str()))
            && nodes != [MIRROR]
        {
            return Err(SitesError::UnknownNode(unknown.clone()));
        }
        Ok(Site {
            name: name.to_owned(),
            nodes,
        })
    }
}

impl Role {
    fn name(&self, number: u16) -> String {
        format!("{}{number}", self.prefix)
    }

    fn number(&self, node: &str) -> Option<u16> {
        (1..=self.count_max).find(|number| self.name(*number) == node)
    }

    /// Returns the highest number of this role in `sites`.
    fn count(&self, sites: &[Site]) -> u16 {
        let nodes = sites.iter().flat_map(|site| &site.nodes);
        let numbers = nodes.filter_map(|node| self.number(node));
        numbers.max().unwrap_or(0)
    }
}

/// Checks that `sites` name each node of a cluster exactly once.
fn check_list(sites: &[Site]) -> Result<(), SitesError> {
    let mut names = BTreeSet::new();
    let mut nodes = BTreeSet::new();
    for site in sites {
        if !names.insert(&site.name) {
            return Err(SitesError::RepeatedSite(site.name.clone()));
        }
        for node in &site.nodes {
            if !nodes.insert(node) {
                return Err(SitesError::RepeatedNode(node.clone()));
            }
        }
    }
    for role in [BROKER, CONTROLLER] {
        let mut expected = (1..=role.count(sites)).map(|number| role.name(number));
        if let Some(missing) = expected.find(|node| !nodes.contains(node)) {
            return Err(SitesError::MissingNode(missing));
        }
    }
    match BROKER.count(sites) {
        0 => Err(SitesError::NoBroker),
        _ => Ok(()),
    }
}

impl FromStr for Sites {
    type Err = SitesError;

    fn from_str(text: &str) -> Result<Sites, SitesError> {
        if text.contains('=') {
            let sites: Vec<Site> = text.split(',').map(Site::parse).collect::<Result<_, _>>()?;
            check_list(&sites)?;
            return Ok(Sites::List(sites));
        }
        match text.parse::<u16>() {
            Ok(count @ 1..=SITES_MAX) => Ok(Sites::Count(count)),
            _ => Err(SitesError::Malformed),
        }
    }
}

/// Formats the sites in the syntax of the option.
impl fmt::Display for Sites {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entry = |site: &Site| format!("{}={}", site.name, site.nodes.join("+"));
        match self {
            Sites::Count(count) => write!(f, "{count}"),
            Sites::List(sites) => f.write_str(&Vec::from_iter(sites.iter().map(entry)).join(",")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STRETCH: &str = "east=n1+n2+c1,west=n3+n4+c2,third=c3";

    #[test]
    fn a_list_survives_its_text_and_its_layout() {
        let sites: Sites = STRETCH.parse().unwrap();
        assert_eq!(sites.to_string(), STRETCH);
        assert_eq!(sites.node_counts(), Some((4, 3)));
        let layout = Layout::new(4, 3).in_sites(Some(&sites));
        assert_eq!(Sites::of(&layout), Some(sites));
        assert_eq!(Sites::of(&Layout::new(4, 3)), None);
    }

    #[test]
    fn a_spare_joins_a_site_that_has_brokers() {
        let sites: Sites = STRETCH.parse().unwrap();
        let layout = Layout::new(6, 3).with_spares(2).in_sites(Some(&sites));
        let spares = layout.nodes.iter().filter(|node| node.is_spare);
        let racks = Vec::from_iter(spares.filter_map(|node| node.rack.as_deref()));
        assert_eq!(racks, ["east", "west"]);
        assert_eq!(Sites::of(&layout), Some(sites));
    }

    #[test]
    fn a_short_name_has_the_sites_and_says_which_is_a_mirror() {
        let sites: Sites = "east=n1,west=mirror".parse().unwrap();
        assert_eq!(sites.node_counts(), Some((1, 0)));
        assert_eq!(sites.mirror_site(), Some("west"));
        assert_eq!(sites.short_name().unwrap(), "east + mirror in west");
        assert_eq!(Sites::Count(2).short_name(), None);
    }

    #[test]
    fn an_error_names_the_node_or_the_site() {
        for (text, hint) in [
            ("a=n1+n2,b=n2", "n2 is named twice"),
            ("a=n1,a=n2", "the site a is named twice"),
            ("a=n1,b=n3", "n2 is in no site"),
            ("a=n1+c2", "c1 is in no site"),
            ("a=c1", "no site has a broker"),
            ("a=n1,n2", "`n2` has no nodes"),
            ("a=n01", "`n01` is not a node"),
            ("a=n1+c10", "`c10` is not a node"),
            ("a=n1,b=n2+mirror", "`mirror` is not a node"),
            ("a b=n1", "cannot name a site"),
            ("leader=n1", "choose another name"),
            ("minority=n1", "choose another name"),
            ("0", "from 1 to 50"),
        ] {
            let error = text.parse::<Sites>().unwrap_err().to_string();
            assert!(error.contains(hint), "{text}: {error}");
        }
    }

    #[test]
    fn racks_share_brokers_and_controllers_evenly() {
        let layout = Layout::new(4, 3)
            .with_spares(1)
            .in_sites(Some(&Sites::Count(3)));
        let racks = layout.nodes.iter().filter_map(|node| node.rack.as_deref());
        assert_eq!(
            Vec::from_iter(racks),
            ["r1", "r2", "r3", "r1", "r1", "r2", "r3"]
        );
        let spares = layout.nodes.iter().filter(|node| node.is_spare);
        assert_eq!(Vec::from_iter(spares.map(|node| &node.name)), ["n4"]);
    }

    #[test]
    fn only_nodes_of_different_sites_have_a_link_between_sites() {
        let layout = Layout::new(3, 0).in_sites(Some(&Sites::Count(2)));
        let links = layout.links_between_sites().into_iter();
        let ids = Vec::from_iter(links.map(|(from, to)| (from.id, to.id)));
        assert_eq!(ids, [(1, 2), (2, 1), (2, 3), (3, 2)]);
    }
}
