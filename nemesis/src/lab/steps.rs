//! The steps of creating a lab, and their errors.
//!
//! Systems restrict namespaces in different ways, so each error names the step that failed.

use std::fmt;
use std::io;

use nix::errno::Errno;

use super::restriction::{Host, Restriction};

/// A step in creating a lab.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Connect the launcher and init.
    Pipe,
    /// Create the outer namespaces.
    Clone,
    /// Map the user to root in the user namespace.
    UidMap,
    /// Disable mount propagation.
    MountPrivate,
    /// Mount `/proc`.
    MountProc,
    /// Mount `/run`.
    MountRun,
    /// Drop the capability to set the clock.
    BoundingSet,
    /// Check for the capability to configure a network.
    NetAdmin,
    /// Execute init.
    Exec,
    /// Open an rtnetlink socket.
    Netlink,
    /// Create the namespaces of nodes and clients.
    Netns,
    /// Create the bridge.
    Bridge,
    /// Create the veth pairs.
    Veth,
    /// Start the user-space switch.
    Switch,
}

impl Step {
    /// All steps in execution order.
    pub const ALL: [Step; 14] = [
        Step::Pipe,
        Step::Clone,
        Step::UidMap,
        Step::BoundingSet,
        Step::NetAdmin,
        Step::MountPrivate,
        Step::MountProc,
        Step::MountRun,
        Step::Exec,
        Step::Netlink,
        Step::Netns,
        Step::Bridge,
        Step::Veth,
        Step::Switch,
    ];

    pub(crate) fn from_byte(byte: u8) -> Option<Step> {
        Step::ALL.into_iter().find(|step| *step as u8 == byte)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Step::Pipe => "create the pipes to the lab's init process",
            Step::Clone => "fork into new user, pid, mount and network namespaces",
            Step::UidMap => "write the user namespace's uid and gid maps",
            Step::BoundingSet => "drop CAP_SYS_TIME from the bounding set",
            Step::NetAdmin => "keep CAP_NET_ADMIN",
            Step::MountPrivate => "make mount propagation private",
            Step::MountProc => "mount /proc for the new pid namespace",
            Step::MountRun => "mount a tmpfs on /run",
            Step::Exec => "execute the lab's init process",
            Step::Netlink => "open an rtnetlink socket",
            Step::Netns => "create a network namespace for each node",
            Step::Bridge => "create the lab's bridge",
            Step::Veth => "connect each node with a veth pair",
            Step::Switch => "open packet sockets for the lab's switch",
        })
    }
}

/// A failure to create or use a lab.
#[derive(Debug, thiserror::Error)]
pub enum LabError {
    /// A setup step failed, typically because the system restricts namespaces.
    #[error("{}", describe(*step, error, *restriction))]
    Step {
        /// The step that failed.
        step: Step,
        /// The underlying error.
        error: io::Error,
        /// The cause, if it was observed.
        restriction: Option<Restriction>,
    },
    /// The lab was started or configured incorrectly.
    #[error("lab setup failed: {0}")]
    Environment(String),
    /// No namespace has this name.
    #[error("the lab has no network namespace named \"{0}\"")]
    UnknownNetns(String),
    /// A namespace could not be entered, or the operation in it failed.
    #[error("operation in a network namespace failed: {0}")]
    Enter(#[source] io::Error),
}

impl LabError {
    pub(crate) fn step(step: Step, error: io::Error) -> LabError {
        // A file that is not executable also fails with EACCES.
        let errno = if step == Step::Exec {
            None
        } else {
            error.raw_os_error()
        };
        let explain = |errno| Host::observe().explain(Errno::from_raw(errno), step == Step::Clone);
        LabError::Step {
            step,
            restriction: errno.and_then(explain),
            error,
        }
    }

    /// Returns the setup step that failed, if any.
    pub fn failed_step(&self) -> Option<Step> {
        match self {
            LabError::Step { step, .. } => Some(*step),
            _ => None,
        }
    }
}

/// Returns the one message that every command gives for a lab that cannot be created.
fn describe(step: Step, error: &io::Error, restriction: Option<Restriction>) -> String {
    let failure = format!("could not {step}: {error}");
    let cause = match restriction {
        Some(restriction) => format!(
            ", because {restriction} ({failure}). To permit them, {}",
            restriction.recommendation()
        ),
        None => format!(" ({failure})"),
    };
    format!(
        "Linux namespaces are not available{cause}. Process and request faults work without them"
    )
}
