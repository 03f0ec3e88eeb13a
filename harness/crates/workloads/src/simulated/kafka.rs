//! Translates Kafka requests for the simulated broker.
//!
//! Messages make a round trip through the wire format, which exercises the client's and the
//! broker's codecs.

use std::collections::BTreeMap;

use anyhow::{Context, bail};
use plimsoll_broker::core::messages::{self, ClientRequest};
use plimsoll_broker::kafka::decode::{self, Decoded, Header};
use plimsoll_broker::kafka::encode;
use plimsoll_engine::runner::simulated::Codec;
use plimsoll_engine::session::{ClientId, Payload};
use plimsoll_kafka_client::codec::{self, Api, NodeApiVersions, RequestContext, api_versions};
use plimsoll_kafka_client::messages::{Request, Response};

/// The client id in every request.
const CLIENT: &str = "plimsoll";
const LENGTH_BYTES: usize = 4;

/// The simulated client of the log workload.
pub struct KafkaCodec {
    topic: String,
    node_versions: NodeApiVersions,
    pending: BTreeMap<ClientId, PendingRequest>,
}

/// The state needed to decode a response.
#[derive(Debug)]
struct PendingRequest {
    request: Request,
    header: Header,
}

impl KafkaCodec {
    /// Creates a codec for `topic` with the built-in broker's API versions.
    ///
    /// # Errors
    /// If the broker's ApiVersions response cannot be encoded or decoded.
    pub fn new(topic: &str) -> anyhow::Result<KafkaCodec> {
        let bytes = encode::api_versions(0, 0)?;
        let node_versions = api_versions::decode(0, &bytes[LENGTH_BYTES..])?;
        Ok(KafkaCodec {
            topic: topic.to_owned(),
            node_versions,
            pending: BTreeMap::new(),
        })
    }

    /// Encodes a request as the client and decodes it as the broker.
    fn transcode_request(
        &self,
        request: Request,
        now_ms: i64,
    ) -> anyhow::Result<(PendingRequest, ClientRequest)> {
        let api = Api::for_request(&request);
        let version = self.node_versions.version(api);
        let version = version
            .with_context(|| format!("the broker {}", self.node_versions.describe_mismatch(api)))?;
        let context = RequestContext {
            topic: &self.topic,
            correlation: 1,
            client: CLIENT,
            timestamp_ms: now_ms,
            follower_fetch_rejected: false,
        };
        let bytes = codec::encode(&request, version, context)?;
        match decode::request(bytes.slice(LENGTH_BYTES..), &|_| None)? {
            (header, Decoded::Core(read)) => Ok((PendingRequest { request, header }, read)),
            (_, other) => bail!("the broker core does not handle {other:?}"),
        }
    }
}

impl Codec for KafkaCodec {
    fn needs_handshake(&self, _: &Payload) -> bool {
        true
    }

    fn encode(
        &mut self,
        client: ClientId,
        request: Payload,
        now_ms: i64,
    ) -> Result<(messages::Request, Option<Payload>), String> {
        let request: Box<Request> = request.downcast().map_err(|_| "not a Kafka request")?;
        let immediate =
            (!request.expects_response()).then(|| Box::new(Response::Written) as Payload);
        let (pending, request) = self
            .transcode_request(*request, now_ms)
            .map_err(|error| error.to_string())?;
        self.pending.insert(client, pending);
        Ok((messages::Request::Client(request), immediate))
    }

    fn decode(
        &mut self,
        client: ClientId,
        response: messages::Response,
    ) -> Result<Payload, String> {
        let (Some(PendingRequest { request, header }), messages::Response::Client(response)) =
            (self.pending.get(&client), response)
        else {
            return Err("unexpected response type".to_owned());
        };
        let bytes = encode::response(header, response).map_err(|e| e.to_string())?;
        let (correlation, frame) = (header.correlation_id, &bytes[LENGTH_BYTES..]);
        let decoded = codec::decode(request, header.version, &self.topic, correlation, frame);
        Ok(Box::new(decoded.map_err(|e| e.to_string())?))
    }
}
