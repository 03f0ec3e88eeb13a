//! Checks the history of a replicated log, such as a Kafka topic.
//!
//! [`check()`] finds the anomalies, and [`evaluate`] compares them with the guarantees of the
//! configuration. The modules follow that order:
//!
//! | Module | Job |
//! |---|---|
//! | [`stream`] | The fast path: one pass that decides whether a full check is needed |
//! | `facts` | Indexes the sends, reads and final logs of each partition |
//! | [`anomalies`] | Finds each anomaly, one per file. A lost record is in `lost_write.rs` |
//! | `causes` | Finds the cause of each finding, and decides whether it is permitted |
//! | `measures`, `consistency` | Count records, downtime and latency, and find the consistency level |
//! | `fault_requests` | Says whether the user's own clients sent anything that a fault could affect |
//! | `verdict` | Puts these together |
//! | [`watch`], [`mirror`] | Check the other topics of a live cluster, and the copy of a topic |
//!
//! # Terms
//! - *Settle limit*: the time that a cluster has to recover after all faults are healed.
//! - *Barrier*: a record that the harness then appends to each partition to mark the end of the
//!   test.
//! - *Final read*: a read of one replica from its log start offset up to the barrier. The result is
//!   that replica's *final log*.

pub mod anomalies;
mod causes;
mod check;
mod check_result;
mod consistency;
mod facts;
mod fault_requests;
mod measures;
pub mod mirror;
pub mod stream;
mod verdict;
pub mod watch;

pub use check::{check, check_full, check_transactions, check_with_timeline};
pub use check_result::Findings;
pub use consistency::Consistency;
pub use fault_requests::FaultRequests;
pub use measures::{
    Availability, Downtime, FaultWindowMeasures, Lag, LocationAvailability, LostRecord, LostSite,
    Measures, RecordsAtRisk, RemovedRecords, SideAvailability, SiteMeasures, SiteWrites,
    missing_send_times, realtime_lag,
};
pub use verdict::{LogDetail, LogVerdict, evaluate};
