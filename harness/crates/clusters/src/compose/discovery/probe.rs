//! Sends a Metadata request to detect whether a broker is serving on a port.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, anyhow};
use plimsoll_engine::net::error::TransportError;
use plimsoll_kafka_client::codec::{Malformed, Reader};
use plimsoll_kafka_client::messages::BrokerMetadata;
use plimsoll_proxy::{FrameReader, write_frame};

use super::Route;
use crate::compose::helper::Helper;

/// Includes the TLS and SASL handshakes, which are slow in a JVM that has just started.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Metadata v4 (Kafka 0.11 and later) with correlation id 1, no topics and no automatic creation.
const REQUEST: &[u8] = b"\0\x03\0\x04\0\0\0\x01\0\x08plimsoll\0\0\0\0\0";
/// Minimum encoded size of a broker: id, host, port and rack.
const BROKER_BYTES_MIN: usize = 12;

/// A Kafka listener and the cluster metadata that it returned.
#[derive(Clone, Debug)]
pub struct Listener {
    pub route: Route,
    pub cluster_id: String,
    pub brokers: Vec<BrokerMetadata>,
    /// The racks by broker id.
    pub racks: BTreeMap<i32, String>,
}

/// Returns the first of `routes` that responds, in the container of process `pid`, or else the
/// error of the first.
pub(crate) async fn first_listener(
    helper: Helper,
    pid: i32,
    routes: Vec<Route>,
) -> anyhow::Result<Listener> {
    let mut failure = None;
    for route in routes {
        let port = route.socket.port();
        let response = tokio::time::timeout(TIMEOUT, probe(&helper, pid, route)).await;
        match response.context("no response").and_then(|result| result) {
            Ok(listener) => return Ok(listener),
            Err(error) if is_rejection(&error) => failure.get_or_insert(error),
            Err(error) => failure.get_or_insert(anyhow!("Metadata v4 on port {port}: {error}")),
        };
    }
    Err(failure.unwrap_or_else(|| anyhow!("its Kafka port is not open")))
}

/// Returns whether a probe failed because of the TLS or SASL settings.
pub(crate) fn is_rejection(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(TransportError::Rejected(_)))
}

async fn probe(helper: &Helper, pid: i32, route: Route) -> anyhow::Result<Listener> {
    let connect = || helper.connect(pid, route.socket);
    let mut stream = route
        .security
        .open(&route.host, route.socket.port(), connect)
        .await?;
    write_frame(&mut stream, REQUEST).await?;
    Ok(decode(route, &FrameReader::new(stream).read().await?)?)
}

fn decode(route: Route, frame: &[u8]) -> Result<Listener, Malformed> {
    let mut reader = Reader::for_response(frame, 1)?;
    let _throttle_ms = reader.i32()?;
    let (mut brokers, mut racks) = (Vec::new(), BTreeMap::new());
    for _ in 0..reader.count(BROKER_BYTES_MIN)? {
        let id = reader.i32()?;
        brokers.push(BrokerMetadata {
            id,
            host: reader.string()?.to_owned(),
            port: reader.i32()?,
        });
        let rack = Some(reader.string()?).filter(|rack| !rack.is_empty());
        racks.extend(rack.map(|rack| (id, rack.to_owned())));
    }
    Ok(Listener {
        route,
        cluster_id: reader.string()?.to_owned(),
        brokers,
        racks,
    })
}
