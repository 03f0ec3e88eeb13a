//! What each error code of Kafka's protocol means: its name, whether a client may retry, and whether it
//! proves that a write was not applied.
//!
//! The names and the retriable codes are those of the [protocol guide]. A write is `fail` only if this
//! table says so. Every other error, including a code that is not listed, is `info`.
//!
//! [protocol guide]: https://kafka.apache.org/protocol#protocol_error_codes

use self::Property::{
    BadBatch, BeforeAppend, BeforeAppendWithAcksOne, BeforeCoordinatorWrite, Retriable,
};
use super::op::Outcome;

/// The name of a code that is not in the table is this prefix and its number.
const UNLISTED_PREFIX: &str = "error code ";

/// What an error code tells a client.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Property {
    /// A client library repeats the request by itself.
    Retriable,
    /// A leader refuses the batch itself, for its size, contents, sequence number or epoch.
    BadBatch,
    /// A leader returns it only before it appends.
    BeforeAppend,
    /// With `acks=1`, a leader returns it only before it appends. With `acks=all`, a broker also
    /// returns it if it loses the partition while it waits for its followers.
    BeforeAppendWithAcksOne,
    /// A coordinator returns it only before it stores an offset or the end of a transaction. Errors that
    /// send the client to another coordinator can also follow that write.
    BeforeCoordinatorWrite,
}

struct Row {
    code: i16,
    name: &'static str,
    properties: &'static [Property],
}

/// Defines a constant and a row of `TABLE` for each code.
macro_rules! error_codes {
    ($($name:ident = $code:literal $([$($property:ident),+])?,)*) => {
        $(#[doc = concat!("Kafka's error code ", stringify!($code), ".")]
        pub const $name: i16 = $code;)*

        const TABLE: &[Row] = &[$(Row {
            code: $code,
            name: stringify!($name),
            properties: &[$($($property),+)?],
        }),*];
    };
}

