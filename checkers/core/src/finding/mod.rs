//! What a checker reports: one [`Finding`] type for every workload.
//!
//! A finding is one occurrence of an [`Anomaly`]. It says whether the settings permit it
//! ([`Permitted`]), what [caused](crate::cause) it, which operations prove it, and what fixes it
//! ([`Recommendation`]).

mod anomaly;
mod occurrence;
mod permitted;
mod recommendation;

pub use anomaly::{Anomaly, Effect, Family, Property};
pub use occurrence::{Details, Finding, LISTED_IN_JSON, serialize_first};
pub use permitted::{Decision, Permitted};
pub use recommendation::Recommendation;
