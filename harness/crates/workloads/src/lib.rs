//! The bundled workloads: what the clients do during a run, so that a checker can tell afterward what went wrong.
//!
//! A workload is designed for its checker. The [`log`] workload, for example, appends a unique number with
//! each send, so a number that is read identifies its send. After the faults, it appends a *barrier* to each
//! partition, and reads every replica up to that barrier:
//!
//! ```text
//! send 7 to log-0    ok, at offset 3
//! send 8 to log-0    info: it timed out, so it may or may not be in the log
//! send the barrier   ok, at offset 4
//! final read of n2   ... 8 at offset 3, the barrier at offset 4
//! ```
//!
//! Because the read reached the barrier, record 7 is not merely late. It is lost. Record 8 may be there or
//! not, and neither is an anomaly. That is why an operation is `fail` only if it was definitely not applied.
//!
//! | Module | Tests |
//! |---|---|
//! | [`log`] | A replicated log. Read it first |
//! | [`mirror`] | The copy of a log in a second cluster |
//! | [`group`], [`txn`] | A client library's consumer groups and transactions |
//! | [`app`] | The user's application, by its inputs and outputs. It is a [`pipeline`] |
//! | [`external`] | The user's own clients under `plimsoll up`. It only records what the proxy sees |
//! | [`key_value`] | Registers, sets and counters |
//! | [`generated`] | Operations that the user's Rust code generates |
//!
//! [`log`], [`mirror`] and [`key_value`] are state machines, and [`clients`] encodes the requests to stores and
//! client libraries. None of them performs I/O. [`transport`] connects them to real nodes, and [`simulated`] to
//! the simulator. Other crates ask a workload's [`WorkloadProperties`] what it can do, and not for its name.

pub mod app;
mod choice;
pub mod clients;
pub mod external;
pub mod generated;
pub mod group;
pub mod key_value;
pub mod log;
pub mod member;
pub mod mirror;

mod pacing;
pub mod pipeline;

pub mod simulated;
pub mod transport;
pub mod txn;

pub use choice::{ClientRoles, ClusterReuse, PipelineKind, WorkloadChoice, WorkloadProperties};
pub use key_value::DataType;
