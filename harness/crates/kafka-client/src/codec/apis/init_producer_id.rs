//! InitProducerId for an idempotent, non-transactional producer (KIP-98).

use kafka_protocol::messages::InitProducerIdResponse;
use kafka_protocol::messages::init_producer_id_request::InitProducerIdRequest;

use super::Versions;
use crate::messages::Response;

pub(crate) const VERSIONS: Versions = (0, 1);

pub(crate) fn request() -> InitProducerIdRequest {
    InitProducerIdRequest::default()
        .with_transactional_id(None)
        .with_transaction_timeout_ms(60_000)
}

pub(crate) fn response(response: &InitProducerIdResponse) -> Response {
    Response::ProducerId {
        code: response.error_code,
        producer_id: response.producer_id.0,
        producer_epoch: response.producer_epoch,
    }
}
