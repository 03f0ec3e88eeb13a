//! Reads the copy of a stream that one particular server stores.
//!
//! JetStream has no request for that. However, an unreplicated consumer reads the store of the server
//! that hosts it, and the cluster places it on a random replica. Consumers are therefore created
//! until one is on the right server.

use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::{NatsConnection, api};
use plimsoll::log::{Fetch, Fetched};

const BATCH: usize = 256;
const PLACEMENT_ATTEMPTS_MAX: usize = 20;
/// The server deletes a consumer that has been idle for 30 seconds.
const INACTIVE_THRESHOLD_NS: u64 = 30_000_000_000;

/// A pull consumer on the connection's server.
pub struct ReplicaReader {
    stream: String,
    consumer: String,
    next_offset: i64,
    /// The number of messages received from the consumer.
    received: i64,
}

pub async fn read(
    connection: &mut NatsConnection,
    stream: &str,
    fetch: &Fetch,
) -> anyhow::Result<Fetched> {
    let mut reader = match connection.reader.take() {
        Some(reader) if reader.stream == stream && reader.next_offset == fetch.offset => reader,
        _ => ReplicaReader::create(connection, stream, fetch.offset).await?,
    };
    let read = reader.pull(&connection.nats, fetch.max_wait_ms).await?;
    connection.reader = Some(reader);
    Ok(read)
}

impl ReplicaReader {
    async fn create(
        connection: &NatsConnection,
        stream: &str,
        offset: i64,
    ) -> anyhow::Result<Self> {
        let nats = &connection.nats;
        let node = connection.node.name.as_str();
        let request = json!({ "stream_name": stream, "config": {
            "deliver_policy": "by_start_sequence", "opt_start_seq": offset + 1,
            "ack_policy": "none", "num_replicas": 1, "mem_storage": true,
            "inactive_threshold": INACTIVE_THRESHOLD_NS,
        }});
        for _ in 0..PLACEMENT_ATTEMPTS_MAX {
            let info =
                api::call(nats, &format!("CONSUMER.CREATE.{stream}"), request.clone()).await?;
            let consumer = info["name"].as_str().context("the consumer has no name")?;
            // A server without a cluster names no host.
            if info["cluster"]["leader"].as_str().unwrap_or(node) == node {
                return Ok(Self {
                    stream: stream.to_owned(),
                    consumer: consumer.to_owned(),
                    next_offset: offset,
                    received: 0,
                });
            }
        }
        bail!("the cluster did not place a consumer on {node}")
    }

    async fn pull(&mut self, nats: &async_nats::Client, wait_ms: i32) -> anyhow::Result<Fetched> {
        let endpoint = format!("CONSUMER.MSG.NEXT.{}.{}", self.stream, self.consumer);
        let request = json!({ "batch": BATCH, "expires": i64::from(wait_ms) * 1_000_000 });
        let mut responses = api::call_many(nats, &endpoint, request).await?;
        let mut read = api::empty_read(self.next_offset);
        while read.records.len() < BATCH
            && let Some(message) = responses.next().await?
        {
            let (sequence, delivery) = (message.reply.as_deref())
                .and_then(parse_sequences)
                .context("a message has no sequence")?;
            self.received += 1;
            // A dropped delivery must not be mistaken for a hole in the stream.
            ensure!(delivery == self.received, "a delivery was dropped");
            api::append(&mut read, sequence, &message);
        }
        self.next_offset = read.next_offset;
        Ok(read)
    }
}

/// Returns the stream and consumer sequences in the reply subject of a delivery.
fn parse_sequences(subject: &str) -> Option<(i64, i64)> {
    let tokens: Vec<&str> = subject.strip_prefix("$JS.ACK.")?.split('.').collect();
    // The longer format starts with a domain and an account.
    let first = if tokens.len() == 7 { 3 } else { 5 };
    let number = |index: usize| tokens.get(index)?.parse().ok();
    number(first).zip(number(first + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_both_formats_of_the_reply_subject() {
        for prefix in ["$JS.ACK", "$JS.ACK._.account"] {
            let subject = format!("{prefix}.log-0.reader.1.42.7.1700000000.5");
            assert_eq!(parse_sequences(&subject), Some((42, 7)));
        }
        assert_eq!(parse_sequences("_INBOX.reply"), None);
    }
}
