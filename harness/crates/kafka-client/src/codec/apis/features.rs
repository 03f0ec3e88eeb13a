//! Feature levels, which ApiVersions carries in tagged fields from version 3 (KIP-584).

use kafka_protocol::messages::{ApiVersionsRequest, ApiVersionsResponse};
use kafka_protocol::protocol::StrBytes;

use super::Versions;
use crate::codec::reader::Malformed;
use crate::codec::response::message;
use crate::messages::Response;

pub(crate) const VERSIONS: Versions = (3, 3);

pub(crate) fn request() -> ApiVersionsRequest {
    ApiVersionsRequest::default()
        .with_client_software_name(StrBytes::from_static_str("plimsoll"))
        .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")))
}

/// Returns the highest level of each feature that the node supports.
pub(crate) fn supported(response: &ApiVersionsResponse) -> Response {
    let features = response.supported_features.iter();
    let levels = features.map(|feature| (feature.name.to_string(), feature.max_version));
    Response::Features(levels.collect())
}

/// Returns the level of each feature that the cluster has enabled.
pub(crate) fn finalized(response: &ApiVersionsResponse) -> Response {
    let features = response.finalized_features.iter();
    let levels = features.map(|feature| (feature.name.to_string(), feature.max_version_level));
    Response::Features(levels.collect())
}

/// An error response is in version 0 (KIP-511), and has no features.
pub(crate) fn decode(frame: &[u8], version: i16) -> Result<ApiVersionsResponse, Malformed> {
    // The error code follows the correlation id.
    if frame.get(4..6).is_some_and(|code| code != [0, 0]) {
        return Ok(ApiVersionsResponse::default());
    }
    message(frame, version)
}
