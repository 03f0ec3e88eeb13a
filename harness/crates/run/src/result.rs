//! What a child run returns to its parent.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use plimsoll_checkers::StoredVerdict;
use plimsoll_checkers::clients::library_causes::ExampleFinding;
use plimsoll_checkers::history::events::MissingFeature;
use plimsoll_engine::exit::error_chain;
use plimsoll_engine::usage::{Culprits, NotApplicable, Unsupported, UsageError};
use plimsoll_report::comparison::SmallTimeline;
use plimsoll_report::figures::Figures;
use plimsoll_report::sites::SiteMap;
use plimsoll_report::{Outcome, TestedSystem};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::client_facts::ClientFacts;
use crate::injected::InjectedFaults;
use crate::measure::ScenarioMeasures;
use crate::resolved::ClusterFacts;
use crate::situation::Situation;

/// How one test ended. An error has its reason and the names of its [`Culprits`], if they are known.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunResult {
    /// The test has a verdict.
    Finished(Box<Finished>),
    /// The cluster does not support the test's faults or workload, for this reason.
    Unsupported(String, Vec<String>),
    /// The test's faults cannot happen to the subject, for this reason.
    NotApplicable(String, Vec<String>),
    /// The options are invalid, or the cluster contradicts them.
    Usage(String, Vec<String>),
    /// The harness failed, or the child timed out or crashed.
    Failed(String, Vec<String>),
}

/// The results of a test that has a verdict.
#[derive(Debug, Serialize, Deserialize)]
pub struct Finished {
    /// The contents of `verdict.json`.
    pub verdict: serde_json::Value,
    /// The result that the run's report shows.
    pub outcome: Outcome,
    /// The loss and the downtime, with what ended them.
    pub figures: Figures,
    /// The first sentence of the report. Only for display.
    pub headline: String,
    /// The run directory.
    pub dir: PathBuf,
    /// The cause that the report gives. Only for display.
    pub cause: String,
    /// The system with its settings, as the report names it.
    pub tested_system: TestedSystem,
    /// The system's version. Empty if it is unknown.
    pub system_version: String,
    /// The version that the scenario upgrades nodes to, if it does.
    pub upgrade_version: Option<String>,
    /// The client library, if there was one.
    pub client: Option<ClientFacts>,
    /// One example of each distinct violation.
    pub examples: Vec<ExampleFinding>,
    /// The settings that were in force.
    pub facts: ClusterFacts,
    /// The nodes and replicas of each site, if the cluster has sites.
    pub site_map: Option<SiteMap>,
    /// The faults and writes over time, for a page that shows many runs.
    pub timeline: SmallTimeline,
    /// Whether the subject is the user's application.
    pub tests_application: bool,
    /// Whether the producer's options apply. The input of a consumer group is written without them.
    pub tests_producer: bool,
    /// The settings that the run's report lists, by [label](crate::setting_label). Only for display.
    pub settings: BTreeMap<String, String>,
    /// The prefix of Kafka's variables in each compose service that has any.
    pub services: BTreeMap<String, String>,
    /// The features that clients requested and the built-in broker does not implement.
    pub missing_features: BTreeSet<MissingFeature>,
    /// The situations that the run reached.
    pub situations: BTreeSet<Situation>,
    /// Whether each requested kind of random fault was injected.
    pub fault_kinds: BTreeMap<String, bool>,
    /// The faults that happened.
    pub injected: InjectedFaults,
    /// Present if a scenario with steps ran.
    pub scenario: Option<ScenarioMeasures>,
}

impl Finished {
    /// Returns the verdict. `T` is the workload detail that the caller needs.
    ///
    /// # Errors
    /// If the verdict does not have that detail.
    pub fn verdict<T: Serialize + DeserializeOwned>(&self) -> anyhow::Result<StoredVerdict<T>> {
        StoredVerdict::deserialize(&self.verdict)
            .map_err(|error| anyhow!("cannot parse the verdict: {error}"))
    }
}

impl RunResult {
    /// Classifies the error of a test.
    pub fn from_error(error: &anyhow::Error) -> Self {
        let reason = error_chain(error);
        let culprits = error.downcast_ref::<Culprits>();
        let names = culprits.map_or_else(Vec::new, |culprits| culprits.names.clone());
        if error.is::<NotApplicable>() {
            Self::NotApplicable(reason, names)
        } else if error.is::<Unsupported>() {
            Self::Unsupported(reason, names)
        } else if error.is::<UsageError>() {
            Self::Usage(reason, names)
        } else {
            Self::Failed(reason, names)
        }
    }

    /// Turns a test whose clients need another system into a usage error, for a caller that would
    /// otherwise draw conclusions from its measurements.
    #[must_use]
    pub fn require_features(self) -> Self {
        let reason = match &self {
            Self::Finished(finished) => MissingFeature::explain(&finished.missing_features),
            _ => None,
        };
        reason.map_or(self, |reason| Self::Usage(reason, Vec::new()))
    }

    /// Returns the results of a finished test.
    ///
    /// # Errors
    /// The reason that there is no verdict.
    pub fn finished(self) -> anyhow::Result<Box<Finished>> {
        match self {
            Self::Finished(finished) => Ok(finished),
            Self::Unsupported(why, _)
            | Self::NotApplicable(why, _)
            | Self::Usage(why, _)
            | Self::Failed(why, _) => Err(anyhow!(why)),
        }
    }

    pub(crate) fn append_to(&self, file: &Path) -> anyhow::Result<()> {
        let line = serde_json::to_string(self)? + "\n";
        let opened = File::options().append(true).open(file);
        opened
            .and_then(|mut file| file.write_all(line.as_bytes()))
            .with_context(|| format!("writing {}", file.display()))
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_engine::usage::{caused_by, unsupported};

    use super::RunResult;

    #[test]
    fn an_error_keeps_its_class_its_message_and_its_culprits() {
        let error = caused_by(["power"], unsupported("no disk")).context("starting");
        let RunResult::Unsupported(reason, names) = RunResult::from_error(&error) else {
            panic!("not a refusal");
        };
        assert_eq!(reason, "starting: no disk");
        assert_eq!(names, ["power"]);
    }
}
