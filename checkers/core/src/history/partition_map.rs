//! The per-partition fields of an operation.

use std::collections::BTreeMap;

use litemap::LiteMap;

/// Values by partition key, in key order.
///
/// Most operations touch one or two partitions, and a `BTreeMap` would allocate room for eleven.
pub type PartitionMap<V> = LiteMap<String, V>;

/// Converts a parsed map without leaving spare capacity.
pub(super) fn compact<V>(parsed: BTreeMap<String, V>) -> PartitionMap<V> {
    let mut entries = Vec::with_capacity(parsed.len());
    entries.extend(parsed);
    LiteMap::from_sorted_store_unchecked(entries)
}
