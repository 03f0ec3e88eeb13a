//! A fault with all of its parameters.

use serde::{Deserialize, Serialize};

use super::file_class::FileClass;
use super::impairment::ImpairmentFault;
use super::kill::{Kill, KillMode};
use super::operation::Operation;
use super::partition::Partition;
use super::pause::Pause;
use super::plane::Plane;
use super::request::RequestFault;
use super::spec::{Effect, FaultGroup, FaultSpec};
use super::table::FaultKind;
use super::target_selector::{TargetRole, TargetSelector};

/// A fault and the rule for selecting its targets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Fault {
    /// Stops nodes.
    Kill(Kill),
    /// Suspends nodes.
    Pause(Pause),
    /// Blocks links.
    Partition(Partition),
    /// Degrades links.
    Impair(ImpairmentFault),
    /// Disturbs single requests.
    Request(Box<RequestFault>),
    /// Performs maintenance.
    Operation(Operation),
    /// Any other fault whose only parameter is its targets, such as a disk or clock fault.
    Custom(CustomFault),
}

/// A fault whose behavior is defined by the nemesis that injects it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CustomFault {
    /// The kind of fault.
    #[serde(rename = "name")]
    pub kind: FaultKind,
    /// The target nodes.
    #[serde(rename = "aim")]
    pub selector: TargetSelector,
    /// The class of the file to damage, if the fault damages one. With `None`, the salt chooses among
    /// the classes that the node has, and 0 chooses its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<FileClass>,
}

impl Fault {
    /// Creates a fault whose only parameter is its targets.
    ///
    /// Returns `None` for partitions and impairments, which also need a shape and a plane.
    pub fn on_nodes(kind: FaultKind, selector: TargetSelector) -> Option<Self> {
        let kill = |mode, selector| Self::Kill(Kill { selector, mode });
        Some(match kind {
            FaultKind::Kill => kill(KillMode::Kill, selector),
            FaultKind::Power => kill(KillMode::Power, selector),
            FaultKind::Wipe => kill(KillMode::Wipe, selector),
            FaultKind::Recreate => kill(KillMode::Recreate, selector),
            FaultKind::Pause => Self::Pause(Pause { selector }),
            FaultKind::Request(action) => {
                Self::Request(RequestFault::random(action, selector).into())
            }
            _ if kind.is_in(FaultGroup::Network) || kind.is_operation() => return None,
            _ => Self::Custom(CustomFault {
                kind,
                selector,
                file: None,
            }),
        })
    }

    /// Returns the kind. A controlled shutdown is a [`FaultKind::Kill`].
    pub fn kind(&self) -> FaultKind {
        match self {
            Self::Kill(kill) => match kill.mode {
                KillMode::Kill | KillMode::Term => FaultKind::Kill,
                KillMode::Power => FaultKind::Power,
                KillMode::Wipe => FaultKind::Wipe,
                KillMode::Recreate => FaultKind::Recreate,
            },
            Self::Pause(_) => FaultKind::Pause,
            Self::Partition(_) => FaultKind::Partition,
            Self::Impair(fault) => fault.impairment.kind(),
            Self::Request(fault) => FaultKind::Request(fault.action),
            Self::Operation(operation) => FaultKind::Operation(operation.kind),
            Self::Custom(fault) => fault.kind,
        }
    }

    /// Returns the name and properties to record in the history.
    pub fn spec(&self) -> FaultSpec {
        match self {
            Self::Kill(kill) if kill.mode == KillMode::Term => {
                FaultSpec::new("shutdown", Effect::Shutdown)
            }
            // No node is affected, so the effect is not that on a node's disk.
            Self::Custom(fault) if fault.selector.role == TargetRole::Tier => {
                let spec = FaultSpec::new(fault.kind.name(), Effect::Other);
                spec.with_past_tense(match fault.kind {
                    FaultKind::SlowDisk => "was slow",
                    FaultKind::DiskFull => "was full",
                    _ => "was out of service",
                })
            }
            _ => self.kind().spec(),
        }
    }

    /// Returns the name to record in the history.
    pub fn name(&self) -> &'static str {
        self.spec().name
    }

    /// Returns whether this is a controlled shutdown, which can take many seconds to complete.
    pub fn is_shutdown(&self) -> bool {
        self.spec().effect == Effect::Shutdown
    }

    /// Returns whether the fault takes effect some time after it is started.
    pub fn is_deferred(&self) -> bool {
        let kind = self.kind();
        self.is_shutdown()
            || kind.affects_requests()
            || kind.affects_dependency()
            || kind.is_operation()
    }

    /// Returns the class of the file to damage, if one was named.
    pub fn file(&self) -> Option<FileClass> {
        match self {
            Self::Custom(fault) => fault.file,
            _ => None,
        }
    }

    /// Returns the affected traffic of a partition or impairment.
    pub fn plane(&self) -> Option<Plane> {
        match self {
            Self::Partition(fault) => Some(fault.plane),
            Self::Impair(fault) => Some(fault.plane),
            _ => None,
        }
    }

    /// Returns the target selector.
    pub fn selector(&self) -> &TargetSelector {
        match self {
            Self::Kill(fault) => &fault.selector,
            Self::Pause(fault) => &fault.selector,
            Self::Partition(fault) => &fault.selector,
            Self::Impair(fault) => &fault.selector,
            Self::Request(fault) => &fault.selector,
            Self::Operation(operation) => &operation.selector,
            Self::Custom(fault) => &fault.selector,
        }
    }

    /// Returns the target selector for modification.
    pub fn selector_mut(&mut self) -> &mut TargetSelector {
        match self {
            Self::Kill(fault) => &mut fault.selector,
            Self::Pause(fault) => &mut fault.selector,
            Self::Partition(fault) => &mut fault.selector,
            Self::Impair(fault) => &mut fault.selector,
            Self::Request(fault) => &mut fault.selector,
            Self::Operation(operation) => &mut operation.selector,
            Self::Custom(fault) => &mut fault.selector,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_nodes_preserves_the_kind() {
        for kind in FaultKind::built_in() {
            let fault = Fault::on_nodes(kind, TargetSelector::default());
            assert_eq!(
                fault.map(|fault| fault.kind()),
                (!kind.affects_links()).then_some(kind)
            );
        }
    }

    #[test]
    fn stored_json_keys_are_stable() {
        for json in [
            r#"{"kind":"kill","aim":{"at":"leader","salt":1},"how":"term"}"#,
            r#"{"kind":"custom","name":"io-error","aim":{"at":"all","salt":1}}"#,
            r#"{"kind":"pause","aim":{"at":"all","salt":1,"when":{"moment":"append","after_ms":4}}}"#,
        ] {
            let fault: Fault = serde_json::from_str(json).unwrap();
            assert_eq!(serde_json::to_string(&fault).unwrap(), json);
        }
    }
}
