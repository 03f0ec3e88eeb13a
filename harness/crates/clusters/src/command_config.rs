//! `--command-config`: the security settings in a `client.properties` file of Kafka's own tools.

use std::collections::BTreeMap;
use std::path::Path;

use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::{Bootstrap, ConnectionContext, RemoteCluster, Security};
use plimsoll_systems::properties;

/// Connects to an existing cluster with the settings in the file at `path`, or else in plaintext.
///
/// # Errors
/// A usage error if the file is invalid, or the reason that the cluster cannot be reached.
pub fn connect(bootstrap: &Bootstrap, path: Option<&Path>) -> anyhow::Result<RemoteCluster> {
    let security = match path {
        Some(path) => load(path)?,
        None => Security::from_properties(BTreeMap::new())?,
    };
    let context = ConnectionContext {
        security,
        ..ConnectionContext::default()
    };
    Ok(RemoteCluster::connect(bootstrap, context)?)
}

/// Reads the file, and loads the stores and credentials that it names.
pub(crate) fn load(path: &Path) -> Result<Security, UsageError> {
    let invalid =
        |reason: String| UsageError(format!("--command-config {}: {reason}", path.display()));
    let text = properties::read(path).map_err(invalid)?;
    let entries = properties::parse(&text).map_err(invalid)?;
    Security::from_properties(entries.into_iter().collect())
        .map_err(|error| invalid(error.to_string()))
}
