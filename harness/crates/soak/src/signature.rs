//! Names the violations of a run, and says which names can belong to one bug.
//!
//! A signature is written as `ANOMALY.WORKLOAD.CAUSE`, as in `duplicate.log.same-sequence`. If a client
//! library may be the cause, its name follows, such as `.sarama`. If the run damaged storage and the client
//! is not at fault, the signature also names the worst damage. Most systems have known weaknesses under
//! storage faults, and those must not hide a bug that needs none.
//!
//! That text is what reports show and files store. It is parsed once, when a file is read, and all
//! other code uses the fields of a [`Signature`].
//!
//! A violation that only `--strict` forbids never has the signature of another violation, or else
//! accepting it would accept a bug. It keeps the signature that it has without `--strict`, and has the
//! anomaly `strict-loss` if it has none.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use anyhow::{Context, anyhow, bail};
use plimsoll_checkers::{Anomaly, CauseKind, Property};
use plimsoll_console::text::{and_list, join, text_if};
use plimsoll_systems::client_library::Library;
use plimsoll_track_record::{Damage, Symptom};
use plimsoll_workloads::WorkloadChoice;
use serde::de::value::StrDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Stands in for a cause that was not observed.
const UNCLASSIFIED: &str = "unclassified";

/// What groups equal findings across runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signature {
    pub anomaly: Anomaly,
    pub workload: WorkloadChoice,
    /// `None` if it was not observed.
    pub cause: Option<CauseKind>,
    /// The client library, if it may be at fault.
    pub library: Option<SuspectLibrary>,
    /// The worst damage to storage in the run, unless that is the cause or the client is at fault.
    pub damage: Option<Damage>,
}

/// A client library that may be at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SuspectLibrary {
    Bundled(Library),
    /// The user's own program, which `--client exec:COMMAND` selects.
    Own,
}

impl SuspectLibrary {
    fn name(self) -> &'static str {
        match self {
            Self::Bundled(library) => library.name(),
            Self::Own => "exec",
        }
    }

    fn named(name: &str) -> Option<Self> {
        if name == Self::Own.name() {
            return Some(Self::Own);
        }
        name.parse().ok().map(Self::Bundled)
    }

    fn describe(self) -> &'static str {
        match self {
            Self::Bundled(library) => library.name(),
            Self::Own => "your own client",
        }
    }
}

impl Signature {
    pub(crate) fn new(symptom: &Symptom, library: Option<SuspectLibrary>) -> Self {
        let is_cause = |damage: &Damage| symptom.cause.map(CauseKind::name) == Some(damage.name());
        Self {
            // The name of a custom anomaly must not break the text, which also names files.
            anomaly: Anomaly::named(&symptom.anomaly.name().replace(['.', ' '], "-")),
            workload: symptom.workload,
            cause: symptom.cause,
            library,
            damage: symptom.damage.filter(|damage| !is_cause(damage)),
        }
    }

    /// Returns its cause, if that names one defect and so identifies a bug by itself.
    pub(crate) fn specific_cause(&self) -> Option<CauseKind> {
        match self.cause {
            // A stale lookup is a stale seek whose ListOffsets request was also seen, so both are
            // the same bug.
            Some(CauseKind::StaleLookup) => Some(CauseKind::StaleSeek),
            cause => cause.filter(|kind| kind.is_specific()),
        }
    }

    /// Returns whether it is that of a loss which fails a soak only with `--strict`.
    pub(crate) fn needs_strict(&self) -> bool {
        self.anomaly.has(Property::NeedsStrict)
    }

    /// Says in words what it has besides its anomaly.
    pub(crate) fn describe(&self) -> String {
        let words = |name: &str| name.replace('-', " ");
        let cause = match self.cause {
            Some(cause) => format!("cause: {}", words(cause.name())),
            None => "cause unknown".to_owned(),
        };
        let library = self.library.map(|library| library.describe().to_owned());
        let damage = self.damage.map(|damage| words(damage.name()));
        let others = Vec::from_iter(library.into_iter().chain(damage));
        let clauses = [
            cause,
            text_if(
                !self.workload.is_log(),
                format!("{} workload", self.workload),
            ),
            text_if(!others.is_empty(), format!("with {}", and_list(&others))),
        ];
        join(clauses, "; ")
    }

