//! Running totals computed from the raw history, as a cross-check of those in `table`.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{OpType, Process, key_of};
use serde_json::Value as Json;

use crate::indexed::{HistoryIndex, json};

/// The position of each acknowledgment and the total after it.
type RunningTotals = Vec<(u32, i64)>;

#[derive(Default)]
pub(super) struct Sums {
    all: RunningTotals,
    by_client: BTreeMap<String, RunningTotals>,
}

impl Sums {
    pub fn new(indexed: &HistoryIndex<'_>, key: u32) -> Self {
        let mut sums = Self::default();
        let key = indexed.keys.name(key);
        for (at, op) in (0..).zip(indexed.history.ops()) {
            let begin = indexed.history.partner(at as usize);
            let (Some(begin), "add", OpType::Ok) = (begin, op.f.as_str(), op.kind) else {
                continue;
            };
            let invocation = indexed.op(begin as u32);
            let named = key_of(invocation);
            if op.process == Process::Nemesis || named.as_deref().unwrap_or_default() != key {
                continue;
            }
            let amount = json(invocation).and_then(Json::as_i64).unwrap_or(0);
            grow(&mut sums.all, at, amount);
            if let Some(client) = &invocation.client {
                grow(
                    sums.by_client.entry(client.clone()).or_default(),
                    at,
                    amount,
                );
            }
        }
        sums
    }

    /// Returns the total acknowledged before `moment`, for one client or for all.
    pub fn before(&self, moment: u32, client: Option<&str>) -> i64 {
        let totals = match client {
            None => Some(&self.all),
            Some(client) => self.by_client.get(client),
        };
        let totals = totals.map_or(&[][..], Vec::as_slice);
        let before = totals.partition_point(|(at, _)| *at < moment);
        totals[..before].last().map_or(0, |&(_, total)| total)
    }

    /// Returns the position at which the total first exceeded `value`.
    pub fn first_exceeding(&self, value: i64) -> Option<u32> {
        let after = self.all.partition_point(|(_, sum)| *sum <= value);
        self.all.get(after).map(|(at, _)| *at)
    }
}

fn grow(totals: &mut RunningTotals, at: u32, amount: i64) {
    let last = totals.last().map_or(0, |(_, sum)| *sum);
    totals.push((at, last.saturating_add(amount)));
}
