//! Exit codes: one for each class of outcome, so that scripts need not read.

use std::process::ExitCode;

use plimsoll_broker::server::BrokerError;
use plimsoll_checkers::Validity;

/// How the program ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Nothing that the settings forbid was seen.
    Valid,
    /// A violation was found.
    Violation,
    /// It could not be told.
    Unknown,
    /// The test bed failed; this says nothing about the system under test.
    TestBed,
    /// A soak missed a bug that it must catch: what it did not find says nothing.
    Blind,
    /// The command line is wrong.
    Usage,
}

impl Exit {
    /// The outcome of a run that was judged.
    pub fn of(validity: Validity) -> Exit {
        match validity {
            Validity::Valid => Exit::Valid,
            Validity::Invalid => Exit::Violation,
            Validity::Unknown => Exit::Unknown,
        }
    }

    /// The outcome of a whole that lacks a part: what was found stands, but nothing shows that the rest
    /// is valid.
    pub fn of_parts(self, lacks: &[String]) -> Exit {
        self.unless_interrupted(!lacks.is_empty())
    }

    /// A series of runs that was cut short has not passed. What it found still stands.
    pub fn unless_interrupted(self, interrupted: bool) -> Exit {
        match self {
            Exit::Valid if interrupted => Exit::Unknown,
            found => found,
        }
    }

    /// Returns the `valid` field of a summary that ends with this exit code.
    pub fn validity(self) -> Validity {
        match self {
            Exit::Valid => Validity::Valid,
            Exit::Violation => Validity::Invalid,
            _ => Validity::Unknown,
        }
    }

    /// The outcome of a run that was a process of its own.
    pub fn of_code(code: i32) -> Option<Exit> {
        let known = [
            Exit::Valid,
            Exit::Violation,
            Exit::Unknown,
            Exit::TestBed,
            Exit::Usage,
        ];
        let mut known = known.into_iter();
        known.find(|exit| i32::from(exit.code()) == code)
    }

    pub fn code(self) -> u8 {
        match self {
            Exit::Valid => 0,
            Exit::Violation => 1,
            Exit::Unknown => 2,
            Exit::TestBed => 3,
            Exit::Blind => 4,
            Exit::Usage => 64,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

/// Says what went wrong, and gives the class that it belongs to: the command
/// line's, or the test bed's. Help and version are no errors.
pub fn explain(error: &anyhow::Error) -> Exit {
    if let Some(usage) = error.downcast_ref::<clap::Error>() {
        if usage.use_stderr() {
            // It quotes what was written in a scenario or a suite too.
            say!("{}", usage.render().to_string().trim_end());
            return Exit::Usage;
        }
        // A closed pipe is no reason for another code.
        let _ = usage.print();
        return Exit::Valid;
    }
    say!("plimsoll: {}", sentence(error));
    match error.downcast_ref::<BrokerError>() {
        Some(BrokerError::Usage(_)) => Exit::Usage,
        _ if is_interruption(error) => Exit::Unknown,
        _ => Exit::TestBed,
    }
}

/// A signal ended the run while the cluster was starting.
#[derive(Debug, thiserror::Error)]
#[error("interrupted before the workload started, so nothing was tested")]
pub struct Interrupted;

/// Whether `error` was caused by [`Interrupted`].
pub fn is_interruption(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.is::<Interrupted>())
}

/// The error and its causes; errors that name their cause themselves do not have it twice.
pub fn sentence(error: &anyhow::Error) -> String {
    let mut causes = error.chain().map(ToString::to_string);
    let first = causes.next().unwrap_or_default();
    causes.fold(first, |said, cause| match said.ends_with(&cause) {
        true => said,
        false => format!("{said}: {cause}"),
    })
}

#[cfg(test)]
mod tests {
    use super::{BrokerError, Exit, sentence};

    #[test]
    fn a_cause_is_told_once() {
        let source = std::io::Error::other("nobody is there");
        let listen = BrokerError::Listen {
            plane: "clients",
            addr: "127.0.0.1:1".to_owned(),
            source,
        };
        let error = anyhow::Error::new(listen).context("starting the broker");
        assert_eq!(
            sentence(&error),
            "starting the broker: cannot listen on 127.0.0.1:1 for clients: nobody is there"
        );
    }

    #[test]
    fn every_class_of_outcome_has_its_own_code() {
        let all = [
            Exit::Valid,
            Exit::Violation,
            Exit::Unknown,
            Exit::TestBed,
            Exit::Blind,
            Exit::Usage,
        ];
        assert_eq!(all.map(Exit::code), [0, 1, 2, 3, 4, 64]);
    }
}
