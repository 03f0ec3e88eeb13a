//! Falls back to older API versions when a broker's responses cannot be decoded.
//!
//! All connections of a run share this state, so each version costs one round of failed requests.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use anyhow::{Context, Result, bail};
use plimsoll_engine::mutex::lock;
use plimsoll_engine::session::NodeIndex;

use crate::codec::{Api, NodeApiVersions};

/// Which API versions have worked with each node.
#[derive(Clone, Debug, Default)]
pub struct VersionFallback(Arc<Mutex<BTreeMap<(NodeIndex, Api), Attempts>>>);

#[derive(Debug, Default)]
struct Attempts {
    /// A response was decoded. Later decoding errors point to damaged data, not to the version.
    has_worked: bool,
    /// The decoding error of each version that failed.
    errors: BTreeMap<i16, String>,
}

impl VersionFallback {
    /// Returns the newest common version that has not failed.
    ///
    /// # Errors
    /// A clause to follow the broker's name, if there is no common version or all of them failed.
    pub(super) fn choose(
        &self,
        node: NodeIndex,
        api: Api,
        node_versions: &NodeApiVersions,
    ) -> Result<i16> {
        let (Some(newest), Some((node_oldest, _))) =
            (node_versions.version(api), node_versions.versions(api))
        else {
            bail!(node_versions.describe_mismatch(api));
        };
        let (own_oldest, _) = api.supported_versions();
        let oldest = node_oldest.max(own_oldest);
        self.with(node, api, |attempts| {
            let mut versions = (oldest..=newest).rev();
            let untried = versions.find(|version| !attempts.errors.contains_key(version));
            untried.with_context(|| {
                let errors = attempts.errors.iter().rev();
                let errors =
                    errors.map(|(version, reason)| format!("{api:?} v{version}: {reason}"));
                let errors = errors.collect::<Vec<_>>().join("; ");
                format!(
                    "sent a malformed response in every version that both sides support ({errors})"
                )
            })
        })
    }

    pub(super) fn worked(&self, node: NodeIndex, api: Api) {
        self.with(node, api, |attempts| attempts.has_worked = true);
    }

    pub(super) fn failed(&self, node: NodeIndex, api: Api, version: i16, reason: &str) {
        self.with(node, api, |attempts| {
            if !attempts.has_worked {
                attempts.errors.insert(version, reason.to_owned());
            }
        });
    }

    fn with<T>(&self, node: NodeIndex, api: Api, action: impl FnOnce(&mut Attempts) -> T) -> T {
        let mut all = lock(&self.0);
        action(all.entry((node, api)).or_default())
    }
}
