//! Finds the faults that reached a node, and decides whether they reached a quorum.

use std::collections::{BTreeMap, BTreeSet};

use crate::cause::{CauseKind, LossCause};
use crate::finding::Permitted;
use crate::history::DataLoss;
use crate::statistics::{and_list, seconds};
use crate::timeline::{FAULT_MARGIN_NS, FaultWindow, Timeline};

/// The most faults that one sentence lists.
const LISTED_MAX: usize = 4;
const INCONSISTENT: &str =
    "An earlier storage fault on a quorum may have left the replicas inconsistent.";

/// The replicas that must have a write before a store acknowledges it.
#[derive(Clone, Copy)]
pub struct Quorum<'a> {
    /// How many replicas that is.
    pub copies: usize,
    /// The nodes that have a replica. Empty if that is not known.
    pub replicas: &'a [&'a str],
    /// The partition that has the write, or `None` if any data of a node can matter.
    pub partition: Option<&'a str>,
    /// The kinds of data loss that can destroy a copy.
    pub vulnerable_to: &'a [DataLoss],
}

impl Quorum<'_> {
    fn is_replica(&self, node: &str) -> bool {
        self.replicas.is_empty() || self.replicas.contains(&node)
    }

    fn targets<'f>(&self, faults: impl Iterator<Item = &'f FaultWindow>) -> usize {
        let targets = faults.flat_map(|fault| &fault.targets);
        BTreeSet::from_iter(targets.filter(|node| self.is_replica(node))).len()
    }

    fn is_damaged_by(&self, fault: &FaultWindow) -> bool {
        let mut replicas = fault.targets.iter().filter(|node| self.is_replica(node));
        self.vulnerable_to.contains(&fault.description.data_loss)
            && replicas.any(|node| {
                self.partition
                    .is_none_or(|key| fault.has_hit_replica(node, key))
            })
    }
}

impl Timeline {
    /// Explains the loss of a write that was sent at `sent_ns` and was gone by `gone_ns`.
    ///
    /// A quorum protocol assumes that acknowledged data stays on disk (Ongaro, "Consensus: Bridging
    /// Theory and Practice", section 3.8). A write can be lost once the replicas that lost it, and
    /// those that a fault kept away at the same time, form a quorum. After faults at different
    /// times, it depends on whether the first replica had caught up, which is not observed.
    pub fn explain_quorum_loss(&self, quorum: Quorum<'_>, sent_ns: u64, gone_ns: u64) -> LossCause {
        if let Some(cause) = self.quorum_damage(quorum, (sent_ns, gone_ns), 0) {
            return cause;
        }
        let observed = self.faults.around(sent_ns, gone_ns);
        let first_damage = observed
            .clone()
            .find(|fault| fault.from_ns <= gone_ns && quorum.is_damaged_by(fault));
        let may_have_lagged = first_damage.is_some_and(|damage| {
            damage.from_ns <= sent_ns.saturating_add(FAULT_MARGIN_NS)
                || quorum.targets(observed) >= quorum.copies
        });
        let undecided_because = if may_have_lagged {
            Some("It is not known whether the other replicas had caught up.")
        } else if self.possible_inconsistency(quorum, sent_ns).is_some() {
            Some(INCONSISTENT)
        } else {
            None
        };
        self.unknown_cause(sent_ns, gone_ns, undecided_because)
    }

    /// Returns an undecided cause if a quorum may have lost data before `time_ns`.
    ///
    /// Such a quorum can elect two leaders for one term, after which nothing repairs the logs.
    pub fn possible_inconsistency(&self, quorum: Quorum<'_>, time_ns: u64) -> Option<LossCause> {
        let damage = self.quorum_damage(quorum, (0, time_ns), FAULT_MARGIN_NS)?;
        let evidence = format!("{} {INCONSISTENT}", damage.evidence);
        Some(CauseKind::Unknown.because(Permitted::Undecided, evidence))
    }

