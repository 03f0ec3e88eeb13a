//! Decides whether a violation is a bug that has been seen before.
//!
//! A violation with a specific cause is the same bug as any other with that cause. Any other violation is
//! the same bug if it has one of the bug's signatures, and its run had every class of fault that the bug
//! needs. Both rules use only the run itself, so a bug that occurs in hundreds of runs is shrunk once.

use std::collections::BTreeSet;

use super::FindingGroup;
use crate::evidence::Identity;
use crate::signature::Signature;

impl Identity {
    /// Returns whether it is the bug behind `signature` in a run with these classes of `faults`.
    pub fn explains(&self, signature: &Signature, faults: &BTreeSet<String>) -> bool {
        let mut own = self.signatures.iter();
        own.any(|own| own.shares_specific_cause(signature))
            || (self.has_signature(signature) && self.needs.is_subset(faults))
    }

    /// Returns whether the bug can have `signature`. A bug that was seen only with storage damage
    /// matches only a signature with the same damage.
    pub(super) fn has_signature(&self, signature: &Signature) -> bool {
        self.signatures.iter().any(|own| {
            own.is_same_bug(signature) && (own.damage.is_none() || own.damage == signature.damage)
        })
    }

    /// Returns whether the findings of two soaks are one bug. Either may have been shrunk further.
    pub fn matches(&self, other: &Self) -> bool {
        let explains = |left: &Self, right: &Self| {
            let mut signatures = right.signatures.iter();
            signatures.any(|signature| left.explains(signature, &right.needs))
        };
        explains(self, other) || explains(other, self)
    }
}

impl FindingGroup {
    /// Returns what later soaks recognize it by, once it is accepted.
    ///
    /// A tiny run has a dozen faults, and a rare bug can take longer to shrink than a soak lasts. The faults
    /// that remain are then mostly incidental, and the next night's run would lack one of them. They are
    /// kept only if no cause sets the bug apart from others with its anomaly.
    pub fn accepted_identity(&self) -> Identity {
        let mut identity = self.identity.clone();
        if self.is_tiny() && !self.is_minimal() && self.signature.cause.is_some() {
            identity.needs.clear();
        }
        identity
    }
}
