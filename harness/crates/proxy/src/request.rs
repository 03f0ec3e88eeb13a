//! The parts of a request that identify its response and decide whether a fault selects it.

use std::io;
use std::time::Instant;

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, EndTxnRequest, ProduceRequest, RequestHeader};
use kafka_protocol::protocol::{self, Decodable, Encodable, HeaderVersion};
use plimsoll_broker::kafka::Untrusted;
use plimsoll_nemesis::faults::Api;

use super::frame::edit_body;

/// The size of the API key, the version and the correlation id.
const HEADER_START_BYTES: usize = 8;

#[derive(Clone, Copy)]
pub(crate) struct Request {
    pub api_key: i16,
    pub version: i16,
    pub correlation: i32,
    pub received: Instant,
    /// The `acks` of a Produce request whose body was inspected.
    pub acks: Option<i16>,
    /// Whether an EndTxn request whose body was inspected is a commit.
    pub committed: Option<bool>,
}

impl Request {
    /// Reads the start of the header, which is the same in all APIs and versions.
    pub fn parse(mut frame: &[u8]) -> io::Result<Self> {
        Ok(Self {
            api_key: frame.try_get_i16()?,
            version: frame.try_get_i16()?,
            correlation: frame.try_get_i32()?,
            received: Instant::now(),
            acks: None,
            committed: None,
        })
    }

    /// Reads the `client.id`, which follows the start of the header. It may be null.
    pub fn client_id(frame: &[u8]) -> Option<&str> {
        let mut rest = frame.get(HEADER_START_BYTES..)?;
        let length = usize::try_from(rest.try_get_i16().ok()?).ok()?;
        str::from_utf8(rest.get(..length)?).ok()
    }

    pub fn inspect_body(&mut self, frame: &Bytes) {
        if self.is(Api::Produce) {
            self.acks = self.body::<ProduceRequest>(frame).map(|body| body.acks);
        } else if self.is(Api::EndTxn) {
            self.committed = self.body::<EndTxnRequest>(frame).map(|body| body.committed);
        }
    }

    pub fn api(&self) -> Option<ApiKey> {
        ApiKey::try_from(self.api_key).ok()
    }

    pub fn is(&self, api: Api) -> bool {
        self.api_key == api as i16
    }

    /// Returns the API, if faults can select it.
    pub fn fault_api(&self) -> Option<Api> {
        Api::ALL.into_iter().find(|known| self.is(*known))
    }

    /// Returns a request with the same correlation id, which the broker gets instead of this one.
    pub fn substitute<R: protocol::Request>(&self, version: i16, body: &R) -> Option<Bytes> {
        let mut frame = BytesMut::new();
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_correlation_id(self.correlation);
        header.encode(&mut frame, R::header_version(version)).ok()?;
        body.encode(&mut frame, version).ok()?;
        Some(frame.freeze())
    }

    /// Returns the request in `frame` after `change`, or `None` if it cannot be decoded or `change` returns false.
    pub fn edit<R: protocol::Request>(
        &self,
        frame: &Bytes,
        change: impl FnOnce(&mut R) -> bool,
    ) -> Option<Bytes> {
        let mut rest = Untrusted::new(frame);
        RequestHeader::decode(&mut rest, R::header_version(self.version)).ok()?;
        edit_body(frame, rest, self.version, change)
    }

    pub fn has_response(&self, frame: &[u8]) -> bool {
        frame.starts_with(&self.correlation.to_be_bytes())
    }

    pub fn body<R: Decodable + HeaderVersion>(&self, frame: &Bytes) -> Option<R> {
        let mut rest = Untrusted::new(frame);
        RequestHeader::decode(&mut rest, R::header_version(self.version)).ok()?;
        R::decode(&mut rest, self.version).ok()
    }
}
