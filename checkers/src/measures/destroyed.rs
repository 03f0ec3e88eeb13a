//! Finds the storage fault that destroyed a committed record.
//!
//! Other faults lose records that were acknowledged around the same time. A storage fault can destroy
//! a record long after its acknowledgment, while an unrelated fault or none was active.

use crate::facts::faults::{FAULT_MARGIN_NS, FaultWindow};
use crate::facts::records::{NEVER, Send};
use crate::facts::{Facts, Partition};
use crate::fault_description::DataLoss;

const ACKS_ALL: i16 = -1;

/// The faults that could have destroyed committed records of one partition, in order of time.
pub(super) struct DestructiveFaults<'f> {
    /// Each fault, with the lowest offset that was acknowledged between it and the next.
    faults: Vec<(&'f FaultWindow, Option<i64>)>,
}

impl<'f> DestructiveFaults<'f> {
    pub fn new(facts: &'f Facts<'_>, partition: &Partition<'_>) -> Self {
        let guarantees = facts.history.header().map(|header| &header.guarantees);
        let settings = guarantees.and_then(|it| it.settings.as_ref());
        let is_alone = facts
            .windows
            .iter()
            .all(|window| window.description.can_destroy_data());
        let is_plausible = |window: &&FaultWindow| match window.description.data_loss {
            DataLoss::None => false,
            _ if is_alone => true,
            // An unclean election loses committed records too.
            _ if settings.is_some_and(|it| it.allows_unclean_election()) => false,
            DataLoss::Unsynced => guarantees.is_some_and(|it| it.classes.disk),
            DataLoss::Volatile | DataLoss::Any => true,
        };
        let mut faults = Vec::from_iter(
            facts
                .windows
                .iter()
                .filter(is_plausible)
                .map(|window| (window, None::<i64>)),
        );
        let sends = if faults.is_empty() {
            &[][..]
        } else {
            &partition.sends[..]
        };
        for (send, offset) in sends
            .iter()
            .filter(|send| send.acked())
            .filter_map(|send| Some((send, send.offset?)))
        {
            let sent_ns = facts.op(send.invoke).time;
            let earlier = faults.partition_point(|(window, _)| window.from_ns < sent_ns);
            if let Some((_, lowest)) = faults[..earlier].last_mut() {
                *lowest = Some(lowest.map_or(offset, |lowest| lowest.min(offset)));
            }
        }
        Self { faults }
    }

    /// Returns the id of the first later fault after which the log resumed at or below the record's
    /// offset. If the log never did, returns the later fault only if there is just one.
    pub fn destroyer(&self, send: &Send, acked_ns: u64) -> Option<u64> {
        // A record that was not committed can be lost in any failover.
        if send.acks != Some(ACKS_ALL) && send.last_read == NEVER {
            return None;
        }
        let mut later = self
            .faults
            .iter()
            .filter(|(window, _)| window.from_ns.saturating_add(FAULT_MARGIN_NS) >= acked_ns);
        let only = later.clone().next().filter(|_| later.clone().count() == 1);
        let reused = later.find(|(_, lowest)| lowest.is_some() && *lowest <= send.offset);
        reused.or(only).map(|(window, _)| window.id)
    }
}
