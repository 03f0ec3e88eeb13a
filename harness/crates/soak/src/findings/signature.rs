//! Names the violations of a run, and says which names can belong to one bug.
//!
//! A signature is `ANOMALY.WORKLOAD.CAUSE`, as in `duplicate.log.same-sequence`. The name of the
//! client library follows unless the library is cleared. So does the worst damage to storage in the run,
//! unless the client is at fault: most systems have known weaknesses under storage faults, and those
//! must not hide a bug that needs none.
//!
//! A violation that only `--strict` forbids never has the signature of another violation, or else
//! accepting it would accept a bug. It keeps the signature that it has without `--strict`, and has the
//! anomaly `strict-loss` if it has none.

use std::fmt;

use plimsoll_checkers::{Anomaly, CauseKind, Component, Property};
use plimsoll_console::text::{and_list, join, text_if};
use plimsoll_systems::client_library::Library;

/// Stands in for a cause that was not observed.
const UNCLASSIFIED: &str = "unclassified";
/// Stands in for a library that has no bundled adapter.
pub(super) const OTHER_LIBRARY: &str = "exec";
/// The workload that a title does not mention.
const USUAL_WORKLOAD: &str = "log";
/// The anomaly, the workload and the cause.
const REQUIRED_PARTS: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signature {
    pub anomaly: Anomaly,
    pub workload: String,
    pub cause: Option<CauseKind>,
    /// It decides which of the next two are present.
    pub component: Component,
    pub library: Option<&'static str>,
    pub damage: Option<&'static str>,
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let anomaly = self.anomaly.name().replace(['.', ' '], "-");
        let cause_kind = self.cause.map_or(UNCLASSIFIED, CauseKind::name);
        write!(f, "{anomaly}.{}.{cause_kind}", self.workload)?;
        let damage = self.damage.filter(|damage| *damage != cause_kind);
        for part in self.library.into_iter().chain(damage) {
            write!(f, ".{part}")?;
        }
        Ok(())
    }
}

pub(super) fn anomaly(signature: &str) -> Anomaly {
    Anomaly::named(signature.split('.').next().unwrap_or(signature))
}

/// Returns the client library that may be at fault.
pub(super) fn library(signature: &str) -> Option<&str> {
    let part = signature.split('.').nth(REQUIRED_PARTS)?;
    (part == OTHER_LIBRARY || part.parse::<Library>().is_ok()).then_some(part)
}

/// Returns the damage to storage that `signature` ends with.
pub(super) fn damage(signature: &str) -> Option<&str> {
    let position = REQUIRED_PARTS + usize::from(library(signature).is_some());
    signature.split('.').nth(position)
}

/// Returns the cause of `signature`, if it [is specific](CauseKind::is_specific).
pub(super) fn specific_cause(signature: &str) -> Option<CauseKind> {
    let name = signature.split('.').nth(REQUIRED_PARTS - 1)?;
    // It is a stale seek whose ListOffsets request was seen too.
    if name == CauseKind::StaleLookup.name() {
        return Some(CauseKind::StaleSeek);
    }
    let mut kinds = CauseKind::ROWS.iter().copied();
    kinds.find(|kind| kind.is_specific() && kind.name() == name)
}

/// Returns whether `signature` names any cause, however general.
pub(super) fn has_cause(signature: &str) -> bool {
    let name = signature.split('.').nth(REQUIRED_PARTS - 1);
    name.is_some_and(|name| name != UNCLASSIFIED)
}

/// Returns whether `signature` is that of a loss which fails a soak only with `--strict`.
pub(super) fn needs_strict(signature: &str) -> bool {
    anomaly(signature).has(Property::NeedsStrict)
}

/// Says in words what `signature` has besides its anomaly.
pub(super) fn describe(signature: &str) -> String {
    let mut parts = signature.split('.').skip(1);
    let workload = parts.next().unwrap_or(USUAL_WORKLOAD);
    let cause = match parts.next() {
        None | Some(UNCLASSIFIED) => "cause unknown".to_owned(),
        Some(cause) => format!("cause: {}", cause.replace('-', " ")),
    };
    let others = Vec::from_iter(parts.map(|part| match part {
        OTHER_LIBRARY => "your own client".to_owned(),
        _ if library(signature) == Some(part) => part.to_owned(),
        damage => damage.replace('-', " "),
    }));
    let clauses = [
        cause,
        text_if(workload != USUAL_WORKLOAD, format!("{workload} workload")),
        text_if(!others.is_empty(), format!("with {}", and_list(&others))),
    ];
    join(clauses, "; ")
}

/// Returns whether two signatures have the same specific cause in the same component.
pub(super) fn share_specific_cause(left: &str, right: &str) -> bool {
    specific_cause(left).is_some()
        && specific_cause(left) == specific_cause(right)
        && are_comparable(left, right)
}

