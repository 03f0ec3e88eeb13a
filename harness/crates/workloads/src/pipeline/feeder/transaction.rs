//! Writes one transaction to the input topics. No fault is in force, so a lasting error is a harness failure.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use plimsoll_checkers::history::error_code;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use plimsoll_kafka_client::messages::records::Isolation;
use plimsoll_kafka_client::messages::transactions::{TransactionRequest, TransactionalProducer};
use plimsoll_kafka_client::messages::{Request, Response};
use tokio::time::{Instant, sleep};

use crate::pipeline::input::BACKOFF;
use crate::pipeline::topic::Topic;
use crate::pipeline::{PipelineContext, Record, routing};

const TIMEOUT: Duration = Duration::from_secs(15);

/// An input partition, and the records that a transaction writes to it.
pub(super) struct Write {
    pub topic: Rc<Topic>,
    pub partition: i32,
    pub records: Vec<Record>,
}

impl Write {
    pub fn leader(&self) -> Result<NodeIndex> {
        let leader = self.topic.leader(self.partition);
        leader.with_context(|| format!("{} has no leader", self.topic.key(self.partition)))
    }

    /// Returns the last stable offset of the partition, once that is at least `offset_min`.
    pub async fn stable_end(&self, cx: &PipelineContext, offset_min: i64) -> Result<i64> {
        retry(cx, async || {
            let partitions = [self.partition];
            let ends = self
                .topic
                .ends(self.leader()?, &partitions, Isolation::ReadCommitted);
            let end = ends.await.into_values().find(|end| *end >= offset_min);
            end.with_context(|| format!("no transaction marker reached {}", self.topic.name))
        })
        .await
    }
}

/// Writes a transaction, and aborts it unless it is to be committed. A partition without records still gets
/// its marker.
pub(super) async fn run(cx: &PipelineContext, writes: &[Write], commits: bool) -> Result<()> {
    let name = format!("plimsoll-input-{}", cx.input.name);
    // The first lookup makes Kafka create the topic of its transactions, which takes a while.
    let (coordinator, producer) = retry(cx, async || init(cx, &name).await).await?;
    for write in writes {
        let add = TransactionRequest::AddPartition(producer.clone(), write.partition);
        send(cx, &write.topic, coordinator, add).await?;
        if !write.records.is_empty() {
            let records = write.records.clone();
            let produce = TransactionRequest::Produce(producer.clone(), write.partition, records);
            send(cx, &write.topic, write.leader()?, produce).await?;
        }
    }
    let end = if commits {
        TransactionRequest::Commit(producer)
    } else {
        TransactionRequest::Abort(producer)
    };
    send(cx, &cx.input, coordinator, end).await
}

async fn init(cx: &PipelineContext, name: &str) -> Result<(NodeIndex, TransactionalProducer)> {
    let key = CoordinatorKey::Transaction(name.to_owned());
    let coordinator = routing::find_coordinator(cx, 0, &key).await;
    let coordinator =
        coordinator.context("the cluster has no transaction coordinator; use --system kafka")?;
    let request = TransactionRequest::Init(name.to_owned());
    let Response::ProducerId {
        producer_id: id,
        producer_epoch: epoch,
        ..
    } = call(&cx.input, coordinator, request).await?
    else {
        bail!("unexpected response type");
    };
    let name = name.to_owned();
    Ok((coordinator, TransactionalProducer { name, id, epoch }))
}

/// Every step can be repeated, because the producer is idempotent.
async fn send(
    cx: &PipelineContext,
    topic: &Topic,
    node: NodeIndex,
    request: TransactionRequest,
) -> Result<()> {
    retry(cx, async || call(topic, node, request.clone()).await).await?;
    Ok(())
}

async fn call(topic: &Topic, node: NodeIndex, request: TransactionRequest) -> Result<Response> {
    let response = topic.call(node, Request::Transaction(request), TIMEOUT);
    let response = response
        .await
        .map_err(|error| anyhow!("{}", error.message()))?;
    if let Response::ProducerId { code, .. }
    | Response::Produced { code, .. }
    | Response::Transaction { code } = response
    {
        ensure!(code == 0, error_code::name(code));
    }
    Ok(response)
}

async fn retry<T>(cx: &PipelineContext, attempt: impl AsyncFn() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + cx.settle_limit();
    loop {
        match attempt().await {
            Err(_) if Instant::now() < deadline => sleep(BACKOFF).await,
            result => return result,
        }
    }
}
