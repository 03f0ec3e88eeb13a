//! `monotonic-reads`: a client reads an older version than it read before.
//!
//! A value that reappears after a different one is a violation in every version order.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::super::table::{Read, Versions};
use super::super::verification;
use super::{Session, SessionOp};
use crate::sessions::SessionResults;

/// The previous reads of one client.
#[derive(Default)]
struct ReadHistory<'a> {
    last: Option<&'a Read>,
    /// For each replaced version, the last read that returned it and the next read.
    left: BTreeMap<u32, (u32, u32)>,
}

/// Reports violations and returns the number of tests performed.
pub(super) fn find(session: &Session<'_, '_>, results: &mut SessionResults<'_>) -> u64 {
    let mut tests = 0;
    let mut seen: BTreeMap<u32, ReadHistory<'_>> = BTreeMap::new();
    for step in session.steps() {
        let SessionOp::Read(read) = step else {
            continue;
        };
        let seen = seen.entry(read.client).or_default();
        if let Some(last) = seen.last {
            tests += 1;
            if let Some(witness) = find_regression(session, seen, last, read) {
                report(session, &witness, read, results);
            }
            // A value that is still present as a sibling has not been replaced.
            if let Versions::One(old) = &last.observed
                && !read.observed.all().contains(old)
            {
                seen.left.insert(*old, (last.access, read.access));
            }
        }
        for version in read.observed.all() {
            seen.left.remove(version);
        }
        seen.last = Some(read);
    }
    tests
}

/// Returns the earlier reads that `read` contradicts.
fn find_regression(
    session: &Session<'_, '_>,
    seen: &ReadHistory<'_>,
    last: &Read,
    read: &Read,
) -> Option<Vec<u32>> {
    let is_older = |&version: &u32| {
        let mut before = last.observed.all().iter();
        before.any(|&newer| session.order.is_before(version, newer))
    };
    if read.observed.all().iter().all(is_older) {
        return Some(vec![last.access]);
    }
    let Versions::One(version) = &read.observed else {
        return None;
    };
    seen.left
        .get(version)
        .map(|&(first, other)| vec![first, other])
}

fn report(
    session: &Session<'_, '_>,
    witness: &[u32],
    read: &Read,
    results: &mut SessionResults<'_>,
) {
    let Session {
        indexed, register, ..
    } = session;
    let mut accesses = witness.to_vec();
    accesses.push(read.access);
    let verified = session.is_one_client(&accesses) && verify(session, witness, read);
    let version = read.observed.all()[0];
    results.add_violation(SessionGuarantee::MonotonicReads, verified, || {
        let contradiction = match witness.len() {
            1 => "which is older than its previous read",
            _ => "although it had already seen that value replaced",
        };
        let message = format!(
            "{} read {} from {}, {contradiction}.",
            indexed.clients.name(read.client),
            register.name(version),
            indexed.key_name(register.key),
        );
        session.describe(&accesses, &[version], message)
    });
}

/// Verifies the finding against the raw history.
fn verify(session: &Session<'_, '_>, witness: &[u32], read: &Read) -> bool {
    let Session {
        indexed,
        register,
        order,
        ..
    } = session;
    let end = |at: u32| indexed.op(indexed.accesses[at as usize].end);
    let version = read.observed.all()[0];
    if let [first, other] = witness {
        let name = register.name(version);
        return verification::observes(end(*first), name)
            && !verification::observes(end(*other), name);
    }
    let Some(last) = witness.first().map(|&at| end(at)) else {
        return false;
    };
    read.observed.all().iter().all(|&version| {
        register
            .writes_observed_by(last)
            .any(|write| verification::is_replaced_by(indexed, register, order, version, write.inv))
    })
}
