//! The anomaly checks of the log workload. Each module starts with the definition of its anomaly.
//!
//! A check searches the tables in `Facts`. It then verifies each finding against the recorded
//! operations, using predicates that share no code with the search.

mod aborted_read;
pub mod changing_topics;
pub mod client_crash;
mod cycles;
mod divergent_replicas;
mod duplicate;
pub(crate) mod failed_restart;
mod hw_regression;
mod inconsistent_offsets;
mod int_nonmonotonic_poll;
mod int_nonmonotonic_send;
mod int_poll_skip;
mod int_send_skip;
mod intermediate_read;
mod lost_write;
mod never_converged;
mod nonmonotonic_poll;
mod nonmonotonic_send;
mod not_recovered;
mod phantom_read;
mod poll_skip;
mod precommitted_read;
mod producer_order;
mod read_above_hw;
mod realtime_order;
mod send_order;
mod sessions;
mod sink;
mod stale_read;
mod two_leaders;
mod vanished_read;
mod witness;

pub(crate) use lost_write::lost_without_final_log;
pub(crate) use realtime_order::{append_key, confirmed_offset, read_key};
pub(crate) use sessions::pairs as session_pairs;
pub(crate) use stale_read::positions as stale_read_positions;

pub(crate) use sink::FindingSink;

use plimsoll_checkers_core::finding::Anomaly;

use crate::facts::{Facts, Partition};

/// The name, definition and detector of one anomaly.
pub(crate) struct AnomalyCheck {
    pub anomaly: Anomaly,
    pub definition: &'static str,
    pub find: Detector,
}

/// A function that searches either one partition or the whole run.
pub(crate) enum Detector {
    Partition(fn(&Facts<'_>, &Partition<'_>, &mut FindingSink)),
    Run(fn(&Facts<'_>, &mut FindingSink)),
}

/// All checks, most severe first. Reports use this order.
pub(crate) const CHECKS: &[AnomalyCheck] = &[
    lost_write::CHECK,
    vanished_read::CHECK,
    phantom_read::CHECK,
    aborted_read::CHECK,
    divergent_replicas::CHECK,
    never_converged::CHECK,
    inconsistent_offsets::CHECK,
    duplicate::CHECK,
    producer_order::CHECK,
    realtime_order::CHECK,
    sessions::MONOTONIC_READS,
    sessions::READ_YOUR_WRITES,
    sessions::MONOTONIC_WRITES,
    sessions::WRITES_FOLLOW_READS,
    poll_skip::CHECK,
    int_poll_skip::CHECK,
    nonmonotonic_poll::CHECK,
    int_nonmonotonic_poll::CHECK,
    nonmonotonic_send::CHECK,
    int_nonmonotonic_send::CHECK,
    int_send_skip::CHECK,
    intermediate_read::CHECK,
    precommitted_read::CHECK,
    cycles::G0,
    cycles::G0_PROCESS,
    cycles::G0_REALTIME,
    cycles::G1C,
    cycles::G1C_PROCESS,
    cycles::G1C_REALTIME,
    two_leaders::CHECK,
    read_above_hw::CHECK,
    hw_regression::CHECK,
    stale_read::CHECK,
    client_crash::CHECK,
    failed_restart::CHECK,
    not_recovered::CHECK,
];

/// The checks that the `txn` workload runs on its output.
///
/// Its transactions never read the output, so they cannot form a `G1c` cycle. Such a cycle needs a
/// read before a commit, which `precommitted-read` reports directly. The forbidden form of `G1b` is
/// a torn transaction.
pub(crate) const TRANSACTION_CHECKS: &[AnomalyCheck] = &[
    aborted_read::CHECK,
    precommitted_read::CHECK,
    vanished_read::CHECK,
    phantom_read::CHECK,
    inconsistent_offsets::CHECK,
    poll_skip::CHECK,
    int_poll_skip::CHECK,
    int_nonmonotonic_poll::CHECK,
    int_nonmonotonic_send::CHECK,
    cycles::G0,
];

/// The checks that can report a record which one offset held for a time, and no final log has.
pub(crate) const LOSS_CHECKS: &[AnomalyCheck] = &[
    lost_write::CHECK,
    vanished_read::CHECK,
    inconsistent_offsets::CHECK,
];

/// Returns all log anomalies, most severe first.
pub fn by_severity() -> Vec<Anomaly> {
    CHECKS.iter().map(|check| check.anomaly).collect()
}

impl AnomalyCheck {
    /// Runs the check on the whole history.
    pub(crate) fn run(&self, facts: &Facts<'_>, sink: &mut FindingSink) {
        match self.find {
            Detector::Run(find) => find(facts, sink),
            Detector::Partition(find) => {
                for partition in &facts.partitions {
                    find(facts, partition, sink);
                }
            }
        }
    }
}