error_codes! {
    UNKNOWN_SERVER_ERROR = -1,
    OFFSET_OUT_OF_RANGE = 1,
    CORRUPT_MESSAGE = 2 [Retriable, BadBatch],
    UNKNOWN_TOPIC_OR_PARTITION = 3 [Retriable, BeforeAppendWithAcksOne, BeforeCoordinatorWrite],
    INVALID_FETCH_SIZE = 4,
    LEADER_NOT_AVAILABLE = 5 [Retriable],
    NOT_LEADER_OR_FOLLOWER = 6 [Retriable, BeforeAppendWithAcksOne],
    REQUEST_TIMED_OUT = 7 [Retriable],
    BROKER_NOT_AVAILABLE = 8,
    REPLICA_NOT_AVAILABLE = 9 [Retriable],
    MESSAGE_TOO_LARGE = 10 [BadBatch],
    STALE_CONTROLLER_EPOCH = 11,
    OFFSET_METADATA_TOO_LARGE = 12 [BeforeCoordinatorWrite],
    NETWORK_EXCEPTION = 13 [Retriable],
    COORDINATOR_LOAD_IN_PROGRESS = 14 [Retriable, BeforeCoordinatorWrite],
    COORDINATOR_NOT_AVAILABLE = 15 [Retriable],
    NOT_COORDINATOR = 16 [Retriable],
    INVALID_TOPIC_EXCEPTION = 17,
    RECORD_LIST_TOO_LARGE = 18 [BadBatch],
    NOT_ENOUGH_REPLICAS = 19 [Retriable, BeforeAppend],
    NOT_ENOUGH_REPLICAS_AFTER_APPEND = 20 [Retriable],
    INVALID_REQUIRED_ACKS = 21 [BadBatch],
    ILLEGAL_GENERATION = 22 [BeforeCoordinatorWrite],
    INCONSISTENT_GROUP_PROTOCOL = 23,
    INVALID_GROUP_ID = 24 [BeforeCoordinatorWrite],
    UNKNOWN_MEMBER_ID = 25 [BeforeCoordinatorWrite],
    INVALID_SESSION_TIMEOUT = 26,
    REBALANCE_IN_PROGRESS = 27 [BeforeCoordinatorWrite],
    INVALID_COMMIT_OFFSET_SIZE = 28 [BeforeCoordinatorWrite],
    TOPIC_AUTHORIZATION_FAILED = 29 [BeforeCoordinatorWrite],
    GROUP_AUTHORIZATION_FAILED = 30 [BeforeCoordinatorWrite],
    CLUSTER_AUTHORIZATION_FAILED = 31,
    INVALID_TIMESTAMP = 32 [BadBatch],
    UNSUPPORTED_SASL_MECHANISM = 33,
    ILLEGAL_SASL_STATE = 34,
    UNSUPPORTED_VERSION = 35,
    TOPIC_ALREADY_EXISTS = 36,
    INVALID_PARTITIONS = 37,
    INVALID_REPLICATION_FACTOR = 38,
    INVALID_REPLICA_ASSIGNMENT = 39,
    INVALID_CONFIG = 40,
    NOT_CONTROLLER = 41 [Retriable],
    INVALID_REQUEST = 42,
    UNSUPPORTED_FOR_MESSAGE_FORMAT = 43,
    POLICY_VIOLATION = 44,
    OUT_OF_ORDER_SEQUENCE_NUMBER = 45 [BadBatch],
    DUPLICATE_SEQUENCE_NUMBER = 46,
    INVALID_PRODUCER_EPOCH = 47 [BadBatch, BeforeCoordinatorWrite],
    INVALID_TXN_STATE = 48 [BeforeCoordinatorWrite],
    INVALID_PRODUCER_ID_MAPPING = 49 [BeforeCoordinatorWrite],
    INVALID_TRANSACTION_TIMEOUT = 50,
    CONCURRENT_TRANSACTIONS = 51 [BeforeCoordinatorWrite],
    TRANSACTION_COORDINATOR_FENCED = 52,
    TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53 [BeforeCoordinatorWrite],
    SECURITY_DISABLED = 54,
    OPERATION_NOT_ATTEMPTED = 55,
    KAFKA_STORAGE_ERROR = 56 [Retriable],
    LOG_DIR_NOT_FOUND = 57,
    SASL_AUTHENTICATION_FAILED = 58,
    UNKNOWN_PRODUCER_ID = 59,
    REASSIGNMENT_IN_PROGRESS = 60,
    DELEGATION_TOKEN_AUTH_DISABLED = 61,
    DELEGATION_TOKEN_NOT_FOUND = 62,
    DELEGATION_TOKEN_OWNER_MISMATCH = 63,
    DELEGATION_TOKEN_REQUEST_NOT_ALLOWED = 64,
    DELEGATION_TOKEN_AUTHORIZATION_FAILED = 65,
    DELEGATION_TOKEN_EXPIRED = 66,
    INVALID_PRINCIPAL_TYPE = 67,
    NON_EMPTY_GROUP = 68,
    GROUP_ID_NOT_FOUND = 69 [BeforeCoordinatorWrite],
    FETCH_SESSION_ID_NOT_FOUND = 70 [Retriable],
    INVALID_FETCH_SESSION_EPOCH = 71 [Retriable],
    LISTENER_NOT_FOUND = 72 [Retriable],
    TOPIC_DELETION_DISABLED = 73,
    FENCED_LEADER_EPOCH = 74 [Retriable],
    UNKNOWN_LEADER_EPOCH = 75 [Retriable],
    UNSUPPORTED_COMPRESSION_TYPE = 76 [BadBatch],
    STALE_BROKER_EPOCH = 77,
    OFFSET_NOT_AVAILABLE = 78 [Retriable],
    MEMBER_ID_REQUIRED = 79,
    PREFERRED_LEADER_NOT_AVAILABLE = 80 [Retriable],
    GROUP_MAX_SIZE_REACHED = 81,
    FENCED_INSTANCE_ID = 82 [BeforeCoordinatorWrite],
    ELIGIBLE_LEADERS_NOT_AVAILABLE = 83 [Retriable],
    ELECTION_NOT_NEEDED = 84 [Retriable],
    NO_REASSIGNMENT_IN_PROGRESS = 85,
    GROUP_SUBSCRIBED_TO_TOPIC = 86,
    INVALID_RECORD = 87 [BadBatch],
    UNSTABLE_OFFSET_COMMIT = 88 [Retriable],
    THROTTLING_QUOTA_EXCEEDED = 89 [Retriable],
    PRODUCER_FENCED = 90 [BeforeCoordinatorWrite],
    RESOURCE_NOT_FOUND = 91,
    DUPLICATE_RESOURCE = 92,
    UNACCEPTABLE_CREDENTIAL = 93,
    INCONSISTENT_VOTER_SET = 94,
    INVALID_UPDATE_VERSION = 95,
    FEATURE_UPDATE_FAILED = 96,
    PRINCIPAL_DESERIALIZATION_FAILURE = 97,
    SNAPSHOT_NOT_FOUND = 98,
    POSITION_OUT_OF_RANGE = 99,
    UNKNOWN_TOPIC_ID = 100 [Retriable, BeforeCoordinatorWrite],
    DUPLICATE_BROKER_REGISTRATION = 101,
    BROKER_ID_NOT_REGISTERED = 102,
    INCONSISTENT_TOPIC_ID = 103 [Retriable],
    INCONSISTENT_CLUSTER_ID = 104,
    TRANSACTIONAL_ID_NOT_FOUND = 105,
    FETCH_SESSION_TOPIC_ID_ERROR = 106 [Retriable],
    INELIGIBLE_REPLICA = 107,
    NEW_LEADER_ELECTED = 108,
    OFFSET_MOVED_TO_TIERED_STORAGE = 109,
    FENCED_MEMBER_EPOCH = 110 [BeforeCoordinatorWrite],
    UNRELEASED_INSTANCE_ID = 111,
    UNSUPPORTED_ASSIGNOR = 112,
    STALE_MEMBER_EPOCH = 113 [BeforeCoordinatorWrite],
    MISMATCHED_ENDPOINT_TYPE = 114,
    UNSUPPORTED_ENDPOINT_TYPE = 115,
    UNKNOWN_CONTROLLER_ID = 116,
    UNKNOWN_SUBSCRIPTION_ID = 117,
    TELEMETRY_TOO_LARGE = 118,
    INVALID_REGISTRATION = 119,
    TRANSACTION_ABORTABLE = 120,
    INVALID_RECORD_STATE = 121,
    SHARE_SESSION_NOT_FOUND = 122 [Retriable],
    INVALID_SHARE_SESSION_EPOCH = 123 [Retriable],
    FENCED_STATE_EPOCH = 124,
    INVALID_VOTER_KEY = 125,
    DUPLICATE_VOTER = 126,
    VOTER_NOT_FOUND = 127,
    INVALID_REGULAR_EXPRESSION = 128,
    REBOOTSTRAP_REQUIRED = 129,
    STREAMS_INVALID_TOPOLOGY = 130,
    STREAMS_INVALID_TOPOLOGY_EPOCH = 131,
    STREAMS_TOPOLOGY_FENCED = 132,
    SHARE_SESSION_LIMIT_REACHED = 133 [Retriable],
    GROUP_DELETION_FAILED = 134,
    STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED = 135,
    CONTROLLER_ID_NOT_REGISTERED = 136,
}

