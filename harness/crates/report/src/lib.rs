//! Reports for people and for CI systems.
//!
//! [`RunReport`] turns the history and verdict of any workload into a [`document::Document`], and
//! [`render`] converts documents to each output format. A report only presents a verdict and never
//! changes it, so a stored history can be reported again at any time.
//!
//! Other reports can use the same model:
//!
//! ```
//! use plimsoll_report::document::{Document, Headline, Section, Table};
//! use plimsoll_report::{Outcome, render, row};
//!
//! let mut table = Table::new(&["acks", "lost"]).align_right(1..);
//! table.push(row!["all", "0"]);
//! let mut document = Document::new(Headline::new(Outcome::Passed, "No run lost a record."));
//! document.sections.push(Section::new("Runs", vec![table.into()]));
//! assert!(render::markdown(&document).contains("| all | 0 |"));
//! ```

pub mod comparison;
pub mod document;
pub mod environment;
mod events;
pub mod figures;
pub mod index;
pub mod input_cause;
pub mod links;
mod losses;
mod meta;
mod outcome;
pub mod render;
mod run;
mod scenario;
pub mod setting_labels;
pub mod sites;
pub mod soak_chart;
mod stalls;
mod summary;
mod tested_system;
#[cfg(test)]
mod tests;
mod timeline;
mod timers;
mod witness;

pub use losses::{LOSS_REPORT, TO_FIRST_ACK, event_sequence, unmeasured_by_stream};
pub use meta::RunMeta;
pub use outcome::{Effect, Outcome};
pub use run::{RunReport, WriteError, decide_outcome};
pub use stalls::Stalls;
pub use summary::RunSummary;
pub use tested_system::TestedSystem;
pub use timers::ChangedTimers;
