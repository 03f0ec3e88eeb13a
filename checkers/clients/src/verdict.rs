//! Collects the findings and measurements of a pipeline workload.

use std::ops::{Deref, DerefMut};

use plimsoll_checkers_core::finding::{Decision, Finding, Permitted};
use plimsoll_checkers_core::history::Model;
use plimsoll_checkers_core::verdict::ModelVerdict;

use crate::affected::{Affected, InputViolation};

/// A verdict under construction. It also knows what a loss by the brokers permits, and which inputs
/// each violation concerns.
#[derive(Debug)]
pub(crate) struct PipelineVerdict {
    verdict: ModelVerdict,
    broker_loss: Option<Decision>,
    strict_forbids_broker_loss: bool,
    pub input_violations: Vec<InputViolation>,
}

impl PipelineVerdict {
    pub fn new(workload: &str) -> Self {
        Self {
            verdict: ModelVerdict::named(Model::Pipeline, workload),
            broker_loss: None,
            strict_forbids_broker_loss: false,
            input_violations: Vec::new(),
        }
    }

    /// Gives every violation that is added from now on the decision on a `broker_loss`, if there was one.
    /// If `strict_forbids` one, they are due to `--strict` instead.
    pub fn permit_later_findings(&mut self, broker_loss: Option<Decision>, strict_forbids: bool) {
        self.strict_forbids_broker_loss = strict_forbids;
        self.broker_loss = broker_loss;
    }

    /// Adds a finding, which makes the verdict invalid unless it is permitted.
    pub fn add(&mut self, finding: Finding) {
        self.add_with(Affected::Other, finding);
    }

    /// Like [`Self::add`], for a finding whose inputs can be followed through the request log.
    pub fn add_with(&mut self, affected: Affected, mut finding: Finding) {
        if finding.permitted == Permitted::No
            && let Some(decision) = &self.broker_loss
        {
            finding.decide(decision.clone());
        }
        if !finding.is_violation() {
            self.verdict.add(finding);
            return;
        }
        finding.is_due_to_strict |= self.strict_forbids_broker_loss;
        self.input_violations.push(InputViolation {
            anomaly: finding.anomaly,
            message: finding.message.clone(),
            affected,
            listed_at: self.verdict.add(finding),
        });
    }

    /// Sets the first sentence of the report of a valid or invalid run.
    pub fn set_summary(&mut self, sentence: impl Into<String>) {
        self.verdict.summary = Some(sentence.into());
    }

    pub fn finish(self) -> ModelVerdict {
        self.verdict.finish()
    }
}

impl Deref for PipelineVerdict {
    type Target = ModelVerdict;

    fn deref(&self) -> &ModelVerdict {
        &self.verdict
    }
}

impl DerefMut for PipelineVerdict {
    fn deref_mut(&mut self) -> &mut ModelVerdict {
        &mut self.verdict
    }
}
