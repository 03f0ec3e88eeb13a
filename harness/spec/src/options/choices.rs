//! Option values that are one of a few names.

use plimsoll_engine::choice_enum;

choice_enum! {
    /// The producer's `acks` setting.
    Acks {
        /// Do not wait for a response.
        None = "0",
        /// Wait for the leader to append the record.
        Leader = "1",
        /// Wait for all in-sync replicas.
        All = "all",
    }
}

impl Acks {
    /// Parses a name, accepting `-1` for `all` as Kafka does.
    ///
    /// # Errors
    /// If the name is unknown.
    pub fn parse_with_alias(text: &str) -> Result<Acks, String> {
        match text {
            "-1" => Ok(Acks::All),
            _ => text.parse(),
        }
    }

    /// Returns the value used in a Produce request.
    pub fn wire(self) -> i16 {
        match self {
            Acks::None => 0,
            Acks::Leader => 1,
            Acks::All => -1,
        }
    }
}

choice_enum! {
    /// A broker's policy for syncing its log to disk.
    FlushPolicy {
        /// Leave it to the operating system.
        Never = "never",
        /// Sync each batch before acknowledging it.
        Batch = "batch",
    }
}

impl FlushPolicy {
    /// Returns the value of Kafka's `flush.messages`.
    pub fn interval(self) -> &'static str {
        match self {
            FlushPolicy::Batch => "1",
            FlushPolicy::Never => "9223372036854775807",
        }
    }

    /// Returns the policy for a value of `flush.messages`. Only 1 syncs every acknowledged record.
    pub fn from_interval(messages: &str) -> FlushPolicy {
        match messages {
            "1" => FlushPolicy::Batch,
            _ => FlushPolicy::Never,
        }
    }
}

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
