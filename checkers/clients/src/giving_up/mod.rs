//! Finds client libraries that give up without a reason.
//!
//! If every error was retriable and within a library's limits, then its sends succeed, it raises no fatal
//! error, and its members go on. [`check_producers`] checks that for the `log` workload, and `members` for
//! `group` and `txn`. Each only chooses the moment at which a client gave up, and the period that led to it.
//! `justification` has the one rule for what justifies it, and `blame` finds the cause if nothing does.
//! `close` covers a member that runs into a timeout while it closes, although it was not waiting for a broker.
//!
//! Giving up counts as justified whenever the evidence is incomplete, so this misses some bugs. Errors that
//! leave a member usable, such as that of a commit or of an aborted transaction, are never findings. Every
//! library hands those to the application by design.

mod blame;
mod close;
mod justification;
mod members;
mod producers;
#[cfg(test)]
mod tests;

use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::verdict::Verdict;

pub(crate) use self::members::check as check_members;
pub use self::producers::check as check_producers;

/// Adds `finding`. Most runs lack the evidence for these checks, so only a finding declares one as checked.
fn report<D>(verdict: &mut Verdict<D>, finding: Finding, definition: &'static str) {
    verdict.checked(finding.anomaly, definition);
    verdict.add_finding(finding);
}
