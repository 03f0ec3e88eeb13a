//! `read-your-writes`: a client reads a version older than its own acknowledged write.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::super::verification;
use super::{Session, SessionOp};
use crate::sessions::SessionResults;

/// Reports violations and returns the number of tests performed.
pub(super) fn find(session: &Session<'_, '_>, results: &mut SessionResults<'_>) -> u64 {
    let Session {
        indexed,
        register,
        order,
        ..
    } = session;
    let mut tests = 0;
    let mut own = BTreeMap::new();
    for step in session.steps() {
        let read = match step {
            SessionOp::Write(write) => {
                own.insert(write.client, write);
                continue;
            }
            SessionOp::Read(read) => read,
        };
        let Some(&write) = own.get(&read.client) else {
            continue;
        };
        tests += 1;
        let mut observed = read.observed.all().iter();
        if !observed.all(|&version| order.is_before(version, write.to)) {
            continue;
        }
        // Report each missed write only once.
        own.remove(&read.client);
        let mut observed = read.observed.all().iter();
        let verified = session.is_one_client(&[write.access, read.access])
            && observed.all(|&version| {
                verification::is_outdated(indexed, register, order, version, write, read.inv)
            });
        results.add_violation(SessionGuarantee::ReadYourWrites, verified, || {
            let version = read.observed.all()[0];
            let message = format!(
                "{} wrote {} to {} and then read {}, which is older.",
                indexed.clients.name(read.client),
                register.name(write.to),
                indexed.key_name(register.key),
                register.name(version),
            );
            session.describe(&[write.access, read.access], &[write.to, version], message)
        });
    }
    tests
}
