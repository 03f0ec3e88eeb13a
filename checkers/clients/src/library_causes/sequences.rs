//! Recognizes the two ways in which a broker comes to reject a correct retry as out of order.
//!
//! The batches that these functions take have one producer epoch and one partition, and are in the order in
//! which they were sent.

use std::collections::BTreeSet;

use plimsoll_checkers_core::history::error_code::OUT_OF_ORDER_SEQUENCE_NUMBER;
use plimsoll_checkers_core::history::request_log::Request;

/// The number of batches that a broker remembers for each producer and partition.
const REMEMBERED_BATCHES: usize = 5;

/// Returns whether the broker, and not a fault, rejected `batch` as out of order.
pub(super) fn is_out_of_order(batch: &Request) -> bool {
    let response = batch.response.as_ref();
    response.is_some_and(|response| response.error == Some(OUT_OF_ORDER_SEQUENCE_NUMBER))
}

/// Returns whether the broker had appended the batch of `retry`, and so many of `batches` after it that it
/// no longer remembers that.
pub(super) fn is_forgotten(retry: &Request, batches: &[&Request]) -> bool {
    let appended = batches
        .iter()
        .filter(|batch| batch.is_accepted() && batch.sent_ns < retry.sent_ns);
    let sequences = BTreeSet::from_iter(appended.map(|batch| batch.fields.sequence));
    let own = retry.fields.sequence;
    sequences.contains(&own) && sequences.range(own..).count() > REMEMBERED_BATCHES
}

/// Returns whether the broker began with a later one of `batches`, and then rejected the retry of an earlier
/// one. It accepts any first sequence number from a producer that it does not know.
pub(super) fn is_first_overtaken(batches: &[&Request]) -> bool {
    let Some(first_accepted) = batches.iter().find(|batch| batch.is_accepted()) else {
        return false;
    };
    let is_rejected_retry = |batch: &&Request| {
        is_out_of_order(batch)
            && batch.sent_ns > first_accepted.sent_ns
            && batch.fields.sequence < first_accepted.fields.sequence
    };
    let Some(position) = batches.iter().position(is_rejected_retry) else {
        return false;
    };
    // After more batches, the broker could have appended the earlier one without a response, and forgotten it.
    let sequences = batches[..position]
        .iter()
        .map(|batch| batch.fields.sequence);
    let later = sequences.filter(|sequence| *sequence > batches[position].fields.sequence);
    BTreeSet::from_iter(later).len() < REMEMBERED_BATCHES
}
