//! Explains each loss by an observed event, and decides whether that event permits it.
//!
//! The [guarantees](crate::guarantees) say which anomalies the settings can permit. A finding that
//! depends on a failure is permitted only if the history also shows that failure, at the right time
//! and on the right replicas. `docs/reference/guarantees.md` has the rule as a table, with sources.
//!
//! `record` finds the terms in which a record can have been lost. `election` decides whether one
//! election of an ISR protocol can have lost it, and `quorum` does the same for a quorum protocol.
//!
//! Polling can miss an event. A finding is undecided if an event that would permit it may have gone unobserved:
//!
//! - The new leader may have left the ISR between two polls, and unclean elections are enabled.
//! - The new leader may have joined the ISR between two polls, because an `acks=all` write succeeded after the ISR
//!   was last seen below `min.insync.replicas`. This matters only if unclean elections are enabled, or if that
//!   replica had lost its copy.
//! - A leader came and went between two polls. If unclean elections were enabled or a replica had lost its copy,
//!   that leader may have been allowed to lack the record.
//! - With Raft, faults hit a majority of the replicas one after another, and it is not known whether the first had
//!   caught up in between.
//! - With Raft, replicas differ after a majority has lost data. Raft assumes that this never happens.

mod acknowledged;
mod election;
mod event;
mod missing_record;
mod quorum;
mod record;

pub use event::LossCause;
pub use missing_record::{MissingRecord, OffsetState};
pub use quorum::Quorum;