    /// Returns whether both have the same specific cause in the same component.
    pub(crate) fn shares_specific_cause(&self, other: &Self) -> bool {
        self.specific_cause().is_some()
            && self.specific_cause() == other.specific_cause()
            && self.is_comparable(other)
    }

    fn is_comparable(&self, other: &Self) -> bool {
        self.library == other.library && self.needs_strict() == other.needs_strict()
    }

    /// Returns whether both share a specific cause, or differ at most in the damage to storage, of
    /// which a smaller scenario may do less.
    pub(crate) fn is_same_bug(&self, other: &Self) -> bool {
        let with_other_damage = Self {
            damage: other.damage,
            ..*self
        };
        self.shares_specific_cause(other) || with_other_damage == *other
    }

    /// Returns whether this signature belongs to the same bug as `bug`, given that one run has
    /// both. One bug in a cluster often causes several anomalies. A library's anomalies are
    /// separate bugs unless they share a cause.
    pub(crate) fn accompanies(&self, bug: &Self) -> bool {
        if self.specific_cause().is_some() || bug.specific_cause().is_some() {
            return self.shares_specific_cause(bug);
        }
        let with_other_anomaly = Self {
            anomaly: bug.anomaly,
            ..*self
        };
        let shares_cause = bug.cause.is_some() && with_other_anomaly == *bug;
        self.is_comparable(bug) && (bug.library.is_none() || shares_cause)
    }

    /// Returns whether this signature counts as a consequence of `other` in the same run.
    ///
    /// It does if only `other` has a specific cause. Also, a group member that stops leaves several
    /// partitions unconsumed, possibly each with a different signature. The lowest signature then
    /// represents the others, so that every run chooses the same one.
    fn follows_from(&self, other: &Self) -> bool {
        if self.specific_cause().is_some() || !self.is_comparable(other) {
            return false;
        }
        if other.specific_cause().is_some() {
            return true;
        }
        self.library.is_some()
            && self.anomaly.has(Property::Unconsumed)
            && other.anomaly.has(Property::Unconsumed)
            && other < self
    }
}

/// Returns one of a run's `signatures` for each bug that the run may show.
///
/// A violation that [follows from](Signature::follows_from) another is left out. If it is a bug of its
/// own, other runs show it alone.
pub(crate) fn separate_bugs<'a>(
    signatures: impl IntoIterator<Item = &'a Signature>,
) -> Vec<&'a Signature> {
    let signatures = Vec::from_iter(signatures);
    let mut separate: Vec<&Signature> = Vec::new();
    for &signature in &signatures {
        let is_consequence = signatures.iter().any(|other| signature.follows_from(other));
        if !is_consequence
            && !separate
                .iter()
                .any(|earlier| signature.accompanies(earlier))
        {
            separate.push(signature);
        }
    }
    separate
}

/// Returns the texts of `signatures`, with `separator` between them.
pub(crate) fn signature_list<'a>(
    signatures: impl IntoIterator<Item = &'a Signature>,
    separator: &str,
) -> String {
    join(signatures.into_iter().map(Signature::to_string), separator)
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cause = self.cause.map_or(UNCLASSIFIED, CauseKind::name);
        write!(f, "{}.{}.{cause}", self.anomaly, self.workload)?;
        let library = self.library.map(SuspectLibrary::name);
        for part in library.into_iter().chain(self.damage.map(Damage::name)) {
            write!(f, ".{part}")?;
        }
        Ok(())
    }
}

