//! Creates the stream of each partition.

use plimsoll::ClientError;
use plimsoll::session::key;
use serde_json::{Value, json};

use super::api::{self, ApiError};
use plimsoll::log::TOPIC_ALREADY_EXISTS;
use plimsoll::log::{NewTopic, Response};

const STREAM_NOT_FOUND: u32 = 10059;
/// One hour. A retry after the default window of two minutes could be stored again.
const DUPLICATE_WINDOW_NS: u64 = 3_600_000_000_000;

/// Creates the streams that the cluster does not know. The topic already exists if it knows all.
pub async fn create_missing(
    nats: &async_nats::Client,
    topic: &NewTopic,
) -> Result<Response, ClientError> {
    let mut code = TOPIC_ALREADY_EXISTS;
    for partition in 0..topic.partitions {
        let name = key(&topic.name, partition);
        if !exists(nats, &name).await? {
            let config = config(&name, topic.replication_factor);
            api::call(nats, &format!("STREAM.CREATE.{name}"), config).await?;
            code = 0;
        }
    }
    let message = String::new();
    Ok(Response::TopicCreated { code, message })
}

async fn exists(nats: &async_nats::Client, name: &str) -> anyhow::Result<bool> {
    let Err(error) = api::call(nats, &format!("STREAM.INFO.{name}"), json!({})).await else {
        return Ok(true);
    };
    match error.downcast_ref::<ApiError>() {
        Some(error) if error.err_code == STREAM_NOT_FOUND => Ok(false),
        _ => Err(error),
    }
}

fn config(name: &str, replicas: i16) -> Value {
    json!({
        "name": name,
        "subjects": [name],
        "storage": "file",
        "num_replicas": replicas,
        "allow_direct": true,
        "duplicate_window": DUPLICATE_WINDOW_NS,
    })
}
