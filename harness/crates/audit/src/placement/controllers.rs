//! Finds the sites that the controller quorum depends on, and moves controllers until there is none.

use std::collections::BTreeSet;

use plimsoll_console::text::{and_list, join};
use plimsoll_engine::system::{Site, Sites};

use super::facts::SiteNode;

/// Returns whether no site has half of the controllers.
pub(crate) fn are_spread(nodes: &[SiteNode]) -> bool {
    critical_sites(nodes).is_empty()
}

/// Returns whether the controllers lose their quorum when some site is lost, or if `is_cut`, when
/// it is cut off.
pub(crate) fn can_lose_quorum(nodes: &[SiteNode], is_cut: bool) -> bool {
    // One side of a cut between two sites keeps the quorum, unless each has half.
    let keeps_quorum = is_cut && site_names(nodes).len() == 2 && critical_sites(nodes).len() == 1;
    !are_spread(nodes) && !keeps_quorum
}

/// Returns a recommendation if losing any one site that has brokers would also lose the controller
/// quorum.
pub(crate) fn recommendation_if_no_site_can_be_lost(nodes: &[SiteNode]) -> Option<String> {
    let critical = critical_sites(nodes);
    let mut brokers = nodes.iter().filter(|node| node.is_broker);
    brokers
        .all(|node| critical.contains(&node.site))
        .then(|| recommendation(nodes))
}

/// Names the sites that the quorum depends on, and says how to change that.
pub(crate) fn recommendation(nodes: &[SiteNode]) -> String {
    format!("{} {}", causes(nodes), instructions(nodes))
}

/// Returns the recommendation for an incident that has another cause too. It has no value to paste, because
/// that layout would still fail.
pub(crate) fn partial_recommendation(nodes: &[SiteNode]) -> String {
    format!(
        "{} Spreading the controllers over three sites is necessary, but not enough.",
        causes(nodes)
    )
}

fn causes(nodes: &[SiteNode]) -> String {
    let describe = |site: &String| {
        let names = Vec::from_iter(in_site(nodes, site).into_iter().map(display_name));
        format!(
            "There is no quorum without site {site}, which has {} of {} controllers ({}).",
            names.len(),
            count(nodes),
            and_list(&names)
        )
    };
    join(critical_sites(nodes).iter().map(describe), " ")
}

/// Says how to spread the controllers.
pub(crate) fn instructions(nodes: &[SiteNode]) -> String {
    let describe = |(node, site): &(&SiteNode, String)| {
        let target = if site_names(nodes).contains(site) {
            site.as_str()
        } else {
            "a third site"
        };
        format!("{} from {} to {target}", display_name(node), node.site)
    };
    let action = match (sites_option(nodes), moves(nodes)) {
        (Some(sites), _) => format!("Use --set sites={sites}"),
        (None, Some(moves)) => {
            let moves = Vec::from_iter(moves.iter().map(describe));
            format!("Move {}", and_list(&moves))
        }
        (None, None) => "Run three or five controllers in three sites".to_owned(),
    };
    format!("{action}, so that no site has half of the controllers.")
}

/// Returns whether an incident can be rerun with spread controllers.
pub(crate) fn can_rerun(nodes: &[SiteNode]) -> bool {
    sites_option(nodes).is_some() || compose_override(nodes).is_some()
}

/// Returns the `sites` with spread controllers, unless a compose file decides the nodes. The brokers
/// stay where they are, so the controllers become dedicated ones if necessary.
pub(crate) fn sites_option(nodes: &[SiteNode]) -> Option<Sites> {
    if nodes.iter().any(|node| node.service.is_some()) {
        return None;
    }
    let are_dedicated = !nodes
        .iter()
        .any(|node| node.is_broker && node.is_controller);
    let kept = if are_dedicated { spread(nodes) } else { None };
    let moved = kept.or_else(|| spread(&with_three_controllers(nodes)))?;
    let mut names = Vec::from_iter(site_names(&moved));
    // A new site comes last.
    names.sort_by_key(|name| nodes.iter().all(|node| node.site != *name));
    let sites = names.into_iter().map(|name| {
        let members = moved.iter().filter(|node| node.site == name);
        let nodes = Vec::from_iter(members.map(|node| node.name.clone()));
        Site { name, nodes }
    });
    Some(Sites::List(sites.collect()))
}

