//! Names findings, so that one bug has the same name in every run, and another bug has another.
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
use std::path::Path;

use anyhow::ensure;
use plimsoll_checkers::{Anomaly, CauseKind, Component};
use plimsoll_engine::usage::{UsageError, unreadable};
use plimsoll_report::text::{and_list, join, text_if};
use plimsoll_systems::client_library::Library;

/// Stands in for a cause that was not observed.
const UNCLASSIFIED: &str = "unclassified";
/// Stands in for a library that has no bundled adapter.
pub(super) const OTHER_LIBRARY: &str = "exec";
/// The workload that a title does not mention.
const USUAL_WORKLOAD: &str = "log";
/// The anomaly, the workload and the cause.
const REQUIRED_PARTS: usize = 3;
/// The anomalies of a cluster that did not recover. Each can be the cause of those after it.
pub(super) const NO_RECOVERY: [Anomaly; 5] = [
    Anomaly::FailedRestart,
    Anomaly::NotRecovered,
    Anomaly::StalledConsumers,
    Anomaly::StalledProducer,
    Anomaly::NoProgress,
];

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

/// Returns whether `signature` is that of a loss which fails a soak only with `--strict`.
pub(super) fn needs_strict(signature: &str) -> bool {
    matches!(
        anomaly(signature),
        Anomaly::PermittedLossOneNode | Anomaly::PermittedLossSeveralNodes | Anomaly::StrictLoss
    )
}

/// Says in words what `signature` has besides its anomaly, so that no two findings have the same title.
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

/// Returns whether two signatures differ at most in the damage to storage, of which a smaller scenario
/// may do less.
pub(super) fn is_same_bug(left: &str, right: &str) -> bool {
    let left_parts = left.split('.').take(REQUIRED_PARTS);
    let right_parts = right.split('.').take(REQUIRED_PARTS);
    left_parts.eq(right_parts) && library(left) == library(right)
}

/// Returns whether `effect` may be a side effect of `cause`, if one run has both. One bug of a cluster
/// has many anomalies. Those of a library are separate bugs unless they share an observed cause.
pub(super) fn may_follow(effect: &str, cause: &str) -> bool {
    let effect_rest: Vec<&str> = effect.split('.').skip(1).collect();
    let cause_rest: Vec<&str> = cause.split('.').skip(1).collect();
    let is_of_cluster = library(effect).is_none() && library(cause).is_none();
    let shares_cause = effect_rest == cause_rest && !cause_rest.contains(&UNCLASSIFIED);
    needs_strict(effect) == needs_strict(cause) && (is_of_cluster || shares_cause)
}

/// Reads a file of known findings: one signature per line, and comments that begin with `#`.
pub fn read_known(file: &Path) -> Result<Vec<String>, UsageError> {
    let invalid = |reason: String| UsageError(format!("--known {}: {reason}", file.display()));
    let text = plimsoll_broker::small_file::read(file)
        .map_err(|error| unreadable("--known", file, &error))?;
    parse_known(&text).map_err(|error| invalid(error.to_string()))
}

fn parse_known(text: &str) -> anyhow::Result<Vec<String>> {
    const HINT: &str =
        "copy a signature such as duplicate.log.same-sequence from the finding's page";
    let mut signatures = Vec::new();
    for (line, number) in text.lines().zip(1_u32..) {
        let line = line.split('#').next().unwrap_or_default().trim();
        if line.is_empty() {
            continue;
        }
        ensure!(
            !line.contains(|c: char| c.is_whitespace() || c == '*'),
            "line {number} is not a signature; {HINT}"
        );
        ensure!(
            line.split('.').count() >= REQUIRED_PARTS,
            "line {number} names no cause, so it would accept new bugs too; {HINT}"
        );
        signatures.push(line.to_owned());
    }
    Ok(signatures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_line_without_a_cause_is_refused() {
        let error = parse_known("# old\nduplicate.log").unwrap_err().to_string();
        assert!(error.starts_with("line 2 names no cause"), "{error}");
        let line = "duplicate.log.new-epoch.sarama";
        assert_eq!(parse_known(&format!("{line} # reported")).unwrap(), [line]);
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
