//! What the stores with a JSON API over HTTP have in common. The transport does the framing.

use anyhow::anyhow;
use bytes::Bytes;
use hyper::Request;
use hyper::header::{CONTENT_TYPE, HOST};
use serde_json::Value as Json;

use super::{RegisterRequest, RegisterResponse};

/// How much of an unexpected body an error message quotes.
const EXCERPT_CHARS: usize = 80;

/// The JSON API of a store. Implementations use neither sockets nor clocks.
pub trait HttpApi: Send + Sync {
    /// Starts an operation and returns the request to send.
    ///
    /// # Errors
    /// If the key is too long for a URL.
    fn encode(&mut self, request: &RegisterRequest) -> hyper::http::Result<Request<Bytes>>;

    /// Interprets the response to the last request.
    ///
    /// # Errors
    /// If a field of the response is malformed.
    fn interpret(&self, status: u16, body: &Json) -> anyhow::Result<RegisterResponse>;

    /// Parses and interprets the response to the last request.
    ///
    /// # Errors
    /// If the body is not JSON, or [`Self::interpret`] fails.
    fn decode(&self, status: u16, body: &[u8]) -> anyhow::Result<RegisterResponse> {
        let json = serde_json::from_slice(body).map_err(|_| {
            let text = String::from_utf8_lossy(body);
            let excerpt: String = text.chars().take(EXCERPT_CHARS).collect();
            anyhow!("status {status} without a JSON body: {excerpt}")
        })?;
        self.interpret(status, &json)
    }
}

/// Completes a request with the headers that every store needs, and with its body, if it has one.
pub(super) fn json_request(
    head: hyper::http::request::Builder,
    body: Option<&Json>,
) -> hyper::http::Result<Request<Bytes>> {
    let body = body.map_or_else(Bytes::new, |json| json.to_string().into());
    head.header(HOST, "node")
        .header(CONTENT_TYPE, "application/json")
        .body(body)
}
