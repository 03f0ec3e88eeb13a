//! Version negotiation with ApiVersions (KIP-35). Every broker that has the API accepts version 0.

use std::collections::BTreeMap;

use anyhow::Result;
use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest};
use kafka_protocol::protocol::Encodable;
use plimsoll_checkers::history::error_code::UNSUPPORTED_VERSION;

use super::{Api, Requirement, Versions};
use crate::codec::framing::framed;
use crate::codec::reader::{Malformed, Reader};

const VERSION: i16 = 0;

/// The API versions that a node supports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeApiVersions {
    versions: BTreeMap<i16, Versions>,
    /// The reason why the node cannot be tested, if any.
    incompatibility: Option<String>,
}

impl NodeApiVersions {
    /// Negotiates versions from the node's ranges, which are indexed by API key.
    pub(crate) fn new(versions: BTreeMap<i16, Versions>) -> NodeApiVersions {
        let mut node_versions = NodeApiVersions {
            versions,
            incompatibility: None,
        };
        let needed = Api::ALL
            .into_iter()
            .filter(|api| api.requirement() == Requirement::Always);
        let missing = needed.filter(|api| node_versions.version(*api).is_none());
        let missing: Vec<String> = missing
            .map(|api| node_versions.describe_mismatch(api))
            .collect();
        node_versions.incompatibility = (!missing.is_empty()).then(|| missing.join(", "));
        node_versions
    }

    /// Returns the highest version of `api` that both sides support.
    pub fn version(&self, api: Api) -> Option<i16> {
        let (low, high) = self.versions(api)?;
        let (min, max) = api.supported_versions();
        let common = high.min(max);
        (common >= low.max(min)).then_some(common)
    }

    /// Returns the node's inclusive version range for `api`.
    pub fn versions(&self, api: Api) -> Option<Versions> {
        self.range(api.key() as i16)
    }

    /// Returns the node's inclusive version range for any API key.
    pub(crate) fn range(&self, key: i16) -> Option<Versions> {
        self.versions.get(&key).copied()
    }

    /// Returns whether no APIs are known, as is the case before negotiation.
    pub fn is_empty(&self) -> bool {
        self.versions.is_empty()
    }

    /// Returns the number of APIs that the node supports.
    pub fn len(&self) -> usize {
        self.versions.len()
    }

    /// Describes the node's and the client's version ranges for an unusable API.
    pub fn describe_mismatch(&self, api: Api) -> String {
        let (min, max) = api.supported_versions();
        let offered = match self.versions(api) {
            Some((low, high)) if low == high => format!("offers {api:?} {low} only"),
            Some((low, high)) => format!("offers {api:?} {low} to {high}"),
            None => format!("does not offer {api:?}"),
        };
        format!("{offered}; plimsoll supports {min} to {max}")
    }

    /// Returns the reason why the node cannot be tested, if it lacks a required API version.
    pub fn incompatibility(&self) -> Option<&str> {
        self.incompatibility.as_deref()
    }
}

/// Encodes an ApiVersions request with its length prefix.
///
/// # Errors
/// If the client ID is too long.
pub(crate) fn encode(correlation: i32, client: &str) -> Result<Bytes> {
    framed(ApiKey::ApiVersions, VERSION, correlation, client, |body| {
        ApiVersionsRequest::default().encode(body, VERSION)
    })
}

/// Decodes an ApiVersions response. `frame` excludes the length prefix.
///
/// # Errors
/// If the frame is truncated, has another correlation ID or carries an unexpected error code.
pub fn decode(correlation: i32, frame: &[u8]) -> Result<NodeApiVersions, Malformed> {
    let mut reader = Reader::for_response(frame, correlation)?;
    let code = reader.i16()?;
    // A response with this error still lists the supported versions.
    if code != 0 && code != UNSUPPORTED_VERSION {
        return Err(Malformed(format!("ApiVersions returned error {code}")));
    }
    let mut versions = BTreeMap::new();
    for _ in 0..reader.count(6)? {
        let key = reader.i16()?;
        versions.insert(key, (reader.i16()?, reader.i16()?));
    }
    Ok(NodeApiVersions::new(versions))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node_versions(ranges: &[(ApiKey, i16, i16)]) -> NodeApiVersions {
        NodeApiVersions::new(
            ranges
                .iter()
                .map(|(key, low, high)| (*key as i16, (*low, *high)))
                .collect(),
        )
    }

    #[test]
    fn picks_the_highest_common_version() {
        let node_versions = node_versions(&[
            (ApiKey::Produce, 0, 3),
            (ApiKey::Fetch, 4, 17),
            (ApiKey::Metadata, 11, 12),
        ]);
        assert_eq!(node_versions.version(Api::Produce), Some(3));
        assert_eq!(
            node_versions.version(Api::Fetch),
            Some(Api::Fetch.supported_versions().1)
        );
        assert_eq!(node_versions.version(Api::Metadata), None);
        assert_eq!(node_versions.version(Api::DescribeQuorum), None);
    }

    #[test]
    fn incompatibility_names_both_version_ranges() {
        let valid = [
            (ApiKey::Produce, 0, 3),
            (ApiKey::Fetch, 0, 5),
            (ApiKey::Metadata, 0, 4),
            (ApiKey::CreateTopics, 0, 2),
        ];
        assert_eq!(node_versions(&valid).incompatibility(), None);
        let old = [valid[0], valid[1], valid[2], (ApiKey::CreateTopics, 0, 1)];
        let old = node_versions(&old);
        let reason = old.incompatibility().expect("too old");
        assert_eq!(
            reason,
            "offers CreateTopics 0 to 1; plimsoll supports 2 to 4"
        );
        let missing = node_versions(&valid[..3]);
        let reason = missing.incompatibility().expect("CreateTopics is missing");
        assert!(
            reason.starts_with("does not offer CreateTopics;"),
            "{reason}"
        );
    }
}
