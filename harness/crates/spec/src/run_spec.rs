//! The resolved description of one run.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::options::{Key, Options, Overrides};
use crate::planned_faults::PlannedFaults;
use crate::scenario::Scenario;

/// What a run is asked to do. It is validated, and never changes after [`resolve`](crate::resolve).
///
/// The serialized form names the `client-config` file instead of quoting it, because it may hold
/// secrets. Deserializing reads that file again.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct RunSpec {
    pub(crate) options: Options,
    pub(crate) scenario: Option<Scenario>,
    pub(crate) given: Overrides,
    /// The given options, plus those from the scenario, the system description and Kafka settings.
    pub(crate) explicit: Overrides,
    pub(crate) timeout: Duration,
}

impl RunSpec {
    /// Returns the requested value of every option.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the scenario that replaces random faults, if any.
    pub fn scenario(&self) -> Option<&Scenario> {
        self.scenario.as_ref()
    }

    /// Returns the options that the user set, with flags, a config file or the `Test` builder.
    pub fn given(&self) -> &Overrides {
        &self.given
    }

    /// Returns whether any source set the option, so that no default may replace it.
    pub fn is_set(&self, key: Key) -> bool {
        self.explicit.contains(key)
    }

    /// Returns the faults that are requested.
    pub fn faults(&self) -> PlannedFaults {
        PlannedFaults::new(&self.options, self.scenario())
    }

    /// Returns whether the faults come from steps that arrive during the run.
    pub fn takes_steps(&self) -> bool {
        let is_random = self.is_set(Key::Faults) && !self.options.faults.kinds.is_empty();
        self.options.workload.is_external() && !is_random
    }

    /// Returns whether the run has a scenario that ends with its last step, instead of the time limit.
    pub fn ends_with_last_step(&self) -> bool {
        self.scenario().is_some_and(|scenario| !scenario.is_timed())
    }

    /// Returns whether the time limit is worth showing. A scenario that ends with its last step has one
    /// only as a safeguard, unless the user set it.
    pub fn shows_time_limit(&self) -> bool {
        !self.ends_with_last_step() || self.given.contains(Key::TimeLimit)
    }

    /// Returns the wall-clock time after which the run counts as hung.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }
}

impl Serialize for RunSpec {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for RunSpec {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut spec = Self::deserialize(deserializer)?;
        let loaded = spec
            .options
            .apply_client_config(&spec.given, &spec.explicit);
        loaded.map(|()| spec).map_err(serde::de::Error::custom)
    }
}
