//! Where an application's records have their ids, and how they are encoded.

use serde::{Deserialize, Serialize};

/// What plimsoll has found out about the records of an application, besides what its options say.
///
/// A run starts with the form that the control runs have, and records what it knows at its end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecordForm {
    /// The field of the user's own records that gets the id, as a JSON pointer.
    pub input_id: Option<String>,
    /// The fields that could get it, if those records have no placeholder. The most likely comes first.
    pub input_id_candidates: Vec<String>,
    /// One of the long numbers that those records have in `input_id`, if they have any. An id then replaces only
    /// the last digits.
    pub long_id: Option<String>,
    /// Where an output has its id, in the syntax of `--output-id`.
    pub output_id: Option<String>,
    /// Whether the run only searches for `output_id`.
    pub is_search: bool,
    /// The dependency that turned out to be a schema registry, as `HOST:PORT`.
    pub registry: Option<String>,
    /// Why a record of that registry could not be decoded.
    pub decoding_problem: Option<String>,
}
