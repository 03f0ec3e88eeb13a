//! Finds the cause of duplicates and reordering from the headers of the stored batches.
//!
//! The producer writes the producer id, epoch and sequence, and the batch CRC covers them. Within
//! one id and epoch a broker must append each sequence once and in order, and it must reject older
//! epochs (KIP-98). It cannot recognize a record that is resent after an epoch bump (KIP-360).

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::Component::{self, Broker, Client, Unknown};
use plimsoll_checkers_core::cause::{Cause, CauseKind};

use crate::facts::copies::StoredCopy;

/// The maximum number of copies listed in the evidence.
const COPIES_LISTED: usize = 4;

/// Returns the cause of several `copies` of a record, or `None` if fewer than two are known.
///
/// `follows_failure` is whether its producer had given up on a record, which is a client's own
/// reason to bump its epoch.
pub(super) fn duplicate(copies: &[StoredCopy], follows_failure: bool) -> Option<Cause> {
    let (first, rest) = copies.split_first().filter(|(_, rest)| !rest.is_empty())?;
    let spans_epochs = rest.iter().any(|copy| copy.producer() != first.producer());
    let mut seen = BTreeSet::new();
    let mut numbered = copies
        .iter()
        .filter_map(|copy| Some((copy.producer()?, copy.sequence())));
    let (component, cause_kind, conclusion) = if numbered.any(|number| !seen.insert(number)) {
        (
            Broker,
            Some(CauseKind::SameSequence),
            "The broker appended the same producer id, epoch and sequence twice",
        )
    } else if rest.iter().all(|copy| copy.batch == first.batch) {
        (
            Client,
            Some(CauseKind::MisnumberedRecords),
            "The client put the record into one batch twice",
        )
    } else if copies.iter().any(|copy| copy.producer().is_none()) {
        (
            Unknown,
            None,
            "Without a producer id, a client retry looks the same as a repeated append",
        )
    } else if rest
        .iter()
        .any(|copy| copy.batch.producer_id != first.batch.producer_id)
    {
        (
            Client,
            Some(CauseKind::NewProducerId),
            "The client resent the record under a different producer id, which a broker cannot deduplicate",
        )
    } else if spans_epochs && !follows_failure {
        (
            Unknown,
            Some(CauseKind::NewEpochWithoutFailure),
            "The client resent the record under a different producer epoch although no send had failed; a broker that has lost its producer state can force that",
        )
    } else if spans_epochs {
        (
            Client,
            Some(CauseKind::NewEpoch),
            "The client resent the record under a different producer epoch, which a broker cannot deduplicate",
        )
    } else {
        (
            Client,
            Some(CauseKind::MisnumberedRecords),
            "The client resent the record with a new sequence number, which a broker cannot deduplicate",
        )
    };
    Some(citing(component, conclusion, copies).through(cause_kind))
}

/// Returns the cause of an inversion: the producer received `earlier` first, but it has the higher offset.
pub(super) fn reordering(earlier: StoredCopy, later: StoredCopy) -> Cause {
    let conclude = |component, kind: CauseKind, conclusion| {
        citing(component, conclusion, &[later, earlier]).through(kind)
    };
    if earlier.batch == later.batch {
        let conclusion = "The client put both records into one batch in the wrong order";
        return conclude(Client, CauseKind::MisnumberedRecords, conclusion);
    }
    let (Some((id, epoch)), Some((later_id, later_epoch))) = (earlier.producer(), later.producer())
    else {
        let conclusion =
            "Without sequence numbers, the order in which the client sent the batches is not known";
        return conclude(Unknown, CauseKind::Unknown, conclusion);
    };
    if later.was_produced_before(&earlier) {
        let conclusion =
            "The client assigned sequence numbers in the wrong order, and the broker followed them";
        return conclude(Client, CauseKind::MisnumberedRecords, conclusion);
    }
    if earlier.was_produced_before(&later) {
        let conclusion = "The client numbered the records in order, and the broker appended them out of sequence";
        return conclude(Broker, CauseKind::OutOfSequence, conclusion);
    }
    if id == later_id && epoch < later_epoch {
        let conclusion = "The broker accepted an old producer epoch after a newer one";
        return conclude(Broker, CauseKind::OutOfSequence, conclusion);
    }
    // A client also starts a new epoch when a broker has wrongly accepted a gap in the sequence.
    let kind = if id == later_id {
        CauseKind::NewEpoch
    } else {
        CauseKind::NewProducerId
    };
    conclude(
        Unknown,
        kind,
        "The sequence numbers of these batches cannot be compared",
    )
}

fn citing(component: Component, conclusion: &str, copies: &[StoredCopy]) -> Cause {
    let listed: Vec<String> = copies
        .iter()
        .take(COPIES_LISTED)
        .map(ToString::to_string)
        .collect();
    component.because(format!("{conclusion}: {}.", listed.join("; ")))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::StoredBatch;

    use super::*;

    /// Returns a copy at `offset` that is alone in its batch.
    fn copy(offset: i64, (producer_id, epoch, sequence): (i64, i16, i32)) -> StoredCopy {
        let batch = StoredBatch::from((offset, offset, producer_id, epoch, sequence));
        StoredCopy { offset, batch }
    }

    #[test]
    fn the_header_of_the_second_copy_shows_why_it_was_not_deduplicated() {
        for (second, follows_failure, expected) in [
            ((7, 0, 0), false, (Broker, CauseKind::SameSequence)),
            ((7, 0, 1), false, (Client, CauseKind::MisnumberedRecords)),
            ((8, 0, 0), false, (Client, CauseKind::NewProducerId)),
            ((7, 1, 0), true, (Client, CauseKind::NewEpoch)),
            (
                (7, 1, 0),
                false,
                (Unknown, CauseKind::NewEpochWithoutFailure),
            ),
        ] {
            let copies = [copy(0, (7, 0, 0)), copy(1, second)];
            let cause = duplicate(&copies, follows_failure).unwrap();
            assert_eq!((cause.component, cause.kind), expected, "{second:?}");
        }
    }

    #[test]
    fn the_header_of_the_overtaken_record_shows_who_reordered_it() {
        for (overtaken, expected) in [
            ((7, 1, 6), (Client, CauseKind::MisnumberedRecords)),
            ((7, 1, 4), (Broker, CauseKind::OutOfSequence)),
            ((7, 0, 4), (Broker, CauseKind::OutOfSequence)),
            ((7, 2, 0), (Unknown, CauseKind::NewEpoch)),
            ((8, 0, 0), (Unknown, CauseKind::NewProducerId)),
        ] {
            let cause = reordering(copy(1, overtaken), copy(0, (7, 1, 5)));
            assert_eq!((cause.component, cause.kind), expected, "{overtaken:?}");
        }
    }
}
