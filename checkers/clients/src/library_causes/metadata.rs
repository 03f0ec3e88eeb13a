//! Compares what a stalled client did with what its Metadata responses had told it.
//!
//! Only a broker's own rejection counts, because a fault can make up the same errors.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::cause::Component::Client;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::FOLLOW_LIMIT_NS;
use plimsoll_checkers_core::history::pipeline::GroupState;
use plimsoll_checkers_core::history::request_log::{Api, Fields, Request, RequestLog, Response};
use plimsoll_checkers_core::history::{History, error_code};

use super::violation::Inference;

/// The requests that need a partition's leader.
const ROUTED: [Api; 4] = [
    Api::Produce,
    Api::Fetch,
    Api::ListOffsets,
    Api::OffsetForLeaderEpoch,
];
const ROUTING_ERRORS: [i16; 5] = [
    error_code::UNKNOWN_TOPIC_OR_PARTITION,
    error_code::NOT_LEADER_OR_FOLLOWER,
    error_code::FENCED_LEADER_EPOCH,
    error_code::UNKNOWN_LEADER_EPOCH,
    error_code::UNKNOWN_TOPIC_ID,
];

/// Returns `None` unless `violation` is a stall that the client's metadata explains.
pub(super) fn infer(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let stall = match violation.anomaly {
        _ if request_log.has_gaps => None,
        Anomaly::StuckProducer => Stall::of_producer(request_log, violation),
        Anomaly::StuckPartition => Stall::of_owner(history, violation),
        Anomaly::UnownedPartition => Stall::of_assignee(history, violation),
        _ => None,
    }?;
    let all = request_log.requests.iter().enumerate();
    let own = all
        .filter(|(_, request)| request.client == stall.client && request.sent_ns <= stall.end_ns);
    let own = Vec::from_iter(own);
    stall
        .ignored_response(&own)
        .or_else(|| stall.missing_refresh(&own))
}

/// Requests of one client, with their positions in the request log.
type Requests<'a> = [(usize, &'a Request)];

/// A client that made no progress on a partition.
struct Stall<'a> {
    client: String,
    key: &'a str,
    end_ns: u64,
    /// How long the checker waited for it before `end_ns`.
    limit_ns: u64,
    /// Whether the coordinator assigned it the partition, and it never took it.
    is_unclaimed: bool,
}

impl<'a> Stall<'a> {
    fn of_producer(request_log: &RequestLog, violation: &'a Finding) -> Option<Self> {
        let value = violation.values.first()?;
        let mut all = request_log.requests.iter();
        let last = all.rfind(|request| {
            request.is_about(&violation.key) && request.fields.values.contains(value)
        })?;
        Some(Self {
            client: last.client.clone(),
            key: &violation.key,
            end_ns: last.sent_ns,
            limit_ns: FOLLOW_LIMIT_NS,
            is_unclaimed: false,
        })
    }

    fn of_owner(history: &History, violation: &'a Finding) -> Option<Self> {
        let poll = violation.events(history).last()?;
        let limit_ms = history.header()?.group?.assignment_limit_ms;
        Some(Self {
            client: poll.client.clone()?,
            key: &violation.key,
            end_ns: poll.time,
            limit_ns: limit_ms.saturating_mul(1_000_000),
            is_unclaimed: false,
        })
    }

    /// The member whose poll shows the stall need not be the one that the coordinator chose.
    fn of_assignee(history: &History, violation: &'a Finding) -> Option<Self> {
        let known = violation.cause.kind.known();
        // Such an assignee is an earlier process of its instance.
        if matches!(
            known,
            Some(CauseKind::StaleMember | CauseKind::ReloadedMember)
        ) {
            return None;
        }
        let stall = Self::of_owner(history, violation)?;
        let mut descriptions = history.observations::<GroupState>();
        let (_, group) = descriptions.rfind(|(op, _)| op.time <= stall.end_ns)?;
        Some(Self {
            client: group.holder(stall.key)?.instance.clone()?,
            is_unclaimed: true,
            ..stall
        })
    }

    /// Returns whether `request` was sent in the second half of the checker's wait. At first, a correct
    /// client may still be catching up.
    fn is_late(&self, request: &Request) -> bool {
        request.sent_ns >= self.end_ns.saturating_sub(self.limit_ns / 2)
    }

