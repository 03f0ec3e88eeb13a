//! Recognizes the two ways in which a broker comes to reject a correct retry as out of order.
//!
//! The batches that these functions take have one producer epoch and one partition, and are in the order in
//! which they were sent.

use std::collections::BTreeSet;

use plimsoll_checkers_core::history::request_log::Request;
use plimsoll_checkers_core::timeline::SentRequest;

/// The number of batches that a broker remembers for each producer and partition.
const REMEMBERED_BATCHES: usize = 5;

/// Returns whether the broker appended the batch of `retry` and then at least [`REMEMBERED_BATCHES`] later
/// ones, so that it no longer recognizes the retry as a duplicate.
pub(super) fn is_forgotten(retry: &Request, batches: &[&SentRequest]) -> bool {
    let appended = batches
        .iter()
        .filter(|batch| batch.is_accepted() && batch.sent_ns < retry.sent_ns);
    let sequences = BTreeSet::from_iter(appended.map(|batch| batch.fields.sequence));
    let own = retry.fields.sequence;
    sequences.contains(&own) && sequences.range(own..).count() > REMEMBERED_BATCHES
}

/// Returns the first of `batches` that the broker accepted, if it has a later sequence number than `batch`.
/// A broker accepts any first sequence number from a producer that it does not know.
pub(super) fn overtaker<'a>(
    batch: &Request,
    batches: &[&'a SentRequest],
) -> Option<&'a SentRequest> {
    let first = batches.iter().find(|other| other.is_accepted())?;
    (first.fields.sequence > batch.fields.sequence).then_some(*first)
}

/// Returns whether the broker rejected the retry of one of `batches` because of its [`overtaker`].
pub(super) fn is_first_overtaken(batches: &[&SentRequest]) -> bool {
    let is_rejected_retry = |batch: &SentRequest| {
        batch.is_out_of_order()
            && overtaker(batch, batches).is_some_and(|later| later.sent_ns < batch.sent_ns)
    };
    let Some(position) = batches.iter().copied().position(is_rejected_retry) else {
        return false;
    };
    // After more batches, the broker could have appended the earlier one without a response, and forgotten it.
    let sequences = batches[..position]
        .iter()
        .map(|batch| batch.fields.sequence);
    let later = sequences.filter(|sequence| *sequence > batches[position].fields.sequence);
    BTreeSet::from_iter(later).len() < REMEMBERED_BATCHES
}
