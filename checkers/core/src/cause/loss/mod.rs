//! Explains each loss by an observed event, and decides whether that event permits it.
//!
//! The [guarantees](crate::guarantees) say which anomalies the settings can permit. A finding that
//! depends on a failure is permitted only if the history also shows that failure, at the right time
//! and on the right replicas. `docs/reference/guarantees.md` has the rule as a table, with sources.
//!
//! `record` finds the terms in which a record can have been lost. `election` decides whether one
//! election of an ISR protocol can have lost it, and `quorum` does the same for a quorum protocol.

mod acknowledged;
mod election;
mod event;
mod missing_record;
mod quorum;
mod record;

pub use event::LossCause;
pub use missing_record::{MissingRecord, OffsetState};
pub use quorum::Quorum;