fn row(code: i16) -> Option<&'static Row> {
    TABLE.iter().find(|row| row.code == code)
}

fn has(code: i16, property: Property) -> bool {
    row(code).is_some_and(|row| row.properties.contains(&property))
}

/// Returns Kafka's name for an error code, such as `REQUEST_TIMED_OUT`.
pub fn name(code: i16) -> String {
    match row(code) {
        Some(row) => row.name.to_owned(),
        None => format!("{UNLISTED_PREFIX}{code}"),
    }
}

/// Returns the code that has this [`name`].
pub(super) fn from_name(name: &str) -> Option<i16> {
    match TABLE.iter().find(|row| row.name == name) {
        Some(row) => Some(row.code),
        None => name.strip_prefix(UNLISTED_PREFIX)?.parse().ok(),
    }
}

/// Returns whether a client library repeats a request that got this error.
pub fn is_retriable(code: i16) -> bool {
    has(code, Retriable)
}

/// Returns whether a leader is known to have refused the batch itself, before it appended anything.
pub fn is_bad_batch(code: i16) -> bool {
    has(code, BadBatch)
}

/// Returns what the code in a Produce response proves about the append. 0 means success.
pub fn produce_outcome(code: i16, acks: i16) -> Outcome {
    let precedes_append = has(code, BadBatch)
        || has(code, BeforeAppend)
        || (acks == 1 && has(code, BeforeAppendWithAcksOne));
    outcome(code, precedes_append)
}

/// Returns what the code in a coordinator's response proves about a commit of offsets, or about the end
/// of a transaction. 0 means success.
pub fn coordinator_outcome(code: i16) -> Outcome {
    outcome(code, has(code, BeforeCoordinatorWrite))
}

fn outcome(code: i16, precedes_write: bool) -> Outcome {
    if code == 0 {
        Outcome::Ok
    } else if precedes_write {
        Outcome::Fail
    } else {
        Outcome::Info
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_codes_are_definite_failures() {
        for code in -1..=140 {
            let certain = [2, 10, 18, 19, 21, 32, 45, 47, 76, 87].contains(&code);
            let all = produce_outcome(code, -1);
            assert_eq!(all == Outcome::Fail, certain, "acks=all, code {code}");
            let one = produce_outcome(code, 1);
            assert_eq!(
                one == Outcome::Fail,
                certain || code == 3 || code == 6,
                "acks=1, {code}"
            );
        }
    }

    #[test]
    fn a_coordinator_that_moves_or_times_out_may_have_stored_the_commit() {
        for code in [
            NOT_COORDINATOR,
            COORDINATOR_NOT_AVAILABLE,
            REQUEST_TIMED_OUT,
            999,
        ] {
            assert_eq!(coordinator_outcome(code), Outcome::Info, "{code}");
        }
        assert_eq!(coordinator_outcome(ILLEGAL_GENERATION), Outcome::Fail);
    }

    #[test]
    fn every_name_leads_back_to_its_code() {
        for code in -2..=200 {
            assert_eq!(from_name(&name(code)), Some(code));
        }
    }
}
