//! Checks the session guarantees of sets. A read violates:
//! - `read-your-writes` if it omits an acknowledged add of its own client;
//! - `monotonic-reads` if it omits an element of the client's previous read;
//! - `monotonic-writes` if it contains a client's add but not an earlier add of that client;
//! - `writes-follow-reads` if it contains a client's add but not an element that the client had
//!   read before.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::table::{NONE, Read, Set};
use super::{describe, reads, verification};
use crate::indexed::{HistoryIndex, NEVER, ReadLevel};
use crate::sessions::SessionResults;

/// An element that a read omits, the access that added or read it, and the add that depends on it,
/// if any.
struct Omission {
    element: u32,
    source: u32,
    dependent: Option<u32>,
}

pub(super) fn find(indexed: &HistoryIndex<'_>, set: &Set, results: &mut SessionResults<'_>) {
    let level = results.level;
    let clients = Clients::new(set, level);
    let mut last: BTreeMap<u32, &Read> = BTreeMap::new();
    for read in reads(set, level) {
        let newest = newest_by_client(set, read);
        let before = last.insert(read.client, read);
        let tests = [
            (
                SessionGuarantee::ReadYourWrites,
                clients.read_your_writes(set, read),
            ),
            (
                SessionGuarantee::MonotonicReads,
                before.map(|before| first_omitted(read, before, None)),
            ),
            (
                SessionGuarantee::MonotonicWrites,
                clients.monotonic_writes(set, read, &newest),
            ),
            (
                SessionGuarantee::WritesFollowReads,
                clients.writes_follow_reads(set, read, &newest),
            ),
        ];
        for (name, tested) in tests {
            results.add_tests(name, u64::from(tested.is_some()));
            if let Some(Some(missing)) = tested {
                report(indexed, set, name, read, &missing, results);
            }
        }
    }
}

fn first_omitted(read: &Read, before: &Read, dependent: Option<u32>) -> Option<Omission> {
    let element = before
        .members
        .iter()
        .copied()
        .find(|&element| !read.contains(element))?;
    Some(Omission {
        element,
        source: before.access,
        dependent,
    })
}

/// Returns each client's latest add among the elements of `read`.
fn newest_by_client(set: &Set, read: &Read) -> BTreeMap<u32, u32> {
    let mut newest: BTreeMap<u32, u32> = BTreeMap::new();
    for &element in &read.members {
        let add = &set.elements[element as usize];
        if add.access == NONE {
            continue;
        }
        let known = newest.entry(add.client).or_insert(element);
        if set.elements[*known as usize].inv < add.inv {
            *known = element;
        }
    }
    newest
}

/// The operations of each client, in order.
struct Clients<'a> {
    /// Elements whose adds were acknowledged.
    added: BTreeMap<u32, Vec<u32>>,
    /// Only reads at the level being checked, because other levels can be more up to date.
    read: BTreeMap<u32, Vec<&'a Read>>,
}

impl<'a> Clients<'a> {
    fn new(set: &'a Set, level: ReadLevel) -> Self {
        let mut clients = Self {
            added: BTreeMap::new(),
            read: BTreeMap::new(),
        };
        let acked = (0..).zip(&set.elements).filter(|(_, add)| add.ret != NEVER);
        let mut acked: Vec<(u32, u32, u32)> =
            acked.map(|(at, add)| (add.client, add.inv, at)).collect();
        acked.sort_unstable();
        for (client, _, element) in acked {
            clients.added.entry(client).or_default().push(element);
        }
        for read in reads(set, level) {
            clients.read.entry(read.client).or_default().push(read);
        }
        clients
    }

    /// Finds an element that `client` added before `by` and `read` omits. The outer `None` means
    /// that there was no add to test.
    fn lacks(
        &self,
        set: &Set,
        read: &Read,
        client: u32,
        by: u32,
        dependent: Option<u32>,
    ) -> Option<Option<Omission>> {
        let added = self.added.get(&client)?;
        let before = added.partition_point(|&element| set.elements[element as usize].ret < by);
        let missing = added[..before]
            .iter()
            .find(|element| !read.contains(**element));
        let missing = missing.map(|&element| Omission {
            element,
            source: set.elements[element as usize].access,
            dependent,
        });
        (before > 0).then_some(missing)
    }

    fn read_your_writes(&self, set: &Set, read: &Read) -> Option<Option<Omission>> {
        self.lacks(set, read, read.client, read.inv, None)
    }

    fn monotonic_writes(
        &self,
        set: &Set,
        read: &Read,
        newest: &BTreeMap<u32, u32>,
    ) -> Option<Option<Omission>> {
        let each = newest.iter().filter_map(|(&client, &element)| {
            let add = &set.elements[element as usize];
            self.lacks(set, read, client, add.inv, Some(add.access))
        });
        each.reduce(|first, other| first.or(other))
    }

    fn writes_follow_reads(
        &self,
        set: &Set,
        read: &Read,
        newest: &BTreeMap<u32, u32>,
    ) -> Option<Option<Omission>> {
        let each = newest.iter().filter_map(|(client, &element)| {
            let add = &set.elements[element as usize];
            let reads = self.read.get(client)?;
            let before = reads.partition_point(|read| read.ret < add.inv);
            let known = reads.get(before.checked_sub(1)?)?;
            Some(first_omitted(read, known, Some(add.access)))
        });
        each.reduce(|first, other| first.or(other))
    }
}

fn report(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    guarantee: SessionGuarantee,
    read: &Read,
    missing: &Omission,
    results: &mut SessionResults<'_>,
) {
    let name = set.name(missing.element);
    let access_at = |at: u32| indexed.accesses[at as usize];
    let is_required = match missing.dependent {
        None => {
            access_at(missing.source).client == read.client
                && verification::precedes(indexed, missing.source, read.access)
        }
        Some(dependent) => {
            let added = set
                .elements
                .iter()
                .find(|element| element.access == dependent);
            access_at(missing.source).client == access_at(dependent).client
                && verification::precedes(indexed, missing.source, dependent)
                && added.is_some_and(|added| verification::has(indexed, read.access, &added.name))
        }
    };
    let verified = is_required
        && verification::has(indexed, missing.source, name)
        && verification::lacks(indexed, read.access, name);
    results.add_violation(guarantee, verified, || {
        let client_name = indexed.clients.name(access_at(missing.source).client);
        let key = indexed.key_name(set.key);
        let message = match guarantee {
            SessionGuarantee::ReadYourWrites => {
                format!("{client_name} added {name} to {key}, but its later read omitted it.")
            }
            SessionGuarantee::MonotonicReads => {
                format!("{client_name} read {name} in {key}, but its next read omitted it.")
            }
            SessionGuarantee::MonotonicWrites => {
                format!("A read of {key} omitted {name}, but contained an element that {client_name} added after it.")
            }
            SessionGuarantee::WritesFollowReads => format!(
                "A read of {key} omitted {name}, but contained an element that {client_name} added after reading it."
            ),
        };
        let accesses = [Some(missing.source), missing.dependent, Some(read.access)];
        let accesses: Vec<u32> = accesses.into_iter().flatten().collect();
        describe(indexed, set, &[missing.element], &accesses, message)
    });
}
