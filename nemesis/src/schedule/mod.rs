//! Decides which faults occur, when, and for how long.
//!
//! Schedules perform no I/O and read no clock. The same seed always yields the same faults.

mod instances;
mod planned;
mod random;
pub mod script;
mod source;
#[cfg(test)]
mod tests;
mod timers;

pub use instances::{InstanceFault, InstanceSchedule};
pub use planned::{FOREVER_MS, PlannedFault, UNTIL_HEALED_MS};
pub use random::ScheduleSettings;
pub use source::Schedule;
pub use timers::Timers;
