//! One counter's operations.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::HistoryError;
use serde_json::Value as Json;

use crate::indexed::{HistoryIndex, NEVER, ReadLevel, json};

/// An add that may have taken effect.
#[derive(Debug, Clone, Copy)]
pub(super) struct Add {
    pub access: u32,
    pub client: u32,
    /// [`NEVER`] without an acknowledgement.
    pub ret: u32,
    pub amount: i64,
}

/// A successful read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Read {
    pub access: u32,
    pub client: u32,
    pub level: ReadLevel,
    pub inv: u32,
    pub ret: u32,
    pub value: i64,
}

/// A counter's history.
#[derive(Debug, Default)]
pub(super) struct Counter {
    pub key: u32,
    /// In acknowledgment order, with indeterminate adds last.
    pub adds: Vec<Add>,
    /// In invocation order.
    pub reads: Vec<Read>,
    /// Each replica's value in the final read. Empty if that read is incomplete.
    pub final_values: Vec<i64>,
    /// Running totals by acknowledgment position, per client and (under `None`) for all clients.
    sums: BTreeMap<Option<u32>, Vec<(u32, i64)>>,
}

impl Counter {
    pub fn new(
        indexed: &HistoryIndex<'_>,
        key: u32,
        accesses: &[u32],
    ) -> Result<Self, HistoryError> {
        let mut counter = Self {
            key,
            ..Self::default()
        };
        for &at in accesses {
            let access = indexed.accesses[at as usize];
            match access.read {
                None if access.may_write() => counter.adds.push(Add {
                    access: at,
                    client: access.client,
                    ret: access.ret(),
                    amount: integer(indexed, access.inv)?,
                }),
                Some(level) if access.is_served() => counter.reads.push(Read {
                    access: at,
                    client: access.client,
                    level,
                    inv: access.inv,
                    ret: access.end,
                    value: integer(indexed, access.end)?,
                }),
                _ => {}
            }
        }
        counter.sum_up();
        // Treat a value that is not an integer as out of range.
        let sum = |value: &Json| value.as_i64().unwrap_or(i64::MAX);
        let final_values = indexed.final_values(key).into_iter();
        counter.final_values = final_values
            .map(|values| values.iter().map(sum).max().unwrap_or(0))
            .collect();
        Ok(counter)
    }

    /// Returns whether no add is negative.
    pub fn only_grows(&self) -> bool {
        self.adds.iter().all(|add| add.amount >= 0)
    }

    /// Returns the total acknowledged before `moment`, for one client or for all.
    pub fn acknowledged_before(&self, moment: u32, client: Option<u32>) -> i64 {
        let sums = self.sums.get(&client).map_or(&[][..], Vec::as_slice);
        let before = sums.partition_point(|(ret, _)| *ret < moment);
        sums[..before].last().map_or(0, |&(_, sum)| sum)
    }

    fn sum_up(&mut self) {
        self.adds.sort_by_key(|add| add.ret);
        for add in self.adds.iter().filter(|add| add.ret != NEVER) {
            for scope in [None, Some(add.client)] {
                let sums = self.sums.entry(scope).or_default();
                let last = sums.last().map_or(0, |(_, sum)| *sum);
                sums.push((add.ret, last.saturating_add(add.amount)));
            }
        }
    }
}

fn integer(indexed: &HistoryIndex<'_>, position: u32) -> Result<i64, HistoryError> {
    let value = json(indexed.op(position));
    // A counter may not exist before its first add.
    let value = value.and_then(|value| {
        if value.is_null() {
            Some(0)
        } else {
            value.as_i64()
        }
    });
    value.ok_or_else(|| {
        indexed.error(
            position as usize,
            "a counter's value must be a 64-bit integer",
        )
    })
}
