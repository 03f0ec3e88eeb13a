//! The request log: what the proxy saw of the clients' requests, and of the responses to them.
//!
//! Fixtures, applications and client libraries all get this one record. It has offsets and record
//! numbers, but no payloads. A history holds it in `request-log` events, each with the requests that
//! have ended since the previous one, so the time of such an event says nothing about its requests.

use std::ops::{Range, RangeInclusive};

use serde::{Deserialize, Serialize};

use super::error_code;
use super::events::topic_of;
use super::observation::{Observation, observations};
use super::op::{Op, Outcome};

/// The requests of all clients of a run, or those of one event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestLog {
    /// The log of a whole history has them in the order in which they were sent.
    pub requests: Vec<Request>,
    /// Whether some were dropped or could not be decoded, so that an absence proves nothing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_gaps: bool,
}

observations! {
    RequestLog = "request-log",
}

impl RequestLog {
    /// Joins the events among `ops`, if there are any. A malformed event is a gap in the log.
    ///
    /// A run with a request log has at least one such event, unless it was cut short. Checkers use the
    /// [index](crate::timeline::Requests) of the log instead.
    pub fn read(ops: &[Op]) -> Option<Self> {
        let mut events = ops.iter().filter(|op| Self::is(op)).peekable();
        events.peek()?;
        let mut log = Self::default();
        for op in events {
            match Self::from_op(op) {
                Some(event) => {
                    log.requests.extend(event.requests);
                    log.has_gaps |= event.has_gaps;
                }
                None => log.has_gaps = true,
            }
        }
        log.requests.sort_by_key(|request| request.sent_ns);
        Some(log)
    }
}

/// The API of a request, under Kafka's name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the protocol guide defines them")]
pub enum Api {
    #[default]
    Produce,
    Fetch,
    ListOffsets,
    Metadata,
    OffsetForLeaderEpoch,
    OffsetCommit,
    OffsetFetch,
    JoinGroup,
    SyncGroup,
    Heartbeat,
    LeaveGroup,
    ConsumerGroupHeartbeat,
    InitProducerId,
    AddPartitionsToTxn,
    AddOffsetsToTxn,
    TxnOffsetCommit,
    EndTxn,
    /// Only the log of `plimsoll up` has this API and the following ones.
    DeleteTopics,
    /// Also IncrementalAlterConfigs. The responses to this API and the following ones are not recorded.
    /// As an exception, the log of a client library has the failures of ApiVersions and FindCoordinator.
    AlterConfigs,
    ApiVersions,
    FindCoordinator,
    Other,
}

impl Api {
    /// Returns whether a consumer uses this API to enter its group, stay in it or leave it.
    pub fn is_membership(self) -> bool {
        matches!(
            self,
            Self::JoinGroup
                | Self::SyncGroup
                | Self::Heartbeat
                | Self::ConsumerGroupHeartbeat
                | Self::LeaveGroup
        )
    }
}

/// A request, or its part for one partition. Times are in nanoseconds since the start of the run.
///
/// A read appears only for the partitions in its response, and a Fetch only for those with records or
/// an error. In Metadata, a partition appears only when the client is told something new about it, and
/// a client's requests appear at most once a second. The log of `plimsoll up` omits no request: one
/// that would not appear has an entry without a partition. So has a request of a client library that
/// failed, unless it is Metadata with an error that a broker has repeated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// The same for all parts of one request.
    pub id: u64,
    /// When it reached the proxy.
    pub sent_ns: u64,
    /// When the response left the proxy, or the client could no longer get one. For a request that was
    /// still open, it is the end of the log.
    pub ended_ns: u64,
    /// The name of the client's network namespace, which is also that of its log. Without namespaces,
    /// all clients share one name.
    pub client: String,
    /// The broker that it was sent to.
    pub node: String,
    /// The API.
    pub api: Api,
    /// The partition, such as `log-0`. It is a topic instead if that was altered or deleted, or if
    /// Metadata had an error for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<String>,
    /// Its other contents.
    #[serde(skip_serializing_if = "is_default")]
    pub fields: Fields,
    /// Whether it, its records or its response could not be decoded.
    #[serde(skip_serializing_if = "is_default")]
    pub is_unreadable: bool,
    /// Whether it may have reached the broker.
    pub is_forwarded: bool,
    /// When the proxy sent it on, if a fault had held it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub released_ns: Option<u64>,
    /// The broker's response, if the proxy saw one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response: Option<Response>,
    /// The response that the client got, which a fault may have changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub received: Option<Response>,
}

/// A response, or its part for one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Response {
    /// When it passed the proxy, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// Kafka's [error code](error_code), unless it reports success. A history has its name.
    #[serde(skip_serializing_if = "Option::is_none", with = "error_name")]
    pub error: Option<i16>,
    /// Its other contents.
    #[serde(skip_serializing_if = "is_default")]
    pub fields: Fields,
}

