//! Audits of imaginary clusters that span sites.

use plimsoll_checkers::{LostSite, SideAvailability, SiteWrites, Validity};
use plimsoll_engine::system::{Site, Sites};
use plimsoll_report::sites::{MappedNode, MappedSite, SiteMap, SiteRole};
use plimsoll_run::{FinishedRun, RunResult};

use super::controllers;
use super::facts::{SiteFacts, SiteNode};
use super::replicas::Replicas;
use crate::change::Change::{
    self, MinInsync, MinInsyncOverSites, ReplicationFactor, SpreadControllers,
};
use crate::change::TRADE_OFF;
use crate::result::AuditResult;
use crate::run_key::RunKey;
use crate::tests::{audit, manifest, recommendation};
use plimsoll_driver::sample_run::run;

const TWO_SITES: &str = "a=n1+n2+c1+c2,b=n3+n4+c3";
const WITH_TIEBREAKER: &str = "a=n1+n2+c1,b=n3+n4+c3,third=c2";
const TWO_ZONES: &str = "a=n1+n2,b=n3";
const TWO_LARGE_SITES: &str = "a=n1+n2+n3,b=n4+n5+n6";
const THREE_SITES: &str = "a=n1+n2,b=n3+n4,c=n5+n6";

/// Returns a valid run in `sites`, whose replicas were not observed.
fn cluster(sites: &str, replication_factor: u16, min_insync: u16) -> FinishedRun {
    let (Ok(Sites::List(list)), RunResult::Finished(mut run)) =
        (sites.parse::<Sites>(), run(|_| {}))
    else {
        panic!("invalid sites: {sites}");
    };
    let is_dedicated = |name: &String| name.starts_with('c');
    let has_dedicated = list.iter().flat_map(|site| &site.nodes).any(is_dedicated);
    let node = |name: &String| MappedNode {
        name: name.clone(),
        role: match (is_dedicated(name), has_dedicated) {
            (true, _) => SiteRole::Controller,
            (false, true) => SiteRole::Broker,
            (false, false) => SiteRole::Combined,
        },
        ..MappedNode::default()
    };
    let site = |site: &Site| MappedSite {
        name: site.name.clone(),
        nodes: site.nodes.iter().map(node).collect(),
    };
    run.site_map = Some(SiteMap {
        sites: list.iter().map(site).collect(),
        ..SiteMap::default()
    });
    run.facts.site_count = list.len();
    (run.facts.replication_factor, run.facts.min_insync) = (replication_factor, min_insync);
    *run
}

fn nodes(sites: &str) -> Vec<SiteNode> {
    SiteFacts::of(&cluster(sites, 1, 1)).unwrap().nodes
}

fn compose_nodes(sites: &str) -> Vec<SiteNode> {
    let mut nodes = nodes(sites);
    for node in &mut nodes {
        node.service = Some(format!("kafka-{}", node.name));
    }
    nodes
}

fn replicas(run: &FinishedRun) -> Replicas {
    Replicas::new(&run.facts, &SiteFacts::of(run).unwrap())
}

/// Edits `run` as a cluster with two equal sites of brokers would behave in `run`.
fn simulate(key: &RunKey, run: &mut FinishedRun) {
    let mut has_quorum = controllers::are_spread(&SiteFacts::of(run).unwrap().nodes);
    let facts = &mut run.facts;
    for change in &key.changes {
        match *change {
            ReplicationFactor(count) => facts.replication_factor = count,
            MinInsync(count) | MinInsyncOverSites(count) => facts.min_insync = count,
            SpreadControllers => has_quorum = true,
            _ => {}
        }
    }
    let (factor, min_insync) = (facts.replication_factor, facts.min_insync);
    let has_replicas = factor / 2 >= min_insync;
    let stops = match key.incident.as_str() {
        "rack-outage" => !has_replicas || !has_quorum,
        "link-cut" => {
            run.sites.sides = vec![SideAvailability {
                cut_site: "a".to_owned(),
                sites: Vec::new(),
                writes: None,
            }];
            !has_replicas
        }
        "site-destroyed" => {
            run.totals.lost_acked = Some(u64::from(factor.div_ceil(2) >= min_insync));
            run.sites.destroyed_sites = vec![LostSite {
                site: "b".to_owned(),
                writes: None,
            }];
            false
        }
        "lagging-followers" => {
            run.totals.lost_acked = Some(u64::from(min_insync == 1));
            false
        }
        _ => false,
    };
    run.scenario.writes_stalled_ms = stops.then_some(78_000);
    run.scenario.stalled_rack = stops.then(|| "a".to_owned());
}

