//! Runs the steps of a scenario, whether a file lists them, a seed generates them or a caller sends them.
//!
//! Consecutive `inject` steps start together, and so do consecutive `heal` steps. Any other step
//! begins after they are verified, except that `at` and the injections after it keep their time. If a
//! step cannot complete, no later step runs and the history records the reason, so that the run cannot
//! be VALID.
//!
//! `runner` decides what runs next and how the script ends. `sequence` performs one step, with the help
//! of `injections`, `names`, `loops` and `wait`.

mod caller;
mod context;
mod injections;
mod loops;
mod names;
mod runner;
mod sequence;
#[cfg(test)]
mod tests;
mod timeouts;
mod wait;

pub(super) use runner::ScriptRunner;
