//! Says after which request a client gave up without a reason, and whose fault that is.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Finding, Recommendation};
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::error_code;
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::statistics::seconds;

/// The proof that a client was within its limits when it gave up.
pub(super) struct WithinLimits<'h> {
    /// The failed request after which it gave up, if there was one.
    pub trigger: Option<&'h Request>,
    /// Whether the broker had no reason to reject that request.
    pub is_broker_at_fault: bool,
    pub failed_count: u64,
    pub waited_ns: u64,
}

/// Returns the one of a client's `failed` requests that best explains the `error` with which it gave up.
pub(super) fn find_trigger<'h>(failed: &[&'h Request], error: &str) -> Option<&'h Request> {
    let by_blame = |request: &&Request| (Suspicion::of(request, error), request.ended_ns);
    failed.iter().copied().max_by_key(by_blame)
}

/// How likely a failed request is to have made its client give up, from the least to the most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    /// No fault hit it, so the client stopped waiting by itself, perhaps because it had already given up.
    Abandoned,
    RejectedByBroker,
    Injected,
    /// The client reported the error of its response.
    Reported,
}

impl Suspicion {
    fn of(failed: &Request, message: &str) -> Self {
        if is_named_in(failed, message) {
            Self::Reported
        } else if is_injected(failed) {
            Self::Injected
        } else if failed.received.is_some() {
            Self::RejectedByBroker
        } else {
            Self::Abandoned
        }
    }
}

/// Returns whether a fault, and not the broker, made `request` fail.
pub(super) fn is_injected(request: &Request) -> bool {
    !request.is_forwarded || request.has_changed_response()
}

/// Returns whether the `message` of a client names the error that `request` got. Libraries spell one name
/// as `NOT_COORDINATOR`, `NotCoordinatorException` or `Not coordinator`.
fn is_named_in(request: &Request, message: &str) -> bool {
    let letters = |text: &str| {
        let letters = text.chars().filter(char::is_ascii_alphabetic);
        String::from_iter(letters).to_ascii_lowercase()
    };
    request
        .received_error()
        .is_some_and(|code| letters(message).contains(&letters(&error_code::name(code))))
}

/// Returns whether the broker called `batch` out of order although it continues the log, after a late
/// copy of an earlier batch had arrived. `requests` are all those of the client.
///
/// Kafka remembers the lowest sequence number that it was asked to verify for a transaction (KAFKA-14920).
/// A copy that arrives after its own transaction leaves that number behind.
pub(super) fn is_wrongly_rejected(batch: &Request, requests: &[&Request]) -> bool {
    if !batch.is_out_of_order() {
        return false;
    }
    let Some(sequence) = batch.fields.sequence else {
        return false;
    };
    let may_precede = |other: &&Request| {
        other.produced() == batch.produced()
            && other.fields.producer == batch.fields.producer
            && other.sent_ns < batch.sent_ns
            && other.outcome() != Outcome::Fail
    };
    let earlier = Vec::from_iter(requests.iter().copied().filter(may_precede));
    let next = Some(i64::from(sequence));
    let is_stored_predecessor =
        |other: &&Request| other.outcome() == Outcome::Ok && sequence_end(other) == next;
    let has_arrived_late = |other: &&Request| {
        other
            .released_ns
            .is_some_and(|time_ns| time_ns <= batch.ended_ns)
    };
    earlier.iter().any(is_stored_predecessor)
        && earlier.iter().all(|other| sequence_end(other) <= next)
        && earlier.iter().any(has_arrived_late)
}

/// Returns the sequence number after the last record of `batch`.
fn sequence_end(batch: &Request) -> Option<i64> {
    let count = i64::try_from(batch.fields.values.len()).ok()?;
    Some(i64::from(batch.fields.sequence?) + count)
}

