//! `--command-config`: the security settings in a `client.properties` file of Kafka's own tools.

use std::path::Path;

use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::{Bootstrap, ConnectionContext, RemoteCluster, Security};
use plimsoll_systems::properties;

/// Connects to an existing cluster with the settings in the file at `path`, or else in plaintext.
///
/// # Errors
/// A usage error if the file is invalid, or the reason that the cluster cannot be reached.
pub fn connect(bootstrap: &Bootstrap, path: Option<&Path>) -> anyhow::Result<RemoteCluster> {
    let plaintext = || Security::from_properties(Default::default());
    let context = ConnectionContext {
        security: path.map_or_else(plaintext, load).map_err(UsageError)?,
        ..ConnectionContext::default()
    };
    Ok(RemoteCluster::connect(bootstrap, context)?)
}

/// Reads the file, and loads the stores and credentials that it names.
pub(crate) fn load(path: &Path) -> Result<Security, String> {
    properties::read(path)
        .and_then(|text| properties::parse(&text))
        .and_then(|entries| Security::from_properties(entries.into_iter().collect()))
        .map_err(|reason| format!("--command-config {}: {reason}", path.display()))
}
