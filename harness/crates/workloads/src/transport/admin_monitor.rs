//! Polls replica state from the built-in broker's admin API.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use plimsoll_engine::runner::real::{Message, Messages, Monitor, Poll};
use plimsoll_engine::session::{NodeIndex, NodeReport};

use super::error::local_cause;

const POLL_EVERY: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);
/// A shorter interval until the node first responds, so that runs start sooner.
const FIRST_POLL_EVERY: Duration = Duration::from_millis(20);

/// Size limit for a response. A thousand partitions take about 256 KiB.
const REPORT_BYTES_MAX: usize = 1 << 20;

/// Polls one node until the receiver of `messages` is dropped. An error is a harness failure.
async fn watch(node: NodeIndex, addr: SocketAddr, messages: &Messages) -> Result<(), String> {
    let builder = reqwest::Client::builder().no_proxy().timeout(POLL_TIMEOUT);
    let client = builder
        .build()
        .map_err(|e| format!("cannot create the admin API client: {e}"))?;
    let url = format!("http://{addr}/replicas");
    let mut interval = FIRST_POLL_EVERY;
    loop {
        let started = Instant::now();
        let report = match poll(&client, &url).await {
            Ok(report) => report,
            Err(error) => match local_cause(&error) {
                Some(cause) => return Err(format!("the harness cannot watch its nodes: {cause}")),
                None => None,
            },
        };
        if report.is_some() {
            interval = POLL_EVERY;
        }
        let poll = Poll {
            node,
            started,
            report,
        };
        if messages.send(Message::Poll(poll)).is_err() {
            return Ok(());
        }
        tokio::time::sleep(interval).await;
    }
}

/// Returns a monitor that polls the built-in broker's admin API at `addrs`, in node order.
pub fn admin_monitor(addrs: Vec<SocketAddr>) -> Monitor {
    Box::new(move |messages| {
        for (node, addr) in addrs.into_iter().enumerate() {
            let messages = messages.clone();
            tokio::spawn(async move {
                if let Err(reason) = watch(node, addr, &messages).await {
                    let _ = messages.send(Message::Failed(reason));
                }
            });
        }
    })
}

/// Returns `None` if the node's response is malformed or too large.
async fn poll(client: &reqwest::Client, url: &str) -> reqwest::Result<Option<NodeReport>> {
    let mut response = client.get(url).send().await?.error_for_status()?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        if body.len() > REPORT_BYTES_MAX {
            return Ok(None);
        }
    }
    Ok(serde_json::from_slice(&body).ok())
}
