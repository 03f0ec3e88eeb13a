//! Maps Kafka errors to operation outcomes.
//!
//! A send is `fail` only if it was never written to a socket or its error code proves that nothing
//! was appended. Every other error, including an unrecognized code, is `info`.

use plimsoll_checkers::history::Outcome;
use plimsoll_engine::ClientError;

use super::Response;

/// Error codes that a broker returns before appending, for any `acks`: too few in-sync replicas,
/// invalid or oversized input, and sequence or epoch violations.
const NEVER_APPENDED: [i16; 7] = [19, 21, 2, 10, 18, 45, 47];
/// Error codes that precede the append with `acks=1`. With `acks=all` the broker also returns them
/// if it loses leadership after the append.
const NEVER_APPENDED_ACKS_ONE: [i16; 2] = [3, 6];

/// Returns the outcome that a Produce error code proves.
pub fn produce_outcome(code: i16, acks: i16) -> Outcome {
    match code {
        0 => Outcome::Ok,
        code if NEVER_APPENDED.contains(&code) => Outcome::Fail,
        code if acks == 1 && NEVER_APPENDED_ACKS_ONE.contains(&code) => Outcome::Fail,
        _ => Outcome::Info,
    }
}

/// Returns whether retrying the same request could succeed.
pub fn is_retriable(code: i16) -> bool {
    !matches!(code, 2 | 10 | 18 | 21 | 45 | 47)
}

/// Returns Kafka's name for an error code.
pub fn name(code: i16) -> String {
    let known = match code {
        1 => "OFFSET_OUT_OF_RANGE",
        2 => "CORRUPT_MESSAGE",
        3 => "UNKNOWN_TOPIC_OR_PARTITION",
        5 => "LEADER_NOT_AVAILABLE",
        6 => "NOT_LEADER_OR_FOLLOWER",
        7 => "REQUEST_TIMED_OUT",
        9 => "REPLICA_NOT_AVAILABLE",
        10 => "MESSAGE_TOO_LARGE",
        17 => "INVALID_TOPIC_EXCEPTION",
        18 => "RECORD_LIST_TOO_LARGE",
        19 => "NOT_ENOUGH_REPLICAS",
        20 => "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
        21 => "INVALID_REQUIRED_ACKS",
        29 => "TOPIC_AUTHORIZATION_FAILED",
        31 => "CLUSTER_AUTHORIZATION_FAILED",
        35 => "UNSUPPORTED_VERSION",
        36 => "TOPIC_ALREADY_EXISTS",
        37 => "INVALID_PARTITIONS",
        38 => "INVALID_REPLICATION_FACTOR",
        39 => "INVALID_REPLICA_ASSIGNMENT",
        40 => "INVALID_CONFIG",
        41 => "NOT_CONTROLLER",
        42 => "INVALID_REQUEST",
        44 => "POLICY_VIOLATION",
        45 => "OUT_OF_ORDER_SEQUENCE_NUMBER",
        47 => "INVALID_PRODUCER_EPOCH",
        56 => "KAFKA_STORAGE_ERROR",
        59 => "UNKNOWN_PRODUCER_ID",
        73 => "TOPIC_DELETION_DISABLED",
        74 => "FENCED_LEADER_EPOCH",
        75 => "UNKNOWN_LEADER_EPOCH",
        78 => "OFFSET_NOT_AVAILABLE",
        other => return format!("error code {other}"),
    };
    known.to_owned()
}

/// Returns the offset of a batch that was sent with `acks=all`, or else its outcome and error.
pub(crate) fn base_offset(result: Result<Response, ClientError>) -> Result<i64, (Outcome, String)> {
    match result {
        Ok(Response::Produced { code: 0, offset }) => Ok(offset),
        Ok(Response::Produced { code, .. }) => Err((produce_outcome(code, -1), name(code))),
        Ok(_) => Err((Outcome::Info, "unexpected response type".to_owned())),
        Err(error) => Err((error.outcome(), error.message().to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_codes_are_definite_failures() {
        for code in -1..=130 {
            let certain = [2, 10, 18, 19, 21, 45, 47].contains(&code);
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
    fn unsent_request_fails_and_lost_response_is_indeterminate() {
        assert_eq!(ClientError::Failed(String::new()).outcome(), Outcome::Fail);
        assert_eq!(
            ClientError::Indeterminate(String::new()).outcome(),
            Outcome::Info
        );
    }
}
