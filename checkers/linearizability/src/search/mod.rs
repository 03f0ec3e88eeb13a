//! Linearizability search. The general problem is NP-complete (Gibbons and Korach, "Testing Shared
//! Memories", 1997).
//!
//! [`register`] is specialized for reads, writes and read-modify-writes. Its cost is linear in the
//! length of the history and exponential only in the number of concurrent ops. [`sequential`]
//! handles any deterministic object. Both alternate between depth-first and breadth-first search
//! with doubling budgets, because each strategy is much faster on some histories.

pub mod register;
pub mod sequential;
mod verification;

pub use verification::Verification;
