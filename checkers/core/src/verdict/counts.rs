//! The counts that only some checkers have.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Deref;

use serde::{Deserialize, Serialize};

/// Numbers by their names in JSON, which follow Jepsen's, such as `attempt_count`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Counts(BTreeMap<Cow<'static, str>, u64>);

impl Counts {
    /// Sets the count called `name`.
    pub fn insert(&mut self, name: &'static str, number: u64) {
        self.0.insert(name.into(), number);
    }

    /// Removes the count called `name`, because it is not known after all.
    pub fn remove(&mut self, name: &str) {
        self.0.remove(name);
    }

    /// Adds the counts of another part of the history.
    pub fn add(&mut self, other: Self) {
        for (name, number) in other.0 {
            *self.0.entry(name).or_insert(0) += number;
        }
    }

    /// Takes those counts of another checker of the same history that this one lacks.
    pub(super) fn fill_in(&mut self, other: Self) {
        for (name, number) in other.0 {
            self.0.entry(name).or_insert(number);
        }
    }
}

impl Deref for Counts {
    type Target = BTreeMap<Cow<'static, str>, u64>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Extend<(&'static str, u64)> for Counts {
    fn extend<I: IntoIterator<Item = (&'static str, u64)>>(&mut self, counts: I) {
        for (name, number) in counts {
            self.insert(name, number);
        }
    }
}

impl<const N: usize> From<[(&'static str, u64); N]> for Counts {
    fn from(entries: [(&'static str, u64); N]) -> Self {
        let mut counts = Self::default();
        counts.extend(entries);
        counts
    }
}