impl FromStr for Signature {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let parts = Vec::from_iter(text.split('.'));
        let [anomaly, workload, cause, ref optional @ ..] = parts[..] else {
            bail!("it must start with ANOMALY.WORKLOAD.CAUSE");
        };
        let library = optional
            .first()
            .and_then(|name| SuspectLibrary::named(name));
        let rest = &optional[usize::from(library.is_some())..];
        let damage = rest.first().and_then(|name| name.parse::<Damage>().ok());
        if let Some(extra) = rest.get(usize::from(damage.is_some())) {
            bail!(
                "\"{extra}\" is unexpected; only a client library and then a kind of damage can follow the cause"
            );
        }
        Ok(Self {
            anomaly: Anomaly::named(anomaly),
            workload: WorkloadChoice::parse(workload).map_err(|message| anyhow!(message))?,
            cause: parse_cause(cause)?,
            library,
            damage,
        })
    }
}

fn parse_cause(name: &str) -> anyhow::Result<Option<CauseKind>> {
    if name == UNCLASSIFIED {
        return Ok(None);
    }
    let kind = CauseKind::deserialize(StrDeserializer::<serde::de::value::Error>::new(name));
    kind.ok()
        .map(Some)
        .with_context(|| format!("unknown cause \"{name}\""))
}

/// Signatures sort as their texts do, which is the order in reports and files.
impl Ord for Signature {
    fn cmp(&self, other: &Self) -> Ordering {
        self.to_string().cmp(&other.to_string())
    }
}

impl PartialOrd for Signature {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Serialize for Signature {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Signature {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(|error| {
            serde::de::Error::custom(format!("\"{text}\" is not a signature: {error}"))
        })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Parses the text of a signature.
    #[track_caller]
    pub(crate) fn sig(text: &str) -> Signature {
        text.parse().unwrap()
    }

    /// For the triages and hits of tests, in which the signature does not matter.
    impl Default for Signature {
        fn default() -> Self {
            sig("any.log.unclassified")
        }
    }

    #[test]
    fn a_signature_is_read_back_from_its_text() {
        for text in [
            "G1a.txn.late-end-txn",
            "lost-write.log.unclassified.exec",
            "lost-write.set.leader-change.disk-error",
            "overdraft.custom.unclassified.kafkajs.power-loss",
        ] {
            let json = serde_json::json!(text);
            assert_eq!(serde_json::to_value(sig(text)).unwrap(), json);
            assert_eq!(Signature::deserialize(json).unwrap(), sig(text));
        }
    }

    #[test]
    fn a_malformed_signature_is_refused_with_the_wrong_part() {
        for (text, message) in [
            ("lost-write.log", "ANOMALY.WORKLOAD.CAUSE"),
            ("lost-write.lag.unclassified", "unknown workload \"lag\""),
            ("lost-write.log.luck", "unknown cause \"luck\""),
            ("lost-write.log.unclassified.saramma", "\"saramma\" is"),
            ("lost-write.log.unclassified.disk-loss.java", "\"java\" is"),
        ] {
            let error = text.parse::<Signature>().unwrap_err().to_string();
            assert!(error.contains(message), "{error}");
        }
    }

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
        let signatures = signatures.map(sig);
        assert_eq!(separate_bugs(&signatures), [&sig(stuck), &sig(other_bug)]);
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
            assert_eq!(sig(signature).describe(), words);
        }
    }

    #[test]
    fn less_damage_is_the_same_bug_and_another_cause_is_not() {
        let found = "lost-write.log.leader-change.power-loss";
        assert!(sig(found).is_same_bug(&sig("lost-write.log.leader-change")));
        assert!(!sig(found).is_same_bug(&sig("lost-write.log.never-sent.power-loss")));
        let blackout = "permitted-loss-several-nodes.log.power-loss";
        assert!(!sig(blackout).is_same_bug(&sig("permitted-loss-one-node.log.power-loss")));
    }

    #[test]
    fn a_loss_by_the_broker_does_not_repeat_one_that_may_be_due_to_the_library() {
        let found = "lost-write.log.unclassified.sarama.power-loss";
        assert!(sig(found).is_same_bug(&sig("lost-write.log.unclassified.sarama")));
        assert!(!sig(found).is_same_bug(&sig("lost-write.log.unclassified")));
    }
}
