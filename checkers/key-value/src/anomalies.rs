//! Defines the key-value anomalies.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::Model;

/// Each anomaly with its definition.
const ANOMALIES: [(Anomaly, &str); 14] = [
    (
        Anomaly::LostWrite,
        "an acknowledged write is on no replica at the end, and no later or concurrent write replaced it",
    ),
    (
        Anomaly::LostUpdate,
        "an acknowledged add is on no replica at the end",
    ),
    (
        Anomaly::PhantomRead,
        "a read returned a value that had not been written",
    ),
    (Anomaly::G1a, "a read returned a value whose write failed"),
    (Anomaly::Duplicate, "a set contains an element twice"),
    (
        Anomaly::Diverged,
        "replicas still differ at the end of the run",
    ),
    (
        Anomaly::NotLinearizable,
        "a single copy of the data could not have given the responses that the clients got",
    ),
    (
        Anomaly::NotSequential,
        "no order that respects each client's order explains the reads",
    ),
    (
        Anomaly::StaleRead,
        "a read missed a write that was acknowledged before it began",
    ),
    (
        Anomaly::Siblings,
        "a read returned several concurrent values",
    ),
    (
        Anomaly::ReadYourWrites,
        "a client's read missed its own acknowledged write",
    ),
    (
        Anomaly::MonotonicReads,
        "a client read an older state than it had read before",
    ),
    (
        Anomaly::MonotonicWrites,
        "a client's writes were applied out of order",
    ),
    (
        Anomaly::WritesFollowReads,
        "a client's write is ordered before a value that the client had read",
    ),
];

/// Returns the anomalies that are checked for `model`, with their definitions.
pub(super) fn checked_for(model: Model) -> impl Iterator<Item = (Anomaly, &'static str)> {
    let applies = move |anomaly| match anomaly {
        Anomaly::LostWrite | Anomaly::Siblings => model == Model::CasRegister,
        Anomaly::LostUpdate => model != Model::CasRegister,
        Anomaly::Duplicate => model == Model::SetFull,
        Anomaly::PhantomRead | Anomaly::G1a => model != Model::Counter,
        Anomaly::MonotonicWrites | Anomaly::WritesFollowReads => model != Model::Counter,
        Anomaly::NotSequential => model != Model::Counter,
        _ => true,
    };
    ANOMALIES
        .into_iter()
        .filter(move |(anomaly, _)| applies(*anomaly))
}
