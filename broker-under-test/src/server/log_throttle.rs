//! Rate-limited warnings, so that a connection flood does not flood the log.

use std::fmt::Display;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Maximum number of warnings per window.
const LINES_MAX: usize = 10;
const WINDOW: Duration = Duration::from_secs(1);

/// A rate limiter for the warnings of one listener.
#[derive(Debug, Default)]
pub struct LogThrottle(Mutex<Window>);

#[derive(Debug, Default)]
struct Window {
    since: Option<Instant>,
    lines: usize,
}

impl LogThrottle {
    /// Logs a warning unless the limit is reached. The next window reports the suppressed count.
    pub(crate) fn warn(&self, message: impl Display) {
        let (is_allowed, suppressed) = self.admit(Instant::now());
        if suppressed > 0 {
            tracing::warn!("suppressed {suppressed} similar messages");
        }
        if is_allowed {
            tracing::warn!("{message}");
        }
    }

    /// Returns whether a warning may be logged, and the suppressed count of a window that just
    /// ended.
    fn admit(&self, now: Instant) -> (bool, usize) {
        let mut window = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new = window.since.is_none_or(|since| now >= since + WINDOW);
        let mut suppressed = 0;
        if is_new {
            suppressed = window.lines.saturating_sub(LINES_MAX);
            *window = Window {
                since: Some(now),
                lines: 0,
            };
        }
        window.lines += 1;
        (window.lines <= LINES_MAX, suppressed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suppresses_and_counts_excess_warnings() {
        let log_throttle = LogThrottle::default();
        let now = Instant::now();
        let window = (0..1_000).filter(|_| log_throttle.admit(now).0).count();
        assert_eq!(window, LINES_MAX);
        assert_eq!(log_throttle.admit(now + WINDOW), (true, 1_000 - LINES_MAX));
        assert_eq!(log_throttle.admit(now + WINDOW * 2), (true, 0));
    }
}
