//! Translates `site-latency` for real and for simulated networks.

use std::time::Duration;

use plimsoll_broker::simulation::{self, Link, LinkImpairment, Plane, Side};
use plimsoll_engine::system::{Layout, NodeSpec};
use plimsoll_nemesis::faults::{NodePair, instance_name};
use plimsoll_nemesis::inject::SiteLatency;
use plimsoll_spec::options::Options;

/// No fault has this id, so nothing heals the delay.
const PERMANENT: u64 = u64::MAX;
const MS: u64 = 1_000_000;
/// The built-in controllers wait this long for a vote. No option changes that.
const ELECTION_TIMEOUT_MS: u64 = 600;
/// A built-in broker waits this fraction of its session timeout for the response to a heartbeat.
const HEARTBEATS_PER_SESSION: u64 = 3;

/// Returns why a simulated stretch cluster cannot start, if a round trip outlasts one of its timers.
pub(crate) fn simulated_obstacle(options: &Options) -> Option<&'static str> {
    let round_trip_ms = 2 * options.site_latency.ms;
    if !options.has_site_latency() || options.mirror_site().is_some() {
        None
    } else if round_trip_ms >= ELECTION_TIMEOUT_MS {
        Some(
            "its controllers wait 600ms for a vote, so the latency must be below 300ms; lower it, or use --system kafka without --simulate",
        )
    } else if round_trip_ms >= options.session_timeout.ms / HEARTBEATS_PER_SESSION {
        Some(
            "its heartbeats time out unless the latency is below a sixth of `broker-session-timeout` (250ms by default); raise that timeout",
        )
    } else {
        None
    }
}

/// Returns the links that a real cluster's switch must delay, if there is a latency.
pub(crate) fn for_switch(options: &Options, layout: &Layout) -> Option<SiteLatency> {
    let links = layout.links_between_sites().into_iter();
    options.has_site_latency().then(|| SiteLatency {
        delay: Duration::from_millis(options.site_latency.ms),
        links: links
            .map(|(from, to)| (from.name.clone(), to.name.clone()))
            .collect(),
    })
}

/// Returns the links between a `primary` and the site of its `backup`, in both directions. The mirror
/// runs in that site, as Kafka's documentation recommends.
pub(crate) fn links_to_backup(primary: &Layout, backup: &Layout) -> Vec<NodePair> {
    let mut links = Vec::new();
    for remote in backup.names().into_iter().chain([instance_name(1)]) {
        for local in primary.names() {
            links.push((local.clone(), remote.clone()));
            links.push((remote.clone(), local));
        }
    }
    links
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
        let planes: &[Plane] = if is_mirror(from) || is_mirror(to) {
            &[Plane::Client]
        } else {
            &[Plane::Replication, Plane::Controller]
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