fn audit_of(cluster: &FinishedRun, incidents: &[&str]) -> AuditResult {
    audit(&manifest(incidents), |key| {
        run(|run| {
            run.clone_from(cluster);
            simulate(key, run);
        })
    })
}

#[test]
fn the_minimum_exceeds_any_one_site_and_is_optional_unless_the_others_reach_it() {
    let (more, optional) = (ReplicationFactor(4), MinInsyncOverSites(3));
    let cases: [(&str, u16, u16, &[Change]); 5] = [
        (TWO_SITES, 4, 2, &[optional]),
        (TWO_SITES, 3, 2, &[more, optional]),
        (TWO_ZONES, 3, 2, &[]),
        (THREE_SITES, 3, 1, &[MinInsync(2)]),
        (THREE_SITES, 4, 2, &[ReplicationFactor(5), MinInsync(3)]),
    ];
    for (sites, factor, min_insync, expected) in cases {
        let changes = replicas(&cluster(sites, factor, min_insync)).against_loss();
        assert_eq!(changes.unwrap_or_default(), expected, "{sites} {factor}");
    }
}

#[test]
fn a_fix_for_stopped_writes_never_lets_a_site_begin_to_acknowledge_alone() {
    for (sites, factor, min_insync, expected) in [
        (TWO_SITES, 3, 2, Some(ReplicationFactor(4))),
        (TWO_SITES, 4, 3, None),
        (TWO_LARGE_SITES, 4, 3, None),
        (TWO_ZONES, 3, 2, None),
        (THREE_SITES, 1, 1, Some(ReplicationFactor(3))),
        (THREE_SITES, 3, 3, Some(MinInsync(2))),
    ] {
        let change = replicas(&cluster(sites, factor, min_insync)).against_stop();
        assert_eq!(change, expected, "{sites} {factor} {min_insync}");
    }
}

#[test]
fn the_observed_replicas_count_if_kafka_did_not_spread_them() {
    for (partition, is_enough) in [(1, false), (0, true)] {
        let mut cluster = cluster(THREE_SITES, 3, 2);
        let nodes = &mut cluster.site_map.as_mut().unwrap().sites[0].nodes;
        nodes[0].leads.push(0);
        nodes[1].follows.push(partition);
        assert_eq!(replicas(&cluster).is_one_site_enough(), is_enough);
    }
}

#[test]
fn the_new_sites_keep_the_brokers_and_give_no_site_half_of_the_controllers() {
    for (sites, expected) in [
        (TWO_SITES, Some(WITH_TIEBREAKER)),
        (TWO_ZONES, Some("a=n1+n2+c1,b=n3+c2,third=c3")),
        ("a=n1+c1,b=n2,c=n3", Some("a=n1+c1,b=n2+c2,c=n3+c3")),
        ("a=n1,third=n2", Some("a=n1+c1,third=n2+c2,third-site=c3")),
        (
            "a=n1+c1+c2+c3,b=n2+c4+c5",
            Some("a=n1+c1+c2,b=n2+c4+c5,third=c3"),
        ),
        ("a=n1,west=n2", Some("a=n1+c1,west=n2+c2,third=c3")),
        ("a=n1+n2+n3", None),
    ] {
        let found = controllers::sites_option(&nodes(sites)).map(|sites| sites.to_string());
        assert_eq!(found.as_deref(), expected, "{sites}");
    }
}

#[test]
fn a_label_moves_only_a_dedicated_controller() {
    assert_eq!(
        controllers::compose_override(&compose_nodes(TWO_SITES)).unwrap(),
        "services:\n  kafka-c2:\n    labels:\n      plimsoll.rack: \"third\"\n"
    );
    let combined = compose_nodes(TWO_ZONES);
    assert!(!controllers::can_rerun(&combined));
    assert_eq!(
        controllers::recommendation(&combined),
        "There is no quorum without site a, which has 2 of 3 controllers (kafka-n1 and kafka-n2). \
         Move kafka-n2 from a to a third site, so that no site has half of the controllers."
    );
}

