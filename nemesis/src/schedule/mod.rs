//! Decides which faults occur, when, and for how long.
//!
//! Faults are scripted in one way, as [steps](script::Step). People write them in scenario files, and
//! a [`RandomScenario`] generates them from a seed. Nothing here performs I/O or reads a clock.

mod planned;
mod random;
pub mod script;
mod source;
mod timers;

pub use planned::{FOREVER_MS, PlannedFault, UNTIL_HEALED_MS};
pub use random::{GeneratedSteps, LongFaults, RandomScenario, RandomSettings};
pub use source::{Script, StepSource};
pub use timers::Timers;
