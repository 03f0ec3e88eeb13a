//! Parses the `index` and `time` fields of an operation.
//!
//! Jepsen writes -1 for an unknown value. Times are used only for measurements, so an invalid time
//! is treated as missing. An index identifies its operation, so an invalid index is an error.

use serde_json::Value as Json;
use thiserror::Error;

/// Converts floating-point times, which are in seconds.
const NS_PER_SECOND: f64 = 1e9;

/// The value of an `index` field that is not an index.
#[derive(Debug, Error)]
#[error("an op's index must be a non-negative integer, found {0}")]
pub(crate) struct InvalidIndex(Json);

/// Parses an index. Null and -1 mean that it is missing.
pub(super) fn index(value: &Json) -> Result<Option<u64>, InvalidIndex> {
    if let Some(index) = value.as_u64() {
        Ok(Some(index))
    } else if value.is_null() || value.as_i64() == Some(-1) {
        Ok(None)
    } else {
        Err(InvalidIndex(value.clone()))
    }
}

/// Parses a time and returns it in nanoseconds.
pub(super) fn time(value: &Json) -> Option<u64> {
    match value {
        Json::Number(number) if number.is_f64() => number.as_f64().and_then(seconds),
        other => other.as_u64(),
    }
}

fn seconds(seconds: f64) -> Option<u64> {
    // The cast saturates.
    (seconds >= 0.0).then_some((seconds * NS_PER_SECOND) as u64)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_fractional_time_is_in_seconds_and_a_negative_one_is_missing() {
        assert_eq!(time(&json!(1.5)), Some(1_500_000_000));
        assert_eq!(time(&json!(-1)), None);
    }
}
