//! Option values that are one of a few names.

use plimsoll_checkers::choice_enum;

choice_enum! {
    /// How the nodes are separated from each other and from the host.
    Isolation {
        /// Rootless namespaces, which support network faults.
        Namespaces = "namespaces",
        /// Plain processes on loopback addresses.
        None = "none",
    }
}

choice_enum! {
    /// The output format of a command.
    Format {
        /// A summary on stderr.
        Human = "human",
        /// JSON on stdout.
        Json = "json",
    }
}
