//! Process exit codes, one for each class of outcome.

use std::process::ExitCode;

use plimsoll_checkers::Validity;

/// The outcome of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// No guarantee was violated.
    Valid = 0,
    /// A violation was found.
    Violation = 1,
    /// The result is inconclusive.
    Unknown = 2,
    /// The harness failed, which says nothing about the system under test.
    HarnessFailure = 3,
    /// A soak missed a known bug, so its lack of findings cannot be trusted.
    MissedCanary = 4,
    /// The options or input files are invalid.
    Usage = 64,
}

impl Exit {
    /// Returns the outcome for a verdict.
    pub fn from_validity(validity: Validity) -> Exit {
        match validity {
            Validity::Valid => Exit::Valid,
            Validity::Invalid => Exit::Violation,
            Validity::Unknown => Exit::Unknown,
        }
    }

    /// Downgrades `Valid` to `Unknown` if the campaign was interrupted.
    pub fn unless_interrupted(self, interrupted: bool) -> Exit {
        match self {
            Exit::Valid if interrupted => Exit::Unknown,
            other => other,
        }
    }

    /// Returns the outcome of a child run, or `None` if a single run never exits with `code`.
    pub fn from_code(code: i32) -> Option<Exit> {
        let known = [
            Exit::Valid,
            Exit::Violation,
            Exit::Unknown,
            Exit::HarnessFailure,
            Exit::Usage,
        ];
        let mut known = known.into_iter();
        known.find(|exit| i32::from(exit.code()) == code)
    }

    /// Returns the numeric exit code.
    pub fn code(self) -> u8 {
        self as u8
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

/// A signal ended the run while the cluster was starting.
#[derive(Debug, thiserror::Error)]
#[error("interrupted before the workload started, so nothing was tested")]
pub struct Interrupted;

/// The context of an error that kept the nodes from starting.
#[derive(Debug, thiserror::Error)]
#[error("starting the nodes")]
pub struct StartFailure {
    /// The error with its causes.
    pub cause: String,
}

/// Returns whether `error` was caused by [`Interrupted`].
pub fn is_interruption(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.is::<Interrupted>())
}

/// Formats an error with its causes, omitting a cause that the message already ends with.
pub fn error_chain(error: &anyhow::Error) -> String {
    let mut causes = error.chain().map(ToString::to_string);
    let first = causes.next().unwrap_or_default();
    causes.fold(first, |message, cause| {
        if message.ends_with(&cause) {
            message
        } else {
            format!("{message}: {cause}")
        }
    })
}

#[cfg(test)]
mod tests {
    use super::{Exit, Interrupted, error_chain, is_interruption};

    #[test]
    fn a_cause_is_printed_once() {
        let error = anyhow::anyhow!("address in use")
            .context("cannot listen: address in use")
            .context("starting the broker");
        assert_eq!(
            error_chain(&error),
            "starting the broker: cannot listen: address in use"
        );
    }

    #[test]
    fn only_an_error_that_a_signal_caused_is_an_interruption() {
        let interrupted = anyhow::Error::new(Interrupted).context("starting the nodes");
        assert!(is_interruption(&interrupted));
        assert!(!is_interruption(&anyhow::anyhow!("address in use")));
    }

    #[test]
    fn exit_codes_are_stable() {
        let all = [
            Exit::Valid,
            Exit::Violation,
            Exit::Unknown,
            Exit::HarnessFailure,
            Exit::MissedCanary,
            Exit::Usage,
        ];
        assert_eq!(all.map(Exit::code), [0, 1, 2, 3, 4, 64]);
    }
}
