//! What the faults of a log run exercised.

use plimsoll_checkers_core::coverage::FaultCoverage;

use super::Measures;

/// Returns the faults of a run and the cluster's reactions to them.
pub(crate) fn fault_coverage(measures: &Measures) -> FaultCoverage {
    let windows = measures.fault_windows.iter().map(|fault| &fault.window);
    let durations = windows.filter_map(|window| window.to_ns?.checked_sub(window.from_ns));
    FaultCoverage {
        faults: measures.faults,
        longest_fault_ms: durations.max().unwrap_or(0) / 1_000_000,
        leader_changes: measures.leader_changes,
        isr_shrinks: measures.isr_shrinks,
        changes_under_load: measures.changes_under_load,
        is_from_proxy: measures.is_from_proxy,
        were_idle: were_idle(measures),
        ..FaultCoverage::default()
    }
}

/// Returns whether all faults were network faults, and none of them affected a write. An affected
/// write is acknowledged during the fault, fails, times out or waits. Always false for a history
/// from a proxy, for which `fault_requests` counts the requests instead.
fn were_idle(measures: &Measures) -> bool {
    let mut windows = measures.fault_windows.iter();
    let affected = measures.acks_in_fault_windows + measures.failed + measures.indeterminate;
    !measures.is_from_proxy
        && windows.all(|window| window.window.description.affects_links())
        && measures.acked > 0
        && affected == 0
        && measures.unavailable.writes.worst_ms == 0
}