/// Returns a compose file that assigns dedicated controllers to other sites. A label cannot move a
/// broker, because Kafka places replicas by `broker.rack`.
pub(crate) fn compose_override(nodes: &[SiteNode]) -> Option<String> {
    let mut file = "services:\n".to_owned();
    for (node, site) in moves(nodes)? {
        if node.is_broker {
            return None;
        }
        let service = node.service.as_ref()?;
        file += &format!("  {service}:\n    labels:\n      plimsoll.rack: {site:?}\n");
    }
    Some(file)
}

/// Returns each controller that has to move, with its new site.
fn moves(nodes: &[SiteNode]) -> Option<Vec<(&SiteNode, String)>> {
    let pairs = nodes.iter().zip(spread(nodes)?);
    let moved = pairs.filter(|(old, new)| old.site != new.site);
    Some(moved.map(|(old, new)| (old, new.site)).collect())
}

/// Moves as few controllers as possible. Returns `None` if three sites, or the existing ones if there
/// are more, cannot hold this number of controllers without one having half.
fn spread(nodes: &[SiteNode]) -> Option<Vec<SiteNode>> {
    let mut sites = site_names(nodes);
    if sites.len() == 2 {
        let mut third = "third".to_owned();
        while sites.contains(&third) {
            third += "-site";
        }
        sites.insert(third);
    }
    let mut nodes = nodes.to_vec();
    while let Some(source) = critical_sites(&nodes).pop() {
        let target = sites
            .iter()
            .min_by_key(|site| in_site(&nodes, site).len())?;
        if 2 * (in_site(&nodes, target).len() + 1) >= count(&nodes) {
            return None;
        }
        let mut controllers = nodes.iter_mut().filter(|node| node.is_controller);
        let node = controllers.rfind(|node| node.site == source)?;
        node.site.clone_from(target);
    }
    Some(nodes)
}

/// Replaces the controllers with three dedicated ones in the existing sites.
fn with_three_controllers(nodes: &[SiteNode]) -> Vec<SiteNode> {
    let brokers = nodes
        .iter()
        .filter(|node| node.is_broker)
        .map(|node| SiteNode {
            is_controller: false,
            ..node.clone()
        });
    let sites = site_names(nodes);
    let numbered = (1..=3).zip(sites.iter().cycle());
    let controllers = numbered.map(|(number, site)| SiteNode {
        name: format!("c{number}"),
        site: site.clone(),
        is_broker: false,
        is_controller: true,
        service: None,
    });
    brokers.chain(controllers).collect()
}

/// Returns the sites that have at least half of the controllers.
fn critical_sites(nodes: &[SiteNode]) -> Vec<String> {
    let is_critical = |site: &String| 2 * in_site(nodes, site).len() >= count(nodes).max(1);
    site_names(nodes).into_iter().filter(is_critical).collect()
}

fn site_names(nodes: &[SiteNode]) -> BTreeSet<String> {
    nodes.iter().map(|node| node.site.clone()).collect()
}

fn in_site<'a>(nodes: &'a [SiteNode], site: &str) -> Vec<&'a SiteNode> {
    let controllers = nodes.iter().filter(|node| node.is_controller);
    controllers.filter(|node| node.site == site).collect()
}

fn count(nodes: &[SiteNode]) -> usize {
    nodes.iter().filter(|node| node.is_controller).count()
}

/// The user knows the nodes of a compose cluster by their services.
fn display_name(node: &SiteNode) -> &str {
    node.service.as_ref().unwrap_or(&node.name)
}
