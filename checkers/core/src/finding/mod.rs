//! What a checker reports: one [`Finding`] type for every workload.
//!
//! A finding is one occurrence of an [`Anomaly`]. It says whether the settings permit it
//! ([`Permitted`]), what [caused](crate::cause) it, and which operations prove it.

mod anomaly;
mod occurrence;
mod permitted;

pub use anomaly::Anomaly;
pub use occurrence::{Details, Finding, LISTED_IN_JSON};
pub use permitted::{Decision, Permitted};
