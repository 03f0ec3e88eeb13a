//! Text for the user, and the terminal that shows it.
//!
//! Any part of the harness may have something to say: a download reports its progress, and a cluster
//! quotes the log of a broker that did not start. Three things can go wrong with such a line.
//!
//! - It can hold control characters, or a line break followed by `PASSED:`, because group ids and error
//!   messages come from the system under test. [`escape`] makes them harmless.
//! - It can hold a password from a command or a client setting. [`secret`] hides it.
//! - It can be printed into the middle of the status line, which [`progress`] redraws in place.
//!
//! So code prints with [`say!`] or [`say_result!`] and not with `println!`. Both escape their text and
//! clear the status line first. Progress goes to standard error, and results go to standard output.
//! [`numbers`] and [`text`] make all commands word a count, a duration or a list in the same way:
//!
//! ```
//! use plimsoll_console::numbers::counted;
//! use plimsoll_console::say;
//!
//! let lost = counted(1200, "record");
//! assert_eq!(lost, "1,200 records");
//! say!("broker-crash: lost {lost}");
//! ```
//!
//! Tables, pages and everything else that has a layout belong to `plimsoll-report`.

pub mod escape;
pub mod numbers;
pub mod progress;
pub mod say;
mod screen;
pub mod secret;
pub mod text;

pub use screen::Screen;
