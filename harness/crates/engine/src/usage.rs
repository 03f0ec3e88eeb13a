//! The error type for invalid options and input files.

use std::io;
use std::path::Path;

/// A mistake in the user's options or input files. The process exits with code 64.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(pub String);

/// Creates a [`UsageError`]. The message should say what is wrong and how to fix it.
pub fn usage_error(message: &str) -> UsageError {
    UsageError(message.to_owned())
}

/// Returns the error for an input file that is missing or unreadable, with what to do about it.
///
/// `role` says what the file is for, such as `--config`. It may be empty.
pub fn unreadable(role: &str, path: &Path, error: &io::Error) -> UsageError {
    let hint = match error.kind() {
        io::ErrorKind::NotFound if path.is_relative() => {
            "; check the path, which is relative to the working directory"
        }
        io::ErrorKind::NotFound => "; check the path",
        io::ErrorKind::PermissionDenied => "; change its permissions, or run as another user",
        _ => "",
    };
    let space = if role.is_empty() { "" } else { " " };
    let path = path.display();
    UsageError(format!("cannot read {role}{space}{path}: {error}{hint}"))
}

/// Marks a [`UsageError`] whose request is valid, but is not supported by this cluster.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Unsupported(pub String);

/// Returns an error that is both a [`UsageError`] and [`Unsupported`].
pub fn unsupported(message: impl Into<String>) -> anyhow::Error {
    let message = message.into();
    anyhow::Error::new(UsageError(message.clone())).context(Unsupported(message))
}

/// Marks an [`Unsupported`] request for something that cannot happen to the subject, such as a rack
/// outage without racks. Any other such request leaves something untested.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NotApplicable(pub String);

/// Returns an [`unsupported`] error that is also [`NotApplicable`].
pub fn not_applicable(message: impl Into<String>) -> anyhow::Error {
    let message = message.into();
    unsupported(message.clone()).context(NotApplicable(message))
}

/// Marks an error that particular kinds of fault or options have caused.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Culprits {
    /// Their names, such as `power`, `broker-config` or `client-config=linger.ms`.
    pub names: Vec<String>,
    message: String,
}

/// Adds [`Culprits`] to `error`, which keeps its message and its other types.
pub fn caused_by<'a>(
    names: impl IntoIterator<Item = &'a str>,
    error: impl Into<anyhow::Error>,
) -> anyhow::Error {
    let error = error.into();
    let names = names.into_iter().map(str::to_owned).collect();
    let message = error.to_string();
    error.context(Culprits { names, message })
}
