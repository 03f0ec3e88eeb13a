//! Begins the recording of each request of one connection.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::messages::{MetadataResponse, ProduceRequest};
use kafka_protocol::protocol::Message;
use plimsoll_checkers::history::request_log::{Api, Request as Entry};

use super::messages;
use super::recording::{FetchOffsets, Recording};
use super::shared::Shared;
use crate::request::Request;
use crate::rules::Route;

pub(crate) struct ConnectionRecorder {
    shared: Arc<Shared>,
    route: Route,
    fetch_offsets: FetchOffsets,
}

impl ConnectionRecorder {
    pub(super) fn new(shared: Arc<Shared>, route: Route) -> Self {
        Self {
            shared,
            route,
            fetch_offsets: FetchOffsets::default(),
        }
    }

    /// Learns the ids of topics, by which later requests may name them.
    pub fn learn(&self, metadata: &MetadataResponse) {
        self.shared.names.learn(metadata);
    }

    /// Reports the arrival of a request. Returns `None` if the log leaves out its API.
    ///
    /// # Errors
    /// If it is a malformed Produce request. A broker would only close the connection, but if it got the
    /// request, the log could not rule out that records were written.
    pub fn record(&self, request: &Request, frame: &Bytes) -> io::Result<Option<Recording>> {
        let (scope, names) = (self.shared.scope, &self.shared.names);
        let Some(api) = messages::api(request).filter(|api| scope.includes(*api)) else {
            return Ok(None);
        };
        let parts = messages::request_parts(api, request, frame, names, scope);
        if parts.is_none() && api == Api::Produce && is_malformed_produce(request, frame) {
            return Err(io::Error::other("a malformed Produce request"));
        }
        let common = Entry {
            id: self.shared.next_id(),
            client: self.route.client.clone(),
            node: self.route.broker.clone(),
            api,
            is_forwarded: true,
            ..Entry::default()
        };
        let (shared, offsets) = (Arc::clone(&self.shared), self.fetch_offsets.clone());
        Ok(Some(Recording::begin(
            shared,
            offsets,
            common,
            request.received,
            parts,
        )))
    }
}

/// A request in a version that the decoder does not know may still be valid.
fn is_malformed_produce(request: &Request, frame: &Bytes) -> bool {
    let versions = ProduceRequest::VERSIONS;
    (versions.min..=versions.max).contains(&request.version)
        && request.body::<ProduceRequest>(frame).is_none()
}
