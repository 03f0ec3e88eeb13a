//! SaslHandshake (KIP-43) and SaslAuthenticate (KIP-152), which precede all other requests.

use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::api_versions::NodeApiVersions;
use crate::codec::framing::framed;
use crate::codec::reader::{Malformed, Reader};

/// The version after which SASL messages are wrapped in SaslAuthenticate.
const HANDSHAKE_VERSION: i16 = 1;
/// The first version of SaslAuthenticate with a session lifetime (KIP-368).
const WITH_LIFETIME: i16 = 1;

/// The response to SaslAuthenticate.
pub(crate) struct Authenticated {
    /// The broker's reason for rejecting the login.
    pub error: Option<String>,
    pub challenge: Vec<u8>,
    /// The time after which the broker closes the connection.
    pub lifetime: Option<Duration>,
}

/// Returns the version of SaslAuthenticate to use, if the node has one.
pub(crate) fn authenticate_version(versions: &NodeApiVersions) -> Option<i16> {
    let (low, high) = versions.range(ApiKey::SaslAuthenticate as i16)?;
    (low <= WITH_LIFETIME).then_some(high.min(WITH_LIFETIME))
}

pub(crate) fn encode_handshake(correlation: i32, client: &str, mechanism: &str) -> Result<Bytes> {
    let mechanism = StrBytes::from_string(mechanism.to_owned());
    let request = SaslHandshakeRequest::default().with_mechanism(mechanism);
    let (key, version) = (ApiKey::SaslHandshake, HANDSHAKE_VERSION);
    framed(key, version, correlation, client, |body| {
        request.encode(body, version)
    })
}

/// Returns the error code and the enabled mechanisms.
pub(crate) fn decode_handshake(
    correlation: i32,
    frame: &[u8],
) -> Result<(i16, Vec<String>), Malformed> {
    let mut reader = Reader::for_response(frame, correlation)?;
    let code = reader.i16()?;
    let enabled = (0..reader.count(2)?).map(|_| reader.string().map(str::to_owned));
    Ok((code, enabled.collect::<Result<_, _>>()?))
}

pub(crate) fn encode_authenticate(
    correlation: i32,
    client: &str,
    version: i16,
    message: Vec<u8>,
) -> Result<Bytes> {
    let request = SaslAuthenticateRequest::default().with_auth_bytes(message.into());
    let key = ApiKey::SaslAuthenticate;
    framed(key, version, correlation, client, |body| {
        request.encode(body, version)
    })
}

pub(crate) fn decode_authenticate(
    correlation: i32,
    version: i16,
    frame: &[u8],
) -> Result<Authenticated, Malformed> {
    let mut reader = Reader::for_response(frame, correlation)?;
    let error = match (reader.i16()?, reader.string()?) {
        (0, _) => None,
        (code, "") => Some(format!("error code {code}")),
        (_, message) => Some(message.to_owned()),
    };
    let challenge = reader.bytes()?.to_vec();
    let lifetime_ms = if version >= WITH_LIFETIME {
        u64::try_from(reader.i64()?).unwrap_or(0)
    } else {
        0
    };
    Ok(Authenticated {
        error,
        challenge,
        lifetime: (lifetime_ms > 0).then(|| Duration::from_millis(lifetime_ms)),
    })
}
