//! Per-node clock faults for dynamically linked programs.
//!
//! A [`Clock`] preloads a small library into a node. The library computes the node's time from
//! parameters in a shared file, so a change applies at once to every process of the node. The host's
//! clock is never changed. `docs/design/clock-faults.md` describes the mechanism and its limits.
//!
//! ```no_run
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use std::{path::Path, process::Command, time::Duration};
//!
//! let clock = plimsoll_clock::Clock::create(Path::new("n1"))?;
//! let mut command = Command::new("redis-server");
//! clock.apply_to(&mut command);
//! let pid = i32::try_from(command.spawn()?.id())?;
//!
//! clock.jump(3_600_000)?;
//! let reading = clock.read_back(&[pid], Duration::from_secs(5))?;
//! assert_eq!(reading.wall_offset_ms, 3_600_000);
//! # Ok(())
//! # }
//! ```

mod clock;
mod control;
mod error;
mod executable;
mod library;
mod limits;
mod process_tree;
mod reading;

pub use clock::Clock;
pub use error::ClockError;
pub use executable::unsupported_reason;
pub use reading::Reading;
