//! The body of a request from an untrusted client.
//!
//! The number of fields per request is limited, because a decoded field can be many times larger than
//! its encoding.

use bytes::{Buf, Bytes};
use kafka_protocol::messages::RequestHeader;
use kafka_protocol::protocol::{Decodable, StrBytes};
use thiserror::Error;

use super::untrusted::Untrusted;

/// Enough for a Fetch request that names every partition of a full cluster.
const FIELDS_MAX: usize = 150_000;

/// The reason a message is malformed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum WireError {
    /// The message does not have the layout of its API and version.
    #[error("{0}")]
    Invalid(String),
    /// An element that must be unique is repeated.
    #[error("{0} {1} is listed twice")]
    Duplicate(&'static str, i64),
    /// The message has too many array elements.
    #[error("more than {1} {0} in one request")]
    TooMany(&'static str, usize),
}

/// A request whose header has been read.
pub(super) struct Body {
    /// The version of the request's API.
    pub version: i16,
    /// The `client.id` in the header.
    pub client_id: StrBytes,
    rest: Untrusted,
}

impl Body {
    /// Reads the header of `frame`, which has the layout of `header_version`.
    pub fn new(frame: &Bytes, header_version: i16) -> Result<Self, WireError> {
        let mut rest = Untrusted::with_field_limit(frame, FIELDS_MAX);
        let header: RequestHeader = decode(&mut rest, header_version)?;
        Ok(Self {
            version: header.request_api_version,
            client_id: header.client_id.unwrap_or_default(),
            rest,
        })
    }

    /// Decodes the body. A field that its version lacks has the protocol's default.
    pub fn decode<R: Decodable>(&mut self) -> Result<R, WireError> {
        decode(&mut self.rest, self.version)
    }
}

fn decode<R: Decodable>(rest: &mut Untrusted, version: i16) -> Result<R, WireError> {
    R::decode(rest, version).map_err(|error| invalid(error.to_string().trim_end(), rest))
}

fn invalid(reason: &str, rest: &Untrusted) -> WireError {
    // The decoder's message then speaks of a shorter frame than the client sent.
    if rest.remaining() < rest.unread_bytes() {
        return WireError::Invalid(format!(
            "{reason}; a request may have at most {FIELDS_MAX} fields"
        ));
    }
    WireError::Invalid(reason.to_owned())
}

/// Converts a duration in milliseconds. A negative one becomes 0.
pub(super) fn millis(raw: i32) -> u64 {
    u64::try_from(raw).unwrap_or(0)
}

/// Copies a string, so that it does not keep the request's buffer alive.
pub(super) fn text(raw: &StrBytes) -> String {
    raw.as_str().to_owned()
}
