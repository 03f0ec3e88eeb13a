//! Connects the bundled workloads to real nodes, and to the processes of client libraries.

mod changing_topics;
mod http_store;
mod key_value_client;
mod log_transport;
mod producers;
mod registers;
mod tcp_store;

pub use changing_topics::ChangingTopics;
pub use key_value_client::KeyValueClient;
pub use log_transport::LogTransport;
pub(crate) use producers::LibraryChild;
pub use producers::{LibraryPlan, PinnedProducer};
pub use registers::RegisterConnection;
