//! Compares what a stalled client did with what its Metadata responses had told it.
//!
//! Only a broker's own rejection counts, because a fault can make up the same errors.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::FOLLOW_LIMIT_NS;
use plimsoll_checkers_core::history::request_log::{Api, Fields, Request, Response};
use plimsoll_checkers_core::history::{History, error_code};
use plimsoll_checkers_core::timeline::{Requests, SentRequest, Timeline};

use super::inference::Inference;
use crate::time::ms_to_ns;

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
    timeline: &Timeline,
    violation: &Finding,
) -> Option<Inference> {
    let requests = &timeline.requests;
    if !requests.is_complete() {
        return None;
    }
    let stall = match violation.anomaly {
        Anomaly::StuckProducer => Stall::of_producer(requests, violation),
        Anomaly::StuckPartition => Stall::of_owner(history, violation),
        Anomaly::UnownedPartition => Stall::of_assignee(history, timeline, violation),
        _ => None,
    }?;
    let own: Vec<_> = requests
        .iter()
        .filter(|request| request.client == stall.client && request.sent_ns <= stall.end_ns)
        .collect();
    stall
        .ignored_response(&own)
        .or_else(|| stall.missing_refresh(&own))
}

/// What a Metadata response told a client about one partition.
struct Description<'a> {
    /// The position of its request in the request log.
    position: usize,
    response: &'a Response,
}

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
    fn of_producer(requests: &Requests, violation: &'a Finding) -> Option<Self> {
        let value = violation.values.first()?;
        let mut all = requests.iter();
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
            limit_ns: ms_to_ns(limit_ms),
            is_unclaimed: false,
        })
    }

    /// Returns the stall of the member to which the coordinator assigned an unowned partition. That need not
    /// be the member whose poll the finding cites.
    fn of_assignee(history: &History, timeline: &Timeline, violation: &'a Finding) -> Option<Self> {
        // With these causes, the assignee is a process that has exited. The requests under its name are those
        // of its successor, and explain nothing.
        if matches!(
            violation.cause.kind,
            CauseKind::StaleMember | CauseKind::ReloadedMember
        ) {
            return None;
        }
        let stall = Self::of_owner(history, violation)?;
        let assignee = timeline.group.owner(stall.key, stall.end_ns)?;
        Some(Self {
            client: assignee.instance.clone()?,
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
    fn attempts<'r>(&self, own: &[&'r SentRequest]) -> Vec<&'r SentRequest> {
        let is_attempt = |request: &SentRequest| {
            ROUTED.contains(&request.api)
                && request.is_about(self.key)
                && request.response.is_some()
                && self.is_late(request)
        };
        own.iter()
            .copied()
            .filter(|request| is_attempt(request))
            .collect()
    }

    /// Returns what Metadata told the client about the partition, in the order of arrival.
    fn descriptions<'r>(&self, own: &[&'r SentRequest]) -> Vec<Description<'r>> {
        let mut descriptions = Vec::new();
        for &request in own {
            if request.describes(self.key)
                && let Some(response) = &request.received
            {
                let position = request.position;
                descriptions.push(Description { position, response });
            }
        }
        descriptions.sort_by_key(|description| description.response.time_ns);
        descriptions
    }

    /// Looks for rejected requests that contradict the client's latest metadata. A single one may have
    /// crossed that response.
    fn ignored_response(&self, own: &[&SentRequest]) -> Option<Inference> {
        let descriptions = self.descriptions(own);
        let attempts = self.attempts(own);
        let (latest, earlier) = descriptions.split_last()?;
        let last_two = attempts.last_chunk::<2>()?;
        let told = latest.response;
        let is_wrong = |attempt: &SentRequest| {
            attempt.sent_ns > told.time_ns
                && is_misrouted(attempt)
                && contradicts(attempt, &told.fields)
        };
        if told.error.is_some() || !last_two.iter().copied().all(is_wrong) {
            return None;
        }
        let told = &told.fields;
        let earlier = || {
            earlier
                .iter()
                .map(|description| &description.response.fields)
        };
        // A client must ignore metadata with a lower epoch than it knows (KIP-320), unless the topic's id
        // has changed. It can also learn an epoch from other responses.
        let is_stale = earlier()
            .any(|old| old.topic_id == told.topic_id && old.leader_epoch > told.leader_epoch);
        let has_epoch_restarted = earlier().any(|old| {
            let has_new_id =
                old.topic_id.is_some() && told.topic_id.is_some() && old.topic_id != told.topic_id;
            has_new_id && old.leader_epoch >= told.leader_epoch
        });
        let knows_later_epoch = last_two
            .iter()
            .any(|attempt| attempt.fields.leader_epoch > told.leader_epoch);
        let inference = if has_epoch_restarted && !is_stale {
            Inference::in_client(CauseKind::IgnoredTopicId)
        } else if is_stale || knows_later_epoch {
            Inference::of(CauseKind::IgnoredLeader)
        } else {
            Inference::in_client(CauseKind::IgnoredLeader)
        };
        Some(
            inference.citing(
                last_two
                    .iter()
                    .map(|attempt| attempt.position)
                    .chain([latest.position]),
            ),
        )
    }

    /// Looks for a running client that has a reason to refresh its metadata, and does not. No component is
    /// named, because the proxy misses attempts on broken connections.
    fn missing_refresh(&self, own: &[&SentRequest]) -> Option<Inference> {
        let refresh = own.iter().rfind(|request| request.api == Api::Metadata)?;
        let is_running = own.last().is_some_and(|last| self.is_late(last));
        if !is_running || self.is_late(refresh) {
            return None;
        }
        let lacks_leader = self
            .descriptions(own)
            .last()
            .is_none_or(|latest| latest.response.error.is_some());
        let was_rejected = self
            .attempts(own)
            .last()
            .is_some_and(|attempt| is_misrouted(attempt));
        let has_reason = self.is_unclaimed || lacks_leader || was_rejected;
        has_reason.then(|| Inference::of(CauseKind::NoMetadataRefresh).citing([refresh.position]))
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
        || (is_elsewhere && request.api != Api::Fetch)
}
