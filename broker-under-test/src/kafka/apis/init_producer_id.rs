//! InitProducerId (key 22, KIP-98).

use kafka_protocol::messages::{InitProducerIdRequest, InitProducerIdResponse, ProducerId};

use crate::core::errors::ErrorCode;
use crate::kafka::body::{Body, WireError, text};

/// Returns the producer's transactional ID, if it has one.
pub(in crate::kafka) fn decode(body: &mut Body) -> Result<Option<String>, WireError> {
    let request: InitProducerIdRequest = body.decode()?;
    Ok(request.transactional_id.as_deref().map(text))
}

pub(in crate::kafka) fn encode(error: ErrorCode, id: i64, epoch: i16) -> InitProducerIdResponse {
    InitProducerIdResponse::default()
        .with_error_code(error.0)
        .with_producer_id(ProducerId(id))
        .with_producer_epoch(epoch)
}
