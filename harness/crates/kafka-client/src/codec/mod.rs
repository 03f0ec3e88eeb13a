//! The client side of the Kafka wire protocol.
//!
//! API versions are negotiated per node. The `kafka-protocol` crate encodes requests, and decodes most
//! responses. These are read by hand instead:
//!
//! - Produce and Fetch, which are the hot path.
//! - The descriptions of groups and settings. For their nested arrays, the crate would reserve more
//!   memory than the fuzz target allows.
//! - The handshake of ApiVersions and SASL.

mod apis;
mod batch;
mod checkpoint;
mod framing;
mod reader;
mod response;

use anyhow::Result;
pub use apis::api_versions::{self, NodeApiVersions};
pub(crate) use apis::sasl;
pub use apis::{Api, Requirement};
pub use batch::{NOT_A_NUMBER, encode_batch, number, read_batches, read_entries};
use bytes::Bytes;
pub use checkpoint::Checkpoint;
pub use framing::RequestContext;
pub use reader::{Malformed, Reader};

use super::messages::{Request, Response};

/// Kafka's debugging replica ID. Followers also serve requests that carry it.
const DEBUGGING_REPLICA_ID: i32 = -2;

/// Encodes `request` in the negotiated `version`.
///
/// # Errors
/// If the version is unsupported, the request is too large or compression fails.
pub fn encode(request: &Request, version: i16, context: RequestContext<'_>) -> Result<Bytes> {
    let key = Api::for_request(request).key();
    let (correlation, client) = (context.correlation, context.client);
    framing::framed(key, version, correlation, client, |body| {
        apis::encode(request, context, body, version)
    })
}

/// Decodes the response to `request`. `frame` excludes the length prefix.
///
/// # Errors
/// If the frame is truncated or corrupt, or has another correlation ID.
pub fn decode(
    request: &Request,
    version: i16,
    topic: &str,
    correlation: i32,
    frame: &[u8],
) -> Result<Response, Malformed> {
    let mut reader = Reader::for_response(frame, correlation)?;
    apis::decode(request, topic, version, frame, &mut reader)
}

#[cfg(test)]
mod tests;
