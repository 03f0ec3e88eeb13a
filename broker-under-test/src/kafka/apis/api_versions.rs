//! ApiVersions (key 18, KIP-35). The request body only names the client software and is ignored.

use kafka_protocol::messages::{ApiVersionsResponse, api_versions_response};

use crate::core::errors::ErrorCode;

/// Builds the response from `(key, minimum version, maximum version)` tuples.
pub(in crate::kafka) fn encode(
    error: ErrorCode,
    supported: impl Iterator<Item = (i16, i16, i16)>,
) -> ApiVersionsResponse {
    let keys = supported.map(|(key, min, max)| {
        api_versions_response::ApiVersion::default()
            .with_api_key(key)
            .with_min_version(min)
            .with_max_version(max)
    });
    ApiVersionsResponse::default()
        .with_error_code(error.0)
        .with_api_keys(keys.collect())
}