/// The fields that matter of a request or response. Each API has only some of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fields {
    /// The producer id and epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub producer: Option<(i64, i16)>,
    /// The sequence number of the first record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<i32>,
    /// The numbers of the produced records, in order. For an application, they are the ids of the
    /// inputs that the records stand for. `plimsoll up` records none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<i64>,
    /// The base offset, the fetch offset or the committed offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<i64>,
    /// The offset after the last fetched record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end_offset: Option<i64>,
    /// Whether a Fetch request has `isolation.level=read_committed`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_read_committed: bool,
    /// The group's generation, or the member epoch (KIP-848).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation: Option<i32>,
    /// The session timeout that JoinGroup asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session_timeout_ms: Option<u32>,
    /// The rebalance timeout of a member that joins. Most libraries send `max.poll.interval.ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rebalance_timeout_ms: Option<u32>,
    /// The time that ListOffsets looks up. It is -2 for the start of the log, and -1 for its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<i64>,
    /// Whether EndTxn commits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_commit: Option<bool>,
    /// The `acks` of a Produce request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acks: Option<i16>,
    /// The topic's id in a Metadata response (KIP-516).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// The node that a Metadata response names as the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The leader epoch in a Metadata response, or the one that a read takes to be current (KIP-320).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_epoch: Option<i32>,
    /// The names of the settings that AlterConfigs changes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
}

/// What a client was told about a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// The request succeeded.
    Ok,
    /// The request failed.
    Error {
        /// The name of the error code, such as `TOPIC_AUTHORIZATION_FAILED`.
        name: String,
        /// Whether a client library repeats the request by itself.
        is_retriable: bool,
    },
    /// The connection was closed first, or the request had acks=0.
    Missing,
}

impl Request {
    /// Returns whether the broker applied this write. A fault can make that differ from the reply.
    pub fn outcome(&self) -> Outcome {
        if !self.is_forwarded {
            return Outcome::Fail;
        }
        let Some(response) = &self.response else {
            return Outcome::Info;
        };
        let code = response.error.unwrap_or(0);
        match self.api {
            Api::Produce => error_code::produce_outcome(code, self.fields.acks.unwrap_or(-1)),
            _ => error_code::coordinator_outcome(code),
        }
    }

    /// Returns what the client was told.
    pub fn reply(&self) -> Reply {
        match self.received.as_ref().map(|response| response.error) {
            None => Reply::Missing,
            Some(None) => Reply::Ok,
            Some(Some(code)) => Reply::Error {
                name: error_code::name(code),
                is_retriable: error_code::is_retriable(code),
            },
        }
    }

    /// Returns the error code that the client received, whether from a broker or from a fault.
    pub fn received_error(&self) -> Option<i16> {
        self.received.as_ref()?.error
    }

    /// Returns whether the client received a success as the response to this request.
    /// `DUPLICATE_SEQUENCE_NUMBER` is one, because the broker says with it that it already has the batch.
    pub fn is_acknowledged(&self) -> bool {
        let error = self.received.as_ref().map(|response| response.error);
        matches!(
            error,
            Some(None | Some(error_code::DUPLICATE_SEQUENCE_NUMBER))
        )
    }

    /// Returns whether the client that recorded `op` sent this request.
    pub fn is_from(&self, op: &Op) -> bool {
        op.client.as_ref() == Some(&self.client)
    }

    /// Returns whether it was in flight at some time in `period_ns`.
    pub fn overlaps(&self, period_ns: &RangeInclusive<u64>) -> bool {
        self.sent_ns <= *period_ns.end() && *period_ns.start() <= self.ended_ns
    }

    /// Returns the generation of the group in a commit. Without one, the coordinator cannot fence it.
    pub fn sent_generation(&self) -> Option<i32> {
        self.fields.generation.filter(|generation| *generation >= 0)
    }

    /// Returns the generation or the member epoch (KIP-848) that the response gave its member.
    pub fn received_generation(&self) -> Option<i32> {
        let generation = self.received.as_ref()?.fields.generation;
        generation.filter(|generation| *generation >= 0)
    }

    /// Returns whether it may have ended a transaction, or found that the coordinator had aborted it.
    pub fn ends_transaction(&self) -> bool {
        const ALREADY_ABORTED: [i16; 3] = [
            error_code::INVALID_PRODUCER_EPOCH,
            error_code::INVALID_TXN_STATE,
            error_code::PRODUCER_FENCED,
        ];

        let error = self.response.as_ref().and_then(|response| response.error);
        let is_too_late = error.is_some_and(|code| ALREADY_ABORTED.contains(&code));
        self.api == Api::EndTxn && (self.outcome() != Outcome::Fail || is_too_late)
    }

    /// Returns whether it ended a transaction without committing it.
    pub fn is_abort(&self) -> bool {
        self.ends_transaction()
            && (self.fields.is_commit == Some(false) || self.outcome() == Outcome::Fail)
    }

    /// Returns whether the client did not get the result that the broker gave.
    pub fn has_changed_response(&self) -> bool {
        let result = |response: Option<&Response>| response.map(|response| response.error);
        result(self.response.as_ref()) != result(self.received.as_ref())
    }

