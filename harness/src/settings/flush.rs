//! `--flush`: when a broker makes its log durable.

use clap::ValueEnum;

/// When a broker makes its log durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FlushPolicy {
    Never,
    Batch,
}

impl FlushPolicy {
    /// The policy for a value of `flush.messages`. Only 1 syncs every record before it is acknowledged.
    pub fn of_interval(messages: &str) -> FlushPolicy {
        if messages == "1" {
            FlushPolicy::Batch
        } else {
            FlushPolicy::Never
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            FlushPolicy::Never => "never",
            FlushPolicy::Batch => "batch",
        }
    }
}
