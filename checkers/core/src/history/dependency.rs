//! How an application uses a service that it reaches through the harness.

use serde::{Deserialize, Serialize};

/// What a run without faults showed about one dependency. It decides which faults can hit it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DependencyUse {
    /// The dependency, as in [`AppSettings::dependencies`](super::pipeline::AppSettings::dependencies).
    pub name: String,
    /// When the instances sent it requests.
    pub usage: Usage,
    /// Whether one of them was HTTP/1 without TLS, so that a fault can respond in place of the service.
    pub is_http: bool,
}

/// When an application sends requests to a dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Usage {
    /// It sent none.
    #[default]
    Never,
    /// Only at its start or for its first inputs, as when it caches a schema.
    AtStart,
    /// Also for its last inputs.
    Steady,
}
