//! DescribeConfigs (key 32, KIP-133).

use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use kafka_protocol::messages::{self, DescribeConfigsResponse};
use kafka_protocol::protocol::StrBytes;

use crate::core::messages::configs::{
    DescribeConfigsRequest, DescribedConfig, DescribedResource, Resource,
};
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<DescribeConfigsRequest, WireError> {
    let request: messages::DescribeConfigsRequest = body.decode()?;
    let resources = request.resources.into_iter().map(|requested| {
        let resource = Resource {
            kind: requested.resource_type,
            name: text(&requested.resource_name),
        };
        let names = requested.configuration_keys;
        (
            resource,
            names.map(|names| names.iter().map(text).collect()),
        )
    });
    Ok(DescribeConfigsRequest {
        resources: resources.collect(),
        include_synonyms: request.include_synonyms,
        include_documentation: request.include_documentation,
    })
}

pub(in crate::kafka) fn encode(results: Vec<DescribedResource>) -> DescribeConfigsResponse {
    let results = results.into_iter().map(|result| {
        let configs = result.configs.into_iter().map(encode_config);
        DescribeConfigsResult::default()
            .with_error_code(result.error.0)
            .with_error_message(result.message.map(StrBytes::from_string))
            .with_resource_type(result.resource.kind)
            .with_resource_name(StrBytes::from_string(result.resource.name))
            .with_configs(configs.collect())
    });
    DescribeConfigsResponse::default().with_results(results.collect())
}

fn encode_config(config: DescribedConfig) -> DescribeConfigsResourceResult {
    let synonyms = config.synonyms.into_iter().map(|(name, value, source)| {
        DescribeConfigsSynonym::default()
            .with_name(StrBytes::from_static_str(name))
            .with_value(Some(StrBytes::from_string(value)))
            .with_source(source as i8)
    });
    DescribeConfigsResourceResult::default()
        .with_name(StrBytes::from_static_str(config.name))
        .with_value(Some(StrBytes::from_string(config.value)))
        .with_read_only(config.read_only)
        .with_config_source(config.source as i8)
        .with_synonyms(synonyms.collect())
        .with_config_type(config.kind)
        .with_documentation(config.documentation.map(StrBytes::from_static_str))
}
