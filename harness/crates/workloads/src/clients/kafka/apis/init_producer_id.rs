//! InitProducerId for an idempotent, non-transactional producer (KIP-98).

use kafka_protocol::messages::init_producer_id_request::InitProducerIdRequest;

use super::Versions;
use crate::clients::Response;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (0, 1);

pub fn request() -> InitProducerIdRequest {
    InitProducerIdRequest::default()
        .with_transactional_id(None)
        .with_transaction_timeout_ms(60_000)
}

pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    let _throttle_ms = reader.i32()?;
    let code = reader.i16()?;
    Ok(Response::ProducerId {
        code,
        producer_id: reader.i64()?,
        producer_epoch: reader.i16()?,
    })
}
