//! `monotonic-writes`: a node returns a client's earlier write after returning a later one.

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::super::verification;
use super::Session;
use super::nodes::NodeObservations;
use crate::indexed::NEVER;
use crate::sessions::SessionResults;

/// Reports violations and returns the number of tests performed.
pub(super) fn find(
    session: &Session<'_, '_>,
    observed: &NodeObservations<'_>,
    results: &mut SessionResults<'_>,
) -> u64 {
    let Session {
        indexed, register, ..
    } = session;
    let mut tests = 0;
    for (&(node, version), read) in &observed.last {
        let Some(write) = register
            .write_of(version)
            .filter(|write| write.ret != NEVER)
        else {
            continue;
        };
        let Some(observation) = observed.newest(node, write.client, read.inv) else {
            continue;
        };
        tests += 1;
        if observation.started < write.ret {
            continue;
        }
        let Some(later) = register.write_of(observation.version) else {
            continue;
        };
        let end = |at: u32| indexed.op(indexed.accesses[at as usize].end);
        let verified = session.is_one_client(&[write.access, later.access])
            && indexed.accesses[observation.read as usize].end < read.inv
            && verification::observes(end(observation.read), register.name(observation.version))
            && verification::observes(end(read.access), register.name(version));
        results.add_violation(SessionGuarantee::MonotonicWrites, verified, || {
            let message = format!(
                "{} wrote {} to {} before {}, but {} returned them in the opposite order.",
                indexed.clients.name(write.client),
                register.name(version),
                indexed.key_name(register.key),
                register.name(observation.version),
                indexed.nodes.name(node),
            );
            let accesses = [write.access, later.access, observation.read, read.access];
            session.describe(&accesses, &[version, observation.version], message)
        });
    }
    tests
}
