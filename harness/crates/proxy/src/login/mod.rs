//! Accepts an application's SASL login on behalf of brokers that ask for none.
//!
//! A service that always logs in then runs with its own configuration. Its login never reaches a broker or
//! the request log. The broker gets an ApiVersions request in place of each step, and the client gets our
//! response in place of the broker's. So the responses keep their order, and a frozen broker does not
//! complete a login.
//!
//! The protocol is in the section "SASL Authentication Sequence" of Kafka's protocol guide, and in KIP-152.

mod scram;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::api_versions_response::ApiVersion;
use kafka_protocol::messages::{
    ApiKey, ApiVersionsResponse, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse,
};
use kafka_protocol::protocol::{Message, StrBytes};
use plimsoll_console::secret::possible_passwords;

use self::scram::{Challenge, Hash};
use super::frame::{edit, encode};
use super::request::Request;

/// Each mechanism, with what its first message begins.
const MECHANISMS: [(&str, Step); 4] = [
    ("PLAIN", Step::Credentials),
    ("OAUTHBEARER", Step::Credentials),
    ("SCRAM-SHA-256", Step::ScramName(Hash::Sha256)),
    ("SCRAM-SHA-512", Step::ScramName(Hash::Sha512)),
];

/// What the client sends next.
#[derive(Default)]
enum Step {
    /// Any request, because no login is in progress.
    #[default]
    Request,
    /// A password or a token, which is accepted whatever it is.
    Credentials,
    ScramName(Hash),
    ScramProof(Challenge),
}

/// The state of one connection's login.
#[derive(Default)]
pub(super) struct Login {
    next: Step,
    /// After version 0 of the handshake, the messages of the mechanism have no Kafka header.
    is_bare: bool,
}

impl Login {
    /// Returns the response to `frame` if it is part of a login.
    ///
    /// # Errors
    /// The reason for a refusal that cannot be sent to the client. The connection must then be closed.
    pub fn respond(&mut self, frame: &Bytes) -> Result<Option<Bytes>, &'static str> {
        if self.is_bare && !matches!(self.next, Step::Request) {
            return self.advance(frame).map(Some);
        }
        let Ok(request) = Request::parse(frame) else {
            return Ok(None);
        };
        let response = match request.api() {
            Some(ApiKey::SaslHandshake) => self.handshake(&request, frame),
            Some(ApiKey::SaslAuthenticate) => self.authenticate(&request, frame),
            _ => return Ok(None),
        };
        response.map(Some).ok_or("the SASL request is malformed")
    }

    fn handshake(&mut self, request: &Request, frame: &Bytes) -> Option<Bytes> {
        let wanted = request.body::<SaslHandshakeRequest>(frame)?.mechanism;
        let names = MECHANISMS.map(|(name, _)| StrBytes::from_static_str(name));
        let mut response = SaslHandshakeResponse::default().with_mechanisms(names.into());
        match MECHANISMS.into_iter().find(|(name, _)| *name == &*wanted) {
            Some((_, first)) => (self.next, self.is_bare) = (first, request.version == 0),
            None => response.error_code = ResponseError::UnsupportedSaslMechanism.code(),
        }
        encode(request.correlation, request.version, &response)
    }

    fn authenticate(&mut self, request: &Request, frame: &Bytes) -> Option<Bytes> {
        let message = request.body::<SaslAuthenticateRequest>(frame)?.auth_bytes;
        let response = SaslAuthenticateResponse::default();
        let response = match self.advance(&message) {
            Ok(reply) => response.with_auth_bytes(reply).with_error_message(None),
            Err(reason) => response
                .with_error_code(ResponseError::SaslAuthenticationFailed.code())
                .with_error_message(Some(StrBytes::from_static_str(reason))),
        };
        encode(request.correlation, request.version, &response)
    }

    /// Returns the reply to a message of the mechanism.
    fn advance(&mut self, message: &[u8]) -> Result<Bytes, &'static str> {
        match std::mem::take(&mut self.next) {
            Step::Request => Err("the client sent no SaslHandshake first"),
            Step::Credentials => Ok(Bytes::new()),
            Step::ScramName(hash) => {
                let challenge = Challenge::new(hash, message).ok_or(scram::MALFORMED)?;
                let reply = challenge.server_first.clone();
                self.next = Step::ScramProof(challenge);
                Ok(reply.into())
            }
            Step::ScramProof(challenge) => {
                let reply = challenge.finish(message, &possible_passwords())?;
                Ok(reply.into())
            }
        }
    }
}

/// Returns an ApiVersions response that offers the APIs of a login, which the built-in broker lacks.
/// `None` means that `frame` needs no change.
pub(super) fn offer(request: &Request, frame: &Bytes) -> Option<Bytes> {
    // An error response is in version 0, whatever was requested (KIP-511).
    if request.api()? != ApiKey::ApiVersions || frame.get(4..6)? != [0, 0] {
        return None;
    }
    let version = request.version.min(ApiVersionsResponse::VERSIONS.max);
    edit(frame, version, |response: &mut ApiVersionsResponse| {
        for api in [ApiKey::SaslHandshake, ApiKey::SaslAuthenticate] {
            response
                .api_keys
                .retain(|offered| offered.api_key != api as i16);
            let offered = ApiVersion::default().with_api_key(api as i16);
            let offered = offered.with_max_version(api.valid_versions().max);
            response.api_keys.push(offered);
        }
        true
    })
}
