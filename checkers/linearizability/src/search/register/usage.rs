//! Interns the number of indeterminate ops used from each class, so that a configuration stores a
//! single ID.

use std::collections::BTreeMap;

use super::problem::NONE;

/// The ID of the usage in which every count is zero.
pub(crate) const UNUSED: u32 = 0;

/// Returns a vector that contains `first` and has enough capacity for most histories.
fn preallocated<T>(first: T) -> Vec<T> {
    let mut list = Vec::with_capacity(32);
    list.push(first);
    list
}

/// The table of interned usages.
#[derive(Debug)]
pub(crate) struct Usages {
    /// Counts by class, ascending, without zeros.
    counts: Vec<Vec<(u32, u32)>>,
    numbers: BTreeMap<Vec<(u32, u32)>, u32>,
    /// Caches the result of [`Self::with`] by usage and class.
    next: Vec<Vec<u32>>,
    classes: usize,
}

impl Usages {
    pub fn new(classes: usize) -> Self {
        Self {
            counts: preallocated(Vec::new()),
            numbers: BTreeMap::new(),
            next: preallocated(vec![NONE; classes]),
            classes,
        }
    }

    /// Returns the number of used ops in `class`.
    #[inline]
    pub fn count(&self, usage: u32, class: u32) -> u32 {
        if usage == UNUSED {
            return 0;
        }
        let counts = &self.counts[usage as usize];
        counts
            .iter()
            .find(|(key, _)| *key == class)
            .map_or(0, |(_, count)| *count)
    }

    /// Returns the usage with one more op from `class`.
    pub fn with(&mut self, usage: u32, class: u32) -> u32 {
        let known = self.next[usage as usize][class as usize];
        if known != NONE {
            return known;
        }
        let mut counts = self.counts[usage as usize].clone();
        match counts.binary_search_by_key(&class, |(key, _)| *key) {
            Ok(at) => {
                let (_, count) = &mut counts[at];
                *count += 1;
            }
            Err(at) => counts.insert(at, (class, 1)),
        }
        let number = self.number(counts);
        self.next[usage as usize][class as usize] = number;
        number
    }

    fn number(&mut self, counts: Vec<(u32, u32)>) -> u32 {
        if let Some(&number) = self.numbers.get(&counts) {
            return number;
        }
        let number = self.counts.len() as u32;
        self.numbers.insert(counts.clone(), number);
        self.counts.push(counts);
        self.next.push(vec![NONE; self.classes]);
        number
    }

    /// Returns whether no count in `less` exceeds the same count in `more`.
    pub fn within(&self, less: u32, more: u32) -> bool {
        if less == more || less == UNUSED {
            return true;
        }
        if more == UNUSED {
            return false;
        }
        let counts = &self.counts[less as usize];
        counts
            .iter()
            .all(|&(class, count)| count <= self.count(more, class))
    }

    /// Returns the approximate memory in use, in bytes.
    pub fn bytes(&self) -> u64 {
        (self.counts.len() * (96 + 4 * self.classes)) as u64
    }
}
