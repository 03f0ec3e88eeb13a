//! Checks whether a history of concurrent operations on an object is linearizable.
//!
//! [`check_model`] checks a [`History`](history::History) against one of the built-in [`models`].
//! [`search::sequential`] checks operations against a model of your own. The README has an example
//! of each.

pub mod models;
pub mod search;

pub use models::{Budget, ModelOptions, check_model};
pub use plimsoll_checkers_core::finding::{Anomaly, Finding};
pub use plimsoll_checkers_core::history::Model;
pub use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
pub use plimsoll_checkers_core::{formats, history};
