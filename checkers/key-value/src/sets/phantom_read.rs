//! Finds elements that should not be in a read. None of these is ever permitted:
//! - `phantom-read`: no add of the element had been invoked.
//! - `G1a`: its add failed.
//! - `duplicate`: it appears more than once.

use plimsoll_checkers_core::finding::Anomaly;

use super::table::{NONE, Set};
use super::{describe, verification};
use crate::findings::{FindingCollector, Subject};
use crate::indexed::{AccessOutcome, HistoryIndex};

pub(super) fn find(indexed: &HistoryIndex<'_>, set: &Set, findings: &mut FindingCollector) {
    for read in &set.reads {
        for &element in &read.members {
            let add = &set.elements[element as usize];
            if add.access != NONE && add.inv < read.ret {
                continue;
            }
            let observed = verification::has(indexed, read.access, &add.name);
            let key = indexed.key_name(set.key);
            if add.failed != NONE {
                let outcome = indexed.accesses[add.failed as usize].outcome;
                let verified = observed && outcome == AccessOutcome::Fail;
                findings.add(Anomaly::G1a, Subject::Store, verified, || {
                    let message = format!(
                        "A read of {key} contained {}, but its add failed.",
                        add.name
                    );
                    describe(
                        indexed,
                        set,
                        &[element],
                        &[add.failed, read.access],
                        message,
                    )
                });
            } else {
                findings.add(Anomaly::PhantomRead, Subject::Store, observed, || {
                    let message = format!(
                        "A read of {key} contained {}, but no add of it had been invoked.",
                        add.name
                    );
                    describe(indexed, set, &[element], &[read.access], message)
                });
            }
        }
        if let Some(element) = read.repeated {
            let name = set.name(element);
            findings.add(
                Anomaly::Duplicate,
                Subject::Store,
                verification::repeats(indexed, read.access, name),
                || {
                    let message = format!(
                        "A read of {} contained {name} more than once.",
                        indexed.key_name(set.key)
                    );
                    describe(indexed, set, &[element], &[read.access], message)
                },
            );
        }
    }
}
