//! FindCoordinator (key 10). All groups have the same coordinator.

use kafka_protocol::messages::find_coordinator_response::Coordinator;
use kafka_protocol::messages::{BrokerId, FindCoordinatorRequest, FindCoordinatorResponse};

use super::metadata::host_and_port;
use crate::core::errors::ErrorCode;
use crate::core::ids::{Addr, NodeId};
use crate::kafka::body::{Body, WireError, text};

/// The key type of a group ID.
pub(in crate::kafka) const GROUP: i8 = 0;

/// Returns the key type and the keys. Version 4 allows several keys per request (KIP-699).
pub(in crate::kafka) fn decode(body: &mut Body) -> Result<(i8, Vec<String>), WireError> {
    let request: FindCoordinatorRequest = body.decode()?;
    let keys = if body.version >= 4 {
        request.coordinator_keys.iter().map(text).collect()
    } else {
        vec![text(&request.key)]
    };
    Ok((request.key_type, keys))
}

/// Builds a response with the same coordinator, or the same error and message, for every key.
pub(in crate::kafka) fn encode(
    version: i16,
    keys: Vec<String>,
    found: Result<(NodeId, Addr), (ErrorCode, &'static str)>,
) -> FindCoordinatorResponse {
    let (node, (host, port), error, message) = match found {
        Ok((node, addr)) => (node, host_and_port(&addr), ErrorCode::NONE, None),
        Err((error, message)) => (-1, ("".into(), -1), error, Some(message.into())),
    };
    if version < 4 {
        return FindCoordinatorResponse::default()
            .with_error_code(error.0)
            .with_error_message(message)
            .with_node_id(BrokerId(node))
            .with_host(host)
            .with_port(port);
    }
    let coordinator = Coordinator::default()
        .with_error_code(error.0)
        .with_error_message(message)
        .with_node_id(BrokerId(node))
        .with_host(host)
        .with_port(port);
    let coordinators = keys
        .into_iter()
        .map(|key| coordinator.clone().with_key(key.into()));
    FindCoordinatorResponse::default().with_coordinators(coordinators.collect())
}
