//! The operations of the `txn` workload.
//!
//! A member records a standard `poll` of the input, and then a [`TXN`] that sends one output for
//! each record. Readers record polls of the output.

use serde::{Deserialize, Serialize};

use super::Op;

/// A transaction. Its value lists its sends, and its `attempts` are its calls to commit.
pub const TXN: &str = "txn";
/// A transaction without records. Its value is `{"dropped": [ID, ...]}`: the inputs whose offsets it commits.
pub const EMPTY_TXN: &str = "empty-txn";
/// The field that [`mark_planned_abort`] adds.
const PLANNED_ABORT: &str = "planned_abort";
/// A second producer initializes the transactional id of an open transaction, which tries to commit
/// afterward. The value is the first output of that transaction.
pub const FENCE: &str = "fence";
/// An open transaction waits until it has timed out. The value is its first output.
pub const EXPIRE: &str = "expire";
/// A poll with `isolation.level=read_uncommitted`.
pub const POLL_UNCOMMITTED: &str = "poll-uncommitted";
/// The `client`, and the `isolation.level`, of the reader that must see only committed records.
pub const READ_COMMITTED: &str = "read_committed";
/// The `client`, and the `isolation.level`, of the reader that also sees aborted records.
pub const READ_UNCOMMITTED: &str = "read_uncommitted";

/// Input ids are below this limit.
pub const INPUT_ID_LIMIT: i64 = 1_000_000_000;
/// The input id of an output whose transaction has no offsets.
pub const NO_INPUT: i64 = INPUT_ID_LIMIT - 1;

/// Records that a transaction wrote everything, and that the workload then chose to abort it.
pub fn mark_planned_abort(completion: &mut Op) {
    completion.error = Some("aborted on purpose".to_owned());
    completion
        .extra
        .insert(PLANNED_ABORT.to_owned(), true.into());
}

/// Returns whether the `completion` of a transaction records that the workload chose to abort it.
pub fn is_planned_abort(completion: &Op) -> bool {
    completion.extra.contains_key(PLANNED_ABORT)
}

/// Returns the value of the output with this serial number. Its last nine digits are the input id.
///
/// The serial number distinguishes an aborted output from its retry.
pub fn output_value(serial: u32, input_id: i64) -> i64 {
    i64::from(serial) * INPUT_ID_LIMIT + input_id
}

/// Returns the input id in an [`output_value`].
pub fn input_id(output_value: i64) -> i64 {
    output_value % INPUT_ID_LIMIT
}

/// The `txn` field of the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxnSettings {
    /// The producers' `transaction.timeout.ms`.
    pub timeout_ms: u64,
}

impl TxnSettings {
    /// Returns how long a healthy cluster may take to end an abandoned transaction, in
    /// milliseconds. By default, Kafka looks for expired transactions every 10 s.
    pub fn hanging_limit_ms(self) -> u64 {
        self.timeout_ms.saturating_add(30_000)
    }
}
