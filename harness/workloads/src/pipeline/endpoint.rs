//! Posts inputs to the HTTP server of an instance.

use std::net::Ipv4Addr;
use std::str::FromStr;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use http_body_util::Full;
use hyper::client::conn::http1;
use hyper::header::{CONTENT_TYPE, HOST};
use hyper_util::rt::TokioIo;
use plimsoll_engine::system::Instance;
use tokio::net::TcpSocket;
use url::{Position, Url};

use super::Record;

/// A URL on the loopback interface of each instance.
#[derive(Clone, Debug)]
pub struct Endpoint(Url);

impl FromStr for Endpoint {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_local = |url: &Url| {
            url.scheme() == "http" && matches!(url.host_str(), Some("localhost" | "127.0.0.1"))
        };
        let url = Url::parse(text).ok().filter(is_local);
        url.map(Self).ok_or_else(|| {
            "expected a topic, or a URL such as http://localhost:8080/orders".to_owned()
        })
    }
}

impl Endpoint {
    /// Sends the value of `record` on a new connection, and fails unless the status is 2xx.
    pub(super) async fn post(&self, instance: &Instance, record: Record) -> Result<()> {
        let socket = match instance.netns() {
            Some(netns) => netns.within(TcpSocket::new_v4)?,
            None => TcpSocket::new_v4()?,
        };
        let port = self
            .0
            .port_or_known_default()
            .context("the URL has no port")?;
        let stream = socket.connect((Ipv4Addr::LOCALHOST, port).into()).await?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let body = record.value.unwrap_or_default();
        let content_type = match serde_json::from_slice::<serde::de::IgnoredAny>(&body) {
            Ok(_) => "application/json",
            Err(_) => "application/octet-stream",
        };
        let request = hyper::Request::post(&self.0[Position::BeforePath..Position::AfterQuery])
            .header(HOST, &self.0[Position::BeforeHost..Position::AfterPort])
            .header(CONTENT_TYPE, content_type)
            .body(Full::new(Bytes::from(body)))?;
        let response = sender.send_request(request);
        tokio::pin!(response);
        let status = tokio::select! {
            response = &mut response => response?.status(),
            _ = connection => response.await?.status(),
        };
        ensure!(status.is_success(), "HTTP {status}");
        Ok(())
    }
}
