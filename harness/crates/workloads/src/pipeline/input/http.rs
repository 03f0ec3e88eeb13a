//! Posts inputs to the HTTP server of an instance.

use std::net::Ipv4Addr;
use std::rc::Rc;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HOST};
use plimsoll_checkers::history::pipeline::InputDescription;
use plimsoll_engine::net::http::HttpConnection;
use plimsoll_engine::system::Instance;
use plimsoll_engine::tasks::LocalFuture;
use plimsoll_kafka_client::messages::outcome::SendError;
use tokio::net::TcpSocket;
use tokio::time::timeout;
use url::{Position, Url};

use super::{Batch, InputChoice, InputProperties, PipelineInput};
use crate::pipeline::Record;
use crate::pipeline::pacing::REQUEST_TIMEOUT;

struct HttpInput {
    /// A URL on the loopback interface of each instance.
    url: Url,
}

pub(super) fn select(choice: &InputChoice) -> Option<Rc<dyn PipelineInput>> {
    let is_local = |url: &Url| {
        url.scheme() == "http" && matches!(url.host_str(), Some("localhost" | "127.0.0.1"))
    };
    let url = Url::parse(&choice.target).ok().filter(is_local)?;
    Some(Rc::new(HttpInput { url }))
}

impl PipelineInput for HttpInput {
    fn properties(&self) -> InputProperties {
        InputProperties {
            is_consumed: false,
            keeps_order: false,
            reaches_containers: false,
            description: Some(InputDescription::http()),
        }
    }

    fn send<'a>(&'a self, batch: Batch<'a>) -> LocalFuture<'a, Result<Option<i64>, SendError>> {
        Box::pin(async move {
            let instance = batch.instance()?;
            for record in batch.records {
                let post = async { timeout(REQUEST_TIMEOUT, self.post(instance, record)).await? };
                // Even an error status does not show that the request had no effect.
                post.await.map_err(|error: anyhow::Error| {
                    SendError::indeterminate(format!("{error:#}"))
                })?;
            }
            Ok(None)
        })
    }
}

impl HttpInput {
    /// Sends the value of `record` on a new connection, and fails unless the status is 2xx.
    async fn post(&self, instance: &Instance, record: Record) -> Result<()> {
        let socket = match instance.netns() {
            Some(netns) => netns.within(TcpSocket::new_v4)?,
            None => TcpSocket::new_v4()?,
        };
        let port = self
            .url
            .port_or_known_default()
            .context("the URL has no port")?;
        let stream = socket.connect((Ipv4Addr::LOCALHOST, port).into()).await?;
        let mut connection = HttpConnection::new(Box::new(stream)).await?;
        let body = record.value.unwrap_or_default();
        let content_type = match serde_json::from_slice::<serde::de::IgnoredAny>(&body) {
            Ok(_) => "application/json",
            Err(_) => "application/octet-stream",
        };
        let request = hyper::Request::post(&self.url[Position::BeforePath..Position::AfterQuery])
            .header(HOST, &self.url[Position::BeforeHost..Position::AfterPort])
            .header(CONTENT_TYPE, content_type)
            .body(Bytes::from(body))?;
        let status = connection.send(request).await?.status();
        ensure!(status.is_success(), "HTTP {status}");
        Ok(())
    }
}
