//! Generates operations for the register, set and counter workloads.
//!
//! Each set or counter is stored under a single key. Register values and set elements are unique.
//! Most register keys are used briefly and then retired, so their last acknowledged write must
//! survive until the final read. One key stays active for the whole run to measure staleness.

use plimsoll_engine::session::ClientId;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// The number of register keys in use at a time.
const ACTIVE_KEYS: u64 = 4;
/// The key that stays active for the whole run.
const STEADY: &str = "steady";
/// The percentage of operations on that key.
const STEADY_PERCENT: u32 = 15;
/// The number of sets or counters.
const COLLECTION_KEYS: u64 = 2;
/// The percentage of operations that are reads.
const READS_PERCENT: u32 = 50;
/// The percentage of updates that use compare-and-set.
const CAS_PERCENT: u32 = 25;

/// The data type that a key-value workload stores under each key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataType {
    /// A value that is read, written and compared-and-set.
    Register,
    /// A grow-only set.
    Set,
    /// A counter that is incremented.
    Counter,
}

/// The mix and rate of key-value operations.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct GeneratorSettings {
    /// The data type stored under each key.
    pub kind: DataType,
    /// Whether the store supports compare-and-set.
    pub has_cas: bool,
    /// The mean rate in operations per second. Infinity means unthrottled.
    pub rate: f64,
    /// The approximate number of operations on a register key before it is retired.
    pub ops_per_key: u64,
}

/// One operation for one client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Read,
    Write(i64),
    /// Replaces the last observed value with this one.
    Cas(i64),
    /// Adds an element to a set or an increment to a counter.
    Add(i64),
}

/// The result of polling the generator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    Op {
        client: ClientId,
        key: String,
        action: Action,
    },
    /// No operation is due before this time.
    Pending { until_ns: u64 },
    /// All clients are busy.
    Busy,
}

/// A seeded source of key-value operations.
pub struct Generator {
    settings: GeneratorSettings,
    rng: ChaCha8Rng,
    operations: u64,
    next_value: i64,
    due_ns: u64,
}

impl Generator {
    pub fn new(seed: u64, settings: GeneratorSettings, start_ns: u64) -> Generator {
        Generator {
            settings,
            rng: ChaCha8Rng::seed_from_u64(seed),
            operations: 0,
            next_value: 1,
            due_ns: start_ns,
        }
    }

    /// Returns the keys and values to write during setup.
    pub fn initial(kind: DataType) -> Vec<(String, &'static str)> {
        let first = match kind {
            DataType::Register => return Vec::new(),
            DataType::Set => "[]",
            DataType::Counter => "0",
        };
        (0..COLLECTION_KEYS).map(|key| (name(key), first)).collect()
    }

    pub fn next(&mut self, now_ns: u64, free: &[ClientId]) -> Next {
        if now_ns < self.due_ns {
            return Next::Pending {
                until_ns: self.due_ns,
            };
        }
        if free.is_empty() {
            return Next::Busy;
        }
        let client = free[self.rng.random_range(0..free.len())];
        let key = self.key();
        let action = self.action();
        self.operations += 1;
        self.due_ns =
            crate::pacing::next_due_ns(self.due_ns, now_ns, self.settings.rate, &mut self.rng);
        Next::Op {
            client,
            key,
            action,
        }
    }

    fn key(&mut self) -> String {
        let range = match self.settings.kind {
            DataType::Register if self.rng.random_range(0..100) < STEADY_PERCENT => {
                return STEADY.to_owned();
            }
            DataType::Register => {
                let first = self.operations / self.settings.ops_per_key.max(1);
                first..first + ACTIVE_KEYS
            }
            DataType::Set | DataType::Counter => 0..COLLECTION_KEYS,
        };
        name(self.rng.random_range(range))
    }

    fn action(&mut self) -> Action {
        if self.rng.random_range(0..100) < READS_PERCENT {
            return Action::Read;
        }
        let value = self.next_value;
        self.next_value += 1;
        let compares = self.rng.random_range(0..100) < CAS_PERCENT;
        match self.settings.kind {
            DataType::Register if compares && self.settings.has_cas => Action::Cas(value),
            DataType::Register => Action::Write(value),
            DataType::Set => Action::Add(value),
            DataType::Counter => Action::Add(1 + value % 5),
        }
    }
}

fn name(key: u64) -> String {
    format!("k{key}")
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    fn operations(kind: DataType, count: usize) -> Vec<(String, Action)> {
        let settings = GeneratorSettings {
            kind,
            has_cas: true,
            rate: f64::INFINITY,
            ops_per_key: 20,
        };
        let mut workload = Generator::new(7, settings, 0);
        let next = |_| match workload.next(0, &[0, 1, 2]) {
            Next::Op { key, action, .. } => (key, action),
            other => panic!("{other:?}"),
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn retires_every_key_except_the_steady_one() {
        let mut last: BTreeMap<String, usize> = BTreeMap::new();
        let mut uses: BTreeMap<String, usize> = BTreeMap::new();
        let all = operations(DataType::Register, 2_000);
        let steady = all.iter().filter(|(key, _)| key == STEADY).count();
        assert!((200..400).contains(&steady), "{steady}");
        for (at, (key, _)) in all.iter().enumerate() {
            if key == STEADY {
                continue;
            }
            let before = last.insert(key.clone(), at).unwrap_or(at);
            assert!(at - before <= 100, "{key} comes back after {}", at - before);
            *uses.entry(key.clone()).or_default() += 1;
        }
        assert!(uses.len() >= 95, "{}", uses.len());
    }

    #[test]
    fn no_value_is_written_twice() {
        let written = operations(DataType::Register, 1_000).into_iter();
        let values = written.filter_map(|(_, action)| match action {
            Action::Write(value) | Action::Cas(value) => Some(value),
            _ => None,
        });
        let mut seen = BTreeSet::new();
        assert!(values.into_iter().all(|value| seen.insert(value)));
    }
}
