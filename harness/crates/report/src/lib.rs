//! Reports for people and for CI systems. They come last: a report presents a verdict and never changes it,
//! so a stored history can be reported again at any time.
//!
//! One result goes to a terminal, a page, a Markdown file and a JUnit file, and all must say the same. So it
//! is decided once, in these steps:
//!
//! ```text
//! history + verdict -> Outcome and Figures -> RunSummary -> Document -> text, HTML, Markdown, JUnit, CSV
//! ```
//!
//! Take a run with `acks=1`, in which an isolated leader acknowledged records until we healed the network.
//!
//! - [`decide_outcome`] makes it `loss, permitted`. An [`Outcome`] says what happened, and whether the settings
//!   permit it. It is the only vocabulary for a result, and campaigns combine the outcomes of their runs.
//! - [`figures`] finds that our healing ended the loss. The count of records thus describes our script, and
//!   the report gives the rate of loss instead.
//! - [`RunSummary`] has these answers without the evidence. Every command reads it, and stores it in its log.
//! - [`RunReport`] builds a [`Document`](document::Document), which opens with a headline: the outcome, the
//!   cause, the fix, its cost and the system. [`render`] converts a document to each format.
//!
//! Start with `summary.rs`, and then read `run/mod.rs`. Campaigns build their own documents from the same model:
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
//!
//! A page links only to pages that exist when it is written, because a run's files are sealed with checksums.
//! A campaign therefore writes a placeholder page when it starts, and a results directory gets an empty index
//! with its first result ([`links`]).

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
