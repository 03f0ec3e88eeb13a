//! Prints messages for the user on stderr.
//!
//! Write errors are ignored, so a closed pipe neither ends a run nor changes its exit code.

use std::io::Write;

use crate::escape::printable;

/// Like `eprintln!`, but escapes control characters and ignores write errors.
#[macro_export]
macro_rules! say {
    ($($arguments:tt)*) => {
        $crate::say::line(&format!($($arguments)*))
    };
}

/// Prints `text` and a newline, with control characters escaped.
pub fn line(text: &str) {
    raw(&printable(text));
}

/// Prints `text` and a newline. The text must already be escaped, and may contain colors.
pub fn raw(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}
