//! What a cluster supports. Other crates consult this instead of asking which kind it is.

use plimsoll_engine::usage::{caused_by, not_applicable, unsupported};
use plimsoll_nemesis::faults::{FaultKind, Need};
use plimsoll_nemesis::schedule::script::{Action, Step};

use crate::options::{Key, Options, Overrides};
use crate::planned_faults::PlannedFaults;
use crate::run_spec::RunSpec;
use crate::scenario::Scenario;

type FaultFilter = fn(FaultKind) -> bool;

/// The faults, operations and options that a cluster supports, and the properties that decide how a
/// run treats it.
#[derive(Clone, Debug)]
pub struct Capabilities {
    /// The cluster as messages name it, such as `a compose cluster`.
    pub name: &'static str,
    /// Replaces the declared defaults of options.
    pub defaults: Overrides,
    /// Whether the nodes and their settings are discovered rather than chosen.
    pub is_discovered: bool,
    /// Whether the cluster has other users, so that it also changes without an injected fault.
    pub is_shared: bool,
    /// Whether the run takes place in virtual time, and so must be deterministic.
    pub has_virtual_time: bool,
    /// Whether network faults can separate a client instance from the brokers.
    pub isolates_instances: bool,
    /// Selects the faults for which the nodes' data must be on the fault-injecting file system.
    pub needs_fuse: FaultFilter,
    /// Selects the refused faults that have nothing to act on, and so leave nothing untested.
    pub inapplicable_faults: FaultFilter,
    refused_faults: Vec<(FaultFilter, String)>,
    pub(crate) refused_options: Vec<(Key, &'static str)>,
}

impl Capabilities {
    /// Returns the capabilities of a cluster that supports everything.
    pub fn new(name: &'static str) -> Self {
        Self {
            name,
            defaults: Overrides::default(),
            is_discovered: false,
            is_shared: false,
            has_virtual_time: false,
            isolates_instances: true,
            needs_fuse: |kind| kind.needs(Need::Fuse),
            inapplicable_faults: |_| false,
            refused_faults: Vec::new(),
            refused_options: Vec::new(),
        }
    }

    /// Declares that the selected faults or operations do not work. `reason` should say what to do.
    pub fn refuse_faults(&mut self, filter: FaultFilter, reason: impl Into<String>) {
        self.refused_faults.push((filter, reason.into()));
    }

    /// Declares that these options must keep their defaults.
    pub fn refuse_options(&mut self, keys: &[Key], reason: &'static str) {
        self.refused_options
            .extend(keys.iter().map(|key| (*key, reason)));
    }

    /// Returns why the cluster does not support `kind`, if it does not.
    pub fn refusal(&self, kind: FaultKind) -> Option<&str> {
        let refused = self.refused_faults.iter().find(|(filter, _)| filter(kind));
        refused.map(|(_, reason)| reason.as_str())
    }

    /// Returns whether the nodes' data is on the fault-injecting file system in a run with `faults`.
    pub fn uses_fuse(&self, faults: &PlannedFaults) -> bool {
        faults.any(self.needs_fuse)
    }

    /// Returns `scenario` without the optional faults that the cluster cannot inject, and their heals.
    pub fn without_refused_optional(&self, mut scenario: Scenario) -> Scenario {
        self.drop_refused_optional(&mut scenario.steps, &mut Vec::new());
        scenario
    }

    /// `dropped` gets the names of the faults that are removed.
    fn drop_refused_optional(&self, steps: &mut Vec<Step>, dropped: &mut Vec<String>) {
        steps.retain_mut(|step| match &mut step.action {
            Action::Inject {
                fault,
                name,
                is_optional: true,
                ..
            } if self.refusal(fault.kind()).is_some() => {
                dropped.extend(name.clone());
                false
            }
            Action::Heal(Some(name)) => !dropped.contains(name),
            Action::ForEach(_, body)
            | Action::ForEachDependency(body)
            | Action::ForEachTopic(body)
            | Action::Meanwhile(body) => {
                self.drop_refused_optional(body, dropped);
                true
            }
            _ => true,
        });
    }

    /// Returns the options of `spec` without the default faults that the cluster does not support,
    /// and a sentence about each omission.
    ///
    /// # Errors
    /// [`Unsupported`](plimsoll_engine::usage::Unsupported) if such a fault was requested, unless
    /// its step is optional.
    pub fn restrict(&self, spec: &RunSpec) -> anyhow::Result<(Options, Vec<String>)> {
        let mut options = spec.options().clone();
        let mut notes = Vec::new();
        let is_requested = spec.scenario().is_some() || spec.is_set(Key::Faults);
        let scenario = spec.scenario().cloned();
        let scenario = scenario.map(|scenario| self.without_refused_optional(scenario));
        for (filter, reason) in &self.refused_faults {
            let faults = PlannedFaults::new(&options, scenario.as_ref());
            match faults.find(filter) {
                Some(name) if is_requested => {
                    let message = format!("cannot inject {name}: {reason}");
                    let error = if faults.any(self.inapplicable_faults) {
                        not_applicable(message)
                    } else {
                        unsupported(message)
                    };
                    return Err(caused_by([name], error));
                }
                Some(name) => notes.push(format!("this run has no {name} faults: {reason}")),
                None => {}
            }
            options.faults.kinds.retain(|kind| !filter(*kind));
        }
        Ok((options, notes))
    }
}
