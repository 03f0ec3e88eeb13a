//! Feature levels, which ApiVersions carries in tagged fields from version 3 (KIP-584).

use std::collections::BTreeMap;

use kafka_protocol::messages::ApiVersionsRequest;
use kafka_protocol::protocol::StrBytes;

use super::Versions;
use crate::clients::Response;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (3, 3);

pub const SUPPORTED_TAG: u32 = 0;
pub const FINALIZED_TAG: u32 = 2;

pub fn request() -> ApiVersionsRequest {
    ApiVersionsRequest::default()
        .with_client_software_name(StrBytes::from_static_str("plimsoll"))
        .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")))
}

/// Returns the highest level of each feature in the field `tag`.
pub fn response(reader: &mut Reader<'_>, tag: u32) -> Result<Response, Malformed> {
    let mut levels = BTreeMap::new();
    if reader.i16()? != 0 {
        return Ok(Response::Features(levels));
    }
    for _ in 0..reader.compact_count(7)? {
        let _key_and_versions = reader.take(6)?;
        reader.tags()?;
    }
    let _throttle_ms = reader.i32()?;
    if let Some(mut features) = reader.tagged(tag)? {
        for _ in 0..features.compact_count(6)? {
            let length = features.compact_count(1)?;
            let name = String::from_utf8_lossy(features.take(length)?).into_owned();
            // The two fields have their minimum and maximum in opposite order.
            let level = features.i16()?.max(features.i16()?);
            features.tags()?;
            levels.insert(name, level);
        }
    }
    Ok(Response::Features(levels))
}