fn are_comparable(left: &str, right: &str) -> bool {
    library(left) == library(right) && needs_strict(left) == needs_strict(right)
}

/// Returns whether two signatures share a specific cause, or differ at most in the damage to storage, of
/// which a smaller scenario may do less.
pub(super) fn is_same_bug(left: &str, right: &str) -> bool {
    let left_parts = left.split('.').take(REQUIRED_PARTS);
    let right_parts = right.split('.').take(REQUIRED_PARTS);
    share_specific_cause(left, right) || (left_parts.eq(right_parts) && are_comparable(left, right))
}

/// Returns whether `other` is another anomaly of the bug that has `signature`, if one run has both. One
/// bug of a cluster has many anomalies. Those of a library are separate bugs unless they share a cause.
pub(super) fn accompanies(other: &str, signature: &str) -> bool {
    if specific_cause(other).is_some() || specific_cause(signature).is_some() {
        return share_specific_cause(other, signature);
    }
    let other_rest: Vec<&str> = other.split('.').skip(1).collect();
    let rest: Vec<&str> = signature.split('.').skip(1).collect();
    let shares_cause = other_rest == rest && !rest.contains(&UNCLASSIFIED);
    are_comparable(other, signature) && (library(signature).is_none() || shares_cause)
}

/// Returns one of a run's `signatures` for each bug that the run may show.
///
/// A violation that [follows from](follows_from) another is left out. If it is a bug of its own, other
/// runs show it alone.
pub(super) fn separate_bugs<'a>(
    signatures: impl IntoIterator<Item = &'a String>,
) -> Vec<&'a String> {
    let signatures = Vec::from_iter(signatures);
    let mut separate: Vec<&String> = Vec::new();
    for &signature in &signatures {
        let is_consequence = signatures
            .iter()
            .any(|other| follows_from(signature, other));
        if !is_consequence
            && !separate
                .iter()
                .any(|earlier| accompanies(signature, earlier))
        {
            separate.push(signature);
        }
    }
    separate
}

/// Returns whether `signature` is taken for a consequence of `other` in the same run.
///
/// That holds if only `other` has a specific cause. A member that stops also leaves several partitions
/// behind, each after another last call, and the same one of these must stand for the rest in every run.
fn follows_from(signature: &str, other: &str) -> bool {
    if specific_cause(signature).is_some() || !are_comparable(other, signature) {
        return false;
    }
    if specific_cause(other).is_some() {
        return true;
    }
    let is_unconsumed = |signature: &str| anomaly(signature).has(Property::Unconsumed);
    library(signature).is_some()
        && is_unconsumed(signature)
        && is_unconsumed(other)
        && other < signature
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_partitions_that_a_library_leaves_unconsumed_in_one_run_are_one_bug() {
        let stuck = "stuck-partition.group.after-revocation.java";
        let other_bug = "two-owners.group.unclassified.java";
        let signatures = [
            "unowned-partition.group.omitted-from-assignment.java",
            "stuck-partition.group.after-seek.java",
            stuck,
            other_bug,
        ];
        let signatures = signatures.map(str::to_owned);
        assert_eq!(separate_bugs(&signatures), [stuck, other_bug]);
    }

    #[test]
    fn every_part_of_a_signature_is_in_its_description() {
        for (signature, words) in [
            ("lost-write.log.power-loss", "cause: power loss"),
            (
                "lost-write.log.unclassified.power-loss",
                "cause unknown; with power loss",
            ),
            (
                "lost-write.set.leader-change",
                "cause: leader change; set workload",
            ),
            (
                "duplicate.log.unclassified.franz-go.disk-loss",
                "cause unknown; with franz-go and disk loss",
            ),
        ] {
            assert_eq!(describe(signature), words);
        }
    }

    #[test]
    fn less_damage_is_the_same_bug_and_another_cause_is_not() {
        let found = "lost-write.log.leader-change.power-loss";
        assert!(is_same_bug(found, "lost-write.log.leader-change"));
        assert!(!is_same_bug(found, "lost-write.log.never-sent.power-loss"));
        let blackout = "permitted-loss-several-nodes.log.power-loss";
        assert!(!is_same_bug(
            blackout,
            "permitted-loss-one-node.log.power-loss"
        ));
    }

    #[test]
    fn a_loss_by_the_broker_does_not_repeat_one_that_may_be_due_to_the_library() {
        let found = "lost-write.log.unclassified.sarama.power-loss";
        assert!(is_same_bug(found, "lost-write.log.unclassified.sarama"));
        assert!(!is_same_bug(found, "lost-write.log.unclassified"));
    }
}
