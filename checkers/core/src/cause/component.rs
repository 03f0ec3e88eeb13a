//! The component that is responsible for a finding. Naming it never changes a verdict.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::CauseKind;
use crate::finding::{Decision, Permitted};

/// A component that can be responsible for a finding.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Component {
    /// The servers under test, including those of a key-value store.
    Broker,
    /// The producer process: the client library and the program that wraps it.
    Client,
    /// Code that processes records on top of a client library.
    Application,
    /// The settings in force permit the anomaly.
    Configuration,
    /// The history does not single out a component.
    #[default]
    Unknown,
}

impl Component {
    /// Returns the name in JSON and in reports.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns a cause in this component. `evidence` is one or more complete sentences.
    pub fn because(self, evidence: impl Into<String>) -> Cause {
        Cause {
            kind: CauseKind::Unknown,
            component: self,
            evidence: evidence.into(),
        }
    }
}

/// How a finding came about, and in which component.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// How it came about.
    pub kind: CauseKind,
    /// The responsible component.
    pub component: Component,
    /// The reason for naming that component, in complete sentences.
    pub evidence: String,
}

impl Cause {
    /// Sets how it came about. `None` means that this is unknown.
    pub fn through(mut self, kind: impl Into<Option<CauseKind>>) -> Self {
        self.kind = kind.into().unwrap_or_default();
        self
    }

    /// Sets how it came about, unless that is already known.
    pub fn fill_in(&mut self, kind: impl Into<Option<CauseKind>>) {
        self.kind = self.kind.known().or(kind.into()).unwrap_or_default();
    }

    /// Returns the cause of any finding in a run in which the harness failed.
    pub fn for_failed_harness() -> Self {
        Component::Unknown
            .because("The harness failed during this run, so its observations are not reliable.")
    }

    /// Returns the cause of a finding in a history that has only the operations of clients.
    pub fn for_third_party_history() -> Self {
        Component::Unknown.because("The history records only what clients reported, which cannot separate a client defect from a server defect.")
    }

    /// Returns the cause of a finding on a key-value store, from what its guarantees say about it.
    pub fn for_store(decision: &Decision) -> Self {
        match decision.permitted {
            Permitted::Yes => Self::from_settings(&decision.reason),
            Permitted::Undecided => Component::Unknown.because(&decision.reason),
            Permitted::No => Self::from_direct_observation(),
        }
    }

    /// Returns the cause of a finding that the settings permit for this `reason`. With `--strict` the
    /// finding is still a violation, so the evidence does not call it permitted.
    pub fn from_settings(reason: &str) -> Self {
        Component::Configuration.because(format!(
            "The settings make this possible: {}.",
            reason.trim_end_matches('.')
        ))
    }

    /// Returns the cause of a finding that the responses to plimsoll's own client prove.
    pub fn from_direct_observation() -> Self {
        Component::Broker.because("The servers' own responses show this; it does not depend on any report from a client library.")
    }
}
