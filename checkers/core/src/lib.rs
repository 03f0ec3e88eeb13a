//! What all of plimsoll's checkers share, in the order in which data flows.
//!
//! | Module | Holds |
//! |---|---|
//! | [`history`], [`formats`] | Everything that a run observed, and the files that store it |
//! | [`timeline`] | The history, indexed: the faults, leaders and topics at any time |
//! | [`guarantees`] | The anomalies that a system's settings permit |
//! | [`finding`], [`cause`] | One occurrence of an anomaly, and how it came about |
//! | [`measures`] | Latency and downtime |
//! | [`coverage`] | What a run did not test, and the rule for a pass |
//! | [`verdict`] | The result of checking one history |
//!
//! The crate uses no I/O, clocks, threads or randomness.

pub mod cause;
pub mod choice;
pub mod coverage;
pub mod finding;
pub mod formats;
pub mod guarantees;
pub mod history;
pub mod measures;
pub mod precedence_graph;
pub mod statistics;
pub mod timeline;
pub mod verdict;
