//! Builds a nemesis from a fault that acts on one node at a time.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::ops::{Deref, DerefMut};

use super::error::InjectError;
use super::nemesis::{HealReport, Injection, Nemesis};
use super::target::{Target, Targets, running};
use crate::faults::{ClusterView, FaultKind, FaultSpec};
use crate::schedule::PlannedFault;

/// The result of a [`NodeFault`] method.
pub type FaultResult<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

/// A fault that acts on one node at a time. [`PerNode`] turns it into a [`Nemesis`].
///
/// ```
/// use std::time::Duration;
///
/// use plimsoll_nemesis::faults::{Effect, FaultSpec};
/// use plimsoll_nemesis::inject::{FaultResult, NodeFault, PerNode, TargetNode};
///
/// struct Abort;
///
/// impl NodeFault for Abort {
///     const SPEC: FaultSpec = FaultSpec::new("abort", Effect::Crash);
///
///     fn inject(&mut self, node: &mut TargetNode) -> FaultResult {
///         Ok(node.signal(libc::SIGABRT)?)
///     }
///
///     fn verify(&mut self, node: &mut TargetNode) -> FaultResult<String> {
///         if !node.wait_for_exit(Duration::from_secs(5))? {
///             return Err("the process is still running".into());
///         }
///         Ok("the process exited".to_owned())
///     }
///
///     fn heal(&mut self, node: &mut TargetNode) -> FaultResult {
///         if node.pids().is_empty() {
///             node.restart()?;
///         }
///         Ok(())
///     }
/// }
///
/// plimsoll_nemesis::registry::register(&PerNode::new(Abort)).unwrap();
/// ```
pub trait NodeFault: Send {
    /// The fault's name and properties. A fault that makes the node exit must declare a crash or
    /// shutdown effect, or the exit is reported as a harness failure.
    const SPEC: FaultSpec;

    /// Applies the fault to a running node.
    ///
    /// # Errors
    /// An error ends the run as a harness failure.
    fn inject(&mut self, node: &mut TargetNode<'_>) -> FaultResult;

    /// Checks that the fault took effect, and returns the evidence to record in the history.
    ///
    /// # Errors
    /// An error ends the run as a harness failure, and the fault is not recorded.
    fn verify(&mut self, node: &mut TargetNode<'_>) -> FaultResult<String>;

    /// Undoes the fault. This is also called if `inject` or `verify` fails.
    ///
    /// # Errors
    /// An error ends the run as a harness failure.
    fn heal(&mut self, node: &mut TargetNode<'_>) -> FaultResult;
}

/// A named node. Dereferences to [`Target`] for its address, processes, namespace and directory.
pub struct TargetNode<'a> {
    name: &'a str,
    target: &'a mut (dyn Target + 'static),
}

impl TargetNode<'_> {
    /// Returns the node's name, such as `n1`.
    pub fn name(&self) -> &str {
        self.name
    }
}

impl Deref for TargetNode<'_> {
    type Target = dyn Target;

    fn deref(&self) -> &Self::Target {
        self.target
    }
}

impl DerefMut for TargetNode<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.target
    }
}

/// A nemesis that applies a [`NodeFault`] to each selected node.
///
/// It skips nodes that are down or already have this fault.
pub struct PerNode<F> {
    fault: F,
    /// The nodes to heal, by fault ID.
    active: BTreeMap<u64, Vec<String>>,
}

impl<F: NodeFault> PerNode<F> {
    /// Returns the built-in kind whose row is `F::SPEC`, or else a custom one.
    fn kind() -> FaultKind {
        let built_in = FaultKind::built_in().find(|kind| kind.spec() == F::SPEC);
        built_in.unwrap_or(FaultKind::Custom(const { &F::SPEC }))
    }

    /// Creates a nemesis for `fault`.
    pub fn new(fault: F) -> Self {
        Self {
            fault,
            active: BTreeMap::new(),
        }
    }

    fn apply(
        &mut self,
        id: u64,
        names: &[String],
        targets: &mut Targets,
    ) -> Result<(), InjectError> {
        for mut node in nodes(names, targets) {
            self.active
                .entry(id)
                .or_default()
                .push(node.name.to_owned());
            if Self::kind().stops_node() {
                node.expect_down();
            }
            let operation = format!("injecting {} on {}", F::SPEC.name, node.name);
            self.fault
                .inject(&mut node)
                .map_err(|error| InjectError::io(operation, io::Error::other(error)))?;
        }
        Ok(())
    }

    fn verify(
        &mut self,
        id: u64,
        names: &[String],
        targets: &mut Targets,
    ) -> Result<String, InjectError> {
        let mut evidence = Vec::new();
        for mut node in nodes(names, targets) {
            let result = self.fault.verify(&mut node);
            let text = result.map_err(|error| InjectError::NotVerified {
                id,
                name: F::SPEC.name,
                reason: format!("{}: {error}", node.name),
            })?;
            evidence.push(format!("{}: {text}", node.name));
        }
        Ok(evidence.join("; "))
    }
}

impl<F: NodeFault> Nemesis for PerNode<F> {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![Self::kind()]
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let mut names = match planned.fault.selector().resolve(view) {
            Ok(selected) => running(&selected, targets),
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        names.retain(|name| !self.active.values().any(|active| active.contains(name)));
        if names.is_empty() {
            let reason = "every target is down or already has this fault";
            return Ok(Injection::Skipped(reason.to_owned()));
        }
        let proof = self
            .apply(planned.id, &names, targets)
            .and_then(|()| self.verify(planned.id, &names, targets))
            // Roll back, but report the original error.
            .inspect_err(|_| drop(self.heal(planned.id, targets)))?;
        Ok(Injection::installed(names, proof))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        let names = self.active.remove(&id).unwrap_or_default();
        let mut failures = Vec::new();
        for mut node in nodes(&names, targets) {
            if let Err(error) = self.fault.heal(&mut node) {
                failures.push(format!("{}: {error}", node.name));
            }
        }
        if failures.is_empty() {
            return Ok(HealReport::default());
        }
        Err(InjectError::NotHealed {
            id,
            name: F::SPEC.name,
            reason: failures.join("; "),
        })
    }
}

fn nodes<'a>(names: &[String], targets: &'a mut Targets) -> impl Iterator<Item = TargetNode<'a>> {
    targets
        .iter_mut()
        .filter(|(name, _)| names.contains(name))
        .map(|(name, target)| TargetNode {
            name,
            target: target.as_mut(),
        })
}
