//! Polls a stream with Direct Get, which needs no consumer state in the cluster.
//!
//! The cluster picks a replica for each request and does not say which.

use anyhow::Context;
use async_nats::Message;
use serde_json::json;

use super::api;
use plimsoll::log::Fetched;

const BATCH: usize = 64;
/// The limit of requests per poll. Without batches, each returns one message.
const REQUESTS_MAX: usize = 8;

pub async fn read(nats: &async_nats::Client, stream: &str, offset: i64) -> anyhow::Result<Fetched> {
    let mut read = Fetched {
        is_replica_unknown: true,
        ..api::empty_read(offset)
    };
    for _ in 0..REQUESTS_MAX {
        read_batch(nats, stream, &mut read).await?;
        if read.high_watermark >= 0 {
            break;
        }
    }
    Ok(read)
}

/// Appends the next messages to `read`, and sets its high watermark if the server reveals it.
async fn read_batch(
    nats: &async_nats::Client,
    stream: &str,
    read: &mut Fetched,
) -> anyhow::Result<()> {
    // With `next_by_subj`, a hole in the stream is skipped instead of looking like its end.
    let mut request = json!({ "seq": read.next_offset + 1, "next_by_subj": stream });
    if supports_batches(nats) {
        request["batch"] = BATCH.into();
    }
    let mut responses = api::call_many(nats, &format!("DIRECT.GET.{stream}"), request).await?;
    for _ in 0..BATCH {
        let Some(message) = responses.next().await? else {
            read.high_watermark = read.next_offset;
            break;
        };
        let sequence = header(&message, "Nats-Sequence").context("a message has no sequence")?;
        api::append(read, sequence, &message);
        let Some(pending) = header(&message, "Nats-Num-Pending") else {
            break;
        };
        read.high_watermark = sequence + pending;
    }
    Ok(())
}

/// In 2.12.0 and 2.12.1, a batch request during a write deadlocks the stream (nats-server #7458).
fn supports_batches(nats: &async_nats::Client) -> bool {
    let is_at_least = |minor, patch| nats.is_server_compatible(2, minor, patch);
    is_at_least(12, 2) || is_at_least(11, 0) && !is_at_least(12, 0)
}

fn header(message: &Message, name: &str) -> Option<i64> {
    message.headers.as_ref()?.get(name)?.as_str().parse().ok()
}
