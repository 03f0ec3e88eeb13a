//! Says which racks a run with rack faults never hit.

use std::collections::{BTreeMap, BTreeSet};

use super::context::Context;
use crate::document::{Block, Section};
use crate::text::and_list;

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
}
