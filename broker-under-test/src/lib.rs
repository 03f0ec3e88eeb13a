//! The broker under test: a replicated log that implements the Kafka wire protocol.
//!
//! It is a test subject and not a product. It lets plimsoll run on a machine without Java, and it has
//! deliberate bugs that can be switched on, with which we test that the checkers find them.
//!
//! All of its logic is in the [`core`], a state machine without I/O. A node takes one input with the current
//! time, and returns what should happen. A write with `acks=all` takes several such steps:
//!
//! | Input of the leader | What the leader does |
//! |---|---|
//! | A producer sends record 7 | Appends it at offset 3, and does not respond yet |
//! | A follower fetches from offset 3 | Responds with the record |
//! | The last in-sync follower fetches from offset 4, which shows that it has the record | Moves the high watermark to 4, and responds to the producer |
//!
//! Two programs drive that core. [`server`] runs it as a process, with sockets and on-disk storage.
//! [`simulation`] runs a whole cluster of cores in virtual time, where a seed replays exactly. A bug that the
//! simulation finds is therefore a bug of the same code that the server runs.
//!
//! Start with `Node::step` in `core/node/mod.rs`. The other modules support it:
//!
//! - [`record`] is the record batch format.
//! - [`kafka`] converts between the wire protocol and the core's messages.
//! - [`compaction`] removes superseded records from a log.
//! - [`small_file`] reads configuration files with a size limit.

pub mod compaction;
pub mod core;
pub mod kafka;
pub mod record;
pub mod server;
pub mod simulation;
pub mod small_file;
mod storage;

pub use storage::StorageError;
