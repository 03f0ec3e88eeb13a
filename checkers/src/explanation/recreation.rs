//! Looks for a client that still uses the leader or the leader epoch of a deleted topic.
//!
//! Only the brokers' own responses count, because a fault can make up the same errors. A transcript has
//! no Metadata responses, so it does not show who is to blame for what the client believes.

use super::transcript::{Api, Request, Transcript};
use super::violation::{Inference, Violation};
use crate::attribution::Mechanism;
use crate::changing_topics;
use crate::history::events::TopicRead;
use crate::history::{History, Observation};

const NOT_LEADER_OR_FOLLOWER: i16 = 6;
const UNKNOWN_LEADER_EPOCH: i16 = 75;

/// Returns `None` unless `violation` is a stall on a recreated topic, and the requests explain it.
pub(super) fn infer(
    history: &History,
    transcript: &Transcript,
    violation: &Violation,
) -> Option<Inference> {
    match (violation.anomaly.as_str(), violation.attribution.mechanism) {
        _ if transcript.has_gaps => None,
        (changing_topics::STUCK, _) => former_leader(history, transcript, violation),
        ("stuck-partition", Some(Mechanism::AfterRecreation | Mechanism::UnknownLeaderEpoch)) => {
            unknown_epoch(history, transcript, violation)
        }
        _ => None,
    }
}

/// Iterates over the requests for the partition `key` that a broker responded to, with their positions.
fn answered<'a>(
    transcript: &'a Transcript,
    key: &'a str,
) -> impl DoubleEndedIterator<Item = (usize, &'a Request)> {
    let all = transcript.requests.iter().enumerate();
    all.filter(move |(_, it)| it.is_about(key) && it.response.is_some())
}

fn error_code(request: &Request) -> Option<i16> {
    request.response.as_ref()?.error_code()
}

/// Compares the attempts of the last send with the last write that the deleted topic accepted.
fn former_leader(
    history: &History,
    transcript: &Transcript,
    violation: &Violation,
) -> Option<Inference> {
    let read = violation.events(history).find_map(TopicRead::from_op)?;
    let value = violation.values.first()?;
    let writes = || answered(transcript, &violation.key).filter(|(_, it)| it.api == Api::Produce);
    let (position, accepted) = writes().rfind(|(_, it)| it.is_accepted())?;
    let attempts = Vec::from_iter(writes().filter(|(_, it)| it.fields.values.contains(value)));
    let is_misdirected =
        |it: &Request| it.node == accepted.node && error_code(it) == Some(NOT_LEADER_OR_FOLLOWER);
    let is_explained =
        read.is_recreated && !attempts.is_empty() && attempts.iter().all(|it| is_misdirected(it.1));
    let involved = attempts.iter().map(|it| it.0).chain([position]);
    is_explained.then(|| Inference::new(Some((None, Mechanism::FormerLeader)), involved))
}

/// Examines the owner's reads in the second half of its stall. A correct client can get the error at
/// first, until it or the broker has learned of the new topic.
fn unknown_epoch(
    history: &History,
    transcript: &Transcript,
    violation: &Violation,
) -> Option<Inference> {
    let (first, poll) = violation.first_and_last(history)?;
    let period = first.time.midpoint(poll.time)..=poll.time;
    let is_read = |it: &Request| {
        [Api::Fetch, Api::ListOffsets, Api::OffsetForLeaderEpoch].contains(&it.api)
            && Some(&it.client) == poll.client.as_ref()
            && period.contains(&it.sent_ns)
    };
    let (position, last) = answered(transcript, &violation.key).rfind(|(_, it)| is_read(it))?;
    let conclusion = Some((None, Mechanism::UnknownLeaderEpoch));
    (error_code(last) == Some(UNKNOWN_LEADER_EPOCH)).then(|| Inference::new(conclusion, [position]))
}
