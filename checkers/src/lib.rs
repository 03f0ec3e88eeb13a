//! Checkers for the histories of replicated logs, key-value stores and concurrent objects.
//!
//! A [`Checker`] turns a [`History`](history::History) into a verdict. This crate has that trait and
//! chooses among the built-in checkers. It re-exports the crates that do the work:
//!
//! | Directory | Checks | Here |
//! |---|---|---|
//! | `core` | Nothing. It has what all checkers share | [`history`], [`timeline`], [`Finding`], [`cause`], [`Verdict`] |
//! | `log` | Lost, duplicated and reordered records; downtime; watched topics; mirrors | [`check()`], [`evaluate`], [`stream`], [`mirror`] |
//! | `linearizability` | Registers, queues, sets, counters and other objects | [`models`], [`search`] |
//! | `key-value` | The registers, sets and counters of a replicated store | [`key_value`] |
//! | `clients` | Consumer groups, transactions, applications and client libraries | [`clients`] |
//!
//! None of them uses I/O, clocks, threads or randomness, so the same history and guarantees always
//! give the same verdict.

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
pub use plimsoll_checkers_core::coverage::{Conclusion, Coverage, NotTested, missing_features};
pub use plimsoll_checkers_core::finding::{Anomaly, Decision, Finding, Permitted, Recommendation};
pub use plimsoll_checkers_core::history::{DataLoss, FaultAction, FaultDescription, FaultEffect};
pub use plimsoll_checkers_core::measures::{Latency, MIN_OUTAGE_NS, PartitionOutages, Spans};
pub use plimsoll_checkers_core::statistics::{and_list, quantile, with_separators};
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
