//! Draws a [`SiteMap`]. The stylesheet does the layout, so the drawing fits any width.

use maud::{Markup, html};

use super::map::{MappedNode, MappedSite, PARTITIONS_MAX, SiteMap};
use crate::document::Block;

impl SiteMap {
    /// Returns the drawing, for a page that has the [`STYLESHEET`](super::STYLESHEET).
    pub fn drawing(&self) -> Vec<Block> {
        let backup_site = self.mirror.as_ref().map(|mirror| &mirror.backup_site);
        let (backup, own): (Vec<&MappedSite>, Vec<&MappedSite>) =
            (self.sites.iter()).partition(|site| Some(&site.name) == backup_site);
        let figure = html! {
            figure.sites {
                div.site-row {
                    (self.cluster(&own))
                    @if let Some(mirror) = &self.mirror {
                        div.site-link.one-way {
                            span { b { (mirror.name) } span.sr { " copies to" } }
                            span { (self.latency()) }
                        }
                        @for site in &backup { (self.site(site, "backup cluster")) }
                    }
                }
                @if self.partition_count() > 0 {
                    figcaption.legend {
                        span { i.replica.leader {} "leader" }
                        span { i.replica.follower {} "follower" }
                        span { "The numbers are partitions, as placed before the first fault." }
                    }
                }
            }
        };
        vec![Block::Figure(figure), Block::Note(self.omissions())]
    }

    /// All links have the same latency, so more than two sites share one line.
    fn cluster(&self, sites: &[&MappedSite]) -> Markup {
        let tag = self.mirror.as_ref().map_or("", |_| "primary cluster");
        match sites {
            [only] => self.site(only, tag),
            [first, second] => html! {
                (self.site(first, tag))
                div.site-link { span { (self.latency()) } span {} }
                (self.site(second, tag))
            },
            _ => html! {
                div.site-mesh {
                    div.site-row { @for site in sites { div.site-stem { (self.site(site, tag)) } } }
                    p { "Between any two sites: " (self.latency()) }
                }
            },
        }
    }

    fn site(&self, site: &MappedSite, tag: &str) -> Markup {
        let partitions = self.partition_count().min(PARTITIONS_MAX);
        html! {
            div.site {
                p.site-name { b { (site.name) } " " span { (tag) } }
                @for mapped in &site.nodes { (node(mapped, partitions)) }
            }
        }
    }
}

/// Each partition has the same position on every node, so that its replicas line up.
fn node(node: &MappedNode, partitions: u16) -> Markup {
    let has_replicas = !node.leads.is_empty() || !node.follows.is_empty();
    html! {
        div.site-node {
            p {
                b { (node.name) } " "
                @if let Some(service) = &node.service { code { (service) } " " }
                span { (node.role.label()) }
            }
            @if has_replicas {
                div.replicas { @for partition in 0..partitions { (replica(node, partition)) } }
            }
        }
    }
}

fn replica(node: &MappedNode, partition: u16) -> Markup {
    let role = if node.leads.contains(&partition) {
        "leader"
    } else if node.follows.contains(&partition) {
        "follower"
    } else {
        return html! { i.replica {} };
    };
    html! { i.replica.(role) title={ (role) " of partition " (partition) } { (partition) } }
}

#[cfg(test)]
mod tests {
    use maud::Render;

    use super::*;
    use crate::render::markdown_blocks;
    use crate::sites::{MirrorLink, SiteRole};

    /// The first site leads every partition.
    fn map(sites: &[&str], partitions: u16) -> SiteMap {
        let site = |(name, number): (&&str, u16)| {
            let mut node = MappedNode {
                name: format!("n{number}"),
                role: SiteRole::Broker,
                follows: Vec::from_iter(0..partitions),
                ..MappedNode::default()
            };
            if number == 1 {
                node.leads = std::mem::take(&mut node.follows);
            }
            MappedSite {
                name: (*name).to_owned(),
                nodes: vec![node],
            }
        };
        SiteMap {
            sites: sites.iter().zip(1_u16..).map(site).collect(),
            latency_ms: 20,
            ..SiteMap::default()
        }
    }

    fn page(map: &SiteMap) -> String {
        map.drawing()
            .iter()
            .map(|drawing| drawing.render().into_string())
            .collect()
    }

    #[test]
    fn any_number_of_sites_is_drawn_with_its_replicas_and_its_latency() {
        for count in 1..=5 {
            let page = page(&map(&["a", "b", "c", "d", "<e>"][..count], 2));
            assert_eq!(page.matches("leader of partition").count(), 2);
            assert_eq!(
                page.matches("follower of partition").count(),
                2 * (count - 1)
            );
            assert_eq!(page.contains("20 ms one way"), count > 1);
            assert!(!page.contains("<e>") && !page.contains("one-way"), "{page}");
        }
    }

    #[test]
    fn a_mirror_points_from_the_primary_to_the_backup() {
        let mut map = map(&["west", "east"], 1);
        map.mirror = Some(MirrorLink {
            name: "mm2".to_owned(),
            backup_site: "west".to_owned(),
            is_two_way: false,
        });
        let page = page(&map);
        let order =
            ["east", "primary", "mm2", "west", "backup"].map(|name| page.find(name).unwrap());
        assert!(order.is_sorted(), "{page}");
        assert!(markdown_blocks(&map.listing()).contains("to which mm2 copies"));
    }

    #[test]
    fn the_direction_of_a_mirror_names_the_services_of_the_brokers() {
        let mut map = map(&["west", "east"], 1);
        map.mirror = Some(MirrorLink {
            name: "mm2".to_owned(),
            backup_site: "west".to_owned(),
            is_two_way: true,
        });
        for (site, service) in map.sites.iter_mut().zip(["lyon", "oslo"]) {
            for node in &mut site.nodes {
                (node.service, node.role) = (Some(service.to_owned()), SiteRole::Broker);
            }
        }
        let note = map.mirror_direction_note();
        assert!(
            note.contains("mm2 copies from oslo to lyon. It also"),
            "{note}"
        );
    }

    #[test]
    fn only_a_mirror_without_latency_has_a_caveat() {
        for (is_mirror, latency_ms, has_caveat) in
            [(true, 0, true), (true, 20, false), (false, 0, false)]
        {
            let mut map = map(&["east", "west"], 1);
            map.latency_ms = latency_ms;
            map.mirror = is_mirror.then(|| MirrorLink {
                name: "mm2".to_owned(),
                backup_site: "west".to_owned(),
                is_two_way: false,
            });
            assert_eq!(map.mirror_caveat().contains("no latency"), has_caveat);
        }
    }

    #[test]
    fn a_site_with_half_of_the_controllers_holds_the_quorum() {
        let mut map = map(&["a", "b", "c"], 1);
        assert!(map.quorum_sites().is_empty());
        for (site, expected) in [&["a"][..], &["a", "b"][..], &[][..]]
            .into_iter()
            .enumerate()
        {
            map.sites[site].nodes[0].role = SiteRole::Combined;
            assert_eq!(map.quorum_sites(), expected);
        }
    }

    #[test]
    fn both_forms_say_what_they_leave_out() {
        let mut map = map(&["east"], 40);
        map.unplaced = vec!["c1".to_owned()];
        for text in [page(&map), markdown_blocks(&map.listing())] {
            assert!(text.contains("12 of 40 partitions are shown. In no site: c1."));
            assert!(text.contains("11") && !text.contains("13"), "{text}");
        }
    }
}
