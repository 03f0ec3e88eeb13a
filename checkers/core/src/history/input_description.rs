//! Describes inputs that are not records of a topic, so that findings can name them.

use serde::{Deserialize, Serialize};

/// How findings describe inputs that are not records of a topic, such as HTTP requests. The offset
/// of such an input counts the accepted inputs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InputDescription {
    /// What one input is, as a lowercase noun whose plural adds an `s`.
    pub unit: String,
    /// A sentence that says how the application accepted inputs that it then lost.
    pub acceptance: String,
    /// Whether a store accepted the inputs, from which the application reads them later.
    #[serde(default)]
    pub is_stored_first: bool,
}

impl InputDescription {
    /// Describes HTTP requests.
    pub fn http() -> Self {
        Self {
            unit: "request".to_owned(),
            acceptance: "The application responded to these requests with 2xx.".to_owned(),
            is_stored_first: false,
        }
    }
}
