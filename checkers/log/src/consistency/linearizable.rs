//! Checks one partition for linearizability.
//!
//! This uses the order keys of the `realtime-order` check, but fixes each read at its high
//! watermark. An operation must not have a lower key than one that completed before it was invoked.

use crate::anomalies::{append_key, confirmed_offset, read_key};
use crate::facts::Partition;
use crate::facts::holes::last_known_offset;
use crate::facts::records::Event;

/// Returns whether no pair of operations refutes linearizability.
pub(super) fn holds(partition: &Partition<'_>) -> bool {
    let mut newest = 0_i128;
    for &event in &partition.events {
        match event {
            Event::SendInvoked(row) => {
                let range = partition.offset_range(&partition.sends[row as usize]);
                if range.is_some_and(|(_, high)| newest > append_key(high)) {
                    return false;
                }
            }
            Event::ReadInvoked(row) => {
                let read = &partition.reads[row as usize];
                let hw = read.info.map_or(-1, |info| info.hw);
                if read.ok && !read.is_final && hw >= 0 && newest > 2 * i128::from(hw) {
                    return false;
                }
            }
            Event::SendReturned(row) => {
                if let Some(offset) = confirmed_offset(partition, &partition.sends[row as usize]) {
                    newest = newest.max(append_key(offset));
                }
            }
            Event::ReadReturned(row) => {
                let read = &partition.reads[row as usize];
                if !read.ok || read.is_final {
                    continue;
                }
                let hw = read.info.map_or(-1, |info| info.hw);
                let last = last_known_offset(partition, read).map_or(0, read_key);
                newest = newest.max(last).max(2 * i128::from(hw.max(0)));
            }
        }
    }
    true
}
