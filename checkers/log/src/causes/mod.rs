//! Finds the cause of each finding of a log, and decides whether it is permitted.
//!
//! - `missing_record` and `evidence` say which records or sends a failure must have affected in order
//!   to explain a finding, and ask the [timeline](plimsoll_checkers_core::cause) for such a failure.
//! - `component` and `batches` name the responsible component. That never changes a verdict.
//! - `recommendation` chooses the fix.
//! - `decisions` applies these to all findings of a run.

mod batches;
mod component;
mod decisions;
mod evidence;
mod missing_record;
mod recommendation;

pub(crate) use component::{ComponentEvidence, lacks_volume};
pub(crate) use decisions::Decisions;
pub(crate) use evidence::LossEvidence;
pub(crate) use missing_record::missing_record;