    /// Returns the offsets that reached the client library, if this is a Fetch that returned records.
    /// The library may buffer them, or discard them after a seek.
    pub fn fetched_offsets(&self) -> Option<Range<i64>> {
        if self.api != Api::Fetch {
            return None;
        }
        let received = &self.received.as_ref()?.fields;
        // The first batch can begin below the requested offset, and the client skips that part.
        let first = received.offset.max(self.fields.offset)?;
        Some(first..received.end_offset?)
    }

    /// Returns the partition, if this is a Fetch that returned records.
    pub fn fetched(&self) -> Option<&str> {
        self.fetched_offsets().and(self.partition.as_deref())
    }

    /// Returns the partition, if this is a Produce request.
    pub fn produced(&self) -> Option<&str> {
        match self.api {
            Api::Produce => self.partition.as_deref(),
            _ => None,
        }
    }

    /// Returns the partition and the offset, if this is a commit, in a transaction or not.
    pub fn commit(&self) -> Option<(&str, i64)> {
        match self.api {
            Api::OffsetCommit | Api::TxnOffsetCommit => {
                self.partition.as_deref().zip(self.fields.offset)
            }
            _ => None,
        }
    }

    /// Returns the offset that this request commits for `partition`.
    pub fn committed(&self, partition: &str) -> Option<i64> {
        let (own, offset) = self.commit()?;
        (own == partition).then_some(offset)
    }

    /// Returns whether the broker responded without an error.
    pub fn is_accepted(&self) -> bool {
        let response = self.response.as_ref();
        response.is_some_and(|response| response.error.is_none())
    }

    /// Returns whether the broker, and not a fault, rejected this batch because of its sequence number.
    pub fn is_out_of_order(&self) -> bool {
        let error = self.response.as_ref().and_then(|response| response.error);
        error == Some(error_code::OUT_OF_ORDER_SEQUENCE_NUMBER)
    }

    /// Returns whether its member left the group with it. With KIP-848, a member leaves with a negative
    /// epoch, which the response repeats.
    pub fn is_leave(&self) -> bool {
        let response = self.response.as_ref();
        let epoch = response.and_then(|response| response.fields.generation);
        match self.api {
            Api::ConsumerGroupHeartbeat => epoch.is_some_and(|epoch| epoch < 0),
            api => api == Api::LeaveGroup && self.is_accepted(),
        }
    }

    /// Returns whether the broker may have received it, but was not seen to respond.
    pub fn is_unanswered(&self) -> bool {
        self.is_forwarded && self.response.is_none()
    }

    /// Returns whether the broker accepted it, or may have without being seen to respond.
    pub fn may_be_accepted(&self) -> bool {
        self.is_accepted() || self.is_unanswered()
    }

    /// Returns whether it concerns the partition `key`.
    pub fn is_about(&self, key: &str) -> bool {
        self.partition.as_deref() == Some(key)
    }

    /// Returns whether it is the Metadata of the partition `key`, or the error of its topic.
    pub fn describes(&self, key: &str) -> bool {
        self.api == Api::Metadata && (self.is_about(key) || self.is_about(topic_of(key)))
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Stores an error code as its name, which a reader can search for.
mod error_name {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::error_code;

    pub fn serialize<S: Serializer>(code: &Option<i16>, to: S) -> Result<S::Ok, S::Error> {
        code.map(error_code::name).serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<i16>, D::Error> {
        let name = String::deserialize(from)?;
        match error_code::from_name(&name) {
            Some(code) => Ok(Some(code)),
            None => Err(D::Error::custom(format!("{name} is not a Kafka error"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fetch(asked: Option<i64>, returned: Range<i64>) -> Request {
        let mut response = Response::default();
        response.fields.offset = Some(returned.start);
        response.fields.end_offset = Some(returned.end);
        let mut request = Request {
            api: Api::Fetch,
            received: Some(response),
            ..Request::default()
        };
        request.fields.offset = asked;
        request
    }

    #[test]
    fn a_fetch_does_not_return_the_records_below_its_offset() {
        assert_eq!(fetch(Some(7), 5..10).fetched_offsets(), Some(7..10));
        assert_eq!(fetch(Some(3), 5..10).fetched_offsets(), Some(5..10));
        assert_eq!(fetch(None, 5..10).fetched_offsets(), Some(5..10));
    }

    #[test]
    fn events_are_joined_in_the_order_in_which_the_requests_were_sent() {
        let failed = |sent_ns| Request {
            sent_ns,
            response: Some(Response {
                error: Some(error_code::REQUEST_TIMED_OUT),
                ..Response::default()
            }),
            ..Request::default()
        };
        let ops = [(0, 20, false), (1, 10, true)].map(|(index, sent_ns, has_gaps)| {
            let requests = vec![failed(sent_ns)];
            let mut op = RequestLog { requests, has_gaps }.to_op();
            op.index = index;
            op
        });
        assert!(
            ops[0]
                .value
                .to_json()
                .to_string()
                .contains("REQUEST_TIMED_OUT")
        );
        let log = RequestLog::read(&ops).unwrap();
        assert_eq!(log.requests, [failed(10), failed(20)]);
        assert!(log.has_gaps);
    }
}
