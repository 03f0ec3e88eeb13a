//! The errors of parsing the steps of a scenario.

use plimsoll_engine::duration::DurationError;
use thiserror::Error;

/// Why a table is not a valid step.
#[derive(Debug, Error)]
pub enum StepError {
    /// One step of a list is invalid.
    #[error("step {number}: {reason}")]
    InStep {
        /// Its number, such as `3`, or `3.1` inside a loop.
        number: String,
        /// What is wrong with it.
        reason: Box<StepError>,
    },
    /// The step has this key, which it does not use.
    #[error("this step does not take `{0}`")]
    UnusedKey(String),
    /// A required key is missing.
    #[error("{subject} needs a `{key}`")]
    MissingKey {
        /// What requires it, such as `a packet fault`.
        subject: &'static str,
        /// The key.
        key: &'static str,
    },
    /// A key belongs to other kinds of fault.
    #[error("`{key}` applies only to {kinds} faults")]
    MisplacedKey {
        /// The key.
        key: &'static str,
        /// The faults that take it, such as `request`.
        kinds: &'static str,
    },
    /// The value of a key has the wrong form.
    #[error("`{key}` must be {expected}")]
    WrongValue {
        /// The key.
        key: String,
        /// A description of its values.
        expected: String,
    },
    /// The step gives this name to a fault or a node, but it already has a meaning.
    #[error("the name \"{0}\" is reserved")]
    ReservedName(String),
    /// A duration is invalid.
    #[error(transparent)]
    Duration(#[from] DurationError),
    /// The step breaks another rule, which this message states.
    #[error("{0}")]
    Invalid(String),
}

impl StepError {
    pub(super) fn missing_key(subject: &'static str, key: &'static str) -> Self {
        Self::MissingKey { subject, key }
    }

    pub(super) fn wrong_value(key: &str, expected: impl Into<String>) -> Self {
        Self::WrongValue {
            key: key.to_owned(),
            expected: expected.into(),
        }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self::Invalid(message.into())
    }
}
