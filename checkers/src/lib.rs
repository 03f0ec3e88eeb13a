//! Checkers for the histories of replicated logs, key-value stores and concurrent objects.
//!
//! A [`Checker`] turns a [`History`](history::History) into a verdict. For a log, [`check()`] finds
//! the anomalies and [`evaluate`] compares them with the [`guarantees`] of the configuration.
//! [`stores`] checks key-value stores, and [`models`] checks objects such as registers and queues.
//! [`pipeline`] checks applications, consumer groups and transactions, and [`mirror`] the copy of a
//! topic in another cluster.
//!
//! The crate uses no I/O, clocks, threads or randomness, so the same history and guarantees always
//! give the same verdict.
//!
//! # Terms
//! - *Settle limit*: the time that a cluster has to recover after all faults are healed.
//! - *Barrier*: a record that the harness then appends to each partition to mark the end of the
//!   test.
//! - *Final read*: a read of one replica from its log start offset up to the barrier. The result is
//!   that replica's *final log*.

mod anomalies;
mod attribution;
mod causes;
mod changing_topics;
mod check;
mod check_result;
mod checker;
mod choice;
mod consistency;
mod coverage;
pub mod diagnosis;
mod evaluated_finding;
mod exercised;
pub mod explanation;
mod exposure;
mod facts;
mod fault_description;
mod finding;
pub mod formats;
pub mod guarantees;
pub mod history;
mod level;
mod measures;
pub mod mirror;
pub mod models;
pub mod other_topics;
pub mod pipeline;
mod rulings;
mod run_status;
pub mod search;
mod statistics;
mod stored;
pub mod stores;
pub mod stream;
mod totals;
mod validity;
mod verdict;
mod watch;

pub use anomalies::anomaly_names;
pub use attribution::{Attribution, Component, Mechanism, Provenance};
pub use causes::{Cause, CauseKind, FORCE_ELECTION, LossEvidence, Permission, Trace, and_list};
pub use check::{check, check_full};
pub use check_result::Findings;
pub use checker::{
    AnyVerdict, CheckError, Checker, KeyValueChecker, LogChecker, ModelChecker, check_all,
};
pub use consistency::Consistency;
pub use coverage::{Conclusion, Coverage, Gap};
pub use evaluated_finding::EvaluatedFinding;
pub use exposure::Exposure;
pub use facts::faults::{FAULT_MARGIN_NS, FaultWindow};
pub use fault_description::{DataLoss, FaultDescription, FaultEffect};
pub use finding::Finding;
pub use measures::{
    Availability, Downtime, FaultWindowMeasures, Lag, Latency, LocationAvailability, LostRecord,
    LostSite, Measures, RemovedRecords, SideAvailability, SiteMeasures, SiteWrites, realtime_lag,
};
pub use models::Anomaly;
pub use run_status::missing_features;
pub use statistics::{quantile, with_separators};
pub use stored::{Stored, StoredFinding, StoredVerdict};
pub use totals::Totals;
pub use validity::Validity;
pub use verdict::{AnomalySummary, Detail, LogDetail, Verdict, evaluate};