    /// Finds a storage fault that, with the faults within `margin_ns` of it, reached a quorum.
    pub(super) fn quorum_damage(
        &self,
        quorum: Quorum<'_>,
        (sent_ns, gone_ns): (u64, u64),
        margin_ns: u64,
    ) -> Option<LossCause> {
        let damages = self.faults.during(sent_ns, gone_ns);
        damages
            .filter(|fault| quorum.is_damaged_by(fault))
            .find_map(|damage| {
                let from_ns = damage.from_ns.saturating_sub(margin_ns);
                let to_ns = damage.end_ns().saturating_add(margin_ns).min(gone_ns);
                let faults = if quorum.targets(std::iter::once(damage)) >= quorum.copies {
                    vec![damage]
                } else {
                    Vec::from_iter(self.faults.during(from_ns, to_ns))
                };
                (quorum.targets(faults.iter().copied()) >= quorum.copies).then(|| {
                    let evidence = format!(
                        "{}, which affected a quorum of the replicas.",
                        describe(&faults)
                    );
                    storage_cause(damage, &faults, Permitted::Yes, evidence)
                })
            })
    }

    /// Lists what was observed in an interval. The loss is a violation, unless there is a reason why
    /// that is undecided.
    pub(super) fn unknown_cause(
        &self,
        from_ns: u64,
        to_ns: u64,
        undecided_because: Option<&str>,
    ) -> LossCause {
        let faults = Vec::from_iter(self.faults.during(from_ns, to_ns).take(LISTED_MAX + 1));
        let observed = (!faults.is_empty()).then(|| format!("Observed: {}.", describe(&faults)));
        let (permitted, evidence) = match (observed, undecided_because) {
            (Some(observed), Some(reason)) => {
                (Permitted::Undecided, format!("{observed} {reason}"))
            }
            (None, Some(reason)) => (Permitted::Undecided, reason.to_owned()),
            (Some(observed), None) => (Permitted::No, observed),
            (None, None) => (
                Permitted::No,
                "No fault was injected between the write and its loss.".to_owned(),
            ),
        };
        CauseKind::Unknown.because(permitted, evidence)
    }
}

/// Returns the cause for data that `damage` destroyed. `faults` are all that took part.
pub(super) fn storage_cause(
    damage: &FaultWindow,
    faults: &[&FaultWindow],
    permitted: Permitted,
    evidence: String,
) -> LossCause {
    let (kind, permitted) = match damage.description.data_loss {
        DataLoss::Unsynced => (CauseKind::PowerLoss, permitted),
        // Data that is not on a volume is a mistake in the deployment, not a failure of hardware.
        DataLoss::Volatile => (CauseKind::DiskLoss, Permitted::No),
        DataLoss::None | DataLoss::Any => (CauseKind::DiskLoss, permitted),
    };
    let destructive = faults
        .iter()
        .filter(|fault| fault.description.can_destroy_data());
    LossCause {
        faults: BTreeSet::from_iter(destructive.map(|fault| fault.id))
            .into_iter()
            .collect(),
        ..kind.because(permitted, evidence)
    }
}

/// Formats faults as in "n1 was killed at 1.0 s and n2 lost power at 2.5 s".
fn describe(faults: &[&FaultWindow]) -> String {
    let ordered = BTreeMap::from_iter(
        faults
            .iter()
            .map(|fault| ((fault.from_ns, fault.id), fault)),
    );
    let each = ordered.values().take(LISTED_MAX).map(|fault| {
        let time = seconds(fault.from_ns);
        let description = &fault.description;
        match &fault.targets[..] {
            [] => format!("{} began at {time}", description.label),
            [target] if fault.blocks_replication() => {
                format!("{target} had its replication blocked at {time}")
            }
            targets => format!("{} at {time}", description.happened_to(targets)),
        }
    });
    let more = (ordered.len() > LISTED_MAX).then(|| "more faults followed".to_owned());
    and_list(&Vec::from_iter(each.chain(more)))
}

/// Puts the `faults` that preceded an event, if there are any, before its `message`.
pub(super) fn after(faults: &[&FaultWindow], message: String) -> String {
    if faults.is_empty() {
        message
    } else {
        format!("{}. Then {message}", describe(faults))
    }
}
