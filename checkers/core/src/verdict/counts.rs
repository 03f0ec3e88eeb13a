//! The counts that only some checkers have.

use serde::{Deserialize, Serialize};

/// Declares [`Counts`] with these fields, and the methods that visit all of them.
macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident,)+) => {
        /// What a checker counted. A count is `None` if the checker does not have it, or had nothing to count.
        ///
        /// The names are also those in JSON, and follow Jepsen's.
        #[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
        pub struct Counts {$(
            $(#[$doc])*
            #[serde(skip_serializing_if = "Option::is_none")]
            pub $name: Option<u64>,
        )+}

        impl Counts {
            /// Returns the counts that are present with their names, for display.
            pub fn named(&self) -> impl Iterator<Item = (&'static str, u64)> {
                let all = [$((stringify!($name), self.$name)),+];
                all.into_iter().filter_map(|(name, count)| Some((name, count?)))
            }

            fn combine(&mut self, other: &Self, rule: fn(Option<u64>, Option<u64>) -> Option<u64>) {
                $(self.$name = rule(self.$name, other.$name);)+
            }
        }
    };
}

// Reports show the counts in this order.
counts! {
    /// Writes that were acknowledged.
    acknowledged_count,
    /// Writes that were invoked.
    attempt_count,
    /// The inputs per partition of a full backlog that the run did not wait for. It then tests only progress.
    backlog_count,
    /// 1 if a call to a client library never returned.
    blocked_count,
    /// All completed operations.
    count,
    /// Compare-and-set operations that found another value than they expected.
    differs_count,
    /// Values that were stored or returned more than once.
    duplicated_count,
    /// Commits that passed an unfinished input, in a run in which no input may be lost.
    early_commit_count,
    /// Exits of an instance between such a commit and the input's output.
    early_crash_count,
    /// Reads of a counter that are out of bounds.
    error_count,
    /// Operations that a custom checker examined.
    examined_count,
    /// The times that an instance of an application exited by itself.
    exit_count,
    /// Operations that definitely failed.
    fail_count,
    /// Failed compare-and-set operations that were checked as observations of a register.
    failed_cas_observed_count,
    /// 1 if the consumers stalled, and may have waited for a leader epoch.
    fenced_count,
    /// Acknowledged writes that a store lost, including those that other lost writes had overwritten.
    gone_count,
    /// Operations whose outcome is unknown.
    info_count,
    /// The kinds of irregularity, such as tombstones, that an application's input had.
    irregular_count,
    /// The keys that were checked.
    keys_count,
    /// Acknowledged writes that were lost.
    lost_count,
    /// Unreadable inputs that were sent.
    malformed_count,
    /// Faults that missed what they were aimed at. For example, the application was idle at each crash.
    missed_count,
    /// Elements of a set that were never seen to be present or absent.
    never_read_count,
    /// Operations that succeeded, or the elements that were read back from a set or a queue.
    ok_count,
    /// Records that the members of a group processed.
    processed,
    /// Reads that succeeded.
    read_count,
    /// Reads that did not succeed.
    read_fail_count,
    /// Reads that the search for a linearization checked.
    reads_count,
    /// Writes that took effect although they were not acknowledged.
    recovered_count,
    /// The registers of a history with transactions over several.
    registers_count,
    /// Records that retention or compaction removed.
    removed_count,
    /// Records that a group committed without processing them.
    skipped,
    /// Input keys whose outputs are in several partitions, if that is no finding.
    spread_key_count,
    /// Elements of a set that were in every read from some time on.
    stable_count,
    /// Reads that missed an earlier acknowledged write, or the elements of a set that such reads missed.
    stale_count,
    /// The steps of the search for a linearization.
    steps_count,
    /// Transactions that were aborted.
    txn_aborted,
    /// Transactions whose commit was acknowledged.
    txn_committed,
    /// Transactions whose outcome is unknown.
    txn_indeterminate,
    /// Transactions that were made to time out.
    txn_timeouts,
    /// Producers that were made to continue after another had taken over their transactional id.
    txn_zombies,
    /// Reads that could not be checked.
    unchecked_read_count,
    /// Values that were read, but never written.
    unexpected_count,
    /// Acknowledged records that could not be checked.
    unverified_count,
}

impl Counts {
    /// Adds the counts of another part of the history.
    pub fn add(&mut self, other: &Self) {
        self.combine(other, |own, other| {
            own.into_iter().chain(other).reduce(u64::saturating_add)
        });
    }

    /// Takes those counts of another checker of the same history that this one lacks.
    pub(super) fn fill_in(&mut self, other: &Self) {
        self.combine(other, Option::or);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_sum_has_the_counts_of_either_part_and_no_others() {
        let parse = |counts| Counts::deserialize(counts).unwrap();
        let mut sum = parse(json!({"ok_count": 2, "lost_count": 0}));
        sum.add(&parse(json!({"ok_count": 3, "info_count": 1})));
        assert_eq!(
            json!(sum),
            json!({"ok_count": 5, "lost_count": 0, "info_count": 1})
        );
    }
}
