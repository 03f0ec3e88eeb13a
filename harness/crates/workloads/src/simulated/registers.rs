//! Translates key-value requests for the simulated broker.

use plimsoll_broker::core::messages::{self, RegisterOperation, Request, Response};
use plimsoll_engine::runner::simulated::Codec;
use plimsoll_engine::session::{ClientId, Payload};
use plimsoll_kafka_client::messages::{NewTopic, Request as KafkaRequest};

use super::kafka::KafkaCodec;
use crate::clients::registers::{ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};
use crate::key_value::topic_creation_result;

/// The simulated client of the key-value workloads.
pub struct KeyValueCodec {
    /// Creates the topic.
    pub kafka: KafkaCodec,
    /// The topic that stores the keys.
    pub topic: NewTopic,
}

fn is_create(request: &Payload) -> bool {
    request
        .downcast_ref::<RegisterRequest>()
        .is_some_and(|request| matches!(request.op, RegisterOp::Create { .. }))
}

impl Codec for KeyValueCodec {
    fn needs_handshake(&self, request: &Payload) -> bool {
        is_create(request)
    }

    fn encode(
        &mut self,
        client: ClientId,
        request: Payload,
        now_ms: i64,
    ) -> Result<(Request, Option<Payload>), String> {
        if is_create(&request) {
            let create = KafkaRequest::CreateTopic(self.topic.clone());
            return self.kafka.encode(client, Box::new(create), now_ms);
        }
        let request = request.downcast().map_err(|_| "not a key-value request")?;
        Ok((
            Request::Register(to_broker_request(&self.topic.name, *request)),
            None,
        ))
    }

    fn decode(&mut self, client: ClientId, response: Response) -> Result<Payload, String> {
        if let Response::Register(response) = response {
            return Ok(Box::new(from_broker_response(response)));
        }
        let response = self.kafka.decode(client, response)?.downcast();
        Ok(Box::new(topic_creation_result(
            *response.map_err(|_| "not a Kafka response")?,
        )))
    }
}

/// Converts a request to the broker core's type.
fn to_broker_request(topic: &str, request: RegisterRequest) -> messages::RegisterRequest {
    let operation = match request.op {
        RegisterOp::Read(ReadLevel::Newest) => RegisterOperation::Read(messages::ReadLevel::Newest),
        RegisterOp::Read(ReadLevel::Local) => RegisterOperation::Read(messages::ReadLevel::Local),
        RegisterOp::Write { value, context } => RegisterOperation::Write { value, context },
        RegisterOp::Cas { from, to } => RegisterOperation::Cas { from, to },
        // `Create` is sent through the Kafka protocol and does not get here.
        RegisterOp::Create { .. } | RegisterOp::Role => RegisterOperation::Role,
    };
    messages::RegisterRequest {
        topic: topic.to_owned(),
        key: request.key,
        operation,
    }
}

/// Converts a response from the broker core's type.
fn from_broker_response(response: messages::RegisterResponse) -> RegisterResponse {
    match response {
        messages::RegisterResponse::Read {
            values,
            version,
            context,
        } => RegisterResponse::Read {
            values,
            version,
            context,
        },
        messages::RegisterResponse::Written { version, context } => {
            RegisterResponse::Written { version, context }
        }
        messages::RegisterResponse::Mismatch { .. } => RegisterResponse::Mismatch,
        messages::RegisterResponse::Role { is_leader, epoch } => RegisterResponse::Role {
            is_leader,
            epoch: u64::try_from(epoch).ok(),
        },
        messages::RegisterResponse::Failed {
            is_definite,
            reason,
        } => RegisterResponse::error(is_definite, reason),
    }
}
