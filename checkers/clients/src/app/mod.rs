//! Checks an unmodified application, from its input, its output and its requests.
//!
//! An application records no operations, and the checker does not know its logic. It has three sources instead.
//! The final reads show which inputs have outputs. The *control runs*, which have no faults, show which outputs
//! are normal. The request log shows what each process fetched, sent and committed. The first two decide whether
//! there is a violation, and the third names the bug.
//!
//! # An example
//! An application commits its offsets as soon as it has fetched, and claims at-least-once delivery. Inputs 1 to
//! 4 are at offsets 0 to 3.
//!
//! ```text
//! process 1  Fetch: inputs 1 to 3
//! process 1  OffsetCommit 3
//! process 1  Produce: the output of input 1
//! process 1  is killed
//! process 2  Fetch: input 4,  OffsetCommit 4,  Produce: the output of input 4
//! ```
//!
//! 1. **What was expected?** From the control runs, `learn.rs` has derived the [`Shape`] of the output. Here
//!    every input has one output with its id. `expected.rs` applies that to this run, and exempts inputs that
//!    went to a dead-letter topic.
//! 2. **What went wrong?** [`end_to_end`] compares the ids, and reports inputs 2 and 3 as a `lost-input`. Outputs
//!    without ids are compared by `contents` instead, and `stall` finds an application that stops working.
//! 3. **Why?** [`InputRequests`] has the fetches, sends and commits of each input. `causes/loss.rs` finds the
//!    process that committed past input 2. That process never sent an output of it, and died before it finished
//!    an input that it had fetched later. So the application commits before it does the work. If the process had
//!    gone on to later inputs, it would have dropped this one instead, which needs another fix.
//! 4. **What is the evidence?** `causes/life.rs` lists the events that concern one of the lost inputs, much like
//!    the lines above.
//! 5. **What fixes it?** The recommendation depends on the cause and on the application's *practices*, which
//!    `practices.rs` reads from the requests. It therefore never asks for something that is already done, such as
//!    using transactions.
//!
//! A cause never changes the verdict. Without a usable request log the loss is still a violation, and only its
//! cause is unknown.
//!
//! # When a pass means little
//! If the kill had come while the process was idle, the same application would have lost nothing. `not_tested.rs`
//! notices faults that met no unfinished work. `early_commits` finds the commits that passed an input before its
//! output was confirmed, and says whether a crash hit such a moment.
//!
//! Read `check` below first, and then `causes/mod.rs`.

mod causes;
mod contents;
mod control_run;
mod crash_loop;
mod difference;
mod early_commits;
mod expected;
mod idempotency;
mod irregular;
mod learn;
mod log;
mod misplaced_commit;
mod not_tested;
#[cfg(test)]
mod order_tests;
mod other_outputs;
#[cfg(test)]
mod output_tests;
mod practices;
mod restart;
mod retries;
mod shape;
mod speed;
mod stall;
mod sums;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::{Eviction, FullBacklog, Invariant, Shape};
use plimsoll_checkers_core::history::{History, HistoryError};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::verdict::Unit;

pub use self::contents::is_reproduced;
use self::early_commits::EarlyCommits;
pub use self::expected::Expected;
pub use self::irregular::gap_patience_ms;
pub use self::learn::{describe_control_runs, learn_control_runs};
use self::log::Logs;
use self::other_outputs::OtherOutputs;
pub use self::stall::Expiries;
use crate::end_to_end::{self, Expectation};
use crate::input_requests::InputRequests;
use crate::{Facts, Observed, PipelineVerdict};

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let settings = facts.require(facts.header.app.as_ref())?;
    let expectation = Expectation {
        delivery: settings.expect,
        ordered: settings.ordered,
        subject: Component::Application,
    };
    let logs = Logs::read(facts.history)?;
    let requests = InputRequests::read(facts)?;
    if let Some(backlog) = unawaited_backlog(facts.history) {
        check_progress(facts, requests.as_ref(), &logs, &backlog, verdict);
        return report_instances(facts, verdict);
    }
    check_output(facts, requests.as_ref(), &expectation, verdict)?;
    let other_outputs = OtherOutputs::check(facts, &logs, &expectation)?;
    stall::check(facts, requests.as_ref(), &logs, verdict);
    crash_loop::check_without_offset(facts, &logs, verdict);
    irregular::check(facts, verdict);
    // Inputs that are still missing from another output did not just wait for the restart.
    if !other_outputs.have_loss() {
        restart::check(facts, verdict)?;
    }
    misplaced_commit::check(facts, verdict);
    check_invariant(facts, verdict)?;
    report_expected(facts, verdict);
    if !settings.ordered {
        verdict.note("the order of the outputs was not checked, because --ordered is not set");
    }
    not_tested::report(facts, requests.as_ref(), settings.expect, verdict);
    let mut early_commits = EarlyCommits::find(facts, requests.as_ref());
    causes::add_causes(facts, requests.as_ref(), &early_commits, &logs, verdict);
    early_commits.merge(&other_outputs.early_commits);
    other_outputs.add_to(facts, verdict);
    early_commits::report(facts, &early_commits, settings.expect, verdict);
    report_instances(facts, verdict)?;
    report_dependencies(facts, &settings.dependencies, verdict);
    Ok(())
}

