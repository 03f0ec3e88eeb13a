//! Reports what an application fetches, produces and commits, and what it is told. It also passes the
//! messages of a client library to its transcript.

use std::collections::BTreeMap;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{
    ApiKey, EndTxnRequest, FetchRequest, FetchResponse, ProduceRequest, ProduceResponse,
};
use plimsoll_checkers::explanation::{Api, Transcript};
use plimsoll_checkers::history::Outcome;
use plimsoll_checkers::history::trace::{Call, Reply};
use plimsoll_engine::mutex::lock;
use plimsoll_engine::system::Layout;
use plimsoll_workloads::pipeline::{SeenRequest, SeenRequests};

use super::frame::decode;
use super::messages::{offset_range, request_parts};
use super::request::Request;
use super::response;
use super::rules::Route;
use super::topic_names::TopicNames;
use super::transcriber::{OpenEntries, Transcriber};

/// What all connections of a proxy share. It does nothing until a trace or a transcript is started.
#[derive(Clone, Default)]
pub struct Tracer {
    sender: Arc<OnceLock<Sender<SeenRequest>>>,
    transcriber: Arc<OnceLock<Transcriber>>,
    topic_names: TopicNames,
}

impl Tracer {
    /// Returns the receiver of all later requests. Only the first call has one.
    pub fn start(&self) -> Option<SeenRequests> {
        let (sender, requests) = channel();
        self.sender.set(sender).ok().map(|()| requests)
    }

    pub fn transcribe(&self, origin: Instant, has_consumers: bool, layout: &Layout) {
        let names = self.topic_names.clone();
        self.transcriber
            .get_or_init(|| Transcriber::new(origin, has_consumers, layout, names));
    }

    pub fn transcript(&self) -> Option<Transcript> {
        self.transcriber.get().map(Transcriber::transcript)
    }

    /// Returns the tracer of a new connection.
    pub fn connect(&self, route: &Route) -> Option<ConnectionTracer> {
        let (sender, transcriber) = (self.sender.get().cloned(), self.transcriber.get().cloned());
        (sender.is_some() || transcriber.is_some()).then(|| ConnectionTracer {
            route: route.clone(),
            sender,
            transcriber,
            topic_names: self.topic_names.clone(),
            positions: Mutex::default(),
        })
    }
}

pub struct ConnectionTracer {
    route: Route,
    sender: Option<Sender<SeenRequest>>,
    transcriber: Option<Transcriber>,
    pub topic_names: TopicNames,
    /// The last fetch offset of each partition. An incremental fetch does not repeat it (KIP-227).
    positions: Mutex<BTreeMap<String, i64>>,
}

/// The parts of one request. Dropping it reports them, with whatever is known by then.
pub struct OpenCalls {
    sender: Option<Sender<SeenRequest>>,
    parts: Vec<SeenRequest>,
    transcribed: Option<OpenEntries>,
}

impl ConnectionTracer {
    /// Notes a request, which has not been forwarded yet.
    pub fn open(&self, request: &Request, frame: &Bytes) -> OpenCalls {
        let calls = self.sender.iter().flat_map(|_| {
            let calls = self.calls(request, frame);
            calls.unwrap_or_else(|| vec![(Call::Unreadable, Bytes::new())])
        });
        let part = |(call, records)| self.part(request, call, records);
        let transcriber = self.transcriber.as_ref();
        OpenCalls {
            sender: self.sender.clone(),
            parts: calls.map(part).collect(),
            transcribed: transcriber.and_then(|it| it.open(&self.route, request, frame)),
        }
    }

    fn part(&self, request: &Request, call: Call, records: Bytes) -> SeenRequest {
        SeenRequest {
            client: self.route.client.clone(),
            broker: self.route.broker.clone(),
            sent: request.received,
            ended: request.received,
            call,
            records,
            reply: Reply::Missing,
            outcome: Outcome::Fail,
        }
    }

    /// Returns `None` if the request matters and cannot be decoded.
    fn calls(&self, request: &Request, frame: &Bytes) -> Option<Vec<(Call, Bytes)>> {
        let call = match request.api() {
            Some(ApiKey::Produce) => return self.produce(request.body(frame)?),
            Some(ApiKey::Fetch) => {
                self.note_positions(&request.body(frame)?)?;
                return Some(Vec::new());
            }
            Some(ApiKey::OffsetCommit) => self.commit(Api::OffsetCommit, request, frame)?,
            Some(ApiKey::TxnOffsetCommit) => self.commit(Api::TxnOffsetCommit, request, frame)?,
            Some(ApiKey::EndTxn) => Call::EndTxn {
                is_commit: request.body::<EndTxnRequest>(frame)?.committed,
            },
            Some(ApiKey::JoinGroup) => Call::Join,
            Some(ApiKey::LeaveGroup) => Call::Leave,
            _ => return Some(Vec::new()),
        };
        Some(vec![(call, Bytes::new())])
    }

    fn produce(&self, request: ProduceRequest) -> Option<Vec<(Call, Bytes)>> {
        let mut calls = Vec::new();
        for topic in request.topic_data {
            for data in topic.partition_data {
                let call = Call::Produce {
                    partition: self.topic_names.partition(
                        &topic.name,
                        topic.topic_id.as_bytes(),
                        data.index,
                    )?,
                    acks: request.acks,
                    ids: Vec::new(),
                };
                calls.push((call, data.records.unwrap_or_default()));
            }
        }
        Some(calls)
    }

