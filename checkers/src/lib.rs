//! Decides whether a recorded run was correct.
//!
//! A run leaves a [`History`](history::History): everything that its clients did, and everything that the
//! harness observed. A [`Checker`] turns that into a verdict, which is valid, invalid or unknown. Checkers are
//! pure. They use no I/O, clocks, threads or randomness, so a stored run gets the same verdict on any machine.
//!
//! This crate has that trait, its built-in implementations, and [`check_all`], which every run goes through.
//!
//! # An example
//! A producer uses a client library, and is told that record 7 was stored. The record is missing at the end.
//! [`check_all`] takes these steps:
//!
//! 1. It builds one [`Timeline`] of the history, which all checkers share.
//! 2. It runs each checker of the workload. Here that is the [`LogChecker`], which reports a [`Finding`] with the
//!    anomaly `lost-write`. The settings do not permit the loss, so the verdict is invalid. The operations
//!    alone do not show whether a broker lost the record, or the library only claimed that it was stored.
//! 3. It merges the verdicts into one [`AnyVerdict`]. One invalid verdict makes the result invalid. Otherwise
//!    anything that was not tested makes it unknown, such as a history that ends early.
//! 4. It compares each violation with the requests that the proxy saw. If no Produce response acknowledged
//!    record 7, the library becomes the responsible [`Component`]. This step never changes whether a run is valid.
//!
//! # Where the work is done
//! This crate re-exports five others, and each opens with an essay of its own.
//!
//! | Directory | Checks | Here |
//! |---|---|---|
//! | `core` | Nothing. It has what all checkers share | [`history`], [`timeline`], [`Finding`], [`cause`], [`Verdict`] |
//! | `log` | Lost, duplicated and reordered records; downtime; watched topics; mirrors | [`check()`], [`evaluate`], [`stream`], [`mirror`] |
//! | `linearizability` | Registers, queues, sets, counters and other objects | [`models`], [`search`] |
//! | `key-value` | The registers, sets and counters of a replicated store | [`key_value`] |
//! | `clients` | Consumer groups, transactions, applications and client libraries | [`clients`] |
//!
//! Read `checker.rs` first. The documentation of [`Checker`] shows how to write one of your own.

mod any_verdict;
mod checker;
#[cfg(test)]
mod tests;

pub use any_verdict::AnyVerdict;
pub use checker::{
    CheckError, Checker, KeyValueChecker, LogChecker, MirrorChecker, ModelChecker, PipelineChecker,
    check_all, workload_checker,
};
pub use plimsoll_checkers_clients as clients;
pub use plimsoll_checkers_core::cause::{Cause, CauseKind, CauseSummary, Component, LossCause};
pub use plimsoll_checkers_core::coverage::{
    Conclusion, Coverage, NotTested, Reason, failed_restart, missing_features,
};
pub use plimsoll_checkers_core::finding::{
    Anomaly, Decision, Effect, Family, Finding, Permitted, Property, Recommendation,
};
pub use plimsoll_checkers_core::history::{DataLoss, FaultAction, FaultDescription, FaultEffect};
pub use plimsoll_checkers_core::measures::{Latency, MIN_OUTAGE_NS, PartitionOutages, Spans};
pub use plimsoll_checkers_core::statistics::{and_list, quantile, shell_quote, with_separators};
pub use plimsoll_checkers_core::timeline::{FAULT_MARGIN_NS, FaultWindow, Timeline};
pub use plimsoll_checkers_core::verdict::{
    AnomalySummary, Counts, StoredVerdict, Totals, Validity, Verdict,
};
pub use plimsoll_checkers_core::{cause, choice, formats, guarantees, history, timeline};
pub use plimsoll_checkers_key_value as key_value;
pub use plimsoll_checkers_log::anomalies::by_severity as log_anomalies;
pub use plimsoll_checkers_log::watch::other_topics;
pub use plimsoll_checkers_log::{
    Availability, Consistency, Downtime, FaultRequests, FaultWindowMeasures, Findings, Lag,
    LocationAvailability, LogDetail, LogVerdict, LostRecord, LostSite, Measures, RecordsAtRisk,
    RemovedRecords, SideAvailability, SiteMeasures, SiteWrites, check, check_full, evaluate,
    mirror, missing_send_times, realtime_lag, stream,
};
pub use plimsoll_linearizability::{models, search};
