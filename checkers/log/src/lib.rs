//! Checks the history of a replicated log, such as a Kafka topic.
//!
//! Every record that the harness sends has a unique value, and the broker says at which offset it stored the
//! record. The checker therefore never has to search for an order of the operations. It compares what producers
//! were told, what consumers read, and what the replicas hold at the end.
//!
//! Three terms describe that end:
//!
//! - The *settle limit* is the time that a cluster has to recover after all faults are healed.
//! - The *barrier* is a record that the harness then appends to each partition, to mark the end of the test.
//! - A *final read* reads one replica from its log start offset up to the barrier. The result is that replica's
//!   *final log*.
//!
//! # An example
//! ```text
//! send 1   ok at offset 0, from n1
//! send 17  ok at offset 1, from n1
//! send 18  ok at offset 1, from n2
//! send 19  info: the request timed out
//! barrier  ok at offset 2
//!
//! final log of each replica:  0: 1,  1: 18,  2: barrier
//! ```
//!
//! [`check()`] finds the anomalies, without regard to the settings. Record 17 was acknowledged and is in no final
//! log, which is a `lost-write`. Offset 1 was given to two records, which is `inconsistent-offsets`. Record 19 is
//! missing too, but that is no anomaly, because a send that timed out may or may not have been stored.
//!
//! [`evaluate`] then compares each finding with the guarantees of the configuration. With `acks=all`, clean
//! elections and intact disks, the loss is a violation. With `acks=1` it is permitted, provided that the
//! timeline shows a change of leader that explains it. The reused offset only follows from the loss, so it is
//! not reported as a second violation. `anomalies/lost_write.rs` follows such a record through every step, and
//! is the file to read first.
//!
//! # Two checkers
//! Most histories have no anomaly, and a long one does not fit in memory. The [`stream`] checker therefore reads
//! a history once and keeps little of it. It decides only whether anything may be wrong. If so, [`check_full`]
//! indexes the whole history, and produces the findings with their evidence.
//!
//! # The modules
//! | Module | Job |
//! |---|---|
//! | [`stream`] | The fast path: one pass that decides whether a full check is needed |
//! | `facts` | Indexes the sends, reads and final logs of each partition |
//! | [`anomalies`] | Finds each anomaly, one per file |
//! | `causes` | Finds the cause of each finding, and decides whether it is permitted |
//! | `measures`, `consistency` | Count records, downtime and latency, and find the consistency level |
//! | `fault_requests` | Says whether the user's own clients sent anything that a fault could affect |
//! | `verdict` | Puts these together |
//! | [`watch`], [`mirror`] | Check the other topics of a live cluster, and the copy of a topic |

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
