//! Requests to the JetStream API, and the conversion of stream messages to records.

use anyhow::{Context, anyhow};
use async_nats::{Message, StatusCode, Subscriber};
use futures_util::StreamExt;
use serde::Deserialize;
use serde_json::Value;

use plimsoll::log::Fetched;
use plimsoll::log::number;

const END_OF_BATCH: u16 = 204;

/// The `error` field of a response.
#[derive(Debug, Deserialize, thiserror::Error)]
#[error("{description} ({err_code})")]
pub struct ApiError {
    #[serde(default)]
    pub err_code: u32,
    #[serde(default)]
    pub description: String,
}

/// Parses a response. The error is an [`ApiError`] if the server reported one.
pub fn parse(payload: &[u8]) -> anyhow::Result<Value> {
    let response: Value = serde_json::from_slice(payload).context("malformed response")?;
    match response.get("error") {
        Some(error) => Err(ApiError::deserialize(error)?.into()),
        None => Ok(response),
    }
}

/// Sends a request to `$JS.API.{endpoint}`.
pub async fn call(nats: &async_nats::Client, endpoint: &str, body: Value) -> anyhow::Result<Value> {
    let subject = format!("$JS.API.{endpoint}");
    let response = nats.request(subject, body.to_string().into()).await?;
    parse(&response.payload)
}

/// Sends a request that has several responses.
pub async fn call_many(
    nats: &async_nats::Client,
    endpoint: &str,
    body: Value,
) -> anyhow::Result<Responses> {
    let subject = format!("$JS.API.{endpoint}");
    let inbox = nats.new_inbox();
    let subscriber = nats.subscribe(inbox.clone()).await?;
    nats.publish_with_reply(subject, inbox, body.to_string().into())
        .await?;
    Ok(Responses(subscriber))
}

/// The responses to one request.
pub struct Responses(Subscriber);

impl Responses {
    /// Returns the next stream message, or `None` if the server has no more.
    pub async fn next(&mut self) -> anyhow::Result<Option<Message>> {
        let message = self.0.next().await.context("the connection is closed")?;
        match message.status {
            None => Ok(Some(message)),
            Some(StatusCode::NOT_FOUND | StatusCode::TIMEOUT) => Ok(None),
            Some(status) if status.as_u16() == END_OF_BATCH => Ok(None),
            Some(StatusCode::NO_RESPONDERS) => Err(anyhow!("no responders")),
            Some(status) => Err(anyhow!(
                "status {status} {}",
                message.description.unwrap_or_default()
            )),
        }
    }
}

/// Returns a read from `offset` that has no records yet.
pub fn empty_read(offset: i64) -> Fetched {
    Fetched {
        high_watermark: -1,
        next_offset: offset,
        ..Fetched::default()
    }
}

/// Appends the message with this stream sequence to `read`.
pub fn append(read: &mut Fetched, sequence: i64, message: &Message) {
    let value = number(Some(&message.payload));
    read.records.push((sequence - 1, value));
    read.next_offset = sequence;
}
