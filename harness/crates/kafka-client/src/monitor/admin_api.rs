//! Polls replica state from the built-in broker's admin API.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{anyhow, bail};
use plimsoll_engine::net::error::local_cause;
use plimsoll_engine::runner::real::{Probe, Probed};
use plimsoll_engine::session::NodeReport;

const POLL_EVERY: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);
/// A shorter interval until the node first responds, so that runs start sooner.
const FIRST_POLL_EVERY: Duration = Duration::from_millis(20);

/// Size limit for a response. A thousand partitions take about 256 KiB.
const REPORT_BYTES_MAX: usize = 1 << 20;

pub(super) struct AdminApiProbe {
    /// An error is reported by the first poll.
    client: reqwest::Result<reqwest::Client>,
    url: String,
    has_responded: bool,
}

impl AdminApiProbe {
    pub fn new(addr: SocketAddr) -> Self {
        let builder = reqwest::Client::builder().no_proxy().timeout(POLL_TIMEOUT);
        Self {
            client: builder.build(),
            url: format!("http://{addr}/replicas"),
            has_responded: false,
        }
    }
}

impl Probe for AdminApiProbe {
    async fn poll(&mut self) -> anyhow::Result<Probed> {
        let client = self.client.as_ref();
        let client =
            client.map_err(|error| anyhow!("cannot create the admin API client: {error}"))?;
        let report = match get_report(client, &self.url).await {
            Ok(report) => report,
            Err(error) => match local_cause(&error) {
                Some(cause) => bail!("the harness cannot watch its nodes: {cause}"),
                None => None,
            },
        };
        self.has_responded |= report.is_some();
        Ok(Probed::Replicas(report))
    }

    fn interval(&self) -> Duration {
        if self.has_responded {
            POLL_EVERY
        } else {
            FIRST_POLL_EVERY
        }
    }
}

/// Returns `None` if the node's response is malformed or too large.
async fn get_report(client: &reqwest::Client, url: &str) -> reqwest::Result<Option<NodeReport>> {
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
