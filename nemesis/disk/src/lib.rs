//! A FUSE file system that injects power loss and storage faults under any process.
//!
//! The file system is mounted over a node's data directory and passes requests through to that
//! same directory. It keeps an undo log of everything that is not yet durable, and a power loss
//! applies that log. It loses only what ext4 or XFS may lose; `docs/design/storage-faults.md`
//! defines the model.
//!
//! For example, a broker appends record 1 to a segment, calls `fsync`, and appends record 2. Both
//! writes reach the real file at once, and reads see both. The `fsync` has dropped the undo entry of the
//! first write, so only the second still has one. A power loss can therefore cut the file back to
//! record 1, but never further. The undo log is in `model`, which is the place to start reading.
//!
//! Each mount has its own server process, whose main function is [`serve`]. A [`Disk`] controls
//! the server through its standard input and output, and never accesses the mount itself.

mod client;
mod erase;
mod error;
mod model;
mod protocol;
mod server;

pub use client::Disk;
pub use erase::erase;
pub use error::DiskError;
pub use protocol::{DiskConfig, DiskFault, FlippedBit, PowerLoss, Truncation};
pub use server::{check_support, serve};
