//! Detects the width and color support of the terminal.

use std::io::{IsTerminal, stderr, stdout};
use std::os::fd::AsFd;

/// The width to use if it is unknown, as in a CI log.
const DEFAULT_COLUMNS: usize = 80;
const MIN_COLUMNS: usize = 40;

/// The capabilities of a terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Screen {
    /// The width in characters.
    pub columns: usize,
    /// Whether to use ANSI colors.
    pub color: bool,
}

impl Screen {
    /// A screen of 100 columns without color.
    pub const PLAIN: Self = Self {
        columns: 100,
        color: false,
    };

    /// Describes stdout, which gets results. `COLUMNS` overrides the width, and `NO_COLOR` disables color.
    pub fn stdout() -> Self {
        Self::of(&stdout())
    }

    /// The same for stderr, which gets progress.
    pub fn stderr() -> Self {
        Self::of(&stderr())
    }

    fn of(stream: &(impl AsFd + IsTerminal)) -> Self {
        let detected = terminal_size::terminal_size_of(stream)
            .map(|(terminal_size::Width(width), _)| width.into());
        let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        Self {
            columns: columns(std::env::var("COLUMNS").ok().as_deref(), detected),
            color: stream.is_terminal() && !no_color,
        }
    }
}

fn columns(requested: Option<&str>, detected: Option<usize>) -> usize {
    let requested = requested.and_then(|columns| columns.trim().parse().ok());
    // Some terminals report a width of zero.
    let columns = requested.or(detected).filter(|columns| *columns > 0);
    columns.unwrap_or(DEFAULT_COLUMNS).max(MIN_COLUMNS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requested_width_overrides_detected_width() {
        assert_eq!(columns(Some("120"), Some(60)), 120);
        assert_eq!(columns(Some("wide"), Some(60)), 60);
        assert_eq!(columns(None, None), 80);
        assert_eq!(columns(None, Some(0)), 80);
        assert_eq!(columns(Some("3"), None), 40);
    }
}