    fn commit(&self, api: Api, request: &Request, frame: &Bytes) -> Option<Call> {
        let parts = request_parts(api, request, frame, &self.topic_names)?.into_iter();
        let offsets = parts.filter_map(|it| it.partition.zip(it.fields.offset));
        Some(Call::Commit {
            offsets: offsets.collect(),
            is_transactional: api == Api::TxnOffsetCommit,
        })
    }

    fn note_positions(&self, request: &FetchRequest) -> Option<()> {
        for topic in &request.topics {
            for it in &topic.partitions {
                let name = self.topic_names.partition(
                    &topic.topic,
                    topic.topic_id.as_bytes(),
                    it.partition,
                )?;
                lock(&self.positions).insert(name, it.fetch_offset);
            }
        }
        Some(())
    }

    /// Notes the response of the broker.
    pub fn applied(&self, open: &mut OpenCalls, request: &Request, response: &Bytes) {
        if let Some(entries) = &mut open.transcribed {
            entries.responded(request, response);
        }
        let errors = self.errors(open, request, response);
        for (part, error) in open.parts.iter_mut().zip(errors) {
            part.outcome = match error {
                None => Outcome::Ok,
                // After these, a leader may still have the records.
                Some(
                    ResponseError::RequestTimedOut | ResponseError::NotEnoughReplicasAfterAppend,
                ) => Outcome::Info,
                Some(_) => Outcome::Fail,
            };
        }
    }

    /// Notes the response that the client is about to get, which a fault may have changed.
    pub fn replied(&self, mut open: OpenCalls, request: &Request, response: &Bytes) {
        if let Some(entries) = &mut open.transcribed {
            entries.received(request, response);
        }
        let errors = self.errors(&open, request, response);
        for (part, error) in open.parts.iter_mut().zip(errors) {
            part.reply = error.map_or(Reply::Ok, |it| Reply::Error {
                name: it.to_string(),
                is_retriable: it.is_retriable(),
            });
        }
        if request.api() == Some(ApiKey::Fetch) && self.sender.is_some() {
            let calls = self.fetches(request, response);
            let calls = calls.unwrap_or_else(|| vec![Call::Unreadable]).into_iter();
            open.parts.extend(calls.map(|call| SeenRequest {
                reply: Reply::Ok,
                outcome: Outcome::Ok,
                ..self.part(request, call, Bytes::new())
            }));
        }
    }

    /// Returns the error of each part.
    fn errors(
        &self,
        open: &OpenCalls,
        request: &Request,
        frame: &Bytes,
    ) -> Vec<Option<ResponseError>> {
        if open.parts.is_empty() {
            return Vec::new();
        } else if request.api() != Some(ApiKey::Produce) {
            return vec![response::Outcome::read(request, frame).error()];
        }
        let response = decode::<ProduceResponse>(frame, request.version).unwrap_or_default();
        let mut codes = BTreeMap::new();
        for topic in &response.responses {
            for it in &topic.partition_responses {
                let name =
                    self.topic_names
                        .partition(&topic.name, topic.topic_id.as_bytes(), it.index);
                codes.extend(name.map(|name| (name, it.error_code)));
            }
        }
        let error = |part: &SeenRequest| match &part.call {
            Call::Produce { partition, .. } if codes.contains_key(partition) => {
                ResponseError::try_from_code(codes[partition])
            }
            _ => Some(ResponseError::UnknownServerError),
        };
        open.parts.iter().map(error).collect()
    }

    fn fetches(&self, request: &Request, frame: &Bytes) -> Option<Vec<Call>> {
        let mut calls = Vec::new();
        for topic in decode::<FetchResponse>(frame, request.version)?.responses {
            for data in topic.partitions {
                let Some((base, end)) = offset_range(&data.records.unwrap_or_default()) else {
                    continue;
                };
                let id = topic.topic_id.as_bytes();
                let partition =
                    self.topic_names
                        .partition(&topic.topic, id, data.partition_index)?;
                // The first batch can begin below the requested offset, and the client skips that part.
                let position = lock(&self.positions).get(&partition).copied();
                calls.push(Call::Fetch {
                    partition,
                    first: base.max(position.unwrap_or(base)),
                    end,
                });
            }
        }
        Some(calls)
    }
}

impl OpenCalls {
    /// Returns whether the transcript shows that a broker may already have one of the request's records.
    pub fn is_retry(&self) -> bool {
        self.transcribed.as_ref().is_some_and(OpenEntries::is_retry)
    }

    /// Notes that the request may reach the broker. With acks=0, that is all that will be known.
    pub fn forwarded(&mut self) {
        self.transcribed.iter_mut().for_each(OpenEntries::forwarded);
        for part in &mut self.parts {
            part.outcome = Outcome::Info;
        }
        let has_no_response = |it: &SeenRequest| matches!(it.call, Call::Produce { acks: 0, .. });
        if self.parts.iter().any(has_no_response) {
            self.report();
        }
    }

    /// Ends the trace of the request, and returns its entries in the transcript.
    pub fn into_entries(mut self) -> Option<OpenEntries> {
        self.transcribed.take()
    }

    fn report(&mut self) {
        let (Some(sender), ended) = (&self.sender, Instant::now()) else {
            return;
        };
        for part in self.parts.drain(..) {
            // An error means that the run has ended.
            let _ = sender.send(SeenRequest { ended, ..part });
        }
    }
}

impl Drop for OpenCalls {
    fn drop(&mut self) {
        self.report();
    }
}
