//! Checks an unmodified application, from its input, its output and its requests.

mod contents;
mod diagnose;
mod difference;
mod expected;
mod idempotency;
mod learn;
mod log;
mod restart;
mod stall;
#[cfg(test)]
mod tests;
mod untested;

use std::collections::BTreeSet;

pub use self::contents::is_reproduced;
pub use self::expected::Expected;
pub use self::learn::{describe_reference, learn_reference};
use self::log::Logs;
pub use self::untested::MISSED_COUNT;
use super::requests::Requests;
use super::{Expectation, Facts, Observed, Unit, VerdictBuilder, end_to_end};
use crate::attribution::Component;
use crate::checker::CheckError;
use crate::history::Op;
use crate::history::events::InstanceExit;
use crate::history::pipeline::{Eviction, Invariant, Shape};
use crate::models::Anomaly;

/// The partition name under which the lines of a text output are recorded. Offsets are line
/// numbers.
pub const SINK: &str = "sink";
/// The anomaly of a failed `--check-command`.
pub const BROKEN_INVARIANT: &str = "broken-invariant";
/// The anomaly of an output that the reference or an idempotency key rules out.
const WRONG_OUTPUT: &str = "wrong-output";

/// The count that a verdict has if unreadable inputs were sent.
pub const MALFORMED_COUNT: &str = "malformed_count";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut VerdictBuilder) -> Result<(), CheckError> {
    let settings = facts.require(facts.header.app.as_ref())?;
    let expectation = Expectation {
        delivery: settings.expect,
        ordered: settings.ordered,
        subject: Component::Application,
    };
    let (logs, requests) = (Logs::read(facts.history)?, Requests::read(facts)?);
    match facts.expected.shape() {
        Some(Shape::Unknown) => {
            verdict.unknown("this run only recorded a reference, so its outputs were not checked")
        }
        Some(Shape::Anonymous | Shape::Latest) => {
            contents::check_all(facts, &expectation, verdict)?
        }
        _ => {
            let output = (&facts.output_log, requests.as_ref());
            end_to_end::check_with_requests(facts, output, &expectation, verdict);
            contents::check_each(facts, expectation.delivery, verdict)?;
        }
    }
    stall::check(facts, &logs, verdict);
    restart::check(facts, verdict)?;
    check_invariant(facts, verdict)?;
    facts.expected.report(facts, verdict);
    if let Some(requests) = &requests {
        untested::report_misses(facts, requests, verdict);
        if facts.expected.shape() == Some(&Shape::Latest)
            && settings.expect.permits_loss().is_none()
        {
            untested::report_hidden_losses(facts, requests, verdict);
        }
    }
    if settings.expect.permits_loss().is_none() {
        untested::report_acks(facts, verdict);
    }
    let diagnoses = diagnose::diagnose(facts, requests.as_ref(), &logs, &verdict.violations);
    verdict.diagnoses(diagnoses);
    report_instances(facts, verdict)?;
    report_dependencies(facts, &settings.dependencies, verdict);
    Ok(())
}

fn check_invariant(facts: &Facts<'_>, verdict: &mut VerdictBuilder) -> Result<(), CheckError> {
    // An invariant need not hold while records are still being processed.
    let Some(result) = Observed::<Invariant>::all(facts.history)?
        .pop()
        .filter(|_| facts.drained)
    else {
        return Ok(());
    };
    verdict.checked(
        BROKEN_INVARIANT,
        "--check-command failed after all input was processed",
    );
    if !result.holds {
        let message = format!("--check-command {}", result.output);
        let finding = Anomaly::from_events(BROKEN_INVARIANT, message, [result.op]);
        verdict
            .add(finding.attributed_to(Component::Application, "The invariant is the user's own."));
    }
    Ok(())
}

/// Returns the exits that no fault caused, with their events.
fn crashes<'h>(facts: &Facts<'h>) -> Vec<(&'h Op, InstanceExit)> {
    let exits = facts.history.observations::<InstanceExit>();
    exits.filter(|(_, exit)| !exit.expected).collect()
}

/// Instances are restarted, so an application that crashes can still deliver everything.
fn report_instances(facts: &Facts<'_>, verdict: &mut VerdictBuilder) -> Result<(), CheckError> {
    if let count @ 1.. = crashes(facts).len() as u64 {
        verdict.metric("unexpected exits", Some(count), Unit::Count);
    }
    if !Observed::<Eviction>::all(facts.history)?.is_empty() {
        verdict.note("members were removed from the group as soon as their instance stopped; real downtime also includes session.timeout.ms");
    }
    Ok(())
}

fn report_dependencies(facts: &Facts<'_>, dependencies: &[String], verdict: &mut VerdictBuilder) {
    let links = facts.faults.iter().flat_map(|it| &it.injection.impaired);
    let faulted = BTreeSet::from_iter(links.map(|(_, to)| to.as_str()));
    for name in dependencies
        .iter()
        .filter(|it| !faulted.contains(it.as_str()))
    {
        verdict.note(format!("no fault hit the dependency {name}"));
    }
}
