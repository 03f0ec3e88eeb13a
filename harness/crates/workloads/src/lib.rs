//! The bundled workloads, and their clients other than the one for Kafka.
//!
//! [`log`], [`mirror`] and [`key_value`] are state machines, and [`clients`] encodes the requests to
//! stores and client libraries. None of them performs I/O. [`transport`] connects them to real nodes,
//! and [`simulated`] to the simulator.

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
