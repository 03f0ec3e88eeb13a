//! The versions, writes and reads of one key.
//!
//! Written values are unique, so each identifies a version. Version 0 is the unwritten state.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{HistoryError, Op};
use serde_json::Value as Json;

use crate::indexed::{Access, HistoryIndex, ReadLevel, json};
use crate::value::StoredValue;

/// Marks a missing version or write.
pub(super) const NONE: u32 = u32::MAX;

/// A write, or a cas if `from` is not [`NONE`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Write {
    pub access: u32,
    pub client: u32,
    pub from: u32,
    pub to: u32,
    pub inv: u32,
    /// `u32::MAX` if the write is indeterminate.
    pub ret: u32,
}

/// A successful read.
#[derive(Debug, Clone)]
pub(super) struct Read {
    pub access: u32,
    pub client: u32,
    pub node: u32,
    pub level: ReadLevel,
    pub inv: u32,
    pub ret: u32,
    /// The versions that it returned.
    pub observed: Versions,
}

/// A single version or a set of siblings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Versions {
    One(u32),
    Siblings(Box<[u32]>),
}

impl Versions {
    pub fn all(&self) -> &[u32] {
        match self {
            Versions::One(version) => std::slice::from_ref(version),
            Versions::Siblings(versions) => versions,
        }
    }

    fn new(mut versions: Vec<u32>) -> Self {
        versions.sort_unstable();
        versions.dedup();
        match versions.as_slice() {
            [single] => Versions::One(*single),
            _ => Versions::Siblings(versions.into()),
        }
    }
}

/// A key's history.
#[derive(Debug)]
pub(super) struct Register {
    pub key: u32,
    /// The value of each version.
    pub names: Vec<StoredValue>,
    /// The write of each version, or [`NONE`].
    pub writer: Vec<u32>,
    /// Writes that may have taken effect, in invocation order.
    pub writes: Vec<Write>,
    /// The access index of each failed write, by version.
    pub failed: BTreeMap<u32, u32>,
    /// In invocation order.
    pub reads: Vec<Read>,
    /// Each replica's versions in the final read. Empty if that read is incomplete.
    pub final_values: Vec<Versions>,
    known: BTreeMap<StoredValue, u32>,
}

impl Register {
    pub fn new(
        indexed: &HistoryIndex<'_>,
        key: u32,
        accesses: &[u32],
    ) -> Result<Self, HistoryError> {
        let mut register = Self {
            key,
            names: vec![StoredValue::Absent],
            writer: vec![NONE],
            writes: Vec::new(),
            failed: BTreeMap::new(),
            reads: Vec::new(),
            final_values: Vec::new(),
            known: BTreeMap::from([(StoredValue::Absent, 0)]),
        };
        let [reads, writes] = indexed.reads_and_writes(accesses);
        for (at, access) in writes {
            register.write(indexed, at, &access)?;
        }
        // This needs a second pass, because a cas can expect the value of a write invoked after it.
        register.find_expected(indexed)?;
        for (at, access) in reads {
            register.read(indexed, at, &access)?;
        }
        register.record_final_read(indexed);
        Ok(register)
    }

    fn write(
        &mut self,
        indexed: &HistoryIndex<'_>,
        at: u32,
        access: &Access,
    ) -> Result<(), HistoryError> {
        let op = indexed.op(access.inv);
        let error = |reason: String| indexed.error(access.inv as usize, reason);
        let value = match (op.f.as_str(), json(op)) {
            ("cas", Some(Json::Array(pair))) if pair.len() == 2 => &pair[1],
            ("write", Some(value)) => value,
            _ => {
                return Err(error(format!(
                    "invalid value for this \"{}\": a write takes one value and a cas takes [from, to]",
                    op.f
                )));
            }
        };
        let name = StoredValue::from_json(value);
        if self.known.contains_key(&name) {
            return Err(error(format!(
                "{name} is written to {} a second time; the key-value checker requires unique values, but --model cas-register does not",
                indexed.key_name(self.key)
            )));
        }
        let to = self.version(name);
        if !access.may_write() {
            self.failed.insert(to, at);
            return Ok(());
        }
        self.writer[to as usize] = self.writes.len() as u32;
        self.writes.push(Write {
            access: at,
            client: access.client,
            from: NONE,
            to,
            inv: access.inv,
            ret: access.ret(),
        });
        Ok(())
    }

    fn find_expected(&mut self, indexed: &HistoryIndex<'_>) -> Result<(), HistoryError> {
        for at in 0..self.writes.len() {
            let op = indexed.op(self.writes[at].inv);
            if op.f != "cas" {
                continue;
            }
            let expected = json(op)
                .and_then(|pair| pair.get(0))
                .map(StoredValue::from_json);
            self.writes[at].from = self.version(expected.unwrap_or(StoredValue::Absent));
        }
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
        let op = indexed.op(access.end);
        let observed = json(op).ok_or_else(|| {
            indexed.error(
                access.end as usize,
                "a register read must return one value or null",
            )
        })?;
        let mut versions = vec![self.version(StoredValue::from_json(observed))];
        let siblings = op.extra.get("siblings").and_then(Json::as_array);
        for sibling in siblings.into_iter().flatten() {
            versions.push(self.version(StoredValue::from_json(sibling)));
        }
        self.reads.push(Read {
            access: at,
            client: access.client,
            node: access.node,
            level,
            inv: access.inv,
            ret: access.end,
            observed: Versions::new(versions),
        });
        Ok(())
    }

    fn record_final_read(&mut self, indexed: &HistoryIndex<'_>) {
        for values in indexed.final_values(self.key) {
            let names = values.iter().map(StoredValue::from_json);
            let mut versions: Vec<u32> = names.map(|name| self.version(name)).collect();
            if versions.is_empty() {
                versions.push(0);
            }
            self.final_values.push(Versions::new(versions));
        }
    }

    fn version(&mut self, name: StoredValue) -> u32 {
        if let Some(&version) = self.known.get(&name) {
            return version;
        }
        let version = self.names.len() as u32;
        self.known.insert(name.clone(), version);
        self.names.push(name);
        self.writer.push(NONE);
        version
    }

    pub fn name(&self, version: u32) -> &StoredValue {
        &self.names[version as usize]
    }

    /// Returns the write of `version`, unless there is none or it failed.
    pub fn write_of(&self, version: u32) -> Option<&Write> {
        let writer = self.writer[version as usize];
        self.writes.get(writer as usize)
    }

    /// Returns the final version if all replicas have the same single one.
    pub fn agreed(&self) -> Option<u32> {
        match self.final_values.split_first()? {
            (Versions::One(version), others) => {
                let same = others.iter().all(|other| *other == Versions::One(*version));
                same.then_some(*version)
            }
            _ => None,
        }
    }

    /// Returns the writes of the values that a completed read returned.
    pub fn writes_observed_by<'r>(&'r self, op: &'r Op) -> impl Iterator<Item = &'r Write> {
        let siblings = op.extra.get("siblings").and_then(Json::as_array);
        let observed = json(op).into_iter().chain(siblings.into_iter().flatten());
        let versions = observed.filter_map(|value| self.known.get(&StoredValue::from_json(value)));
        versions.filter_map(|&version| self.write_of(version))
    }
}
