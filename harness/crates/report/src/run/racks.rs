//! Says which racks a run with rack faults never hit, and what `client.rack` did.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::FollowerReads;

use super::context::Context;
use crate::document::{Block, Section};
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::and_list;

/// Builds the section, which is empty unless a kind of random rack fault missed a rack.
pub(super) fn section(context: &Context<'_>) -> Section {
    let mut hit: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let faults = context.events.faults.iter();
    for fault in faults.filter(|fault| fault.injection.role == "rack") {
        let targets = fault.targets.iter().map(String::as_str);
        hit.entry(&fault.fault).or_default().extend(targets);
    }
    let placement = context.meta.setup().racks;
    let lines = hit.iter().filter_map(|(fault, nodes)| {
        let missed = Some(missed(&placement, nodes)).filter(|racks| !racks.is_empty())?;
        Some(format!("{fault} never hit {}", and_list(&missed)).into())
    });
    Section::new("Untested racks", vec![Block::List(lines.collect())])
}

/// Returns the racks without a node in `hit`. `placement` has the rack of each node.
fn missed<'p>(placement: &'p BTreeMap<String, String>, hit: &BTreeSet<&str>) -> Vec<&'p str> {
    let mut racks = BTreeSet::from_iter(placement.values().map(String::as_str));
    for rack in hit.iter().filter_map(|node| placement.get(*node)) {
        racks.remove(rack.as_str());
    }
    racks.into_iter().collect()
}

/// Builds the section that says which replicas served the consumers with `client.rack`.
pub(super) fn follower_reads(context: &Context<'_>) -> Section {
    let all = context.events.all::<FollowerReads>();
    let blocks = all.map(|(_, reads)| Block::Paragraph(describe(reads, context.is_pipeline())));
    Section::new("Follower reads", blocks.collect())
}

/// Says how many reads followers served. `is_lower_bound` means that the count may omit the reads
/// of a client library around a leader change.
fn describe(observed: FollowerReads, is_lower_bound: bool) -> String {
    let reads = counted(observed.reads, "read");
    let bound = if is_lower_bound { "at least " } else { "" };
    match (observed.reads, observed.from_followers) {
        (0, _) => "No consumer with client.rack read a record.".to_owned(),
        (_, 0) => format!(
            "No follower was seen to serve any of the {reads} with client.rack. A follower does so only if it is \
             in that rack, the leader is not, and the brokers have replica.selector.class."
        ),
        (_, served) => format!(
            "Followers served {bound}{} of the {reads} with client.rack.",
            count(served)
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rack_is_missed_if_none_of_its_nodes_was_hit() {
        let placement = [("n1", "r1"), ("n2", "r2"), ("n3", "r1")];
        let placement = &placement
            .map(|(node, rack)| (node.into(), rack.into()))
            .into();
        assert_eq!(missed(placement, &["n2"].into()), ["r1"]);
        assert!(missed(placement, &["n2", "n3"].into()).is_empty());
    }

    #[test]
    fn a_rack_without_effect_is_reported_with_its_possible_causes() {
        let text = |from_followers| {
            let observed = FollowerReads {
                reads: 90,
                from_followers,
            };
            describe(observed, false)
        };
        assert!(text(0).contains("replica.selector.class"));
        assert_eq!(
            text(60),
            "Followers served 60 of the 90 reads with client.rack."
        );
    }
}