impl WithinLimits<'_> {
    /// Gives `finding` its cause and its recommendation.
    pub fn explain(&self, finding: Finding) -> Finding {
        let finding = finding.with_recommendation(Recommendation::ReportMissingRetry);
        let waited = seconds(self.waited_ns);
        let Some(trigger) = self.trigger else {
            let evidence = format!(
                "Every error that the client had received was retriable, and it had overcome each. It gave up after {waited}, which is within its timeouts."
            );
            return finding
                .caused_by(Component::Client, evidence)
                .through(CauseKind::UnjustifiedFatalError);
        };
        let finding = Finding {
            request: Some(trigger.id),
            ..finding
        };
        if self.is_broker_at_fault {
            let evidence = format!(
                "At {}, the broker rejected a batch as out of order, although its sequence number follows that of the last stored batch.",
                seconds(trigger.ended_ns)
            );
            return finding
                .with_recommendation(Recommendation::ReportServerBug)
                .caused_by(Component::Broker, evidence)
                .through(CauseKind::RejectedSequence);
        }
        let failed = match self.failed_count {
            1 => "1 failed request".to_owned(),
            count => format!("{count} failed requests"),
        };
        let api = format!("{:?}", trigger.api);
        let error = trigger.received_error().map(error_code::name);
        let evidence = format!(
            "At {}, the client's {api} request got {}, which is retriable. The client gave up after {waited} and {failed}, which is within its timeouts and retries.",
            seconds(trigger.ended_ns),
            error.as_deref().unwrap_or("no response"),
        );
        finding
            .caused_by(Component::Client, evidence)
            .through(cause_after(trigger))
            .with_detail("api", api)
            .with_detail("error", error)
    }
}

/// A library handles the retriable errors of one API in one place, so the error is no part of the cause.
fn cause_after(trigger: &Request) -> CauseKind {
    if trigger.received.is_none() {
        return CauseKind::AfterDisconnect;
    }
    cause_after_error_of(trigger.api)
}

/// Each API has its own cause, so that accepting a library's bug with one does not hide a bug with another.
fn cause_after_error_of(api: Api) -> CauseKind {
    match api {
        Api::Produce => CauseKind::AfterProduceError,
        Api::Metadata => CauseKind::AfterMetadataError,
        Api::FindCoordinator => CauseKind::AfterFindCoordinatorError,
        Api::Fetch | Api::ListOffsets | Api::OffsetForLeaderEpoch => CauseKind::AfterReadError,
        Api::OffsetFetch => CauseKind::AfterOffsetFetchError,
        Api::OffsetCommit => CauseKind::AfterOffsetCommitError,
        Api::JoinGroup
        | Api::SyncGroup
        | Api::Heartbeat
        | Api::LeaveGroup
        | Api::ConsumerGroupHeartbeat => CauseKind::AfterMembershipError,
        Api::InitProducerId => CauseKind::AfterInitProducerIdError,
        Api::AddPartitionsToTxn => CauseKind::AfterAddPartitionsError,
        Api::AddOffsetsToTxn => CauseKind::AfterAddOffsetsError,
        Api::TxnOffsetCommit => CauseKind::AfterTxnOffsetCommitError,
        Api::EndTxn => CauseKind::AfterEndTxnError,
        Api::DeleteTopics | Api::AlterConfigs | Api::ApiVersions | Api::Other => CauseKind::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_different_apis_have_different_causes() {
        for (api, expected) in [
            (Api::Metadata, CauseKind::AfterMetadataError),
            (Api::FindCoordinator, CauseKind::AfterFindCoordinatorError),
            (Api::OffsetFetch, CauseKind::AfterOffsetFetchError),
            (Api::OffsetCommit, CauseKind::AfterOffsetCommitError),
            (Api::Heartbeat, CauseKind::AfterMembershipError),
            (Api::AddPartitionsToTxn, CauseKind::AfterAddPartitionsError),
            (Api::AddOffsetsToTxn, CauseKind::AfterAddOffsetsError),
        ] {
            assert_eq!(cause_after_error_of(api), expected);
        }
    }
}
