//! Prints for the user: results on stdout, and progress and errors on stderr.
//!
//! Write errors are ignored, so a closed pipe neither ends a run nor changes its exit code.

use std::io::{self, Write};

use crate::escape::printable;
use crate::progress::suspend;

/// Like `eprintln!`, but escapes control characters and ignores write errors.
#[macro_export]
macro_rules! say {
    ($($arguments:tt)*) => {
        $crate::say::line(&format!($($arguments)*))
    };
}

/// Like [`say!`], but for a line of a result, which goes to stdout.
#[macro_export]
macro_rules! say_result {
    ($($arguments:tt)*) => {
        $crate::say::result(&$crate::escape::printable(&format!($($arguments)*)))
    };
}

/// Prints `text` and a newline, with control characters escaped.
pub fn line(text: &str) {
    raw(&printable(text));
}

/// Prints `text` and a newline. The text must already be escaped, and may contain colors.
pub fn raw(text: &str) {
    let _ = suspend(|| writeln!(io::stderr(), "{text}"));
}

/// Prints a result and a newline on stdout. The text must already be escaped, and may contain colors.
pub fn result(text: &str) {
    let _ = suspend(|| writeln!(io::stdout(), "{text}"));
}

/// Stderr for a logger that writes whole lines. They do not mix with the status line.
#[derive(Debug)]
pub struct Stderr;

impl Write for Stderr {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        suspend(|| io::stderr().write_all(lines))?;
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
