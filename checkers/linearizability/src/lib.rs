//! Checks whether a history of concurrent operations on an object is linearizable.
//!
//! An object is *linearizable* if it behaves like a single copy, on which each operation takes effect at one
//! moment between its invocation and its completion. To check that, one must find an order of the operations
//! that respects real time, and in which every response is correct.
//!
//! # An example
//! Time runs from left to right, and each bar lasts from an invocation to its completion.
//!
//! ```text
//! A  |- write 1 -|  |---------- write 2 ----------|
//! B                    |- read 2 -|
//! C                                  |- read 1 -|
//! ```
//!
//! Either read alone is correct, because both overlap the write of 2. Together they are not. B has read 2, so
//! that write took effect before B's read completed. C began later and must see 2 as well. If the two reads
//! overlapped, the order `write 1, read 1, write 2, read 2` would explain the history.
//!
//! An operation that timed out has no completion. It may take effect at any later time, or never, so each such
//! operation multiplies the orders that are possible.
//!
//! # How it is decided
//! The general problem is NP-complete, so the checker uses the cheapest method that applies:
//!
//! - Different keys are independent, so it checks each by itself.
//! - If no value is written twice, as above, each read identifies its write. Comparing the time spans of the
//!   values is then enough, and takes O(n log n) time.
//! - Otherwise it [searches](search) for an order. The search has a [`Budget`] of steps instead of a timeout, so
//!   that its result is the same on every machine. If the budget runs out, the verdict is unknown.
//!
//! A violation is reduced to the few operations that prove it, and its [`Finding`] cites those.
//!
//! # Where to start
//! [`check_model`] checks a [`History`](history::History) against one of the built-in [`models`], and returns a
//! [`ModelVerdict`]. [`search::sequential`] checks operations against a model of your own. The README has an
//! example of each. In the source, read `models/mod.rs` first, and then `search/register/zones`.

pub mod models;
pub mod search;

pub use models::{Budget, ModelOptions, check_model};
pub use plimsoll_checkers_core::finding::{Anomaly, Finding};
pub use plimsoll_checkers_core::history::Model;
pub use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
pub use plimsoll_checkers_core::{formats, history};
