//! Runs the log checks that apply to transactions on the output topic.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_log::check_transactions;

use crate::{Facts, PipelineVerdict};

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let last_offset = |key: &str| {
        let read = facts.output_log.results.get(key)?;
        if read.error.is_some() {
            return None;
        }
        Some(facts.output_log.records(key).last()?.offset)
    };
    let is_output = |key: &str| !facts.info.is_input(key);
    for finding in check_transactions(
        facts.history,
        facts.timeline,
        &is_output,
        &last_offset,
        verdict,
    ) {
        // Without a final read the run is already unknown, and such findings are only guesses.
        if finding.scope != Scope::Unconfirmed {
            verdict.add(evaluate(facts, finding));
        }
    }
}

fn evaluate(facts: &Facts<'_>, finding: Finding) -> Finding {
    let is_expected = matches!(finding.scope, Scope::Expected | Scope::Lost);
    let guarantees = &facts.header.guarantees;
    let permitted = if is_expected {
        guarantees.permits(finding.anomaly, finding.scope)
    } else {
        None
    };
    let (component, evidence) = match permitted {
        Some(_) => (
            Component::Configuration,
            "Kafka's transactions permit this.",
        ),
        None => (
            Component::Unknown,
            "The producer, the broker and the consumer each take part in isolation.",
        ),
    };
    finding
        .caused_by(component, evidence)
        .permitted_if(permitted)
}
