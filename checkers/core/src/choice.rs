//! Enums whose variants are selected by name in options, configuration files and histories.

use strum::VariantNames;
use thiserror::Error;

/// A name that is not among an enum's [`VariantNames`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("expected one of {}", .names.join(", "))]
pub struct UnknownChoice {
    names: &'static [&'static str],
}

impl UnknownChoice {
    /// Returns the error for the enum `T`. Pass it to strum as `parse_err_fn`.
    pub fn of<T: VariantNames>(_name: &str) -> Self {
        Self { names: T::VARIANTS }
    }
}

/// The parsers of options report their errors as text.
impl From<UnknownChoice> for String {
    fn from(error: UnknownChoice) -> Self {
        error.to_string()
    }
}
