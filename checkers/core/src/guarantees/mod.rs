//! The guarantees of a replicated log, expressed as the anomalies that its settings permit.
//!
//! Guarantees depend only on the [`Settings`] and the planned [`FaultClasses`], so they say what can
//! be permitted. Whether a loss is permitted also depends on its observed [cause](crate::cause::LossCause).
//!
//! A key-value store has [`StoreGuarantees`] instead, and an application a [`Delivery`] guarantee.
//!
//! Source: Kafka's design documentation, "Message Delivery Semantics" and "Replication".

mod delivery;
mod order;
mod permitted;
mod safer_settings;
mod settings;
mod store;

use serde::{Deserialize, Serialize};

use crate::finding::Anomaly;

pub use delivery::Delivery;
pub use permitted::{PermittedAnomaly, Scope};
pub use safer_settings::{SaferSetting, SaferSettings};
pub use settings::{Acks, Flush, Replication, Settings};
pub use store::{GuaranteedLevel, Store, StoreGuarantees};

/// Classes of faults that a run injects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultClasses {
    /// Class K: kills, pauses, restarts and network partitions.
    #[serde(default)]
    pub process: bool,
    /// Class D: the loss of a disk or of unsynced writes.
    #[serde(default)]
    pub disk: bool,
    /// Whether class D consists only of power losses, so that syncing each batch would remove it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_unsynced: bool,
    /// Whether an operator forces an election from outside the ISR.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forced_election: bool,
}

impl FaultClasses {
    /// Returns whether these faults can remove committed records under `settings`.
    fn can_truncate(self, settings: &Settings) -> bool {
        self.disk || self.forced_election || settings.allows_unclean_election()
    }
}

/// The guarantees that a log history is checked against. They are stored in its header.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Guarantees {
    /// The settings that the guarantees were derived from, if recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<Settings>,
    /// The injected fault classes.
    #[serde(default)]
    pub classes: FaultClasses,
    /// Whether every loss is a violation regardless of the settings.
    #[serde(default)]
    pub strict: bool,
    /// The anomalies that the settings permit.
    #[serde(default)]
    pub permitted: Vec<PermittedAnomaly>,
    /// Whether reads must be linearizable.
    #[serde(default)]
    pub linearizable_reads: bool,
    /// Whether replicas must converge after writes stop.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub eventual: bool,
}

impl Default for Guarantees {
    fn default() -> Self {
        Self::unspecified()
    }
}

impl Guarantees {
    /// Derives the guarantees of `settings` under these fault classes. With `strict`, every loss is
    /// a violation.
    pub fn resolve(settings: &Settings, classes: FaultClasses, strict: bool) -> Self {
        let mut guarantees = Self {
            settings: Some(settings.clone()),
            classes,
            strict: false,
            permitted: permitted::resolve(settings, classes),
            linearizable_reads: false,
            eventual: false,
        };
        if strict {
            guarantees.make_strict();
        }
        guarantees
    }

    /// Returns the guarantees for a history that records none. Every loss is a violation.
    pub fn unspecified() -> Self {
        Self {
            settings: None,
            classes: FaultClasses::default(),
            strict: true,
            permitted: permitted::for_subscribers(),
            linearizable_reads: false,
            eventual: false,
        }
    }

    /// Makes every loss a violation. Consequences of a loss, such as a reused offset, stay
    /// permitted.
    pub fn make_strict(&mut self) {
        self.strict = true;
        self.permitted
            .retain(|permitted| !permitted::is_loss(permitted.anomaly));
    }

    /// Returns what the settings alone guarantee. `--strict` changes the verdict on a loss, but
    /// not its cause.
    pub fn without_strict(&self) -> Self {
        match &self.settings {
            Some(settings) if self.strict => Self::resolve(settings, self.classes, false),
            _ => self.clone(),
        }
    }

    /// Returns the reason that a finding with this scope is permitted, or `None` if it is not.
    ///
    /// A consequence of a loss is always permitted, because the loss itself is evaluated
    /// separately.
    pub fn permits(&self, anomaly: Anomaly, scope: Scope) -> Option<&str> {
        match scope {
            Scope::Lost => return Some(permitted::AFTER_A_LOSS),
            Scope::Expected => return Some(permitted::EXPECTED),
            Scope::Damaged => return Some(permitted::DAMAGED),
            Scope::Expired => return Some(permitted::EXPIRED),
            _ => {}
        }
        if anomaly == Anomaly::ProducerOrder {
            return order::permits(self, scope);
        }
        self.permitted
            .iter()
            .find(|entry| entry.anomaly == anomaly && entry.scope.covers(scope))
            .map(|entry| entry.reason.as_str())
    }
}
