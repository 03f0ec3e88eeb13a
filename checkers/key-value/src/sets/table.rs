//! The elements, adds and reads of one set.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{HistoryError, Op};
use serde_json::Value as Json;

use crate::indexed::{Access, HistoryIndex, NEVER, ReadLevel, json};
use crate::value::StoredValue;

/// No access.
pub(super) const NONE: u32 = u32::MAX;

/// An element with its add.
#[derive(Debug, Clone)]
pub(super) struct Element {
    pub name: StoredValue,
    /// The access that added it, or [`NONE`] if there was no add or it failed.
    pub access: u32,
    /// The access that failed to add it, or [`NONE`].
    pub failed: u32,
    pub client: u32,
    pub inv: u32,
    /// [`NEVER`] without an acknowledgement.
    pub ret: u32,
}

/// A read of the whole set.
#[derive(Debug, Clone)]
pub(super) struct Read {
    pub access: u32,
    pub client: u32,
    pub level: ReadLevel,
    pub inv: u32,
    pub ret: u32,
    /// Element IDs, sorted and deduplicated.
    pub members: Vec<u32>,
    /// An element that appeared more than once.
    pub repeated: Option<u32>,
}

impl Read {
    pub fn contains(&self, element: u32) -> bool {
        self.members.binary_search(&element).is_ok()
    }
}

/// A set's history.
#[derive(Debug, Default)]
pub(super) struct Set {
    pub key: u32,
    pub elements: Vec<Element>,
    /// In invocation order.
    pub reads: Vec<Read>,
    /// Each replica's elements in the final read. Empty if that read is incomplete.
    pub final_values: Vec<Vec<u32>>,
    known: BTreeMap<StoredValue, u32>,
}

impl Set {
    pub fn new(
        indexed: &HistoryIndex<'_>,
        key: u32,
        accesses: &[u32],
    ) -> Result<Self, HistoryError> {
        let mut set = Self {
            key,
            ..Self::default()
        };
        let [reads, adds] = indexed.reads_and_writes(accesses);
        for (at, access) in adds {
            set.add(indexed, at, &access)?;
        }
        for (at, access) in reads {
            set.read(indexed, at, &access)?;
        }
        set.record_final_read(indexed);
        Ok(set)
    }

    fn add(
        &mut self,
        indexed: &HistoryIndex<'_>,
        at: u32,
        access: &Access,
    ) -> Result<(), HistoryError> {
        let error = |reason: String| indexed.error(access.inv as usize, reason);
        let value = json(indexed.op(access.inv)).filter(|value| !value.is_null());
        let value = value.ok_or_else(|| error("an add must have a non-null element".to_owned()))?;
        let name = StoredValue::from_json(value);
        if self.known.contains_key(&name) {
            return Err(error(format!(
                "{name} is added a second time; the key-value checker requires unique elements"
            )));
        }
        let element = self.element(name);
        let element = &mut self.elements[element as usize];
        if access.may_write() {
            element.access = at;
        } else {
            element.failed = at;
        }
        (element.client, element.inv, element.ret) = (access.client, access.inv, access.ret());
        Ok(())
    }

    fn read(
        &mut self,
        indexed: &HistoryIndex<'_>,
        at: u32,
        access: &Access,
    ) -> Result<(), HistoryError> {
        let (Some(level), true) = (access.read, access.is_served()) else {
            return Ok(());
        };
        let observed = observed(indexed.op(access.end)).ok_or_else(|| {
            indexed.error(
                access.end as usize,
                "a set read must return a list of elements",
            )
        })?;
        let mut members: Vec<u32> = observed
            .iter()
            .map(|value| self.element(StoredValue::from_json(value)))
            .collect();
        members.sort_unstable();
        let repeated = members.windows(2).find(|pair| pair[0] == pair[1]);
        let repeated = repeated.map(|pair| pair[0]);
        members.dedup();
        self.reads.push(Read {
            access: at,
            client: access.client,
            level,
            inv: access.inv,
            ret: access.end,
            members,
            repeated,
        });
        Ok(())
    }

    /// Records the final contents of each replica, taking the union of any siblings.
    fn record_final_read(&mut self, indexed: &HistoryIndex<'_>) {
        for values in indexed.final_values(self.key) {
            let mut members = Vec::new();
            for value in values {
                match value {
                    Json::Array(list) => {
                        members.extend(
                            list.iter()
                                .map(|value| self.element(StoredValue::from_json(value))),
                        );
                    }
                    Json::Null => {}
                    single => members.push(self.element(StoredValue::from_json(&single))),
                }
            }
            members.sort_unstable();
            members.dedup();
            self.final_values.push(members);
        }
    }

    fn element(&mut self, name: StoredValue) -> u32 {
        if let Some(&element) = self.known.get(&name) {
            return element;
        }
        let element = self.elements.len() as u32;
        self.known.insert(name.clone(), element);
        self.elements.push(Element {
            name,
            access: NONE,
            failed: NONE,
            client: NONE,
            inv: NEVER,
            ret: NEVER,
        });
        element
    }

    /// Returns the final elements if all replicas agree.
    pub fn agreed(&self) -> Option<&Vec<u32>> {
        let (first, others) = self.final_values.split_first()?;
        others.iter().all(|other| other == first).then_some(first)
    }

    pub fn name(&self, element: u32) -> &StoredValue {
        &self.elements[element as usize].name
    }
}

/// Returns the elements in a completed read.
pub(super) fn observed(op: &Op) -> Option<&[Json]> {
    match json(op)? {
        Json::Array(list) => Some(list),
        Json::Null => Some(&[]),
        _ => None,
    }
}