    /// Returns the late requests for the partition that a broker responded to.
    fn attempts<'r>(&self, own: &Requests<'r>) -> Vec<(usize, &'r Request)> {
        let is_attempt = |request: &Request| {
            ROUTED.contains(&request.api)
                && request.is_about(self.key)
                && request.response.is_some()
        };
        let all = own.iter().copied();
        all.filter(|(_, request)| is_attempt(request) && self.is_late(request))
            .collect()
    }

    /// Returns what Metadata told the client about the partition, in the order of arrival.
    fn descriptions<'r>(&self, own: &Requests<'r>) -> Vec<(usize, &'r Response)> {
        let all = own
            .iter()
            .copied()
            .filter(|(_, request)| request.describes(self.key));
        let received =
            all.filter_map(|(position, request)| Some((position, request.received.as_ref()?)));
        let mut received = Vec::from_iter(received);
        received.sort_by_key(|(_, response)| response.time_ns);
        received
    }

    /// Looks for rejected requests that contradict the client's latest metadata. A single one may have
    /// crossed that response.
    fn ignored_response(&self, own: &Requests<'_>) -> Option<Inference> {
        let (descriptions, attempts) = (self.descriptions(own), self.attempts(own));
        let (&(position, told), earlier) = descriptions.split_last()?;
        let last_two = attempts.last_chunk::<2>()?;
        let is_wrong = |request: &Request| {
            request.sent_ns > told.time_ns
                && is_misrouted(request)
                && contradicts(request, &told.fields)
        };
        if told.error.is_some() || !last_two.iter().all(|entry| is_wrong(entry.1)) {
            return None;
        }
        let (epoch, id) = (told.fields.leader_epoch, &told.fields.topic_id);
        let earlier = || earlier.iter().map(|entry| &entry.1.fields);
        // A client must ignore metadata with a lower epoch than it knows (KIP-320), unless the topic's id
        // has changed. It can also learn an epoch from other responses.
        let is_stale =
            earlier().any(|fields| fields.topic_id == *id && fields.leader_epoch > epoch);
        let has_epoch_restarted = earlier().any(|fields| {
            fields.topic_id.is_some()
                && id.is_some()
                && fields.topic_id != *id
                && fields.leader_epoch >= epoch
        });
        let conclusion = if has_epoch_restarted && !is_stale {
            (Some(Client), CauseKind::IgnoredTopicId)
        } else if is_stale
            || last_two
                .iter()
                .any(|attempt| attempt.1.fields.leader_epoch > epoch)
        {
            (None, CauseKind::IgnoredLeader)
        } else {
            (Some(Client), CauseKind::IgnoredLeader)
        };
        let involved = last_two.iter().map(|attempt| attempt.0).chain([position]);
        Some(Inference::new(Some(conclusion), involved))
    }

    /// Looks for a running client that has a reason to refresh its metadata, and does not. Nobody is
    /// blamed, because the proxy misses attempts on broken connections.
    fn missing_refresh(&self, own: &Requests<'_>) -> Option<Inference> {
        let &(position, refresh) = own
            .iter()
            .rfind(|(_, request)| request.api == Api::Metadata)?;
        let is_running = own.last().is_some_and(|last| self.is_late(last.1));
        let has_reason = self.is_unclaimed
            || self
                .descriptions(own)
                .last()
                .is_none_or(|description| description.1.error.is_some())
            || self
                .attempts(own)
                .last()
                .is_some_and(|attempt| is_misrouted(attempt.1));
        let conclusion = Some((None, CauseKind::NoMetadataRefresh));
        (is_running && has_reason && !self.is_late(refresh))
            .then(|| Inference::new(conclusion, [position]))
    }
}

/// Returns whether the broker said that the metadata behind `request` was wrong.
fn is_misrouted(request: &Request) -> bool {
    let code = request
        .response
        .as_ref()
        .and_then(|response| response.error);
    code.is_some_and(|code| ROUTING_ERRORS.contains(&code))
}

/// Returns whether `request` has another leader or leader epoch than the client was `told`.
fn contradicts(request: &Request, told: &Fields) -> bool {
    let epochs = request.fields.leader_epoch.zip(told.leader_epoch);
    let is_elsewhere = told
        .leader
        .as_ref()
        .is_some_and(|leader| *leader != request.node);
    // A Fetch may go to a follower (KIP-392).
    epochs.is_some_and(|(used, current)| used != current)
        || is_elsewhere && request.api != Api::Fetch
}
