//! The errors of parsing one option.

use plimsoll_checkers::choice::UnknownChoice;
use plimsoll_engine::duration::DurationError;
use plimsoll_engine::forward::ForwardsError;
use plimsoll_engine::system::SitesError;
use plimsoll_engine::usage::UsageError;
use thiserror::Error;

use super::mode::ModeError;

/// Why text is not a value of an option. The message does not name the option.
#[derive(Debug, Error)]
pub enum ValueError {
    /// It does not have the form that this describes.
    #[error("expected {0}")]
    Expected(String),
    /// It is not one of the option's few names.
    #[error(transparent)]
    Choice(#[from] UnknownChoice),
    /// It is not a duration.
    #[error(transparent)]
    Duration(#[from] DurationError),
    /// It is not a list of forwarded ports.
    #[error(transparent)]
    Forwards(#[from] ForwardsError),
    /// It is not a replication mode.
    #[error(transparent)]
    Mode(#[from] ModeError),
    /// It is not a number or a list of sites.
    #[error(transparent)]
    Sites(#[from] SitesError),
    /// The type of the value has refused it with this message.
    #[error("{0}")]
    Refused(String),
}

impl ValueError {
    pub(super) fn expected(form: impl Into<String>) -> Self {
        Self::Expected(form.into())
    }
}

impl From<String> for ValueError {
    fn from(message: String) -> Self {
        Self::Refused(message)
    }
}

/// Why a name and a value are not a [`Setting`](super::Setting).
#[derive(Debug, Error)]
pub enum SettingError {
    /// No option has the name.
    #[error("unknown option `{name}`{hint}")]
    UnknownOption {
        /// The name as it was written.
        name: String,
        /// Suggests the option that may be meant. It may be empty.
        hint: String,
    },
    /// The option cannot have the value.
    #[error("invalid value '{text}' for `{name}`: {reason}")]
    InvalidValue {
        /// The option's name.
        name: String,
        /// The value as it was written.
        text: String,
        /// What is wrong with it.
        reason: ValueError,
    },
    /// The option with this name is not a boolean, so it needs a value.
    #[error("`{0}` needs a value; write {0}=VALUE")]
    MissingValue(String),
}

impl From<SettingError> for UsageError {
    fn from(error: SettingError) -> Self {
        Self(error.to_string())
    }
}
