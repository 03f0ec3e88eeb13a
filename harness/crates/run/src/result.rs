//! What a child run returns to its parent.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use anyhow::{Context, anyhow};
use plimsoll_checkers::history::events::MissingFeature;
use plimsoll_engine::exit::error_chain;
use plimsoll_engine::usage::{Culprits, NotApplicable, Unsupported, UsageError};
use serde::{Deserialize, Serialize};

use crate::finished::FinishedRun;

/// How one test ended. An error has its reason and the names of its [`Culprits`], if they are known.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunResult {
    /// The test has a verdict.
    Finished(Box<FinishedRun>),
    /// The cluster does not support the test's faults or workload, for this reason.
    Unsupported(String, Vec<String>),
    /// The test's faults cannot happen to the subject, for this reason.
    NotApplicable(String, Vec<String>),
    /// The options are invalid, or the cluster contradicts them.
    Usage(String, Vec<String>),
    /// The harness failed, or the child timed out or crashed.
    Failed(String, Vec<String>),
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

    /// Returns why the test could not be carried out, unless it finished or the subject refused it.
    pub fn failure(&self) -> Option<&str> {
        match self {
            Self::Usage(reason, _) | Self::Failed(reason, _) => Some(reason),
            Self::Finished(_) | Self::Unsupported(..) | Self::NotApplicable(..) => None,
        }
    }

    /// Returns the results of a finished test.
    ///
    /// # Errors
    /// The reason that there is no verdict.
    pub fn finished(self) -> anyhow::Result<Box<FinishedRun>> {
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
