//! `writes-follow-reads`: a node returns a client's write, and later returns a version that the
//! client had read before writing.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::super::verification;
use super::Session;
use super::nodes::{NodeObservations, Observation};
use crate::sessions::SessionResults;

/// For each version, the clients that read it and their first such read.
type Readers = BTreeMap<u32, Vec<(u32, u32)>>;

/// Reports violations and returns the number of tests performed.
pub(super) fn find(
    session: &Session<'_, '_>,
    observed: &NodeObservations<'_>,
    results: &mut SessionResults<'_>,
) -> u64 {
    let mut tests = 0;
    if observed.last.is_empty() {
        return 0;
    }
    let readers = readers(session);
    for (&(node, version), read) in &observed.last {
        for &(client, known) in readers.get(&version).into_iter().flatten() {
            let Some(observation) = observed.newest(node, client, read.inv) else {
                continue;
            };
            tests += 1;
            let read_by = session.indexed.accesses[known as usize];
            if observation.started > read_by.end && observation.version != version {
                report(
                    session,
                    [known, read.access],
                    (node, version),
                    observation,
                    results,
                );
            }
        }
    }
    tests
}

fn readers(session: &Session<'_, '_>) -> Readers {
    let mut first: BTreeMap<(u32, u32), u32> = BTreeMap::new();
    for read in &session.register.reads {
        for &version in read.observed.all() {
            first.entry((version, read.client)).or_insert(read.access);
        }
    }
    let mut readers = Readers::new();
    for ((version, client), access) in first {
        readers.entry(version).or_default().push((client, access));
    }
    readers
}

fn report(
    session: &Session<'_, '_>,
    [known, again]: [u32; 2],
    (node, version): (u32, u32),
    observation: &Observation,
    results: &mut SessionResults<'_>,
) {
    let Session {
        indexed, register, ..
    } = session;
    let Some(write) = register.write_of(observation.version) else {
        return;
    };
    let end = |at: u32| indexed.op(indexed.accesses[at as usize].end);
    let name = register.name(version);
    let verified = session.is_one_client(&[known, write.access])
        && indexed.accesses[observation.read as usize].end < indexed.accesses[again as usize].inv
        && verification::observes(end(known), name)
        && verification::observes(end(again), name)
        && verification::observes(end(observation.read), register.name(observation.version));
    results.add_violation(SessionGuarantee::WritesFollowReads,
        verified,
        || {
            let message = format!(
                "{} read {name} from {} before it wrote {}, but {} returned them in the opposite order.",
                indexed.clients.name(write.client),
                indexed.key_name(register.key),
                register.name(observation.version),
                indexed.nodes.name(node),
            );
            let accesses = [known, write.access, observation.read, again];
            session.describe(&accesses, &[version, observation.version], message)
        },
    );
}
