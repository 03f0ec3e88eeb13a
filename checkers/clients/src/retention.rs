//! When a broker may delete an input or a committed offset because of its age.

use plimsoll_checkers_core::history::Cleanup;

use crate::time::{SECOND_NS, ms_to_ns};
use crate::{Facts, Input};

/// Brokers measure age by the wall clock, and the harness sees a commit some time after it is made.
const TOLERANCE_NS: u64 = 2 * SECOND_NS;

/// Returns the age from which a broker may consider a retention limit reached.
pub(crate) fn expiry_age_ns(limit_ms: u64) -> u64 {
    ms_to_ns(limit_ms).saturating_sub(TOLERANCE_NS)
}

/// Returns whether the settings of its topic rule out that `input` was deleted by `time_ns`.
pub(crate) fn is_too_new_to_expire(facts: &Facts<'_>, input: &Input<'_>, time_ns: u64) -> bool {
    // The other kinds of cleanup can remove a record of any age.
    let Some(Cleanup {
        retention_ms,
        retention_records: None,
        compacted_keys: None,
        ..
    }) = facts.cleanup(input.partition)
    else {
        return false;
    };
    let age_ns = time_ns.saturating_sub(input.sent_ns);
    retention_ms.is_none_or(|limit_ms| age_ns < expiry_age_ns(limit_ms))
}
