//! Versioned values and conflict resolution for leaderless replication.
//!
//! Causality is tracked with dotted version vectors (Preguiça et al., 2010).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::core::bugs::{Bug, Bugs};
use crate::core::ids::NodeId;
use crate::core::metadata::ConflictResolution;

/// The unique ID of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Dot {
    /// The coordinator.
    pub node: NodeId,
    /// The coordinator's write counter.
    pub count: u64,
}

/// A causal context: the highest write counter observed from each coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CausalContext(BTreeMap<NodeId, u64>);

impl CausalContext {
    /// Returns `true` if the context includes `dot`.
    #[must_use]
    pub fn covers(&self, dot: Dot) -> bool {
        self.0.get(&dot.node).is_some_and(|seen| dot.count <= *seen)
    }

    fn add(&mut self, dot: Dot) {
        let seen = self.0.entry(dot.node).or_default();
        *seen = dot.count.max(*seen);
    }

    /// Returns the context that covers `versions` and everything they supersede.
    #[must_use]
    pub(crate) fn covering(versions: &[Version]) -> Self {
        let mut context = Self::default();
        for version in versions {
            let before = version.context.0.iter();
            before.for_each(|(&node, &count)| context.add(Dot { node, count }));
            context.add(version.dot);
        }
        context
    }

    /// Formats the context for clients, for example `1:17,2:9`.
    #[must_use]
    pub fn to_text(&self) -> String {
        let each = self.0.iter().map(|(node, count)| format!("{node}:{count}"));
        each.collect::<Vec<_>>().join(",")
    }

    /// Parses the output of [`Self::to_text`]. Returns `None` if `text` is malformed.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let each = text.split(',').filter(|part| !part.is_empty());
        let pairs = each.map(|part| {
            let (node, count) = part.split_once(':')?;
            Some((node.parse().ok()?, count.parse().ok()?))
        });
        pairs.collect::<Option<_>>().map(Self)
    }
}

/// A value with its causal metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    /// The value.
    pub value: String,
    /// The ID of the write.
    pub dot: Dot,
    /// The writes that this version supersedes.
    pub context: CausalContext,
    /// The write time in microseconds since the Unix epoch, raised if necessary to exceed every
    /// timestamp that the coordinator had observed.
    pub time_us: i64,
}

/// Merges `incoming` into `local` and drops superseded versions. Returns `true` on any change.
///
/// The result does not depend on the order in which versions arrive.
pub fn merge(
    rule: ConflictResolution,
    bugs: &Bugs,
    local: &mut Vec<Version>,
    incoming: &[Version],
) -> bool {
    let before: Vec<Dot> = local.iter().map(|version| version.dot).collect();
    for version in incoming {
        if !local.iter().any(|known| known.dot == version.dot) {
            local.push(version.clone());
        }
    }
    match rule {
        ConflictResolution::VectorClock => keep_uncovered(local),
        ConflictResolution::LastWriteWins => keep_latest(local, bugs),
    }
    local.sort_unstable_by_key(|version| version.dot);
    !local.iter().map(|version| version.dot).eq(before)
}

fn keep_uncovered(local: &mut Vec<Version>) {
    let is_covered = |dot: Dot| {
        let mut others = local.iter().filter(|other| other.dot != dot);
        others.any(|other| other.context.covers(dot))
    };
    let covered: Vec<bool> = local
        .iter()
        .map(|version| is_covered(version.dot))
        .collect();
    let mut covered = covered.into_iter();
    local.retain(|_| !covered.next().unwrap_or(false));
}

/// Keeps only the latest version. Ties are broken by dot, so all replicas agree.
fn keep_latest(local: &mut Vec<Version>, bugs: &Bugs) {
    let latest = if bugs.has(Bug::LwwWallClock) {
        // Ties go to the first arrival, which can differ between replicas.
        local.iter().rev().max_by_key(|version| version.time_us)
    } else {
        local
            .iter()
            .max_by_key(|version| (version.time_us, version.dot))
    };
    if let Some(latest) = latest.cloned() {
        *local = vec![latest];
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn version(node: NodeId, count: u64, observed: &[Version]) -> Version {
        Version {
            value: format!("{node}:{count}"),
            dot: Dot { node, count },
            context: CausalContext::covering(observed),
            time_us: i64::try_from(count).unwrap(),
        }
    }

    fn merged(rule: ConflictResolution, all: &[Version]) -> Vec<Version> {
        let mut local = Vec::new();
        for version in all {
            merge(
                rule,
                &Bugs::default(),
                &mut local,
                std::slice::from_ref(version),
            );
        }
        local
    }

    #[test]
    fn concurrent_writes_are_siblings_until_superseded() {
        let first = version(1, 1, &[]);
        let (left, right) = (
            version(1, 2, std::slice::from_ref(&first)),
            version(2, 1, std::slice::from_ref(&first)),
        );
        let both = merged(
            ConflictResolution::VectorClock,
            &[first, left.clone(), right.clone()],
        );
        assert_eq!(both, [left, right]);
        let last = version(3, 1, &both);
        let all = [both, vec![last.clone()]].concat();
        assert_eq!(merged(ConflictResolution::VectorClock, &all), [last]);
    }

    #[test]
    fn context_round_trips_through_text() {
        let context = CausalContext::covering(&[version(1, 7, &[]), version(2, 3, &[])]);
        assert_eq!(CausalContext::parse(&context.to_text()), Some(context));
        assert_eq!(CausalContext::parse(""), Some(CausalContext::default()));
        assert_eq!(CausalContext::parse("1:x"), None);
    }

    proptest! {
        #[test]
        fn merge_is_order_independent(
            seen in proptest::collection::vec((1..4_i32, any::<u8>()), 1..12),
            order in any::<u64>(),
            by_clock in any::<bool>(),
        ) {
            let rule = if by_clock {
                ConflictResolution::LastWriteWins
            } else {
                ConflictResolution::VectorClock
            };
            let mut all: Vec<Version> = Vec::new();
            for ((node, mask), count) in seen.into_iter().zip(1..) {
                // Each writer first reads the full sibling set of some replica.
                let known = usize::from(mask) % (all.len() + 1);
                let read = merged(rule, &all[..known]);
                all.push(version(node, count, &read));
            }
            let forward = merged(rule, &all);
            let turn = usize::try_from(order % all.len() as u64).unwrap();
            all.rotate_left(turn);
            all.reverse();
            prop_assert_eq!(merged(rule, &all), forward);
        }
    }
}
