//! InitProducerId (key 22, KIP-98).

use kafka_protocol::messages::{InitProducerIdResponse, ProducerId};

use crate::core::errors::ErrorCode;
use crate::kafka::reader::{Reader, WireError};

/// Returns the producer's transactional ID, if it has one.
pub(in crate::kafka) fn decode(reader: &mut Reader) -> Result<Option<String>, WireError> {
    reader.nullable_string("transactional_id")
}

pub(in crate::kafka) fn encode(error: ErrorCode, id: i64, epoch: i16) -> InitProducerIdResponse {
    InitProducerIdResponse::default()
        .with_error_code(error.0)
        .with_producer_id(ProducerId(id))
        .with_producer_epoch(epoch)
}
