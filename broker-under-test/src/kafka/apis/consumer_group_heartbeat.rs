//! ConsumerGroupHeartbeat (key 68, KIP-848). It is advertised only to explain why it is refused.

use kafka_protocol::messages::ConsumerGroupHeartbeatResponse;

use crate::core::errors::ErrorCode;

pub(in crate::kafka) fn encode(
    error: ErrorCode,
    message: &'static str,
) -> ConsumerGroupHeartbeatResponse {
    ConsumerGroupHeartbeatResponse::default()
        .with_error_code(error.0)
        .with_error_message(Some(message.into()))
}
