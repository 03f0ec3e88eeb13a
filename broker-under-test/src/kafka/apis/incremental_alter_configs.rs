//! IncrementalAlterConfigs (key 44, KIP-339).

use kafka_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};
use kafka_protocol::protocol::StrBytes;

use crate::core::messages::configs::{
    AlterConfigsRequest, AlteredResource, ConfigChange, Resource,
};
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<AlterConfigsRequest, WireError> {
    let request: IncrementalAlterConfigsRequest = body.decode()?;
    let resources = request.resources.iter().map(|altered| {
        let resource = Resource {
            kind: altered.resource_type,
            name: text(&altered.resource_name),
        };
        let changes = altered.configs.iter().map(|config| ConfigChange {
            name: text(&config.name),
            operation: config.config_operation,
            value: config.value.as_ref().map(text),
        });
        (resource, changes.collect())
    });
    Ok(AlterConfigsRequest {
        resources: resources.collect(),
        validate_only: request.validate_only,
    })
}

pub(in crate::kafka) fn encode(results: Vec<AlteredResource>) -> IncrementalAlterConfigsResponse {
    let responses = results.into_iter().map(|result| {
        AlterConfigsResourceResponse::default()
            .with_error_code(result.error.0)
            .with_error_message(result.message.map(StrBytes::from_string))
            .with_resource_type(result.resource.kind)
            .with_resource_name(StrBytes::from_string(result.resource.name))
    });
    IncrementalAlterConfigsResponse::default().with_responses(responses.collect())
}
