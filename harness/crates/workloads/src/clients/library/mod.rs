//! The exec protocol, through which the harness drives third-party Kafka client libraries.
//!
//! An adapter is a small program that translates JSON lines on stdio into calls of one library
//! (docs/reference/clients.md). It is a separate process, so it can be killed, paused and isolated.

mod adapter;
mod error;
mod handshake;
mod lines;
mod messages;
mod protocol;
#[cfg(test)]
mod tests;

pub use adapter::{Adapter, Ticket};
pub use error::{AdapterError, ErrorKind};
pub use handshake::{Feature, Hello, PROTOCOL, Ready};
pub(crate) use lines::Lines;
pub use lines::adapter_failure;
pub use messages::{ConsumedRecord, NewRecord, PartitionOffset, Rebalance, RebalanceKind};
pub use protocol::{ProducerMessage, SendLine, parse_line};