#[test]
fn a_cut_between_two_sites_stops_the_quorum_only_if_each_has_half() {
    for (sites, by_loss, by_cut) in [
        (TWO_SITES, true, false),
        (TWO_LARGE_SITES, true, true),
        (WITH_TIEBREAKER, false, false),
    ] {
        let found = [false, true].map(|is_cut| controllers::can_lose_quorum(&nodes(sites), is_cut));
        assert_eq!(found, [by_loss, by_cut], "{sites}");
    }
}

#[test]
fn changes_that_only_help_together_are_rerun_together() {
    let result = audit_of(&cluster(TWO_SITES, 3, 2), &["rack-outage", "link-cut"]);
    let outage = recommendation(&result, 0);
    assert!(outage.verified && outage.attempts.len() == 1);
    assert_eq!(outage.changes, [ReplicationFactor(4), SpreadControllers]);
    assert!(outage.placement.as_ref().unwrap().contains(WITH_TIEBREAKER));
    assert_eq!(recommendation(&result, 1).changes, [ReplicationFactor(4)]);
    assert_eq!(result.changes, [ReplicationFactor(4)]);
}

#[test]
fn neither_side_of_the_trade_off_is_in_the_recommended_files() {
    let incidents = ["rack-outage", "link-cut", "site-destroyed"];
    let available = audit_of(&cluster(WITH_TIEBREAKER, 4, 2), &incidents);
    assert_eq!(available.costly_changes, [MinInsyncOverSites(3)]);
    assert!(available.changes.is_empty() && available.new_cluster.is_none());

    let safe = audit_of(&cluster(WITH_TIEBREAKER, 4, 3), &incidents);
    assert!(safe.changes.is_empty() && safe.costly_changes.is_empty());
    for index in [0, 1] {
        let text = recommendation(&safe, index).text.as_ref().unwrap();
        assert!(text.ends_with(TRADE_OFF), "{text}");
    }
}

#[test]
fn a_recommendation_that_breaks_a_survived_site_incident_is_not_verified() {
    for (factor, is_verified) in [(3, false), (4, true)] {
        let cluster = cluster(WITH_TIEBREAKER, factor, 1);
        let result = audit_of(&cluster, &["rack-outage", "lagging-followers"]);
        assert_eq!(result.changes, [MinInsync(2)]);
        let combined = result.new_cluster.unwrap();
        assert_eq!(combined.verified, is_verified);
        assert!(
            combined.detail.contains("rack-outage"),
            "{}",
            combined.detail
        );
    }
}

#[test]
fn an_untested_site_gets_the_recommendation_on_controllers_only_if_they_are_the_reason() {
    for (sites, has_recommendation) in [(TWO_LARGE_SITES, true), (TWO_SITES, false)] {
        let result = audit(&manifest(&["site-destroyed"]), |_| {
            run(|run| {
                *run = cluster(sites, 4, 2);
                run.valid = Some(Validity::Unknown);
            })
        });
        let recommendation = result.incidents[0].recommendation.as_ref();
        assert_eq!(recommendation.is_some(), has_recommendation, "{sites}");
    }
}

#[test]
fn a_move_that_does_not_fix_the_incident_has_no_value_to_paste() {
    let result = audit_of(&cluster(TWO_ZONES, 3, 2), &["rack-outage"]);
    let text = recommendation(&result, 0).text.as_ref().unwrap();
    assert!(text.contains("not enough"), "{text}");
    assert!(!text.contains("--set"), "{text}");
}

#[test]
fn writes_are_said_to_continue_without_a_quorum_only_if_they_resumed() {
    let writes = |resumed_ms| SiteWrites {
        fault_ms: 20_000,
        attempted: 9,
        acked: 1,
        resumed_ms,
    };
    for (writes, has_continued) in [
        (Some(writes(Some(50))), true),
        (Some(writes(None)), false),
        (None, false),
    ] {
        let result = audit(&manifest(&["rack-outage"]), |_| {
            run(|measured| {
                *measured = cluster(TWO_SITES, 4, 2);
                let site = "a".to_owned();
                measured.sites.down_sites = vec![LostSite { site, writes }];
            })
        });
        let summary = &result.incidents[0].summary;
        let reason = summary.reasons();
        assert_eq!(summary.valid, Some(Validity::Unknown));
        assert!(summary.untested_site.is_some() && reason.contains("no quorum without site a"));
        assert_eq!(
            reason.contains("writes continued"),
            has_continued,
            "{reason}"
        );
    }
}
