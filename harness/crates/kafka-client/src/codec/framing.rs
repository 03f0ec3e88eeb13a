//! The length prefix and header of a request.

use anyhow::{Result, anyhow};
use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestHeader};
use kafka_protocol::protocol::{Encodable, StrBytes};

/// The connection state needed to encode a request.
#[derive(Clone, Copy, Debug)]
pub struct RequestContext<'a> {
    /// The topic under test.
    pub topic: &'a str,
    /// The correlation ID, which the response must echo.
    pub correlation: i32,
    /// The client ID.
    pub client: &'a str,
    /// The timestamp of produced records, in milliseconds since the Unix epoch.
    pub timestamp_ms: i64,
    /// Whether the node has rejected a consumer's fetch because it is a follower.
    pub follower_fetch_rejected: bool,
}

/// Encodes the length prefix, request header and body.
pub(super) fn framed(
    key: ApiKey,
    version: i16,
    correlation: i32,
    client: &str,
    encode_body: impl FnOnce(&mut BytesMut) -> Result<()>,
) -> Result<Bytes> {
    let mut body = BytesMut::with_capacity(256);
    body.extend_from_slice(&[0; 4]);
    RequestHeader::default()
        .with_request_api_key(key as i16)
        .with_request_api_version(version)
        .with_correlation_id(correlation)
        .with_client_id(Some(StrBytes::from_string(client.to_owned())))
        .encode(&mut body, key.request_header_version(version))
        .and_then(|()| encode_body(&mut body))
        .map_err(|e| anyhow!("cannot encode the request: {e}"))?;
    let length = u32::try_from(body.len() - 4).map_err(|_| anyhow!("a request is too long"))?;
    body[..4].copy_from_slice(&length.to_be_bytes());
    Ok(body.freeze())
}