/// Compares one output with the inputs, in the way that its shape allows.
fn check_output(
    facts: &Facts<'_>,
    requests: Option<&InputRequests<'_>>,
    expectation: &Expectation,
    verdict: &mut PipelineVerdict,
) -> Result<(), HistoryError> {
    match facts.expected.shape() {
        Some(Shape::Unknown) => verdict.add_not_tested(Reason::ControlRun),
        Some(shape) if shape.is_compared_as_whole() => {
            contents::check_all(facts, expectation, verdict)?
        }
        _ => {
            end_to_end::check(facts, &facts.output_log, requests, expectation, verdict);
            contents::check_each(facts, expectation.delivery, verdict)?;
            if let Some(requests) = requests
                && expectation.ordered
            {
                retries::report(facts, requests, verdict);
            }
        }
    }
    Ok(())
}

/// Returns what became of the run's full backlog, if it had one and did not wait for all of it.
pub(super) fn unawaited_backlog(history: &History) -> Option<FullBacklog> {
    let (_, backlog) = history.observations::<FullBacklog>().next_back()?;
    (!backlog.is_awaited).then_some(backlog)
}

/// Checks only that the application makes progress. The run did not wait for the outputs of `backlog`,
/// and the control runs may not show what they should be.
fn check_progress(
    facts: &Facts<'_>,
    requests: Option<&InputRequests<'_>>,
    logs: &Logs<'_>,
    backlog: &FullBacklog,
    verdict: &mut PipelineVerdict,
) {
    verdict.counts.backlog_count = Some(backlog.inputs);
    let inputs = with_separators(backlog.inputs);
    verdict.note("the run did not wait for all of its backlog, so its outputs were not checked");
    if backlog.is_survived {
        // A partition that was still waiting for its turn would look stuck.
        stall::declare_livelock(verdict);
        verdict.set_summary(format!(
            "The application kept its partitions with {inputs} inputs waiting in each."
        ));
        return;
    }
    verdict.add_not_tested(Reason::BacklogNotCommitted { inputs });
    stall::check(facts, requests, logs, verdict);
    crash_loop::check_without_offset(facts, logs, verdict);
    causes::add_causes(facts, requests, &EarlyCommits::default(), logs, verdict);
}

/// Says which inputs need no output, and what the control runs showed.
fn report_expected(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let expected = &facts.expected;
    let count_sent =
        |ids: &BTreeSet<i64>| ids.iter().filter(|id| facts.input(**id).is_some()).count() as u64;
    let malformed = count_sent(&expected.malformed);
    if malformed > 0 {
        verdict.counts.malformed_count = Some(malformed);
        verdict.metric("malformed inputs", Some(malformed), Unit::Count);
    }
    for (topic, ids) in &expected.diverted {
        let count = count_sent(ids);
        if count > 0 {
            verdict.note(format!(
                "{} inputs have no output but are in topic {topic}, so they do not count as lost",
                with_separators(count)
            ));
        }
    }
    if let Some(control_runs) = &expected.control_runs
        && control_runs.shape != Shape::Unknown
    {
        verdict.note(describe_control_runs(control_runs));
    }
}

fn check_invariant(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let Some(result) = Observed::<Invariant>::all(facts.history)?.pop() else {
        return Ok(());
    };
    // An invariant need not hold while records are still being processed.
    if !facts.drained {
        return Ok(());
    }
    verdict.checked(
        Anomaly::BrokenInvariant,
        "--check-command failed after all input was processed",
    );
    if !result.holds {
        let message = format!("--check-command {}", result.output);
        let finding = Finding::from_events(Anomaly::BrokenInvariant, message, [result.op]);
        verdict.add(finding.caused_by(Component::Application, "The invariant is the user's own."));
    }
    Ok(())
}

/// Instances are restarted, so an application that crashes can still deliver everything.
fn report_instances(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let count = facts.timeline.instances.crashes().count() as u64;
    if count > 0 {
        verdict.counts.exit_count = Some(count);
        verdict.metric("unexpected exits", Some(count), Unit::Count);
    }
    if !Observed::<Eviction>::all(facts.history)?.is_empty() {
        verdict.note("plimsoll removed each stopped consumer from its group at once. In production, its partitions would also wait for session.timeout.ms");
    }
    Ok(())
}

fn report_dependencies(facts: &Facts<'_>, dependencies: &[String], verdict: &mut PipelineVerdict) {
    let links = facts.faults().flat_map(|fault| &fault.injection.impaired);
    let faulted = BTreeSet::from_iter(links.map(|(_, to)| to.as_str()));
    for name in dependencies
        .iter()
        .filter(|dependency| !faulted.contains(dependency.as_str()))
    {
        verdict.note(format!("no fault hit the dependency {name}"));
    }
}
