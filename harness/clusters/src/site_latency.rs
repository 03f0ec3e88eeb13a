//! Translates `site-latency` for real and for simulated networks.

use std::time::Duration;

use plimsoll_broker::simulation::{self, Link, LinkImpairment, Plane, Side};
use plimsoll_engine::system::{Layout, NodeSpec};
use plimsoll_nemesis::inject::SiteLatency;
use plimsoll_spec::options::Options;

/// No fault has this id, so nothing heals the delay.
const PERMANENT: u64 = u64::MAX;
const MS: u64 = 1_000_000;

/// Returns the links that a real cluster's switch must delay, if there is a latency.
pub fn for_switch(options: &Options, layout: &Layout) -> Option<SiteLatency> {
    let links = layout.links_between_sites().into_iter();
    options.has_site_latency().then(|| SiteLatency {
        delay: Duration::from_millis(options.site_latency.ms),
        links: links
            .map(|(from, to)| (from.name.clone(), to.name.clone()))
            .collect(),
    })
}

/// Delays the links between the sites of a simulated `cluster`, if there is a latency.
pub fn simulate(options: &Options, layout: &Layout, cluster: &mut simulation::Cluster) {
    if !options.has_site_latency() {
        return;
    }
    let is_mirror = |machine: &NodeSpec| !machine.is_broker && !machine.is_controller;
    let mut links = Vec::new();
    for (from, to) in layout.links_between_sites() {
        // Between two nodes, the client plane carries only the requests of pinned clients.
        let planes: &[Plane] = match is_mirror(from) || is_mirror(to) {
            true => &[Plane::Client],
            false => &[Plane::Replication, Plane::Controller],
        };
        let (from, to) = (Side::Node(from.id), Side::Node(to.id));
        links.extend(planes.iter().map(|&plane| Link { from, to, plane }));
    }
    let delay = LinkImpairment::Delay {
        mean_ns: options.site_latency.ms * MS,
        jitter_ns: 0,
    };
    cluster.impair(PERMANENT, links, delay);
}
